//! Builds get what the registry has, while the public index is down, slow, or returns nonsense.

use cratekeeper_tests::{PypiUpstream, UpstreamFault, Wheel, mirroring_python, wait_until};

use super::clients::{Office, PIP, POETRY, PROGRAMS, UV, installed};
use super::{get_list, list, use_file, versions};

#[tokio::test(flavor = "multi_thread")]
async fn python_builds_continue_without_the_upstream() {
    let upstream = PypiUpstream::start().await;
    let setup = mirroring_python(3, &upstream).balanced();
    let mut cluster = setup.quick_elections().start().await;
    let Some(office) = Office::open(&cluster, &PROGRAMS).await else {
        return;
    };
    // No client has requested their metadata, so the nodes must find it in the wheels.
    let frame = Wheel::new("frame", "2.0").field("Requires-Dist", "left-pad");
    for wheel in [frame, Wheel::new("left-pad", "1.0")] {
        upstream.add(&wheel);
        use_file(&cluster, &wheel).await;
    }
    let fetched = upstream.file_requests();

    let rounds = [
        (UpstreamFault::Down, POETRY),
        (UpstreamFault::Silent, UV),
        (UpstreamFault::LoginPage, PIP),
    ];
    cluster.nodes[0].kill();
    for (place, (fault, program)) in rounds.into_iter().enumerate() {
        upstream.fail(fault);
        // This node has nothing in its memory, and must check every list.
        cluster.nodes[place].start_and_wait().await;
        cluster.wait_converged().await;
        cluster.nodes[(place + 1) % 3].kill();
        let asked = upstream.document_requests("frame");
        let listed = list(&cluster.admin_at(place), "frame").await;
        assert_eq!(versions(&listed), ["2.0"], "{fault:?}");
        let has_failed = async || upstream.document_requests("frame") > asked;
        wait_until("the node meets the fault", has_failed).await;

        let user = office.user(program.name, &["frame"]);
        user.ok(&program.resolve()).await;
        let expected = ["frame-2.0", "left_pad-1.0"];
        assert_eq!(installed(&user).await, expected, "{fault:?}");
    }
    assert_eq!(upstream.file_requests(), fetched);

    // After a 404, pip would install an older version of the package that needs this one.
    cluster.leader().await;
    upstream.fail(UpstreamFault::Throttling { seconds: 3600 });
    for node in cluster.admins() {
        let unknown = get_list(&node, "never-requested").await;
        unknown.expect_status(503);
        assert!(unknown.header("retry-after").is_some());
    }
}
