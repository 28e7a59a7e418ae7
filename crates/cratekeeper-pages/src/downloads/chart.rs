//! A chart with one bar for each day, stacked by version.

use std::fmt::Write;

use cratekeeper_domain::limits::DAY_MS;
use cratekeeper_domain::words::grouped;
use maud::{Html, html};

use super::BAR_WIDTH;
use crate::moment::day;

/// Height of the highest bar.
const HEIGHT: u64 = 400;
/// Height of a single download, so that it is visible next to thousands.
const PART_HEIGHT_MIN: u64 = 3;

/// Downloads on each of the last days, by version.
#[derive(Debug, Clone, Default)]
pub struct DownloadsChart {
    /// Time at which today begins.
    pub today_ms: u64,
    /// Highest version first. The last one can stand for all others.
    pub layers: Vec<DownloadsLayer>,
}

#[derive(Debug, Clone)]
pub struct DownloadsLayer {
    /// A version, or a text such as `8 more`.
    pub name: String,
    /// True if the layer stands for several versions.
    pub is_rest: bool,
    /// Oldest day first. The last day is today.
    pub days: Vec<u64>,
}

impl DownloadsLayer {
    fn on(&self, place: usize) -> u64 {
        self.days.get(place).copied().unwrap_or_default()
    }

    /// The style sheet has a color for each class.
    fn class(&self, place: usize) -> String {
        if self.is_rest { "rest".to_owned() } else { format!("layer-{}", place + 1) }
    }
}

impl DownloadsChart {
    pub(crate) fn render(&self) -> Html {
        self.render_by("version")
    }

    /// Returns the chart, what its colors mean, and the limits of both axes. Empty without downloads. `layers` says what they stand for.
    pub(crate) fn render_by(&self, layers: &str) -> Html {
        let days = self.layers.iter().map(|layer| layer.days.len()).max();
        let totals: Vec<u64> = (0..days.unwrap_or_default())
            .map(|place| self.layers.iter().map(|layer| layer.on(place)).sum())
            .collect();
        let last = totals.len().saturating_sub(1);
        let highest = (0..totals.len()).max_by_key(|place| totals[*place]);
        let Some(highest) = highest.filter(|place| totals[*place] > 0) else {
            return Html::default();
        };
        let label = format!("Downloads on each of the last {} days, by {layers}", totals.len());
        let view = format!("0 0 {} {}", BAR_WIDTH * totals.len(), self.bottom());
        html! {
            figure.stacked {
                svg role="img" aria-label=(label) viewBox=(view) preserveAspectRatio="none" {
                    @for (class, bars) in self.bars(totals.len(), totals[highest]) { path class=(class) d=(bars) {} }
                    // Browsers show these texts next to the pointer.
                    @for (place, total) in totals.iter().enumerate().filter(|(_, total)| **total > 0) {
                        path d={ "M" (middle(place)) " 0v" (self.bottom()) } { title { (self.explain(last - place, place, *total)) } }
                    }
                }
                figcaption {
                    span { (self.day(last)) }
                    span { "Most: " (grouped(totals[highest])) " on " (self.day(last - highest)) }
                    span { "Today" }
                }
            }
            ul.legend {
                @for (place, layer) in self.layers.iter().enumerate() {
                    li class=(layer.class(place)) { (layer.name) " " small { (grouped(layer.days.iter().sum::<u64>())) } }
                }
            }
        }
    }

    /// Returns where bars begin. The minimum heights can make a bar a little higher than the highest one should be.
    fn bottom(&self) -> u64 {
        HEIGHT + PART_HEIGHT_MIN * self.layers.len() as u64
    }

    /// Returns the class and the bars of each layer. The first one is at the top of the stack.
    fn bars(&self, days: usize, highest: u64) -> Vec<(String, String)> {
        let mut tops = vec![self.bottom(); days];
        let mut bars = Vec::new();
        for (place, layer) in self.layers.iter().enumerate().rev() {
            let mut path = String::new();
            for (day, top) in tops.iter_mut().enumerate() {
                let count = layer.on(day);
                if count == 0 {
                    continue;
                }
                let scaled = u128::from(count) * u128::from(HEIGHT) / u128::from(highest);
                let height = u64::try_from(scaled).unwrap_or(HEIGHT).max(PART_HEIGHT_MIN);
                // Writing to a string never fails.
                let _ = write!(path, "M{} {top}v-{height}", middle(day));
                *top -= height;
            }
            bars.push((layer.class(place), path));
        }
        bars
    }

    /// Returns the numbers of one day.
    fn explain(&self, ago: usize, place: usize, total: u64) -> String {
        let mut text = format!("{}: {}", self.day(ago), grouped(total));
        for layer in self.layers.iter().filter(|layer| layer.on(place) > 0) {
            let _ = write!(text, "\n{}: {}", layer.name, grouped(layer.on(place)));
        }
        text
    }

    /// Returns the day that was so many days ago. The chart is too short to need years.
    fn day(&self, ago: usize) -> String {
        let day = day(self.today_ms.saturating_sub(ago as u64 * DAY_MS));
        day.split(',').next().unwrap_or_default().to_owned()
    }
}

fn middle(place: usize) -> usize {
    BAR_WIDTH * place + BAR_WIDTH / 2
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Frame;

    fn layer(name: &str, days: &[u64]) -> DownloadsLayer {
        DownloadsLayer {
            name: name.to_owned(),
            is_rest: name.contains("more"),
            days: days.to_vec(),
        }
    }

    fn render(layers: Vec<DownloadsLayer>) -> String {
        let today_ms = Frame::EXAMPLE.now_ms;
        DownloadsChart { today_ms, layers }.render().into_string()
    }

    #[test]
    fn newer_versions_are_on_top_of_older_ones() {
        let html = render(vec![
            layer("2.0.0", &[0, 10, 1500]),
            layer("1.0.0", &[5, 0, 500]),
            layer("8 more", &[0, 1, 0]),
        ]);
        for part in [
            r#"viewBox="0 0 30 409""#,
            r#"<path class="layer-1" d="M15 406v-3M25 309v-300"></path>"#,
            r#"<path class="layer-2" d="M5 409v-3M25 409v-100"></path>"#,
            r#"<path class="rest" d="M15 409v-3"></path>"#,
            "<title>Nov 21: 2,000\n2.0.0: 1,500\n1.0.0: 500</title>",
            "<span>Most: 2,000 on Nov 21</span>",
            r#"<li class="layer-1">2.0.0 <small>1,510</small></li>"#,
        ] {
            assert!(html.contains(part), "{part} in {html}");
        }
    }

    #[test]
    fn there_is_no_chart_without_downloads() {
        assert_eq!(render(Vec::new()) + &render(vec![layer("1.0.0", &[0, 0, 0])]), "");
    }
}
