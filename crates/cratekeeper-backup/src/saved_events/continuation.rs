//! What blob storage knows about the time after a backup: newer saved events, and how far the nodes had come.

use anyhow::{anyhow, ensure};
use cratekeeper_cluster::recorded_sequence;
use cratekeeper_store::Store;
use cratekeeper_wire::backup::BrokenBackup;

use super::is_history_id;
use crate::archive::Archive;

/// Extends a backup with the newer events of its history in `store`. If these are corrupt, leaves it as it is, and returns why.
pub async fn add_saved_events(
    archive: &mut Archive,
    store: &Store,
) -> anyhow::Result<Option<BrokenBackup>> {
    match newer_events(archive, store).await {
        Ok(Some(saved)) => archive.extend(saved),
        Ok(None) => {}
        Err(error) => {
            let end = archive.manifest.last_sequence;
            return error.downcast::<BrokenBackup>().map(Some).map_err(|error| {
                anyhow!(
                    "cannot add the saved events: {error:#}. To use only this backup, add `--until-sequence {end}`, or set cluster.restore_until (chart: restore.until)"
                )
            });
        }
    }
    Ok(None)
}

/// Returns the saved events if they continue the backup.
async fn newer_events(archive: &Archive, store: &Store) -> anyhow::Result<Option<Archive>> {
    let Some(saved) = find(store, &archive.manifest.owner.history).await? else {
        return Ok(None);
    };
    let (end, saved_end) = (archive.manifest.last_sequence, saved.manifest.last_sequence);

    // Only the operator can tell an unacknowledged end of a volume from a forgery in the bucket.
    let common = end.min(saved_end);
    let (ours, theirs) = (archive.chain_at(common).await?, saved.chain_at(common).await?);
    ensure!(
        ours == theirs,
        "the {end} events of this backup differ from the {saved_end} events that its cluster saved in the blob storage. \
         The volume of a former leader can end with changes that were never acknowledged. In that case, restore from {} instead. \
         Otherwise, the saved events may be forged",
        saved.record_store.location()
    );

    // Corruption there must not fail the restore of an intact backup.
    let segments = &saved.manifest.segments;
    let first_new = segments.partition_point(|it| it.last <= end);
    for segment in &segments[first_new..] {
        saved.records(segment).await?;
    }
    Ok((end < saved_end).then_some(saved))
}

/// How far a history is known to have come. 0 stands for no event.
pub struct NewestEvents {
    /// The newest saved event, if the manifest can be read.
    pub saved: u64,
    /// The newest committed event. Nodes record that about every ten seconds.
    pub committed: u64,
}

pub async fn newest_events(store: &Store, history: &str) -> anyhow::Result<NewestEvents> {
    let archive = find(store, history).await.unwrap_or_default();
    let saved = archive.map_or(0, |it| it.manifest.last_sequence);
    let mut committed = saved;

    let records = store.node_records();
    let mut entries = records.list_all().await?;
    entries.retain(|it| !it.name.contains('/'));
    for entry in entries {
        let record = records.content(&entry.name).await?.unwrap_or_default();
        committed = committed.max(recorded_sequence(&record, history).unwrap_or(0));
    }
    Ok(NewestEvents { saved, committed })
}

async fn find(store: &Store, history: &str) -> anyhow::Result<Option<Archive>> {
    if !is_history_id(history) {
        return Ok(None);
    }
    let saved = Archive::find(&store.saved_events(history)).await?;
    Ok(saved.filter(|it| it.manifest.owner.history == history))
}
