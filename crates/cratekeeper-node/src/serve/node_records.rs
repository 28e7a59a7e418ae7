//! Gives the cluster access to the records of its nodes in blob storage.

use std::sync::Arc;

use cratekeeper_base::with_causes;
use cratekeeper_cluster::Records;
use cratekeeper_store::{REFILL_ADVICE, RecordStore, RecordStoreError, Store};

use super::store::RESTART_WARNING;

/// Returns access to the records in which nodes store their progress: one small object per data directory.
pub(super) fn records(store: &Store) -> Records {
    let record_store = store.node_records();
    let (read, write): (RecordStore, RecordStore) = (record_store.clone(), record_store);
    let store = store.clone();
    let failed = |error: RecordStoreError| with_causes(&error);
    Records {
        read: Arc::new(move |name| {
            let (record_store, store) = (read.clone(), store.clone());
            Box::pin(async move {
                if let Some(object) = record_store.get(&name).await.map_err(failed)? {
                    return Ok(Some(object.bytes));
                }
                // Without its share, a directory has no records either.
                match store.claimed_by().await {
                    Ok(Some(_)) => Ok(None),
                    Ok(None) => Err(format!(
                        "{} has no file CLUSTER. {REFILL_ADVICE}. {RESTART_WARNING}",
                        store.name()
                    )),
                    Err(error) => Err(with_causes(&error)),
                }
            })
        }),
        write: Arc::new(move |name, bytes| {
            let record_store = write.clone();
            Box::pin(async move { record_store.put(&name, bytes).await.map_err(failed) })
        }),
    }
}
