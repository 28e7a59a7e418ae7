//! The rows of the state store keep their bytes from release to release. A row that an older release wrote must read the same.

use cratekeeper_wire::pb::event::{PackageFile, StoredArchive, StoredDocs};
use cratekeeper_wire::pb::peer::{LogId, SnapshotFile, SnapshotManifest, StoredMembership};
use cratekeeper_wire::pb::state::{
    CrateRow, DistTag, Head, ImageBlobRow, ImageManifestRow, ImageRetiredRow, ImageTagOrderRow,
    ImageTagRow, KeepRow, PackageFileRow, PackageReleaseRow, PackageRow, PackageVersionRow,
    RetirementRow, SnapshotBuild, TokenRow, VersionRow,
};
use prost::Message;

/// One row per line: its name, then its bytes in hex.
const FROZEN: &str = include_str!("../fixtures/rows.hex");

fn check<M: Message + Default + PartialEq + std::fmt::Debug>(name: &str, message: &M) {
    let bytes = message.encode_to_vec();
    let line = format!("{name} {}", hex::encode(&bytes));
    assert!(FROZEN.lines().any(|frozen| frozen == line), "not frozen: {line}");
    assert_eq!(M::decode(bytes.as_slice()).expect("decodes"), *message);
}

#[test]
fn the_encoding_of_rows_never_changes() {
    check("head", &Head { sequence: 300, chain: vec![7; 32].into(), time_ms: 1_795_262_400_000 });
    check(
        "crate",
        &CrateRow {
            name: "Foo-Bar".to_owned(),
            created_at_ms: 1_795_262_400_000,
            updated_at_ms: 1_795_262_400_001,
            file_position: 5,
            file_leaf: vec![9; 32].into(),
            lines: 2,
        },
    );
    let version = VersionRow {
        version: "1.2.3+meta".to_owned(),
        checksum: vec![1; 32].into(),
        tarball_bytes: 10_240,
        yanked: true,
        removed: true,
        published_at_ms: 1_795_262_400_000,
        published_by: "alice".to_owned(),
        sequence: 300,
        published_in: String::new(),
        docs: None,
    };
    check("version", &version);
    let version = VersionRow { published_in: "0123456789abcdef".to_owned(), ..version };
    check("version-of-a-session", &version);
    let archive = |byte, bytes| StoredArchive {
        checksum: vec![byte; 32].into(),
        bytes,
        ..Default::default()
    };
    let docs = StoredDocs {
        library: "foo_bar".to_owned(),
        pages: Some(archive(2, 12_345)),
        static_files: Some(archive(3, 1_600_000)),
    };
    let documented = VersionRow { docs: Some(docs), ..version };
    check("version-with-documentation", &documented);
    let token = TokenRow {
        login: "alice".to_owned(),
        token: "0123456789abcdef".to_owned(),
        session: String::new(),
    };
    check("token", &token);
    let session = TokenRow { login: token.login, token: String::new(), session: token.token };
    check("session", &session);
    check("log_id", &LogId { term: 3, leader: 2, index: 71 });
}

#[test]
fn the_encoding_of_rows_about_packages_never_changes() {
    check(
        "package-version",
        &PackageVersionRow {
            sequence: 300,
            hidden: true,
            description: "Buttons".to_owned(),
            published_at_ms: None,
            hidden_if_restored: None,
        },
    );
}

#[test]
fn the_encoding_of_rows_about_images_never_changes() {
    let tag = ImageTagRow {
        digest: vec![1; 32].into(),
        set_at_ms: 1_795_262_400_000,
        set_by: "alice".to_owned(),
        set_in: String::new(),
        removed: true,
    };
    check("image-tag", &tag);
    let tag = ImageTagRow {
        digest: vec![1; 64].into(),
        set_in: "0123456789abcdef".to_owned(),
        removed: false,
        ..tag
    };
    check("image-tag-of-a-session", &tag);
    let order = ImageTagOrderRow { older: "1.4.0".to_owned(), newer: "latest".to_owned() };
    check("image-tag-order", &order);
    let manifest = ImageManifestRow {
        object: vec![2; 16].into(),
        sequence: 300,
        indexes: 3,
        restored_at_ms: None,
    };
    check("image-manifest", &manifest);
    let blob = ImageBlobRow {
        object: vec![3; 16].into(),
        bytes: 10_240,
        manifests: 2,
        unused_since_ms: 1_795_262_400_000,
    };
    check("image-blob", &blob);
}

#[test]
fn the_encoding_of_rows_of_packages_never_changes() {
    let latest = DistTag { name: "latest".to_owned(), version: "1.0.0".to_owned() };
    let package = PackageRow {
        created_at_ms: 1_795_262_400_000,
        position: 7,
        sequence: 300,
        owners: vec!["alice".to_owned(), "team:platform".to_owned()],
        only_jobs_publish: true,
        tags: vec![latest],
        versions: 3,
        available_versions: 2,
        facts_bytes: 4096,
    };
    check("package", &package);
    let build = "20261121.120000-1";
    let release = PackageReleaseRow {
        mark: 2,
        message: "leaks sockets".to_owned(),
        facts_bytes: 512,
        builds: vec![SnapshotBuild { name: build.to_owned(), uploads: vec![300, 301] }],
        ..PackageReleaseRow::default()
    };
    check("package-release", &release);
    let jar = PackageFile {
        name: "kit-1.0.jar".to_owned(),
        checksum: vec![1; 32].into(),
        bytes: 10_240,
        hashes: None,
        object: vec![2; 16].into(),
    };
    let file = PackageFileRow {
        file: Some(jar),
        published_at_ms: 1_795_262_400_000,
        published_by: "alice".to_owned(),
        sequence: 300,
        build: build.to_owned(),
        ..PackageFileRow::default()
    };
    check("package-file", &file);
}

#[test]
fn the_encoding_of_rows_of_retention_never_changes() {
    let retirement = RetirementRow {
        rule: "old".to_owned(),
        retired_at_ms: 1_000,
        restorable_until_ms: 2_000,
        mark: 2,
        message: "leaks".to_owned(),
    };
    let release = PackageReleaseRow {
        retirement: Some(retirement.clone()),
        expired: Some(retirement.clone()),
        restored_at_ms: Some(500),
        ..PackageReleaseRow::default()
    };
    check("package-release-retired", &release);
    let manifest = ImageRetiredRow {
        object: vec![2; 16].into(),
        sequence: 300,
        retirement: Some(retirement),
        tags: vec!["git-1".to_owned()],
        missing: vec![vec![1; 32].into()],
    };
    check("image-retired", &manifest);
    let keep =
        KeepRow { reason: "in use".to_owned(), kept_at_ms: 1_000, kept_by: "alice".to_owned() };
    check("package-keep", &keep);
}

#[test]
fn the_encoding_of_snapshot_manifests_never_changes() {
    let file = SnapshotFile {
        name: "000012.sst".to_owned(),
        size: 4096,
        sha256: vec![2; 32].into(),
        ..SnapshotFile::default()
    };
    check("manifest", &manifest_of(file.clone()));
    let faster = SnapshotFile { blake3: vec![3; 32].into(), ..file };
    check("manifest-with-blake3", &manifest_of(faster));
}

fn manifest_of(file: SnapshotFile) -> SnapshotManifest {
    SnapshotManifest {
        cluster: "of-tests".to_owned(),
        last_log_id: Some(LogId { term: 3, leader: 2, index: 71 }),
        membership: Some(StoredMembership::default()),
        sequence: 300,
        chain: vec![7; 32].into(),
        state_format: 1,
        min_reader_format: 1,
        rocksdb: "11.8.1".to_owned(),
        files: vec![file],
    }
}
