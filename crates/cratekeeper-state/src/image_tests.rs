//! The rows of images match a simple model, whatever clients push and remove. Commands are decided as on the leader.

use std::collections::{BTreeMap, BTreeSet};

use cratekeeper_domain::{
    AccountEvent, Actor, Command, ContentDigest, DueRelease, Event, Format, ImageChange,
    ImageCommand, ImageEvent, ImageManifest, ImageName, Login, ManifestType, ObjectId, Pattern,
    PlanPosition, Rejection, ReleaseChange, RetentionRule, RetentionRules, Role, Scope,
    SearchOrder, SearchQuery, Settings, StorageEvent, StoredBlob, StreamId, Tag, TokenHash,
    TokenId, VersionSelection, View, decide,
};
use proptest::prelude::*;

use super::families::{Family, search_row};
use super::search::find;
use super::search_rows::SearchRow;
use super::test_events::store_events;
use super::{State, image_queries, inventories, rebuild};

const START_MS: u64 = 1_795_262_400_000;
const HOUR_MS: u64 = 60 * 60 * 1000;
const IMAGES: [&str; 2] = ["platform/api", "platform/api-docs"];
const TAGS: [&str; 3] = ["latest", "1.4.0", "git-5f0e"];
/// Number of different blobs, manifests and indexes.
const KINDS: u8 = 3;

fn image(text: &str) -> ImageName {
    ImageName::parse(text).expect("a name")
}

fn tag(text: &str) -> Tag {
    Tag::parse(text).expect("a tag")
}

/// Half of the digests use the longer algorithm.
fn digest(number: u8) -> ContentDigest {
    if number.is_multiple_of(2) {
        ContentDigest::Sha256([number; 32])
    } else {
        ContentDigest::Sha512([number; 64])
    }
}

fn admin() -> Actor {
    Actor {
        login: Some(Login::parse("admin").expect("a login")),
        token: Some(TokenId::from_random([7; 8])),
        session: None,
    }
}

/// The state of a leader.
struct Leader {
    state: State,
    now_ms: u64,
    objects: u8,
    missing_platforms: bool,
}

impl Leader {
    fn start(directory: &tempfile::TempDir) -> Leader {
        let leader = Leader {
            state: State::open(directory.path(), 10, 1 << 20).expect("opens"),
            now_ms: START_MS,
            objects: 0,
            missing_platforms: false,
        };
        let login = Login::parse("admin").expect("a login");
        let created =
            AccountEvent::AccountCreated { login: login.clone(), name: None, role: Role::Admin };
        let issued = AccountEvent::TokenIssued {
            token: TokenId::from_random([7; 8]),
            name: "test".to_owned(),
            hash: TokenHash([7; 32]),
            scopes: Scope::ALL.to_vec(),
            crates: Vec::new(),
            expires_at_ms: None,
        };
        leader.store(vec![created.in_stream(&login), issued.in_stream(&login)]);

        let rule = RetentionRule {
            name: "all".to_owned(),
            packages: vec![Pattern::parse("image:*").expect("a pattern")],
            versions: VersionSelection::Prereleases,
            tags: Vec::new(),
            untagged: true,
            keep: 1,
            unused_days: 90,
        };
        let rules = RetentionRules { ignore_downloads_by: Vec::new(), rules: vec![rule] };
        leader.store(vec![StorageEvent::RulesApplied { rules }.in_stream()]);
        leader
    }

    fn new_object(&mut self) -> ObjectId {
        self.objects += 1;
        let mut id = [self.objects; 16];
        id[..6].copy_from_slice(&self.now_ms.to_be_bytes()[2..]);
        ObjectId(id)
    }

    /// Returns the events about the image.
    fn execute(&self, command: ImageCommand) -> Result<Vec<ImageEvent>, Rejection> {
        let actor = match command.change {
            ImageChange::Clean { .. } => Actor::default(),
            _ => admin(),
        };
        let (live, needs) = (self.state.live(), command.needs());
        let mut view = View {
            image: image_queries::view(&live, &command.image, &needs).expect("reads"),
            ..View::default()
        };
        if let Some((from, digest)) = needs.mounted {
            view.image.mounted = image_queries::blob(&live, from, digest).expect("reads");
        }
        self.decide(&command.into(), &actor, view)
    }

    /// Retires, restores or expires those manifests of the image whose numbers are bits of `chosen`, as far as they exist in the right state.
    fn retain(
        &self,
        image: &ImageName,
        what: u8,
        chosen: u8,
    ) -> Result<Vec<ImageEvent>, Rejection> {
        let live = self.state.live();
        let found = inventories::image(&live, image).expect("reads").expect("complete");
        let seen =
            PlanPosition { package: found.package_position, image: found.image_position, rules: 1 };
        let digests =
            (0..2 * KINDS).filter(|bit| chosen & (1 << bit) != 0).map(|bit| digest(KINDS + bit));
        let fits = |it: &ContentDigest| match what {
            0 => found.manifests.contains_key(it),
            _ => found.retired.contains_key(it),
        };
        if what == 2 {
            let expired = Vec::from_iter(
                digests.filter(fits).map(|digest| ImageEvent::ManifestExpired { digest }),
            );
            for event in &expired {
                self.store(vec![event.clone().in_stream(image)]);
            }
            return Ok(expired);
        }

        let releases: Vec<String> = digests.filter(fits).map(|it| it.to_string()).collect();
        let due = |release| DueRelease { release, rule: "all".to_owned() };
        let change = match what {
            0 => ReleaseChange::Delete {
                releases: releases.into_iter().map(due).collect(),
                delete_on: 0,
                seen,
            },
            _ => ReleaseChange::Restore { releases },
        };

        let command = change.of(image.id());
        let mut view = View {
            image: image_queries::view(&live, image, &command.image_needs()).expect("reads"),
            ..View::default()
        };
        view.image.position = seen.image;
        self.decide(&command.into(), &Actor::default(), view)
    }

    fn decide(
        &self,
        command: &Command,
        actor: &Actor,
        mut view: View,
    ) -> Result<Vec<ImageEvent>, Rejection> {
        for stream in command.reads(actor) {
            let folded = self.state.folded(&stream).expect("folds");
            view.streams.insert(stream, folded.state);
        }
        let settings =
            Settings { missing_platforms: self.missing_platforms, ..Settings::default() };
        let mut events = decide(command, actor, &view, &settings, self.now_ms)?;
        // In a history of release 0.5.0, anything can happen between the two halves of a deletion.
        events.retain(|(_, it)| !matches!(it, Event::Image(ImageEvent::ManifestExpired { .. })));
        let about_image = events.iter().filter_map(|(_, event)| match event {
            Event::Image(event) => Some(event.clone()),
            _ => None,
        });
        let about_image = about_image.collect();
        if !events.is_empty() {
            self.store(events);
        }
        Ok(about_image)
    }

    fn store(&self, events: Vec<(StreamId, Event)>) {
        let streams = events.iter().map(|(stream, _)| stream.clone()).collect();
        let live = self.state.live();
        store_events(&live, events, admin(), self.now_ms, 8);
        self.state.wrote(&streams).expect("reads");
    }
}

/// What an image contains, as its events say.
#[derive(Default)]
struct Model {
    /// The object of each blob, and when it was last added or named.
    blobs: BTreeMap<ContentDigest, (ObjectId, u64)>,
    manifests: BTreeMap<ContentDigest, ImageManifest>,
    /// In the order in which they were set.
    tags: Vec<(Tag, ContentDigest)>,
    /// When each tag was set last.
    set_ms: BTreeMap<Tag, u64>,
    retired: BTreeMap<ContentDigest, ImageManifest>,
}

impl Model {
    fn add(&mut self, event: ImageEvent, now_ms: u64) {
        match event {
            ImageEvent::BlobAdded { digest, object, .. } => {
                self.blobs.insert(digest, (object, now_ms));
            }
            ImageEvent::ManifestPushed { manifest } => {
                self.manifests.insert(manifest.digest, *manifest);
            }
            ImageEvent::TagSet { tag, digest } => {
                self.tags.retain(|(known, _)| *known != tag);
                self.set_ms.insert(tag.clone(), now_ms);
                self.tags.push((tag, digest));
            }
            ImageEvent::TagRemoved { tag, digest } => {
                let known = self.tags.iter().position(|it| *it == (tag.clone(), digest));
                assert!(known.is_some() || self.retired.contains_key(&digest));
                self.tags.retain(|(it, _)| *it != tag);
            }
            ImageEvent::ManifestRetired { digest, .. } => {
                let manifest = self.manifests.remove(&digest).expect("it exists");
                self.retired.insert(digest, manifest);
                self.tags.retain(|(_, named)| *named != digest);
            }
            ImageEvent::ManifestRestored { digest, tags } => {
                let manifest = self.retired.remove(&digest).expect("it is retired");
                self.manifests.insert(digest, manifest);
                for tag in tags {
                    assert!(self.tags.iter().all(|(it, _)| *it != tag), "{tag} is taken");
                    self.tags.push((tag, digest));
                }
                self.tags.sort_by_key(|(tag, _)| self.set_ms[tag]);
            }
            ImageEvent::ManifestRemoved { digest } | ImageEvent::ManifestExpired { digest } => {
                let removed = self.manifests.remove(&digest).or(self.retired.remove(&digest));
                for blob in removed.expect("it exists").blobs() {
                    self.blobs.entry(*blob).and_modify(|blob| blob.1 = now_ms);
                }
            }
            ImageEvent::ManifestBlocked { .. } | ImageEvent::ManifestUnblocked { .. } => {}
            ImageEvent::BlobsRemoved { digests } => {
                for digest in digests {
                    self.blobs.remove(&digest).expect("it exists");
                }
            }
        }
    }

    /// Returns how many manifests name this one, or this blob.
    fn times_named(&self, digest: &ContentDigest) -> u64 {
        let retired = self.retired.values().filter(|_| self.blobs.contains_key(digest));
        let manifests = self.manifests.values().chain(retired);
        let names =
            |it: &&ImageManifest| it.parts.contains(digest) || it.index_blobs.contains(digest);
        manifests.filter(names).count() as u64
    }

    fn stored_blob(&self, digest: &ContentDigest) -> Option<StoredBlob> {
        let (object, last_ms) = self.blobs.get(digest)?;
        Some(StoredBlob {
            object: *object,
            bytes: 1,
            manifests: self.times_named(digest),
            unused_since_ms: *last_ms,
        })
    }

    fn objects(&self) -> impl Iterator<Item = ObjectId> {
        let blobs = self.blobs.values().map(|(object, _)| *object);
        let manifests = self.manifests.values().chain(self.retired.values());
        blobs.chain(manifests.map(|it| it.object))
    }

    fn assert_complete(&self, missing_platforms: bool) {
        for manifest in self.manifests.values() {
            let (named, mut blobs) = (manifest.manifests(), manifest.blobs().iter());
            let exists = |part: &ContentDigest| self.manifests.contains_key(part);
            assert!(named.iter().all(exists) || missing_platforms && named.iter().any(exists));
            assert!(blobs.all(|it| self.blobs.contains_key(it)), "{manifest:?}");
        }
        for manifest in self.retired.values() {
            assert!(manifest.blobs().iter().all(|it| self.blobs.contains_key(it)), "{manifest:?}");
        }
        for (tag, digest) in &self.tags {
            assert!(self.manifests.contains_key(digest), "{tag}");
        }
    }

    fn assert_rows_match(&self, leader: &Leader, image: &ImageName) {
        let live = leader.state.live();
        for digest in (0..KINDS).map(digest) {
            let mut known = image_queries::blob(&live, image, &digest).expect("reads");
            if let Some(known) = &mut known
                && known.manifests > 0
            {
                // It does not matter then.
                known.unused_since_ms = self.blobs[&digest].1;
            }
            assert_eq!(known, self.stored_blob(&digest));
        }
        let manifests = image_queries::manifests(&live, image, None, 100).expect("reads");
        let manifests = manifests.into_iter().map(|it| (it.manifest, it.indexes));
        let expected = self.manifests.values().cloned();
        let expected = expected.map(|it| (it.clone(), self.times_named(&it.digest)));
        assert!(manifests.eq(expected));

        let inventory = inventories::image(&live, image).expect("reads").expect("complete");
        let retired = inventory.retired.values().map(|it| &it.stored.manifest);
        assert!(retired.eq(self.retired.values()));
        let tagged = inventory.manifests.values().flat_map(|it| &it.tags);
        assert_eq!(tagged.count(), self.tags.len());

        let subject = digest(SUBJECT);
        let referrers = image_queries::referrers(&live, image, &subject, None, 100);
        let referrers = referrers.expect("reads").into_iter().map(|it| it.manifest);
        let expected = self.manifests.values();
        let expected = expected.filter(|it| it.subject == Some(subject));
        assert!(referrers.eq(expected.cloned()));

        let tags = image_queries::tags(&live, image, None, 100).expect("reads");
        let tags: Vec<_> = tags.into_iter().map(|it| (it.0, it.1.digest)).collect();
        let mut expected = self.tags.clone();
        expected.sort();
        assert_eq!(tags, expected);
        let newest = image_queries::newest_tags(&live, image, None, 100).expect("reads");
        let newest = newest.into_iter().map(|(tag, known)| (tag, known.digest));
        assert!(newest.eq(self.tags.iter().rev().cloned()));
        let row = live.get(Family::Meta, &search_row(image.id().as_str()));
        if let Some(row) = row.expect("reads") {
            let newest = self.tags.last().map_or("", |(tag, _)| tag.as_str());
            let row = SearchRow::decode(&row).expect("decodes");
            assert_eq!((row.version, row.owners), (newest, "admin"));
        }
    }
}

const SUBJECT: u8 = 100;

/// A manifest of two blobs, or an index of two manifests. Some have a subject, which does not exist. Those that get the second tag are caches, whose
/// indexes also name a blob.
fn manifest(leader: &mut Leader, number: u8, is_index: bool) -> ImageManifest {
    let (own, parts, media_type) = if is_index {
        (2 * KINDS, KINDS, ManifestType::OciIndex)
    } else {
        (KINDS, 0, ManifestType::OciManifest)
    };
    let parts = [number, (number + 1) % KINDS].map(|part| digest(parts + part));
    let is_cache = usize::from(number) % TAGS.len() == 1;
    let index_blobs = (is_cache && is_index).then(|| digest((number + 2) % KINDS));
    ImageManifest {
        digest: digest(own + number),
        bytes: 1,
        object: leader.new_object(),
        media_type,
        artifact_type: is_cache.then(|| "application/x.cache".to_owned()),
        subject: number.is_multiple_of(2).then(|| digest(SUBJECT)),
        parts: parts.into(),
        index_blobs: index_blobs.into_iter().collect(),
    }
}

/// As if the last layer were also available elsewhere, and not pushed yet.
fn without_last_part(mut manifest: ImageManifest) -> ImageManifest {
    manifest.parts.pop_last();
    manifest
}

/// Returns a change that is chosen by two numbers.
fn change(leader: &mut Leader, other: &ImageName, what: u8, number: u8) -> ImageChange {
    let tag = tag(TAGS[usize::from(number) % TAGS.len()]);
    match what {
        0..=4 => {
            ImageChange::AddBlob { digest: digest(number), bytes: 1, object: leader.new_object() }
        }
        5 => ImageChange::MountBlob { digest: digest(number), from: other.clone() },
        6..=13 => ImageChange::PushManifest {
            manifest: Box::new(match what {
                6 => without_last_part(manifest(leader, number, false)),
                _ => manifest(leader, number, what > 9),
            }),
            tags: vec![tag],
        },
        14 => ImageChange::RemoveTag { tag },
        15 | 16 => ImageChange::RemoveManifest { digest: digest(KINDS + number) },
        17 | 18 => ImageChange::RemoveManifest { digest: digest(2 * KINDS + number) },
        19 => ImageChange::RemoveBlob { digest: digest(number) },
        _ => ImageChange::Clean { blobs: (0..KINDS).map(digest).collect() },
    }
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 8, ..ProptestConfig::default() })]

    #[test]
    fn rows_of_images_match_the_events(
        steps in prop::collection::vec((0..2_usize, 0..29_u8, 0..KINDS, 0..5_u64, any::<u8>()), 100..200),
        missing_platforms in any::<bool>(),
    ) {
        let directory = tempfile::tempdir().expect("a directory");
        let mut leader = Leader::start(&directory);
        leader.missing_platforms = missing_platforms;
        let images = IMAGES.map(image);
        let mut models = [Model::default(), Model::default()];
        for (place, what, number, hours, chosen) in steps {
            leader.now_ms += if what == 24 { 8 * 24 * HOUR_MS } else { hours * HOUR_MS };
            let events = if what < 22 {
                let change = change(&mut leader, &images[1 - place], what, number);
                leader.execute(change.of(images[place].clone()))
            } else {
                leader.retain(&images[place], (what - 22) % 3, chosen)
            };
            // Many commands are refused, because they need something that is not there.
            for event in events.unwrap_or_default() {
                models[place].add(event, leader.now_ms);
            }
            models[place].assert_complete(missing_platforms);
            models[place].assert_rows_match(&leader, &images[place]);
        }
        assert_lists_match(&leader, &images, &models);
        drop(leader);
        let rebuilt = rebuild(directory.path(), false, &mut |_, _| ()).expect("folds");
        prop_assert_eq!(rebuilt.differences, Vec::<String>::new());
    }
}

fn assert_lists_match(leader: &Leader, images: &[ImageName; 2], models: &[Model; 2]) {
    let live = leader.state.live();
    let objects: BTreeSet<ObjectId> = models.iter().flat_map(Model::objects).collect();
    let found = super::named_objects(&live).expect("reads");
    assert_eq!(found, Some(Vec::from_iter(objects)));
    // Each blob has one byte, and images can share its object.
    let blobs = models.iter().flat_map(|model| model.blobs.values());
    let blobs: BTreeSet<ObjectId> = blobs.map(|(object, _)| *object).collect();
    let bytes = image_queries::blob_bytes(&live).expect("reads");
    assert_eq!(bytes, blobs.len() as u64);

    let both = || images.iter().zip(models);
    let with_manifest = both().filter(|(_, model)| !model.manifests.is_empty());
    let with_manifest: Vec<_> = with_manifest.map(|(image, _)| image.clone()).collect();
    let found = image_queries::images(&live, None, 100, |_| Ok(true));
    assert_eq!(found.expect("reads"), with_manifest);

    let later_ms = leader.now_ms + 12 * HOUR_MS;
    let unused = both().filter_map(|(image, model)| {
        let is_unused = |digest: &ContentDigest| {
            let blob = model.stored_blob(digest);
            blob.is_some_and(|blob| blob.is_unused(later_ms))
        };
        let unused: Vec<_> = model.blobs.keys().copied().filter(is_unused).collect();
        (!unused.is_empty()).then(|| (image.clone(), unused))
    });
    let found = image_queries::unused_blobs(&live, later_ms, 100);
    assert_eq!(found.expect("reads"), unused.collect::<Vec<_>>());
}

/// Adds a blob to an image, and a manifest with these tags.
fn push(leader: &mut Leader, name: &str, number: u8, tags: &[&str]) {
    let image = image(name);
    for number in [number, number + 1] {
        let add =
            ImageChange::AddBlob { digest: digest(number), bytes: 1, object: leader.new_object() };
        leader.execute(add.of(image.clone())).expect("added");
    }
    let push = ImageChange::PushManifest {
        manifest: Box::new(manifest(leader, number, false)),
        tags: tags.iter().map(|text| tag(text)).collect(),
    };
    leader.execute(push.of(image)).expect("pushed");
}

#[test]
fn pages_of_images_and_their_parts_do_not_overlap() {
    let directory = tempfile::tempdir().expect("a directory");
    let mut leader = Leader::start(&directory);
    // A name can be the beginning of another one.
    let names = ["api", "api-docs", "api.old", "api/docs", "api2"];
    for name in names {
        push(&mut leader, name, 0, &["2", "1", "10"]);
        push(&mut leader, name, 1, &["3"]);
    }
    let removed = ImageChange::RemoveTag { tag: tag("10") };
    leader.execute(removed.of(image("api"))).expect("removed");
    let live = leader.state.live();

    let mut found: Vec<ImageName> = Vec::new();
    loop {
        let next = image_queries::images(&live, found.last(), 2, |it| Ok(it.as_str() != "api2"));
        match next.expect("reads") {
            next if next.is_empty() => break,
            next => found.extend(next),
        }
    }
    assert_eq!(found, names[..4].iter().map(|it| image(it)).collect::<Vec<_>>());
    let with_blob = |limit| image_queries::images_with_blob(&live, &digest(0), limit);
    assert_eq!(with_blob(3).expect("reads"), found[..3]);

    let (api, mut after, mut tags) = (image("api"), None, Vec::new());
    while let Some((next, _)) =
        image_queries::tags(&live, &api, after.as_ref(), 1).expect("reads").pop()
    {
        tags.push(next.to_string());
        after = Some(next);
    }
    assert_eq!(tags, ["1", "2", "3"]);
    let newest = |before: Option<&str>, limit| -> Vec<String> {
        let before = before.map(tag);
        let page = image_queries::newest_tags(&live, &api, before.as_ref(), limit);
        let page = page.expect("reads").into_iter();
        page.map(|(tag, _)| tag.to_string()).collect()
    };
    let all = newest(None, 10);
    assert_eq!((all.len(), all[0].as_str()), (3, "3"));
    assert_eq!(newest(None, 1), all[..1]);
    assert_eq!(newest(Some("3"), 1), all[1..2]);
    assert_eq!(newest(Some(&all[2]), 10), [""; 0]);
    // It was removed.
    assert_eq!(newest(Some("10"), 10), [""; 0]);
    let manifests = |after, limit| -> Vec<ContentDigest> {
        let page = image_queries::manifests(&live, &api, after, limit).expect("reads");
        page.into_iter().map(|it| it.manifest.digest).collect()
    };
    let all = manifests(None, 10);
    assert_eq!(all.len(), 2);
    assert_eq!(manifests(None, 1), all[..1]);
    assert_eq!(manifests(Some(&all[0]), 10), all[1..]);
}

#[test]
fn a_removed_tag_keeps_its_author_and_content() {
    let directory = tempfile::tempdir().expect("a directory");
    let mut leader = Leader::start(&directory);
    push(&mut leader, "api", 0, &["1.4.0"]);
    let stored = |leader: &Leader| {
        let live = leader.state.live();
        let found = image_queries::tag(&live, &image("api"), &tag("1.4.0"));
        found.expect("reads").expect("it exists")
    };
    let set = stored(&leader);
    let author = set.set_by.as_ref().map(Login::as_str);
    assert_eq!((author, set.set_at_ms), (Some("admin"), START_MS));
    leader.now_ms += HOUR_MS;
    let remove = ImageChange::RemoveManifest { digest: set.digest };
    leader.execute(remove.of(image("api"))).expect("removed");
    let removed = stored(&leader);
    assert!(removed.removed);
    assert_eq!((removed.digest, removed.set_at_ms), (set.digest, START_MS));
}

#[test]
fn a_search_finds_packages_of_one_format() {
    let directory = tempfile::tempdir().expect("a directory");
    let mut leader = Leader::start(&directory);
    let found = |leader: &Leader, text: &str, format, order| {
        let live = leader.state.live();
        let texts = leader.state.search_texts.current(&live).expect("reads");
        let mut query = SearchQuery::parse(text);
        (query.formats, query.order) = (vec![format], order);
        let found = find(&live, &texts, &query, 0, 10, None);
        found.expect("searches").names
    };
    let images = |leader: &Leader, text| found(leader, text, Format::Image, SearchOrder::Name);
    assert_eq!(images(&leader, ""), [""; 0]);
    for name in ["platform/api", "web"] {
        push(&mut leader, name, 0, &["latest"]);
        leader.now_ms += HOUR_MS;
    }
    assert_eq!(images(&leader, ""), ["image:platform/api", "image:web"]);
    assert_eq!(images(&leader, "api owner:admin"), ["image:platform/api"]);
    let newest = found(&leader, "", Format::Image, SearchOrder::Updated);
    assert_eq!(newest, ["image:web", "image:platform/api"]);
    for order in [SearchOrder::Relevance, SearchOrder::Updated] {
        assert_eq!(found(&leader, "", Format::Crate, order), [""; 0]);
    }
    let remove = ImageChange::RemoveTag { tag: tag("latest") };
    leader.execute(remove.of(image("web"))).expect("removed");
    assert_eq!(images(&leader, ""), ["image:platform/api"]);
}
