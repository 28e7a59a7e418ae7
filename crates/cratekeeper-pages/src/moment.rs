//! Times as people read them: the day, or how long ago it was if that is at most three weeks.

use cratekeeper_domain::limits::DAY_MS;
use cratekeeper_domain::words::counted;
use cratekeeper_domain::{Day, Timestamp};
use maud::{Html, html};
use time::OffsetDateTime;
use time::format_description::BorrowedFormatItem;
use time::macros::format_description;

const MINUTE: u64 = 60;
const HOUR: u64 = 60 * MINUTE;
const DAY: u64 = 24 * HOUR;
const RECENT: u64 = 22 * DAY;

/// Shows a past time, such as `5 minutes ago` or `Nov 21, 2026`.
pub(crate) fn ago(now_ms: u64, time_ms: u64) -> Html {
    let text = match now_ms.saturating_sub(time_ms) / 1000 {
        0..MINUTE => "just now".to_owned(),
        seconds @ MINUTE..DAY => format!("{} ago", duration(seconds)),
        seconds @ DAY..RECENT => format!("{} ago", counted(seconds / DAY, "day")),
        _ => day(time_ms),
    };
    moment(time_ms, &text)
}

/// Shows a future time, such as `in 5 minutes` or `Nov 21, 2026`. Rounds it, because 12 hours must not become 11 after a second.
pub(crate) fn until(now_ms: u64, time_ms: u64) -> Html {
    let text = match time_ms.saturating_sub(now_ms).div_ceil(1000) {
        seconds @ 0..MINUTE => format!("in {}", duration(seconds)),
        seconds @ MINUTE..HOUR => format!("in {}", duration(seconds + MINUTE / 2)),
        seconds @ HOUR..DAY => format!("in {}", duration(seconds + HOUR / 2)),
        _ => day(time_ms),
    };
    moment(time_ms, &text)
}

/// Shows a time like `Nov 21, 2026, 12:00 UTC`.
pub(crate) fn minute(time_ms: u64) -> Html {
    let format =
        format_description!("[month repr:short] [day padding:none], [year], [hour]:[minute] UTC");
    moment(time_ms, &formatted(time_ms, format))
}

/// Formats a day like `Nov 21, 2026`.
pub(crate) fn day(time_ms: u64) -> String {
    let format = format_description!("[month repr:short] [day padding:none], [year]");
    formatted(time_ms, format)
}

/// Like [`day`], for a day instead of a time.
pub(crate) fn date(date: Day) -> String {
    day(date.start().ms())
}

/// Like [`day`], but `today` if it is the current one.
pub(crate) fn day_of(now_ms: u64, time_ms: u64) -> String {
    if now_ms / DAY_MS == time_ms / DAY_MS { "today".to_owned() } else { day(time_ms) }
}

/// Formats a time like `2026-11-21 12:00:00 UTC`.
pub(crate) fn exact(time_ms: u64) -> String {
    let format = format_description!("[year]-[month]-[day] [hour]:[minute]:[second] UTC");
    formatted(time_ms, format)
}

/// A text for a time, with the exact time for programs and for those who point at it.
fn moment(time_ms: u64, text: &str) -> Html {
    html! { time datetime=(Timestamp(time_ms).whole_seconds()) title=(exact(time_ms)) { (text) } }
}

fn formatted(time_ms: u64, format: &[BorrowedFormatItem<'_>]) -> String {
    OffsetDateTime::from(Timestamp(time_ms)).format(format).unwrap_or_default()
}

/// Formats a duration of less than a day in its largest unit, such as `3 hours`.
fn duration(seconds: u64) -> String {
    let (count, unit) = match seconds {
        0..MINUTE => (seconds, "second"),
        MINUTE..HOUR => (seconds / MINUTE, "minute"),
        _ => (seconds / HOUR, "hour"),
    };
    counted(count, unit)
}

#[cfg(test)]
mod tests {
    use super::*;

    const NOW_MS: u64 = 1_795_262_400_000;

    #[test]
    fn only_the_last_three_weeks_are_relative() {
        let text = |time: Html| {
            let html = time.into_string();
            let (_, text) = html.split_once('>').expect("a tag");
            text.trim_end_matches("</time>").to_owned()
        };
        let past = [0, 59, 60, 7199, 7200, DAY - 1, DAY, RECENT - 1, RECENT]
            .map(|seconds| text(ago(NOW_MS, NOW_MS - 1000 * seconds)));
        assert_eq!(
            past,
            [
                "just now",
                "just now",
                "1 minute ago",
                "1 hour ago",
                "2 hours ago",
                "23 hours ago",
                "1 day ago",
                "21 days ago",
                "Oct 30, 2026"
            ]
        );
        let future = [30, 90, 3599, 7200, 12 * HOUR - 1, DAY - 1, 56 * DAY]
            .map(|seconds| text(until(NOW_MS, NOW_MS + 1000 * seconds)));
        assert_eq!(
            future,
            [
                "in 30 seconds",
                "in 2 minutes",
                "in 1 hour",
                "in 2 hours",
                "in 12 hours",
                "in 24 hours",
                "Jan 16, 2027"
            ]
        );
        assert_eq!(text(minute(NOW_MS)), "Nov 21, 2026, 12:00 UTC");
    }

    #[test]
    fn the_exact_time_is_in_the_markup() {
        let shown = ago(NOW_MS + 60_000, NOW_MS).into_string();
        assert_eq!(
            shown,
            r#"<time datetime="2026-11-21T12:00:00Z" title="2026-11-21 12:00:00 UTC">1 minute ago</time>"#
        );
    }
}
