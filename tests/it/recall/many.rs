//! A recall examines all releases, and the command line gets all of them. The history comes from a backup, because uploads would take minutes.

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;

use cratekeeper_domain::{
    AccountEvent, Actor, Checksum, ContentDigest, Event, ImageEvent, ImageManifest,
    InstallationEvent, Login, ManifestType, NEWEST_LEVEL, ObjectId, PackageEvent, PackageFile,
    PackageId, RequestId, Role, Scope, StreamId, TokenId, TokenText, Upload,
};
use cratekeeper_tests::Setup;
use cratekeeper_wire::backup::{MANIFEST, Manifest, SegmentBuilder};
use cratekeeper_wire::{Append, CHAIN_START, decode_append, encode_append, record_bytes};
use serde_json::Value;
use time::OffsetDateTime;

use super::withdrawal::succeeds;
use super::{listed, recall};

const ARTIFACTS: usize = 170;
const VERSIONS: usize = 100;
const FILES: [&str; 3] = ["jar", "pom", "module"];

type Events = Vec<(StreamId, Event)>;

fn founding(token: &str) -> Events {
    let admin = Login::parse("admin").expect("a login");
    let founded = InstallationEvent::ClusterFounded {
        cluster: "many".to_owned(),
        history: "generated".to_owned(),
    };
    let raised = InstallationEvent::FeatureLevelRaised { level: NEWEST_LEVEL };
    let created =
        AccountEvent::AccountCreated { login: admin.clone(), name: None, role: Role::Admin };
    let issued = AccountEvent::TokenIssued {
        token: TokenId::from_random([7; 8]),
        name: "founding".to_owned(),
        hash: TokenText::parse(token).expect("a token").hash(),
        scopes: Scope::OF_ADMINISTRATORS.to_vec(),
        crates: Vec::new(),
        expires_at_ms: None,
    };
    vec![
        founded.in_stream(),
        raised.in_stream(),
        created.in_stream(&admin),
        issued.in_stream(&admin),
    ]
}

/// The digests of the manifest and of its parts repeat one byte.
fn image(id: &str, manifest: u8, parts: &[u8]) -> Events {
    let (package, digest) =
        (PackageId::parse(id).expect("an ID"), |byte: &u8| ContentDigest::Sha256([*byte; 32]));
    let blobs = parts.iter().map(|part| ImageEvent::BlobAdded {
        digest: digest(part),
        bytes: 1,
        object: ObjectId([*part; 16]),
    });
    let pushed = ImageEvent::ManifestPushed {
        manifest: Box::new(ImageManifest {
            digest: digest(&manifest),
            bytes: 1,
            object: ObjectId([manifest; 16]),
            media_type: ManifestType::OciManifest,
            artifact_type: None,
            subject: None,
            parts: parts.iter().map(digest).collect(),
            index_blobs: [].into(),
        }),
    };
    let name = package.image().expect("an image");
    let mut events = vec![PackageEvent::PackageCreated.in_stream(&package)];
    events.extend(blobs.chain([pushed]).map(|it| it.in_stream(&name)));
    events
}

fn artifact(number: usize) -> Events {
    let id = PackageId::parse(&format!("maven:com.acme:kit{number}")).expect("an ID");
    let mut events = vec![PackageEvent::PackageCreated.in_stream(&id)];
    for (version, ending) in (0..VERSIONS).flat_map(|version| FILES.map(|it| (version, it))) {
        let upload = Box::new(Upload {
            version: format!("1.{version}"),
            files: vec![PackageFile {
                name: format!("kit{number}-1.{version}.{ending}"),
                checksum: Checksum([1; 32]),
                bytes: 1,
                hashes: None,
                object: None,
            }],
            description: String::new(),
            facts: Vec::new(),
            build: String::new(),
            imported: [].into(),
        });
        events.push(PackageEvent::FilesPublished { upload }.in_stream(&id));
    }
    events
}

fn write_backup(directory: &Path, changes: impl Iterator<Item = Events>) {
    let (mut segment, mut positions) = (SegmentBuilder::new(0, CHAIN_START), BTreeMap::new());
    let now = OffsetDateTime::now_utc();
    for events in changes {
        let encoded = encode_append(&Append {
            read: Vec::new(),
            events,
            time_ms: u64::try_from(now.unix_timestamp()).expect("a time after 1970") * 1000,
            actor: Actor::default(),
            request: RequestId::default(),
            feature_level: NEWEST_LEVEL,
        });
        let append = decode_append(encoded).expect("it was just encoded");
        for event in &append.events {
            let position = positions.entry(event.stream.clone()).or_insert(0);
            *position += 1;
            let record = record_bytes(segment.last() + 1, *position, &append, event);
            segment.push(&record).expect("the record fits");
        }
    }

    let (entry, file) = segment.finish().expect("a segment");
    fs::create_dir_all(directory.join("segments")).expect("it is writable");
    fs::write(directory.join(&entry.file), file).expect("it is writable");
    let mut manifest = Manifest::empty(env!("CARGO_PKG_VERSION"), now);
    manifest.push(entry);
    fs::write(directory.join(MANIFEST), manifest.encode()).expect("it is writable");
}

#[tokio::test(flavor = "multi_thread")]
async fn no_release_is_missed_behind_51_000_newer_uploads() {
    let setup = Setup::nodes(1).set("packages.formats", vec!["image", "maven"]);
    let starting = setup.start_with(|cluster| {
        let first = [
            founding(&cluster.admin_token),
            image("image:shop/base", 10, &[1, 2]),
            image("image:shop/api", 11, &[1, 3, 4]),
        ];
        let backup = cluster.scratch.path().join("backup");
        let changes = first.into_iter().chain((0..ARTIFACTS).map(artifact));
        write_backup(&backup, changes);
        cluster.nodes[0].set("cluster.restore_from", backup.display().to_string());
    });
    let cluster = starting.await;
    let sizes = |answer: &Value| {
        ["releases", "unknown"].map(|list| {
            let more = answer[format!("more_{list}")].as_u64().unwrap();
            (listed(answer, list).len(), more)
        })
    };

    let short = recall(&cluster.admin(), "image:shop/base&releases_max=1").await;
    assert_eq!(sizes(&short), [(1, 1), (5_000, 12_000)]);
    assert_eq!(short["releases"][0]["reason"], "built_on");

    let oldest = "--only maven:com.acme:kit0@1.0 --only image:shop/api";
    let arguments = format!(
        "image:shop/base --json --yank --block --include-unknown --yes --reason SEC-77 {oldest}"
    );
    let all: Value = serde_json::from_str(&succeeds(&cluster, &arguments).await).unwrap();
    assert_eq!(sizes(&all), [(2, 0), (17_000, 0)]);
    for summary in [&short, &all].map(|answer| answer["summary"].to_string()) {
        let counts = "2 releases are affected. For 17,000 releases, it is not known.";
        assert!(summary.contains(counts), "{summary}");
    }
    let reports = all["withdrawal"]["releases"].as_array().unwrap();
    let outcomes = Vec::from_iter(reports.iter().map(|it| &it["outcome"]));
    assert_eq!(outcomes, ["changed"; 2]);
}
