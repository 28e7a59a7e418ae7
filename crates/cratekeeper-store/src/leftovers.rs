//! Removes temporary files that a crash has left behind.

use std::fs;
use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};
use std::time::{Duration, SystemTime};

/// Age after which a temporary file is left over from a crash. No write takes this long.
pub(crate) const LEFTOVER_AGE: Duration = Duration::from_secs(24 * 60 * 60);
/// Begins the names of files that are still being written.
pub(crate) const UNFINISHED: &str = ".incoming-";

/// Removes files in `directory` that are older than this, and whose name begins with `prefix`. The error names the file.
pub(crate) fn remove_leftovers(
    directory: &Path,
    prefix: &str,
    older_than: Duration,
) -> Result<(), (PathBuf, io::Error)> {
    let unreadable = |error| (directory.to_owned(), error);
    let entries = match fs::read_dir(directory) {
        Err(error) if error.kind() == ErrorKind::NotFound => return Ok(()),
        entries => entries.map_err(unreadable)?,
    };
    for entry in entries {
        let entry = entry.map_err(unreadable)?;
        let name = entry.file_name();
        if !name.as_encoded_bytes().starts_with(prefix.as_bytes()) {
            continue;
        }
        // Another process may finish and rename its file at this moment. A file whose age cannot be read is therefore not treated as
        // left over.
        let modified = entry.metadata().and_then(|metadata| metadata.modified());
        if modified.is_ok_and(|time| is_older(directory, time, older_than))
            && let Err(error) = fs::remove_file(entry.path())
            // Another process may delete it at this moment.
            && error.kind() != ErrorKind::NotFound
        {
            return Err((entry.path(), error));
        }
    }
    Ok(())
}

/// Asks both our clock and that of the file system, which has set the time of the file. If ours alone were ahead, uploads that are in progress
/// would look old.
fn is_older(directory: &Path, modified: SystemTime, limit: Duration) -> bool {
    let is_old_at = |now: SystemTime| now.duration_since(modified).is_ok_and(|age| age > limit);
    // A full disk may refuse a new file, and needs the space most.
    is_old_at(SystemTime::now()) && time_of_new_file(directory).map_or(true, is_old_at)
}

fn time_of_new_file(directory: &Path) -> io::Result<SystemTime> {
    tempfile::tempfile_in(directory)?.metadata()?.modified()
}
