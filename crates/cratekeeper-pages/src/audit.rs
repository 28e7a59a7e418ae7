//! Vulnerabilities: the verdict of a release, its tab, and the page Problems.

mod filter;
mod gaps;
mod overview;
mod release;
#[cfg(test)]
mod tests;

use cratekeeper_api::ReleaseVerdict;
use cratekeeper_domain::PackageId;
pub use filter::ProblemFilter;
pub use gaps::Gaps;
use maud::{Html, html};
pub use overview::{ProblemRow, ProblemsPage};
pub use release::AuditPage;

use crate::package_list::cut;
use crate::words::sentence;

/// Maximum size of a name, a version, a summary or a reason in a row.
const CELL_BYTES_MAX: usize = 300;
/// An index can have gaps for many platforms.
const GAPS_SHOWN_MAX: usize = 12;

/// Shows a text of strangers. Its direction does not affect what follows it.
fn foreign(text: &str) -> Html {
    html! { bdi { (cut(text, CELL_BYTES_MAX)) } }
}

/// Shows the verdict of a release. All pages use this, so that they have the same words and colors.
pub(crate) fn verdict_badge(id: &PackageId, release: &str, verdict: ReleaseVerdict) -> Html {
    let words = match verdict {
        ReleaseVerdict::Malware | ReleaseVerdict::Vulnerable => verdict.as_str(),
        ReleaseVerdict::Unchecked => "not completely checked",
        // It can have findings that are dismissed or folded.
        ReleaseVerdict::Clean => "no open findings",
    };
    html! { span.badge data-verdict=(verdict.as_str()) data-release={ (id) " " (release) } { (words) } }
}

fn severity_badge(severity: &str) -> Html {
    let is_worst = matches!(severity, "malware" | "critical");
    html! { span.badge.worst[is_worst].bad[matches!(severity, "high" | "unrated")].warn[severity == "moderate"] { (severity) } }
}

/// Empty without gaps.
fn gaps_card(gaps: &[&String], dismissal: Option<&str>) -> Html {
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
