//! `/packages/{id}`: a file package. Each tab has the same head, which says what people ask first.

use cratekeeper_domain::{Format, Mark, Owner};
use maud::{Markup, html};

use super::commands::Commands;
use super::dependencies::PackageDependencies;
use super::dependents::PackageDependents;
use super::files::{FileRow, file_list};
use super::versions::{PackageVersionRow, badge, version_table, yank_notice};
use super::{PackageHead, PackageTab};
use crate::addresses::package_page;
use crate::changes::removal_form;
use crate::krate::published;
use crate::owners::owner_list;
use crate::{DownloadsBox, Frame, Neighbors, Readme};

#[derive(Debug)]
pub struct PackagePage {
    pub head: PackageHead,
    pub owners: Vec<Owner>,
    /// The version that the visitor has chosen, or the newest one. `None` if no version can be used.
    pub shown: Option<ShownVersion>,
    /// The newest usable version, if the page shows another one.
    pub newest: Option<String>,
    /// Some usable versions, newest first.
    pub choice: Vec<String>,
    pub content: PackageContent,
    pub downloads: DownloadsBox,
    /// True if the visitor may yank versions.
    pub may_yank: bool,
    /// The version that the visitor has just yanked or unyanked.
    pub changed: Option<PackageVersionRow>,
}

#[derive(Debug)]
pub struct ShownVersion {
    pub row: PackageVersionRow,
    pub description: String,
    pub license: Option<String>,
    /// Elements that a Maven dependency on it needs, such as a classifier.
    pub elements: Vec<(&'static str, String)>,
    /// The language that it needs, such as `Python >=3.9`.
    pub language: Option<String>,
    /// Addresses of websites, each with a name such as `Repository`.
    pub links: Vec<(&'static str, String)>,
}

/// What is below the tabs.
#[derive(Debug)]
pub enum PackageContent {
    Readme(Readme),
    /// Newest first.
    Versions(Vec<PackageVersionRow>, Neighbors),
    Dependencies(PackageDependencies),
    Dependents(PackageDependents),
    Files(Vec<FileRow>, Neighbors),
}

impl PackageContent {
    fn tab(&self) -> PackageTab {
        match self {
            PackageContent::Readme(_) => PackageTab::Readme,
            PackageContent::Versions(..) => PackageTab::Tags,
            PackageContent::Dependencies(_) => PackageTab::Dependencies,
            PackageContent::Dependents(_) => PackageTab::Dependents,
            PackageContent::Files(..) => PackageTab::Files,
        }
    }
}

impl PackagePage {
    pub fn render(&self, frame: &Frame<'_>) -> String {
        let (id, tab) = (&self.head.id, self.content.tab());
        let about = html! {
            @if let Some(shown) = &self.shown { " " (self.version_menu(&shown.row.version)) (badge(&shown.row)) }
        };
        let content = html! {
            (self.head.render_with(tab, &about, &self.glance(frame)))
            @if self.may_yank { (yank_notice(self.changed.as_ref(), id.format())) }
            @match &self.content {
                PackageContent::Readme(readme) => {
                    (self.with_facts(frame, &html! { article.readme { (self.readme(readme)) } }))
                }
                PackageContent::Versions(rows, neighbors) => {
                    (self.with_facts(frame, &html! {
                        section.list aria-label="Versions" {
                            @if self.shown.is_none() { p { "No version of this package can be used." } }
                            @if !rows.is_empty() { (version_table(rows, self.may_yank, frame.now_ms)) }
                            (neighbors.render("Newest versions", "Earlier versions"))
                        }
                    }))
                }
                PackageContent::Dependencies(dependencies) => { (dependencies.render()) }
                PackageContent::Dependents(dependents) => { (dependents.render(id)) }
                PackageContent::Files(files, neighbors) => {
                    (file_list(id, self.shown.as_ref().map(|it| &*it.row.version), files, frame.now_ms))
                    (neighbors.render("Previous", "Next"))
                }
            }
        };
        frame.document(id.name(), &content)
    }

    /// Shows the version. If there are others, they can be chosen on every page that is about a version.
    fn version_menu(&self, shown: &str) -> Markup {
        if self.choice.len() < 2 {
            return html! { span.version { (shown) } };
        }
        let tab = self.content.tab();
        let tab = Some(tab).filter(|tab| tab.is_about_version());
        let tab = tab.unwrap_or(PackageTab::Tags);
        html! {
            details.menu {
                summary { span.hidden { "Version " } (shown) }
                nav aria-label="Versions" {
                    @for version in &self.choice {
                        a href=(self.head.address(tab, Some(version))) aria-current=[(version == shown).then_some("true")] { (version) }
                    }
                    a href=(self.head.address(PackageTab::Tags, None)) { "All versions" }
                }
            }
        }
    }

    /// Answers what people ask first, and leads to the websites of the package.
    fn glance(&self, frame: &Frame<'_>) -> Markup {
        let Some(shown) = &self.shown else {
            return Markup::default();
        };
        let row = &shown.row;
        html! {
            @if !shown.description.is_empty() { p.lead { (shown.description) } }
            p.glance {
                (published(frame.now_ms, row.published_ms, row.published_by.as_ref(), row.job.as_ref()))
                @for fact in [&shown.license, &shown.language].into_iter().flatten() { " " span { (fact) } }
                (self.downloads.recent.at_a_glance())
                @if let Some(newest) = &self.newest { " " a href=(package_page(&self.head.id)) { "Current version: " (newest) } }
            }
            (self.mark_notice(row))
            @if !shown.links.is_empty() {
                nav.actions aria-label="Links" {
                    @for (name, address) in &shown.links { a.button href=(address) rel="nofollow noopener" { (name) } }
                }
            }
        }
    }

    /// Says why clients cannot use the version, or must be careful with it.
    fn mark_notice(&self, row: &PackageVersionRow) -> Markup {
        let PackageVersionRow {
            version, message, ..
        } = row;
        let reason = html! { @if !message.is_empty() { " Reason: " (message) } };
        match row.mark {
            Mark::Usable if message.is_empty() => Markup::default(),
            Mark::Usable => html! { p.notice { strong { "Warning: " } (message) } },
            Mark::Yanked => html! {
                p.notice.bad { "Version " (version) " is yanked. " (consequence(self.head.id.format())) (reason) }
            },
            Mark::Removed => html! {
                p.notice.bad { "An administrator removed version " (version) ", so it cannot be downloaded." (reason) }
            },
        }
    }

    fn readme(&self, readme: &Readme) -> Markup {
        let mark = self.shown.as_ref().map(|shown| shown.row.mark);
        html! {
            @match mark {
                None => { p { "No version of this package can be used." } }
                Some(Mark::Removed) => { p.muted { "The readme was removed with this version." } }
                Some(Mark::Usable | Mark::Yanked) => { (readme.shown()) }
            }
        }
    }

    /// Shows how to install the package and who owns it, next to the main content of the page.
    fn with_facts(&self, frame: &Frame<'_>, main: &Markup) -> Markup {
        let id = &self.head.id;
        let shown = self.shown.as_ref().map(|shown| &shown.row);
        let elements = self.shown.as_ref().map(|shown| &*shown.elements);
        let elements = elements.unwrap_or_default();
        let administers = frame.visitor.is_some_and(|visitor| visitor.admin);
        html! {
            div.krate {
                // Most clients can install neither yanked nor removed versions.
                @if let Some(row) = shown.filter(|row| row.mark == Mark::Usable) {
                    section.install aria-label="Installation" { (Commands::of(frame, id, &row.version, elements).to_install()) }
                }
                (main)
                aside.side aria-label="Facts" {
                    dl.facts {
                        (self.downloads.render())
                        div { dt { "Owners" } dd { (owner_list(&self.owners)) } }
                    }
                    @if let (Some(row), true) = (shown, self.head.manages) {
                        details.manage {
                            summary { "Publish another version" }
                            (Commands::of(frame, id, &row.version, elements).to_publish())
                        }
                    }
                    @if let Some(row) = shown.filter(|row| administers && row.mark != Mark::Removed) {
                        (removal_form(&self.head.address(PackageTab::Tags, Some(&row.version)), &row.version, id.is_snapshot(&row.version)))
                    }
                }
            }
        }
    }
}

/// Returns what a yank means for the clients of a format.
pub(super) fn consequence(format: Format) -> &'static str {
    match format {
        Format::Gem => "No one can install it now.",
        _ => "New projects cannot choose it. Builds that have already chosen it continue to work.",
    }
}

#[cfg(test)]
mod tests {
    use cratekeeper_domain::PackageId;

    use super::*;
    use crate::samples::login;

    fn page(mark: Mark, manages: bool, content: PackageContent) -> PackagePage {
        PackagePage {
            head: PackageHead {
                id: PackageId::parse("npm:@acme/ui").expect("an ID"),
                manages,
                ..PackageHead::example()
            },
            owners: vec![login("alice").into()],
            shown: Some(ShownVersion {
                row: PackageVersionRow::example(mark),
                description: "Buttons & more".to_owned(),
                license: Some("MIT".to_owned()),
                elements: Vec::new(),
                language: Some("Node.js >=20".to_owned()),
                links: vec![("Repository", "https://git.example.com/ui".to_owned())],
            }),
            newest: Some("1.1.0".to_owned()),
            choice: ["1.1.0", "1.0.0"].map(str::to_owned).into(),
            content,
            downloads: DownloadsBox::example(),
            may_yank: manages,
            changed: Some(PackageVersionRow::example(mark)),
        }
    }

    fn versions(mark: Mark, manages: bool) -> String {
        let rows = vec![PackageVersionRow::example(mark)];
        let content = PackageContent::Versions(rows, Neighbors::default());
        page(mark, manages, content).render(&Frame::EXAMPLE)
    }

    #[test]
    fn a_package_shows_how_to_install_it_and_what_it_needs() {
        let text = versions(Mark::Usable, false);
        for part in [
            "npm install @acme/ui@1.0.0",
            r#"<a href="/packages/npm:@acme/ui">Current version: 1.1.0</a>"#,
            "Buttons &amp; more",
            "<span>MIT</span> <span>Node.js &gt;=20</span> <span>",
            r#"<a class="button" href="https://git.example.com/ui" rel="nofollow noopener">Repository</a>"#,
            "12,040 in 90 days, 11,000 by pipelines",
            r#"<p class="notice"><strong>Warning: </strong>leaks &lt;sockets&gt;</p>"#,
            r#"aria-current="page">Versions <span class="count">12</span></a>"#,
            r#"<a href="/packages/npm:@acme/ui?tab=versions&amp;version=1.0.0" aria-current="true">1.0.0</a>"#,
        ] {
            assert!(text.contains(part), "{part} in {text}");
        }
        assert!(!text.contains(r#"method="post""#) && !text.contains("Undo"));
    }

    #[test]
    fn owners_see_how_to_publish_and_yank() {
        let text = versions(Mark::Yanked, true);
        for part in [
            "Publish another version",
            r#"name="unyank" value="1.0.0" aria-label="Unyank 1.0.0""#,
            "<strong>1.0.0 is yanked.</strong> New projects cannot choose it.",
            r#"<button name="unyank" value="1.0.0">Undo</button>"#,
            r#"<span class="badge bad">yanked</span>"#,
            "Version 1.0.0 is yanked. New projects cannot choose it. Builds that have already chosen it continue to work. Reason: leaks &lt;sockets&gt;",
        ] {
            assert!(text.contains(part), "{part} in {text}");
        }
        assert!(!text.contains("npm install"), "{text}");
    }

    #[test]
    fn a_removed_version_has_no_readme() {
        let text = |mark| {
            let readme = Readme::new(
                None,
                "README.md",
                b"# Use *it*\n[a](b.md) ![logo](logo.png)",
            );
            page(mark, false, PackageContent::Readme(readme)).render(&Frame::EXAMPLE)
        };
        let shown = text(Mark::Usable);
        for part in [
            r#"aria-current="page">Readme</a>"#,
            "Use <em>it</em></h2>",
            r#"<a rel="nofollow noopener">a</a> <span class="badge">logo</span>"#,
        ] {
            assert!(shown.contains(part), "{part} in {shown}");
        }
        let removed = text(Mark::Removed);
        assert!(!removed.contains("Use <em>") && removed.contains("was removed with this version"));
    }
}
