//! Scheduled backups, and a restore after most or all volumes are lost.

use cratekeeper_tests::{Client, Package};

use crate::harness::{GUIDE, NODES, Release, block, eventually};

const RECOVERY: &str = "docs/operate/disaster-recovery.md";

scenario!(
    a_backup_of_the_leader_restores_the_registry,
    "backup",
    Mistake {
        file: "templates/configmap.yaml",
        right: "  restore_from: {{",
        wrong: "  restore-from: {{",
        noticed: "the node gets the place of the backup",
    }
);
async fn a_backup_of_the_leader_restores_the_registry(release: &Release) {
    let place = create_bucket(release).await;
    release.install(&format!("--set backup.to={place} --set backup.every=10s")).await;
    let package = Package::new("precious", "1.0.0");
    release.publish(&package).await;
    let sequence = release.healthy().await.sequence;
    eventually("the backup has the crate", 90, async || {
        let backup = release.try_status().await.and_then(|status| status.backup);
        backup.is_some_and(|backup| Some(sequence) <= backup.sequence)
    })
    .await;
    restore(release, &place, &package).await;
}

scenario!(
    a_backup_of_the_cron_job_restores_the_registry,
    "cron-job",
    Mistake {
        file: "templates/cronjob.yaml",
        right: r#"{{- $env := include "cratekeeper.s3Env" $ | fromYamlArray -}}"#,
        wrong: "{{- $env := list -}}",
        noticed: "the job has failed",
    }
);
async fn a_backup_of_the_cron_job_restores_the_registry(release: &Release) {
    let place = create_bucket(release).await;
    release.install("").await;
    let package = Package::new("precious", "1.0.0");
    release.publish(&package).await;
    let schedule = "--set backup.cronJob.enabled=true --set 'backup.cronJob.schedule=* * * * *'";
    release.upgrade(&format!("--set backup.to={place} {schedule}")).await;
    eventually("a job has succeeded", 180, async || {
        let jobs = release.pods_of("backup").await;
        let any = |phase| jobs.iter().any(|pod| pod.phase == phase);
        assert!(!any("Failed"), "the job has failed");
        any("Succeeded")
    })
    .await;
    restore(release, &place, &package).await;
}

scenario!(
    the_last_volume_recovers_a_lost_quorum,
    "quorum",
    Mistake {
        file: "templates/rescue.yaml",
        right: r#""resources" "securityContext""#,
        wrong: r#""resources""#,
        noticed: "violates PodSecurity",
    }
);
async fn the_last_volume_recovers_a_lost_quorum(release: &Release) {
    let place = create_bucket(release).await;
    release.run("kubectl create configmap company-ca --from-file ca.crt=/etc/ssl/certs/ca-certificates.crt").await;
    release.install("--set trustedCa.configMap=company-ca").await;
    // The values of an earlier restore must not shorten this one.
    release.upgrade(&format!("--set restore.from={place}/earlier,restore.until=1")).await;
    let package = Package::new("precious", "1.0.0");
    release.publish(&package).await;
    let before = release.healthy().await;
    let survivor = Client::new(&release.pod(&format!("{NODES}-2")).await.url(), &release.token());
    eventually("the last node has the crate", 60, async || {
        !survivor.index_lines("precious").await.is_empty()
    })
    .await;

    let lose_volumes = format!(
        "kubectl delete pvc data-{NODES}-0 data-{NODES}-1 --wait=false
        kubectl delete pod {NODES}-0 {NODES}-1 --grace-period 1"
    );
    release.run(&lose_volumes).await;

    // The steps share a variable, so they need one shell.
    let steps = ["--cascade=orphan", "rescue.nodes", "kubectl wait", "patch pv", "restore.from"];
    let commands = steps.map(|marker| block(RECOVERY, marker)).join("\n");
    let output = release.run(&commands.replace("s3://crates-backup", &place)).await;
    assert!(output.contains("last log entry: term"), "{output}");

    release.reachable().await;
    release.assert_has(&package).await;
    assert_ne!(release.healthy().await.history, before.history);
    release.upgrade("--set restore.from=").await;
    release.terminal.follow(GUIDE, "helm test").await;
}

/// Returns a place for backups in a new bucket.
async fn create_bucket(release: &Release) -> String {
    let bucket = format!("{}-backups", release.terminal.bucket);
    release.terminal.create_bucket(&bucket).await;
    format!("s3://{bucket}/production")
}

/// Deletes all volumes, and installs a new release from the backup.
async fn restore(release: &Release, place: &str, package: &Package) {
    let before = release.healthy().await;
    release.run("helm uninstall crates && kubectl delete pvc --selector app.kubernetes.io/instance=crates").await;
    release.begin_install(&format!("--set restore.from={place}")).await;
    eventually("the node gets the place of the backup", 60, async || {
        let log = release.log("crates-cratekeeper-0").await;
        log.contains(place)
    })
    .await;
    release.installed().await;
    release.assert_has(package).await;
    assert_ne!(release.healthy().await.history, before.history);
    release.terminal.follow(GUIDE, "helm test").await;
}
