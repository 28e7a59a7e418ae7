//! Receives a tarball and computes its hash. A small one stays in memory. A larger one goes to a temporary file, which is deleted on drop.

mod hashing;
mod object;
mod pieces;

use std::io::{self, Write};
use std::os::unix::fs::DirBuilderExt;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::{fs, mem};

use bytes::Bytes;
use cratekeeper_base::spawn_blocking;
use cratekeeper_domain::Checksum;
use hashing::BackgroundHasher;
pub use object::NotWritten;
pub use pieces::PieceReader;
use tempfile::{NamedTempFile, TempPath};

use crate::reserve::{has_free, needed_bytes};
use crate::{Fingerprint, OpenSource, Source};

/// A tarball up to this size, as most are, never becomes a file before it is stored. It is held until its publish is answered.
pub const HELD_BYTES_MAX: usize = 64 * 1024;

/// Creates the directory, or empties it: its files are incomplete uploads of an earlier process.
pub fn prepare(directory: &Path) -> io::Result<()> {
    match fs::remove_dir_all(directory) {
        Err(error) if error.kind() != io::ErrorKind::NotFound => return Err(error),
        Ok(()) | Err(_) => {}
    }
    // A file that is linked into the store has the permissions of an object, but not the protection of the store's directory.
    // A later `chmod` would clear the setgid bit, which gives files the group of a Kubernetes volume.
    fs::DirBuilder::new().recursive(true).mode(0o700).create(directory)
}

/// A tarball that is being received. Do not use it after a call that failed or was interrupted.
pub struct Spool {
    directory: PathBuf,
    reserve_bytes: u64,
    /// Number of bytes received so far.
    pub bytes: u64,
    /// The end, which is not in the file yet.
    held: Vec<u8>,
    file: Option<SpoolFile>,
}

struct SpoolFile {
    path: TempPath,
    writer: Arc<fs::File>,
    hashing: BackgroundHasher,
    fingerprint: Fingerprint,
}

/// A completely received tarball. It is not durable yet; the tarball store makes it durable.
pub struct SpooledFile {
    pub source: Source,
    pub checksum: Checksum,
    pub bytes: u64,
    fingerprint: Fingerprint,
    /// Deleted when this is dropped. It is not open, because a request can have hundreds.
    _file: Option<TempPath>,
}

impl Spool {
    pub fn new(directory: &Path) -> Spool {
        Spool {
            directory: directory.to_owned(),
            reserve_bytes: 0,
            bytes: 0,
            held: Vec::new(),
            file: None,
        }
    }

    /// Returns a spool whose writes fail with `FileTooLarge` before less than the reserve is free.
    pub fn with_reserve(directory: &Path, reserve_bytes: u64) -> Spool {
        Spool { reserve_bytes, ..Spool::new(directory) }
    }

    /// Returns whether its volume has so many free bytes.
    pub async fn has_free(&self, bytes: u64) -> bool {
        has_free(self.directory.clone(), bytes).await
    }

    /// Fails like a write of so many more bytes would.
    pub async fn must_have_space(&self, more: u64) -> io::Result<()> {
        match needed_bytes(self.reserve_bytes, self.bytes, more) {
            Some(needed) if !self.has_free(needed).await => Err(io::ErrorKind::FileTooLarge.into()),
            _ => Ok(()),
        }
    }

    pub async fn write(&mut self, piece: &[u8]) -> io::Result<()> {
        self.must_have_space(piece.len() as u64).await?;
        self.bytes += piece.len() as u64;
        self.held.extend_from_slice(piece);
        if self.held.len() <= HELD_BYTES_MAX {
            return Ok(());
        }
        let file = match &mut self.file {
            Some(file) => file,
            None => self.file.insert(SpoolFile::create(self.directory.clone()).await?),
        };
        file.append(mem::take(&mut self.held).into()).await
    }

    /// Like [`Spool::write`], but a large piece usually goes to the file without a copy.
    pub async fn write_shared(&mut self, piece: Bytes) -> io::Result<()> {
        self.must_have_space(piece.len() as u64).await?;
        match &mut self.file {
            Some(file) if self.held.is_empty() && piece.len() > HELD_BYTES_MAX => {
                self.bytes += piece.len() as u64;
                file.append(piece).await
            }
            _ => self.write(&piece).await,
        }
    }

    /// Returns the file, which has all bytes so far, except for at most the last [`HELD_BYTES_MAX`].
    pub fn written(&self) -> Option<Source> {
        self.file.as_ref().map(|file| Source::from(&*file.path))
    }

    pub async fn finish(self) -> io::Result<SpooledFile> {
        let Some(mut file) = self.file else {
            return Ok(SpooledFile::in_memory(self.held));
        };
        file.append(self.held.into()).await?;
        let checksum = file.hashing.finish().await?;
        Ok(SpooledFile::of(file.path, checksum, file.fingerprint))
    }
}

impl SpoolFile {
    async fn create(directory: PathBuf) -> io::Result<SpoolFile> {
        let creating = spawn_blocking(move || NamedTempFile::with_prefix_in("upload-", directory));
        let (writer, path) = creating.await??.into_parts();
        Ok(SpoolFile {
            path,
            writer: Arc::new(writer),
            hashing: BackgroundHasher::start(),
            fingerprint: Fingerprint::default(),
        })
    }

    async fn append(&mut self, piece: Bytes) -> io::Result<()> {
        self.fingerprint.update(&piece);
        self.hashing.update(piece.clone()).await?;
        let mut writer = Arc::clone(&self.writer);
        spawn_blocking(move || writer.write_all(&piece)).await?
    }
}

impl SpooledFile {
    /// Takes over a file with this content.
    pub fn of(file: TempPath, checksum: Checksum, fingerprint: Fingerprint) -> SpooledFile {
        SpooledFile {
            source: Source::from(&*file),
            checksum,
            bytes: fingerprint.bytes,
            fingerprint,
            _file: Some(file),
        }
    }

    /// Takes over these bytes.
    pub fn in_memory(bytes: Vec<u8>) -> SpooledFile {
        SpooledFile {
            checksum: Checksum::of(&bytes),
            bytes: bytes.len() as u64,
            fingerprint: Fingerprint::of(&bytes),
            source: Source::from(Bytes::from(bytes)),
            _file: None,
        }
    }

    /// Fails unless this is the fingerprint of the bytes that were received.
    pub fn must_have(&self, read: Fingerprint) -> io::Result<()> {
        if read == self.fingerprint {
            return Ok(());
        }
        Err(io::Error::other("the file has changed in the directory for uploads"))
    }

    pub fn open(&self) -> io::Result<SpoolReader> {
        self.source.open().map(SpoolReader::of)
    }
}

/// Reads an upload and records read errors. Otherwise the code that unpacks it could not distinguish a disk error from a corrupt archive.
pub struct SpoolReader {
    from: OpenSource,
    failed: Option<io::Error>,
}

impl SpoolReader {
    fn of(from: OpenSource) -> SpoolReader {
        SpoolReader { from, failed: None }
    }

    /// Returns the disk error, if there was one.
    pub fn failed(self) -> Option<io::Error> {
        self.failed
    }
}

impl io::Read for SpoolReader {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        match self.from.read(buffer) {
            Err(error) if error.kind() != io::ErrorKind::Interrupted => {
                let reported = io::Error::from(error.kind());
                self.failed = Some(error);
                Err(reported)
            }
            read => read,
        }
    }
}

impl io::Seek for SpoolReader {
    fn seek(&mut self, to: io::SeekFrom) -> io::Result<u64> {
        match self.from.seek(to) {
            // A corrupt archive can lead to a place before its beginning.
            Err(error) if error.kind() != io::ErrorKind::InvalidInput => {
                let reported = io::Error::from(error.kind());
                self.failed = Some(error);
                Err(reported)
            }
            sought => sought,
        }
    }
}

/// Writes a file and records write errors, for the same reason as [`SpoolReader`].
pub struct SpoolWriter<'a> {
    to: io::BufWriter<&'a mut fs::File>,
    failed: Option<io::Error>,
}

impl<'a> SpoolWriter<'a> {
    pub fn to(file: &'a mut fs::File) -> SpoolWriter<'a> {
        SpoolWriter { to: io::BufWriter::new(file), failed: None }
    }

    /// Returns the disk error, if there was one.
    pub fn finish(mut self) -> io::Result<()> {
        let flushed = self.to.flush();
        self.failed.map_or(flushed, Err)
    }

    fn recorded<T>(&mut self, written: io::Result<T>) -> io::Result<T> {
        written.map_err(|error| {
            let reported = io::Error::from(error.kind());
            if error.kind() != io::ErrorKind::Interrupted {
                self.failed = Some(error);
            }
            reported
        })
    }
}

impl Write for SpoolWriter<'_> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let written = self.to.write(bytes);
        self.recorded(written)
    }

    fn flush(&mut self) -> io::Result<()> {
        let flushed = self.to.flush();
        self.recorded(flushed)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn uploads_of_a_crashed_process_are_removed() {
        let directory = tempfile::tempdir().expect("a directory");
        let spool = directory.path().join("uploads");
        prepare(&spool).expect("created");
        fs::write(spool.join("upload-left"), "x").expect("written");
        prepare(&spool).expect("cleared");
        assert_eq!(fs::read_dir(&spool).expect("a directory").count(), 0);
    }

    #[cfg(target_os = "linux")]
    #[test]
    fn uploads_are_private_and_get_the_group_of_the_volume() {
        use std::os::unix::fs::{MetadataExt, PermissionsExt};

        let volume = tempfile::tempdir().expect("a directory");
        fs::set_permissions(&volume, fs::Permissions::from_mode(0o2775)).expect("changed");
        let spool = volume.path().join("uploads");
        prepare(&spool).expect("created");
        let mode = fs::metadata(&spool).expect("a directory").mode();
        assert_eq!(mode & 0o7777, 0o2700);
    }

    #[test]
    fn a_read_error_of_an_upload_is_remembered() {
        let directory = tempfile::tempdir().expect("a directory");
        // A directory can be opened but not read.
        let file = fs::File::open(directory.path()).expect("it opens");
        let mut reading = SpoolReader::of(OpenSource::File(file));
        let read = io::Read::read(&mut reading, &mut [0; 8]);
        assert!(read.is_err());
        assert!(reading.failed().is_some());
    }

    #[test]
    fn a_write_error_of_a_rewritten_upload_is_remembered() {
        let directory = tempfile::tempdir().expect("a directory");
        let path = directory.path().join("file");
        fs::write(&path, "").expect("written");
        // It is open only for reading.
        let mut file = fs::File::open(&path).expect("it opens");
        let mut writing = SpoolWriter::to(&mut file);
        assert!(writing.write_all(&[0; 100_000]).is_err());
        assert!(writing.finish().is_err());
    }

    async fn spooled(directory: &Path, pieces: &[&[u8]]) -> SpooledFile {
        let mut spool = Spool::new(directory);
        for piece in pieces {
            spool.write_shared(piece.to_vec().into()).await.expect("written");
        }
        spool.finish().await.expect("finished")
    }

    fn read(spooled: &SpooledFile) -> Vec<u8> {
        let mut bytes = Vec::new();
        let mut reading = spooled.open().expect("it opens");
        io::Read::read_to_end(&mut reading, &mut bytes).expect("readable");
        bytes
    }

    #[tokio::test]
    async fn a_large_tarball_can_be_read_while_it_arrives() {
        let directory = tempfile::tempdir().expect("a directory");
        let mut spool = Spool::new(directory.path());
        spool.write(b"abc").await.expect("written");
        assert!(spool.written().is_none());
        let large = vec![7; HELD_BYTES_MAX];
        spool.write(&large).await.expect("written");
        let source = spool.written().expect("a file");
        let mut bytes = Vec::new();
        let mut reading = source.open().expect("it opens");
        io::Read::read_to_end(&mut reading, &mut bytes).expect("readable");
        assert!(bytes == [&b"abc"[..], &large].concat());
    }

    #[tokio::test]
    async fn an_upload_keeps_its_bytes_and_leaves_no_file() {
        let directory = tempfile::tempdir().expect("a directory");
        let files = || {
            let files = fs::read_dir(directory.path());
            files.expect("a directory").count()
        };
        let large = vec![7; HELD_BYTES_MAX];
        let varied: Vec<u8> = (0..=250).cycle().take(3 << 20).collect();
        for (pieces, as_files) in [
            (vec![&b"abc"[..], b"def"], 0),
            (vec![&large[..]], 0),
            (vec![b"abc", &large, b"def"], 1),
            (varied.chunks(50_000).collect(), 1),
            (vec![&varied, &varied[1..], b"abc", &varied[2..]], 1),
        ] {
            let whole = pieces.concat();
            let spooled = spooled(directory.path(), &pieces).await;
            assert_eq!(files(), as_files);
            assert_eq!(spooled.bytes, whole.len() as u64);
            assert_eq!(spooled.checksum, Checksum::of(&whole));
            assert!(read(&spooled) == whole);
            drop(spooled);
            assert_eq!(files(), 0);
        }
    }
}
