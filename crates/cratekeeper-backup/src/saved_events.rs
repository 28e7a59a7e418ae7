//! The events that the leader saves in the registry's own blob storage. Each history has a folder there, with an ordinary backup without
//! packages. The record `current` next to these folders names the history that saved last.

pub(crate) mod continuation;
mod merging;
pub(crate) mod saver;

use cratekeeper_store::{RecordStore, RecordStoreError};

const CURRENT: &str = "current";

/// Returns the history that has last saved its events in the folder `parent`. A corrupt record names none.
pub async fn saved_history(parent: &RecordStore) -> Result<Option<String>, RecordStoreError> {
    let content = parent.content(CURRENT).await?.unwrap_or_default();
    let history = String::from_utf8_lossy(&content).trim().to_owned();
    Ok(is_history_id(&history).then_some(history))
}

/// IDs from stored data become names of folders, so they must not contain a path.
fn is_history_id(text: &str) -> bool {
    (1..=64).contains(&text.len())
        && text.bytes().all(|it| it.is_ascii_alphanumeric() || it == b'-')
}
