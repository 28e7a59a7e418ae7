//! A restored air-gapped registry refuses the malware that it refused before, even if its backup has no advisories.

use std::fs;

use cratekeeper_tests::Lists::Npm;
use cratekeeper_tests::{
    Cluster, GoUpstream, NpmPackage, NpmUpstream, OsvDatabase, OsvReport, Setup, mirroring_npm,
    wait_until,
};

use super::{closed_npm, export, import, offline};

/// The first two will be reported as malware, and the third as vulnerable.
const FILES: [&str; 3] =
    ["/npm/kit/-/kit-1.0.0.tgz", "/go/example.net/kit/@v/v1.0.0.zip", "/npm/kit/-/kit-1.1.0.tgz"];

pub(crate) fn place(cluster: &Cluster) -> String {
    cluster.scratch.path().join("backup").display().to_string()
}

pub(crate) async fn back_up(cluster: &Cluster) {
    cluster.faulty_cli("backup create --to").arg(place(cluster)).ok().await;
}

/// Restores that backup on an empty machine, and returns what the command has printed.
pub(crate) async fn restore(cluster: &mut Cluster) -> String {
    let backup = place(cluster);
    cluster.nodes[0].kill();
    let printed = cluster.lose_and_restore(&backup).await;
    cluster.nodes[0].start_and_wait().await;
    printed
}

#[tokio::test(flavor = "multi_thread")]
async fn a_restore_never_frees_reported_malware() {
    Box::pin(malware_stays_denied(async |setup: Setup| setup.start().await)).await;
}

pub(crate) async fn malware_stays_denied(start_closed: impl AsyncFnOnce(Setup) -> Cluster) {
    let (npm, go, osv) =
        tokio::join!(NpmUpstream::start(), GoUpstream::start(), OsvDatabase::start());
    npm.add(&NpmPackage::new("kit", "1.0.0"));
    npm.add(&NpmPackage::new("kit", "1.1.0"));
    go.publish("example.net/kit", "v1.0.0", &[]);
    let online = mirroring_npm(1, &npm).set("upstream.go", go.settings());
    let (mut open, mut closed) = tokio::join!(
        online.set("policy.osv", osv.url()).start(),
        start_closed(closed_npm(1, &npm).set("upstream.go", offline(go.settings()))),
    );

    wait_until("first downloads", async || statuses(&open).await == [200; 3]).await;
    open.admin().recorded("public_file_used", 3).await;
    let first = export(&open, "first.tar", 0).await;
    import(&closed, &first, &[]).await;
    back_up(&closed).await;

    let malware = OsvReport::malware("MAL-2026-1", "kit", &["1.0.0"]);
    osv.add(malware.clone());
    osv.add(OsvReport::vulnerability("GHSA-1", "kit", "2.0.0", "HIGH"));
    // Only its weakness shows that this one is about malware.
    let other = OsvReport::malware("GHSA-2", "example.net/kit", &[]).in_ecosystem("Go");
    osv.add(other.field("database_specific", serde_json::json!({"cwe_ids": ["CWE-506"]})));
    carry_advisories(&mut open, &closed, [403, 403, 200]).await;
    closed.admin().recorded("public_version_reported", 3).await;
    back_up(&closed).await;

    let whole = restore(&mut closed).await;
    assert_eq!(statuses(&closed).await, [403, 403, 200]);
    assert!(!whole.contains("warning"), "the backup is incomplete: {whole}");
    assert_eq!(Npm.versions(&Npm.list(&closed.admin(), "kit").await), ["1.1.0"]);
    let (backup, store) = (place(&closed), "tarballs/public/advisories");
    let [theirs, ours] = [&open, &closed].map(|it| fs::read(it.scratch.path().join(store)).ok());
    assert!(theirs == ours, "the backup has old advisories");

    fs::write(format!("{backup}/metadata/advisories"), [0; 64]).expect("it is writable");
    let corrupt = closed.cli("backup verify").arg(&backup).fails().await;
    assert!(corrupt.contains("metadata/advisories"), "{corrupt}");

    // Now it is like a backup of release 0.4.0.
    fs::remove_dir_all(format!("{backup}/metadata")).expect("it is writable");
    let partial = restore(&mut closed).await;
    assert!(partial.contains("import a bundle"), "{partial}");
    assert_eq!(statuses(&closed).await, [403, 403, 200], "malware is served");
    import(&closed, &first, &[]).await;
    assert_eq!(statuses(&closed).await, [403, 403, 200], "with an old list");

    osv.add(malware.field("withdrawn", "2026-01-01T00:00:00Z"));
    carry_advisories(&mut open, &closed, [200, 403, 200]).await;
}

async fn statuses(cluster: &Cluster) -> Vec<u16> {
    let admin = cluster.admin();
    futures::future::join_all(FILES.map(async |path| admin.get(path).await.status)).await
}

async fn carry_advisories(open: &mut Cluster, closed: &Cluster, expected: [u16; 3]) {
    // A node reads them immediately after its start.
    open.nodes[0].kill();
    open.nodes[0].start_and_wait().await;
    wait_until("new advisories", async || statuses(open).await == expected).await;

    import(closed, &export(open, "later.tar", 0).await, &[]).await;
    assert_eq!(statuses(closed).await, expected);
}
