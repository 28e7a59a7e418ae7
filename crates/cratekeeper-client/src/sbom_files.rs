//! Reads lock files and SBOMs into one list of contents. Only that list is sent, because the files can contain passwords.

use std::fs::File;
use std::io::Read;
use std::path::{Path, PathBuf};

use anyhow::{Context, ensure};
use cratekeeper_formats::lock_file::cargo;
use cratekeeper_formats::sbom::{self, Component, SBOM_BYTES_MAX, Sbom, UncheckedReason};

use crate::lock_file::{read_by_name, read_lock_file};

const LOCK_FILES: &str = "Pass a lock file, such as `package-lock.json`, `Cargo.lock`, `uv.lock` or `go.sum`, or an SBOM";

pub(crate) fn read_files(paths: &[PathBuf]) -> anyhow::Result<Sbom> {
    let mut all = Sbom::default();
    for path in paths {
        ensure!(!path.is_dir(), "cannot read {}: it is a folder. {LOCK_FILES}", path.display());
        let name = path.file_name().unwrap_or_default().to_string_lossy();
        let (list, is_written_lock) = match read_locked(path, &name)? {
            Some(list) => (list, name.contains("lock") && path.metadata()?.len() > 0),
            None => (read_sbom(path)?, false),
        };

        // After the merge, the packages of other files would hide this.
        if paths.len() > 1 && !(list.has_comparable() && list.unchecked_kinds().is_empty()) {
            let needs_nothing = is_written_lock && list.packages() == 0;
            let doubt = if needs_nothing {
                UncheckedReason::EmptyFile
            } else {
                UncheckedReason::UncheckedFile
            };
            all.add(Component::of_file(&name, doubt), []);
        }
        all.merge(list);
    }
    all.check_limits()?;
    Ok(all)
}

/// The name shows the kind of a lock file. Every other file must be an SBOM.
fn read_locked(path: &Path, file_name: &str) -> anyhow::Result<Option<Sbom>> {
    let name = file_name.to_ascii_lowercase();
    if name.ends_with("cargo.lock") {
        Ok(Some(cargo::to_sbom(&read_lock_file(path)?)))
    } else if name.contains(".cdx.") || name.contains(".spdx") {
        Ok(None)
    } else {
        Ok(read_by_name(path)?.map(|file| file.into_sbom(file_name)))
    }
}

fn read_sbom(path: &Path) -> anyhow::Result<Sbom> {
    let cannot = || format!("cannot read {}", path.display());
    let mut bytes = Vec::new();
    let file = File::open(path).with_context(cannot)?;
    file.take(SBOM_BYTES_MAX as u64 + 1).read_to_end(&mut bytes).with_context(cannot)?;

    let context = || cannot() + " as an SBOM (no supported lock file has this name)";
    sbom::read(&bytes).with_context(context)
}
