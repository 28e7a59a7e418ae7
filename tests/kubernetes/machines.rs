//! Maintenance and loss of machines. These scenarios disturb all pods, so they run one at a time.

mod public_images;

use std::time::{Duration, Instant};

use cratekeeper_tests::{Client, Package, figure};
use futures::future::join_all;
use serde_json::json;

use crate::harness::{NODES, Pod, Release, Traffic, eventually};
use crate::updates::NO_RETRIES;

const MACHINES: [&str; 3] = ["m1", "m2", "m3"];

async fn power(release: &Release, state: &str, machine: &str) {
    release.run(&format!(r#""$SOURCES/tests/kubernetes/cluster/power" {state} {machine}"#)).await;
}

scenario!(
    maintenance_fails_no_request_and_keeps_the_nodes_apart,
    "maintenance",
    Mistake {
        file: "templates/poddisruptionbudget.yaml",
        right: "maxUnavailable: 1",
        wrong: "maxUnavailable: 2",
        noticed: "was not refused",
    }
);
async fn maintenance_fails_no_request_and_keeps_the_nodes_apart(release: &Release) {
    release.install(NO_RETRIES).await;
    let traffic = Traffic::start(release).await;
    let drain = |machine: &str, flags: &str| {
        format!(
            "kubectl drain {machine} --delete-emptydir-data --pod-selector app.kubernetes.io/component=node {flags}"
        )
    };
    for (machine, next) in MACHINES.into_iter().zip(MACHINES.into_iter().cycle().skip(1)) {
        release.run(&drain(machine, "--timeout 5m")).await;
        // A second machine must wait.
        release
            .terminal
            .refused(&drain(next, "--dry-run=server --timeout 2s"), "disruption budget")
            .await;
        release.run(&format!("kubectl uncordon {machine}")).await;
        release.rolled_out().await;
        release.assert_apart().await;
    }
    let report = traffic.stop(release).await;
    report.assert_none_failed();
    figure("maintenance of all machines", &report);
}

scenario!(
    clients_continue_when_a_machine_loses_power,
    "power",
    Mistake {
        file: "templates/traefik.yaml",
        right: "maxIdleConnsPerHost: -1",
        wrong: "maxIdleConnsPerHost: 200",
        noticed: "requests have failed",
    }
);
/// The leader's machine is lost permanently. Clients of an Ingress without failover are the baseline.
async fn clients_continue_when_a_machine_loses_power(release: &Release) {
    release.install("--set podAntiAffinity=soft").await;
    let plain_host = "plain.example.com";
    release
        .run(&format!(
            "kubectl expose service {NODES} --name plain --port 80 --target-port 8080
            kubectl create ingress plain --class traefik --rule '{plain_host}/*=plain:80,tls=plain-tls' \
                --annotation cert-manager.io/cluster-issuer=letsencrypt"
        ))
        .await;
    let check = format!("curl --fail --silent https://{plain_host}");
    eventually("the second Ingress works", 60, async || {
        release.terminal.try_run(&check).await.success
    })
    .await;
    let mut baseline = Traffic::without_clients(release).await;
    baseline.read("a plain Ingress", release.client_of(plain_host));
    let mut reads = Traffic::without_clients(release).await;
    reads.read("the Ingress", release.public());
    let mut cargo = Traffic::without_clients(release).await;
    cargo.use_cargo(release);
    reads.continues(25).await;

    let lost = release.leader().await;
    // Like a large build. Afterwards, an Ingress controller that reuses connections has many to each pod.
    let builder = release.public();
    join_all((0..90).map(|_| builder.download("popular", "1.0.0"))).await;
    power(release, "off", &lost.machine).await;
    let since = Instant::now();
    let noticed =
        eventually("Kubernetes notices it", 120, async || !release.pod(&lost.name).await.ready)
            .await;
    reads.continues(25).await;
    let (baseline_report, reads_report, cargo_report) =
        tokio::join!(baseline.stop(release), reads.stop(release), cargo.stop(release));
    // Nothing can save a request that the machine had already received.
    let (reads_since, cargo_since) = (reads_report.since(since), cargo_report.since(since));
    figure("power loss, until Kubernetes notices it, s", noticed.as_secs());
    let baseline_since = baseline_report.since(since);
    figure("power loss, reads without failover", &baseline_since);
    assert!(0 < baseline_since.failures(), "the machine still answers");
    figure("power loss, reads with failover", &reads_since);
    figure("power loss, cargo with failover", &cargo_since);
    reads_since.assert_none_failed();
    cargo_since.assert_none_failed();
    assert!(reads_since.longest() < Duration::from_secs(20), "{reads_since}");

    // "Replace a node" in docs/operate/nodes.md. The volume moves to another machine.
    release.run(&format!("kubectl delete node {}", lost.machine)).await;
    eventually("the pod runs on another machine", 180, async || {
        let pods = release.pods().await;
        pods.iter().any(|pod| pod.name == lost.name && pod.uid != lost.uid && pod.ready)
    })
    .await;
    release.healthy().await;
    power(release, "on", &lost.machine).await;
}

scenario!(
    a_machine_that_returns_late_gets_a_snapshot,
    "snapshot",
    Mistake {
        file: "templates/services.yaml",
        right: "publishNotReadyAddresses: true",
        wrong: "publishNotReadyAddresses: {{ $.Release.IsInstall }}",
        noticed: "the pod is ready again",
    }
);
async fn a_machine_that_returns_late_gets_a_snapshot(release: &Release) {
    release
        .install("--set config.cluster.snapshot_entries=500 --set config.cluster.keep_entries=100")
        .await;
    // Like most releases, this one was upgraded since.
    release.upgrade("").await;
    let leader = release.leader().await;
    let mut pods = release.pods().await.into_iter();
    let late = pods.find(|pod| pod.name != leader.name).expect("a follower");
    let id = release.member(&late.name).await.node;
    let last_entry = release.healthy().await.last_log;
    power(release, "off", &late.machine).await;

    let client = |pod: &Pod| Client::new(&pod.url(), &release.token());
    let meanwhile = Package::new("meanwhile", "1.0.0");
    client(&leader).publish(&meanwhile).await.expect_ok("a publish without the machine");
    change_until_purged(&client(&leader), last_entry + 1).await;

    power(release, "on", &late.machine).await;
    eventually("the pod is ready again", 120, async || {
        let pod = release.pod(&late.name).await;
        0 < pod.restarts && pod.ready
    })
    .await;
    assert_eq!(release.member(&late.name).await.node, id, "the node has lost its data");
    let returned = client(&release.pod(&late.name).await);
    assert_eq!(returned.download("meanwhile", "1.0.0").await.body, meanwhile.tarball());
    assert!(release.log(&late.name).await.contains("snapshot installed"));
}

/// Nodes purge their log in steps of 4,096 entries. Yanks are the quickest changes.
async fn change_until_purged(leader: &Client, entry: u64) {
    for _ in 0..100 {
        for _ in 0..50 {
            leader.delete("/api/v1/crates/meanwhile/1.0.0/yank").await.expect_ok("a yank");
            leader
                .put_json("/api/v1/crates/meanwhile/1.0.0/unyank", &json!({}))
                .await
                .expect_ok("an unyank");
        }
        if Some(entry) < leader.cluster().await["purged"].as_u64() {
            return;
        }
    }
    panic!("the leader keeps its log for a machine that is gone");
}
