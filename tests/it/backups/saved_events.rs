//! The leader saves events in the blob storage. A restore reads them only on request, and names what it cannot recover.

use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};

use cratekeeper_tests::{
    Cli, Client, Cluster, S3Server, Scratch, Setup, path_text, wait_for, wait_until,
};
use serde_json::Value;

use super::{copy, end_of_backup, lose_everything, publish, write};
use crate::operator_mistakes::refuses;

fn restore(cluster: &Cluster, node: usize, from: &Path) -> Cli {
    Cli::new("restore --take-over-store --from")
        .arg(from)
        .arg("--config")
        .arg(cluster.nodes[node].config())
}

fn current_folder(store: &Path) -> PathBuf {
    let history = fs::read_to_string(store.join("events/current")).unwrap_or_default();
    store.join("events").join(history.trim())
}

fn read_manifest(store: &Path) -> Option<Value> {
    let text = fs::read(current_folder(store).join("manifest.json")).ok()?;
    serde_json::from_slice(&text).ok()
}

/// Returns the newest event of the first node, once a record in `nodes/` names it.
async fn wait_recorded(cluster: &Cluster) -> u64 {
    wait_for("the voter records its progress", async || {
        let newest = cluster.admin().sequence().await;
        let files = fs::read_dir(cluster.store().join("nodes")).ok()?.flatten();
        // A record is written under a hidden name, and counts only after its renaming.
        let files = files.filter(|file| !file.file_name().to_string_lossy().starts_with('.'));
        let mut records = files.filter_map(|file| fs::read_to_string(file.path()).ok());
        records.any(|record| record.contains(&format!("\"sequence\":{newest}}}"))).then_some(newest)
    })
    .await
}

/// Returns the manifest, once it has all events of the first node.
async fn wait_saved(cluster: &Cluster, store: &Path) -> Value {
    wait_for("all events are saved", async || {
        let status = cluster.admin().cluster().await;
        let sequence = cluster.admin().sequence().await;
        let manifest = read_manifest(store)?;
        (manifest["history"] == status["history"] && manifest["last_sequence"] == sequence)
            .then_some(manifest)
    })
    .await
}

/// A lost volume, whose saved events have an account that its backup lacks.
struct StaleBackup {
    cluster: Cluster,
    backup: PathBuf,
    /// Last event of the backup.
    end: u64,
    intruder: Client,
}

impl StaleBackup {
    async fn new(setup: Setup) -> StaleBackup {
        let mut cluster = setup.start().await;
        let (admin, backup) = (cluster.admin(), cluster.scratch.path().join("backup"));
        wait_saved(&cluster, &cluster.store()).await;
        publish(&admin, "kept", 1).await;
        let end = admin.sequence().await;
        cluster.cli("backup create --to").arg(&backup).ok().await;

        let intruder = admin.publisher("intruder").await;
        cluster.nodes[0].stop().await;
        cluster.nodes[0].wipe();
        StaleBackup { cluster, backup, end, intruder }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_restore_stops_if_the_bucket_has_newer_events() {
    let mut cluster = Setup::nodes(1).start().await;
    let (admin, store) = (cluster.admin(), cluster.store());
    let (backup, events) = (cluster.scratch.path().join("backup"), store.join("events"));
    let first = wait_saved(&cluster, &store).await;
    publish(&admin, "early", 1).await;
    cluster.cli("backup create --to").arg(&backup).ok().await;
    publish(&admin, "late", 2).await;
    cluster.nodes[0].stop().await;
    cluster.nodes[0].wipe();

    let (claim, folder) = (fs::read(store.join("CLUSTER")).unwrap(), current_folder(&store));
    let choices =
        [format!("`--from {}`", folder.display()), end_of_backup(&backup).replace('=', " ")];
    for flags in [&[][..], &["--until-time=2999-01-01T00:00:00Z"]] {
        let refusal = restore(&cluster, 0, &backup).args(flags).fails().await;
        assert!(choices.iter().all(|choice| refusal.contains(choice)), "{refusal}");
    }
    assert!(!cluster.nodes[0].directory.join("RESTORING").exists());
    assert_eq!(fs::read(store.join("CLUSTER")).unwrap(), claim);

    restore(&cluster, 0, &folder).ok().await;
    cluster.nodes[0].start_and_wait().await;
    admin.download("late", "1.1.0").await.expect_status(200);
    wait_saved(&cluster, &store).await;
    lose_everything(&mut cluster);

    // The first history is complete, but its successor has continued it.
    let refusal = restore(&cluster, 0, &folder).fails().await;
    assert!(refusal.contains(path_text(&current_folder(&store))), "{refusal}");

    let unknown =
        restore(&cluster, 0, &events).arg("--until-chain").arg("ab".repeat(32)).fails().await;
    assert!(unknown.contains("no event of the backup has the chain hash"), "{unknown}");
    let chain = first["chain"].as_str().unwrap();
    assert!(cluster.nodes[0].said().contains(chain));
    restore(&cluster, 0, &events).args(["--until-chain", chain]).ok().await;
    cluster.nodes[0].start_and_wait().await;
    admin.download("early", "1.0.0").await.expect_status(404);

    // A forgotten end of a restore must not drop everything that has happened since.
    wait_saved(&cluster, &store).await;
    lose_everything(&mut cluster);
    cluster.nodes[0].set("cluster.restore_from", path_text(&events));
    cluster.nodes[0].set("cluster.restore_until", chain);
    cluster.nodes[0].start();
    refuses(&mut cluster, 0, &["Remove cluster.restore_until"]).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_configured_restore_ends_at_the_backup_only_on_request() {
    let StaleBackup { mut cluster, backup, end, intruder } =
        StaleBackup::new(Setup::nodes(1)).await;
    let (admin, store) = (cluster.admin(), cluster.store());
    let (claim, folder) = (fs::read(store.join("CLUSTER")).unwrap(), current_folder(&store));

    cluster.nodes[0].set("cluster.restore_from", path_text(&backup));
    cluster.nodes[0].start();
    let from = format!("`--set restore.from={}`", folder.display());
    refuses(&mut cluster, 0, &[&from, &format!("`--set restore.until={end}`")]).await;
    assert_eq!(fs::read(store.join("CLUSTER")).unwrap(), claim);
    assert!(!cluster.nodes[0].directory.join("RESTORING").exists());

    cluster.nodes[0].set("cluster.restore_until", end.to_string());
    cluster.nodes[0].start_and_wait().await;
    admin.download("kept", "1.0.0").await.expect_status(200);
    intruder.download("kept", "1.0.0").await.expect_status(401);

    wait_saved(&cluster, &store).await;
    let dropped = Cli::new("backup verify --output json").arg(&folder).ok().await;
    assert!(serde_json::from_str::<Value>(&dropped).unwrap()["sequence"].as_u64() > Some(end));
}

#[tokio::test(flavor = "multi_thread")]
async fn an_interrupted_restore_also_stops_for_newer_events() {
    let StaleBackup { mut cluster, backup, intruder, .. } =
        StaleBackup::new(Setup::nodes(1).faulty()).await;
    let (node, folder) = (&cluster.nodes[0], current_folder(&cluster.store()));

    // At the second point, the interrupted restore already holds the store.
    for point in ["restore-marked", "restore-claimed"] {
        node.abort_at(point).await;
        let first = node.faulty_cli("restore --take-over-store --from").arg(&backup);
        first.arg(end_of_backup(&backup)).arg("--config").arg(node.config()).run().await;
        node.disarm().await;

        let refusal = restore(&cluster, 0, &backup).fails().await;
        assert!(refusal.contains("has newer events"), "{point}: {refusal}");
        assert!(node.directory.join("RESTORING").exists(), "{point}");
    }

    restore(&cluster, 0, &folder).ok().await;
    cluster.nodes[0].start_and_wait().await;
    intruder.download("kept", "1.0.0").await.expect_status(200);
}

#[tokio::test(flavor = "multi_thread")]
async fn no_events_are_saved_inside_the_data_directory() {
    let mut cluster = Setup::nodes(1).prepare(|_| {});
    let store = cluster.nodes[0].directory.join("tarballs");
    cluster.nodes[0].set("tarballs.directory", path_text(&store));
    cluster.nodes[0].start_and_wait().await;
    publish(&cluster.admin(), "anvils", 1).await;
    cluster.nodes[0].stop().await;

    assert!(store.join("CLUSTER").exists() && !store.join("events").exists());
}

#[tokio::test(flavor = "multi_thread")]
async fn the_bucket_restores_a_registry_that_is_lost_again_before_a_save() {
    const EVENTS: &str = "s3://crates/team/events";
    let scratch = Scratch::new();
    let s3 = S3Server::with_objects_as_files(&scratch).await;
    let setup = Setup::nodes(1)
        .store(s3.store())
        .set("tarballs.prefix", "team")
        .set("backup.access_key_id", "another-account")
        .set("backup.secret_access_key", "another-secret");
    let mut cluster = setup.start_in(scratch).await;
    wait_saved(&cluster, &s3.data().join("team")).await;
    publish(&cluster.admin(), "anvils", 1).await;
    assert!(!cluster.nodes[0].metrics().await.contains("cratekeeper_backup_"));
    cluster.nodes[0].stop().await;
    cluster.nodes[0].wipe();

    cluster.nodes[0].start();
    let advice = format!("`--set restore.from={EVENTS}`");
    refuses(&mut cluster, 0, &[advice.as_str()]).await;
    restore(&cluster, 0, Path::new(EVENTS)).ok().await;
    cluster.nodes[0].wipe();

    cluster.nodes[0].set("cluster.restore_from", EVENTS);
    cluster.nodes[0].start_and_wait().await;
    cluster.admin().download("anvils", "1.0.0").await.expect_status(200);
}

#[tokio::test(flavor = "multi_thread")]
async fn an_idle_leader_repairs_saved_events_but_only_in_its_own_store() {
    let mut cluster = Setup::nodes(1).start().await;
    let store = cluster.store();
    let manifest = wait_saved(&cluster, &store).await;
    let folder = current_folder(&store);
    let verify = || Cli::new("backup verify").arg(store.join("events"));

    cluster.nodes[0].stop().await;
    write(&folder.join(manifest["segments"][0]["file"].as_str().unwrap()), b"corrupt");
    cluster.nodes[0].start_and_wait().await;
    wait_until("the segment is repaired", async || verify().run().await.success).await;

    write(&folder.join("manifest.json"), b"corrupt");
    fs::remove_file(store.join("events/current")).unwrap();
    wait_saved(&cluster, &store).await;
    verify().ok().await;

    write(&store.join("CLUSTER"), b"tests another-history\n");
    fs::remove_dir_all(store.join("events")).unwrap();
    cluster.nodes[0].stop().await;
    assert!(cluster.nodes[0].said().contains("belongs to another registry"));
    assert!(!store.join("events").exists());
}

#[tokio::test(flavor = "multi_thread")]
async fn a_backup_that_differs_from_the_saved_events_is_refused() {
    let mut cluster = Setup::nodes(1).start().await;
    let (admin, store, volume) =
        (cluster.admin(), cluster.store(), cluster.nodes[0].directory.clone());
    let [backup, old_store, old_volume] =
        ["backup", "old-store", "old-volume"].map(|name| cluster.scratch.path().join(name));
    wait_saved(&cluster, &store).await;
    cluster.nodes[0].stop().await;
    copy(&store, &old_store);
    copy(&volume, &old_volume);

    // Like the volume of a former leader, the backup ends with events that the cluster replaces.
    cluster.nodes[0].start_and_wait().await;
    publish(&admin, "replaced", 1).await;
    cluster.cli("backup create --to").arg(&backup).ok().await;
    lose_everything(&mut cluster);
    fs::remove_dir_all(&store).unwrap();
    copy(&old_store, &store);
    copy(&old_volume, &volume);
    cluster.nodes[0].start_and_wait().await;
    publish(&admin, "committed", 2).await;
    cluster.nodes[0].stop().await;
    cluster.nodes[0].wipe();

    let refusal = restore(&cluster, 0, &backup).fails().await;
    let folder = current_folder(&store);
    assert!(refusal.contains(&format!("`--from {}`", folder.display())), "{refusal}");
    assert!(refusal.contains("differ from") && refusal.contains("may be forged"), "{refusal}");
    assert!(!refusal.contains("newer events"), "{refusal}");
    assert!(refusal.find("--until-sequence") < refusal.find("--from"), "{refusal}");
}

#[tokio::test(flavor = "multi_thread")]
async fn unreadable_saved_events_stop_a_restore() {
    let mut cluster = Setup::nodes(1).start().await;
    let (store, backup) = (cluster.store(), cluster.scratch.path().join("backup"));
    wait_saved(&cluster, &store).await;
    cluster.cli("backup create --to").arg(&backup).ok().await;
    publish(&cluster.admin(), "late", 1).await;
    cluster.nodes[0].stop().await;
    cluster.nodes[0].wipe();

    let (path, end) = (current_folder(&store).join("manifest.json"), end_of_backup(&backup));
    let (intact, mut newer) = (fs::read(&path).unwrap(), read_manifest(&store).unwrap());
    newer["format"] = 99.into();
    for content in [b"corrupt", &intact[..intact.len() / 2], newer.to_string().as_bytes()] {
        write(&path, content);
        let refusal = restore(&cluster, 0, &backup).fails().await;
        assert!(refusal.contains(&end.replace('=', " ")), "{refusal}");
    }
    restore(&cluster, 0, &backup).arg(end).ok().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn other_users_cannot_read_saved_events() {
    let cluster = Setup::nodes(1).start().await;
    let store = cluster.store();
    wait_saved(&cluster, &store).await;

    for folder in [store.join("events"), current_folder(&store)] {
        assert_eq!(fs::metadata(folder).unwrap().permissions().mode() & 0o007, 0);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_configured_restore_replaces_only_the_history_that_it_names() {
    let StaleBackup { mut cluster, backup, end, intruder } =
        StaleBackup::new(Setup::nodes(1)).await;
    let (admin, store) = (cluster.admin(), cluster.store());
    restore(&cluster, 0, &store.join("events")).ok().await;
    cluster.nodes[0].start_and_wait().await;
    let saved = wait_saved(&cluster, &store).await;
    let later = saved["history"].as_str().unwrap();
    lose_everything(&mut cluster);

    // The refusal comes before the replay, which would fail without the segments.
    let (segments, aside) = (backup.join("segments"), backup.join("aside"));
    fs::rename(&segments, &aside).unwrap();
    cluster.nodes[0].set("cluster.restore_from", path_text(&backup));
    cluster.nodes[0].start();
    let choice = format!("`--set restore.replaces={later},restore.until={end}`");
    refuses(&mut cluster, 0, &[&choice]).await;
    fs::rename(&aside, &segments).unwrap();

    cluster.nodes[0].unset("cluster.restore_from");
    cluster.nodes[0].start();
    refuses(&mut cluster, 0, &["was bootstrapped earlier"]).await;

    cluster.nodes[0].set("cluster.restore_from", path_text(&backup));
    cluster.nodes[0].set("cluster.restore_until", end.to_string());
    cluster.nodes[0].set("cluster.restore_replaces", later);
    cluster.nodes[0].start_and_wait().await;
    admin.download("kept", "1.0.0").await.expect_status(200);
    intruder.download("kept", "1.0.0").await.expect_status(401);

    // The forgotten settings do not drop the next history.
    let saved = wait_saved(&cluster, &store).await;
    wait_recorded(&cluster).await;
    lose_everything(&mut cluster);
    cluster.nodes[0].start();
    let next = format!("restore.replaces={},", saved["history"].as_str().unwrap());
    refuses(&mut cluster, 0, &[&next]).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_restore_can_exclude_events_that_another_writer_appended() {
    let mut cluster = Setup::nodes(1).start().await;
    let (admin, store) = (cluster.admin(), cluster.store());
    let (backup, events) = (cluster.scratch.path().join("backup"), store.join("events"));
    publish(&admin, "kept", 1).await;
    cluster.cli("backup create --to").arg(&backup).ok().await;
    cluster.nodes[0].stop().await;
    let genuine = read_manifest(&store).unwrap();
    let chain = genuine["chain"].as_str().unwrap();
    assert!(cluster.nodes[0].said().contains(chain));

    // The CLI is the other writer. It appends an account and a token with a valid chain.
    cluster.nodes[0].set("backup.events_in_bucket", false);
    cluster.nodes[0].start_and_wait().await;
    admin.publisher("intruder").await;
    cluster.cli("backup create --without-packages --to").arg(current_folder(&store)).ok().await;
    Cli::new("backup verify").arg(&events).ok().await;

    for command in [
        restore(&cluster, 0, &backup).arg(end_of_backup(&backup)),
        restore(&cluster, 0, &events).args(["--until-chain", chain]),
    ] {
        lose_everything(&mut cluster);
        let refusal = restore(&cluster, 0, &backup).fails().await;
        assert!(refusal.contains("has newer events"), "{refusal}");
        command.ok().await;
        cluster.nodes[0].start_and_wait().await;
        admin.download("kept", "1.0.0").await.expect_status(200);
        let history = admin.history().await;
        assert!(!history.iter().any(|event| event.to_string().contains("intruder")));
    }

    // The last history has saved nothing. The configuration alone must not replace it with the older one.
    publish(&admin, "unsaved", 5).await;
    wait_recorded(&cluster).await;
    lose_everything(&mut cluster);
    cluster.nodes[0].unset("backup.events_in_bucket");
    cluster.nodes[0].set("cluster.restore_from", path_text(&events));
    cluster.nodes[0].start();
    refuses(&mut cluster, 0, &["restored later than this backup"]).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_new_leader_continues_the_saved_events() {
    let cluster = Setup::nodes(3).start().await;
    let (store, first) = (cluster.store(), cluster.leader().await);

    // The first leader returns to a manifest that another node has extended.
    for (name, leader) in [("anvils", (first + 1) % 3), ("hammers", first)] {
        publish(&cluster.admin(), name, 1).await;
        cluster.transfer_leader(leader).await;
        publish(&cluster.admin(), &format!("more-{name}"), 1).await;
        wait_saved(&cluster, &store).await;
    }
    Cli::new("backup verify").arg(store.join("events")).ok().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_founders_claim_is_recognized_without_its_volume_or_record() {
    let mut cluster = Setup::nodes(3).start().await;
    let (admin, store) = (cluster.admin_at(1), cluster.store());
    let claim = fs::read_to_string(store.join("CLUSTER")).unwrap();
    let (_, founder) = claim.trim().split_once("founded-by:").unwrap();
    let record = store.join("nodes").join(founder);
    wait_until("the founder has a record", async || record.exists()).await;
    cluster.transfer_leader(1).await;
    cluster.nodes[0].kill();
    fs::remove_file(record).unwrap();

    publish(&admin, "anvils", 1).await;
    let published = admin.sequence().await;
    cluster.nodes[1].stop().await;
    assert!(read_manifest(&store).unwrap()["last_sequence"].as_u64() >= Some(published));

    write(&store.join("CLUSTER"), claim.replace(founder, "another-volume").as_bytes());
    cluster.nodes[2].stop().await;
    assert!(cluster.nodes[2].said().contains("belongs to another registry"));
}

#[tokio::test(flavor = "multi_thread")]
async fn failed_saves_count_as_lag() {
    let mut cluster = Setup::nodes(1).start().await;
    let store = cluster.store();
    wait_saved(&cluster, &store).await;
    cluster.nodes[0].stop().await;
    fs::remove_dir_all(store.join("events")).unwrap();
    fs::write(store.join("events"), "not a folder").unwrap();
    cluster.nodes[0].start_and_wait().await;

    let node = &cluster.nodes[0];
    wait_until("the leader reports lag", async || {
        node.said().contains("cannot save events")
            && node.metric("cratekeeper_saved_events_lag_seconds").await > Some(0.0)
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_recovery_from_an_outdated_read_replica_names_its_gap() {
    let mut cluster = Setup::nodes(1).set("backup.events_in_bucket", false).start().await;
    let reader = cluster.add_reader();
    reader.unset("cluster.id");
    reader.start_and_wait().await;
    publish(&cluster.admin(), "kept", 1).await;
    cluster.wait_converged().await;
    cluster.nodes[1].kill();

    publish(&cluster.admin(), "lost", 1).await;
    let newest = wait_recorded(&cluster).await;
    cluster.nodes[0].kill();

    let (backup, reader) = (cluster.scratch.path().join("backup"), &mut cluster.nodes[1]);
    let create = Cli::new("backup create --without-packages --to").arg(&backup);
    create.arg("--data-dir").arg(&reader.directory).arg("--config").arg(reader.config()).ok().await;
    reader.wipe();
    let restored = restore(&cluster, 1, &backup).args(["--output", "json"]).succeeds().await;
    let result: Value = serde_json::from_str(&restored.stdout).unwrap();
    let last = result["events"].as_u64().unwrap();
    assert_eq!(result["missing_events"], newest - last);
    let gap = format!("events {} to {newest} are missing", last + 1);
    assert!(restored.stderr.contains(&gap), "{}", restored.stderr);

    // Earlier manuals add this setting.
    cluster.nodes[1].wipe();
    restore(&cluster, 1, &backup).args(["--set", "cluster.start=found"]).ok().await;
    cluster.nodes[1].start_and_wait().await;
    cluster.admin_at(1).download("kept", "1.0.0").await.expect_status(200);
    publish(&cluster.admin_at(1), "later", 1).await;
}
