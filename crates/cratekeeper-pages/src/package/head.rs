//! What every page about a package of any format begins with: its name, the menu of versions, what people ask first, and notices.

use std::collections::BTreeSet;

use cratekeeper_api::ReleaseVerdict;
use cratekeeper_domain::{Format, Job, Login, ManifestBlock, Mark, Owner, PackageId, Problem};
use maud::{Html, html};

use super::{PackageTab, RuleRemoval, StorageNotices, block};
use crate::Frame;
use crate::audit::verdict_badge;
use crate::formats::large_tile;
use crate::html_size::HtmlSize;
use crate::krate::{problems_notice, publisher};
use crate::moment::ago;
use crate::owners::first_owners;
use crate::package_list::{beginning, cut};

/// Number of readers that the notice about a reading limit names.
const READERS_NAMED_MAX: usize = 10;
/// Number of owners below the title. The overview has the others.
const OWNERS_NAMED_MAX: usize = 2;
/// Maximum size of a description or a reason on the overview.
const TEXT_BYTES_MAX: usize = 3_000;

#[derive(Debug, Clone)]
pub struct PackageHead {
    pub id: PackageId,
    pub description: String,
    pub owners: Vec<Owner>,
    /// The version or tag that the page is about. `None` if there is none that can be used.
    pub shown: Option<ShownVersion>,
    /// True if tabs must name that version, because they would otherwise show the newest one.
    pub is_chosen: bool,
    /// What clients take by default. `None` if all versions are yanked or removed.
    pub newest: Option<String>,
    /// A yanked version that would otherwise be the newest one.
    pub yanked_newest: Option<String>,
    /// The version before the shown one, which can be compared with it.
    pub previous: Option<String>,
    /// Some usable versions, newest first, each with the time of its publication.
    pub choice: Vec<(String, u64)>,
    /// In this registry, or else where the package says.
    pub documentation: Option<String>,
    /// Set if that documentation is about another version.
    pub documented: Option<String>,
    /// Set if the image that the page shows is blocked.
    pub block: Option<ManifestBlock>,
    /// `None` on tabs that would need an audit only for this.
    pub verdict: Option<ReleaseVerdict>,
    /// Known problems of the version and its direct dependencies.
    pub problems: Vec<Problem>,
    /// Who can read the package, apart from owners and administrators: one list for each reading limit.
    pub readers: Vec<BTreeSet<Owner>>,
    /// True if the visitor may change the package.
    pub manages: bool,
    pub storage: StorageNotices,
    /// Numbers for the tabs, as far as they are known.
    pub versions: Option<usize>,
    pub dependencies: Option<usize>,
    pub dependents: Option<usize>,
}

/// A version, or a tag of an image.
#[derive(Debug, Clone, Default)]
pub struct ShownVersion {
    pub version: String,
    pub mark: Mark,
    /// Why it was yanked or removed, or a warning about a version that can be used.
    pub message: String,
    /// Set if a retention rule has removed it.
    pub removal: Option<RuleRemoval>,
    pub published_ms: u64,
    pub published_by: Option<Login>,
    /// The job that has published it, if a pipeline did.
    pub job: Option<Job>,
    /// For an imported version, the name of its publisher in the other registry. Empty if that is unknown.
    pub old_publisher: Option<String>,
}

impl ShownVersion {
    /// Says that the version was imported. The name is no link, because an account of this registry with the same name can be someone else.
    pub(super) fn origin(&self) -> Html {
        html! {
            @if let Some(name) = &self.old_publisher {
                " in another registry"
                @if !name.is_empty() { ", by “" bdi { (name) } "”" }
            }
        }
    }
}

impl PackageHead {
    /// Number of versions in the menu. The tab with all versions has the others.
    pub const CHOICE_MAX: usize = 12;

    /// Returns the head of a package about which nothing else is known.
    pub fn new(id: PackageId) -> PackageHead {
        PackageHead {
            id,
            description: String::new(),
            owners: Vec::new(),
            shown: None,
            is_chosen: false,
            newest: None,
            yanked_newest: None,
            previous: None,
            choice: Vec::new(),
            documentation: None,
            documented: None,
            block: None,
            verdict: None,
            problems: Vec::new(),
            readers: Vec::new(),
            manages: false,
            storage: StorageNotices::default(),
            versions: None,
            dependencies: None,
            dependents: None,
        }
    }

    /// Returns the version or tag that the page is about.
    pub fn version(&self) -> Option<&str> {
        self.shown.as_ref().map(|shown| shown.version.as_str())
    }

    /// Returns whether there is a version, and it is not removed.
    pub fn is_available(&self) -> bool {
        let shown = self.shown.as_ref();
        shown.is_some_and(|shown| shown.mark != Mark::Removed)
    }

    pub(crate) fn is_newest(&self) -> bool {
        self.newest.as_deref() == self.version()
    }

    /// Returns the whole page, with `body` below the tabs.
    pub(crate) fn document(&self, frame: &Frame<'_>, tab: PackageTab, body: &Html) -> String {
        let subject = match self.version().filter(|_| tab.is_about_version()) {
            Some(version) => format!("{} {version}", self.id.name()),
            None => self.id.name().to_owned(),
        };
        let title = match (tab, tab.names(self.id.format())) {
            (PackageTab::Overview, _) => subject,
            (_, (name, _)) => format!("{name} of {subject}"),
        };
        frame.document(&title, &html! { (self.render(frame, tab)) (body) })
    }

    /// Returns everything above the content of a page.
    pub(crate) fn render(&self, frame: &Frame<'_>, tab: PackageTab) -> Html {
        html! {
            div.head.package {
                (large_tile(self.id.format()))
                div.title { h1 { (self.id.name()) } " " (self.version_menu(tab)) }
                @if !self.description.is_empty() { p.lead { (shortened(&self.description, tab)) } }
                @if let Some(shown) = &self.shown { (self.glance(shown, frame.now_ms)) }
                @if let Some(address) = &self.documentation {
                    a.button.main href=(address) rel=[(!address.starts_with('/')).then_some("nofollow noopener")] { "Documentation" @if let Some(version) = &self.documented { " of " (version) } }
                }
            }
            @if let Some(block) = self.block.as_ref().filter(|_| tab.is_about_version()) { (block::notice(frame, &self.id, block)) }
            (self.notices(tab))
            (self.storage_notices(frame, tab))
            // The other pages about a version mark what has a problem.
            @if tab == PackageTab::Overview { (self.warning()) }
            (self.tabs(tab))
        }
    }

    /// Shows the version. If there are others, they can be chosen.
    fn version_menu(&self, current: PackageTab) -> Html {
        let Some(shown) = self.version() else {
            return Html::default();
        };
        if self.versions.unwrap_or(self.choice.len()) < 2 {
            return html! { span.version { (shown) } };
        }
        let tab = Some(current).filter(|tab| tab.is_about_version());
        let tab = tab.unwrap_or(PackageTab::Overview);
        let (name, _) = PackageTab::Versions.names(self.id.format());
        html! {
            details.menu {
                summary { span.hidden { "Version " } span { (shown) } }
                nav aria-label="Other versions" {
                    @for (version, _) in &self.choice {
                        a href=(self.address(tab, Some(version))) aria-current=[(version == shown).then_some("true")] { (version) }
                    }
                    a href=(self.address(PackageTab::Versions, None)) { "All " (name.to_lowercase()) }
                }
            }
        }
    }

    /// Answers in one line who is responsible, and whether this is the version to take.
    fn glance(&self, shown: &ShownVersion, now_ms: u64) -> Html {
        let current = match self.id.format() {
            Format::Image => "Newest tag: ",
            _ => "Current version: ",
        };
        // If the manifest names documentation elsewhere, owners still need the link to the build log.
        let lacks_docs = self.documented.is_some()
            || self.documentation.as_ref().is_none_or(|it| self.manages && !it.starts_with('/'));
        html! {
            p.glance {
                span {
                    "Published " (ago(now_ms, shown.published_ms)) (shown.origin())
                    @if let Some(login) = &shown.published_by { " by " (publisher(login, shown.job.as_ref())) }
                }
                @if !self.owners.is_empty() { " " span { "Owned by " (first_owners(&self.owners, OWNERS_NAMED_MAX)) } }
                @if lacks_docs && self.id.format() == Format::Crate && self.is_available() {
                    " " a.muted href={ (self.address(PackageTab::Overview, Some(&shown.version))) "/docs" } { "No documentation" }
                }
                @if let Some(verdict) = self.verdict {
                    " " a href=(self.address_of(PackageTab::Vulnerabilities)) { (verdict_badge(&self.id, &shown.version, verdict)) }
                }
                @if let (Some(newest), false) = (&self.newest, self.is_newest()) {
                    " " a href=(self.address(PackageTab::Overview, None)) { (current) (newest) }
                }
                @if let (Some(yanked), true) = (&self.yanked_newest, self.is_newest()) {
                    " " a href=(self.address(PackageTab::Overview, Some(yanked))) { (yanked) " is yanked" }
                }
            }
        }
    }

    /// Warns above the command that installs the version.
    fn warning(&self) -> Html {
        let has_malware = self.verdict == Some(ReleaseVerdict::Malware);
        let text = html! {
            @if has_malware {
                p {
                    strong { "This release contains malware, or depends on it. Do not install it." } " "
                    a href=(self.address_of(PackageTab::Vulnerabilities)) { "See the findings" }
                }
            }
            (problems_notice(&self.problems, has_malware))
        };
        html! { @if !text.is_empty() { div.notice.bad { (text) } } }
    }

    fn notices(&self, tab: PackageTab) -> Html {
        let format = self.id.format();
        html! {
            @if let Some(shown) = &self.shown {
                @if let Some(removal) = &shown.removal { (self.removal_notice(&shown.version, removal)) } @else { (shown.notice(format, tab)) }
            }
            @if self.newest.is_none() && self.versions > Some(0) {
                p.notice.bad { "All versions of this " (format.noun()) " are yanked or removed, so new projects cannot use it." }
            }
            @match &self.readers[..] {
                [] => {}
                all if all.iter().any(BTreeSet::is_empty) => {
                    p.notice { "Only its owners and administrators can see this " (format.noun()) "." }
                }
                [readers, others @ ..] => {
                    p.notice {
                        "Only its owners, administrators and these readers can see this " (format.noun()) ": "
                        (first_owners(readers, READERS_NAMED_MAX)) "."
                        @for other in others { " Another limit applies, so they must also be among these: " (first_owners(other, READERS_NAMED_MAX)) "." }
                    }
                }
            }
        }
    }
}

impl ShownVersion {
    /// Says why clients cannot use the version, or must be careful with it.
    fn notice(&self, format: Format, tab: PackageTab) -> Html {
        let (version, message) = (&self.version, shortened(&self.message, tab));
        let reason = html! { @if !message.is_empty() { " Reason: " (message) } };
        match self.mark {
            Mark::Usable if message.is_empty() => Html::default(),
            Mark::Usable => html! { p.notice.warn { strong { "Warning: " } (message) } },
            Mark::Yanked => html! {
                p.notice.bad { "Version " (version) " is yanked. " (consequence(format)) (reason) }
            },
            Mark::Removed => html! {
                p.notice.bad { "An administrator removed version " (version) ", so it cannot be downloaded." (reason) }
            },
        }
    }
}

/// Only the overview has space for a long description or reason.
fn shortened(text: &str, tab: PackageTab) -> String {
    match tab {
        PackageTab::Overview => cut(text, TEXT_BYTES_MAX),
        _ => beginning(text),
    }
}

/// Returns what a yank means for the clients of a format.
pub(crate) fn consequence(format: Format) -> &'static str {
    if format.facts().yank_breaks_builds {
        return "No one can install it now.";
    }
    "New projects cannot choose it. Builds that have already chosen it continue to work."
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::samples::{job, login, owners};

    impl PackageHead {
        /// A package that everyone can read. It shows 1.2.0, the newest of its 12 versions.
        pub(crate) fn example(id: &str) -> PackageHead {
            let published_ms = Frame::EXAMPLE.now_ms - 3 * 24 * 60 * 60 * 1000;
            PackageHead {
                description: "Forges <anvils>.".to_owned(),
                shown: Some(ShownVersion {
                    version: "1.2.0".to_owned(),
                    published_ms,
                    published_by: Some(login("alice")),
                    ..ShownVersion::default()
                }),
                newest: Some("1.2.0".to_owned()),
                previous: Some("1.1.0".to_owned()),
                choice: vec![("1.2.0".to_owned(), published_ms), ("1.1.0".to_owned(), 0)],
                versions: Some(12),
                dependencies: Some(2),
                ..PackageHead::new(PackageId::parse(id).expect("an ID"))
            }
        }

        /// The same package, as it shows another version.
        pub(crate) fn showing(mut self, version: &str, mark: Mark, message: &str) -> PackageHead {
            self.shown = self.shown.map(|shown| ShownVersion {
                version: version.to_owned(),
                mark,
                message: message.to_owned(),
                ..shown
            });
            self.is_chosen = !self.is_newest();
            self
        }
    }

    fn render(head: &PackageHead) -> String {
        head.document(&Frame::EXAMPLE, PackageTab::Overview, &Html::default())
    }

    fn assert_has(head: &PackageHead, parts: &[&str]) {
        let text = render(head);
        for part in parts {
            assert!(text.contains(part), "{part} in {text}");
        }
    }

    #[test]
    fn the_head_names_format_version_and_publisher() {
        let mut head = PackageHead::example("npm:@acme/ui");
        head.shown.as_mut().expect("a version").job = Some(job());
        head.owners = owners(&["bob", "eve", "team:web"]).into_iter().collect();
        let parts = [
            r#"Owned by <a href="/users/bob">bob</a>, <a href="/users/eve">eve</a> and 1 more"#,
            "<title>@acme/ui 1.2.0 · ",
            r#"aria-label="npm package""#,
            r#"<p class="lead">Forges &lt;anvils&gt;.</p>"#,
            r#"<a href="/packages/npm:@acme/ui?version=1.1.0">1.1.0</a>"#,
            r#" by <a href="/users/alice">alice</a>, job 4711, commit 1a2b3c</span>"#,
            r#"Versions <span class="count">12</span>"#,
        ];
        assert_has(&head, &parts);
        assert!(!render(&head).contains("Current version"));
    }

    #[test]
    fn an_older_version_keeps_its_address_and_links_to_the_current_one() {
        let head = PackageHead::example("anvils").showing("1.0.0+linux", Mark::Usable, "");
        let parts = [
            r#"<a href="/crates/anvils/1.0.0+linux" aria-current="page">"#,
            r#"<a href="/crates/anvils">Current version: 1.2.0</a>"#,
        ];
        assert_has(&head, &parts);
    }

    #[test]
    fn the_current_version_names_a_yanked_one_and_older_documentation() {
        let head = PackageHead {
            yanked_newest: Some("1.3.0".to_owned()),
            documentation: Some("/docs/anvils/1.1.0/anvils/".to_owned()),
            documented: Some("1.1.0".to_owned()),
            ..PackageHead::example("anvils")
        };
        let parts = [
            r#"<a href="/crates/anvils/1.3.0">1.3.0 is yanked</a>"#,
            r#"href="/docs/anvils/1.1.0/anvils/">Documentation of 1.1.0</a>"#,
        ];
        assert_has(&head, &parts);
    }

    #[test]
    fn a_marked_version_shows_the_reason() {
        let marked = |mark| PackageHead::example("anvils").showing("1.2.0", mark, "a <key>");
        assert_has(&marked(Mark::Usable), &["Warning: </strong>a &lt;key&gt;"]);
        assert_has(&marked(Mark::Yanked), &["1.2.0 is yanked. New projects"]);
        let removed = PackageHead { newest: None, ..marked(Mark::Removed) };
        let parts = [
            "cannot be downloaded. Reason: a &lt;key&gt;",
            "All versions of this crate are yanked or removed",
        ];
        assert_has(&removed, &parts);
        assert!(!render(&removed).contains("/code") && !render(&removed).contains("/diff"));
    }

    #[test]
    fn a_reading_limit_names_the_readers() {
        let with = |readers: &[&str]| PackageHead {
            readers: vec![owners(readers)],
            ..PackageHead::example("image:api")
        };
        let only_owners = "Only its owners and administrators can see this image.";
        assert_has(&with(&[]), &[only_owners]);
        let named = r#"this image: <a href="/users/alice">alice</a>, <a href="/teams/crypto">team:crypto</a>."#;
        assert_has(&with(&["alice", "team:crypto"]), &[named]);
        assert!(!render(&PackageHead::example("image:api")).contains("can see this"));
    }
}
