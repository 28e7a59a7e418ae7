//! Processes that die or hang, a bucket that is away, and a full or hung volume.

use std::fs::File;
use std::time::Duration;

use cratekeeper_tests::{Client, NO_TOKEN, Package, figure};
use futures::future::join_all;
use reqwest::Method;
use rustix::fs::{FallocateFlags, fallocate, statvfs};
use rustix::process::Signal;

use crate::harness::{GUIDE, NODES, Pod, Release, Traffic, UPGRADE, eventually};

scenario!(
    a_node_that_dies_or_hangs_is_restarted,
    "hang",
    Mistake {
        file: "templates/_pod.tpl",
        right: "terminationGracePeriodSeconds: 10",
        wrong: "",
        noticed: "the node that hangs is restarted",
    }
);
async fn a_node_that_dies_or_hangs_is_restarted(release: &Release) {
    release.install("").await;
    let killed = release.leader().await;
    killed.signal(Signal::KILL);
    eventually("the dead node is restarted", 60, async || {
        release.pod(&killed.name).await.restarts == 1
    })
    .await;

    let hanging = release.leader().await;
    let process = process_in(&hanging).await;
    hanging.signal(Signal::STOP);
    let restarted = eventually("the node that hangs is restarted", 120, async || {
        hanging.restarts < release.pod(&hanging.name).await.restarts
    });
    let others_continue = async {
        eventually("it gets no more requests", 30, async || is_avoided(release, &process).await)
            .await;
        let traffic = Traffic::start(release).await;
        traffic.continues(100).await;
        traffic.stop(release).await.assert_none_failed();
    };
    let (waited, ()) = tokio::join!(restarted, others_continue);
    figure("until a node that hangs is restarted, s", waited.as_secs());
    release.healthy().await;
}

scenario!(
    pods_wait_for_a_bucket_that_is_away,
    "no-bucket",
    Mistake {
        file: "templates/_pod.tpl",
        right: r#""path" "/readyz""#,
        wrong: r#""path" "/readyz/write""#,
        noticed: "the pods are ready without the bucket",
    }
);
async fn pods_wait_for_a_bucket_that_is_away(release: &Release) {
    let firewall = async |action: &str| {
        let rule = "PREROUTING --protocol tcp --dport 3901 --jump DROP";
        release.terminal.try_run(&format!("iptables --wait --table raw {action} {rule}")).await
    };
    // An earlier run may have left the rule.
    firewall("--delete").await;
    assert!(firewall("--append").await.success);
    let endpoint = "--set tarballs.s3.endpoint=http://s3.example.com:3901";
    release.begin_install(endpoint).await;
    eventually("the log names the reason", 180, async || {
        let log = release.log(&format!("{NODES}-0")).await;
        log.contains("the blob storage is not available")
    })
    .await;
    assert!(firewall("--delete").await.success);
    release.installed().await;
    for pod in release.pods().await {
        assert_eq!(pod.restarts, 0, "{pod:?}");
    }
    let package = Package::new("precious", "1.0.0");
    release.publish(&package).await;

    // A registry that exists serves its index without the bucket.
    assert!(firewall("--append").await.success);
    release.run("kubectl delete pods --selector app.kubernetes.io/component=node").await;
    eventually("the pods are ready without the bucket", 120, async || {
        release.pods().await.iter().filter(|pod| pod.ready).count() == 3
    })
    .await;
    assert_eq!(release.internal().index_lines("precious").await.len(), 1);
    let pods = release.pods().await;
    assert!(firewall("--delete").await.success);
    release.healthy().await;
    release.assert_has(&package).await;
    release.terminal.follow(GUIDE, "helm test").await;
    release.assert_undisturbed(&pods).await;
}

scenario!(
    a_node_with_a_full_volume_steps_aside_until_it_is_larger,
    "full-volume",
    Mistake {
        file: "templates/_pod.tpl",
        right: r#""times" $values.probes.readiness"#,
        wrong: r#""times" $values.probes.startup"#,
        noticed: "the full node gets no more requests",
    }
);
async fn a_node_with_a_full_volume_steps_aside_until_it_is_larger(release: &Release) {
    release.install("--set persistence.storageClass=sized --set persistence.size=1Gi").await;
    let before = release.pods().await;
    let full = release.leader().await;
    let process = process_in(&full).await;
    let disk = statvfs(full.volume()).expect("the volume is mounted");
    let filler = File::create(full.volume().join("filler")).expect("the volume is writable");
    // Less than half of the reserve stays free, so the node also refuses log entries.
    let bytes = disk.f_bavail * disk.f_frsize - (64 << 20);
    fallocate(filler, FallocateFlags::empty(), 0, bytes).expect("the volume has this space");
    // Right after the install, even a ready pod may not get requests yet.
    eventually("the full node gets no more requests", 60, async || {
        !release.pod(&full.name).await.ready && is_avoided(release, &process).await
    })
    .await;

    let traffic = Traffic::start(release).await;
    traffic.continues(50).await;
    // "Larger volumes" in the chart's README.
    let upgrade = format!("{UPGRADE} --set persistence.size=2Gi");
    release.terminal.refused(&upgrade, "Larger volumes").await;
    let size = r#"{"spec": {"resources": {"requests": {"storage": "2Gi"}}}}"#;
    release
        .run(&format!(
            "kubectl patch pvc data-{NODES}-{{0,1,2}} --patch '{size}'
            kubectl delete statefulset {NODES} --cascade=orphan
            {upgrade}"
        ))
        .await;
    release.rolled_out().await;
    traffic.stop(release).await.assert_none_failed();
    release.assert_undisturbed(&before).await;
}

scenario!(
    a_node_with_a_hung_volume_steps_aside_without_a_restart,
    "hung-volume",
    Mistake {
        file: "templates/_pod.tpl",
        right: r#""/livez" "times" $values.probes.liveness"#,
        wrong: r#""/readyz" "times" $values.probes.liveness"#,
        noticed: "Kubernetes would restart the node",
    }
);
async fn a_node_with_a_hung_volume_steps_aside_without_a_restart(release: &Release) {
    // With the default interval, the hang could end before the next liveness probe.
    release
        .install("--set probes.liveness.periodSeconds=2,probes.liveness.failureThreshold=30")
        .await;
    let before = release.pods().await;
    let leader = release.leader().await;
    let process = process_in(&leader).await;

    // Only a node that writes notices the hang. Until then, requests may fail.
    let early = Traffic::start(release).await;
    let hang = leader.hang_syncs();
    eventually("the node with the hung volume gets no more requests", 120, async || {
        !release.pod(&leader.name).await.ready && is_avoided(release, &process).await
    })
    .await;

    let traffic = Traffic::start(release).await;
    traffic.continues(300).await;
    let events = release.run(&format!("kubectl events --for pod/{}", leader.name)).await;
    assert!(
        !events.contains("Liveness probe failed"),
        "Kubernetes would restart the node: {events}"
    );

    drop(hang);
    release.healthy().await;
    traffic.stop(release).await.assert_none_failed();
    figure("a hung volume, from its first second", early.stop(release).await);
    release.assert_undisturbed(&before).await;
}

/// The process that answers a request, if one does so quickly. Each has its own first half of request IDs.
async fn answering_process(client: &Client) -> Option<String> {
    let sent = client.try_send(Method::GET, "/index/config.json", None, &[("connection", "close")]);
    let answer = tokio::time::timeout(Duration::from_secs(3), sent).await.ok()?.ok()?;
    Some(answer.header("x-request-id")?.get(..16)?.to_owned())
}

async fn process_in(pod: &Pod) -> String {
    let direct = Client::new(&pod.url(), NO_TOKEN);
    answering_process(&direct).await.expect("the pod answers")
}

/// Do only other processes answer? The Ingress and the Service follow the readiness of a pod some seconds later.
async fn is_avoided(release: &Release, process: &str) -> bool {
    let ways = [release.public(), release.internal()];
    let answers = join_all(ways.iter().cycle().take(40).map(answering_process)).await;
    answers.iter().all(|answer| answer.as_ref().is_some_and(|other| other != process))
}
