//! Whatever was built once builds again on a new machine, also without the upstream and without a `go.sum`.

use cratekeeper_tests::{GoUpstream, UpstreamFault, mirroring_go};
use serde_json::json;

use super::Office;

const FRAME: &str = "example.net/Shop/Frame";
const PAD: &str = "example.net/pad";
const OLD: &str = "example.net/old";
const UNTAGGED: &str = "example.net/untagged";
const LATER: &str = "example.net/later/v2";
const TOOLCHAIN: (&str, &str) = ("golang.org/toolchain", "v0.0.1-go1.99rc1.linux-amd64");
const COMMIT: &str = "v0.0.0-20200101000000-abcdef123456";

#[tokio::test(flavor = "multi_thread")]
async fn go_builds_continue_without_the_upstream() {
    let upstream = GoUpstream::start().await;
    upstream.publish(PAD, "v1.0.0-RC1", &[]);
    upstream.publish(OLD, "v2.0.0+incompatible", &[]);
    upstream.publish(UNTAGGED, COMMIT, &[]);
    upstream.point(UNTAGGED, "@v/main.info", COMMIT);
    upstream.publish(FRAME, "v1.0.0", &[(PAD, "v1.0.0-RC1")]);
    upstream.publish(TOOLCHAIN.0, TOOLCHAIN.1, &[]);
    // Without a URL, the nodes find the database at the proxy.
    let mut settings = upstream.settings();
    settings["checksum_database"] = upstream.database().into();
    let setup = mirroring_go(3, &upstream).set("upstream.go", settings);
    let mut cluster = setup.balanced().quick_elections().start().await;
    let Some(office) = Office::open(&cluster, &upstream).await else {
        return;
    };
    let rules = json!([{"name": "removed", "deny": {"removed_upstream": true}}]);
    cluster.admin().set_rules(rules).await;
    let build = format!(
        "cd app; go mod tidy; go get {UNTAGGED}/lib@main; go mod download; go build; cat go.mod go.sum; cd; go mod download {}@{}",
        TOOLCHAIN.0, TOOLCHAIN.1
    );
    let modules = [FRAME, OLD, UNTAGGED];
    let first = office.user("first", &modules).ok(&build).await.stdout;
    for version in ["Frame v1.0.0", "v1.0.0-RC1", "+incompatible", COMMIT] {
        assert!(first.contains(version), "{first}");
    }
    cluster.admin().recorded("public_file_used", 10).await;

    // The records of the first build now need tiles that did not exist then.
    upstream.grow(600);
    upstream.publish(LATER, "v2.0.0", &[]);
    let leader = cluster.leader().await;
    cluster.nodes[leader].kill();
    cluster.leader().await;
    office.user("second", &[LATER]).ok("cd app; go mod tidy").await;
    cluster.admin().recorded("public_file_used", 12).await;
    assert_eq!(upstream.files.count(|path| path.ends_with(".zip")), 6);

    upstream.files.fail(UpstreamFault::Down);
    // This node has nothing in its memory.
    cluster.nodes[leader].start_and_wait().await;
    cluster.wait_converged().await;
    cluster.nodes[(leader + 1) % 3].kill();
    cluster.leader().await;
    let user = office.user("third", &[LATER]);
    user.ok("cd app; go mod tidy; mv ../app ../later").await;
    let again = office.user("third", &modules).ok(&build).await.stdout;
    assert_eq!(again, first);

    // After a 404, `go` would choose the module at a shorter path.
    upstream.files.fail(UpstreamFault::Throttling { seconds: 3600 });
    for part in ["@v/list", "@latest", "@v/v1.0.0.mod", "@v/main.info"] {
        let path = format!("/go/example.net/unknown/{part}");
        let status = cluster.admin_at(leader).get(&path).await.status;
        assert_eq!(status, 503, "{path}");
    }
}
