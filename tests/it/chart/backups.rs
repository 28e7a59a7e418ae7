//! The values for backups, and what the notes say about them.

use cratekeeper_tests::chart::Helm;
use insta::assert_snapshot;

use super::BUCKET;

const BACKUP: &str = "--set=backup.to=s3://crates-backup";
const NO_PACKAGES: &str = "--set=backup.bucketPackages=false";
const NO_EVENTS: &str = "--set=backup.eventsInBucket=false";
const CRON_JOB: &str = "--set=backup.cronJob.enabled=true";
/// Helm 3 prints notes only with a cluster, so an object includes their line.
const LOSSES: &str = r#"--set-json=extraObjects=[{"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "notes"},
    "data": {"line": "{{ include `cratekeeper/templates/NOTES.txt` $ | regexFind `Losing.*` }}"}}]"#;

#[test]
fn the_notes_say_what_each_loss_would_cost() {
    let Some(helm) = Helm::installed().pop() else { return };
    let cases: [&[&str]; 7] = [
        &[],
        &[BUCKET],
        &[BUCKET, NO_EVENTS],
        &[BUCKET, NO_EVENTS, BACKUP, NO_PACKAGES],
        &[BUCKET, NO_EVENTS, "--set=backup.to=s3://crates/backup"],
        &[BUCKET, NO_EVENTS, BACKUP],
        &[BUCKET, BACKUP, CRON_JOB],
    ];

    let lines = cases.map(|values| {
        let rendering = helm.rendered(None, &[values, &[LOSSES]].concat());
        rendering.get("ConfigMap", "notes")["data"]["line"].as_str().unwrap().to_owned()
    });

    assert_snapshot!(lines.join("\n"), @r"
    Losing the volume would cost the whole registry.
    Losing the bucket would cost all packages; losing all node volumes would cost the last minute of changes.
    Losing the bucket would cost all packages; losing all node volumes would cost the whole registry.
    Losing the bucket would cost all packages; losing all node volumes would cost the changes since the last backup.
    Losing the bucket would cost all packages; losing all node volumes would cost the changes since the last backup.
    Losing the bucket would cost the packages since the last backup; losing all node volumes would cost the changes since the last backup.
    Losing the bucket would cost the packages since the last backup; losing all node volumes would cost the last minute of changes.
    ");
}

#[test]
fn the_cron_job_copies_the_packages_of_a_bucket_but_a_rescue_does_not() {
    let Some(helm) = Helm::installed().pop() else { return };
    let copies = |kind: &str, name: &str, values: &[&str]| {
        let rendering = helm.rendered(None, &[&[BUCKET], values].concat());
        !rendering.get(kind, name).to_string().contains("--without-packages")
    };

    assert!(copies("CronJob", "crates-cratekeeper-backup", &[CRON_JOB, BACKUP]));
    assert!(!copies("CronJob", "crates-cratekeeper-backup", &[CRON_JOB, BACKUP, NO_PACKAGES]));
    let rescue = "--set=rescue.to=s3://crates-backup,rescue.nodes={crates-cratekeeper-0}";
    assert!(!copies("Pod", "crates-cratekeeper-0-rescue", &[rescue]));
}
