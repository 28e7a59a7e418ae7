//! Random pushes, mounts, removals, cleanings, sweeps, crashes and restores, with the real rules and without I/O. Whatever happens, the store has
//! every object that an image names. The simulation in `tests/sim` tests the same with real nodes, for a shorter time.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use cratekeeper_domain::{
    AccountEvent, Actor, ContentDigest, Event, ImageChange, ImageCommand, ImageEvent,
    ImageManifest, ImageName, ImageView, Login, ManifestType, ObjectId, RecordedEvent, RequestId,
    Role, Scope, Settings, StoredBlob, StoredTag, StreamId, StreamState, Tag, TokenHash, TokenId,
    View, decide,
};
use cratekeeper_store::folder_of;
use fastrand::Rng;

use super::progress::Progress;
use super::record::{Names, Record};

const MINUTE_MS: u64 = 60 * 1000;
const HOUR_MS: u64 = 60 * MINUTE_MS;
const DAY: Duration = Duration::from_secs(24 * 60 * 60);
const SEEDS: u64 = 30;
/// About two months.
const STEPS: usize = 600;
const IMAGES: [&str; 3] = ["base", "platform/api", "platform/web"];
/// Images have the same few blobs, so that they share many.
const BLOBS: u8 = 6;
const MANIFESTS: u8 = 8;
const INDEXES: u8 = 4;

/// A rule that a run lacks.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Missing {
    /// The leader accepts an object only within 12 hours.
    OnlyNewObjects,
    /// An object is only deleted if an earlier sweep has found it, too.
    FoundTwice,
}

#[derive(Clone, Default)]
struct Image {
    /// Without the number of manifests.
    blobs: BTreeMap<ContentDigest, StoredBlob>,
    manifests: BTreeMap<ContentDigest, ImageManifest>,
    tags: BTreeMap<Tag, StoredTag>,
}

impl Image {
    fn blob(&self, digest: &ContentDigest) -> Option<StoredBlob> {
        let manifests = self.naming(digest, false);
        let blob = *self.blobs.get(digest)?;
        Some(StoredBlob { manifests, ..blob })
    }

    /// Returns how many indexes name this manifest, or how many manifests this blob.
    fn naming(&self, part: &ContentDigest, in_indexes: bool) -> u64 {
        let manifests = self.manifests.values();
        let named = |it: &&ImageManifest| {
            if in_indexes { it.manifests().contains(part) } else { it.blobs().contains(part) }
        };
        manifests.filter(named).count() as u64
    }

    fn fold(&mut self, event: ImageEvent, time_ms: u64) {
        match event {
            ImageEvent::BlobAdded { digest, bytes, object } => {
                let blob = StoredBlob { object, bytes, manifests: 0, unused_since_ms: time_ms };
                self.blobs.insert(digest, blob);
            }
            ImageEvent::ManifestPushed { manifest } => {
                self.manifests.insert(manifest.digest, *manifest);
            }
            ImageEvent::TagSet { tag, digest } => {
                let stored = StoredTag {
                    digest,
                    set_at_ms: time_ms,
                    set_by: None,
                    set_in: None,
                    removed: false,
                };
                self.tags.insert(tag, stored);
            }
            ImageEvent::TagRemoved { tag, .. } => {
                self.tags.remove(&tag);
            }
            ImageEvent::ManifestRemoved { digest } => {
                let removed = self.manifests.remove(&digest).expect("it exists");
                for part in removed.blobs() {
                    if let Some(blob) = self.blobs.get_mut(part) {
                        blob.unused_since_ms = time_ms;
                    }
                }
            }
            ImageEvent::ManifestBlocked { .. } | ImageEvent::ManifestUnblocked { .. } => {}
            ImageEvent::ManifestRetired { .. }
            | ImageEvent::ManifestRestored { .. }
            | ImageEvent::ManifestExpired { .. } => panic!("this model has no retention rules"),
            ImageEvent::BlobsRemoved { digests } => {
                self.blobs.retain(|digest, _| !digests.contains(digest));
            }
        }
    }

    fn objects(&self) -> impl Iterator<Item = ObjectId> {
        let manifests = self.manifests.values().map(|manifest| manifest.object);
        manifests.chain(self.blobs.values().map(|blob| blob.object))
    }

    fn has_parts_of(&self, manifest: &ImageManifest) -> bool {
        let (mut manifests, mut blobs) = (manifest.manifests().iter(), manifest.blobs().iter());
        manifests.all(|part| self.manifests.contains_key(part))
            && blobs.all(|part| self.blobs.contains_key(part))
    }
}

/// What a backup contains.
#[derive(Clone, Default)]
struct State {
    streams: BTreeMap<StreamId, Arc<StreamState>>,
    images: BTreeMap<ImageName, Image>,
}

struct Registry {
    random: Rng,
    missing: Option<Missing>,
    restorable: Duration,
    now_ms: u64,
    state: State,
    store: BTreeSet<ObjectId>,
    /// Changes of nodes that were frozen after they had stored an object.
    late: Vec<ImageCommand>,
    backups: Vec<(u64, State)>,
    /// Number of restores, which is also the ID of the history.
    restores: usize,
    /// By folder.
    records: BTreeMap<u8, String>,
    progress: Vec<u8>,
    deleted: usize,
}

impl Registry {
    fn new(seed: u64, missing: Option<Missing>) -> Registry {
        let mut random = Rng::with_seed(seed);
        let days = random.choice([0, 1, 7]).expect("it is not empty");
        let mut registry = Registry {
            random,
            missing,
            restorable: DAY * days,
            now_ms: 1_763_700_000_000,
            state: State::default(),
            store: BTreeSet::new(),
            late: Vec::new(),
            backups: Vec::new(),
            restores: 0,
            records: BTreeMap::new(),
            progress: Vec::new(),
            deleted: 0,
        };
        let created = AccountEvent::AccountCreated { login: root(), name: None, role: Role::Admin };
        let issued = AccountEvent::TokenIssued {
            token: token(),
            name: "images".to_owned(),
            hash: TokenHash([1; 32]),
            scopes: Scope::ALL.to_vec(),
            crates: Vec::new(),
            expires_at_ms: None,
        };
        for event in [created, issued] {
            registry.happened(StreamId::Account(root()), Event::Account(event));
        }
        registry
    }

    fn happened(&mut self, stream: StreamId, event: Event) {
        if let (StreamId::Image(name), Event::Image(event)) = (&stream, &event) {
            let image = self.state.images.entry(name.clone()).or_default();
            image.fold(event.clone(), self.now_ms);
        }
        let state = self.state.streams.entry(stream.clone());
        let state = state.or_insert_with(|| Arc::new(StreamState::new(&stream)));
        Arc::make_mut(state).fold(&RecordedEvent {
            sequence: 1,
            stream,
            position: 1,
            time_ms: self.now_ms,
            actor: by_root(),
            request: RequestId::default(),
            event,
        });
    }

    fn execute(&mut self, command: ImageCommand) {
        let mut now_ms = self.now_ms;
        if self.missing == Some(Missing::OnlyNewObjects) {
            now_ms = match &command.change {
                ImageChange::AddBlob { object, .. } => object.created_ms(),
                ImageChange::PushManifest { manifest, .. } => manifest.object.created_ms(),
                _ => now_ms,
            };
        }
        let cleans = matches!(command.change, ImageChange::Clean { .. });
        let actor = if cleans { Actor::default() } else { by_root() };
        let view = View {
            streams: self.state.streams.clone(),
            image: self.view(&command),
            ..View::default()
        };
        let decided = decide(&command.into(), &actor, &view, &Settings::default(), now_ms);
        for (stream, event) in decided.unwrap_or_default() {
            self.happened(stream, event);
        }
    }

    fn view(&self, command: &ImageCommand) -> ImageView {
        let needs = command.needs();
        let image = self.state.images.get(&command.image);
        let image = image.cloned().unwrap_or_default();
        let (blobs, manifests) = (needs.blobs.iter(), needs.manifests.iter());
        let manifests = manifests.filter(|digest| image.manifests.contains_key(**digest));
        ImageView {
            blobs: blobs.filter_map(|digest| Some((**digest, image.blob(digest)?))).collect(),
            manifests: manifests.map(|digest| (**digest, image.naming(digest, true))).collect(),
            pushed: needs.pushed.and_then(|digest| image.manifests.get(digest).cloned()),
            // So tags name both images and caches here.
            replaced: BTreeMap::new(),
            has_tags: !image.tags.is_empty(),
            mounted: needs
                .mounted
                .and_then(|(from, digest)| self.state.images.get(from)?.blob(digest)),
            tags: image.tags,
            ..ImageView::default()
        }
    }

    /// What clients do, and nodes that stop in the middle of it.
    fn push_or_remove(&mut self) {
        let image = self.image();
        let blob = digest(self.random.u8(..BLOBS));
        let known = self.state.images.get(&image);
        let manifests = known.map(|known| known.manifests.keys().copied().collect());
        let manifests: Vec<ContentDigest> = manifests.unwrap_or_default();
        let change = match self.random.u8(..16) {
            0..6 => ImageChange::AddBlob { digest: blob, bytes: 1, object: self.write_object() },
            6..8 => ImageChange::MountBlob { digest: blob, from: self.image() },
            8..13 => self.manifest(&image),
            13 => ImageChange::RemoveTag { tag: tag() },
            14 => match self.random.choice(manifests) {
                Some(digest) => ImageChange::RemoveManifest { digest },
                None => return,
            },
            _ => ImageChange::RemoveBlob { digest: blob },
        };
        let command = change.of(image);
        match self.random.u8(..10) {
            // The node loses power.
            0 => {}
            1 => self.late.push(command),
            _ => self.execute(command),
        }
        if !self.late.is_empty() && self.random.u8(..20) == 0 {
            let late = self.random.usize(..self.late.len());
            let late = self.late.swap_remove(late);
            self.execute(late);
        }
    }

    fn image(&mut self) -> ImageName {
        let name = IMAGES[self.random.usize(..IMAGES.len())];
        ImageName::parse(name).expect("a name")
    }

    /// Pushes a manifest. Its number determines what it names, as a digest does.
    fn manifest(&mut self, image: &ImageName) -> ImageChange {
        let number = self.random.u8(..MANIFESTS + INDEXES);
        let (media_type, parts) = if number < MANIFESTS {
            let parts = [number % BLOBS, number / 2];
            (ManifestType::OciManifest, parts)
        } else {
            let parts = [number - MANIFESTS, number - INDEXES];
            (ManifestType::OciIndex, parts.map(|part| 100 + part))
        };
        let digest = digest(100 + number);
        let known = self.state.images.get(image);
        let known = known.and_then(|known| known.manifests.get(&digest));
        let object = match known.map(|known| known.object) {
            Some(object) => object,
            None => self.write_object(),
        };
        let manifest = Box::new(ImageManifest {
            digest,
            bytes: 1,
            object,
            media_type,
            artifact_type: None,
            subject: None,
            parts: parts.map(self::digest).into(),
            // As in a cache.
            index_blobs: match media_type {
                ManifestType::OciIndex => [self::digest(number % BLOBS)].into(),
                _ => BTreeSet::new(),
            },
        });
        let tags = vec![tag()];
        ImageChange::PushManifest { manifest, tags }
    }

    fn write_object(&mut self) -> ObjectId {
        let mut id = [0; 16];
        self.random.fill(&mut id);
        id[..6].copy_from_slice(&self.now_ms.to_be_bytes()[2..]);
        self.store.insert(ObjectId(id));
        ObjectId(id)
    }

    fn clean(&mut self) {
        for (image, state) in self.state.images.clone() {
            let blobs = state.blobs.into_keys().collect();
            self.execute(ImageChange::Clean { blobs }.of(image));
        }
    }

    /// One step of a sweep, in which the leader can crash. Clients continue meanwhile.
    fn sweep(&mut self) {
        let history = self.restores.to_string();
        let progress = Progress::of(&history, &self.progress);
        if progress.pause_ms(self.now_ms) > 0 {
            return;
        }
        let last_folder = match self.random.u8(..4) {
            0 => self.random.u8(progress.next_folder..),
            _ => u8::MAX,
        };
        let mut objects: Vec<ObjectId> = self.store.iter().copied().collect();
        objects.retain(|object| (progress.next_folder..=last_folder).contains(&folder_of(object)));
        objects.sort_by_key(folder_of);
        let names = self.names();
        let mut due = Vec::new();
        for folder in objects.chunk_by(|one, other| folder_of(one) == folder_of(other)) {
            if self.random.u8(..) == 0 {
                // The leader crashes.
                return;
            }
            let text = self.records.entry(folder_of(&folder[0])).or_default();
            let next = Record::of(&history, text).next(folder, &names);
            *text = next.encode();
            due.extend(self.due(next));
        }
        self.delete(due);
        let next = progress.after(last_folder.checked_add(1), false, self.now_ms);
        self.progress = serde_json::to_vec(&next).expect("it is JSON");
    }

    fn names(&mut self) -> Names {
        self.push_or_remove();
        Names::new(self.named(), self.now_ms, self.now_ms)
    }

    fn due(&self, record: Record) -> Vec<ObjectId> {
        if self.missing == Some(Missing::FoundTwice) {
            record.unnamed.into_keys().collect()
        } else {
            record.due(self.restorable)
        }
    }

    /// Does not read the names again, because the rules must be safe without that.
    fn delete(&mut self, due: Vec<ObjectId>) {
        for object in due {
            self.push_or_remove();
            self.store.remove(&object);
            self.deleted += 1;
        }
    }

    fn named(&self) -> Vec<ObjectId> {
        let images = self.state.images.values();
        let named: BTreeSet<ObjectId> = images.flat_map(Image::objects).collect();
        named.into_iter().collect()
    }

    fn back_up_or_restore(&mut self) {
        if self.random.u8(..8) > 0 {
            self.backups.push((self.now_ms, self.state.clone()));
            return;
        }
        let (now_ms, restorable_ms) = (self.now_ms, self.restorable.as_millis());
        self.backups.retain(|(time_ms, _)| u128::from(now_ms - time_ms) < restorable_ms);
        if let Some((_, state)) = self.random.choice(&self.backups) {
            self.state = state.clone();
            self.restores += 1;
        }
    }

    fn step(&mut self) {
        self.now_ms += match self.random.u8(..8) {
            0 => self.random.u64(..30 * HOUR_MS),
            1 | 2 => self.random.u64(..3 * HOUR_MS),
            _ => self.random.u64(..10 * MINUTE_MS),
        };
        match self.random.u8(..16) {
            0 | 1 => self.clean(),
            2..5 => self.sweep(),
            5 => self.back_up_or_restore(),
            6 if self.random.bool() => self.sweep(),
            _ => self.push_or_remove(),
        }
    }

    /// Returns an image with a manifest that cannot be pulled completely, or with a blob that is lost.
    fn broken(&self) -> Option<&ImageName> {
        let broken = self.state.images.iter().find(|(_, image)| {
            let mut manifests = image.manifests.values();
            !image.objects().all(|object| self.store.contains(&object))
                || !manifests.all(|manifest| image.has_parts_of(manifest))
        });
        broken.map(|(name, _)| name)
    }
}

fn root() -> Login {
    Login::parse("root").expect("a login")
}

fn token() -> TokenId {
    TokenId::from_random([1; 8])
}

fn by_root() -> Actor {
    Actor { login: Some(root()), token: Some(token()), session: None }
}

fn tag() -> Tag {
    Tag::parse("latest").expect("a tag")
}

fn digest(number: u8) -> ContentDigest {
    ContentDigest::Sha256([number; 32])
}

/// Returns the registry after the last step, or the step that has broken an image.
fn run(seed: u64, missing: Option<Missing>) -> Result<Registry, String> {
    let mut registry = Registry::new(seed, missing);
    for step in 0..STEPS {
        registry.step();
        if let Some(image) = registry.broken() {
            return Err(format!("step {step} of seed {seed} has broken `{image}`"));
        }
    }
    Ok(registry)
}

#[test]
fn the_rules_of_sweeps_keep_all_that_is_named() {
    let (mut deleted, mut restores, mut kept) = (0, 0, 0);
    for seed in 0..SEEDS {
        let end = run(seed, None).unwrap_or_else(|loss| panic!("{loss}"));
        deleted += end.deleted;
        restores += end.restores;
        kept += end.named().len();
    }
    assert!(deleted > 1_000 && restores > 20 && kept > 100, "{deleted} {restores} {kept}");
    for missing in [Missing::OnlyNewObjects, Missing::FoundTwice] {
        let lost = (0..SEEDS).any(|seed| run(seed, Some(missing)).is_err());
        assert!(lost, "nothing is lost without the rule {missing:?}");
    }
}
