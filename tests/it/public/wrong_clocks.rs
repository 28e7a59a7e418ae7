//! The age of a version, if the clock of a node is wrong, or the upstream names no time.

use std::time::Duration;

use cratekeeper_tests::lab::{DAY, HOUR};
use cratekeeper_tests::{
    Gem, GemUpstream, GoUpstream, MavenUpstream, mirroring_go, mirroring_maven, wait_until,
};
use time::OffsetDateTime;

use crate::public_maven::get;

#[tokio::test(flavor = "multi_thread")]
async fn one_wrong_clock_frees_no_young_version() {
    let upstream = MavenUpstream::start().await;
    let young = "org.example:kit:1.0";
    upstream.publish_at(young, &[], OffsetDateTime::now_utc() - Duration::from_secs(600));
    let cluster = mirroring_maven(3, &upstream).with_clocks().start().await;
    let follower = (cluster.leader().await + 1) % 3;
    let client = &cluster.admins()[follower];
    get(client, young, ".jar").await.expect_status(403);

    cluster.jump_at(follower, 20 * DAY);
    get(client, young, ".jar").await.expect_status(403);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_version_without_a_time_waits_a_day_from_its_first_sight() {
    let (go, gems) = (GoUpstream::start().await, GemUpstream::start().await);
    let maven = MavenUpstream::start().await;
    go.publish("example.net/kit", "v1.0.0", &[]);
    let setup = mirroring_go(1, &go)
        .set("upstream.gems", gems.settings())
        .set("upstream.maven", maven.settings());
    let mut cluster = setup.with_clocks().start().await;
    let admin = cluster.admin();
    admin.get("/go/example.net/kit/@v/v1.0.0.info").await.expect_ok("an old version");
    let files = [
        "/go/example.net/kit/@v/v1.1.0.zip",
        "/gems/gems/fresh-1.0.gem",
        "/maven/org/example/kit/1.0/kit-1.0.jar",
    ];
    let assert_all = async |status: u16| {
        for path in files {
            admin.get(path).await.expect_status(status);
        }
    };
    admin.get("/gems/info/fresh").await.expect_status(404);
    assert_all(404).await;

    go.publish("example.net/kit", "v1.1.0", &[]);
    gems.add(&Gem::new("fresh", "1.0").with(|gem| gem.created_at.clear()));
    maven.files.write_document("/org/example/kit/1.0/kit-1.0.jar", "classes\0");
    // Without a restart, the node would not ask again for a minute.
    cluster.nodes[0].stop().await;
    cluster.nodes[0].start_and_wait().await;
    cluster.jump(20 * DAY);
    for path in files {
        wait_until(path, async || admin.get(path).await.status != 404).await;
    }
    assert_all(403).await;

    cluster.jump(0);
    assert_all(403).await;
    cluster.jump(DAY + 2 * HOUR);
    assert_all(200).await;
}
