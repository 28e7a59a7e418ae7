//! Builds get what the registry has, while the public index is down, slow, or returns nonsense.

use cratekeeper_tests::{PypiUpstream, UpstreamFault, Wheel, mirroring_python};

use super::clients::{Office, PIP, POETRY, PROGRAMS, Program, UV, installed};
use super::use_file;
use crate::public::outages::builds_outlast_faults;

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
    let build = async |fault: UpstreamFault, program: Program| {
        let user = office.user(program.name, &["frame"]);
        user.ok(&program.resolve()).await;
        assert_eq!(installed(&user).await, ["frame-2.0", "left_pad-1.0"], "{fault:?}");
    };
    builds_outlast_faults(&mut cluster, &upstream, "2.0", rounds, build).await;
    assert_eq!(upstream.file_requests(), fetched);
}
