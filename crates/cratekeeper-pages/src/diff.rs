//! What changes between two versions: first in the words of the authors, then for those who build with the package, and then in each file.
//! All formats and mirrored crates have the same pages.

mod address;
mod archives;
mod changelog;
mod facts;
mod files;

use address::DiffAddress;
pub use archives::ComparedArchives;
use cratekeeper_domain::{ChangedFile, Format, UpstreamCrateId};
pub use facts::ComparedVersion;
use maud::{Html, html};

use crate::addresses::{changes_page, package_page};
use crate::html_size::HtmlSize;
use crate::package::{PackageHead, PackageTab};
use crate::public_package::comparison_head;
use crate::words::sentence;
use crate::{Frame, News, VersionUrl, colors};

/// Size of everything between the header and the footer. The list of files gets what the other parts leave.
const CONTENT_BYTES_MAX: usize = 25_000;
/// The dependencies are below a short changelog, and next to a longer one.
const SHORT_CHANGELOG_BYTES_MAX: usize = 1_500;

#[derive(Debug)]
pub struct DiffPage<'a> {
    pub head: DiffHead,
    pub from: String,
    pub to: String,
    /// Versions that the visitor can compare, highest first. Includes these two.
    pub choice: Vec<String>,
    pub archives: ComparedArchives,
    pub content: DiffContent<'a>,
}

/// What every page about the package begins with.
#[derive(Debug)]
pub enum DiffHead {
    Package(Box<PackageHead>),
    Mirrored {
        krate: UpstreamCrateId,
        /// As the upstream spells it.
        name: String,
        /// Number of versions.
        versions: usize,
    },
}

#[derive(Debug)]
pub enum DiffContent<'a> {
    /// Why these versions cannot be compared.
    Refusal(&'a str),
    Overview {
        versions: Box<[ComparedVersion; 2]>,
        news: Option<&'a News>,
        /// The files that differ, or why they cannot be compared.
        files: Result<&'a [ChangedFile], &'a str>,
        /// Number of files on earlier pages.
        skipped: usize,
    },
    File {
        file: &'a ChangedFile,
        /// Where both versions of the file have a page.
        code: Option<[VersionUrl; 2]>,
    },
}

impl DiffHead {
    pub fn format(&self) -> Format {
        match self {
            DiffHead::Package(head) => head.id.format(),
            DiffHead::Mirrored { .. } => Format::Crate,
        }
    }

    fn render(&self, frame: &Frame<'_>) -> Html {
        match self {
            DiffHead::Package(head) => head.render(frame, PackageTab::Changes),
            DiffHead::Mirrored { krate, name, versions } => {
                comparison_head(frame, krate, name, *versions)
            }
        }
    }

    fn name(&self) -> &str {
        match self {
            DiffHead::Package(head) => head.id.name(),
            DiffHead::Mirrored { name, .. } => name,
        }
    }

    fn address(&self, from: &str, to: &str) -> DiffAddress {
        DiffAddress(match self {
            DiffHead::Package(head) => changes_page(&head.id, Some(from), to),
            DiffHead::Mirrored { .. } => format!("{}/{from}...{to}", self.form_address()),
        })
    }

    fn form_address(&self) -> String {
        match self {
            DiffHead::Package(head) if self.format() != Format::Crate => package_page(&head.id),
            DiffHead::Package(head) => format!("{}/diff", package_page(&head.id)),
            DiffHead::Mirrored { krate, .. } => format!("/upstream/{krate}/diff"),
        }
    }
}

impl DiffPage<'_> {
    pub fn render(&self, frame: &Frame<'_>) -> String {
        let (name, from, to) = (self.head.name(), &self.from, &self.to);
        let title = match &self.content {
            DiffContent::File { file, .. } => {
                format!("{} in {name} from {from} to {to}", file.path)
            }
            _ => format!("Changes in {name} from {from} to {to}"),
        };
        // Relative addresses would fail if the visitor has typed a slash at the end of this one.
        let here = self.address();
        let head = self.head.render(frame);
        let body = match &self.content {
            DiffContent::Refusal(why) => html! {
                div.comparing { h2 { "Compare two versions" } (self.form()) }
                p.notice { (sentence(why)) }
            },
            DiffContent::Overview { versions, news, files, skipped } => {
                let top = html! {
                    (self.introduction())
                    @if *skipped == 0 { (self.summary(versions, *news, files.unwrap_or_default(), frame)) }
                };
                let left = CONTENT_BYTES_MAX.saturating_sub(head.bytes() + top.bytes());
                html! { (top) (files::card(&here, *files, *skipped, left)) }
            }
            DiffContent::File { file, code } => {
                let path = html! {
                    nav.path aria-label="Folders" {
                        a href=(here.0) { (from) " to " (to) }
                        " / " span aria-current="page" { (colors::plain(&file.path)) }
                    }
                };
                files::page(file, &path, code.as_ref())
            }
        };
        frame.document(&title, &html! { (head) (body) })
    }

    /// Returns the address of the page, if it is about one file.
    pub fn address_of_file(&self) -> Option<String> {
        match &self.content {
            DiffContent::File { file, .. } => Some(self.address().file(&file.path)),
            DiffContent::Refusal(_) | DiffContent::Overview { .. } => None,
        }
    }

    fn address(&self) -> DiffAddress {
        let versions = self.head.address(&self.from, &self.to);
        if self.archives.is_chosen { versions.in_archive(&self.archives.shown) } else { versions }
    }

    fn is_backward(&self) -> bool {
        let place = |version: &String| self.choice.iter().position(|it| it == version);
        place(&self.from) < place(&self.to)
    }

    fn introduction(&self) -> Html {
        let (from, to) = (&self.from, &self.to);
        html! {
            div.comparing { h2 { "Changes from " (from) " to " (to) } (self.form()) }
            @if self.is_backward() {
                p.notice {
                    "Version " (to) " is older, so this is what changes if you go back to it. "
                    a href=(self.head.address(to, from).0) { "Swap the versions" }
                }
            }
            (self.archives.notice(&self.head.address(from, to)))
        }
    }

    fn summary(
        &self,
        versions: &[ComparedVersion; 2],
        news: Option<&News>,
        files: &[ChangedFile],
        frame: &Frame<'_>,
    ) -> Html {
        let here = self.address();
        let url = versions[1].code.as_ref();
        let changelog = html! { @if !self.is_backward() { (changelog::card(news, files, url)) } };
        let needs = facts::needs(versions, self.head.format(), &here, frame);
        let is_long = changelog.bytes() > SHORT_CHANGELOG_BYTES_MAX;
        html! {
            div.split.compared {
                div.pile { (changelog) @if !is_long { (needs) } }
                div.pile { (facts::card(versions, files, frame.now_ms)) @if is_long { (needs) } }
            }
        }
    }

    /// Lets the visitor choose both versions.
    fn form(&self) -> Html {
        let choice = |key: &str, label: &str, chosen: &str| {
            html! {
                label {
                    (label) " "
                    select name=(key) {
                        @for version in &self.choice { option selected[version == chosen] { (version) } }
                    }
                }
            }
        };
        let is_crate = self.head.format() == Format::Crate;
        html! {
            form action=(self.head.form_address()) {
                @if !is_crate { input type="hidden" name="tab" value="changes"; }
                (choice("from", "From", &self.from))
                (choice(if is_crate { "to" } else { "version" }, "To", &self.to))
                button { "Compare" }
            }
        }
    }
}

/// Returns the first of these parts of a page whose total size is at most `bytes_max`, and the number of all others.
pub(crate) fn fitting(parts: Vec<Html>, bytes_max: usize) -> (Vec<Html>, usize) {
    let (all, mut bytes) = (parts.len(), 0);
    let fits = |part: &Html| {
        bytes += part.bytes();
        bytes <= bytes_max
    };
    let first: Vec<Html> = parts.into_iter().take_while(fits).collect();
    let others = all - first.len();
    (first, others)
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use cratekeeper_domain::{BuildFacts, DependencyKind, FileChange, FileDiff, TextDiff};

    use super::*;
    use crate::krate::samples::dependency;

    fn overview(facts: BuildFacts, files: &[ChangedFile]) -> DiffContent<'_> {
        let versions = [BuildFacts::default(), facts].map(ComparedVersion::example);
        DiffContent::Overview {
            versions: Box::new(versions),
            news: None,
            files: Ok(files),
            skipped: 0,
        }
    }

    fn page(id: &str, [from, to]: [&str; 2], content: DiffContent<'_>) -> String {
        let page = DiffPage {
            head: DiffHead::Package(Box::new(PackageHead::example(id))),
            from: from.to_owned(),
            to: to.to_owned(),
            choice: vec!["1.2.0".to_owned(), "1.1.0".to_owned()],
            archives: ComparedArchives::default(),
            content,
        };
        page.render(&Frame::EXAMPLE)
    }

    fn file(path: &str, lines: &str) -> ChangedFile {
        ChangedFile {
            path: path.to_owned(),
            change: FileChange::Edited,
            diff: FileDiff::Text(TextDiff {
                added: 1,
                removed: 1,
                adds_hidden: false,
                lines: lines.to_owned(),
            }),
        }
    }

    #[test]
    fn versions_can_be_chosen_and_swapped() {
        let same = || overview(BuildFacts::default(), &[]);
        let text = page("anvils", ["1.2.0", "1.1.0"], same());
        for part in [
            r#"<form action="/crates/anvils/diff">"#,
            r#"<select name="from"><option selected>1.2.0</option><option>1.1.0</option></select>"#,
            r#"<a href="/crates/anvils/diff/1.1.0...1.2.0">Swap the versions</a>"#,
            "No file has changed.",
        ] {
            assert!(text.contains(part), "{part} in {text}");
        }
        assert!(!page("anvils", ["1.1.0", "1.2.0"], same()).contains("Swap"));
        let refusal = DiffContent::Refusal("there is no version `<9>`");
        let text = page("npm:@acme/ui", ["1.1.0", "1.2.0"], refusal);
        for part in [
            "There is no version <code>&lt;9&gt;</code>.",
            r#"<form action="/packages/npm:@acme/ui"><input type="hidden" name="tab" value="changes">"#,
            r#"<select name="version"><option selected>1.2.0</option>"#,
        ] {
            assert!(text.contains(part), "{part} in {text}");
        }
    }

    #[test]
    fn the_largest_comparison_stays_small() {
        let names = (0..2_000).map(|number| format!("a-dependency-with-a-long-name-{number}"));
        let names: Vec<String> = names.collect();
        let features = names.iter().map(|name| (name.clone(), names.clone()));
        let many = BuildFacts {
            dependencies: names
                .iter()
                .map(|name| dependency(name, DependencyKind::Normal))
                .collect(),
            features: features.take(300).collect::<BTreeMap<_, _>>(),
            ..BuildFacts::default()
        };
        let lines = format!("@@ -1 +1 @@\n-{0}\n+{0}\n", "&".repeat(500));
        let files = names.iter().map(|name| file(&format!("src/{name}.rs"), &lines));
        let files: Vec<ChangedFile> = files.collect();
        let text = page("anvils", ["1.1.0", "1.2.0"], overview(many, &files));
        assert!(text.len() < 29_000, "{} bytes", text.len());
        assert!(text.contains(">src/a-dependency-with-a-long-name-0.rs</a>"));
        assert!(text.contains(r#"">More files</a>"#), "{text}");
    }
}
