//! Reads from the page cache of the system, which needs no separate thread.

use std::fs::File;
use std::io;
use std::path::Path;

/// Opens a file of this user for reading. Fails if that would wait for the disk, or if the system cannot tell.
#[cfg(all(target_os = "linux", not(feature = "simulation")))]
pub(crate) fn open_cached(path: &Path) -> io::Result<File> {
    use rustix::fs::{CWD, Mode, OFlags, ResolveFlags, openat2};

    // A new access time can wait for the journal of the file system.
    let flags = OFlags::RDONLY | OFlags::CLOEXEC | OFlags::NOATIME | OFlags::NONBLOCK;
    let opened = openat2(CWD, path, flags, Mode::empty(), ResolveFlags::CACHED);
    Ok(File::from(opened?))
}

#[cfg(any(not(target_os = "linux"), feature = "simulation"))]
pub(crate) fn open_cached(_: &Path) -> io::Result<File> {
    Err(io::ErrorKind::Unsupported.into())
}

/// Returns whether the file system is one of those that open a cached file without asking a server.
pub(crate) fn is_local(file: &File) -> bool {
    /// The magic numbers of ext4, XFS, Btrfs, F2FS and tmpfs.
    const LOCAL: [u32; 5] = [0xEF53, 0x5846_5342, 0x9123_683E, 0xF2F5_2010, 0x0102_1994];
    rustix::fs::fstatfs(file).is_ok_and(|found| LOCAL.contains(&(found.f_type as u32)))
}

/// Reads the part of the file at `offset` that is already in memory. Returns `None` if the read would wait for the disk, or if the
/// system cannot tell.
#[cfg(all(target_os = "linux", not(feature = "simulation")))]
pub(crate) fn read_cached(file: &File, buffer: &mut [u8], offset: u64) -> Option<usize> {
    let mut buffers = [io::IoSliceMut::new(buffer)];
    let now = rustix::io::ReadWriteFlags::NOWAIT;
    rustix::io::preadv2(file, &mut buffers, offset, now).ok()
}

#[cfg(any(not(target_os = "linux"), feature = "simulation"))]
pub(crate) fn read_cached(_: &File, _: &mut [u8], _: u64) -> Option<usize> {
    None
}
