//! What all pages of a mirrored package begin with: its name, its tabs, and a warning if a version is malware.

use cratekeeper_domain::UpstreamCrateId;
use cratekeeper_domain::words::plural;
use maud::{Html, html};

use super::{MirroredId, MirroredRow, users_page, version_address};
use crate::formats::large_tile;
use crate::moment::ago;
use crate::package_list::beginning;
use crate::{Frame, recall};

/// Number of versions that the warning about malware names.
const MALWARE_NAMED_MAX: usize = 3;

#[derive(Debug, Clone)]
pub struct MirroredHead {
    pub id: MirroredId,
    /// As the upstream spells it.
    pub name: String,
    pub description: Option<String>,
    /// The version that the visitor has asked for, or else the one that its authors recommend.
    pub shown: Option<MirroredRow>,
    pub versions: usize,
    /// Number of versions that no build can download.
    pub blocked: usize,
    /// The versions that are malware, highest first.
    pub malware: Vec<MirroredRow>,
    /// Number of accounts that have one of them. Only the history of crates has it.
    pub malware_accounts: usize,
    /// The older and the newer version that the tab about changes compares.
    pub comparison: Option<[String; 2]>,
    /// Number of files of the shown version, and of those that a rule refuses although it allows the version.
    pub files: usize,
    pub refused_files: usize,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Part {
    Overview,
    Changes,
    Versions,
    Files,
    Dependents,
    Users,
}

/// Returns the title and the tabs above a comparison of two versions.
pub(crate) fn comparison_head(
    frame: &Frame<'_>,
    krate: &UpstreamCrateId,
    name: &str,
    versions: usize,
) -> Html {
    let head = MirroredHead::new(MirroredId::Crate(krate.clone()), name.to_owned(), versions);
    head.render(frame, Part::Changes)
}

impl MirroredHead {
    /// Returns a head that says nothing about any version.
    pub fn new(id: MirroredId, name: String, versions: usize) -> MirroredHead {
        MirroredHead {
            id,
            name,
            description: None,
            shown: None,
            versions,
            blocked: 0,
            malware: Vec::new(),
            malware_accounts: 0,
            comparison: None,
            files: 0,
            refused_files: 0,
        }
    }

    /// Returns whether there is a tab with files.
    pub fn has_files(&self) -> bool {
        self.files > 0 && self.id.format().facts().chooses_files
    }

    pub fn files_address(&self) -> String {
        let version = self.shown.as_ref().map(|it| version_address(&it.version));
        format!("/upstream/{}{}&tab=files", self.id, version.unwrap_or_default())
    }

    /// Returns the address of the recall of these versions.
    pub(super) fn recall_address<'a>(
        &self,
        versions: impl Iterator<Item = &'a MirroredRow>,
    ) -> String {
        recall::address_of(&self.id.to_string(), versions.map(|it| it.version.as_str()))
    }

    pub(super) fn title(&self, part: Part) -> String {
        let beginning = match part {
            Part::Overview | Part::Changes => "",
            Part::Versions => "Versions of ",
            Part::Files => "Files of ",
            Part::Dependents => "Dependents of ",
            Part::Users => "Who has ",
        };
        format!("{beginning}{} from {}", self.name, self.id.upstream())
    }

    pub(super) fn address(&self, part: Part) -> String {
        let id = &self.id;
        match (part, &self.comparison) {
            (Part::Overview, _) => format!("/upstream/{id}"),
            (Part::Changes, Some([from, to])) => self.comparison_address(from, to),
            // The comparison itself.
            (Part::Changes, None) => "#content".to_owned(),
            (Part::Versions, _) => format!("/upstream/{id}?tab=versions"),
            (Part::Files, _) => self.files_address(),
            (Part::Dependents, _) => format!("/upstream/{id}?tab=dependents"),
            (Part::Users, _) => users_page(id),
        }
    }

    /// Links to it need `nofollow`, because it can make the mirror fetch both versions.
    pub(super) fn comparison_address(&self, from: &str, to: &str) -> String {
        format!("/upstream/{}/diff/{from}...{to}", self.id)
    }

    pub(super) fn render(&self, frame: &Frame<'_>, part: Part) -> Html {
        let format = self.id.format();
        let shown = self.shown.as_ref().filter(|_| matches!(part, Part::Overview | Part::Files));
        html! {
            div.head.package {
                (large_tile(format))
                div.title { h1 { (self.name) } @if let Some(shown) = shown { " " span.version { (shown.version) } } }
                @if let Some(description) = &self.description { p.lead { (beginning(description)) } }
                p.glance {
                    span { "Public " (format.noun()) ", mirrored from " (self.id.upstream()) }
                    @if let Some(time_ms) = shown.and_then(|it| it.published_ms) { " " span { "Published " (ago(frame.now_ms, time_ms)) } }
                }
            }
            (self.tabs(part))
            // The overview of such a version says more.
            @if part == Part::Files || !shown.is_some_and(|it| it.is_malware) { (self.malware_warning(part)) }
        }
    }

    fn tabs(&self, shown: Part) -> Html {
        let tab = |part: Part, words: Html| {
            let rel = (part == Part::Changes).then_some("nofollow");
            html! { a href=(self.address(part)) rel=[rel] aria-current=[(part == shown).then_some("page")] { (words) } }
        };
        html! {
            nav.tabs aria-label="Package" {
                (tab(Part::Overview, html! { "Overview" }))
                @if self.comparison.is_some() || shown == Part::Changes { (tab(Part::Changes, html! { "Changes" })) }
                (tab(Part::Versions, html! { "Versions " span.count { (self.versions) } }))
                @if self.has_files() { (tab(Part::Files, html! { "Files " span.count { (self.files) } })) }
                (tab(Part::Users, html! { "Who has it" }))
                @if matches!(self.id, MirroredId::Crate(_)) { (tab(Part::Dependents, html! { "Dependents" })) }
            }
        }
    }

    fn malware_warning(&self, part: Part) -> Html {
        let count = self.malware.len();
        let more = count.saturating_sub(MALWARE_NAMED_MAX);
        html! {
            @if count > 0 {
                p.notice.bad {
                    strong { "Malware" } " in " (if count == 1 { "version " } else { "versions " })
                    @for (place, row) in self.malware.iter().take(MALWARE_NAMED_MAX).enumerate() {
                        @if place > 0 { ", " }
                        a href=(version_address(&row.version)) { (row.version) }
                    }
                    @if more > 0 { " and " (more) " more" }
                    ". " (self.malware_users(part))
                }
            }
        }
    }

    /// Says whether anyone has a version that is malware.
    pub(super) fn malware_users(&self, part: Part) -> Html {
        let is_used = self.malware.iter().any(|row| row.in_use);
        html! {
            @match self.malware_accounts {
                0 if is_used => "Builds here have downloaded the malware.",
                0 => "No download of the malware through this registry is recorded.",
                accounts => { (plural(accounts, "account has", "accounts have")) " downloaded the malware." }
            }
            @if is_used && part != Part::Users { " " a href=(self.address(Part::Users)) { "See who has it" } }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::super::samples::{denied, head, row};
    use super::*;

    #[test]
    fn every_tab_warns_about_malware() {
        let malware =
            MirroredRow { is_malware: true, in_use: true, ..row("1.0.1", denied("malware")) };
        let head = MirroredHead { malware: vec![malware; 5], malware_accounts: 4, ..head() };
        let text = head.render(&Frame::EXAMPLE, Part::Versions).into_string();
        for part in [
            r#"<strong>Malware</strong> in versions <a href="?version=1.0.1">"#,
            " and 2 more. 4 accounts have downloaded the malware.",
            r#"<a href="/upstream/crates-io/serde?tab=users">See who has it</a>"#,
        ] {
            assert!(text.contains(part), "{part} in {text}");
        }
    }
}
