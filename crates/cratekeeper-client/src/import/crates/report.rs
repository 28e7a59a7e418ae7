//! Compares both registries, and shows the result.

use std::collections::BTreeSet;
use std::path::PathBuf;

use cratekeeper_domain::words::{counted, grouped};
use cratekeeper_domain::{CRATES_IO, Checksum, Dependency, Listing, UpstreamLine, Version};
use serde::Serialize;
use serde_json::json;

use super::copy::CopyOutcome;
use super::here::Here;
use super::old::{Catalog, OldVersion, ReadFailures};
use crate::import::owners::Owners;
use crate::import::print_some;
use crate::lock_file::LockedPackage;
use crate::{Output, print};

#[derive(Default)]
pub(super) struct Report {
    crates: usize,
    versions: usize,
    /// Number of versions that are here with the same checksum.
    same: usize,
    /// Only for a dry run: number of versions that an import would copy.
    to_copy: Option<usize>,
    pub(super) problems: Vec<Problem>,
    lock_files: usize,
    /// Number of packages in the lock files that are here.
    locked: usize,
    /// Whether this registry also answers at the old index URL, if there is one.
    pub(super) answers_at_old_url: Option<bool>,
    /// Registries in the lock files whose packages were not compared.
    pub(super) other_sources: BTreeSet<String>,
    undated: usize,
    owners: Owners,
}

/// What makes a version differ between the registries, or what hides a whole crate.
#[derive(Serialize)]
pub(super) struct Problem {
    kind: &'static str,
    #[serde(rename = "crate")]
    krate: String,
    version: Option<String>,
    reason: String,
}

pub(super) fn compare(
    catalog: &Catalog,
    here: &Here,
    mut copied: CopyOutcome,
) -> anyhow::Result<Report> {
    let mut report = Report {
        crates: catalog.len(),
        to_copy: copied.is_dry_run.then_some(0),
        ..Report::default()
    };
    for (name, krate) in catalog {
        for version in &krate.versions {
            report.versions += 1;
            let found = here.find(name, &version.version);
            let refused = copied.refused.remove(&(name.clone(), version.version.clone()));
            let problem = match (found, refused) {
                (None, None) if copied.is_dry_run => {
                    report.to_copy = report.to_copy.map(|count| count + 1);
                    None
                }
                (None, None) => Some(("missing", "it is not here".to_owned())),
                (Some(line), _) if line.checksum != version.checksum => {
                    Some(("changed", changed(version, line)))
                }
                (_, Some(reason)) => Some(("refused", reason)),
                (Some(line), None) => {
                    report.same += 1;
                    // An import would repeat the yank.
                    let yank = yank_difference(version, line).filter(|_| !copied.is_dry_run);
                    let reason = yank.or(difference(version, line)?);
                    reason.map(|reason| ("differs", reason))
                }
            };
            report.problems.extend(problem.map(|(kind, reason)| Problem {
                kind,
                krate: krate.name.clone(),
                version: Some(version.version.to_string()),
                reason,
            }));
        }
    }
    report.undated = copied.undated;
    report.owners = copied.owners;
    Ok(report)
}

/// Returns why the version here has another tarball.
fn changed(version: &OldVersion, line: &UpstreamLine) -> String {
    if version.version != line.version {
        return format!(
            "{} is here, and versions that differ only in build metadata count as the same",
            line.version
        );
    }
    format!(
        "its checksum is {} here, and {} in the old registry; nothing was changed",
        line.checksum, version.checksum
    )
}

fn yank_difference(version: &OldVersion, line: &UpstreamLine) -> Option<String> {
    let yanked = version.yanked.filter(|yanked| *yanked != line.yanked)?;
    let place = if yanked { "in the old registry" } else { "here" };
    Some(format!("it is yanked only {place}"))
}

/// Returns how the indexes differ about the dependencies and features of the same tarball.
fn difference(version: &OldVersion, line: &UpstreamLine) -> anyhow::Result<Option<String>> {
    let Some(theirs) = &version.listing else {
        return Ok(None);
    };
    let here = Listing::read(line, &[])?;
    let mut theirs = theirs.clone();
    for dependency in &mut theirs.dependencies {
        let is_from_here = |it: &Dependency| it.registry.is_none() && it.name == dependency.name;
        // A third registry that has moved here, too, is the same as this one.
        if dependency.registry.as_deref() != Some(CRATES_IO)
            && here.dependencies.iter().any(is_from_here)
        {
            dependency.registry = None;
        }
    }
    Ok(here.difference(&theirs))
}

impl Report {
    /// Adds crates that cannot be read, with the reasons.
    pub(super) fn add_unread(&mut self, unread: ReadFailures) {
        let unread = unread.into_iter().map(|(krate, reason)| Problem {
            kind: "unread",
            krate,
            version: None,
            reason,
        });
        self.problems.extend(unread);
    }

    /// Adds the packages that should be here, each with one of the `files`.
    pub(super) fn add_locked(
        &mut self,
        files: usize,
        locked: &[(PathBuf, LockedPackage)],
        here: &Here,
    ) {
        self.lock_files = files;
        for (file, package) in locked {
            let version = Version::parse(&package.version).ok();
            let line = version.and_then(|it| here.find(&package.name.to_lowercase(), &it));
            let checksum = package.checksum.as_deref();
            let checksum = checksum.and_then(|checksum| Checksum::parse(checksum).ok());
            let reason = match line {
                Some(line) if checksum.is_none_or(|it| it == line.checksum) => {
                    self.locked += 1;
                    continue;
                }
                Some(_) => "with another checksum",
                None => "but it is not here",
            };
            self.problems.push(Problem {
                kind: "locked",
                krate: package.name.clone(),
                version: Some(package.version.clone()),
                reason: format!("{} needs it, {reason}", file.display()),
            });
        }
    }

    /// Returns the numbers in one sentence.
    pub(super) fn summary(&self) -> String {
        let mut summary = format!(
            "{}, {}: {} here with the same checksum",
            counted(self.crates, "crate"),
            counted(self.versions, "version"),
            grouped(self.same)
        );
        if let Some(count) = self.to_copy {
            summary.push_str(&format!(", {} would be copied", grouped(count)));
        }
        for kind in ["refused", "missing", "changed", "differs", "locked", "unread"] {
            let count = self.problems.iter().filter(|it| it.kind == kind).count();
            let what = match kind {
                "differs" => "with another index line",
                "locked" => "missing for lock files",
                kind => kind,
            };
            if count > 0 {
                summary.push_str(&format!(", {} {what}", grouped(count)));
            }
        }
        summary
    }

    pub(super) fn print(&self, output: Output) {
        match output {
            Output::Json => self.print_json(),
            Output::Text => self.print_text(),
        }
    }

    fn print_json(&self) {
        print::json(&json!({
            "crates": self.crates,
            "versions": self.versions,
            "same": self.same,
            "to_copy": self.to_copy,
            "locked": self.locked,
            "problems": self.problems,
            "answers_at_old_url": self.answers_at_old_url,
            "owners_without_account": self.owners.strangers.keys().collect::<Vec<_>>(),
            "lost_owners": self.owners.strangers,
            "matched_owners": self.owners.matched,
            "unread_owners": self.owners.unread,
            "without_date": self.undated,
            "other_sources": self.other_sources,
        }));
    }

    fn print_text(&self) {
        print::line(self.summary());
        let mut problems: Vec<&Problem> = self.problems.iter().collect();
        // Before the first import, thousands are missing. They should not hide the others.
        problems.sort_by_key(|problem| problem.kind == "missing");
        print_some(problems.into_iter().map(|problem| {
            let Problem { kind, krate, version, reason } = problem;
            let what = match version {
                Some(version) => format!("{krate} {version}"),
                None => krate.clone(),
            };
            format!("{kind:<8} {what}   {reason}")
        }));
        if self.lock_files > 0 {
            let packages = counted(self.locked, "package");
            let files = counted(self.lock_files, "lock file");
            print::line(format!("locked   {packages} in {files} can be downloaded here"));
        }
        for text in self.owners.in_words("crate") {
            print::line(format!("owners   {text}"));
        }
        if !self.owners.unread.is_empty() {
            let crates = counted(self.owners.unread.len(), "crate");
            print::line(format!(
                "owners   those of {crates} could not be read in the old registry"
            ));
        }
        if self.undated > 0 {
            let versions = counted(self.undated, "version");
            let got = self.to_copy.map_or("got", |_| "would get");
            print::line(format!(
                "dates    {versions} {got} the date of this import, because the old registry has none"
            ));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_summary_says_what_is_missing() {
        let problem = |kind: &'static str| Problem {
            kind,
            krate: "old-tool".to_owned(),
            version: Some("0.1.0".to_owned()),
            reason: String::new(),
        };
        let report = Report {
            crates: 312,
            versions: 1204,
            same: 1203,
            problems: vec![problem("refused")],
            ..Report::default()
        };
        insta::assert_snapshot!(report.summary(), @"312 crates, 1,204 versions: 1,203 here with the same checksum, 1 refused");
    }
}
