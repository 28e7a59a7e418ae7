//! Neither the upstream nor its checksum database sees the path of one of our modules, or a path above it.

use cratekeeper_tests::{Client, Cluster, GoUpstream, TestPackage, mirroring_go};
use serde_json::json;

use super::{DATABASE, Office};

async fn publish(admin: &Client, module: &str) {
    let package = TestPackage::new(&format!("go:{module}"), "1.0.0");
    admin.publish(&package.file("lib/lib.go", "package lib\n")).await.expect_status(201);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_cached_go_name_becomes_private_immediately() {
    let upstream = GoUpstream::start().await;
    let cluster = mirroring_go(1, &upstream).start().await;
    cached_names_become_private(&cluster, &upstream).await;
}

pub(crate) async fn cached_names_become_private(cluster: &Cluster, upstream: &GoUpstream) {
    for name in ["published", "claimed", "listed"] {
        upstream.publish(&format!("example.net/{name}"), "v0.9.0", &[]);
    }
    let admin = cluster.admin();
    admin.set_rules(json!([])).await;
    // A download would count as a use, after which a publish needs a claim.
    admin.get("/go/example.net/published/@v/v0.9.0.info").await.expect_status(200);
    publish(&admin, "example.net/published").await;
    let ours = admin.get("/go/example.net/published/@v/v1.0.0.info").await;
    assert_eq!(ours.status, 200, "public after a publish");

    // Without rules, a file in use needs no document, so only the cache decides.
    let status = async |name: &str| {
        let path = format!("/go/example.net/{name}/@v/v0.9.0.mod");
        admin.get(&path).await.status
    };
    assert_eq!(status("claimed").await, 200);
    admin.recorded("public_file_used", 1).await;
    let claim = ["namespace", "claim", "go:example.net/claimed"];
    cluster.cli(&claim).ok().await;
    assert_eq!(status("claimed").await, 404, "public after a claim");

    assert_eq!(status("listed").await, 200);
    admin.recorded("public_file_used", 2).await;
    let policy = "private_names = [\"go:example.net/listed\"]\nrule = []\n";
    cluster.apply_policy(policy, &[]).await;
    assert_eq!(status("listed").await, 404, "public despite the policy");
}

#[tokio::test(flavor = "multi_thread")]
async fn no_private_go_path_reaches_the_upstream() {
    let upstream = GoUpstream::start().await;
    upstream.publish("example.net/pad", "v1.0.0", &[]);
    upstream.publish("example.com/acme/kit", "v1.9.0", &[]);
    let cluster = mirroring_go(1, &upstream).start().await;
    let admin = cluster.admin();
    // No namespace contains the second one.
    let ours = ["example.com/acme/kit", "example.org/secret/tool"];
    for module in ours {
        publish(&admin, module).await;
    }
    for module in [
        "example.com/acme/kit/lib",
        "example.com/acme/misspelled",
        "example.com/acme",
        "example.com",
        "example.org/secret/tool/lib",
        "example.org/secret",
    ] {
        let parts = ["@v/list", "@latest", "@v/main.info", "@v/v1.9.0.zip"];
        let paths = parts.map(|part| format!("/go/{module}/{part}"));
        let lookup = format!("{DATABASE}/lookup/{module}@v1.9.0");
        for path in paths.into_iter().chain([lookup]) {
            admin.get(&path).await.expect_status(404);
        }
    }
    if let Some(office) = Office::open(&cluster, &upstream).await {
        let user = office.user("alice", &[ours[0], ours[1], "example.net/pad"]);
        user.refused("cd app; go mod tidy", &["GONOSUMDB"]).await;
        let tidy = "cd app; export GONOSUMDB=example.com,example.org; go mod tidy; cat go.mod";
        let go_mod = user.ok(tidy).await.stdout;
        assert_eq!(go_mod.matches(" v1.0.0").count(), 3, "{go_mod}");
    }
    for private in ["example.com", "example.org"] {
        assert!(!upstream.files.has_seen(private), "{private}");
    }

    let asked = upstream.files.count(|path| !path.contains("/@v/list"));
    for invalid in [
        "/go/example.net/pad/@v/main.zip",
        "/go/example.net/pad/@v/v2.0.0.mod",
        "/go/example.net/pad/@v/a%2F..%2Fb.info",
        "/go/example.net/pad/@v/a%3Fb.info",
        "/go/sumdb/other.example.net/supported",
        "/go/sumdb/sum.example.net/lookup/example.net/pad@main",
        "/go/sumdb/sum.example.net/tile/8/data/000",
    ] {
        assert_eq!(admin.get(invalid).await.status, 404, "{invalid}");
    }
    assert_eq!(upstream.files.count(|path| !path.contains("/@v/list")), asked);
}
