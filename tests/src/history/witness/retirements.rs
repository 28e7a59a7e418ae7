//! What retention rules may remove from one package, and when that becomes final. The rules are written a second time here.

use std::collections::{BTreeMap, BTreeSet};

use cratekeeper_domain::limits::DAY_MS;
use cratekeeper_domain::{PackageEvent, RecordedEvent, day_of};

#[derive(Debug, Default)]
pub(super) struct RetirementLog {
    /// The deadline of each retired release.
    deadlines_ms: BTreeMap<String, u64>,
    /// The day of the deletion of each marked release.
    marks: BTreeMap<String, u32>,
    kept: BTreeSet<String>,
}

impl RetirementLog {
    pub(super) fn contains(&self, release: &str) -> bool {
        self.deadlines_ms.contains_key(release)
    }

    /// Applies an event that versions and manifests share.
    pub(super) fn fold(
        &mut self,
        event: &PackageEvent,
        recorded: &RecordedEvent,
    ) -> Result<(), String> {
        match event {
            PackageEvent::KeepSet { release, reason: Some(_) } => {
                self.kept.insert(release.clone());
                self.marks.remove(release);
            }
            PackageEvent::KeepSet { release, reason: None } => {
                self.kept.remove(release);
            }
            PackageEvent::DeletionScheduled { releases, deletion } => {
                for release in releases {
                    let hidden_until_ms = self.deadlines_ms.get(release).copied();
                    let last_ms = hidden_until_ms.unwrap_or(recorded.time_ms + 7 * DAY_MS);
                    if deletion.delete_on <= day_of(last_ms) {
                        return Err(format!("{release} is marked for less than 7 days"));
                    }
                    self.marks.insert(release.clone(), deletion.delete_on);
                }
            }
            PackageEvent::DeletionCanceled { releases } => {
                self.marks.retain(|release, _| !releases.contains(release));
            }
            other => return Err(format!("{other:?} does not belong into {}", recorded.stream)),
        }
        Ok(())
    }

    /// A hidden release keeps the mark that it has just got.
    pub(super) fn restore(&mut self, release: &str) {
        if self.end(release).is_err() {
            self.marks.remove(release);
        }
    }

    pub(super) fn retire(
        &mut self,
        release: &str,
        deadline_ms: u64,
        recorded: &RecordedEvent,
    ) -> Result<(), String> {
        if self.kept.contains(release) {
            return Err(format!("an owner keeps {release}"));
        }
        let is_due = self.marks.remove(release).is_some_and(|day| day <= day_of(recorded.time_ms));
        // The API shows times without their milliseconds.
        if !is_due && deadline_ms + 1000 < recorded.time_ms + 7 * DAY_MS {
            return Err(format!("{release} can be restored for less than 7 days"));
        }
        match self.deadlines_ms.insert(release.to_owned(), deadline_ms) {
            Some(_) => Err(format!("{release} is retired already")),
            None => Ok(()),
        }
    }

    /// Returns the deadline that the release had.
    pub(super) fn end(&mut self, release: &str) -> Result<u64, String> {
        let deadline_ms = self.deadlines_ms.remove(release);
        deadline_ms.ok_or_else(|| format!("{release} is not retired"))
    }

    /// Only a person can cause this before the deadline, by deploying a snapshot again.
    pub(super) fn expire(&mut self, release: &str, recorded: &RecordedEvent) -> Result<(), String> {
        if recorded.time_ms < self.end(release)? && recorded.actor.login.is_none() {
            return Err(format!("{release} expires before its deadline"));
        }
        Ok(())
    }
}
