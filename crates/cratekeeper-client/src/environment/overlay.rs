//! Completes a client's temporary home with links to the user's own, so that its other settings and its caches keep working.

use std::fs;
use std::io::{self, ErrorKind};
use std::path::Path;

use anyhow::Context;

/// Links each entry of `real` into `temporary`, unless that has its own. Folders that both have are merged.
pub(super) fn link_missing(real: &Path, temporary: &Path) -> anyhow::Result<()> {
    let linked = std::path::absolute(real).and_then(|real| merge(&real, temporary));
    linked.with_context(|| format!("cannot link to the content of {}", real.display()))
}

fn merge(real: &Path, temporary: &Path) -> io::Result<()> {
    let entries = match fs::read_dir(real) {
        Err(error) if error.kind() == ErrorKind::NotFound => return Ok(()),
        entries => entries?,
    };
    for entry in entries {
        let name = entry?.file_name();
        let (original, own) = (real.join(&name), temporary.join(&name));
        match own.symlink_metadata() {
            // Never a link, through which new ones would end up in the user's folder.
            Ok(existing) if existing.is_dir() => merge(&original, &own)?,
            Ok(_) => {}
            Err(_) => link_once(&original, &own)?,
        }
    }
    Ok(())
}

/// Another job may create the same link at the same time.
pub(super) fn link_once(original: &Path, own: &Path) -> io::Result<()> {
    match link(original, own) {
        Err(error) if error.kind() == ErrorKind::AlreadyExists => Ok(()),
        result => result,
    }
}

#[cfg(unix)]
pub(super) fn link(original: &Path, link: &Path) -> io::Result<()> {
    std::os::unix::fs::symlink(original, link)
}

#[cfg(windows)]
pub(super) fn link(original: &Path, link: &Path) -> io::Result<()> {
    use std::os::windows::fs::{symlink_dir, symlink_file};
    const PRIVILEGE_NOT_HELD: i32 = 1314;

    let create = if original.is_dir() { symlink_dir } else { symlink_file };
    create(original, link).map_err(|error| match error.raw_os_error() {
        Some(PRIVILEGE_NOT_HELD) => io::Error::other(
            "your account may not create links. Turn on Developer Mode in the settings of Windows, or use `cratekeeper setup`",
        ),
        _ => error,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_temporary_home_has_our_files_and_all_others() {
        let root = tempfile::tempdir().unwrap();
        let path = |name: &str| root.path().join(name);
        for file in ["real/cache/a", "real/init/theirs", "real/init/ours", "new/init/ours"] {
            fs::create_dir_all(path(file).parent().unwrap()).unwrap();
            fs::write(path(file), file).unwrap();
        }

        for real in ["real", "real", "missing"] {
            link_missing(&path(real), &path("new")).unwrap();
        }
        let read = |name| fs::read_to_string(path(name)).unwrap();
        assert_eq!(read("new/cache/a"), "real/cache/a");
        assert_eq!(read("new/init/theirs"), "real/init/theirs");
        assert_eq!(read("new/init/ours"), "new/init/ours");
        assert_eq!(read("real/init/ours"), "real/init/ours");
    }
}
