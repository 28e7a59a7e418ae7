//! The rows of public packages match a fold of their events.

use std::collections::BTreeMap;

use cratekeeper_domain::{
    Actor, Checksum, FetchedFile, ObjectId, PublicEvent, PublicFile, PublicId, PublicPackage,
    RequestId, StreamState,
};
use cratekeeper_wire::{Append, decode_append, encode_append};
use proptest::collection::vec;
use proptest::option;
use proptest::prelude::*;
use proptest::sample::select;

use super::{Database, StagedWrites, append, named_objects, public_queries};

/// Some names begin with others, or differ only in capital letters.
const PACKAGES: [&str; 4] = ["npm/npm:pad", "npm/npm:pad-two", "npm/npm:Pad", "npm/npm:@pad/pad"];
const VERSIONS: [&str; 3] = ["1.0.0", "1.0.0-rc", "2.0.0"];

fn event() -> impl Strategy<Value = PublicEvent> {
    let version = select(&VERSIONS[..]).prop_map(str::to_owned);
    let file =
        (version.clone(), option::of(any::<u8>())).prop_map(|(version, object)| FetchedFile {
            name: version.clone(),
            version,
            checksum: Checksum([1; 32]),
            bytes: 1,
            license: "MIT".to_owned(),
            object: object.map(|byte| ObjectId([byte; 16])),
        });
    let checksum = Checksum([2; 32]);
    prop_oneof![
        file.clone().prop_map(|file| PublicEvent::PublicFileUsed { file }),
        file.prop_map(|file| PublicEvent::PublicFileStored { file }),
        version.clone().prop_map(move |file| PublicEvent::PublicFileAccepted { file, checksum }),
        version.clone().prop_map(|version| PublicEvent::PublicVersionRemoved { version }),
        (version.clone(), vec("MAL-[12]", 1..3)).prop_map(|(version, advisories)| {
            PublicEvent::PublicVersionReported { version, advisories, rule: None }
        }),
        version.prop_map(|version| PublicEvent::PublicVersionRestored { version }),
    ]
}

/// Returns the sequence of the event, which is also its time.
fn add(database: &Database, id: &PublicId, event: &PublicEvent) -> u64 {
    let mut head = database.head().expect("reads");
    let encoded = encode_append(&Append {
        read: Vec::new(),
        events: vec![event.clone().in_stream(id)],
        time_ms: head.sequence + 1,
        actor: Actor::default(),
        request: RequestId::default(),
        feature_level: 14,
    });
    let mut staged = StagedWrites::new(database);
    append(&mut staged, &mut head, decode_append(encoded).expect("decodes")).expect("appends");
    staged.write().expect("writes");
    head.sequence
}

fn all_files(database: &Database) -> Vec<(PublicId, PublicFile)> {
    let mut all: Vec<(PublicId, PublicFile)> = Vec::new();
    loop {
        let after = all.last().map(|(id, file)| (id, file.name.as_str()));
        let page = public_queries::files(database, after, 2).expect("reads");
        if page.is_empty() {
            return all;
        }
        all.extend(page);
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(16))]

    #[test]
    fn rows_of_public_packages_match_their_events(events in vec((select(&PACKAGES[..]), event()), 1..60)) {
        let directory = tempfile::tempdir().expect("a directory");
        let database = Database::open(directory.path()).expect("opens");
        let mut folded: BTreeMap<PublicId, PublicPackage> = BTreeMap::new();
        for (name, event) in events {
            let id = PublicId::parse_stored(name).expect("an ID");
            let sequence = add(&database, &id, &event);
            let expected = folded.entry(id.clone()).or_default();
            expected.fold(&event, sequence);
            let read = public_queries::package(&database, &id)?;
            prop_assert_eq!(&*read.state, &StreamState::Public(expected.clone()));
            prop_assert_eq!([read.sequence, public_queries::sequence(&database, &id)?], [sequence; 2]);
            for name in VERSIONS {
                let file = public_queries::file(&database, &id, name)?;
                prop_assert_eq!(file.as_ref(), expected.files.get(name));
                prop_assert_eq!(public_queries::is_removed(&database, &id, name)?, expected.removed.contains(name));
            }
        }
        prop_assert_eq!(public_queries::packages(&database)?.len(), folded.len());

        let mut files = all_files(&database);
        files.sort_by(|one, other| (&one.0, &one.1.name).cmp(&(&other.0, &other.1.name)));
        let expected = folded.iter().flat_map(|(id, it)| it.files.values().map(|file| (id.clone(), file.clone())));
        prop_assert_eq!(&files, &expected.collect::<Vec<_>>());
        let mut objects: Vec<ObjectId> = files.iter().filter_map(|(_, file)| file.object).collect();
        objects.sort_unstable();
        objects.dedup();
        prop_assert_eq!(named_objects(&database)?, Some(objects));
    }
}
