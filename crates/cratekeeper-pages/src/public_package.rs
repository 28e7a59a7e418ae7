//! `/upstream/{upstream}/{name}`: the pages of a mirrored crate or a public package. They begin with whether builds can use a version, and why not.

mod answer;
mod files;
mod head;
mod obstacle;
mod overview;
#[cfg(test)]
mod samples;
mod usability;
mod users;
mod versions;

use std::fmt::{self, Display};

pub use answer::MirroredAnswer;
pub(crate) use answer::younger;
use cratekeeper_domain::{Format, PublicId, UpstreamCrateId, UpstreamName};
pub use files::MirroredFile;
pub use head::MirroredHead;
use head::Part;
pub(crate) use head::comparison_head;
use maud::{Html, html};
pub use obstacle::Obstacle;
pub use overview::{MirroredOverview, MirroredPackage};
pub use usability::Usability;
pub(crate) use users::user_name;
pub use users::{MirroredUser, MirroredUsers};
pub use versions::MirroredRow;

use crate::addresses::encode_value;
use crate::package::dependents_table;
use crate::{DependentRow, Frame, Neighbors};

#[derive(Debug, Clone)]
pub enum MirroredId {
    Crate(UpstreamCrateId),
    Public(PublicId),
}

#[derive(Debug)]
pub struct MirroredPage<'a> {
    pub head: MirroredHead,
    pub tab: MirroredTab<'a>,
}

#[derive(Debug)]
pub enum MirroredTab<'a> {
    Overview(Box<MirroredOverview<'a>>),
    Versions {
        /// Highest version first.
        rows: Vec<MirroredRow>,
        neighbors: Neighbors,
    },
    /// Those of the shown version.
    Files {
        rows: Vec<MirroredFile>,
        neighbors: Neighbors,
    },
    /// Own crates that need it.
    Dependents {
        rows: Vec<DependentRow>,
        neighbors: Neighbors,
    },
    /// For visitors who may know who has which version.
    Users(MirroredUsers),
    /// What all others see instead.
    UsedVersions {
        rows: Vec<MirroredRow>,
        neighbors: Neighbors,
    },
}

impl MirroredId {
    pub fn upstream(&self) -> &UpstreamName {
        match self {
            MirroredId::Crate(krate) => krate.upstream(),
            MirroredId::Public(id) => id.upstream(),
        }
    }

    pub fn format(&self) -> Format {
        match self {
            MirroredId::Crate(_) => Format::Crate,
            MirroredId::Public(id) => id.format(),
        }
    }
}

impl Display for MirroredId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            MirroredId::Crate(krate) => Display::fmt(krate, f),
            MirroredId::Public(id) => Display::fmt(id, f),
        }
    }
}

impl MirroredPage<'_> {
    pub fn render(&self, frame: &Frame<'_>) -> String {
        let (head, now_ms) = (&self.head, frame.now_ms);
        let (part, body) = match &self.tab {
            MirroredTab::Overview(overview) => (Part::Overview, overview.render(head, frame)),
            MirroredTab::Versions { rows, neighbors } => {
                (Part::Versions, versions::all(head, rows, neighbors, now_ms))
            }
            MirroredTab::Files { rows, neighbors } => {
                (Part::Files, files::all(head, rows, neighbors, now_ms))
            }
            MirroredTab::Dependents { rows, neighbors } => {
                (Part::Dependents, dependents(&head.name, rows, neighbors))
            }
            MirroredTab::Users(users) => (Part::Users, users.render(head, now_ms)),
            MirroredTab::UsedVersions { rows, neighbors } => {
                (Part::Users, versions::used(head, rows, neighbors, now_ms))
            }
        };
        let content = html! { (head.render(frame, part)) (body) };
        frame.document(&head.title(part), &content)
    }
}

/// Returns the address of the people and projects that have a mirrored crate or a public package.
pub(crate) fn users_page(id: &impl Display) -> String {
    format!("/upstream/{id}?tab=users")
}

/// Returns the address of a version, from another page of its package.
fn version_address(version: &str) -> String {
    format!("?version={}", encode_value(version))
}

fn dependents(name: &str, rows: &[DependentRow], neighbors: &Neighbors) -> Html {
    html! {
        section.card {
            @if rows.is_empty() { p { "No crate of this registry depends on " (name) "." } }
            @else { (dependents_table(&format!("Crates that depend on {name}"), rows)) }
            p.muted { "This list is about the newest version of each crate, without development dependencies." }
        }
        (neighbors.render("Previous", "Next"))
    }
}
