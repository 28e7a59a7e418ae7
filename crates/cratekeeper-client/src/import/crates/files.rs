//! Reads a folder with `.crate` files, which may be all that is left of a registry.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::time::UNIX_EPOCH;

use anyhow::{Context, ensure};
use cratekeeper_domain::{Checksum, Version};

use super::TARBALL_BYTES_MAX;
use super::old::{Catalog, OldCrate, OldVersion, ReadFailures, in_order};
use super::tarball::{Manifest, read_manifest};
use crate::print::note;

const FILES_MAX: usize = 10_000_000;

/// Returns all files in a folder and below it, except those of Git, and copies of public crates.
pub(super) fn files_below(folder: &Path) -> anyhow::Result<Vec<PathBuf>> {
    let (mut files, mut folders) = (Vec::new(), vec![folder.to_owned()]);
    while let Some(folder) = folders.pop() {
        let context = || format!("cannot read {}", folder.display());
        for entry in std::fs::read_dir(&folder).with_context(context)? {
            let entry = entry.with_context(context)?;
            let path = entry.path();
            // Does not follow links, which could lead in a circle.
            if !entry.file_type()?.is_dir() {
                files.push(path);
            } else if is_public(&path) {
                note(format!("skipped {}: crates of crates.io", path.display()));
            } else if entry.file_name() != ".git" {
                folders.push(path);
            }
        }
        ensure!(files.len() <= FILES_MAX, "the folder has more than {FILES_MAX} files");
    }
    files.sort();
    Ok(files)
}

/// Returns whether a folder has copies from crates.io: in the cache of cargo, or next to the crates of Kellnr.
fn is_public(folder: &Path) -> bool {
    let name = folder.file_name().unwrap_or_default().to_string_lossy();
    // Older releases of cargo name the folder after the Git index.
    name == "cratesio"
        || name.contains(".crates.io-")
        || name.starts_with("github.com-1ecc6299db9ec823")
}

/// A `.crate` file.
struct Found {
    file: PathBuf,
    version: Version,
    checksum: Checksum,
    modified_ms: Option<u64>,
    manifest: Manifest,
}

/// Reads all tarballs. Those that are corrupt are reported with their paths.
pub(super) fn find_tarballs(folder: &Path) -> anyhow::Result<(Catalog, ReadFailures)> {
    let place = folder.canonicalize();
    ensure!(
        !place.is_ok_and(|place| is_public(&place)),
        "{} contains crates of crates.io. `docs/cargo/mirror.md` shows how to mirror them",
        folder.display()
    );
    let (mut found, mut unread) = (Vec::new(), ReadFailures::new());
    for file in files_below(folder)? {
        if file.extension().is_some_and(|extension| extension == "crate") {
            match read(&file) {
                Ok(read) => found.push(read),
                Err(error) => {
                    unread.insert(file.display().to_string(), format!("{error:#}"));
                }
            }
        }
    }
    ensure!(
        !found.is_empty() || !unread.is_empty(),
        "{} contains neither the `config.json` of a Git index nor `.crate` files",
        folder.display()
    );
    let names: BTreeSet<String> = found.iter().map(|it| lower(&it.manifest.name)).collect();
    // The tarballs do not say where they were published. It is the registry from which they get each other.
    let dependencies = found.iter().flat_map(|it| &it.manifest.dependencies);
    let own_urls = dependencies.filter(|it| names.contains(&lower(&it.krate)));
    let own_urls: BTreeSet<String> = own_urls.map(|it| it.index_url.clone()).collect();

    let mut catalog = Catalog::new();
    for found in found {
        let needs = found.manifest.dependencies.iter();
        let needs = needs.filter(|it| !it.is_dev && own_urls.contains(&it.index_url));
        let needs = needs.map(|it| lower(&it.krate)).collect();
        let name = found.manifest.name;
        let krate =
            catalog.entry(lower(&name)).or_insert_with(|| OldCrate { name, versions: Vec::new() });
        // Copies of a file are common, such as in the caches of cargo.
        let is_copy =
            |known: &OldVersion| known.version == found.version && known.checksum == found.checksum;
        if krate.versions.iter().any(is_copy) {
            continue;
        }
        krate.versions.push(OldVersion {
            version: found.version,
            checksum: found.checksum,
            yanked: None,
            published_ms: found.modified_ms,
            listing: None,
            needs,
            file: Some(found.file),
        });
    }
    for krate in catalog.values_mut() {
        in_order(&mut krate.versions);
    }
    Ok((catalog, unread))
}

fn read(file: &Path) -> anyhow::Result<Found> {
    let metadata = std::fs::metadata(file)?;
    ensure!(metadata.len() <= TARBALL_BYTES_MAX, "it has more than {TARBALL_BYTES_MAX} bytes");
    let content = std::fs::read(file)?;
    let modified = metadata.modified()?;
    let modified = modified.duration_since(UNIX_EPOCH).ok();
    let manifest = read_manifest(&content)?;
    Ok(Found {
        file: file.to_owned(),
        version: Version::parse(&manifest.version)?,
        checksum: Checksum::of(&content),
        modified_ms: modified.and_then(|time| u64::try_from(time.as_millis()).ok()),
        manifest,
    })
}

fn lower(name: &str) -> String {
    name.to_lowercase()
}
