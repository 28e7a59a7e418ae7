//! Reads lock files from the disk.

mod includes;
mod place;

use std::io::ErrorKind;
use std::path::Path;

use anyhow::{Context, anyhow};
pub(super) use cratekeeper_formats::lock_file::cargo::{LockedPackage, packages_in};

pub(super) use self::includes::read_by_name;
pub(super) use self::place::lock_file_here;
use crate::text_file::read_text;

pub(super) fn read_lock_file(path: &Path) -> anyhow::Result<Vec<LockedPackage>> {
    let text = read_text(path).map_err(|error| {
        let advice = match error.kind() {
            ErrorKind::NotFound => ". `cargo generate-lockfile` creates it",
            _ => "",
        };
        anyhow!("cannot read {}: {error}{advice}", path.display())
    })?;
    packages_in(&text).with_context(|| format!("invalid lock file {}", path.display()))
}
