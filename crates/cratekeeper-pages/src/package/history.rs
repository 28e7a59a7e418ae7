//! Everything that happened to a package, with its author.

use std::collections::BTreeMap;

use cratekeeper_domain::{CrateName, Format, Job, RecordedEvent, Tag};
use maud::{Html, html};

use super::cells::nothing;
use super::{PackageHead, PackageTab};
use crate::diff::fitting;
use crate::event_sentence::{Names, event_sentence, is_first_publish, is_part_of_publish};
use crate::html_size::HtmlSize;
use crate::moment::minute;
use crate::pipelines::run;
use crate::{Frame, Neighbors};

/// Maximum size of the head and the list. The whole page should stay below 30 KB.
const CONTENT_BYTES_MAX: usize = 24_000;

#[derive(Debug)]
pub struct PackageHistoryPage {
    pub head: PackageHead,
    /// The tag whose changes the page shows. Without one, it shows those of the whole package.
    pub tag: Option<Tag>,
    /// Newest first.
    pub events: Vec<EventRow>,
    /// Removed tags that the visitor may restore, each with the sequence of its removal.
    pub restorable: BTreeMap<u64, Tag>,
    /// True if there are no newer events.
    pub is_first: bool,
    /// The parameter `before` of the page with earlier events, if there are any.
    pub earlier: Option<u64>,
}

/// An event in the history of a package.
#[derive(Debug)]
pub struct EventRow {
    pub recorded: RecordedEvent,
    /// Name of the author's token, if the visitor may see that.
    pub token: Option<String>,
    /// The job that has caused the event, if a pipeline did.
    pub job: Option<Job>,
}

impl PackageHistoryPage {
    pub fn render(&self, frame: &Frame<'_>) -> String {
        let all: Vec<&RecordedEvent> = self.events.iter().map(|it| &it.recorded).collect();
        let mut shown: Vec<&EventRow> = self.events.iter().collect();
        shown.retain(|event| !is_part_of_publish(&event.recorded, &all));
        let items = shown.iter().map(|event| self.item(event, &all));
        let head_bytes = self.head.render(frame, PackageTab::History).bytes();
        let space = CONTENT_BYTES_MAX - head_bytes.min(CONTENT_BYTES_MAX * 3 / 4);
        let (items, others) = fitting(items.collect(), space);
        let cut_after = shown[..items.len()].last().filter(|_| others > 0);
        let body = html! {
            @if let Some(tag) = &self.tag {
                p { "Changes of the tag " strong { (tag) } ". " a href="?tab=history" { "Show all events" } }
            }
            @if items.is_empty() { (nothing(&html! { p { "There are no events on this page." } })) }
            @else { div.card { ol.timeline { @for item in &items { (item) } } } }
            (self.neighbors(cut_after.map(|it| &it.recorded)).render("Newest events", "Earlier events"))
        };
        self.head.document(frame, PackageTab::History, &body)
    }

    fn is_crate(&self) -> bool {
        self.head.id.format() == Format::Crate
    }

    fn item(&self, event: &EventRow, all: &[&RecordedEvent]) -> Html {
        let krate = CrateName::parse(self.head.id.name()).ok();
        let names = Names { krate: krate.as_ref().filter(|_| self.is_crate()), ..Names::default() };
        html! {
            li {
                (minute(event.recorded.time_ms))
                div {
                    (event_sentence(&event.recorded, names))
                    @if is_first_publish(&event.recorded, all) { ", the first version" }
                    @if let Some(token) = &event.token { " " span { "with the token “" (token) "”" } }
                    @if let Some(run) = event.job.as_ref().and_then(run) { " " span { (run) } }
                }
                @if let Some(tag) = self.restorable.get(&event.recorded.sequence) {
                    form method="post" { button.small name="restore" value=(tag) { "Restore the tag " (tag) } }
                }
            }
        }
    }

    /// `cut_after` is the last event on the page, if others had no space.
    fn neighbors(&self, cut_after: Option<&RecordedEvent>) -> Neighbors {
        let mut first = self.head.address(PackageTab::History, None);
        first.extend(self.tag.as_ref().map(|tag| format!("&tag={tag}")));
        // A crate has one stream, and other packages can have several.
        let (separator, place) = if self.is_crate() {
            ('?', cut_after.map(|it| it.position))
        } else {
            ('&', cut_after.map(|it| it.sequence))
        };
        let earlier = place.or(self.earlier);
        Neighbors {
            after: earlier.map(|before| format!("{first}{separator}before={before}")),
            before: (!self.is_first).then_some(first),
            position: None,
        }
    }
}

#[cfg(test)]
mod tests {
    use cratekeeper_domain::{
        Actor, ContentDigest, CrateEvent, Event, ImageEvent, ImageName, OwnershipEvent,
        PackageEvent, RequestId, StreamId, Upload,
    };

    use super::*;
    use crate::samples::{job, login, manifest};

    fn row((stream, event): (StreamId, Event), request: u8) -> EventRow {
        let recorded = RecordedEvent {
            sequence: 9,
            stream,
            position: 4,
            time_ms: Frame::EXAMPLE.now_ms,
            actor: Actor { login: Some(login("gitlab.acme.api")), ..Actor::default() },
            request: RequestId([request; 16]),
            event,
        };
        EventRow { recorded, token: Some("<ci>".to_owned()), job: Some(job()) }
    }

    fn render(head: PackageHead, events: Vec<EventRow>) -> String {
        let page = PackageHistoryPage {
            head,
            events,
            restorable: BTreeMap::new(),
            tag: None,
            is_first: true,
            earlier: None,
        };
        page.render(&Frame::EXAMPLE)
    }

    #[test]
    fn the_first_publish_of_a_package_is_one_entry() {
        let head = PackageHead::example("npm:@acme/ui");
        let upload = Upload {
            version: "1.0.0".to_owned(),
            files: Vec::new(),
            description: String::new(),
            facts: Vec::new(),
            build: String::new(),
            imported: [].into(),
        };
        let events: [Event; 4] = [
            PackageEvent::DistTagSet {
                tag: "latest".to_owned(),
                version: Some("1.0.0".to_owned()),
            }
            .into(),
            PackageEvent::FilesPublished { upload: Box::new(upload) }.into(),
            OwnershipEvent::OwnerAdded { owner: login("alice").into() }.into(),
            PackageEvent::PackageCreated.into(),
        ];
        let rows = events.map(|event| row((head.id.stream(), event), 1));
        let text = render(head, rows.into());
        assert_eq!(text.matches("<li><time").count(), 1, "{text}");
        assert!(text.contains(" 1.0.0, the first version"), "{text}");
    }

    #[test]
    fn a_push_with_a_tag_is_one_entry_with_its_job() {
        let image = ImageName::parse("platform/api").expect("a name");
        let digest = ContentDigest::Sha256([0xab; 32]);
        let manifest = manifest(digest);
        let pushed = || ImageEvent::ManifestPushed { manifest: Box::new(manifest.clone()) };
        let tag = Tag::parse("1.4.0").expect("a tag");
        let set = ImageEvent::TagSet { tag, digest };
        let row = |event: ImageEvent, request| row(event.in_stream(&image), request);
        let rows = vec![row(set, 2), row(pushed(), 2), row(pushed(), 1)];
        let text = render(PackageHead::example("image:platform/api"), rows);
        assert_eq!(text.matches("<li><time").count(), 2, "{text}");
        assert!(text.contains("set the tag 1.4.0 of the image"));
        assert!(text.contains("pushed sha256:abababababab to the image"));
        assert!(text.contains("<span>job 4711, commit 1a2b3c</span>"));
        assert!(text.contains("with the token “&lt;ci&gt;”"));
    }

    #[test]
    fn events_that_do_not_fit_are_on_the_next_page() {
        let head = PackageHead::example("anvils");
        let krate = CrateName::parse("anvils").expect("a name");
        let version = crate::krate::samples::version(&format!("1.0.0-{}", "a".repeat(140)));
        let yank = CrateEvent::VersionYanked { version }.in_stream(&krate);
        let text = render(head, (0..50).map(|it| row(yank.clone(), it)).collect());
        assert!(text.len() < 30_000, "{}", text.len());
        assert!(text.contains("/crates/anvils/history?before=4"), "{text}");
    }
}
