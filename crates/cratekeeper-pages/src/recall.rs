//! `/recall`: who has a bad version, which releases were built with it, and what is not known. Its readers are in a hurry.

mod answer;
mod release;
mod start;
#[cfg(test)]
mod tests;
mod withdrawal;

pub use answer::{RecallAnswer, RecallPage, RecallPart};
use maud::{Html, html};
pub use release::{RecalledRow, Release};
pub use start::RecallStartPage;
pub use withdrawal::{ConfirmWithdrawalPage, REMEDIES, WithdrawalPage, WithdrawalRow};

use crate::addresses::encode_value;
use crate::words::sentence;

/// The recall of all known malware that someone has.
pub const RECALL_OF_MALWARE: &str = "/recall?malware=all";
/// Maximum size of the address of a recall. Its page repeats it in several links.
const ADDRESS_BYTES_MAX: usize = 1_500;
/// Number of lines up to which the field grows.
const LINES_MAX: usize = 5;

/// Returns the address of the recall of versions such as `npm/debug@4.4.2`. `None` if they are too many for a page.
pub fn recall_address(versions: &[String]) -> Option<String> {
    let encoded: Vec<String> = versions.iter().map(|it| encode_value(it)).collect();
    let address = format!("/recall?version={}", encoded.join("+"));
    (address.len() <= ADDRESS_BYTES_MAX).then_some(address)
}

/// The same for versions of one package. Only malware has so many that they do not fit.
pub(crate) fn address_of<'a>(id: &str, versions: impl Iterator<Item = &'a str>) -> String {
    let named: Vec<String> = versions.map(|version| format!("{id}@{version}")).collect();
    let address =
        recall_address(&named).filter(|it| named.len() == 1 || it.len() < ADDRESS_BYTES_MAX / 5);
    address.unwrap_or_else(|| RECALL_OF_MALWARE.to_owned())
}

/// The form with the versions. `error` says why they have no answer.
fn question(versions: &str, error: Option<&str>, has_help: bool) -> Html {
    html! {
        form.card.question action="/recall" {
            label for="versions" { "Bad versions " small { "One in each line" } }
            textarea #versions name="version" rows=(versions.lines().count().clamp(1 + 2 * usize::from(has_help), LINES_MAX)) required
                placeholder="npm/debug@4.4.2" autocapitalize="off" autocomplete="off" spellcheck="false" { (versions) }
            button.main[has_help] { "Find who has them" }
            @if let Some(error) = error { p.notice.bad role="alert" { (sentence(error)) } }
            @if has_help {
                p.muted {
                    "Begin a public package with the name of its mirror, as in " code { "npm/debug@4.4.2" } ", " code { "maven/org.example:kit@1.0" } ", "
                    code { "hub/library/nginx@1.27" } " or "
                    code { "crates-io/serde@1.0.0" } ". For your own, write " code { "npm:@acme/ui@1.0.0" } " or " code { "image:shop/base@1.0" }
                    ". A name alone means all its versions. You can also enter an advisory such as " code { "CVE-2026-1234" } ", or "
                    code { "debian/xz-utils@5.6.0" } "."
                }
            }
        }
    }
}
