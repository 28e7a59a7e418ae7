//! Reads what versions need from their facts and files, each only once. Memory and a record for each package keep the result, and both may be lost.

use std::collections::HashMap;

use anyhow::Context;
use bytes::Bytes;
use cratekeeper_domain::{Checksum, PackageId, PackageVersion};
use cratekeeper_formats::requirements::{Extract, ExtractBuilder, Outline, Statements};
use futures::future::{BoxFuture, try_join_all};
use parking_lot::Mutex;

use crate::app::App;
use crate::releases::spooling::spool_file;

/// Memory for encoded extracts. A million versions usually need less.
const MEMORY_BYTES_MAX: usize = 24 << 20;
/// Maximum number of files that are read at the same time.
const FILES_IN_FLIGHT_MAX: usize = 8;
/// A record is written after each file that was read, or after the facts of this many versions. Fewer are cheaper to read again.
const FACTS_PER_RECORD_MIN: usize = 20;

#[derive(Default)]
pub(in crate::storage::retention) struct Dependencies {
    memory: Mutex<Memory>,
}

/// Each pass reads all packages in order, so a cache that evicts the oldest would never have the next one.
#[derive(Default)]
struct Memory {
    encoded: HashMap<PackageId, Bytes>,
    bytes: usize,
}

impl Dependencies {
    /// Returns a package as the pass has `seen` it or as it is now, and the statements of all its versions. Blocks its thread.
    pub(super) fn load<'a>(
        &'a self,
        app: &'a App,
        id: &'a PackageId,
        seen: Option<&'a Outline>,
    ) -> BoxFuture<'a, anyhow::Result<(Outline, Extract)>> {
        Box::pin(async move {
            // Nothing else may wait during a whole pass, and a node that stops can end it only here.
            tokio::task::yield_now().await;

            // The number changes with what is extracted.
            let name = format!("1-{}", Checksum::of(id.as_str().as_bytes()));
            let records = app.store.requirement_records();
            let mut encoded = self.memory.lock().encoded.get(id).cloned();
            if encoded.is_none() {
                encoded = records.content(&name).await.ok().flatten();
                if let Some(stored) = &encoded {
                    self.remember(id, stored);
                }
            }
            let earlier = encoded.and_then(|bytes| Extract::decode(&bytes)).unwrap_or_default();
            if let Some(outline) = seen.filter(|it| earlier.covers(it)) {
                return Ok((outline.clone(), earlier));
            }
            let package = app.cluster.read().package_inventory(id)?;
            let missing = earlier.missing(&package);
            if missing.is_empty() {
                return Ok((Outline::new(&package), earlier));
            }

            let mut builder = ExtractBuilder::continuing(&earlier, &package);
            let mut is_costly = FACTS_PER_RECORD_MIN <= missing.len();
            let adding = async {
                for batch in missing.chunks(FILES_IN_FLIGHT_MAX) {
                    let reads = Vec::from_iter(batch.iter().map(|it| read(app, id, it.0, it.1)));
                    let results = try_join_all(reads).await?;
                    for ((version, known), (statements, has_files)) in batch.iter().zip(results) {
                        builder.add(version, known, statements);
                        is_costly |= has_files;
                    }
                }
                anyhow::Ok(())
            };
            let added = adding.await;

            // Also after a failure, so that the next pass continues there.
            let extract = builder.finish();
            if let Some(bytes) = extract.encode().map(Bytes::from) {
                self.remember(id, &bytes);
                if is_costly && let Err(error) = records.put(&name, bytes).await {
                    tracing::debug!(%id, %error, "cannot store the requirements of a package");
                }
            }
            added.map(|()| (Outline::new(&package), extract))
        })
    }

    fn remember(&self, id: &PackageId, encoded: &[u8]) {
        let mut memory = self.memory.lock();
        let replaced = memory.encoded.remove(id);
        memory.bytes -= replaced.map_or(0, |old| old.len());
        if memory.bytes + encoded.len() <= MEMORY_BYTES_MAX {
            memory.bytes += encoded.len();
            let exact = Bytes::copy_from_slice(encoded);
            memory.encoded.insert(id.clone(), exact);
        }
    }
}

/// Returns what a version states, and whether that has needed files.
async fn read(
    app: &App,
    id: &PackageId,
    version: &str,
    known: &PackageVersion,
) -> anyhow::Result<(Statements, bool)> {
    let stored = Statements::use_facts(id.format()).then(|| app.cluster.build_facts(known, ""));
    let uploads = stored.transpose()?.unwrap_or_default();
    let facts = Vec::from_iter(uploads.values().map(Vec::as_slice));
    let (mut statements, files) = Statements::begin(id.format(), version, known, &facts);

    for &file in &files {
        let failure = || format!("cannot read `{}` of `{id}` {version}", file.name);
        let spooled = spool_file(&app.store, &app.settings.spool_dir, file.into())
            .await
            .with_context(failure)?;
        let mut reader = spooled.open().with_context(failure)?;
        statements.read(id.format(), file, &mut reader);
        reader.failed().map_or(Ok(()), Err).with_context(failure)?;
    }
    Ok((statements, !files.is_empty()))
}
