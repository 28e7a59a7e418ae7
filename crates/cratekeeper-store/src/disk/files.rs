//! Files by checksum in a directory, as `ab/<checksum>.crate`. Each is written to a temporary file, synced and renamed, so a file with its final
//! name is always complete and durable. Files that older releases have written as `ab/cd/<checksum>.crate` stay there.

use std::fs::File;
use std::io::{self, ErrorKind, Write};
use std::path::{Path, PathBuf};

use cratekeeper_domain::Checksum;
use cratekeeper_faults::point;

use super::Disk;
use super::durable::parent;
use super::reading::chunks;
use crate::error::{StoreError, StoreResult, at};
use crate::incoming::IncomingFile;
use crate::source::Source;
use crate::verified::{self, ChunkStream};

impl Disk {
    pub(crate) async fn put(
        &self,
        checksum: &Checksum,
        source: Source,
        bytes: u64,
    ) -> StoreResult<()> {
        let checksum = *checksum;
        self.write(move |disk| disk.store(&checksum, &source, bytes)).await
    }

    pub(crate) async fn read(&self, checksum: &Checksum) -> StoreResult<(u64, ChunkStream)> {
        let checksum = *checksum;
        let opened = match self.open_file_now(&checksum) {
            Ok(opened) => Some(opened),
            Err(_) => Box::pin(self.look(move |disk| disk.open_file(&checksum))).await?,
        };
        let (file, bytes) = opened.ok_or(StoreError::Absent(checksum.into()))?;
        if bytes == 0 && checksum != Checksum::of(b"") {
            return Err(StoreError::Corrupt(checksum.into()));
        }
        let chunks = chunks(file, 0..bytes);
        let stream = verified::stream(checksum.into(), checksum, &self.proven, chunks);
        Ok((bytes, stream))
    }

    /// Returns the file with the tarball, or `None` if there is none.
    pub(crate) async fn file(&self, checksum: &Checksum) -> StoreResult<Option<PathBuf>> {
        let checksum = *checksum;
        self.look(move |disk| {
            let found = disk.find(&checksum)?;
            if found.is_none() {
                disk.is_there()?;
            }
            Ok(found.map(|(_, place)| place))
        })
        .await
    }

    pub(crate) async fn sizes(&self, checksums: Vec<Checksum>) -> StoreResult<Vec<Option<u64>>> {
        self.look(move |disk| {
            let size = |checksum| Ok(disk.open_file(checksum)?.map(|(_, bytes)| bytes));
            checksums.iter().map(size).collect()
        })
        .await
    }

    /// Returns the path of a tarball in `ab`, or else in `ab/cd`.
    fn tarball_path(&self, checksum: &Checksum, is_flat: bool) -> PathBuf {
        let name = checksum.to_string();
        let (inner, slash) = if is_flat { ("", "") } else { (&name[2..4], "/") };
        self.root.join([&name[..2], "/", inner, slash, &name, ".crate"].concat())
    }

    /// Like [`Disk::open_file`], but never waits. It chooses the same copy, because a repair replaces only the first one.
    fn open_file_now(&self, checksum: &Checksum) -> io::Result<(File, u64)> {
        let open = |is_flat| self.volume.open_now(&self.tarball_path(checksum, is_flat));
        match open(true) {
            Err(error) if error.kind() == ErrorKind::NotFound => open(false),
            opened => opened,
        }
    }

    /// Older releases may have stored a tarball in both places. If one of them cannot be read, the other one is used.
    fn find(&self, checksum: &Checksum) -> StoreResult<Option<(File, PathBuf)>> {
        let mut failed = None;
        for place in [true, false].map(|is_flat| self.tarball_path(checksum, is_flat)) {
            match File::open(&place) {
                Ok(file) => return Ok(Some((file, place))),
                Err(error) if error.kind() == ErrorKind::NotFound => {}
                Err(error) => failed = failed.or(Some(at(&place)(error))),
            }
        }
        failed.map_or(Ok(None), Err)
    }

    /// Returns the file and its size.
    fn open_file(&self, checksum: &Checksum) -> StoreResult<Option<(File, u64)>> {
        let Some((file, place)) = self.find(checksum)? else {
            self.is_there()?;
            return Ok(None);
        };
        let bytes = self.volume.inspect(&file).map_err(at(&place))?;
        Ok(Some((file, bytes)))
    }

    fn store(&self, checksum: &Checksum, source: &Source, bytes: u64) -> StoreResult<()> {
        self.is_writable()?;
        let place = if let Some((mut found, place)) = self.find(checksum)? {
            let read = verified::copy(&mut found, &mut io::sink());
            if read.is_ok_and(|(found_checksum, _)| found_checksum == *checksum) {
                // The process that renamed the file may have crashed, or may still crash, before the directory was synced.
                self.fsync(&found, &place)?;
                return self.settle(&place);
            }
            tracing::warn!(%checksum, "replacing a corrupt tarball on the disk");
            place
        } else {
            self.tarball_path(checksum, true)
        };
        let directory = parent(&place);
        self.create_directory(directory)?;
        let incoming = IncomingFile::below(directory);
        self.write_verified(&incoming.path, checksum, source, bytes)?;
        point!("tarball-written");
        incoming.rename(&place).map_err(at(&place))?;
        point!("tarball-renamed");
        self.settle(&place)
    }

    fn write_verified(
        &self,
        path: &Path,
        checksum: &Checksum,
        source: &Source,
        bytes: u64,
    ) -> StoreResult<()> {
        let mut to = File::create_new(path).map_err(at(path))?;
        let copied = match source {
            // Most tarballs are small and in memory. A buffer for the copy would cost more than the copy.
            Source::Memory(tarball) => {
                to.write_all(tarball).map(|()| (Checksum::of(tarball), tarball.len() as u64))
            }
            Source::File(_) => {
                let mut from = source.open().map_err(StoreError::unavailable)?;
                verified::copy(&mut from, &mut to)
            }
        };
        if copied.map_err(at(path))? != (*checksum, bytes) {
            return Err(StoreError::Corrupt((*checksum).into()));
        }
        self.sync_new(&to, path)
    }
}
