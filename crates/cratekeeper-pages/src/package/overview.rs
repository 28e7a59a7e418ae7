//! The first tab of every package: what is new, the readme, how to install it, whom to ask, who uses it, and facts.

use cratekeeper_domain::{Format, Mark, NeededPackage, format_size};
use maud::{Html, html};

use super::{ImageAbout, PackageHead, PackageTab};
use crate::changes::removal_form;
use crate::html_size::HtmlSize;
use crate::moment::ago;
use crate::package_list::beginning;
use crate::setup::{Install, setup_address};
use crate::{
    Contacts, CrateAbout, DownloadsBox, Frame, News, Readme, Setup, Usage, VersionUrl, colors, news,
};

/// Number of files, of versions and of dependencies that take the place of a readme.
const ROWS_MAX: usize = 6;

#[derive(Debug)]
pub struct OverviewPage {
    pub head: PackageHead,
    pub setup: Setup,
    pub news: Option<News>,
    /// `None` if the format has no readmes, or the version was removed.
    pub readme: Option<Readme>,
    pub owners: Contacts,
    /// `None` if it is not known.
    pub usage: Option<Usage>,
    pub downloads: DownloadsBox,
    /// Size of all versions. `None` while it is not known.
    pub total_bytes: Option<u64>,
    pub license: Option<String>,
    /// Addresses of websites, each with a name such as `Repository`.
    pub links: Vec<(&'static str, String)>,
    pub details: FormatDetails,
}

/// What only some formats know about a version.
#[derive(Debug)]
pub enum FormatDetails {
    Crate(Box<CrateAbout>),
    Image(Box<ImageAbout>),
    File(FileAbout),
}

/// What a version of a file package says about itself.
#[derive(Debug, Default)]
pub struct FileAbout {
    /// Size of all its files. `None` if there is no version.
    pub bytes: Option<u64>,
    /// The language that it needs, such as `Python >=3.9`.
    pub language: Option<String>,
    /// What its command needs in addition, such as the classifier of a Maven dependency.
    pub elements: Vec<(&'static str, String)>,
    pub needs: Vec<NeededPackage>,
    /// Names and sizes of plain files, which take the place of a readme.
    pub files: Vec<(String, u64)>,
}

impl OverviewPage {
    pub fn render(&self, frame: &Frame<'_>) -> String {
        let body = html! {
            (self.essentials())
            // This is the order on phones. Maven has no readme, and its XML needs the wide column.
            div.overview.wide-install[self.head.id.format() == Format::Maven] {
                (self.install(frame))
                div.pile.story { (self.story(frame)) }
                div.pile.side {
                    (self.owners.card())
                    @if let Some(usage) = &self.usage { (usage.card(&self.head.id)) }
                    section.card { h2.hidden { "Facts" } dl.facts.pairs { (self.facts(frame)) } }
                    (self.manage(frame))
                }
            }
        };
        self.head.document(frame, PackageTab::Overview, &body)
    }

    fn install(&self, frame: &Frame<'_>) -> Html {
        let head = &self.head;
        // Most clients can install neither yanked nor removed versions.
        let usable = head.shown.as_ref().filter(|it| it.mark == Mark::Usable);
        match (usable, &self.details) {
            (None, _) => Html::default(),
            (Some(_), FormatDetails::Crate(krate)) => krate.install(frame, &self.setup, head),
            (Some(_), FormatDetails::Image(image)) => image.install(frame, &self.setup, head),
            (Some(shown), FormatDetails::File(file)) => {
                let install = Install::Package {
                    id: &head.id,
                    version: &shown.version,
                    elements: &file.elements,
                };
                self.setup.install(frame, &install)
            }
        }
    }

    /// Returns the wide column.
    fn story(&self, frame: &Frame<'_>) -> Html {
        let head = &self.head;
        if let FormatDetails::Image(image) = &self.details {
            return image.story(frame, head);
        }
        let Some(version) = head.version() else {
            let versions = onward(&head.address_of(PackageTab::Versions), "All versions");
            return html! { section.card { p { "No version of this package can be used." } (versions) } };
        };
        if !head.is_available() {
            return html! {
                @if !head.id.format().facts().is_opaque { section.card { p.muted { "The readme was removed with this version." } } }
                (self.newest_versions(frame.now_ms))
            };
        }
        html! {
            (news::card(&head.id, version, head.previous.as_deref(), self.news.as_ref()))
            @if let Some(readme) = &self.readme {
                article.card.readme {
                    (readme.shown())
                    @if let (Readme::Missing, FormatDetails::Crate(_), true) = (readme, &self.details, head.manages) {
                        p.muted { "cargo publishes the file " code { "README.md" } " next to " code { "Cargo.toml" } ". It appears here with the next version." }
                    }
                }
            }
            @if matches!(self.readme, None | Some(Readme::Missing)) {
                @if let FormatDetails::File(file) = &self.details { (self.files(version, &file.files)) }
                (self.newest_versions(frame.now_ms))
                @if let FormatDetails::File(file) = &self.details { (self.needs(&file.needs)) }
            }
        }
    }

    fn files(&self, version: &str, files: &[(String, u64)]) -> Html {
        let url = VersionUrl::of_package(&self.head.id, version);
        html! {
            @if !files.is_empty() {
                section.card {
                    h2 { "Files" }
                    ul.rows {
                        @for (name, bytes) in files.iter().take(ROWS_MAX) {
                            li { div.about { a.name href=(url.download(name)) { (colors::plain(name)) } } span.end { (format_size(*bytes)) } }
                        }
                    }
                    (onward(&self.head.address_of(PackageTab::Files), "All files, with checksums"))
                }
            }
        }
    }

    fn newest_versions(&self, now_ms: u64) -> Html {
        let head = &self.head;
        html! {
            @if !head.choice.is_empty() {
                section.card {
                    h2 { "Newest versions" }
                    ul.rows {
                        @for (version, published_ms) in head.choice.iter().take(ROWS_MAX) {
                            li {
                                div.about { a.name href=(head.address(PackageTab::Overview, Some(version))) { (version) } }
                                span.end { (ago(now_ms, *published_ms)) }
                            }
                        }
                    }
                    (onward(&head.address_of(PackageTab::Versions), "All versions"))
                }
            }
        }
    }

    fn needs(&self, needs: &[NeededPackage]) -> Html {
        html! {
            @if !needs.is_empty() {
                section.card {
                    h2 { "Depends on" }
                    ul.rows {
                        @for need in needs.iter().take(ROWS_MAX) {
                            li { div.about { (beginning(&need.name)) } span.end { (beginning(&need.versions)) } }
                        }
                    }
                    (onward(&self.head.address_of(PackageTab::Dependencies), "All dependencies"))
                }
            }
        }
    }

    fn essentials(&self) -> Html {
        essentials(&html! {
            (fact("License", self.license.as_deref()))
            @match &self.details {
                FormatDetails::Crate(krate) => { (krate.essentials(&self.head)) }
                FormatDetails::Image(_) => {}
                FormatDetails::File(file) => { (fact("Needs", file.language.as_deref())) }
            }
            @for (name, address) in self.links.iter().filter(|(name, _)| *name == "Repository") { (link_fact(name, address)) }
        })
    }

    fn facts(&self, frame: &Frame<'_>) -> Html {
        let links = self.links.iter().filter(|(name, address)| match *name {
            "Documentation" => Some(address) != self.head.documentation.as_ref(),
            name => name != "Repository",
        });
        html! {
            (self.downloads.render())
            @for (name, address) in links { (link_fact(name, address)) }
            @match &self.details {
                FormatDetails::Crate(krate) => { (krate.facts(frame, &self.head)) }
                FormatDetails::Image(image) => { (image.facts(frame.now_ms)) }
                FormatDetails::File(file) => { (fact("Size", file.bytes.map(format_size).as_deref())) }
            }
            (fact("Size of all versions", self.total_bytes.map(format_size).as_deref()))
        }
    }

    /// Returns what owners and administrators can do.
    fn manage(&self, frame: &Frame<'_>) -> Html {
        let head = &self.head;
        let removal = match (&self.details, head.version()) {
            (FormatDetails::Image(image), _) => image.removal(head),
            (_, Some(version)) if frame.administers() && head.is_available() => {
                let address = head.address(PackageTab::Overview, Some(version));
                removal_form(
                    &address,
                    version,
                    head.id.is_snapshot(version),
                    head.storage.keep.is_some(),
                )
            }
            _ => Html::default(),
        };
        html! {
            @if head.manages || !removal.is_empty() {
                section.card {
                    h2 { "Manage" }
                    @if head.manages {
                        (onward(&setup_address(head.id.format()), "Publish another version"))
                        (onward(&format!("{}#pipelines", head.address_of(PackageTab::Settings)), "Let CI publish"))
                    }
                    (removal)
                }
            }
        }
    }
}

/// Returns the facts that visitors look for first. They stand above all cards, which can have any height.
pub(crate) fn essentials(facts: &Html) -> Html {
    html! { @if !facts.is_empty() { dl.essentials { (facts) } } }
}

/// Returns a line of the facts. It is empty if there is no value.
pub(crate) fn fact(name: &str, value: Option<&str>) -> Html {
    html! { @if let Some(value) = value.filter(|it| !it.is_empty()) { div { dt { (name) } dd { (beginning(value)) } } } }
}

/// Returns a line of the facts that leads to another site.
pub(crate) fn link_fact(name: &str, address: &str) -> Html {
    html! { div { dt { (name) } dd.address { a href=(address) rel="nofollow noopener" { (beginning(without_scheme(address))) } } } }
}

/// Returns the link at the end of a card.
pub(crate) fn onward(address: &str, text: &str) -> Html {
    html! { p.onward { a href=(address) { (text) } } }
}

fn without_scheme(address: &str) -> &str {
    let parts = address.split_once("://");
    parts.map_or(address, |(_scheme, rest)| rest.trim_end_matches('/'))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::samples::login;

    impl OverviewPage {
        pub(crate) fn example(head: PackageHead, details: FormatDetails) -> OverviewPage {
            OverviewPage {
                head,
                setup: Setup::default(),
                news: None,
                readme: Some(Readme::new(None, "README.md", b"# Use *it*")),
                owners: Contacts::default(),
                usage: None,
                downloads: DownloadsBox::example(),
                total_bytes: Some(3 << 20),
                license: Some("MIT".to_owned()),
                links: vec![("Repository", "https://git.example.com/ui/".to_owned())],
                details,
            }
        }
    }

    fn page(id: &str, mark: Mark) -> OverviewPage {
        let about = FileAbout {
            bytes: Some(12_345),
            language: Some("Node.js >=20".to_owned()),
            ..FileAbout::default()
        };
        let head = PackageHead::example(id).showing("1.2.0", mark, "");
        OverviewPage::example(head, FormatDetails::File(about))
    }

    #[test]
    fn the_overview_answers_questions_in_the_order_of_a_phone() {
        let text = page("npm:@acme/ui", Mark::Usable).render(&Frame::EXAMPLE);
        let mut rest = text.as_str();
        for part in [
            "<dt>License</dt><dd>MIT</dd>",
            "<dd>Node.js &gt;=20</dd>",
            r#"rel="nofollow noopener">git.example.com/ui</a>"#,
            "npm install @acme/ui",
            "Compare with 1.1.0",
            "Use <em>it</em></h2>",
            "<h2>Ask ",
            "12,040 in 90 days",
            "<dd>12 KiB</dd>",
            "<dt>Size of all versions</dt><dd>3 MiB</dd>",
        ] {
            rest = rest.split_once(part).expect(part).1;
        }
        assert_eq!(text.matches("in 90 days").count(), 1);
        assert!(!text.contains("Manage") && !text.contains("Newest versions"));
    }

    #[test]
    fn what_clients_cannot_install_has_no_commands() {
        let text = |mark| page("npm:@acme/ui", mark).render(&Frame::EXAMPLE);
        let (yanked, removed) = (text(Mark::Yanked), text(Mark::Removed));
        assert!(!yanked.contains("npm install") && yanked.contains("Use <em>"));
        assert!(!removed.contains("npm install") && !removed.contains("Use <em>"));
        assert!(removed.contains("was removed with this version"));
    }

    #[test]
    fn a_package_without_a_usable_version_leads_to_all_of_them() {
        let mut page = page("npm:@acme/ui", Mark::Usable);
        (page.head.shown, page.head.dependencies) = (None, None);
        let text = page.render(&Frame::EXAMPLE);
        assert!(text.contains(r#"?tab=versions">All versions</a></p>"#));
        assert!(!text.contains("tab=dependencies"), "{text}");
    }

    #[test]
    fn versions_take_the_place_of_a_readme() {
        let mut page = page("maven:com.acme:kit", Mark::Usable);
        page.readme = None;
        let text = page.render(&Frame::EXAMPLE);
        let row = r#"<a class="name" href="/packages/maven:com.acme:kit?version=1.1.0">1.1.0</a>"#;
        assert!(text.contains(row) && !text.contains("readme"), "{text}");
    }

    #[test]
    fn owners_publish_and_only_administrators_remove() {
        let login = login("root");
        let text = |admin, mark| {
            let mut page = page("pypi:kit", mark);
            page.head.manages = true;
            page.render(&Frame::example_for(&login, admin))
        };
        let form = r#"method="post" action="/packages/pypi:kit?version=1.2.0">"#;
        assert!(text(true, Mark::Usable).contains(form));
        assert!(!text(true, Mark::Removed).contains(form));
        let owner = text(false, Mark::Usable);
        assert!(owner.contains("Publish another version") && !owner.contains(form));
    }
}
