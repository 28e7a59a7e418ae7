//! What the worker keeps in its folder: versions whose documentation it could not build. It does not try them again after a restart.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::io::ErrorKind;
use std::path::{Path, PathBuf};

use anyhow::{Context, ensure};

use crate::docs::CrateVersion;

/// How often a build can end this program before the worker gives up. The reason can also be a restart of the machine.
const INTERRUPTIONS_MAX: usize = 3;

pub(super) struct Attempts {
    /// Contains one version on each line.
    file: PathBuf,
    failed: BTreeSet<String>,
    /// How often the dependencies of a version could not be downloaded. A restart begins again.
    downloads: BTreeMap<String, u32>,
    /// Contains the versions in `interrupted`, and then the one whose documentation is being built.
    building: PathBuf,
    /// Versions whose builds have ended this program, one on each line, as often as that has happened.
    interrupted: String,
}

impl Attempts {
    pub(super) fn open(folder: &Path) -> anyhow::Result<Attempts> {
        fs::create_dir_all(folder)
            .with_context(|| format!("cannot create the folder {}", folder.display()))?;
        let (file, building) = (folder.join("failures"), folder.join("building"));
        Ok(Attempts {
            failed: read(&file)?.lines().map(str::to_owned).collect(),
            file,
            downloads: BTreeMap::new(),
            interrupted: lines(read(&building)?.lines()),
            building,
        })
    }

    /// Fails if builds of this version have ended this program too often.
    pub(super) fn must_be_harmless(&self, published: &CrateVersion) -> anyhow::Result<()> {
        let name = published.to_string();
        ensure!(
            self.interrupted.lines().filter(|line| *line == name).count() < INTERRUPTIONS_MAX,
            "{INTERRUPTIONS_MAX} attempts ended the worker, for example because they needed too much memory"
        );
        Ok(())
    }

    pub(super) fn has_failed(&self, published: &CrateVersion) -> bool {
        self.failed.contains(&published.to_string())
    }

    /// Records the version until the result is dropped, which only happens if this process is not killed.
    pub(super) fn begin(&self, published: &CrateVersion) -> anyhow::Result<Current> {
        let before = self.interrupted.clone();
        write(&self.building, &format!("{before}{published}\n"))?;
        Ok(Current { building: self.building.clone(), before })
    }

    pub(super) fn fail(&mut self, published: &CrateVersion) -> anyhow::Result<()> {
        self.failed.insert(published.to_string());
        write(&self.file, &lines(self.failed.iter().map(String::as_str)))
    }

    /// Counts a failed download of dependencies. Returns how often that has happened to this version.
    pub(super) fn count_download(&mut self, published: &CrateVersion) -> u32 {
        let count = self.downloads.entry(published.to_string()).or_default();
        *count += 1;
        *count
    }
}

pub(super) struct Current {
    building: PathBuf,
    before: String,
}

impl Drop for Current {
    fn drop(&mut self) {
        // If this fails, the next start counts an interruption that has not happened.
        let _ = fs::write(&self.building, &self.before);
    }
}

fn lines<'a>(versions: impl Iterator<Item = &'a str>) -> String {
    versions.map(|version| format!("{version}\n")).collect()
}

fn read(file: &Path) -> anyhow::Result<String> {
    match fs::read_to_string(file) {
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(String::new()),
        read => read.with_context(|| format!("cannot read {}", file.display())),
    }
}

fn write(file: &Path, text: &str) -> anyhow::Result<()> {
    fs::write(file, text).with_context(|| format!("cannot write {}", file.display()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_build_that_ends_the_worker_is_repeated_twice() {
        let folder = tempfile::tempdir().expect("a folder");
        let [killer, harmless]: [CrateVersion; 2] =
            ["killer@1.0.0", "harmless@1.0.0"].map(|text| text.parse().expect("a version"));
        for _ in 0..3 {
            let attempts = Attempts::open(folder.path()).expect("a folder");
            assert!(attempts.must_be_harmless(&killer).is_ok());
            drop(attempts.begin(&harmless).expect("it begins"));
            // A process that is killed drops nothing.
            std::mem::forget(attempts.begin(&killer).expect("it begins"));
        }
        for _ in 0..2 {
            let attempts = Attempts::open(folder.path()).expect("the same folder");
            assert!(attempts.must_be_harmless(&killer).is_err());
            assert!(attempts.must_be_harmless(&harmless).is_ok());
            drop(attempts.begin(&harmless).expect("it begins"));
        }
    }
}
