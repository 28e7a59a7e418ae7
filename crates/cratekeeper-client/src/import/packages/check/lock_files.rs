//! The lock files of the projects that move, and which of them need a download.

use std::collections::{BTreeSet, HashMap};
use std::path::{Path, PathBuf};

use anyhow::Context;
use cratekeeper_domain::PackageId;
use cratekeeper_domain::words::counted;
use cratekeeper_formats::import;
use cratekeeper_formats::lock_file::Pin;

use crate::import::packages::problem::{Kind, Problem};
use crate::lock_file::read_by_name;
use crate::print::note;

/// Maximum number of lock files that a problem names.
const NAMED_MAX: usize = 5;

/// Each download is there only once, sorted by package.
pub(in crate::import::packages) struct LockFiles(pub(super) Vec<NeededPin>);

pub(super) struct NeededPin {
    pub(super) pin: Pin,
    /// Its package, and its version as it is spelled here. `None` for an archive that has only a URL.
    pub(super) release: Option<(PackageId, String)>,
    pub(super) by: BTreeSet<String>,
}

impl LockFiles {
    pub(in crate::import::packages) fn read(paths: &[PathBuf]) -> anyhow::Result<LockFiles> {
        let mut users = HashMap::<Pin, BTreeSet<String>>::new();
        for path in paths {
            for pin in pins(path)? {
                let by = users.entry(pin).or_default();
                by.insert(path.display().to_string());
            }
        }
        let mut all = Vec::from_iter(users.into_iter().map(|(pin, by)| NeededPin {
            release: release(&pin),
            pin,
            by,
        }));
        all.sort_by(|one, other| one.order().cmp(&other.order()));
        Ok(LockFiles(all))
    }

    /// Adds to each problem about a lost or refused version which lock files need it.
    pub(in crate::import::packages) fn name_in(&self, problems: &mut [Problem]) {
        let mut users = HashMap::<(&str, &str), BTreeSet<String>>::new();
        for NeededPin { release, by, .. } in &self.0 {
            if let Some((id, version)) = release {
                let all = users.entry((id.as_str(), version)).or_default();
                all.extend(by.iter().cloned());
            }
        }
        let is_absent = |it: &&mut Problem| matches!(it.kind, Kind::Lost | Kind::Refused);
        for problem in problems.iter_mut().filter(is_absent) {
            let version = problem.version.as_deref().unwrap_or_default();
            let found = users.get(&(problem.package.as_str(), version)).map(need);
            if let Some(words) = found {
                problem.reason = format!("{}; {words}", problem.reason);
            }
        }
    }
}

impl NeededPin {
    fn order(&self) -> impl Ord {
        (&self.pin.name, &self.pin.version, &self.pin.file, &self.by)
    }
}

/// Returns words such as `web/yarn.lock needs it`.
pub(super) fn need(files: &BTreeSet<String>) -> String {
    let named = Vec::from_iter(files.iter().take(NAMED_MAX).map(String::as_str)).join(", ");
    match files.len() {
        1 => format!("{named} needs it"),
        ..=NAMED_MAX => format!("{named} need it"),
        all => format!("{named} and {} need it", counted(all - NAMED_MAX, "other lock file")),
    }
}

fn release(pin: &Pin) -> Option<(PackageId, String)> {
    let id = PackageId::new(pin.format, &pin.name).ok()?;
    let version = import::version(&id, &pin.version).ok()?;
    (!version.is_empty()).then_some((id, version))
}

fn pins(path: &Path) -> anyhow::Result<Vec<Pin>> {
    let shown = path.display();
    let file = read_by_name(path)?.with_context(|| {
        format!(
            "cannot check {shown}: expected a lock file such as `package-lock.json`, `pnpm-lock.yaml`, `yarn.lock`, `uv.lock`, `poetry.lock`, `requirements.txt`, `Gemfile.lock` or `go.sum`"
        )
    })?;
    if file.pins.is_empty() {
        note(format!(
            "{shown} names no downloads of npm, Python, Go or Ruby, so it is not checked"
        ));
    }
    Ok(file.pins)
}
