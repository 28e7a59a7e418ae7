//! The packages of one release become old enough at different times.

use std::time::Duration;

use cratekeeper_tests::Lists::Python;
use cratekeeper_tests::lab::HOUR;
use cratekeeper_tests::{PypiUpstream, Wheel, ago, mirroring_python};

use super::clients::{Office, PIP, installed};
use super::yanked;

#[tokio::test(flavor = "multi_thread")]
async fn pip_takes_the_older_release_until_all_parts_are_free() {
    let upstream = PypiUpstream::start().await;
    let front =
        |version| Wheel::new("front", version).field("Requires-Dist", &format!("core=={version}"));
    let core = Wheel::new("core", "1.1");
    upstream.add(&front("1.0"));
    upstream.add(&Wheel::new("core", "1.0"));
    upstream.add_published(&front("1.1"), &ago(Duration::from_secs(23 * 3600 + 60)));
    upstream.add_published(&core, &ago(Duration::from_secs(23 * 3600 - 1800)));
    let cluster = mirroring_python(1, &upstream).with_clocks().start().await;
    let Some(office) = Office::open(&cluster, &[PIP]).await else {
        return;
    };
    assert!(yanked(&Python.list(&cluster.admin(), "core").await, &core).is_some());

    cluster.jump(HOUR);
    let user = office.user("alice", &["front"]);
    user.ok(&PIP.resolve()).await;
    assert_eq!(installed(&user).await, ["core-1.0", "front-1.0"]);

    cluster.jump(2 * HOUR);
    assert_eq!(yanked(&Python.list(&cluster.admin(), "core").await, &core), None);
}
