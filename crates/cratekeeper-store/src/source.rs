//! Where the bytes of a tarball are before they are stored.

use std::fs::File;
use std::io::{self, Cursor, Read, Seek, SeekFrom};
use std::path::{Path, PathBuf};

use bytes::Bytes;

/// A tarball to be stored.
#[derive(Debug, Clone)]
pub enum Source {
    Memory(Bytes),
    File(PathBuf),
}

impl Source {
    /// Opens the source at its start. Blocks.
    pub fn open(&self) -> io::Result<OpenSource> {
        Ok(match self {
            Source::Memory(bytes) => OpenSource::Memory(Cursor::new(bytes.clone())),
            Source::File(path) => OpenSource::File(File::open(path)?),
        })
    }
}

/// A source that is being read.
#[derive(Debug)]
pub enum OpenSource {
    Memory(Cursor<Bytes>),
    File(File),
}

impl Read for OpenSource {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        match self {
            OpenSource::Memory(bytes) => bytes.read(buffer),
            OpenSource::File(file) => file.read(buffer),
        }
    }
}

impl Seek for OpenSource {
    fn seek(&mut self, to: SeekFrom) -> io::Result<u64> {
        match self {
            OpenSource::Memory(bytes) => bytes.seek(to),
            OpenSource::File(file) => file.seek(to),
        }
    }
}

impl From<Bytes> for Source {
    fn from(bytes: Bytes) -> Source {
        Source::Memory(bytes)
    }
}

impl From<&Path> for Source {
    fn from(path: &Path) -> Source {
        Source::File(path.to_owned())
    }
}

impl From<&PathBuf> for Source {
    fn from(path: &PathBuf) -> Source {
        Source::File(path.clone())
    }
}
