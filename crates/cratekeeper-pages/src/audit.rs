//! Vulnerabilities: the tab of a release, and the overview of all releases in use. What was not checked is amber, and comes first.

mod overview;
mod release;
#[cfg(test)]
mod tests;

use maud::{Markup, html};
pub use overview::AuditOverviewPage;
pub use release::AuditPage;

use crate::package_list::cut;
use crate::words::sentence;

/// Maximum size of a name, a version, a summary or a reason in a row.
const CELL_BYTES_MAX: usize = 300;
/// An index can have gaps for many platforms.
const GAPS_SHOWN_MAX: usize = 12;

/// Shows a text of strangers. Its direction does not affect what follows it.
fn foreign(text: &str) -> Markup {
    html! { bdi { (cut(text, CELL_BYTES_MAX)) } }
}

fn severity_badge(severity: &str) -> Markup {
    let is_worst = matches!(severity, "malware" | "critical");
    html! { span.badge.worst[is_worst].bad[severity == "high"].warn[severity == "moderate"] { (severity) } }
}

/// Empty without gaps.
fn gaps_card(gaps: &[&String], dismissal: Option<&str>) -> Markup {
    html! {
        @if !gaps.is_empty() {
            section.card.unchecked {
                h2 { "Not checked" }
                @for gap in gaps.iter().take(GAPS_SHOWN_MAX) { p { (sentence(gap)) } }
                @if gaps.len() > GAPS_SHOWN_MAX { p { "And " (gaps.len() - GAPS_SHOWN_MAX) " more." } }
                @if let Some(terms) = dismissal { p.footnote { (foreign(terms)) } }
            }
        }
    }
}
