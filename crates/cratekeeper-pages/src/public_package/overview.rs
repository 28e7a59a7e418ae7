//! The first page of a mirrored package: the answer whether builds can use a version, how to install it, and its readme if that is stored.

use maud::{Html, html};

use super::head::MirroredHead;
use super::{MirroredAnswer, MirroredId, MirroredRow, MirroredUsers, versions};
use crate::html_size::HtmlSize;
use crate::package::{essentials, fact, link_fact, onward};
use crate::package_list::cut;
use crate::setup::Install;
use crate::{Frame, Readme, Setup};

/// Length from which on a text of the visitor or of the upstream is cut.
const TEXT_BYTES_MAX: usize = 200;

#[derive(Debug)]
pub struct MirroredOverview<'a> {
    pub answer: MirroredAnswer,
    /// What the visitor has asked for, if there is no such version.
    pub unknown: Option<String>,
    /// The version that clients choose if a project asks for no other.
    pub default: Option<String>,
    /// Only for an image: each tag with the digest that the upstream last had for it.
    pub tags: Vec<(String, String)>,
    /// The versions that matter most, highest first.
    pub rows: Vec<MirroredRow>,
    /// Who has malware, if there is some and the visitor may know that.
    pub malware_users: Option<MirroredUsers>,
    pub is_on_crates_io: bool,
    /// Index URL of the cargo registry that has the crate, unless that is crates.io.
    pub original_index: Option<String>,
    pub package: Option<MirroredPackage<'a>>,
    pub setup: Setup,
}

/// A usable version whose tarball is stored.
#[derive(Debug)]
pub struct MirroredPackage<'a> {
    pub version: String,
    pub readme: &'a Readme,
    pub repository: Option<&'a str>,
    pub documentation: Option<&'a str>,
}

impl MirroredOverview<'_> {
    pub(super) fn render(&self, head: &MirroredHead, frame: &Frame<'_>) -> Html {
        let (shown, now_ms) = (head.shown.as_ref(), frame.now_ms);
        let readme = self.readme(shown);
        let has_trouble = |row: &MirroredRow| row.is_malware || (row.is_vulnerable && row.in_use);
        let lists_versions =
            readme.is_none() || head.blocked > 0 || self.rows.iter().any(has_trouble);
        // Phones show the first card first.
        let installs_first = self.answer.instead.is_none() && self.malware_users.is_none();
        html! {
            @if let Some(shown) = shown { (self.answer.notice(head, shown, now_ms)) }
            @if let Some(unknown) = &self.unknown {
                p.notice.warn { "There is no version “" (cut(unknown, TEXT_BYTES_MAX)) "” of " (head.name) "." }
            }
            (self.essentials(head))
            div.overview {
                @if installs_first { (self.install(head, frame)) }
                div.pile.story {
                    @if let Some(users) = &self.malware_users { (users.card(head, now_ms)) }
                    (self.answer.problems())
                    @if let Some(shown) = shown { (self.answer.exception(shown)) }
                    @if lists_versions { (versions::card(head, &self.rows, now_ms)) }
                    @if let Some(readme) = readme { (readme) }
                }
                div.pile.side {
                    @if !installs_first { (self.install(head, frame)) }
                    @if let Some(shown) = shown.filter(|_| frame.visitor.is_some()) { (recall(head, shown)) }
                    (self.facts(head))
                }
            }
        }
    }

    fn readme(&self, shown: Option<&MirroredRow>) -> Option<Html> {
        let package = self.package.as_ref()?;
        let Readme::Html(readme) = package.readme else {
            return None;
        };
        let is_of_another = shown.is_none_or(|it| it.version != package.version);
        Some(html! {
            article.card.readme {
                @if is_of_another { p.muted { "This is the readme of version " (package.version) "." } }
                (Html::from_already_escaped(readme.to_string()))
            }
        })
    }

    /// Offers the version to use instead, or else that of the page. Below the name of malware, any command could be misread.
    fn install(&self, head: &MirroredHead, frame: &Frame<'_>) -> Html {
        let usable = head.shown.as_ref().filter(|it| it.is_usable());
        let usable = usable.map(|it| it.version.as_str());
        let is_malware = head.shown.as_ref().is_some_and(|it| it.is_malware);
        let instead = self.answer.instead.as_deref().filter(|_| !is_malware);
        let Some(version) = instead.or(usable).filter(|_| !self.answer.is_unavailable()) else {
            return html! {};
        };
        let is_default = self.default.as_deref() == Some(version);
        let name = &head.name;
        let install = match &head.id {
            MirroredId::Crate(krate) => Install::Mirrored {
                upstream: krate.upstream().as_str(),
                index: self.original_index.as_deref(),
                name,
                version: (!is_default).then_some(version),
            },
            MirroredId::Public(id) => Install::Public { id, version },
        };
        self.setup.install(frame, &install)
    }

    fn essentials(&self, head: &MirroredHead) -> Html {
        let license = head.shown.as_ref().and_then(|it| it.license.as_deref());
        essentials(&html! {
            (fact("License", license.map(|it| cut(it, TEXT_BYTES_MAX)).as_deref()))
            (link("Repository", self.package.as_ref().and_then(|it| it.repository.map(str::to_owned))))
        })
    }

    fn facts(&self, head: &MirroredHead) -> Html {
        let package = self.package.as_ref();
        let on_crates_io =
            |page: &str| self.is_on_crates_io.then(|| format!("{page}/{}", head.name));
        let documentation = package.and_then(|it| it.documentation.map(str::to_owned));
        let is_shown = |digest: &str| head.shown.as_ref().is_some_and(|it| it.version == digest);
        let of_shown = self.tags.iter().filter(|(_, digest)| is_shown(digest));
        let tags = Vec::from_iter(of_shown.map(|(tag, _)| tag.as_str())).join(", ");
        let facts = html! {
            (fact("Tags", Some(cut(&tags, TEXT_BYTES_MAX)).filter(|it| !it.is_empty()).as_deref()))
            (link("Documentation", documentation.or_else(|| on_crates_io("https://docs.rs"))))
            (link("Public page", on_crates_io("https://crates.io/crates")))
        };
        html! { @if !facts.is_empty() { section.card { h2.hidden { "Facts" } dl.facts.pairs { (facts) } } } }
    }
}

/// Leads to the recall of the shown version.
fn recall(head: &MirroredHead, shown: &MirroredRow) -> Html {
    let address = head.recall_address(std::iter::once(shown));
    html! {
        section.card {
            h2 { "Recall" }
            @if shown.is_malware {
                p { "Find the releases that were built with this malware, and withdraw them." }
                p { a.button.main href=(address) { "Find affected releases" } }
            } @else {
                p.muted { "If this version turns out to be bad, find the releases that were built with it." }
                (onward(&address, "Find affected releases"))
            }
        }
    }
}

fn link(name: &str, address: Option<String>) -> Html {
    let is_usable = |it: &String| it.starts_with("http") && it.len() <= TEXT_BYTES_MAX;
    html! {
        @if let Some(address) = address.filter(is_usable) {
            (link_fact(name, &address))
        }
    }
}

#[cfg(test)]
mod tests {
    use cratekeeper_domain::PolicyVerdict;

    use super::super::samples::{answer, head, held_back, row};
    use super::*;

    fn render(readme: &Readme, blocked: usize) -> String {
        let head = MirroredHead { shown: Some(row("2.0.0", held_back())), blocked, ..head() };
        let overview = MirroredOverview {
            tags: Vec::new(),
            answer: answer(),
            unknown: None,
            default: Some("1.5.0".to_owned()),
            rows: vec![row("1.0.0", PolicyVerdict::Free)],
            malware_users: None,
            is_on_crates_io: true,
            original_index: None,
            package: Some(MirroredPackage {
                version: "1.0.0".to_owned(),
                readme,
                repository: Some("javascript:alert()"),
                documentation: None,
            }),
            setup: Setup::default(),
        };
        overview.render(&head, &Frame::EXAMPLE).into_string()
    }

    #[test]
    fn the_overview_offers_the_version_that_builds_can_use() {
        let text = render(&Readme::Html("<p>A <b>readme</b></p>".into()), 0);
        for part in [
            "Serde@=1.0.0",
            "This is the readme of version 1.0.0.</p><p>A <b>readme</b></p>",
            r#"<a href="https://docs.rs/Serde""#,
        ] {
            assert!(text.contains(part), "{part} in {text}");
        }
        for part in ["javascript", "Serde@=2", "<table"] {
            assert!(!text.contains(part), "{part} in {text}");
        }
    }

    #[test]
    fn versions_come_first_if_some_are_blocked_or_the_readme_is_empty() {
        let text = render(&Readme::Missing, 0);
        assert!(text.contains("<table") && !text.contains("readme"));
        let text = render(&Readme::Html("<p>Words</p>".into()), 2);
        assert!(text.find("2 of 12 blocked").unwrap() < text.find("Words").unwrap());
    }
}
