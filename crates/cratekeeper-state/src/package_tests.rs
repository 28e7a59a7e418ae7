//! The rows of packages match a fold of the history, whether they were updated with it or created later.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use cratekeeper_domain::limits::{DIST_TAGS_MAX, SNAPSHOT_BUILDS_MAX};
use cratekeeper_domain::{
    Actor, Checksum, Event, FileOrigin, Login, Mark, ObjectId, OtherHashes, Owner, OwnershipEvent,
    Package, PackageEvent, PackageFile, PackageId, PackagePart, RequestId, StreamState, Upload,
};
use cratekeeper_wire::{Append, decode_append, encode_append};
use proptest::prelude::*;

use super::families::{Family, META_PACKAGES};
use super::history::event;
use super::package_rows::ROWS;
use super::{
    StagedWrites, State, append, inventories, named_objects, package_queries, package_search,
};

const SNAPSHOT: &str = "1.0-SNAPSHOT";
/// Packages with their versions, of which some are equal to clients. The ID of one begins with that of another.
const PACKAGES: [(&str, [&str; 4]); 5] = [
    ("maven:com.acme:kit", [SNAPSHOT, "1.0", "1.0.0", "2"]),
    ("pypi:kit", ["1.0", "1.0.0", "0.1", "1.post0"]),
    ("pypi:kit-two", ["1.0a1", "1a01", "1.1", "2"]),
    ("gem:kit", ["1-i386-linux", "1.0-i686-linux", "1", "1.rc0"]),
    ("npm:kit", ["1.0.0", "1.0.0-rc", "1.0.1", "2.0.0"]),
];
const FILES: [&str; 3] = ["kit.jar", "kit.jar.asc", "kit.pom"];
const TAGS: [&str; 2] = ["latest", "next"];
const OWNERS: [&str; 3] = ["bob", "team:platform", "alice"];

#[derive(Debug, Clone)]
enum Step {
    /// Of a package and a version. The files are bits, and can replace others.
    Publish(usize, usize, u8),
    /// Adds files to consecutive builds of the snapshot: the first one, their number, and the files.
    Deploy(usize, usize, u8),
    Mark(usize, usize, Mark),
    /// Of a package and a version. The number chooses an event of retention.
    Retain(usize, usize, u8),
    Tag(usize, usize, Option<usize>),
    Own(usize, usize, bool),
    OnlyJobs(usize, bool),
    /// A rollback to a release without these rows, or an upgrade.
    ChangeRelease,
    /// A snapshot from a node that never had these rows.
    LoseRows,
    /// One batch of this size.
    CatchUp(usize),
}

fn step() -> impl Strategy<Value = Step> {
    let (package, version, files) = (0..PACKAGES.len(), 0..4_usize, 1..8_u8);
    let mark = proptest::sample::select(Mark::ALL.to_vec());
    let tagged = proptest::option::of(version.clone());
    let builds = (0..2 * SNAPSHOT_BUILDS_MAX, 1..SNAPSHOT_BUILDS_MAX);
    prop_oneof![
        8 => (package.clone(), version.clone(), files.clone()).prop_map(|(a, b, c)| Step::Publish(a, b, c)),
        4 => (builds, files).prop_map(|((a, b), c)| Step::Deploy(a, b, c)),
        10 => (0..2_usize, 0..2_usize, 0..6_u8).prop_map(|(a, b, c)| Step::Retain(a, b, c)),
        4 => (package.clone(), version, mark.clone()).prop_map(|(a, b, c)| Step::Mark(a, b, c)),
        2 => mark.prop_map(|mark| Step::Mark(0, 0, mark)),
        2 => (package.clone(), 0..TAGS.len(), tagged).prop_map(|(a, b, c)| Step::Tag(a, b, c)),
        2 => (package.clone(), 0..OWNERS.len(), any::<bool>()).prop_map(|(a, b, c)| Step::Own(a, b, c)),
        1 => (package, any::<bool>()).prop_map(|(a, b)| Step::OnlyJobs(a, b)),
        1 => Just(Step::ChangeRelease),
        1 => Just(Step::LoseRows),
        6 => prop_oneof![1..2_000_usize, Just(1 << 20)].prop_map(Step::CatchUp),
    ]
}

/// A state, and the fold of all events in it.
struct Node {
    state: State,
    folded: BTreeMap<PackageId, StreamState>,
    has_old_release: bool,
    _directory: tempfile::TempDir,
}

impl Node {
    fn new() -> Node {
        let directory = tempfile::tempdir().expect("a directory");
        Node {
            state: State::open(directory.path(), 2, 1 << 20).expect("opens"),
            folded: BTreeMap::new(),
            has_old_release: false,
            _directory: directory,
        }
    }

    fn take(&mut self, step: &Step) {
        let before = self.rows();
        match *step {
            Step::Publish(package, version, files) => {
                self.publish(&id(package), PACKAGES[package].1[version], "", files);
            }
            Step::Deploy(first, count, files) => {
                for build in first..first + count {
                    self.publish(&id(0), SNAPSHOT, &format!("build-{build}"), files);
                }
            }
            Step::Mark(package, version, mark) => {
                let marked = PackageEvent::VersionMarked {
                    version: PACKAGES[package].1[version].to_owned(),
                    mark,
                    message: format!("Now {}", mark.as_str()),
                };
                self.add(&id(package), marked);
            }
            Step::Retain(package, version, number) => {
                self.add(&id(package), of_retention(PACKAGES[package].1[version], number));
            }
            Step::Tag(package, tag, version) => {
                let tag = TAGS[tag].to_owned();
                let version = version.map(|version| PACKAGES[package].1[version].to_owned());
                self.add(&id(package), PackageEvent::DistTagSet { tag, version });
            }
            Step::Own(package, owner, is_added) => {
                let owner = Owner::parse(OWNERS[owner]).expect("an owner");
                if is_added {
                    self.add(&id(package), OwnershipEvent::OwnerAdded { owner });
                } else {
                    self.add(&id(package), OwnershipEvent::OwnerRemoved { owner });
                }
            }
            Step::OnlyJobs(package, on) => {
                self.add(&id(package), OwnershipEvent::OnlyJobsPublish { on });
            }
            Step::ChangeRelease => self.has_old_release ^= true,
            Step::LoseRows => return self.replace_rows(BTreeMap::new()),
            Step::CatchUp(bytes) => {
                ROWS.catch_up_by(&self.state.live(), bytes).expect("catches up");
            }
        }
        if self.has_old_release {
            self.replace_rows(before);
        }
    }

    fn publish(&mut self, id: &PackageId, version: &str, build: &str, files: u8) {
        let sequence = self.state.live().head().expect("reads").sequence;
        let file = |index: usize| {
            let checksum = Checksum::of(format!("{sequence} {index}").as_bytes());
            let object = ObjectId(*checksum.0.first_chunk().expect("32 bytes"));
            let hashes = OtherHashes { md5: object.0, sha1: [1; 20], sha512: [2; 64] };
            PackageFile {
                name: format!("{build}{}", FILES[index]),
                checksum,
                bytes: sequence,
                hashes: (index == 0).then(|| hashes.into()),
                object: (index != 1).then_some(object),
            }
        };
        let sent = (0..FILES.len()).filter(|index| files & (1 << index) != 0);
        let sent: Vec<PackageFile> = sent.map(file).collect();
        let origin = FileOrigin {
            published_at_ms: sequence % 7,
            published_by: "bob".to_owned(),
            used_on_ms: sequence.is_multiple_of(2).then_some(0),
        };
        let imported = sent.iter().filter(|_| sequence.is_multiple_of(3));
        let upload = Box::new(Upload {
            imported: imported.map(|it| (it.name.clone(), origin.clone())).collect(),
            version: version.to_owned(),
            files: sent,
            description: String::new(),
            facts: vec![b' '; usize::from(files)],
            build: build.to_owned(),
        });
        self.add(id, PackageEvent::FilesPublished { upload });
    }

    fn add(&mut self, id: &PackageId, new: impl Into<Event>) {
        if !self.folded.contains_key(id) {
            let nothing = StreamState::new(&id.stream());
            self.folded.insert(id.clone(), nothing);
            self.add(id, PackageEvent::PackageCreated);
        }
        let live = self.state.live();
        let mut head = live.head().expect("reads");
        let login = Login::parse("alice").ok();
        let encoded = encode_append(&Append {
            read: Vec::new(),
            events: vec![(id.stream(), new.into())],
            time_ms: head.time_ms + 1,
            actor: Actor {
                login: login.filter(|_| head.sequence.is_multiple_of(2)),
                ..Actor::default()
            },
            request: RequestId::default(),
            feature_level: 1,
        });
        let mut staged = StagedWrites::new(&live);
        let proposed = decode_append(encoded).expect("decodes");
        append(&mut staged, &mut head, proposed).expect("appends");
        staged.write().expect("writes");
        let changed = BTreeSet::from([id.stream()]);
        self.state.wrote(&changed).expect("reads");
        let folded = self.folded.get_mut(id).expect("it was created");
        folded.fold(&event(&live, head.sequence).expect("reads"));
    }

    fn rows(&self) -> BTreeMap<Vec<u8>, Vec<u8>> {
        let rows = StagedWrites::new(&self.state.live()).rows(Family::Meta, META_PACKAGES);
        rows.expect("reads")
    }

    fn replace_rows(&self, rows: BTreeMap<Vec<u8>, Vec<u8>>) {
        let live = self.state.live();
        let mut staged = StagedWrites::new(&live);
        for key in self.rows().into_keys() {
            staged.delete(Family::Meta, &key);
        }
        for (key, row) in rows {
            staged.put(Family::Meta, &key, row);
        }
        staged.write().expect("writes");
    }

    fn read(&self, id: &PackageId, part: PackagePart<'_>) -> Option<Arc<Package>> {
        package_in(&self.state.package(id, &[part]).expect("reads").state)
    }

    fn expected(&self, id: &PackageId) -> Option<Arc<Package>> {
        self.folded.get(id).and_then(package_in)
    }

    fn expected_objects(&self) -> Vec<ObjectId> {
        let mut objects = BTreeSet::new();
        for package in self.folded.values().filter_map(package_in) {
            let versions = package.versions.values();
            let available = versions.filter(|version| !version.is_gone());
            let files = available.flat_map(|version| version.files.values());
            objects.extend(files.filter_map(|published| published.file.object));
        }
        Vec::from_iter(objects)
    }
}

fn id(package: usize) -> PackageId {
    PackageId::parse(PACKAGES[package].0).expect("an ID")
}

fn of_retention(name: &str, number: u8) -> PackageEvent {
    let version = name.to_owned();
    match number {
        0 | 1 => PackageEvent::VersionRetired {
            version,
            rule: "old".to_owned(),
            restorable_until_ms: 1_000,
        },
        2 => PackageEvent::VersionRestored { version },
        3 => PackageEvent::VersionExpired { version },
        _ => PackageEvent::KeepSet {
            release: version,
            reason: (number == 4).then(|| "in use".to_owned()),
        },
    }
}

fn package_in(state: &StreamState) -> Option<Arc<Package>> {
    match state {
        StreamState::Package(package) => package.clone(),
        other => panic!("not a package: {other:?}"),
    }
}

/// Checks that each part answers its question as the whole package does.
fn assert_parts_match(node: &Node, package: usize) {
    let (id, versions) = (id(package), PACKAGES[package].1);
    let Some(whole) = node.expected(&id) else {
        return;
    };
    let read = |part| {
        let found = node.read(&id, part).expect("it exists");
        assert_eq!(found.totals(), whole.totals(), "{part:?}");
        found
    };
    let marks = |package: &Package, text| -> Vec<(String, Mark)> {
        let equal = package.equal_versions(id.format(), text).into_iter();
        equal.map(|(name, it)| (name.to_owned(), it.mark)).collect()
    };
    for version in versions {
        assert_eq!(
            read(PackagePart::Version(version)).equal_versions(id.format(), version),
            whole.equal_versions(id.format(), version)
        );
        let marked = read(PackagePart::Mark(version));
        assert_eq!(marks(&marked, version), marks(&whole, version));
        for name in FILES {
            let file = |package: &Package| package.available(version)?.files.get(name).cloned();
            let found = read(PackagePart::File { version, name });
            assert_eq!(file(&found), file(&whole));
        }
    }
    if id.format().facts().has_unique_file_names {
        for name in FILES {
            let found = read(PackagePart::FilesNamed(name));
            assert_eq!(found.file(name), whole.file(name));
        }
    }
    for tag in TAGS {
        let mark = |it: &Package| Some(it.versions.get(it.dist_tags.get(tag)?)?.mark);
        assert_eq!(mark(&read(PackagePart::Tagged(tag))), mark(&whole));
    }
    if whole.versions.len() == 1 {
        assert_eq!(read(PackagePart::OnlyVersion).versions.len(), 1);
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(12))]

    #[test]
    fn rows_equal_the_folded_history(steps in proptest::collection::vec(step(), 30..70)) {
        let (mut node, mut uninterrupted) = (Node::new(), Node::new());
        for step in &steps {
            node.take(step);
            if !matches!(step, Step::ChangeRelease | Step::LoseRows) {
                uninterrupted.take(step);
            }
            for id in (0..PACKAGES.len()).map(id) {
                prop_assert_eq!(node.read(&id, PackagePart::Everything), node.expected(&id));
            }
            let is_complete = node.rows() == uninterrupted.rows();
            let objects = named_objects(&node.state.live()).expect("reads");
            prop_assert_eq!(objects, is_complete.then(|| node.expected_objects()));
        }
        let live = node.state.live();
        while ROWS.catch_up(&live).expect("catches up") {}
        prop_assert_eq!(node.rows(), uninterrupted.rows());
        for package in 0..PACKAGES.len() {
            let from_rows = package_queries::read(&live, &id(package), &[PackagePart::Everything]);
            let found = from_rows.expect("reads").expect("the rows are complete");
            prop_assert_eq!(package_in(&found.state), node.expected(&id(package)));
            assert_parts_match(&node, package);
        }
    }
}

#[test]
fn a_removed_snapshot_begins_again_without_its_builds() {
    let mut node = Node::new();
    for (step, files) in [
        (Step::Deploy(0, SNAPSHOT_BUILDS_MAX + 5, 1), SNAPSHOT_BUILDS_MAX),
        (Step::Mark(0, 0, Mark::Removed), 0),
        (Step::Mark(0, 0, Mark::Usable), 0),
        (Step::Deploy(20, 2, 1), 2),
    ] {
        node.take(&step);
        let found = node.read(&id(0), PackagePart::Everything);
        assert_eq!(found, node.expected(&id(0)), "{step:?}");
        let objects = named_objects(&node.state.live()).expect("reads");
        assert_eq!(objects.map(|it| it.len()), Some(files), "{step:?}");
    }
}

#[test]
fn a_retired_version_names_its_objects_until_it_expires() {
    let mut node = Node::new();
    for (step, objects, is_retired, is_listed) in [
        (Step::Publish(4, 0, 1), 1, false, true),
        (Step::Retain(4, 0, 0), 1, true, false),
        (Step::Retain(4, 0, 2), 1, false, true),
        (Step::Retain(4, 0, 0), 1, true, false),
        (Step::Mark(4, 0, Mark::Yanked), 1, true, false),
        (Step::Retain(4, 0, 2), 1, false, false),
        (Step::Retain(4, 0, 0), 1, true, false),
        (Step::Mark(4, 0, Mark::Usable), 1, true, false),
        (Step::Retain(4, 0, 3), 0, false, false),
    ] {
        node.take(&step);
        let live = node.state.live();
        let found = (
            named_objects(&live).expect("reads").map(|it| it.len()),
            !inventories::with_hidden(&live).expect("reads").is_empty(),
            package_search::newest(&live, &id(4)).expect("reads").is_some(),
        );
        assert_eq!(found, (Some(objects), is_retired, is_listed), "{step:?}");
        let inventory = inventories::package(&live, &id(4)).expect("reads");
        assert_eq!(inventory.map(Arc::new), node.expected(&id(4)));
    }
    let ids = inventories::package_ids(&node.state.live()).expect("reads");
    assert_eq!(ids, Some(vec![id(4)]));
}

#[test]
fn tagged_versions_are_read_only_if_a_tag_must_make_way() {
    let mut node = Node::new();
    let kit = PackageId::parse("go:example.com/kit").expect("an ID");
    for number in 0..DIST_TAGS_MAX {
        let before = node.read(&kit, PackagePart::AllTagged);
        assert!(before.is_none_or(|it| it.versions.is_empty()));
        let (tag, version) = (format!("branch-{number}"), format!("v1.0.{number}"));
        node.publish(&kit, &version, "", 1);
        let version = Some(version);
        node.add(&kit, PackageEvent::DistTagSet { tag, version });
    }
    assert_eq!(node.read(&kit, PackagePart::AllTagged), node.expected(&kit));
}
