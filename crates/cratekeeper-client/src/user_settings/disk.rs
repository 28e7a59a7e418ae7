//! Reads and replaces settings files. Links stay links, and no client ever sees half a file.

use std::fs::{self, File};
use std::io::{self, ErrorKind, Read, Write};
use std::path::{Path, PathBuf};

use anyhow::ensure;

const FILE_BYTES_MAX: u64 = 1 << 20;
const LINKS_MAX: usize = 40;
/// The first of 256 private characters. They stand for bytes that are not UTF-8, such as those of a comment in Latin-1.
const RAW_BYTES: u32 = 0x10_fe00;

/// Who can read a file after it was written.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Access {
    Unchanged,
    /// Only the user. On Windows, the permissions of the user's folder ensure that.
    Private,
}

/// Returns the exact text of a file, or `None` if it does not exist.
pub(crate) fn read(path: &Path) -> anyhow::Result<Option<String>> {
    let metadata = match fs::metadata(path) {
        Err(error) if error.kind() == ErrorKind::NotFound => return Ok(None),
        other => other?,
    };
    // Opening a pipe would block.
    ensure!(metadata.is_file(), "it is not a regular file");

    let mut bytes = Vec::new();
    let mut limited = File::open(path)?.take(FILE_BYTES_MAX + 1);
    limited.read_to_end(&mut bytes)?;
    ensure!(limited.limit() > 0, "it is larger than 1 MiB");
    Ok(Some(decode(&bytes)))
}

fn decode(bytes: &[u8]) -> String {
    let escape = |byte: &u8| char::from_u32(RAW_BYTES + u32::from(*byte));
    let mut text = String::new();
    for chunk in bytes.utf8_chunks() {
        for letter in chunk.valid().chars() {
            match raw_byte(letter) {
                Some(_) => text.extend(letter.to_string().as_bytes().iter().filter_map(escape)),
                None => text.push(letter),
            }
        }
        text.extend(chunk.invalid().iter().filter_map(escape));
    }
    text
}

/// Returns the bytes of a text that comes from [`read`].
pub(crate) fn encode(text: &str) -> Vec<u8> {
    let mut bytes = Vec::new();
    for letter in text.chars() {
        match raw_byte(letter) {
            Some(byte) => bytes.push(byte),
            None => bytes.extend(letter.encode_utf8(&mut [0; 4]).as_bytes()),
        }
    }
    bytes
}

fn raw_byte(letter: char) -> Option<u8> {
    u32::from(letter).checked_sub(RAW_BYTES)?.try_into().ok()
}

pub(crate) fn git_repository(path: &Path) -> Option<&Path> {
    path.ancestors().find(|folder| folder.join(".git").exists())
}

/// Follows all links in a path, also those whose target does not exist yet. On Windows, the result keeps its usual form, without `\\?\`.
pub(crate) fn resolve(path: &Path) -> PathBuf {
    let mut target = path.to_owned();
    for _ in 0..LINKS_MAX {
        let Ok(next) = fs::read_link(&target) else {
            break;
        };
        target.pop();
        target.push(next);
    }
    let real = |existing: &Path| {
        let rest = target.strip_prefix(existing).ok()?;
        let mut real = dunce::canonicalize(existing).ok()?;
        real.extend(rest);
        Some(real)
    };
    target.ancestors().find_map(real).unwrap_or(target.clone())
}

/// Replaces or creates the file to which a path leads, and its folder.
pub(crate) fn write_atomically(path: &Path, bytes: &[u8], access: Access) -> io::Result<()> {
    let target = resolve(path);
    let folder = target.parent().unwrap_or(&target);
    fs::create_dir_all(folder)?;

    let mut new = tempfile::NamedTempFile::new_in(folder)?;
    new.write_all(bytes)?;
    #[cfg(unix)]
    {
        use std::os::unix::fs::{MetadataExt, PermissionsExt, fchown};

        let old = fs::metadata(&target).ok();
        let mode = match &old {
            Some(old) if access == Access::Unchanged => old.permissions(),
            _ => fs::Permissions::from_mode(0o600),
        };
        // The other names of a hard link would keep the old content.
        if old.as_ref().is_some_and(|old| old.nlink() > 1) {
            fs::set_permissions(&target, mode)?;
            return fs::write(&target, bytes);
        }
        // Only root can change the owner, and only root needs to.
        if let Some(old) = old {
            let _ = fchown(new.as_file(), Some(old.uid()), Some(old.gid()));
        }
        new.as_file().set_permissions(mode)?;
    }
    #[cfg(not(unix))]
    let _ = access;
    new.as_file().sync_all()?;
    new.persist(&target)?;
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn any_bytes_pass_through_unchanged() {
        let mut random = fastrand::Rng::with_seed(8);
        let mut bytes = "ü\u{10fefc}".as_bytes().to_vec();
        bytes.extend((0..10_000).map(|_| random.u8(..)));
        assert_eq!(encode(&decode(&bytes)), bytes);
    }
}
