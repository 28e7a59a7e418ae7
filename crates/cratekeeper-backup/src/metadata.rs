//! The records about public packages in a backup: package metadata, advisories, tags of images, Go's checksum database, and changing files.
//! The history lacks them, and an air-gapped registry cannot fetch them again. A backup has only their newest state, each after its SHA-256.

use std::collections::{BTreeMap, HashMap, HashSet};

use anyhow::{Context, ensure};
use bytes::Bytes;
use cratekeeper_api::MetadataFile;
use cratekeeper_base::spawn_blocking;
use cratekeeper_domain::Checksum;
use cratekeeper_mirror::public::changing::object_in;
use cratekeeper_store::{RecordStore, RecordStoreError, Store};
use futures::{StreamExt, TryStreamExt, stream};
use tokio::sync::{Mutex, MutexGuard};

use crate::copies::{Copies, is_intact};
use crate::packages::STORE;
use crate::source::Source;
use crate::tarballs::{NeededTarball, Place};

/// Directory of the copies in a backup.
const COPIES: &str = "metadata";
/// Lists the originals as they were before they were copied. It is not part of the manifest, because older releases refuse unknown fields there.
const INDEX: &str = "metadata/INDEX";
/// Maximum number of files in memory.
const TRANSFERS_MAX: usize = 4;

pub(crate) struct MetadataArchive {
    record_store: RecordStore,
    files: BTreeMap<String, MetadataFile>,
    /// Whether the backup has this index.
    pub(crate) is_saved: bool,
}

/// Returns whether a name stays inside the directory with the records.
pub fn is_metadata_name(name: &str) -> bool {
    let mut parts = name.split('/');
    parts.all(|part| !part.is_empty() && !part.starts_with('.') && !part.contains('\0'))
}

/// The records of a store that the other nodes do not use would replace newer ones in the backup.
pub(crate) async fn must_have_current_records(store: &Store) -> Result<(), RecordStoreError> {
    store.must_not_differ().await.map_err(|error| RecordStoreError::Unavailable {
        place: store.describe(),
        cause: error.into(),
    })
}

/// Returns the next files of a store after this name.
pub async fn list_metadata(
    store: &Store,
    after: &str,
) -> Result<Vec<MetadataFile>, RecordStoreError> {
    must_have_current_records(store).await?;
    let page = store.public_records().list(after).await?;
    let files = page.into_iter().map(|entry| MetadataFile {
        name: entry.name,
        bytes: entry.bytes,
        modified_ms: entry.modified_ms,
    });
    Ok(files.collect())
}

impl MetadataArchive {
    pub(crate) fn empty(record_store: &RecordStore) -> MetadataArchive {
        MetadataArchive {
            record_store: record_store.clone(),
            files: BTreeMap::new(),
            is_saved: false,
        }
    }

    /// Returns `None` if the index is corrupt. Backups of releases before 0.5 have none, and count as empty.
    pub(crate) async fn open(
        record_store: &RecordStore,
    ) -> anyhow::Result<Option<MetadataArchive>> {
        let mut archive = MetadataArchive::empty(record_store);
        let Some(sealed) = record_store.content(INDEX).await? else {
            return Ok(Some(archive));
        };
        let Some(json) = unseal(sealed).await? else {
            return Ok(None);
        };

        for file in serde_json::from_slice::<Vec<MetadataFile>>(&json)? {
            archive.files.insert(file.name.clone(), file);
        }
        archive.is_saved = true;
        Ok(Some(archive))
    }

    /// Forgets missing and corrupt copies, so that they are made again. The others stay, because the registry may have lost their originals.
    pub(crate) async fn forget_lost(&mut self) -> anyhow::Result<()> {
        let lost: HashSet<String> = read_copies(self, None).await?.into_iter().collect();
        self.is_saved &= lost.is_empty();
        self.files.retain(|name, _| path_of(name).is_ok_and(|path| !lost.contains(&path)));
        Ok(())
    }

    /// Returns whether a file has not changed since it was copied.
    pub(crate) fn has(&self, file: &MetadataFile) -> bool {
        self.files.get(&file.name) == Some(file)
    }

    /// Returns the number of changing files that were left out.
    pub(crate) async fn add(
        &mut self,
        source: &Source,
        objects: &Copies,
        files: Vec<MetadataFile>,
    ) -> anyhow::Result<usize> {
        let changing = files.iter().filter(|it| is_changing(&it.name)).count();
        let record_store = &self.record_store;
        let turns = &Mutex::new(());
        let copies = stream::iter(files).map(|file| async move {
            let _turn = wait_if_changing(turns, &file.name).await;
            let copied = copy(source, objects, &file.name, record_store).await;
            let failed = || format!("cannot copy the metadata file {}", file.name);
            anyhow::Ok(copied.with_context(failed)?.then_some(file))
        });
        let added: Vec<_> = copies.buffer_unordered(TRANSFERS_MAX).try_collect().await?;

        let left_out = changing - added.iter().flatten().filter(|it| is_changing(&it.name)).count();
        for file in added.into_iter().flatten() {
            self.files.insert(file.name.clone(), file);
            self.is_saved = false;
        }
        Ok(left_out)
    }

    pub(crate) async fn save(&mut self) -> anyhow::Result<()> {
        if !self.is_saved {
            let json = serde_json::to_vec(&Vec::from_iter(self.files.values()))?;
            self.record_store.put(INDEX, seal(json.into()).await?).await?;
            self.is_saved = true;
        }
        Ok(())
    }
}

/// Returns false if the source lacks the file. The next backup asks again.
async fn copy(
    source: &Source,
    objects: &Copies,
    name: &str,
    to: &RecordStore,
) -> anyhow::Result<bool> {
    let Some(content) = source.metadata(name).await? else {
        return Ok(false);
    };
    objects.must_fit(content.len() as u64).await?;
    if let Some(needed) = needed_by(name, &content)
        && !Box::pin(objects.repair(vec![needed])).await?.lacking.is_empty()
    {
        return Ok(false);
    }
    objects.progress.add_bytes(content.len() as u64);
    to.put(&path_of(name)?, seal(content).await?).await?;
    objects.progress.add_file();
    Ok(true)
}

/// Returns whether a metadata file is the record of a changing file.
pub(crate) fn is_changing(name: &str) -> bool {
    name.starts_with("changing/")
}

/// Keeps only one changing file in memory. Its copy can have 120 MiB, although its record is listed with a few bytes.
async fn wait_if_changing<'a>(turns: &'a Mutex<()>, name: &str) -> Option<MutexGuard<'a, ()>> {
    if is_changing(name) { Some(turns.lock().await) } else { None }
}

/// Returns the object of a changing file that is too large for its record.
fn needed_by(name: &str, record: &Bytes) -> Option<NeededTarball> {
    let (object, checksum, bytes) = is_changing(name).then(|| object_in(record))??;
    Some(NeededTarball::new(name, checksum, Place::of(checksum, Some(object)), bytes))
}

/// Reads all copies, and returns the paths of those that are missing or corrupt.
pub(crate) async fn verify_metadata(backup: &RecordStore) -> anyhow::Result<Vec<String>> {
    let Some(archive) = MetadataArchive::open(backup).await? else {
        return Ok(vec![INDEX.to_owned()]);
    };
    read_copies(&archive, None).await
}

/// Writes all records to the store, unless it has a later state of them. Returns the paths of the copies that are missing or corrupt.
pub(crate) async fn restore_metadata(
    backup: &RecordStore,
    to: &Store,
    objects: Option<&Copies>,
) -> anyhow::Result<Vec<String>> {
    let Some(mut archive) = MetadataArchive::open(backup).await? else {
        return Ok(vec![INDEX.to_owned()]);
    };

    let records = to.public_records();
    if !archive.files.is_empty() {
        let existing = records.list_all().await?.into_iter();
        let times: HashMap<_, _> = existing.map(|it| (it.name, it.modified_ms)).collect();
        archive.files.retain(|name, file| times.get(name) <= Some(&file.modified_ms));
    }
    read_copies(&archive, Some((&records, objects))).await
}

/// Writes the intact copies to `to`, if there is one. Returns the paths of the others.
async fn read_copies(
    archive: &MetadataArchive,
    to: Option<(&RecordStore, Option<&Copies>)>,
) -> anyhow::Result<Vec<String>> {
    let backup = &archive.record_store;
    let names = Vec::from_iter(archive.files.keys().cloned());
    let turns = &Mutex::new(());
    let reads = stream::iter(names).map(|name| async move {
        let _turn = wait_if_changing(turns, &name).await;
        let path = path_of(&name)?;
        let sealed = backup.content(&path).await?.unwrap_or_default();
        let Some(content) = unseal(sealed).await? else {
            return Ok(Some(path));
        };

        if let Some(needed) = needed_by(&name, &content) {
            let has_object = match to {
                Some((_, Some(it))) => Box::pin(it.repair(vec![needed])).await?.lacking.is_empty(),
                _ => matches!(is_intact(&backup.packages(STORE), &needed).await, Ok(true)),
            };
            if !has_object {
                return Ok(Some(path));
            }
        }
        if let Some((records, _)) = to {
            records.put(&name, content).await?;
        }
        anyhow::Ok(None)
    });
    let lost: Vec<_> = reads.buffered(TRANSFERS_MAX).try_collect().await?;
    Ok(lost.into_iter().flatten().collect())
}

fn path_of(name: &str) -> anyhow::Result<String> {
    ensure!(is_metadata_name(name), "invalid name of a metadata file: {name:?}");
    Ok(format!("{COPIES}/{name}"))
}

async fn seal(content: Bytes) -> anyhow::Result<Bytes> {
    let sealing = spawn_blocking(move || [&Checksum::of(&content).0[..], &content].concat());
    Ok(sealing.await?.into())
}

/// Returns `None` if the content does not have its checksum.
async fn unseal(sealed: Bytes) -> anyhow::Result<Option<Bytes>> {
    let verifying = spawn_blocking(move || {
        let (checksum, content) = sealed.split_first_chunk::<32>()?;
        (Checksum::of(content).0 == *checksum).then(|| sealed.slice_ref(content))
    });
    Ok(verifying.await?)
}
