//! Bundles that are corrupt or do not fit the closed registry, and the rules of that registry.

use std::fs;
use std::time::Duration;

use bytes::Bytes;
use cratekeeper_tests::{
    Cluster, NpmPackage, NpmUpstream, OsvDatabase, OsvReport, ago, digest_of, files_beginning_with,
    mirroring_npm, npm_tarball_path, serving_npm,
};
use reqwest::Method;
use serde_json::json;

use super::{Bundle, assert_refused, export, import, offline};

const TEN_DAYS: Duration = Duration::from_secs(10 * 24 * 60 * 60);

#[tokio::test(flavor = "multi_thread")]
async fn the_names_and_rules_of_a_closed_registry_win() {
    let (upstream, osv) = (NpmUpstream::start().await, OsvDatabase::start().await);
    let [plain, young, taken, weak, banned] =
        ["plain", "young", "taken", "weak", "banned"].map(|name| NpmPackage::new(name, "1.0.0"));
    osv.add(OsvReport::vulnerability("GHSA-1", "weak", "2.0.0", "HIGH"));
    let setup = mirroring_npm(1, &upstream).set("policy.osv", osv.url());
    let open = setup.start().await;
    upstream.add_published(&young, &ago(TEN_DAYS));
    let tarballs = [&plain, &taken, &weak, &banned].map(|package| upstream.add(package));
    for package in [&plain, &young, &taken, &weak, &banned] {
        open.use_version(package).await;
    }
    let ban = json!([{"name": "banned", "deny": {"package": "npm:banned"}}]);
    open.admin().set_rules(ban).await;
    let bundle = export(&open, "bundle.tar", 0).await;
    assert_eq!(bundle.files, 4, "a denied version is exported");

    let settings = offline(upstream.settings());
    let setup = serving_npm(1).set("upstream.public", settings.clone());
    let mut closed = setup.start().await;
    let noted = import(&closed, &bundle, &[]).await;
    let advice = "rename `[upstream.public]` to `[upstream.npm]`";
    assert!(noted.contains(advice), "{noted}");
    let quiet = import(&closed, &bundle, &["--without", "npm"]).await;
    assert!(!quiet.contains("left out"), "{quiet}");
    closed.nodes[0].kill();
    closed.nodes[0].unset("upstream.public");
    closed.nodes[0].set("upstream.npm", settings);
    closed.nodes[0].start_and_wait().await;
    let next = export(&open, "next.tar", bundle.until).await;
    assert_refused(&closed, &next.path, "upstream export --after 0").await;
    corrupt_copies_change_nothing(&closed, &bundle, &tarballs[0]).await;

    let admin = closed.admin();
    let own = NpmPackage::new("taken", "0.1.0");
    admin.publish(&own).await.expect_ok("an own package");
    let printed = import(&closed, &bundle, &[]).await;
    assert!(printed.contains("npm/taken: its name is private"), "{printed}");
    assert!(printed.contains("new files: 3"), "{printed}");
    let rules = json!([
        {"name": "a month old", "deny": {"younger_than": "30d"}},
        {"name": "severe", "deny": {"severity": "high"}},
    ]);
    admin.set_rules(rules).await;
    for (package, status, reason) in
        [(&young, 403, "a month old"), (&weak, 403, "severe"), (&taken, 404, "")]
    {
        let answer = admin.get(&npm_tarball_path(package)).await;
        assert_eq!(answer.status, status, "{}", package.name);
        assert!(answer.text().contains(reason), "{}", answer.text());
    }

    for copy in files_beginning_with(&closed.store(), &tarballs[0]) {
        fs::remove_file(copy).expect("the test's directory is writable");
    }
    let repaired = import(&closed, &bundle, &[]).await;
    assert!(repaired.contains("new files: 1"), "{repaired}");
    assert_eq!(admin.get(&npm_tarball_path(&plain)).await.body, tarballs[0]);
    wrong_bodies_are_not_stored(&closed).await;
}

async fn corrupt_copies_change_nothing(closed: &Cluster, bundle: &Bundle, tarball: &[u8]) {
    let intact = fs::read(&bundle.path).expect("a bundle");
    let found = intact.windows(tarball.len()).position(|it| it == tarball);
    let place = found.expect("the bundle has the tarball");
    let mut changed = intact.clone();
    changed[place] ^= 1;
    let path = format!("{}.corrupt", bundle.path);
    for bytes in [&intact[..place], &changed] {
        fs::write(&path, bytes).expect("the test's directory is writable");
        assert_refused(closed, &path, "incomplete or was changed").await;
    }
}

async fn wrong_bodies_are_not_stored(closed: &Cluster) {
    let admin = closed.admin();
    // A timer reports the imported advisory, within a second or after five minutes.
    let changes = async || {
        let mut events = admin.history().await;
        events.retain(|event| event["type"] != "public_version_reported");
        events.len()
    };
    let before = changes().await;
    let right = digest_of(b"right").replace(':', "=");
    let file = "file?file=new-1.0.0.tgz&version=1.0.0&bytes=5";
    for (part, name, body, status) in [
        (file, "new", "wrong", 400),
        (file, "new", "right, but longer", 400),
        (file, "taken", "right", 404),
        ("document?exported_ms=1", "new", "right", 400),
        ("record?", "advisories", "right", 400),
    ] {
        let path = format!("/api/v1/upstreams/npm/bundle/{part}&name={name}&{right}");
        let answer = admin.send(Method::PUT, &path, Some(Bytes::from(body)));
        assert_eq!(answer.await.status, status, "{path}: {body}");
    }
    assert_eq!(changes().await, before);
}
