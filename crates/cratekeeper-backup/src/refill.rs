//! Compares a backup with the registry whose blob storage it refills. That registry can have later events, or a restore can have dropped some.

use std::collections::HashMap;
use std::sync::atomic::{AtomicU64, Ordering};

use cratekeeper_domain::{Event, InstallationEvent};
use cratekeeper_store::Store;
use cratekeeper_wire::decode_record;

use crate::archive::Archive;
use crate::packages::{EVENTS_PER_PAGE, RestoredPackages};
use crate::source::Source;
use crate::tarballs::lacking;

impl Archive {
    /// Returns the incarnation of the volume that bootstrapped the cluster.
    pub async fn founder(&self) -> anyhow::Result<Option<String>> {
        for segment in &self.manifest.segments {
            for record in self.records(segment).await? {
                if let Event::Installation(InstallationEvent::NodeAdmitted {
                    node: 1,
                    incarnation,
                }) = decode_record(&record)?.event
                {
                    return Ok(Some(incarnation));
                }
            }
        }
        Ok(None)
    }

    /// Returns the last event that the registry has, too. That is 0 for an unrelated registry, even if it has the same cluster ID.
    pub async fn last_shared_event(&self, registry: &Source) -> anyhow::Result<u64> {
        let (mut low, mut high) = (0, self.manifest.last_sequence);
        let mut candidate = high;
        while low < high {
            let theirs = registry.position(candidate).await?.chain_there;
            if theirs == Some(self.chain_at(candidate).await?) {
                low = candidate;
            } else {
                high = candidate - 1;
            }
            candidate = (low + high).div_ceil(2);
        }
        Ok(low)
    }
}

/// Returns `restored` with the files that the registry lacks now. Unlike the backup, it knows what was published or removed after the event `shared`.
pub async fn find_missing_packages(
    restored: &RestoredPackages,
    registry: &Source,
    shared: u64,
    until: u64,
    store: &Store,
    progress: &AtomicU64,
) -> anyhow::Result<RestoredPackages> {
    let mut after = if restored.missing_count + restored.unchecked == 0 { shared } else { 0 };
    let removals = registry.removals(after, until).await?;
    // These can be corrupt although they have the right size.
    let unrepaired: HashMap<_, _> =
        restored.missing.iter().map(|file| ((&file.checksum, &file.object), file.found)).collect();

    let mut current = RestoredPackages {
        copied: restored.copied,
        bytes: restored.bytes,
        lacks_metadata: restored.lacks_metadata,
        ..RestoredPackages::default()
    };
    while after < until {
        let end = until.min(after + EVENTS_PER_PAGE);
        let (mut lost, mut unchecked) = (Vec::new(), Vec::new());
        let mut batches = registry.records(after, end);
        while let Some(batch) = batches.recv().await {
            for needed in removals.lasting(&batch?)?.into_iter().filter(|it| !it.is_public) {
                let file = needed.clone().missing(None);
                match unrepaired.get(&(&file.checksum, &file.object)).copied() {
                    Some(found) => lost.push((needed, found)),
                    None => unchecked.push(needed),
                }
            }
        }

        lost.extend(lacking(store, unchecked).await?);
        current.note_missing(lost);
        after = end;
        progress.store(after, Ordering::Relaxed);
    }
    Ok(current)
}
