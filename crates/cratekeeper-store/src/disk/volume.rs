//! Opens files of a local directory without another thread. On a network file system, even a cached file can wait for its server.

use std::fs::File;
use std::io::{self, ErrorKind};
use std::os::unix::fs::MetadataExt;
use std::path::Path;
use std::sync::OnceLock;
use std::sync::atomic::{AtomicBool, Ordering};

use crate::page_cache::{is_local, open_cached};

/// What earlier reads have shown about the file system of a store.
#[derive(Debug, Default)]
pub(super) struct Volume {
    /// The device of the first file, or `None` if that is not local.
    local_device: OnceLock<Option<u64>>,
    /// A later file was on another device, so a share may be mounted on the directory or inside it.
    is_mixed: AtomicBool,
}

impl Volume {
    /// Returns the size of a file of the store, and notes its device. Can block.
    pub(super) fn inspect(&self, file: &File) -> io::Result<u64> {
        let metadata = file.metadata()?;
        let first = self.local_device.get_or_init(|| is_local(file).then_some(metadata.dev()));
        if first.is_some_and(|device| device != metadata.dev()) {
            self.is_mixed.store(true, Ordering::Relaxed);
        }
        Ok(metadata.len())
    }

    /// Returns a file and its size, if that needs no wait. After an error, open it on another thread.
    pub(super) fn open_now(&self, path: &Path) -> io::Result<(File, u64)> {
        let is_safe = matches!(self.local_device.get(), Some(Some(_)))
            && !self.is_mixed.load(Ordering::Relaxed);
        if !is_safe {
            return Err(ErrorKind::WouldBlock.into());
        }
        let file = open_cached(path)?;
        let bytes = self.inspect(&file)?;
        Ok((file, bytes))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_single_local_file_system_is_opened_in_place() {
        let stored = tempfile::NamedTempFile::new().unwrap();
        let file = stored.as_file();
        let pipe = &File::from(std::os::fd::OwnedFd::from(io::pipe().unwrap().0));
        let opens_after = |files: &[&File]| {
            let volume = Volume::default();
            assert!(files.iter().all(|it| volume.inspect(it).is_ok()));
            // A mount elsewhere on this machine can make a single attempt fail.
            (0..10).any(|_| volume.open_now(stored.path()).is_ok())
        };

        assert!(!opens_after(&[]));
        assert!(!opens_after(&[pipe]));
        assert!(!opens_after(&[file, pipe, file]));
        if is_local(file) && open_cached(stored.path()).is_ok() {
            assert!(opens_after(&[file]));
        }
    }
}
