//! What events do to the sums, and to the teams of a package.

use std::collections::{BTreeMap, BTreeSet};

use cratekeeper_domain::limits::SNAPSHOT_BUILDS_MAX;
use cratekeeper_domain::{
    AccessEvent, AccountEvent, Actor, Checksum, ContentDigest, Event, ImageEvent, ImageManifest,
    ImageName, Login, ManifestType, Mark, NEWEST_LEVEL, ObjectId, Owner, OwnershipEvent,
    PackageEvent, PackageFile, PackageId, Role, StreamId, TeamName, Upload, start_of_day,
};

use super::{ROWS, queries};
use crate::families::{Family, META_USAGE};
use crate::results::PackageUsage;
use crate::test_events::store_events;
use crate::{Database, StagedWrites};

const KIT: &str = "maven:com.acme:kit";

struct History {
    database: Database,
    day: u32,
    _directory: tempfile::TempDir,
}

impl History {
    fn with(packages: &[&str]) -> History {
        let directory = tempfile::tempdir().unwrap();
        let history = History {
            database: Database::open(&directory.path().join("state")).unwrap(),
            day: 100,
            _directory: directory,
        };
        for package in packages {
            history.change(package, PackageEvent::PackageCreated);
        }
        history
    }

    fn add(&self, author: &str, event: (StreamId, Event)) {
        let actor = Actor { login: Some(login(author)), ..Actor::default() };
        let time_ms = start_of_day(self.day);
        store_events(&self.database, vec![event], actor, time_ms, NEWEST_LEVEL);
    }

    fn change(&self, package: &str, event: PackageEvent) {
        self.add("alice", (id(package).stream(), event.into()));
    }

    /// Without an object, the file is stored under its checksum.
    fn upload(&self, version: &str, build: &str, bytes: u64, object: Option<u8>) {
        let file = PackageFile {
            name: format!("kit-{version}-{build}.jar"),
            checksum: Checksum([1; 32]),
            bytes,
            hashes: None,
            object: object.map(|it| ObjectId([it; 16])),
        };
        let upload = Box::new(Upload {
            version: version.to_owned(),
            files: vec![file],
            description: String::new(),
            facts: Vec::new(),
            build: build.to_owned(),
            imported: BTreeMap::new(),
        });
        self.change(KIT, PackageEvent::FilesPublished { upload });
    }

    fn change_image(&self, image: &str, event: ImageEvent) {
        self.add("alice", event.in_stream(&ImageName::parse(image).unwrap()));
    }

    /// Adds layers of 100 bytes. All images have them in the same objects, as after a mount.
    fn add_layers(&self, image: &str, layers: &[u8]) {
        for layer in layers {
            let added = ImageEvent::BlobAdded {
                digest: digest(*layer),
                bytes: 100,
                object: ObjectId([*layer; 16]),
            };
            self.change_image(image, added);
        }
    }

    /// Pushes a manifest of one byte.
    fn push(&self, image: &str, number: u8, layers: &[u8]) {
        let manifest = Box::new(ImageManifest {
            digest: digest(number),
            bytes: 1,
            object: ObjectId([number; 16]),
            media_type: ManifestType::OciManifest,
            artifact_type: None,
            subject: None,
            parts: layers.iter().copied().map(digest).collect(),
            index_blobs: BTreeSet::new(),
        });
        self.change_image(image, ImageEvent::ManifestPushed { manifest });
    }

    fn package(&self, package: &str) -> PackageUsage {
        let found = queries::package(&self.database, &id(package));
        found.unwrap().unwrap()
    }

    /// Returns the bytes of the package, of the store, and those that are retired.
    fn sums(&self, package: &str) -> [u64; 3] {
        let store = queries::store(&self.database).unwrap();
        [self.package(package).history, store.live, store.retired].map(|it| it.now())
    }

    fn assert_catching_up_gives_the_same_rows(&self) {
        let rows = || {
            let staged = StagedWrites::new(&self.database);
            staged.rows(Family::Meta, META_USAGE).unwrap()
        };
        let before = rows();
        let mut staged = StagedWrites::new(&self.database);
        for key in before.keys() {
            staged.delete(Family::Meta, key);
        }
        staged.write().unwrap();
        assert!(!queries::is_complete(&self.database).unwrap());

        while ROWS.catch_up_by(&self.database, 500).unwrap() {}
        assert!(queries::is_complete(&self.database).unwrap());
        assert_eq!(rows(), before);
    }
}

fn id(text: &str) -> PackageId {
    PackageId::parse(text).unwrap()
}

fn login(text: &str) -> Login {
    Login::parse(text).unwrap()
}

fn digest(number: u8) -> ContentDigest {
    ContentDigest::Sha256([number; 32])
}

#[test]
fn a_version_counts_until_it_is_retired_and_stays_in_the_store_until_it_expires() {
    let mut history = History::with(&[KIT]);
    let version = || "2".to_owned();
    let retired = || PackageEvent::VersionRetired {
        version: version(),
        rule: "old".to_owned(),
        restorable_until_ms: 0,
    };
    let marked = |version: &str, mark| PackageEvent::VersionMarked {
        version: version.to_owned(),
        mark,
        message: String::new(),
    };
    history.upload("1", "", 5, None);
    history.day += 1;
    history.upload("2", "", 20, Some(1));
    assert_eq!(history.package(KIT).history.on(100), 5);

    for (event, sums) in [
        (retired(), [5, 5, 20]),
        (marked("2", Mark::Usable), [5, 5, 20]),
        (PackageEvent::VersionRestored { version: version() }, [25, 25, 0]),
        (retired(), [5, 5, 20]),
        (PackageEvent::VersionExpired { version: version() }, [5, 5, 0]),
        // It is stored under its checksum, so nothing deletes it.
        (marked("1", Mark::Removed), [0, 5, 0]),
    ] {
        history.change(KIT, event.clone());
        assert_eq!(history.sums(KIT), sums, "{event:?}");
    }
    history.assert_catching_up_gives_the_same_rows();
}

#[test]
fn forgotten_builds_and_replaced_files_count_no_more() {
    let history = History::with(&[KIT]);
    let builds = SNAPSHOT_BUILDS_MAX as u64;
    for build in 1..=builds + 5 {
        history.upload("1-SNAPSHOT", &build.to_string(), 10, Some(build as u8));
    }
    assert_eq!(history.sums(KIT), [builds * 10, builds * 10, 0]);

    history.upload("1-SNAPSHOT", "20", 13, Some(200));
    assert_eq!(history.sums(KIT), [builds * 10 + 3, builds * 10 + 3, 0]);
    history.assert_catching_up_gives_the_same_rows();
}

#[test]
fn a_layer_counts_once_for_each_image_and_once_for_the_store() {
    let history = History::with(&["image:a", "image:b"]);
    history.add_layers("a", &[1, 2, 3]);
    history.push("a", 10, &[1]);
    history.push("a", 11, &[1, 2]);
    history.add_layers("b", &[2]);
    history.push("b", 12, &[2]);
    assert_eq!(history.sums("image:a"), [202, 203, 0]);
    assert_eq!(history.sums("image:b"), [101, 203, 0]);

    let retired = |number| ImageEvent::ManifestRetired {
        digest: digest(number),
        tags: Vec::new(),
        rule: "old".to_owned(),
        restorable_until_ms: 0,
    };
    let restored = ImageEvent::ManifestRestored { digest: digest(10), tags: Vec::new() };
    for (event, sums) in [
        (retired(11), [101, 202, 1]),
        (retired(10), [0, 101, 102]),
        (restored, [101, 202, 1]),
        (ImageEvent::ManifestExpired { digest: digest(11) }, [101, 202, 0]),
        (ImageEvent::ManifestRemoved { digest: digest(10) }, [0, 101, 0]),
    ] {
        history.change_image("a", event.clone());
        assert_eq!(history.sums("image:a"), sums, "{event:?}");
    }
    history.assert_catching_up_gives_the_same_rows();
}

#[test]
fn only_members_and_administrators_let_a_package_count_for_a_team() {
    let history = History::with(&[KIT]);
    let team = |name: &str| TeamName::parse(name).unwrap();
    let account = |name: &str, event: AccountEvent| {
        history.add(name, (StreamId::Account(login(name)), event.into()));
    };
    let access = |event: AccessEvent| history.add("root", event.in_stream());
    account("root", AccountEvent::RoleChanged { role: Role::Admin });
    let groups = vec!["designers".to_owned()];
    access(AccessEvent::TeamGroupsSet { team: team("design"), groups: groups.clone() });
    account("bob", AccountEvent::GroupsSeen { groups, role: None });
    access(AccessEvent::MemberAdded { team: team("web"), login: login("alice") });

    for (author, name) in [("bob", "shop"), ("alice", "web"), ("bob", "design"), ("root", "ops")] {
        let owner = Owner::Team(team(name));
        history.add(author, OwnershipEvent::OwnerAdded { owner }.in_stream(&id(KIT)));
    }
    access(AccessEvent::MemberRemoved { team: team("web"), login: login("alice") });
    assert_eq!(history.package(KIT).teams, ["web", "design", "ops"].map(team));

    let owner = Owner::Team(team("web"));
    history.add("bob", OwnershipEvent::OwnerRemoved { owner }.in_stream(&id(KIT)));
    assert_eq!(history.package(KIT).teams, ["design", "ops"].map(team));
    assert_eq!(history.package(KIT).owners.len(), 3);
    history.assert_catching_up_gives_the_same_rows();
}
