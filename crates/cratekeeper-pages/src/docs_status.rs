//! `/crates/{name}/{version}/docs`: why a version has no documentation, and what to do.

use maud::html;

use crate::moment::ago;
use crate::package::PackageTab;
use crate::words::sentence;
use crate::{Frame, PackageHead};

/// Why a version has no documentation.
#[derive(Debug)]
pub enum DocsObstacle {
    Removed,
    NoLibrary,
    /// The registry cannot show documentation of the crate, for this reason.
    Configuration(String),
    NotBuilt,
    /// The version still exists, unlike with `Removed`.
    DocsRemoved,
    Failed {
        time_ms: u64,
        log: String,
    },
    /// Blob storage cannot be read.
    Unknown,
}

impl DocsObstacle {
    /// Returns a message for every reader of the crate.
    pub fn explain(&self, krate: &str, version: &str) -> String {
        let release = format!("`{krate}` {version}");
        let command = format!("`cratekeeper docs publish {krate}@{version}`");
        match self {
            DocsObstacle::Removed => format!(
                "an administrator removed {release}, and with it its documentation. Choose another version"
            ),
            DocsObstacle::NoLibrary => format!(
                "{release} has no library, so it has no documentation. The page of the crate shows its readme, and how to install it"
            ),
            DocsObstacle::Configuration(reason) => reason.clone(),
            DocsObstacle::NotBuilt => format!(
                "the documentation of {release} is not built yet. If the version is new and this registry has a documentation worker, try again in a few minutes. Otherwise, an owner can run {command}"
            ),
            DocsObstacle::DocsRemoved => format!(
                "the documentation of {release} was removed. To restore it, an owner can run {command}"
            ),
            DocsObstacle::Failed { .. } => format!(
                "the documentation of {release} failed to build. The crate's owners can read the log. They can then publish a corrected version, or run {command} on a computer where it builds"
            ),
            DocsObstacle::Unknown => format!(
                "{release} has no documentation, and the state of its build cannot be read from blob storage. Try again in a moment"
            ),
        }
    }
}

#[derive(Debug)]
pub struct DocsStatusPage {
    pub head: PackageHead,
    pub obstacle: DocsObstacle,
}

impl DocsStatusPage {
    pub fn render(&self, frame: &Frame<'_>) -> String {
        let head = &self.head;
        let (krate, version) = (head.id.name(), head.version().unwrap_or_default());
        let title = format!("Documentation of {krate} {version}");
        let body = html! {
            div.head { h1 { (title) } }
            p.lead.narrow { (sentence(&self.obstacle.explain(krate, version))) }
            @if let DocsObstacle::Failed { time_ms, log } = &self.obstacle {
                section.card {
                    h2 { "The build failed " (ago(frame.now_ms, *time_ms)) }
                    @if head.manages { pre tabindex="0" role="region" aria-label="End of the build log" { (log) } }
                    @else { p { "To see the log, sign in as an owner of the crate or as an administrator." } }
                }
            }
            @if let (Some(address), Some(other)) = (&head.documentation, &head.documented) {
                p { a href=(address) { "Read the documentation of " (other) } }
            }
            p { a href=(head.address(PackageTab::Overview, Some(version))) { "Go to the page of the crate" } }
        };
        frame.document(&title, &body)
    }
}
