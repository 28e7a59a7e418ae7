//! Objects in a directory, as `images/ab/ID`, where `ab` is the random end of the ID. They are written as files by checksum are, but in pieces.

use std::fs::{self, File};
use std::io::{self, BufReader, ErrorKind};
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::time::Duration;

use bytes::Bytes;
use cratekeeper_domain::ObjectId;
use futures::StreamExt;
use futures::stream::BoxStream;

use super::durable::parent;
use super::reading::chunks;
use super::{Disk, INCOMING};
use crate::error::{StoreError, StoreResult, at};
use crate::incoming::{Content, Draft};
use crate::layout::{LISTED_MAX, OBJECTS, name_of};
use crate::leftovers::remove_leftovers;
use crate::proof::Fingerprint;
use crate::verified::CHUNK_BYTES;

/// An object is synced whenever this much of it has arrived. Otherwise, the last sync of a large one would take long, and delay the syncs of
/// other files on the same disk.
const SYNC_BYTES: u64 = 64 * 1024 * 1024;

/// An object that is being written.
pub(crate) struct ObjectFile {
    disk: Disk,
    object: ObjectId,
    draft: Draft,
    unsynced: u64,
}

impl ObjectFile {
    pub(crate) async fn write(&mut self, piece: &Bytes) -> StoreResult<()> {
        self.draft.write_shared(piece).await?;
        self.unsynced += piece.len() as u64;
        if self.unsynced >= SYNC_BYTES {
            self.unsynced = 0;
            let disk = self.disk.clone();
            let synced = self.draft.work(move |content| disk.sync(content));
            synced.await?;
        }
        Ok(())
    }

    /// Returns the fingerprint of the linked file, or `None` if it must be copied.
    pub(crate) async fn link(&mut self, source: PathBuf) -> StoreResult<Option<Fingerprint>> {
        let linking = self.draft.work(move |content| {
            let syncs_quickly = fs::metadata(&source).is_ok_and(|it| it.len() <= SYNC_BYTES);
            if !syncs_quickly || !content.link(&source)? {
                return Ok(None);
            }
            let (file, path) = content.file()?;
            let mut reader = BufReader::with_capacity(CHUNK_BYTES, file);
            let mut found = Fingerprint::default();
            io::copy(&mut reader, &mut found).map_err(at(path))?;
            Ok(Some(found))
        });
        linking.await
    }

    pub(crate) async fn finish(mut self) -> StoreResult<()> {
        let (disk, object) = (self.disk.clone(), self.object);
        let kept = self.draft.work(move |content| disk.keep(&object, content));
        kept.await
    }
}

impl Disk {
    pub(crate) async fn write_object(&self, object: ObjectId) -> StoreResult<ObjectFile> {
        self.write(Disk::is_writable).await?;
        Ok(ObjectFile {
            disk: self.clone(),
            object,
            draft: Draft::new(&self.root.join(INCOMING)),
            unsynced: 0,
        })
    }

    pub(crate) async fn read_object(
        &self,
        object: &ObjectId,
        range: Range<u64>,
    ) -> StoreResult<BoxStream<'static, io::Result<Bytes>>> {
        let object = *object;
        let opened = match self.volume.open_now(&self.place(&object)) {
            Ok(opened) => Some(opened),
            Err(_) => Box::pin(self.look(move |disk| disk.open_object(&object))).await?,
        };
        match opened {
            Some((_, bytes)) if bytes < range.end => Err(StoreError::Corrupt(object.into())),
            Some((file, _)) => Ok(chunks(file, range).boxed()),
            None => Err(StoreError::Absent(object.into())),
        }
    }

    pub(crate) async fn object_bytes(&self, object: &ObjectId) -> StoreResult<Option<u64>> {
        let object = *object;
        let opened = self.look(move |disk| disk.open_object(&object));
        Ok(opened.await?.map(|(_, bytes)| bytes))
    }

    pub(crate) async fn list_objects(&self, after: Option<ObjectId>) -> StoreResult<Vec<ObjectId>> {
        self.look(move |disk| disk.objects_after(after)).await
    }

    /// Does not sync the directory: an object that exists again after a power cut can be deleted again.
    pub(crate) async fn delete_object(&self, object: &ObjectId) -> StoreResult<()> {
        let place = self.place(object);
        self.write(move |disk| {
            disk.is_writable()?;
            match fs::remove_file(&place) {
                Err(error) if error.kind() != ErrorKind::NotFound => Err(at(&place)(error)),
                _ => Ok(()),
            }
        })
        .await
    }

    pub(crate) async fn end_old_uploads(&self, age: Duration) -> StoreResult<()> {
        self.write(move |disk| {
            let removed = remove_leftovers(&disk.root.join(INCOMING), "", age);
            removed.map_err(|(path, error)| at(&path)(error))
        })
        .await
    }

    fn place(&self, object: &ObjectId) -> PathBuf {
        self.root.join(OBJECTS).join(name_of(object))
    }

    /// Returns the file and its size.
    fn open_object(&self, object: &ObjectId) -> StoreResult<Option<(File, u64)>> {
        let place = self.place(object);
        let file = match File::open(&place) {
            Err(error) if error.kind() == ErrorKind::NotFound => {
                self.is_there()?;
                return Ok(None);
            }
            opened => opened.map_err(at(&place))?,
        };
        let bytes = self.volume.inspect(&file).map_err(at(&place))?;
        Ok(Some((file, bytes)))
    }

    /// Reads as many folders as are needed for one answer, in the order of their names.
    fn objects_after(&self, after: Option<ObjectId>) -> StoreResult<Vec<ObjectId>> {
        self.is_there()?;
        let first = after.map_or(0, |after| after.0[15]);
        let mut found = Vec::new();
        for folder in first..=u8::MAX {
            let path = self.root.join(OBJECTS).join(format!("{folder:02x}"));
            let mut objects = objects_in(&path).map_err(at(&path))?;
            objects.retain(|object| {
                let is_next = folder != first || Some(*object) > after;
                object.0[15] == folder && is_next
            });
            objects.sort_unstable();
            objects.truncate(LISTED_MAX - found.len());
            found.append(&mut objects);
            if found.len() == LISTED_MAX {
                break;
            }
        }
        Ok(found)
    }

    /// Moves a complete object to its place.
    fn keep(&self, object: &ObjectId, content: &mut Content) -> StoreResult<()> {
        self.is_writable()?;
        let place = self.place(object);
        self.sync(content)?;
        self.create_directory(parent(&place))?;
        content.rename(&place)?;
        self.settle(&place)
    }

    /// Syncs what has arrived so far.
    fn sync(&self, content: &mut Content) -> StoreResult<()> {
        let (file, path) = content.file()?;
        self.sync_new(file, path)
    }
}

/// Returns the objects in a folder. Other files do not belong to the registry.
fn objects_in(folder: &Path) -> io::Result<Vec<ObjectId>> {
    let entries = match fs::read_dir(folder) {
        Err(error) if error.kind() == ErrorKind::NotFound => return Ok(Vec::new()),
        entries => entries?,
    };
    let mut objects = Vec::new();
    for entry in entries {
        let name = entry?.file_name();
        objects.extend(name.to_str().and_then(|name| ObjectId::parse(name).ok()));
    }
    Ok(objects)
}
