//! The age of a version comes from its place in the checksum database, which neither its author nor a proxy can choose.

use cratekeeper_tests::lab::HOUR;
use cratekeeper_tests::{BEFORE_FALLBACK, Cluster, GoUpstream, mirroring_go, wait_until_within};

use super::Office;

const KIT: &str = "example.net/kit";
const COMMIT: &str = "v0.0.0-20200101000000-abcdef123456";

/// Everything that the upstream has by then is old.
async fn let_mirror_begin(cluster: &Cluster, upstream: &GoUpstream) {
    upstream.publish("example.net/first", "v1.0.0", &[]);
    // The mirror may have begun before, and then refuses this version.
    let path = "/go/example.net/first/@v/v1.0.0.info";
    let status = cluster.admin().get(path).await.status;
    assert!([200, 403].contains(&status), "{status}");
}

pub(crate) async fn forged_numbers_are_refused(cluster: &Cluster, upstream: &GoUpstream) {
    let_mirror_begin(cluster, upstream).await;
    upstream.publish("example.net/forged", "v1.0.0", &[]);
    let path = "/sumdb/sum.example.net/lookup/example.net/forged@v1.0.0";
    let answer = upstream.files.read(path).expect("a record");
    let text = String::from_utf8_lossy(&answer);
    let (_, rest) = text.split_once('\n').expect("a number");
    upstream.files.write_document(path, format!("5\n{rest}"));
    let admin = cluster.admin();
    let refused = admin.get("/go/example.net/forged/@v/v1.0.0.zip").await;
    assert_eq!(refused.status, 502, "a forged number counts");
}

#[tokio::test(flavor = "multi_thread")]
async fn forged_dates_make_no_module_older() {
    let upstream = GoUpstream::start().await;
    upstream.publish(KIT, "v1.0.0", &[]);
    let mut cluster = mirroring_go(1, &upstream).with_clocks().start().await;
    forged_numbers_are_refused(&cluster, &upstream).await;
    let Some(office) = Office::open(&cluster, &upstream).await else {
        return;
    };
    // All of them claim to be from 2020, and no list was requested before.
    for version in ["v1.1.0", "v1.2.0", COMMIT] {
        upstream.publish(KIT, version, &[]);
    }
    upstream.point(KIT, "@v/main.info", COMMIT);
    let user = office.user("alice", &[KIT]);
    let chosen = user.ok("cd app; go mod tidy; go list -m all").await;
    assert!(chosen.stdout.contains("kit v1.0.0"), "{}", chosen.stdout);
    let admin = cluster.admin();
    let latest = admin.get("/go/example.net/kit/@latest").await;
    assert_eq!(latest.json()["Version"], "v1.0.0");
    for version in ["v1.2.0", "main"] {
        let parts = ["403", "a day old", "cratekeeper policy allow go/example.net/kit@"];
        let get = format!("cd app; go get {KIT}@{version}");
        user.refused(&get, &parts).await;
    }

    // A leader notes the size of the database at its start if that is due, so a version is old a day later without any request.
    upstream.publish(KIT, "v1.0.1", &[]);
    cluster.jump(2 * HOUR);
    let sizes = || upstream.files.count(|path| path.ends_with(".net/latest"));
    let before = sizes();
    cluster.nodes[0].kill();
    cluster.nodes[0].start_and_wait().await;
    wait_until_within("the leader notes the size", BEFORE_FALLBACK, async || {
        let latest = admin.get("/go/sumdb/sum.example.net/latest").await;
        let current = upstream.files.read("/sumdb/sum.example.net/latest");
        sizes() > before && current.is_some_and(|it| it == latest.text())
    })
    .await;
    cluster.jump(27 * HOUR);
    user.ok(&format!("cd app; go get {KIT}@v1.0.1 && go get {KIT}@v1.2.0")).await;
}
