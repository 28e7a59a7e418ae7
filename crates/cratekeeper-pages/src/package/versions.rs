//! The versions of a crate or a file package. Owners yank them here.

use cratekeeper_domain::{Mark, Problem, format_size};
use maud::{Html, html};

use super::cells::{shorten, version_with_state};
use super::{PackageHead, PackageTab, ShownVersion, consequence};
use crate::changes::notice;
use crate::downloads::RECENT;
use crate::krate::{table, version_marks};
use crate::moment::ago;
use crate::pipelines::run;
use crate::{DownloadCount, Frame, Neighbors, changes_page};

#[derive(Debug)]
pub struct VersionsPage {
    pub head: PackageHead,
    /// Newest first.
    pub versions: Vec<VersionRow>,
    pub neighbors: Neighbors,
    /// True if the visitor may yank versions.
    pub may_yank: bool,
    /// The version that the visitor has just changed, and its state now.
    pub changed: Option<(String, Mark)>,
}

/// The table leaves out a column in which no row has a value.
#[derive(Debug, Default)]
pub struct VersionRow {
    pub about: ShownVersion,
    /// Names that npm gives to versions, such as `latest`.
    pub tags: Vec<String>,
    pub rust_version: Option<String>,
    /// Address of its documentation in this registry.
    pub docs: Option<String>,
    /// Number of its files, if there are several.
    pub files: Option<usize>,
    pub bytes: u64,
    /// In the last 90 days.
    pub downloads: DownloadCount,
    /// Empty for a version that is yanked or removed.
    pub problems: Vec<Problem>,
}

impl VersionsPage {
    pub fn render(&self, frame: &Frame<'_>) -> String {
        let has_rust = self.versions.iter().any(|it| it.rust_version.is_some());
        let mut columns = vec!["Version", "Published"];
        columns.extend(has_rust.then_some("Rust"));
        columns.extend(["Size", RECENT, "More"]);
        columns.extend(self.may_yank.then_some("Yank"));
        let rows = html! { @for row in &self.versions { (self.row(row, has_rust, frame.now_ms)) } };
        let table = table("Versions", &columns, &rows);
        let body = html! {
            @if let (Some((version, mark)), true) = (&self.changed, self.may_yank) { (self.yank_notice(version, *mark)) }
            div.card.sheet.versions {
                // Without an address, a form is sent to the address of the page.
                @if self.may_yank { form method="post" { (table) } } @else { (table) }
            }
            (self.neighbors.render("Newer versions", "Older versions"))
        };
        self.head.document(frame, PackageTab::Versions, &body)
    }

    /// Says what the visitor has just changed, and offers to undo it.
    fn yank_notice(&self, version: &str, mark: Mark) -> Html {
        let (message, undo) = match mark {
            // The table already says what was removed, and no one can undo that.
            Mark::Removed => return Html::default(),
            Mark::Usable => (
                html! { strong { (version) " is not yanked any more." } },
                html! { button name="yank" value=(version) { "Undo" } },
            ),
            Mark::Yanked => (
                html! {
                    strong { (version) " is yanked." } " " (consequence(self.head.id.format()))
                    @if let Some(newest) = &self.head.newest { " The current version is now " (newest) "." }
                },
                html! {
                    // There may have been a warning before.
                    input type="hidden" name="keep" value="message";
                    button name="unyank" value=(version) { "Undo" }
                },
            ),
        };
        notice(&message, Some(&undo))
    }

    fn row(&self, row: &VersionRow, has_rust: bool, now_ms: u64) -> Html {
        let (about, version) = (&row.about, &row.about.version);
        html! {
            tr {
                th scope="row" {
                    (version_with_state(&self.head, version, about.mark))
                    @for tag in &row.tags { " " span.badge { (tag) } }
                    (self.head.due_badge(version))
                    (version_marks(&row.problems))
                    @if let Some(removal) = &about.removal { small { "By the retention rule “" (removal.retirement.rule) "”." } }
                    @else if !about.message.is_empty() { small { (shorten(&about.message, VersionRow::MESSAGE_CHARS_MAX)) } }
                }
                td {
                    (ago(now_ms, about.published_ms)) (about.origin())
                    @if let Some(login) = &about.published_by { " by " (login) }
                    @if let Some(run) = about.job.as_ref().and_then(run) { " " small { (run) } }
                }
                @if has_rust { td data-column="Rust" { @if let Some(rust) = &row.rust_version { (rust) } } }
                td { (format_size(row.bytes)) @if let Some(files) = row.files { " in " (files) " files" } }
                td data-column=(RECENT) { @if row.downloads.known > 0 { (row.downloads.short()) } }
                td.links {
                    @if about.mark != Mark::Removed && self.head.id.format().facts().is_opaque {
                        a href=(self.head.address(PackageTab::Files, Some(version))) aria-label={ "Files of " (version) } { "Files" }
                    } @else if about.mark != Mark::Removed {
                        a href=(changes_page(&self.head.id, None, version)) rel="nofollow" aria-label={ "Changes in " (version) } { "Changes" }
                    }
                    @if let Some(address) = &row.docs { " " a href=(address) aria-label={ "Docs of " (version) } { "Docs" } }
                }
                @if self.may_yank { td { (row.change()) } }
            }
        }
    }
}

impl VersionRow {
    /// The page of a version has its whole message.
    pub const MESSAGE_CHARS_MAX: usize = 120;

    fn change(&self) -> Html {
        let (field, text) = match self.about.mark {
            Mark::Usable => ("yank", "Yank"),
            Mark::Yanked => ("unyank", "Unyank"),
            Mark::Removed => return Html::default(),
        };
        html! {
            button.quiet name=(field) value=(self.about.version) aria-label={ (text) " " (self.about.version) } { (text) }
        }
    }
}

#[cfg(test)]
mod tests {
    use cratekeeper_domain::Fault;

    use super::*;
    use crate::samples::{job, login};

    fn row(version: &str, mark: Mark) -> VersionRow {
        VersionRow {
            about: ShownVersion {
                version: version.to_owned(),
                mark,
                message: if version == "2.0.0" { "leaks <sockets>" } else { "" }.to_owned(),
                removal: None,
                published_ms: 0,
                published_by: Some(login("alice")),
                job: Some(job()),
                old_publisher: None,
            },
            bytes: 12_345,
            ..VersionRow::default()
        }
    }

    fn render(id: &str, newest: VersionRow, may_yank: bool) -> String {
        let older = [row("0.3.1", Mark::Yanked), row("0.3.0", Mark::Removed)];
        let page = VersionsPage {
            head: PackageHead::example(id),
            versions: [newest].into_iter().chain(older).collect(),
            neighbors: Neighbors::default(),
            may_yank,
            changed: Some(("0.3.1".to_owned(), Mark::Yanked)),
        };
        page.render(&Frame::EXAMPLE)
    }

    #[test]
    fn only_owners_can_yank_unyank_and_undo() {
        let text = render("anvils", row("1.2.0", Mark::Usable), true);
        for part in [
            r#"name="yank" value="1.2.0" aria-label="Yank 1.2.0">Yank</button>"#,
            "<strong>0.3.1 is yanked.</strong>",
            "The current version is now 1.2.0.",
            r#"<button name="unyank" value="0.3.1">Undo</button>"#,
        ] {
            assert!(text.contains(part), "{part} in {text}");
        }
        assert!(!text.contains(r#"value="0.3.0""#));
        let others = render("anvils", row("1.2.0", Mark::Usable), false);
        assert!(!others.contains("yank\""), "{others}");
    }

    #[test]
    fn each_format_shows_what_it_knows() {
        let fault =
            Fault::License { license: "GPL-3.0-only".to_owned(), rule: "licenses".to_owned() };
        let of_crate = VersionRow {
            rust_version: Some("1.85".to_owned()),
            docs: Some("/docs/anvils/1.2.0/anvils/".to_owned()),
            problems: vec![Problem::new(None, fault)],
            ..row("1.2.0", Mark::Usable)
        };
        let text = render("anvils", of_crate, false);
        for part in [
            r#"<span class="badge good">current</span> <span class="badge bad">license</span>"#,
            r#"<span class="badge bad">yanked</span>"#,
            r#"<span class="badge bad">removed</span>"#,
            " by alice <small>job 4711, commit 1a2b3c</small>",
            r#"<td data-column="Rust">1.85</td>"#,
            r#"<a href="/docs/anvils/1.2.0/anvils/" aria-label="Docs of 1.2.0">"#,
            r#"<a href="/crates/anvils/diff/0.3.1" rel="nofollow""#,
        ] {
            assert!(text.contains(part), "{part} in {text}");
        }
        assert!(!text.contains("Changes in 0.3.0"));
        let of_npm = VersionRow {
            tags: vec!["next".to_owned()],
            files: Some(2),
            ..row("2.0.0", Mark::Usable)
        };
        let text = render("npm:@acme/ui", of_npm, false);
        for part in [
            r#"?version=2.0.0">2.0.0</a> <span class="badge">next</span><small>leaks &lt;sockets&gt;"#,
            "<td>12 KiB in 2 files</td>",
            "?tab=changes&amp;version=2.0.0",
        ] {
            assert!(text.contains(part), "{part} in {text}");
        }
        assert!(!text.contains("Rust"));
    }
}
