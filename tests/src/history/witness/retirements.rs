//! What retention rules may remove from one package, and when that becomes final. The rules are written a second time here.

use std::collections::{BTreeMap, BTreeSet};

use cratekeeper_domain::RecordedEvent;
use cratekeeper_domain::limits::DAY_MS;

#[derive(Debug, Default)]
pub(super) struct RetirementLog {
    /// The deadline of each retired release.
    deadlines_ms: BTreeMap<String, u64>,
    kept: BTreeSet<String>,
}

impl RetirementLog {
    pub(super) fn contains(&self, release: &str) -> bool {
        self.deadlines_ms.contains_key(release)
    }

    pub(super) fn keep(&mut self, release: &str, is_kept: bool) {
        if is_kept {
            self.kept.insert(release.to_owned());
        } else {
            self.kept.remove(release);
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
        // The API shows times without their milliseconds.
        if deadline_ms + 1000 < recorded.time_ms + 7 * DAY_MS {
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
