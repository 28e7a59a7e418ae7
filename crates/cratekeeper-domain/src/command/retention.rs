//! Commands about retention: its rules, and the releases that it removes.

use crate::image::ContentDigest;
use crate::limits::RELEASES_PER_COMMAND_MAX;
use crate::name::{PackageId, TeamName};
use crate::retention::{QuotaLevel, RetentionRules, RunSummary};
use crate::state::{ImageNeeds, PackagePart};

/// Changes the stream `storage`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum StorageCommand {
    /// Replaces all rules. Only administrators can do this.
    ApplyRules { rules: RetentionRules },
    /// Issued only by the cluster itself, like the next one.
    CompleteRun { summary: RunSummary },
    /// Records the level of a team, if it differs from the last one. `quota_bytes` is 0 if the team no longer has a quota.
    ReportQuota { team: TeamName, used_bytes: u64, quota_bytes: u64, level: QuotaLevel },
}

/// Changes releases of one file package or image, all or none. A release is a version, or the digest of a manifest. Lists have at most
/// [`RELEASES_PER_COMMAND_MAX`] of them, in any order.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ReleaseCommand {
    pub package: PackageId,
    pub change: ReleaseChange,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ReleaseChange {
    /// Marks releases, and replaces the marks that they have. Issued only by the cluster itself, like the next two.
    Schedule {
        releases: Vec<DueRelease>,
        /// Whole days before the day of the deletion. The leader raises this to [`RESTORABLE_DAYS_MIN`](crate::limits::RESTORABLE_DAYS_MIN).
        restorable_days: u32,
        seen: PlanPosition,
    },
    /// Deletes marked releases for good. A manifest goes only with or after all indexes that name it.
    Delete {
        releases: Vec<DueRelease>,
        /// The latest day of their marks. `seen` proves that these have not changed.
        delete_on: u32,
        seen: PlanPosition,
    },
    /// Brings back what release 0.5.0 has hidden, marked for the day on which it would have expired. Skips all other releases.
    Unhide { releases: Vec<String> },
    /// Removes marks. Owners and the cluster itself can do this, like the next one. For an owner, it is a restore, and so a use.
    Unschedule { releases: Vec<String> },
    /// Brings hidden releases back, and skips those that exist. An index needs its hidden platforms in the same list.
    Restore { releases: Vec<String> },
    /// Protects a release from all rules. Without a reason, ends that. Only owners can do this.
    Keep { release: String, reason: Option<String> },
}

/// A release that a rule removes.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct DueRelease {
    pub release: String,
    pub rule: String,
}

/// What a plan has seen. If anything has changed since, its commands are rejected as outdated.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct PlanPosition {
    /// [`Package::position`](crate::Package), also for an image.
    pub package: u64,
    /// Position of the stream of the image. 0 for a file package.
    pub image: u64,
    /// [`Storage::rules_position`](crate::Storage::rules_position).
    pub rules: u64,
}

impl ReleaseChange {
    pub fn of(self, package: PackageId) -> ReleaseCommand {
        let change = self;
        ReleaseCommand { package, change }
    }

    pub(crate) fn releases(&self) -> Vec<&str> {
        match self {
            ReleaseChange::Schedule { releases, .. } | ReleaseChange::Delete { releases, .. } => {
                releases.iter().map(|it| it.release.as_str()).collect()
            }
            ReleaseChange::Unhide { releases }
            | ReleaseChange::Unschedule { releases }
            | ReleaseChange::Restore { releases } => releases.iter().map(String::as_str).collect(),
            ReleaseChange::Keep { release, .. } => vec![release],
        }
    }
}

impl ReleaseCommand {
    /// Returns the parts of the package that the decision reads.
    pub fn needs(&self) -> Vec<PackagePart<'_>> {
        let mut parts = vec![PackagePart::Keeps];
        if self.package.image().is_none() {
            parts.extend(self.allowed().map(PackagePart::Mark));
        }
        parts
    }

    /// Returns what the decision reads of an image.
    pub fn image_needs(&self) -> ImageNeeds<'_> {
        let digests = self.allowed().map(ContentDigest::parse);
        ImageNeeds {
            releases: digests.filter_map(Result::ok).collect(),
            only_existence: matches!(self.change, ReleaseChange::Schedule { .. }),
            ..ImageNeeds::default()
        }
    }

    fn allowed(&self) -> impl Iterator<Item = &str> {
        let releases = self.change.releases().into_iter();
        releases.take(RELEASES_PER_COMMAND_MAX)
    }
}
