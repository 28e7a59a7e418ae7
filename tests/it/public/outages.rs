//! Builds get what the registry has, while the public registry is down, slow, or returns nonsense.

use cratekeeper_tests::{
    Cluster, Content, FakeUpstream, ListUpstream, NpmPackage, NpmUpstream, UpstreamFault,
    mirroring_npm, wait_until,
};
use serde_json::json;

use super::clients::{NPM, Office, PNPM, Program, YARN_4, installed, write_app};

#[tokio::test(flavor = "multi_thread")]
async fn builds_continue_without_the_upstream() {
    let upstream = NpmUpstream::start().await;
    let setup = mirroring_npm(3, &upstream).balanced();
    let mut cluster = setup.quick_elections().start().await;
    let Some(office) = Office::open(&cluster).await else {
        return;
    };
    let frame = NpmPackage::new("frame", "2.0.0").field("dependencies", json!({"left-pad": "^1"}));
    for package in [frame, NpmPackage::new("left-pad", "1.0.0")] {
        upstream.add(&package);
        cluster.use_version(&package).await;
    }
    let fetched = upstream.tarball_requests();

    let rounds = [
        (UpstreamFault::Down, NPM),
        (UpstreamFault::Silent, PNPM),
        (UpstreamFault::LoginPage, YARN_4),
    ];
    let token = cluster.admin_token.clone();
    let build = async |fault: UpstreamFault, program: Program| {
        let user = office.user(program.name, &token);
        write_app(&user, &json!({"frame": "^2", "left-pad": "^1"}));
        user.ok(&format!("cd app && {}", program.resolve)).await;
        assert_eq!(installed(&user, "frame"), "2.0.0", "{fault:?}");
        assert_eq!(installed(&user, "left-pad"), "1.0.0", "{fault:?}");
    };
    builds_outlast_faults(&mut cluster, &upstream, "2.0.0", rounds, build).await;
    assert_eq!(upstream.tarball_requests(), fetched);
}

/// Builds with one program for each fault, while one of three nodes is down. This version of `frame` is in use.
pub(crate) async fn builds_outlast_faults<C: Content, P>(
    cluster: &mut Cluster,
    upstream: &FakeUpstream<C>,
    version: &str,
    rounds: [(UpstreamFault, P); 3],
    build: impl AsyncFn(UpstreamFault, P),
) where
    FakeUpstream<C>: ListUpstream,
{
    let lists = FakeUpstream::<C>::LISTS;
    cluster.nodes[0].kill();
    for (place, (fault, program)) in rounds.into_iter().enumerate() {
        upstream.fail(fault);
        // This node has nothing in its memory, and must check every list.
        cluster.nodes[place].start_and_wait().await;
        cluster.wait_converged().await;
        cluster.nodes[(place + 1) % 3].kill();
        let asked = upstream.list_requests("frame");
        let listed = lists.list(&cluster.admin_at(place), "frame").await;
        assert_eq!(lists.versions(&listed), [version], "{fault:?}");
        let has_failed = async || upstream.list_requests("frame") > asked;
        wait_until("the node meets the fault", has_failed).await;

        build(fault, program).await;
    }

    // A failure of the upstream must not look like a missing package. After a 404, pip would install an older version of the package that
    // needs this one.
    cluster.leader().await;
    upstream.fail(UpstreamFault::Throttling { seconds: 3600 });
    for node in cluster.admins() {
        let unknown = lists.get(&node, "never-requested").await;
        unknown.expect_status(503);
        assert!(unknown.header("retry-after").is_some());
    }
}
