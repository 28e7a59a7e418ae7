//! The entry of a version in the version log, with the command that proves it.

use cratekeeper_domain::words::grouped;
use maud::{Html, html};

use crate::Frame;
use crate::setup::copyable;

/// What the version log says about a version.
#[derive(Debug, Clone, Default)]
pub struct LoggedVersion {
    /// Number of the entry, from 1. `None` if the node does not know it yet.
    pub number: Option<u64>,
    /// When this registry got the version, in RFC 3339.
    pub time: String,
    /// When another registry had published the version before it was imported.
    pub published: Option<String>,
    pub by: Option<String>,
    /// Repository, project or service account of the job that has published it.
    pub source: Option<String>,
    pub commit: Option<String>,
    pub run: Option<String>,
    /// SHA-256 of the tarball, in hex.
    pub checksum: String,
}

impl LoggedVersion {
    /// Returns an entry for the facts next to the readme. Its details are closed at first.
    pub(super) fn render(&self, frame: &Frame<'_>) -> Html {
        let readable = |time: &str| time.replace('T', " ").replace('Z', " UTC");
        let imported = self.published.as_ref().map(|_| readable(&self.time));
        let published = self.published.as_ref().unwrap_or(&self.time);
        let facts = [
            ("Published", Some(readable(published))),
            ("Imported", imported),
            ("By", self.by.clone()),
            ("Source", self.source.clone()),
            ("Commit", self.commit.clone()),
            ("Job", self.run.clone()),
            ("SHA-256", Some(self.checksum.clone())),
        ];
        let command = format!("cratekeeper verify --server {}", frame.public_url);
        html! {
            div.logged.wide {
                dt { "Version log" }
                dd {
                    details {
                        summary { "Entry" @if let Some(place) = self.number { " " (grouped(place)) } }
                        dl {
                            @for (name, value) in facts {
                                @if let Some(value) = value { dt { (name) } dd { (value) } }
                            }
                        }
                        p { "Entries never change. To prove that your lock file contains exactly this version, run:" }
                        (copyable("Next to Cargo.lock", &command))
                    }
                }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_entry_shows_its_origin_and_how_to_verify_it() {
        let entry = LoggedVersion {
            number: Some(4812),
            time: "2026-12-01T08:03:11Z".to_owned(),
            by: Some("gitlab.acme.anvils".to_owned()),
            source: Some("acme/anvils".to_owned()),
            commit: Some("3f2a9c0".to_owned()),
            ..LoggedVersion::default()
        };
        let text = entry.render(&Frame::EXAMPLE).into_string();
        for part in [
            "<summary>Entry 4,812</summary>",
            "<dt>Published</dt><dd>2026-12-01 08:03:11 UTC</dd>",
            "<dt>Source</dt><dd>acme/anvils</dd><dt>Commit</dt><dd>3f2a9c0</dd>",
            "cratekeeper verify --server https://crates.example.com<",
        ] {
            assert!(text.contains(part), "{part} in {text}");
        }
        assert!(!text.contains("Imported") && !text.contains("Job"));
    }
}
