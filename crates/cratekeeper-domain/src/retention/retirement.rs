//! Why a release was removed, and why one must stay.

use crate::name::{Login, PackageId};
use crate::package::Mark;
use crate::timestamp::utc_date;

/// The removal of a release by a rule. The release is *retired* until it is restored or has expired.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Retirement {
    /// Name of the rule.
    pub rule: String,
    pub retired_at_ms: u64,
    /// The last moment of a day in UTC. The release cannot expire before it has passed.
    pub restorable_until_ms: u64,
    /// The mark and the message that a restore brings back. A manifest is always usable, and has no message.
    pub mark: Mark,
    pub message: String,
}

impl Retirement {
    /// Returns the message that the version has from now on. Rows contain it, so the text may never change.
    pub(crate) fn version_message(&self) -> String {
        let (rule, date) = (&self.rule, utc_date(self.retired_at_ms));
        format!("removed by the retention rule `{rule}` on {date}")
    }

    /// Returns the error message for clients that ask for a retired release: a version, a tag or a digest.
    pub fn refusal(&self, package: &PackageId, release: &str) -> String {
        format!(
            "{package} {release} was {}; until {}, an owner can run `cratekeeper package restore {package} {release}`",
            self.version_message(),
            utc_date(self.restorable_until_ms),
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
