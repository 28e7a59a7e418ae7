//! The tags of an image, a chart or another artifact.

use cratekeeper_domain::words::counted;
use cratekeeper_domain::{ContentDigest, Job, Login, Tag, format_size};
use maud::{Html, html};

use super::{PackageHead, PackageTab};
use crate::addresses::account;
use crate::changes::notice;
use crate::html_size::HtmlSize;
use crate::krate::table;
use crate::moment::{ago, day_of};
use crate::pipelines::run;
use crate::setup::copyable;
use crate::{Frame, Neighbors};

/// Maximum size of the head and the rows together. The whole page should stay below 30 KB.
const CONTENT_BYTES_MAX: usize = 24_000;

#[derive(Debug)]
pub struct TagsPage {
    pub head: PackageHead,
    /// Newest first. Those that do not fit are left to the next page.
    pub tags: Vec<TagRow>,
    /// True if there are no newer tags.
    pub is_first: bool,
    /// The last tag that was read, if there are earlier ones.
    pub last: Option<Tag>,
    /// The tag that the visitor has just removed.
    pub removed: Option<Tag>,
    /// True if the visitor may restore it.
    pub may_restore: bool,
}

/// A tag, and the manifest that it names.
#[derive(Debug, Clone)]
pub struct TagRow {
    pub tag: Tag,
    pub digest: ContentDigest,
    pub artifact_type: Option<String>,
    pub set_at_ms: u64,
    pub set_by: Option<Login>,
    /// The job that has set it, if a pipeline did.
    pub job: Option<Job>,
    /// Size with everything that the manifest names. `None` if it names very much.
    pub bytes: Option<u64>,
    /// Beginning of the day of the last pull. `None` if none is known.
    pub pulled_on_ms: Option<u64>,
    pub referrers: Referrers,
    pub is_blocked: bool,
}

/// What describes a manifest, such as signatures.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Referrers {
    pub signatures: u64,
    pub others: u64,
    /// True if there are more, which were not counted.
    pub has_more: bool,
}

impl Referrers {
    /// Such as `2 signatures, 1 attachment`.
    pub(super) fn in_words(self) -> String {
        let signatures = counted(self.signatures, "signature");
        let others = counted(self.others, "attachment");
        let known = match (self.signatures, self.others) {
            (0, 0) => return String::new(),
            (_, 0) => signatures,
            (0, _) => others,
            _ => format!("{signatures}, {others}"),
        };
        if self.has_more { format!("at least {known}") } else { known }
    }
}

impl TagsPage {
    pub fn render(&self, frame: &Frame<'_>) -> String {
        let tags = self.fitting(frame);
        let last_shown = tags.last().filter(|_| tags.len() < self.tags.len());
        let last = last_shown.map(|row| &row.tag).or(self.last.as_ref());
        let neighbors = Neighbors {
            before: (!self.is_first).then(|| self.head.address_of(PackageTab::Versions)),
            after: last.map(|last| format!("?tab=versions&before={last}")),
            position: None,
        };
        let body = html! {
            @if let Some(tag) = &self.removed { (self.removal_notice(tag)) }
            section.card {
                (tag_table(frame, &self.head, tags))
                (neighbors.render("Newest tags", "Earlier tags"))
            }
        };
        self.head.document(frame, PackageTab::Versions, &body)
    }

    /// Returns the tags for which there is space, and at least one.
    fn fitting(&self, frame: &Frame<'_>) -> &[TagRow] {
        let mut bytes = self.head.render(frame, PackageTab::Versions).bytes();
        let first_left_out = self.tags.iter().position(|row| {
            bytes += row.render(&self.head, frame.now_ms).bytes();
            bytes > CONTENT_BYTES_MAX
        });
        &self.tags[..first_left_out.map_or(self.tags.len(), |place| place.max(1))]
    }

    fn removal_notice(&self, tag: &Tag) -> Html {
        let message = html! {
            strong { "The tag " (tag) " is removed." } " Its content can still be pulled by its digest. "
            a href="?tab=storage&show=all" { "Remove that, too" }
        };
        let undo = html! { button name="restore" value=(tag) { "Undo" } };
        notice(&message, self.may_restore.then_some(&undo))
    }
}

/// Lists tags, or says why there are none.
pub(super) fn tag_table(frame: &Frame<'_>, head: &PackageHead, tags: &[TagRow]) -> Html {
    if head.shown.is_none() && tags.is_empty() {
        let push = format!("docker push {}/{}:TAG", frame.host(), head.id.name());
        return html! {
            p { "This image has no tags." }
            @if head.manages { (copyable("Push a tag", &push)) }
        };
    }
    if tags.is_empty() {
        return html! { p { "There are no tags on this page." } };
    }
    let rows = html! { @for row in tags { (row.render(head, frame.now_ms)) } };
    let columns = ["Tag", "Set", "Size", "Last pull", "Attached"];
    html! { div.image-tags { (table("Tags", &columns, &rows)) } }
}

impl TagRow {
    fn render(&self, head: &PackageHead, now_ms: u64) -> Html {
        html! {
            tr {
                th scope="row" {
                    a.name href={ "?tag=" (self.tag) } { (self.tag) }
                    @if self.is_blocked { " " span.badge.bad { "blocked" } }
                    (head.due_badge(self.tag.as_str()))
                }
                td {
                    (ago(now_ms, self.set_at_ms))
                    @if let Some(login) = &self.set_by { " by " (account(login.as_str())) }
                    @if let Some(run) = self.job.as_ref().and_then(run) { " " small { (run) } }
                }
                td { (self.size()) }
                td data-column="Pulled" { (self.last_pull(now_ms)) }
                td { (self.referrers.in_words()) }
            }
        }
    }

    pub(super) fn size(&self) -> String {
        self.bytes.map(format_size).unwrap_or_default()
    }

    pub(super) fn last_pull(&self, now_ms: u64) -> String {
        let day = self.pulled_on_ms.map(|day_ms| day_of(now_ms, day_ms));
        day.unwrap_or_default()
    }
}

#[cfg(test)]
pub(super) mod tests {
    use super::*;
    use crate::samples::{job, login};

    const SIGNED: Referrers = Referrers { signatures: 1, others: 2, has_more: false };

    pub(in crate::package) fn row(tag: &str, artifact_type: Option<&str>) -> TagRow {
        TagRow {
            tag: Tag::parse(tag).expect("a tag"),
            digest: ContentDigest::Sha256([0xab; 32]),
            is_blocked: false,
            artifact_type: artifact_type.map(str::to_owned),
            set_at_ms: Frame::EXAMPLE.now_ms - 60_000,
            set_by: Some(login("gitlab.acme.api")),
            job: Some(job()),
            bytes: Some(12_345_678),
            pulled_on_ms: Some(Frame::EXAMPLE.now_ms - 3 * 24 * 60 * 60 * 1000),
            referrers: SIGNED,
        }
    }

    fn page(tags: Vec<TagRow>) -> TagsPage {
        TagsPage {
            head: PackageHead::example("image:platform/api"),
            tags,
            is_first: true,
            last: None,
            removed: Tag::parse("1.3.0").ok(),
            may_restore: true,
        }
    }

    #[test]
    fn a_tag_shows_where_it_comes_from_and_who_needs_it() {
        let mut page = page(vec![row("1.4.0", None)]);
        let text = page.render(&Frame::EXAMPLE);
        for part in [
            r#"href="?tag=1.4.0">1.4.0</a>"#,
            "gitlab.acme.api</a> <small>job 4711, commit 1a2b3c</small></td>",
            "<td>12 MiB</td>",
            r#"<td data-column="Pulled">Nov 18, 2026</td>"#,
            "<td>1 signature, 2 attachments</td>",
            r#"<a href="?tab=storage&amp;show=all">Remove that, too</a>"#,
            "<strong>The tag 1.3.0 is removed.</strong>",
            r#"<button name="restore" value="1.3.0">Undo</button>"#,
        ] {
            assert!(text.contains(part), "{part} in {text}");
        }
        page.may_restore = false;
        assert!(!page.render(&Frame::EXAMPLE).contains("Undo</button>"));
    }

    #[test]
    fn an_image_without_tags_says_so() {
        let mut page = page(Vec::new());
        page.head.shown = None;
        let text = page.render(&Frame::EXAMPLE);
        assert!(text.contains("This image has no tags.") && !text.contains("docker"));
        page.head.manages = true;
        let text = page.render(&Frame::EXAMPLE);
        assert!(text.contains("docker push crates.example.com/platform/api:TAG"));
    }

    #[test]
    fn signatures_and_other_attachments_are_counted() {
        let words = |signatures, others, has_more| {
            let found = Referrers { signatures, others, has_more };
            found.in_words()
        };
        assert_eq!(words(0, 0, false), "");
        assert_eq!(words(3, 0, false), "3 signatures");
        assert_eq!(words(3, 1, true), "at least 3 signatures, 1 attachment");
    }

    #[test]
    fn long_tags_continue_on_the_next_page() {
        let tag = |number| format!("{number:x>128}");
        let mut page = page((0..50).map(|number| row(&tag(number), None)).collect());
        page.head = PackageHead::example(&format!("image:{}", "a".repeat(200)));
        page.head.choice = (0..12).map(|number| (tag(number), 0)).collect();
        let text = page.render(&Frame::EXAMPLE);
        assert!(text.len() < 30_000, "{} bytes", text.len());
        let last = tag(text.matches(r#"<th scope="row">"#).count() - 1);
        assert!(text.contains(&format!("before={last}")), "{text}");
    }
}
