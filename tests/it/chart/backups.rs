//! The values for backups, and what the notes say about them.

use cratekeeper_tests::chart::Helm;
use insta::assert_snapshot;

const BUCKET: &str = "--set=tarballs.kind=s3,tarballs.s3.bucket=crates,tarballs.s3.region=eu";
const COPIES_PACKAGES: &str = "--set=backup.to=s3://crates-backup,backup.bucketPackages=true";
const SAVES_EVENTS: &str = "--set=backup.eventsInBucket=true";
const CRON_JOB: &str = "--set=backup.cronJob.enabled=true";
/// Helm 3 prints notes only with a cluster, so an object includes their line.
const LOSSES: &str = r#"--set-json=extraObjects=[{"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "notes"},
    "data": {"line": "{{ include `cratekeeper/templates/NOTES.txt` $ | regexFind `Losing.*` }}"}}]"#;

#[test]
fn the_notes_say_what_each_loss_would_cost() {
    let Some(helm) = Helm::installed().pop() else { return };
    let cases: [&[&str]; 8] = [
        &[],
        &[BUCKET, SAVES_EVENTS],
        &[BUCKET, SAVES_EVENTS, "--set=config.cluster.feature_level_max=24"],
        &[BUCKET, COPIES_PACKAGES, "--set=backup.to=/tmp/backup"],
        &[BUCKET, "--set=backup.to=s3://crates-backup"],
        &[BUCKET, COPIES_PACKAGES, "--set=backup.to=s3://crates/backup"],
        &[BUCKET, COPIES_PACKAGES],
        &[BUCKET, COPIES_PACKAGES, CRON_JOB, SAVES_EVENTS],
    ];

    let lines = cases.map(|values| {
        let rendering = helm.rendered(None, &[values, &[LOSSES]].concat());
        rendering.get("ConfigMap", "notes")["data"]["line"].as_str().unwrap().to_owned()
    });

    assert_snapshot!(lines.join("\n"), @r"
    Losing the volume would cost the whole registry.
    Losing the bucket would cost all packages; losing all node volumes would cost the last minute of changes.
    Losing the bucket would cost all packages; losing all node volumes would cost the whole registry.
    Losing the bucket would cost all packages; losing all node volumes would cost the whole registry.
    Losing the bucket would cost all packages; losing all node volumes would cost the changes since the last backup.
    Losing the bucket would cost all packages; losing all node volumes would cost the changes since the last backup.
    Losing the bucket would cost the packages since the last backup; losing all node volumes would cost the changes since the last backup.
    Losing the bucket would cost the packages since the last backup; losing all node volumes would cost the last minute of changes.
    ");
}

#[test]
fn the_cron_job_copies_packages_from_a_bucket_on_request() {
    let Some(helm) = Helm::installed().pop() else { return };
    let copies = |value: &str| {
        let rendering = helm.rendered(None, &[BUCKET, CRON_JOB, value]);
        let job = rendering.get("CronJob", "crates-cratekeeper-backup");
        job.to_string().contains("--bucket-packages")
    };

    assert!(copies(COPIES_PACKAGES));
    assert!(!copies("--set=backup.to=s3://crates-backup"));
}
