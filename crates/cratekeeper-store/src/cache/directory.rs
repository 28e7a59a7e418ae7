//! The files of the cache: copies as `ab/<checksum>.copy`, and unfinished ones as `ab/<checksum>.<process>.part`. Files with other names
//! are never touched. All calls block.

use std::cmp::Reverse;
use std::fs::{self, DirBuilder, File, Metadata};
use std::io::{self, ErrorKind};
use std::os::unix::fs::{DirBuilderExt, OpenOptionsExt};
use std::path::{Path, PathBuf};

use cratekeeper_domain::Checksum;
use uuid::Uuid;

use super::blocks::content_bytes;
use super::index::Entry;

#[derive(Debug)]
pub(super) struct Directory {
    root: PathBuf,
    /// Distinguishes the unfinished copies of this process from those that a crash has left.
    process: Uuid,
}

impl Directory {
    pub(super) fn new(root: PathBuf) -> Directory {
        let process = Uuid::new_v4();
        Directory { root, process }
    }

    pub(super) fn root(&self) -> &Path {
        &self.root
    }

    pub(super) fn copy(&self, checksum: &Checksum) -> PathBuf {
        let folder = checksum.0[0];
        self.root.join(format!("{folder:02x}/{checksum}.copy"))
    }

    fn unfinished(&self, checksum: &Checksum) -> PathBuf {
        let extension = format!("{}.part", self.process);
        self.copy(checksum).with_extension(extension)
    }

    /// Creates an unfinished copy, and its folders: they may be deleted at any time.
    pub(super) fn create(&self, checksum: &Checksum) -> io::Result<File> {
        let path = self.unfinished(checksum);
        let mut options = File::options();
        options.read(true).write(true).create_new(true).mode(0o600);
        options.open(&path).or_else(|_| {
            let folder = path.parent().unwrap_or(&self.root);
            let mut folders = DirBuilder::new();
            folders.recursive(true).mode(0o700).create(folder)?;
            delete_file(&path)?;
            options.open(&path)
        })
    }

    pub(super) fn finish(&self, checksum: &Checksum) -> io::Result<()> {
        fs::rename(self.unfinished(checksum), self.copy(checksum))
    }

    pub(super) fn discard(&self, checksum: &Checksum) -> io::Result<()> {
        delete_file(&self.unfinished(checksum))
    }

    /// Deletes as many of these copies as possible.
    pub(super) fn delete(&self, checksums: &[Checksum]) -> io::Result<()> {
        let mut result = Ok(());
        for checksum in checksums {
            result = result.and(delete_file(&self.copy(checksum)));
        }
        result
    }

    pub(super) fn find(&self, checksum: &Checksum) -> Option<Entry> {
        entry_of(&fs::symlink_metadata(self.copy(checksum)).ok()?)
    }

    /// Returns all copies, the most recently used first. Deletes what a crash has left.
    pub(super) fn list(&self) -> Vec<(Checksum, Entry)> {
        let mut copies = Vec::new();
        let mut result = Ok(());
        for number in 0..=u8::MAX {
            let folder = self.root.join(format!("{number:02x}"));
            result = result.and(unless_absent(self.list_folder(&folder, &mut copies)));
        }
        if let Err(error) = result {
            let directory = self.root.display();
            tracing::warn!(%directory, %error, "cannot list the disk cache completely");
        }

        copies.sort_unstable_by_key(|(_, entry)| Reverse(entry.touched));
        copies
    }

    fn list_folder(&self, folder: &Path, copies: &mut Vec<(Checksum, Entry)>) -> io::Result<()> {
        let mut result = Ok(());
        for listed in fs::read_dir(folder)? {
            let file = listed?;
            let (name, path) = (file.file_name(), file.path());
            let parts = name.to_str().and_then(|name| name.split_once('.'));
            let Some((Ok(checksum), extension)) =
                parts.map(|(stem, extension)| (Checksum::parse(stem), extension))
            else {
                continue;
            };

            if path == self.copy(&checksum) {
                match file.metadata().ok().as_ref().and_then(entry_of) {
                    Some(entry) => copies.push((checksum, entry)),
                    None => result = result.and(delete_file(&path)),
                }
            } else if self.is_leftover(extension) {
                result = result.and(delete_file(&path));
            }
        }
        result
    }

    fn is_leftover(&self, extension: &str) -> bool {
        let process = extension.strip_suffix(".part").map(Uuid::try_parse);
        matches!(process, Some(Ok(process)) if process != self.process)
    }
}

fn entry_of(metadata: &Metadata) -> Option<Entry> {
    let bytes = content_bytes(metadata.len()).filter(|_| metadata.is_file())?;
    Some(Entry::new(bytes, metadata.modified().ok()?))
}

fn delete_file(path: &Path) -> io::Result<()> {
    unless_absent(fs::remove_file(path))
}

fn unless_absent(result: io::Result<()>) -> io::Result<()> {
    result.or_else(|error| match error.kind() {
        ErrorKind::NotFound | ErrorKind::NotADirectory => Ok(()),
        _ => Err(error),
    })
}
