//! Removes temporary files that a crash has left behind.

use std::fs;
use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};
use std::time::Duration;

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
        let age = modified.ok().and_then(|time| time.elapsed().ok());
        if age.is_some_and(|age| age > older_than)
            && let Err(error) = fs::remove_file(entry.path())
            // Another process may delete it at this moment.
            && error.kind() != ErrorKind::NotFound
        {
            return Err((entry.path(), error));
        }
    }
    Ok(())
}
