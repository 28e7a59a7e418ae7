//! Downloads of a package, as its pages show them: a chart of the last days, and numbers.

mod chart;

use std::fmt::Write;

pub use chart::{DownloadsChart, DownloadsLayer};
use cratekeeper_domain::words::grouped;
use maud::{Html, html};

use crate::moment::day;

/// Header of a column with the downloads of the last 90 days.
pub(crate) const RECENT: &str = "90-day downloads";
/// Height of the highest bar.
const BAR_HEIGHT: u64 = 40;
/// Width of a bar with the space next to it.
const BAR_WIDTH: usize = 10;
/// With fewer bars, a chart shows no trend.
const BARS_MIN: usize = 7;

/// A number of downloads.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct DownloadCount {
    pub known: u64,
    /// True if there may have been more, for example because a record was lost.
    pub lacks_some: bool,
}

/// One of the facts next to the content of a page. It belongs into a `dl.facts`.
#[derive(Debug, Clone, Default)]
pub struct DownloadsBox {
    /// Downloads on each of the last days, oldest first. The last day is today.
    pub days: Vec<u64>,
    /// Downloads in the last 90 days.
    pub recent: DownloadCount,
    /// Those of pipelines.
    pub by_pipelines: u64,
    /// The version that the page shows, with its downloads in the last 90 days.
    pub version: Option<(String, u64)>,
    /// All downloads.
    pub total: DownloadCount,
    /// Time from which on downloads were counted, if the package is older.
    pub counted_since_ms: Option<u64>,
}

impl DownloadCount {
    /// Such as `1,204`, or `at least 1,204`.
    fn in_words(self) -> String {
        let known = grouped(self.known);
        if self.lacks_some { format!("at least {known}") } else { known }
    }

    /// Such as `1,204 downloads in 90 days`, for lists of packages.
    pub(crate) fn recent_in_words(self) -> String {
        let is_one = self.known == 1 && !self.lacks_some;
        let noun = if is_one { "download" } else { "downloads" };
        format!("{} {noun} in 90 days", self.short())
    }

    /// Such as `1,204`, or `1,204+` if there may have been more. For tables.
    pub(crate) fn short(self) -> String {
        let more = if self.lacks_some { "+" } else { "" };
        grouped(self.known) + more
    }
}

impl DownloadsBox {
    pub(crate) fn render(&self) -> Html {
        let numbers = self.other_numbers();
        html! {
            div.downloads {
                dt { "Downloads" }
                dd { (self.recent.in_words()) " in 90 days" }
                @if !numbers.is_empty() { dd.details { (numbers.join(", ")) } }
                (self.chart())
            }
        }
    }

    /// Returns the numbers that do not repeat the first one.
    fn other_numbers(&self) -> Vec<String> {
        let mut numbers = Vec::new();
        if self.by_pipelines > 0 {
            numbers.push(format!("{} by pipelines", grouped(self.by_pipelines)));
        }
        if let Some((version, count)) = &self.version
            && *count != self.recent.known
        {
            numbers.push(format!("{} of version {version}", grouped(*count)));
        }
        let total = self.total.in_words();
        match self.counted_since_ms {
            Some(since_ms) => numbers.push(format!("{total} since {}", day(since_ms))),
            None if self.total.known > self.recent.known => numbers.push(total + " in total"),
            None => {}
        }
        numbers
    }

    /// Returns one bar for each day. Screen readers read the numbers instead.
    fn chart(&self) -> Html {
        if self.days.iter().filter(|count| **count > 0).count() < BARS_MIN {
            return html! {};
        }
        let highest = self.days.iter().copied().max().unwrap_or(1);
        let mut bars = String::new();
        for (place, count) in self.days.iter().enumerate().filter(|(_, count)| **count > 0) {
            let height = u128::from(*count) * u128::from(BAR_HEIGHT) / u128::from(highest);
            let x = BAR_WIDTH * place + BAR_WIDTH / 2;
            // Writing to a string never fails. One download must be visible next to a thousand.
            let _ = write!(bars, "M{x} {BAR_HEIGHT}v-{}", height.max(1));
        }
        let days: Vec<String> = self.days.iter().map(u64::to_string).collect();
        let label = format!(
            "Downloads on each of the last {} days, up to today: {}",
            days.len(),
            days.join(", ")
        );
        let view = format!("0 0 {} {BAR_HEIGHT}", BAR_WIDTH * days.len());
        html! {
            dd.details { svg role="img" aria-label=(label) viewBox=(view) preserveAspectRatio="none" { path d=(bars); } }
        }
    }
}

#[cfg(test)]
impl DownloadsBox {
    /// Downloads of version 1.2.0 of a package, on 30 days.
    pub(crate) fn example() -> DownloadsBox {
        DownloadsBox {
            days: (0..30).map(|day| 12 * day).collect(),
            recent: DownloadCount { known: 12_040, lacks_some: false },
            by_pipelines: 11_000,
            version: Some(("1.2.0".to_owned(), 310)),
            total: DownloadCount { known: 1_234_567, lacks_some: false },
            counted_since_ms: None,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Frame;

    /// Returns the text between the tags.
    fn text(shown: &DownloadsBox) -> String {
        let html = shown.render().into_string().replace("</dd><dd", "; <dd");
        let parts = html.split('<').filter_map(|part| part.split('>').nth(1));
        let text: String = parts.collect();
        text.trim_end_matches("; ").to_owned()
    }

    #[test]
    fn numbers_say_who_downloads_and_what_they_include() {
        let mut shown = DownloadsBox::example();
        assert_eq!(
            text(&shown),
            "Downloads12,040 in 90 days; 11,000 by pipelines, 310 of version 1.2.0, 1,234,567 in total"
        );
        shown.by_pipelines = 0;
        shown.version = None;
        shown.counted_since_ms = Some(Frame::EXAMPLE.now_ms);
        shown.total.lacks_some = true;
        assert_eq!(
            text(&shown),
            "Downloads12,040 in 90 days; at least 1,234,567 since Nov 21, 2026"
        );
        assert_eq!(shown.total.short(), "1,234,567+");
        assert_eq!(shown.recent.recent_in_words(), "12,040 downloads in 90 days");
    }

    #[test]
    fn the_chart_has_a_bar_for_each_day_with_downloads_and_their_numbers() {
        let shown =
            DownloadsBox { days: vec![0, 1, 1000, 500, 1, 1, 1, 1], ..DownloadsBox::example() };
        let html = shown.render().into_string();
        assert!(html.contains(r#"d="M15 40v-1M25 40v-40M35 40v-20M45"#), "{html}");
        let label =
            "Downloads on each of the last 8 days, up to today: 0, 1, 1000, 500, 1, 1, 1, 1";
        assert!(html.contains(&format!(r#"aria-label="{label}" viewBox="0 0 80 40""#)));
    }

    #[test]
    fn a_new_package_has_one_number_and_no_chart() {
        let count = DownloadCount { known: 6, lacks_some: false };
        let new = DownloadsBox {
            days: vec![0, 0, 6],
            recent: count,
            total: count,
            version: Some(("1.0.0".to_owned(), 6)),
            ..DownloadsBox::default()
        };
        assert_eq!(text(&new), "Downloads6 in 90 days");
        assert!(!new.render().into_string().contains("svg"));
    }

    #[test]
    fn the_box_stays_below_two_kilobytes() {
        let shown = DownloadsBox { days: vec![u64::from(u32::MAX); 30], ..DownloadsBox::example() };
        let bytes = shown.render().into_string().len();
        assert!(bytes < 2048, "{bytes} bytes");
    }
}
