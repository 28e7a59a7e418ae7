//! The people and projects that have a mirrored package, for visitors who may know that.

use maud::{Html, html};

use super::Usability;
use super::head::{MirroredHead, Part};
use super::versions::vulnerable;
use crate::Neighbors;
use crate::krate::table;
use crate::moment::{day, day_of};
use crate::package::onward;
use crate::package_list::cut;

/// Length from which on the name of a project is cut. The issuer of its jobs chooses it, and projects of one group differ only at the end.
const NAME_BYTES_MAX: usize = 240;

#[derive(Debug, Default)]
pub struct MirroredUsers {
    /// Those with malware first.
    pub rows: Vec<MirroredUser>,
    pub neighbors: Neighbors,
    /// The version that the visitor has asked for.
    pub only: Option<String>,
    /// Beginning of the records of downloads. `None` if none could be read in time.
    pub since_ms: Option<u64>,
    /// True if the records lack something after that.
    pub has_gaps: bool,
}

/// A person or a project, and one version.
#[derive(Debug)]
pub struct MirroredUser {
    /// A login, or a project such as `gitlab:shop/api`. `None` stands for all clients without a name.
    pub name: Option<String>,
    pub is_project: bool,
    pub version: String,
    /// Of this version.
    pub usability: Usability,
    pub is_vulnerable: bool,
    pub first_ms: u64,
    /// `None` if the last download is older than the records.
    pub last_ms: Option<u64>,
    /// False if only an audit has named the version.
    pub has_downloaded: bool,
}

impl MirroredUsers {
    pub(super) fn render(&self, head: &MirroredHead, now_ms: u64) -> Html {
        html! {
            section.card.verdicts {
                @if let Some(version) = &self.only {
                    h2 { "Version " (cut(version, NAME_BYTES_MAX)) " " small { a href=(head.address(Part::Users)) { "All versions" } } }
                }
                (self.list(now_ms))
                (self.recall(head))
                @if self.since_ms.is_none() {
                    p.muted { "Reload this page, or run " code { "cratekeeper upstream users " (head.id) "@VERSION" } ", which waits longer." }
                }
            }
            (self.neighbors.render("Previous", "Next"))
        }
    }

    /// Returns the first ones that have malware, for the overview.
    pub(super) fn card(&self, head: &MirroredHead, now_ms: u64) -> Html {
        html! {
            section.card.verdicts {
                h2 { "Who has the malware" }
                (self.list(now_ms))
                // The tab waits longer for the records.
                @if self.neighbors.after.is_some() || self.since_ms.is_none() { (onward(&head.address(Part::Users), "All people and projects")) }
            }
        }
    }

    /// Leads to the releases with the chosen version, or else with malware.
    fn recall(&self, head: &MirroredHead) -> Html {
        let chosen = head.shown.as_ref().filter(|_| self.only.is_some());
        let address = match chosen {
            Some(row) => head.recall_address(std::iter::once(row)),
            None if head.malware.is_empty() => return Html::default(),
            None => head.recall_address(head.malware.iter()),
        };
        onward(&address, "Find affected releases")
    }

    fn list(&self, now_ms: u64) -> Html {
        let lines = html! { @for row in &self.rows { (row.line(now_ms)) } };
        html! {
            @if !self.rows.is_empty() { (table("People and projects", &["Who", "Version", "First seen", "Last seen"], &lines)) }
            @else if self.since_ms.is_some() { p { "No one is known to have it." } }
            @if let Some(since_ms) = self.since_ms {
                p.muted {
                    "The records of downloads begin on " (day(since_ms)) ". Downloads through other nodes appear after a minute."
                    @if self.has_gaps { " " span.state.warn { "Some records are incomplete, so others may have it, too." } }
                }
            } @else {
                p.state.warn { "The records of downloads were not read in time, so people and projects may be missing." }
            }
        }
    }
}

/// Shows a person, a project, or all clients without a name.
pub(crate) fn user_name(name: Option<&str>, is_project: bool) -> Html {
    html! {
        @match name {
            None => "Clients without a name",
            Some(project) if is_project => { (cut(project, NAME_BYTES_MAX)) " " small { "project" } }
            Some(login) => { a.name href={ "/users/" (login) } { (login) } }
        }
    }
}

impl MirroredUser {
    fn line(&self, now_ms: u64) -> Html {
        html! {
            tr {
                th scope="row" { (user_name(self.name.as_deref(), self.is_project)) }
                td {
                    (self.version) " " (self.usability)
                    @if self.is_vulnerable { " " (vulnerable()) }
                    @if !self.has_downloaded { " " small { "named in an audit" } }
                }
                td data-column="First seen" { (day_of(now_ms, self.first_ms)) }
                td data-column="last seen" { @if let Some(time_ms) = self.last_ms { (day_of(now_ms, time_ms)) } }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::super::samples::head;
    use super::*;

    #[test]
    fn records_that_cannot_be_read_are_not_good_news() {
        let render = |since_ms| {
            let users = MirroredUsers { since_ms, ..MirroredUsers::default() };
            users.render(&head(), 0).into_string()
        };
        assert!(render(Some(0)).contains("No one is known to have it."));
        let unread = render(None);
        assert!(unread.contains("not read in time") && !unread.contains("No one"));
        let card = MirroredUsers::default().card(&head(), 0).into_string();
        assert!(card.contains("serde?tab=users"), "{card}");
    }
}
