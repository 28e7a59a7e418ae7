//! Wall clocks that jump by an hour and a day, forward and backward, on the leader and on other nodes. Nothing blocks, nothing is lost,
//! and the timestamps of the history stay right.

use cratekeeper_tests::lab::{self, Coverage, DAY, HOUR};
use cratekeeper_tests::{FAULT_LOG_LEVEL, Ground, Setup, Workload, assert_nothing_lost};
use time::OffsetDateTime;
use time::format_description::well_known::Rfc3339;

const CLIENTS: usize = 4;

#[tokio::test(flavor = "multi_thread")]
async fn clock_jumps_never_change_event_times() {
    let name = "jumping_clocks";
    let Some(bridge) = lab::bridge() else {
        return;
    };
    let jumps = [
        ("clock an hour ahead", HOUR),
        ("clock an hour behind", -HOUR),
        ("clock a day ahead", DAY),
        ("clock a day behind", -DAY),
    ];
    let mut coverage = Coverage::demanding(&jumps.map(|(kind, _)| kind));
    let setup = Setup::nodes(3).balanced().in_networks(bridge);
    let setup = setup.set("log.level", FAULT_LOG_LEVEL);
    let cluster = setup.quick_elections().with_clocks().start().await;
    let mut ground = Ground::of(name, cluster).await;
    coverage = coverage.noted_in(ground.recorder());
    let workload = Workload::start(&ground.publisher, CLIENTS);
    for (kind, seconds) in jumps {
        workload.progress(20).await;
        let leader = ground.cluster.leader().await;
        ground.cluster.jump_at(leader, seconds);
        coverage.injected(kind);
        workload.progress(20).await;
        // The next leader has the correct time, which may be earlier than the last timestamp of the history.
        ground.cluster.transfer_leader((leader + 1) % 3).await;
        workload.progress(20).await;
        ground.cluster.jump_at(leader, 0);
        ground.heals(3).await;
    }
    let acknowledged = workload.finish().await;
    let history = ground.sound().await;
    assert_nothing_lost(&ground.cluster, &acknowledged).await;
    let times: Vec<OffsetDateTime> = history
        .iter()
        .map(|event| {
            let time = event["time"].as_str().expect("an event has a time");
            OffsetDateTime::parse(time, &Rfc3339).expect("it is RFC 3339")
        })
        .collect();
    assert!(times.is_sorted(), "the times of the history go back");
    let span = *times.last().expect("there are events") - times[0];
    assert!(span < time::Duration::minutes(30), "events have the time of a wrong clock: {span}");
    coverage.finish();
}
