//! Everything that is encoded must decode to the same value.

mod samples;

use std::collections::BTreeMap;

use cratekeeper_domain::{
    Checksum, Command, ContentDigest, CrateCommand, CrateEvent, Dependency, DependencyKind, Event,
    ImageManifest, ImportedVersion, ManifestType, Owner, Publish, Rejection, RejectionKind,
    VersionFacts,
};
use cratekeeper_wire::{
    EventKind, Wire, decode_command, decode_event, decode_rejection, encode_command, encode_event,
    encode_rejection, pb,
};
use proptest::collection::{btree_map, vec};
use proptest::option;
use proptest::prelude::*;
use samples::image::manifest;
use samples::{krate, version};

fn texts() -> impl Strategy<Value = Vec<String>> {
    vec(".{0,8}", 0..4)
}

fn any_dependency() -> impl Strategy<Value = Dependency> {
    let kind = prop::sample::select(vec![
        DependencyKind::Normal,
        DependencyKind::Build,
        DependencyKind::Dev,
    ]);
    let names = (".{0,8}", ".{0,8}", texts(), kind);
    let flags = any::<(bool, bool, bool, Option<bool>)>();
    let optional = (
        option::of(".{0,8}"),
        option::of(".{0,8}"),
        option::of(".{0,8}"),
        option::of(texts()),
        option::of(".{0,8}"),
    );
    (names, flags, optional).prop_map(|(names, flags, optional)| Dependency {
        name: names.0,
        req: names.1,
        features: names.2,
        kind: names.3,
        optional: flags.0,
        default_features: flags.1,
        lib: flags.2,
        public: flags.3,
        target: optional.0,
        registry: optional.1,
        package: optional.2,
        artifact: optional.3,
        bindep_target: optional.4,
    })
}

fn any_facts() -> impl Strategy<Value = VersionFacts> {
    let name = "[A-Za-z][A-Za-z0-9_-]{0,20}";
    let numbers = any::<(u64, u64, u64)>();
    let lists = (vec(any_dependency(), 0..4), btree_map(".{0,8}", texts(), 0..4), texts(), texts());
    (name, numbers, lists, vec(option::of(".{0,8}"), 8)).prop_map(
        |(name, (major, minor, patch), lists, mut optional): (
            _,
            _,
            (_, BTreeMap<_, _>, _, _),
            Vec<_>,
        )| {
            let mut next = || optional.pop().flatten();
            VersionFacts {
                name: krate(&name),
                version: version(&format!("{major}.{minor}.{patch}-rc.1+build")),
                dependencies: lists.0,
                features: lists.1,
                keywords: lists.2,
                categories: lists.3,
                links: next(),
                rust_version: next(),
                description: next(),
                homepage: next(),
                documentation: next(),
                repository: next(),
                license: next(),
                license_file: next(),
            }
        },
    )
}

proptest! {
    #[test]
    fn published_versions_survive_encoding(
        facts in any_facts(),
        checksum: [u8; 32],
        tarball_bytes: u64,
        published_at_ms: Option<u64>,
    ) {
        let checksum = Checksum(checksum);
        let event = Event::from(CrateEvent::VersionPublished {
            facts: Box::new(facts.clone()),
            checksum,
            tarball_bytes,
            published_at_ms,
        });
        let encoded = encode_event(&event);
        let decoded = decode_event(encoded.kind, encoded.schema, &encoded.payload).expect("decodes");
        prop_assert_eq!(decoded, event);
        let imported = published_at_ms.map(|published_at_ms| ImportedVersion {
            published_at_ms,
            owners: vec![Owner::parse("team:platform").expect("an owner")],
        });
        let publish = Publish { facts, checksum, tarball_bytes, imported };
        let both = Command::PublishAll(vec![publish.clone(), publish.clone()]);
        let one = Command::from(CrateCommand::Publish(Box::new(publish)));
        for command in [one, both] {
            let decoded = decode_command(&encode_command(&command)).expect("decodes");
            prop_assert_eq!(decoded, command);
        }
    }

    #[test]
    fn decoding_stored_data_never_panics(bytes in vec(any::<u8>(), 0..64), kind in 0..EventKind::ALL.len()) {
        let (kind, _) = samples::events().swap_remove(kind);
        let _ = decode_event(kind, 1, &bytes);
        let _ = decode_command(&bytes);
        let _ = cratekeeper_wire::decode_record(&bytes);
        let _ = cratekeeper_wire::decode_append(bytes.into());
    }
}

#[test]
fn every_type_of_manifest_survives_encoding() {
    for media_type in ManifestType::ALL {
        let manifest = ImageManifest {
            media_type,
            artifact_type: None,
            subject: None,
            index_blobs: [ContentDigest::Sha256([3; 32])].into(),
            ..manifest()
        };
        let encoded: pb::event::ImageManifest = manifest.to_wire();
        let decoded = ImageManifest::from_wire(encoded, "manifest");
        assert_eq!(decoded.expect("decodes"), manifest);
    }
}

#[test]
fn every_rejection_survives_encoding() {
    for kind in [
        RejectionKind::Invalid,
        RejectionKind::TooLarge,
        RejectionKind::Unauthenticated,
        RejectionKind::Forbidden,
        RejectionKind::Missing,
        RejectionKind::Conflict,
        RejectionKind::Outdated,
        RejectionKind::NotYet,
    ] {
        let rejection = Rejection::new(kind, "a sentence");
        let decoded = decode_rejection(encode_rejection(&rejection)).expect("decodes");
        assert_eq!(decoded, rejection);
    }
}
