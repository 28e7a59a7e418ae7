//! The large numbers with which everything about space begins.

use cratekeeper_api::UsageLine;
use cratekeeper_domain::format_size;
use cratekeeper_domain::limits::FORECAST_DAYS;
use maud::{Html, html};

use crate::words::sentence;

/// `notes` explain what the numbers lack.
pub(crate) fn figures(line: &UsageLine, notes: &[String], has_rules: bool) -> Html {
    let forecast = |bytes: Option<u64>| match bytes {
        Some(bytes) => html! { dd { (format_size(bytes)) } },
        None => html! { dd.pending { "Being computed" } },
    };
    html! {
        dl.amounts {
            div { dt { "Size now" } dd { (format_size(line.bytes)) } }
            div { dt { "Last 30 days" } dd { (change(line.growth_bytes)) } }
            div { dt { "Unused for 90 days" } (forecast(line.unused_bytes)) }
            @if has_rules { div { dt { "Rules will free in " (FORECAST_DAYS) " days" } (forecast(line.freed_bytes)) } }
        }
        @for note in notes { p.footnote { (sentence(note)) } }
    }
}

/// Formats a change like `+1.5 GiB`.
pub(super) fn change(bytes: i64) -> String {
    let sign = match bytes {
        ..0 => "−",
        0 => "±",
        1.. => "+",
    };
    format!("{sign}{}", format_size(bytes.unsigned_abs()))
}
