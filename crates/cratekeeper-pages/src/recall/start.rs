//! The recall before a question: known malware, and the projects about which an answer could say nothing.

use cratekeeper_api::BlindSpot;
use cratekeeper_domain::words::some_of;
use maud::{Html, html};

use super::{RECALL_OF_MALWARE, question};
use crate::krate::table;
use crate::moment::ago;
use crate::package::onward;
use crate::package_list::{NAME_BYTES_MAX, cut};
use crate::{Frame, Malware, Neighbors};

/// Number of packages with malware on the page.
const MALWARE_MAX: usize = 5;
/// Number of packages that a row names.
const PACKAGES_MAX: usize = 2;
/// Length from which on the name of a project is cut.
const PUBLISHER_BYTES_MAX: usize = 240;

#[derive(Debug, Default)]
pub struct RecallStartPage<'a> {
    /// What the visitor has typed, and why it has no answer.
    pub typed: &'a str,
    pub error: Option<&'a str>,
    pub malware: &'a [Malware],
    /// False if malware may be missing.
    pub is_complete: bool,
    /// True if a mirror has no advisories.
    pub lacks_advisories: bool,
    /// `None` if they cannot be read.
    pub blind_spots: Option<&'a [BlindSpot]>,
    pub neighbors: Neighbors,
}

impl RecallStartPage<'_> {
    pub fn render(&self, frame: &Frame<'_>) -> String {
        let content = html! {
            h1 { "Recall" }
            p.lead { "Find who has a bad version, and which releases were built with it." }
            div.pile.recall {
                (question(self.typed, self.error, true))
                @if self.error.is_none() {
                    div.pile.start.start-problems { (self.malware_card()) }
                    (self.blind_spots_card(frame.now_ms))
                }
            }
        };
        frame.document("Recall", &content)
    }

    fn malware_card(&self) -> Html {
        html! {
            section.card id=[(!self.malware.is_empty()).then_some("malware")] {
                h2 { "Known malware" }
                @if self.malware.is_empty() {
                    p.muted { "The records show none that concerns you. Advisories often come hours after a report, so enter the reported versions above." }
                } @else {
                    ul.rows { @for malware in self.malware.iter().take(MALWARE_MAX) { (malware.row()) } }
                    @if self.malware.len() > 1 { (onward(RECALL_OF_MALWARE, &format!("Recall all {}", self.malware.len()))) }
                }
                @if self.lacks_advisories { p.state.warn { "This node has no advisories about some public packages, so it cannot recognize malware there." } }
                @if !self.is_complete { p.state.warn { "Some records were not read in time, so malware may be missing here." } }
            }
        }
    }

    fn blind_spots_card(&self, now_ms: u64) -> Html {
        let rows = self.blind_spots.unwrap_or_default();
        let lines = html! { @for row in rows { (blind_spot_row(row, now_ms)) } };
        html! {
            section.card.verdicts.unknown[self.blind_spots.is_none_or(|it| !it.is_empty())] {
                h2 { "Publishers without known downloads " small { "Releases of the last 7 days" } }
                @if self.blind_spots.is_none() { p { "This list cannot be read at the moment. Load the page again in a minute." } }
                @else if rows.is_empty() { p.muted { "None was found. A project appears here if it publishes, but gets its dependencies from elsewhere." } }
                @else {
                    p { "A recall cannot know what their releases contain. Let their builds get all dependencies from this registry, and send their token." }
                    (table("Publishers without known downloads", &["Publisher", "Packages", "Last release"], &lines))
                }
                (self.neighbors.render("First", "Next"))
            }
        }
    }
}

fn blind_spot_row(spot: &BlindSpot, now_ms: u64) -> Html {
    let packages = spot.packages.iter().map(|it| cut(it, NAME_BYTES_MAX));
    html! {
        tr {
            th scope="row" { (cut(&spot.publisher, PUBLISHER_BYTES_MAX)) }
            td { (some_of(packages, PACKAGES_MAX)) }
            td { (ago(now_ms, spot.last_release_ms)) }
        }
    }
}
