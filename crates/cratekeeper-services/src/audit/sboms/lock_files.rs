//! Reads the lock file in the tarball of a crate, which is its list unless the publisher has uploaded one.

use std::time::Duration;

use anyhow::Context;
use cratekeeper_base::BlockingPool;
use cratekeeper_domain::{Checksum, CrateName, PackageId, Version};
use cratekeeper_formats::krate::packaged_lock::PackagedLock;
use cratekeeper_formats::sbom::Sbom;
use futures::future::BoxFuture;
use tokio::time::timeout;

use crate::app::App;
use crate::releases::spooling::spool_file;

/// From this size of a tarball on, a record keeps the result. A smaller one is as quick to read as its record.
const RECORDED_BYTES_MIN: u64 = 64 << 10;
/// Records only save time, so nothing waits longer for one.
const RECORD_TIMEOUT: Duration = Duration::from_secs(2);

static UNPACKING: BlockingPool = BlockingPool::new(2);

/// Returns the lock file of a version, and the time of its publication. It can name hidden crates.
pub fn load_lock<'a>(
    app: &'a App,
    id: &'a PackageId,
    version: &'a str,
) -> BoxFuture<'a, anyhow::Result<(PackagedLock, u64)>> {
    Box::pin(async move {
        let name = CrateName::parse(id.name())?.canonical();
        let found = app.cluster.read().version(&name, &Version::parse(version)?)?;
        let (published, facts) = found.context("there is no such version")?;

        let lock = if facts.dependencies.is_empty() {
            let mut list = Sbom::default();
            list.add_local_crate(facts.name.as_str(), version);
            PackagedLock::List(list)
        } else if app.audit.sboms.is_known_library(published.checksum) {
            PackagedLock::Library
        } else if published.tarball_bytes < RECORDED_BYTES_MIN {
            unpack(app, facts.name, published.checksum).await?
        } else {
            unpack_once(app, facts.name, published.checksum).await?
        };
        Ok((lock, published.published_at_ms))
    })
}

async fn unpack_once(
    app: &App,
    name: CrateName,
    tarball: Checksum,
) -> anyhow::Result<PackagedLock> {
    // The number changes with what is extracted.
    let (records, record) = (app.store.sbom_records(), format!("lock-1-{tarball}"));
    if let Ok(Ok(Some(stored))) = timeout(RECORD_TIMEOUT, records.content(&record)).await
        && let Ok(lock) = UNPACKING.run(move || PackagedLock::from_stored(&stored)).await?
    {
        return Ok(lock);
    }

    let unpacked = unpack(app, name, tarball).await?;
    let (encoded, lock) = UNPACKING.run(move || (unpacked.to_stored(), unpacked)).await?;
    if let Ok(Err(error)) = timeout(RECORD_TIMEOUT, records.put(&record, encoded?.into())).await {
        tracing::debug!(%error, "cannot store the lock file of a crate");
    }
    Ok(lock)
}

async fn unpack(app: &App, name: CrateName, tarball: Checksum) -> anyhow::Result<PackagedLock> {
    let file = spool_file(&app.store, &app.settings.spool_dir, tarball.into()).await?;
    let unpacking = UNPACKING.run(move || {
        let mut reader = file.open()?;
        let lock = PackagedLock::read(name, &mut reader, file.bytes);
        reader.failed().map_or(Ok(lock), Err)
    });
    Ok(unpacking.await??)
}
