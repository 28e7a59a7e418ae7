//! When a release will be deleted, why one was removed, and why one must stay.

use std::collections::BTreeMap;

use crate::name::{Login, PackageId};
use crate::package::Mark;
use crate::timestamp::{Timestamp, day_of};

/// The mark of a rule on a release, which stays listed and readable.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct ScheduledDeletion {
    /// Name of the rule.
    pub rule: String,
    /// Day of the marking. See [`day_of`].
    pub scheduled_on: u32,
    /// First day on which a run deletes the release, if its plan still removes it.
    pub delete_on: u32,
}

/// What only retention knows about the releases of one package, by version or digest.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct ReleaseMarks {
    /// Includes marks that a use has canceled since the last run.
    pub scheduled: BTreeMap<String, ScheduledDeletion>,
    /// Last day on which a release has lost a tag or was restored. Both count as a use.
    pub touched_on: BTreeMap<String, u32>,
}

/// The removal of a release by a rule. A deletion *retires* the release, and lets it *expire* in the same command. Release 0.5.0 waits in
/// between, and the release is *hidden* for that time.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Retirement {
    /// Name of the rule.
    pub rule: String,
    pub retired_at_ms: u64,
    /// For a hidden release, the last moment of a day in UTC. For a deletion, the same as `retired_at_ms`.
    pub restorable_until_ms: u64,
    /// The mark and the message that a restore brings back. A manifest is always usable, and has no message.
    pub mark: Mark,
    pub message: String,
}

impl Retirement {
    /// Returns the message that the version has from now on. Rows contain it, so the text may never change.
    pub(crate) fn version_message(&self) -> String {
        let (rule, date) = (&self.rule, Timestamp(self.retired_at_ms).day());
        format!("removed by the retention rule `{rule}` on {date}")
    }

    /// Returns the mark with which a hidden release comes back.
    pub(crate) fn scheduled_deletion(&self) -> ScheduledDeletion {
        ScheduledDeletion {
            rule: self.rule.clone(),
            scheduled_on: day_of(self.retired_at_ms),
            delete_on: day_of(self.restorable_until_ms).saturating_add(1),
        }
    }

    /// Returns the error message for clients that ask for a hidden release: a version, a tag or a digest.
    pub fn refusal(&self, package: &PackageId, release: &str) -> String {
        format!(
            "{package} {release} was {}; until {}, an owner can run `cratekeeper package restore {package} {release}`",
            self.version_message(),
            Timestamp(self.restorable_until_ms).day(),
        )
    }

    /// Like [`Retirement::refusal`], after the release has expired.
    pub fn final_refusal(&self, package: &PackageId, release: &str) -> String {
        format!(
            "{package} {release} was {}, and can no longer be restored; use another version",
            self.version_message(),
        )
    }
}

/// An owner's order that no rule may remove a release.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Keep {
    pub reason: String,
    pub kept_at_ms: u64,
    pub kept_by: Option<Login>,
}
