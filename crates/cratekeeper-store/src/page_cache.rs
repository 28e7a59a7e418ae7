//! Reads from the page cache of the system, which needs no separate thread.

use std::fs::File;
use std::path::Path;

/// Opens a file of this user for reading. Returns `None` if that fails or would wait for the disk, or if the system cannot tell.
#[cfg(all(target_os = "linux", not(feature = "simulation")))]
pub(crate) fn open_cached(path: &Path) -> Option<File> {
    use rustix::fs::{CWD, Mode, OFlags, ResolveFlags, openat2};

    // A new access time can wait for the journal of the file system.
    let flags = OFlags::RDONLY | OFlags::CLOEXEC | OFlags::NOATIME;
    let opened = openat2(CWD, path, flags, Mode::empty(), ResolveFlags::CACHED);
    opened.ok().map(File::from)
}

#[cfg(any(not(target_os = "linux"), feature = "simulation"))]
pub(crate) fn open_cached(_: &Path) -> Option<File> {
    None
}

/// Reads the part of the file at `offset` that is already in memory. Returns `None` if the read would wait for the disk, or if the
/// system cannot tell.
#[cfg(all(target_os = "linux", not(feature = "simulation")))]
pub(crate) fn read_cached(file: &File, buffer: &mut [u8], offset: u64) -> Option<usize> {
    let mut buffers = [std::io::IoSliceMut::new(buffer)];
    let now = rustix::io::ReadWriteFlags::NOWAIT;
    rustix::io::preadv2(file, &mut buffers, offset, now).ok()
}

#[cfg(any(not(target_os = "linux"), feature = "simulation"))]
pub(crate) fn read_cached(_: &File, _: &mut [u8], _: u64) -> Option<usize> {
    None
}
