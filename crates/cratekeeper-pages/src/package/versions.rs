//! The versions of a file package, which owners yank here.

use cratekeeper_domain::{Format, Job, Login, Mark};
use maud::{Markup, html};

use super::page::consequence;
use crate::DownloadCount;
use crate::addresses::{account, encode_value};
use crate::changes::notice;
use crate::downloads::RECENT;
use crate::krate::table;
use crate::moment::ago;
use crate::pipelines::run;
use crate::words::size;

#[derive(Debug, Clone)]
pub struct PackageVersionRow {
    pub version: String,
    pub mark: Mark,
    /// Why it was yanked or removed, or a warning.
    pub message: String,
    /// Names that npm gives to versions, such as `latest`.
    pub tags: Vec<String>,
    pub published_ms: u64,
    pub published_by: Option<Login>,
    /// The job that has published it, if a pipeline did.
    pub job: Option<Job>,
    pub files: usize,
    pub bytes: u64,
    /// In the last 90 days.
    pub downloads: DownloadCount,
}

pub(super) fn version_table(rows: &[PackageVersionRow], may_yank: bool, now_ms: u64) -> Markup {
    let rows = html! { @for row in rows { (row.render(may_yank, now_ms)) } };
    let mut columns = vec!["Version", "Published", "Files", "Size", RECENT];
    if may_yank {
        columns.push("Change");
    }
    let table = table("Versions", &columns, &rows);
    // Without an address, a form is sent to the address of the page.
    html! { @if may_yank { form method="post" { (table) } } @else { (table) } }
}

/// Says what the visitor has just changed, and offers to undo it.
pub(super) fn yank_notice(changed: Option<&PackageVersionRow>, format: Format) -> Markup {
    // The page already says what was removed, and no one can undo that.
    let changed = changed.filter(|it| it.mark != Mark::Removed);
    let Some(PackageVersionRow { version, mark, .. }) = changed else {
        return Markup::default();
    };
    let is_yanked = *mark == Mark::Yanked;
    let message = html! {
        strong { (version) @if is_yanked { " is yanked." } @else { " is not yanked any more." } }
        @if is_yanked { " " (consequence(format)) }
    };
    let undo = html! {
        @if is_yanked {
            // There may have been a warning before.
            input type="hidden" name="keep" value="message";
            button name="unyank" value=(version) { "Undo" }
        } @else { button name="yank" value=(version) { "Undo" } }
    };
    notice(&message, Some(&undo))
}

impl PackageVersionRow {
    fn render(&self, may_yank: bool, now_ms: u64) -> Markup {
        html! {
            tr {
                th scope="row" {
                    a href={ "?version=" (encode_value(&self.version)) } { (self.version) }
                    (badge(self))
                }
                td {
                    (ago(now_ms, self.published_ms))
                    @if let Some(login) = &self.published_by { " by " (account(login.as_str())) }
                    @if let Some(run) = self.job.as_ref().and_then(run) { " " small { (run) } }
                }
                td data-column="Files" { (self.files) }
                td { (size(self.bytes)) }
                td data-column=(RECENT) { (self.downloads.short()) }
                @if may_yank { td { (self.change()) } }
            }
        }
    }

    fn change(&self) -> Markup {
        let (field, text) = match self.mark {
            Mark::Usable => ("yank", "Yank"),
            Mark::Yanked => ("unyank", "Unyank"),
            Mark::Removed => return Markup::default(),
        };
        html! {
            button.quiet name=(field) value=(self.version) aria-label={ (text) " " (self.version) } { (text) }
        }
    }
}

/// Says whether a version can be used, and which tags it has.
pub(super) fn badge(row: &PackageVersionRow) -> Markup {
    html! {
        @match row.mark {
            Mark::Usable => {}
            Mark::Yanked => { " " span.badge.bad { "yanked" } }
            Mark::Removed => { " " span.badge.bad { "removed" } }
        }
        @for tag in &row.tags { " " span.badge { (tag) } }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Frame;
    use crate::samples::login;

    impl PackageVersionRow {
        pub(in crate::package) fn example(mark: Mark) -> PackageVersionRow {
            PackageVersionRow {
                version: "1.0.0".to_owned(),
                mark,
                message: "leaks <sockets>".to_owned(),
                tags: vec!["latest".to_owned()],
                published_ms: Frame::EXAMPLE.now_ms - 60_000,
                published_by: Some(login("alice")),
                job: None,
                files: 1,
                bytes: 12_345,
                downloads: DownloadCount {
                    known: 1204,
                    lacks_some: true,
                },
            }
        }
    }

    #[test]
    fn a_row_leads_to_its_version() {
        let rows = [PackageVersionRow::example(Mark::Usable)];
        let text = version_table(&rows, false, Frame::EXAMPLE.now_ms).into_string();
        for part in [
            r#"<a href="?version=1.0.0">1.0.0</a> <span class="badge">latest</span>"#,
            "<td>12.3 kB</td>",
            r#"<td data-column="90-day downloads">1,204+</td>"#,
        ] {
            assert!(text.contains(part), "{part} in {text}");
        }
    }
}
