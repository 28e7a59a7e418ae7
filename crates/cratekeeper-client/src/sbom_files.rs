//! Reads lock files and SBOMs into one list of contents. Only that list is sent, because the files can contain passwords.

use std::fs::File;
use std::io::Read;
use std::path::{Path, PathBuf};

use anyhow::{Context, ensure};
use cratekeeper_domain::{Format, is_crates_io, mirror_at};
use cratekeeper_formats::lock_file;
use cratekeeper_formats::sbom::{self, Component, Doubt, SBOM_BYTES_MAX, Sbom};

use crate::lock_file::{read_lock_file, read_with_includes};

const LOCK_FILES: &str = "Pass a lock file, such as `package-lock.json`, `Cargo.lock`, `uv.lock` or `go.sum`, or an SBOM";
/// Files that users mistake for lock files.
const MANIFESTS: [&str; 8] = [
    "build.gradle",
    "build.gradle.kts",
    "cargo.toml",
    "gemfile",
    "go.mod",
    "package.json",
    "pom.xml",
    "pyproject.toml",
];

pub(crate) fn read_files(paths: &[PathBuf]) -> anyhow::Result<Sbom> {
    let mut all = Sbom::default();
    for path in paths {
        let name = path.file_name().unwrap_or_default().to_string_lossy();
        let list = read_file(path, &name)?;
        // After the merge, the packages of other files would hide this.
        if paths.len() > 1 && !(list.has_comparable() && list.unchecked_kinds().is_empty()) {
            let is_written_lock =
                name.contains("lock") && path.metadata().is_ok_and(|it| it.len() > 0);
            let needs_nothing = is_written_lock && list.packages() == 0;
            let doubt = if needs_nothing { Doubt::EmptyFile } else { Doubt::UncheckedFile };
            all.add(Component::of_file(&name, doubt), []);
        }
        all.merge(list);
    }
    all.check_limits()?;
    Ok(all)
}

/// The name shows the kind of a lock file. Every other file must be an SBOM.
fn read_file(path: &Path, file_name: &str) -> anyhow::Result<Sbom> {
    let name = file_name.to_ascii_lowercase();
    let is_sbom = [".cdx.", ".spdx"].iter().any(|part| name.contains(part));

    let shown = path.display();
    ensure!(!path.is_dir(), "cannot read {shown}: it is a folder. {LOCK_FILES}");
    ensure!(
        !MANIFESTS.contains(&name.as_str()),
        "cannot read {shown}: it does not name all installed versions. {LOCK_FILES}"
    );
    ensure!(
        !name.ends_with(".lockfile"),
        "cannot read {shown}: Gradle's lock files are not supported. Run `gradle --write-verification-metadata sha256 build`, and pass `gradle/verification-metadata.xml`"
    );

    let mut list = Sbom::default();
    if name.ends_with("cargo.lock") {
        add_crates(&mut list, path)?;
    } else if let Some(reader) = lock_file::reader(&name).filter(|_| !is_sbom) {
        list.add_lock_file(file_name, &read_with_includes(path, reader)?);
    } else {
        let cannot = || format!("cannot read {shown}");
        let mut bytes = Vec::new();
        let file = File::open(path).with_context(cannot)?;
        let mut beginning = file.take(SBOM_BYTES_MAX as u64 + 1);
        beginning.read_to_end(&mut bytes).with_context(cannot)?;

        let context =
            || format!("{}, which does not have the name of a supported lock file", cannot());
        list = sbom::read(&bytes).with_context(context)?;
    }
    Ok(list)
}

fn add_crates(list: &mut Sbom, path: &Path) -> anyhow::Result<()> {
    // Those without a source are the project itself.
    for package in read_lock_file(path)?.iter().filter(|it| it.source.is_some()) {
        let mut krate = Component::of(Format::Crate, &package.name, &package.version);
        match package.index() {
            Some(index) => krate.is_public = is_crates_io(index) || mirror_at(index).is_some(),
            None => {
                krate = Component::without_url(&package.name, &package.version, Doubt::NoRegistry)
            }
        }
        list.add(krate, []);
    }
    Ok(())
}
