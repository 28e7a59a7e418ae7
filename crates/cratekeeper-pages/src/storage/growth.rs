//! A chart of the size over time. It has the frame of the chart of downloads, but shows a level, whose older values are a week apart.

use cratekeeper_api::UsageDay;
use cratekeeper_domain::format_size;
use cratekeeper_domain::limits::DAY_MS;
use maud::{Html, html};

use crate::moment::day;

const HEIGHT: u64 = 400;
/// The chart begins shortly before the first package, but shows at least this many days.
const DAYS_MIN: u64 = 30;
/// Maximum number of days whose size appears next to the pointer.
const HINTS_MAX: u64 = 32;

#[derive(Clone, Copy)]
struct Point {
    /// Days since 1970.
    day: u64,
    bytes: u64,
}

/// Empty if nothing was ever stored.
pub(super) fn chart(days: &[UsageDay], quota_bytes: Option<u64>) -> Html {
    let points = points(days);
    let highest = points.iter().map(|it| it.bytes).max().unwrap_or_default();
    let (Some(first), Some(last), 1..) = (points.first(), points.last(), highest) else {
        return Html::default();
    };

    // A distant quota would flatten the line.
    let quota = quota_bytes.filter(|bytes| bytes / 4 <= highest);
    let top = round_up(highest.max(quota.unwrap_or_default()));
    let height = |bytes: u64| u128::from(top - bytes) * u128::from(HEIGHT) / u128::from(top);
    let width = (last.day - first.day).max(1);
    let corners = points.iter().map(|it| format!("{} {}", it.day - first.day, height(it.bytes)));
    let line = corners.collect::<Vec<_>>().join(" ");
    let label = format!(
        "Size over time: {}, and {} today. The most was {}.",
        first.in_words(),
        format_size(last.bytes),
        format_size(highest)
    );

    html! {
        figure.stacked.growth {
            div.scale aria-hidden="true" { span { (format_size(top)) } span { (format_size(top / 2)) } span { "0" } }
            svg role="img" aria-label=(label) viewBox={ "0 0 " (width) " " (HEIGHT) } preserveAspectRatio="none" {
                path.grid d={ "M0 0H" (width) "M0 " (HEIGHT / 2) "H" (width) } {}
                path.area d={ "M0 " (HEIGHT) " " (line) "V" (HEIGHT) "z" } {}
                path.level d={ "M" (line) } {}
                @if let Some(bytes) = quota { path.limit d={ "M0 " (height(bytes)) "H" (width) } {} }
                (hints(&points, first.day, width))
            }
            figcaption {
                span { (day(first.day * DAY_MS)) }
                @if let Some(bytes) = quota { span.limit { "Quota: " (format_size(bytes)) } }
                span { "Today" }
            }
        }
    }
}

fn points(days: &[UsageDay]) -> Vec<Point> {
    let mut all: Vec<Point> = days.iter().map(Point::of).collect();
    all.sort_by_key(|it| it.day);
    let today = all.last().map_or(0, |it| it.day);
    let is_before = |it: &&Point| it.bytes == 0 && it.day + DAYS_MIN <= today;
    let empty = all.iter().take_while(is_before).count();
    all.split_off(empty.saturating_sub(1))
}

/// Returns strips that end at a point. Browsers show its text next to the pointer.
fn hints(points: &[Point], first_day: u64, width: u64) -> Html {
    let mut ends = points.to_vec();
    ends.reverse();
    ends.dedup_by(|earlier, later| later.day - earlier.day < width.div_ceil(HINTS_MAX));
    html! {
        @for (end, start) in ends.iter().zip(ends.iter().skip(1)) {
            rect x=(start.day - first_day) width=(end.day - start.day) height=(HEIGHT) { title { (end.in_words()) } }
        }
    }
}

/// Returns the end of the scale: a round number of its unit, whose half is round, too.
fn round_up(bytes: u64) -> u64 {
    let unit = 1_u64 << (bytes.max(1).ilog2() / 10 * 10);
    let steps =
        [2, 3, 4, 6, 8, 10, 16, 20, 30, 40, 60, 80, 100, 160, 200, 300, 400, 600, 800, 1024];
    let mut ends = steps.into_iter().map(|step| unit.saturating_mul(step));
    ends.find(|end| bytes <= *end).unwrap_or(bytes)
}

impl Point {
    fn of(known: &UsageDay) -> Point {
        Point { day: known.date.0.into(), bytes: known.bytes }
    }

    fn in_words(self) -> String {
        format!("{} on {}", format_size(self.bytes), day(self.day * DAY_MS))
    }
}
