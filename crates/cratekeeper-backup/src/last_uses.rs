//! The last uses of releases in a backup. Without them, retention does not know which images were pulled last. Nodes verify the object, and complete
//! an old one. Earlier releases ignore the copy.

use cratekeeper_downloads::LAST_USES;
use cratekeeper_store::{RecordStore, Store};

use crate::source::{LAST_USES_PATH, Source};

/// Keeps the earlier copy if the source has no such object.
pub(crate) async fn copy_last_uses(source: &Source, backup: &RecordStore) -> anyhow::Result<()> {
    if let Some(content) = source.metadata(LAST_USES_PATH).await?
        && backup.content(LAST_USES).await?.as_ref() != Some(&content)
    {
        backup.put(LAST_USES, content).await?;
    }
    Ok(())
}

/// Leaves an object that the store still has, because that is usually newer.
pub(crate) async fn restore_last_uses(backup: &RecordStore, to: &Store) -> anyhow::Result<()> {
    let records = to.download_records();
    if let Some(copy) = backup.content(LAST_USES).await?
        && records.content(LAST_USES).await?.is_none()
    {
        records.put(LAST_USES, copy).await?;
    }
    Ok(())
}
