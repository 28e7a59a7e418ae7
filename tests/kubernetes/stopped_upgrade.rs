//! A cluster at an old feature level upgrades with all nodes stopped.
//!
//! To start from a real older release, put its version and commit in `tests/previous-release`, and run only this scenario.

use cratekeeper_domain::NEWEST_LEVEL;
use cratekeeper_tests::Package;

use crate::harness::{NODES, Pod, Release, Traffic, eventually};
use crate::images::VERSION;
use crate::install::CHART;
use crate::updates::{UPGRADE_GUIDE, previous_chart};

/// The highest level of release 0.5.0, whose chart also knows all of `VALUES`.
const OLD_LEVEL: u32 = 21;
const VALUES: &str = "
image: {repository: images.example.com/cratekeeper}
publicUrl: https://crates.example.com
replicas: 3
peerTls: {mode: selfSigned}
readReplicas:
  enabled: true
  autoscaling: {enabled: true, minReplicas: 1, maxReplicas: 1}
tarballs:
  kind: s3
  s3:
    bucket: crates
    region: eu-central-1
    existingSecret: crates-s3
";

scenario!(
    an_older_cluster_upgrades_only_with_all_nodes_stopped,
    "stopped-upgrade",
    Mistake {
        file: "templates/readers.yaml",
        right: "default $.Values.readReplicas.autoscaling.minReplicas .spec.replicas",
        wrong: ".spec.replicas",
        noticed: "a node is still stopped",
    }
);
async fn an_older_cluster_upgrades_only_with_all_nodes_stopped(release: &Release) {
    install_older_cluster(release).await;
    let publisher = release.internal().publisher("developer").await;
    let mut crates = vec![Package::new("precious", "1.0.0")];
    publisher.publish(&crates[0]).await.expect_ok("a crate");

    crates.extend(a_rolling_update_stops_at_the_first_pod(release).await);

    release.terminal.follow(UPGRADE_GUIDE, "--replicas=0").await;
    release.run("kubectl rollout status statefulset --timeout 5m").await;
    assert_eq!(release.pods().await.len(), 4, "a node is still stopped");
    let status = release.healthy().await;
    assert_eq!(status.feature_level, NEWEST_LEVEL);
    for member in &status.members {
        assert_eq!(member.release.as_deref(), Some(VERSION), "{member:?}");
    }

    for package in &crates {
        release.assert_has(package).await;
    }
    let owner = release.internal().with_token(publisher.token());
    owner.publish(&Package::new("precious", "2.0.0")).await.expect_ok("the owner's old token");
}

/// Installs three voters and a read replica. The limit is not in `values.yaml`, so each upgrade removes it.
async fn install_older_cluster(release: &Release) {
    release.terminal.write("values.yaml", &release.terminal.adapted(VALUES));
    let install = format!(
        "helm install crates {} --values values.yaml --set config.cluster.feature_level_max={OLD_LEVEL}",
        previous_chart(release)
    );
    release.run(&install).await;
    release.read_token().await;
    assert_eq!(release.rolled_out().await.feature_level, OLD_LEVEL);
}

/// Returns the crates that were published while that pod waited.
async fn a_rolling_update_stops_at_the_first_pod(release: &Release) -> Vec<Package> {
    let others: Vec<Pod> = release.pods().await.into_iter().take(2).collect();
    let mut traffic = Traffic::without_clients(release).await;
    traffic.read("the Service", release.internal());

    release.run(&format!("helm upgrade crates {CHART} --values values.yaml")).await;
    let name = format!("{NODES}-2");
    eventually("the log says what to do", 180, async || {
        release.log(&name).await.contains("stop all nodes")
    })
    .await;

    // Two minutes, which is longer than the liveness probe would tolerate failures.
    let mut published = Vec::new();
    for round in 0..20 {
        traffic.continues(30).await;
        let pod = release.pod(&name).await;
        assert!(!pod.ready, "{name} is ready next to older nodes");
        assert_eq!(pod.restarts, 0, "{pod:?}");

        let package = Package::new("meanwhile", &format!("1.{round}.0"));
        release.publish(&package).await;
        published.push(package);
    }
    release.assert_undisturbed(&others).await;
    traffic.stop(release).await.assert_none_failed();
    published
}
