//! What one run of retention has done.

#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct RunSummary {
    /// The day for which the run has planned. See [`day_of`](crate::day_of).
    pub day: u32,
    /// Each rule that has removed something, once.
    pub rules: Vec<RuleSummary>,
    /// Number of packages that have lost a release.
    pub packages: u64,
    /// Number of releases that are no longer marked. Release 0.5.0 counts those that came back.
    pub restored: u64,
    /// Number of releases that are now gone for good.
    pub expired: u64,
    /// Number of releases that were due, and wait for the next run.
    pub postponed: u64,
    /// Number of releases that the run has marked, and the space that their deletion frees.
    pub scheduled: u64,
    pub scheduled_bytes: u64,
    /// Day of their deletion. 0 if there are none.
    pub delete_on: u32,
}

/// What one rule has removed.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RuleSummary {
    pub rule: String,
    pub releases: u64,
    /// Space that their deletion frees.
    pub bytes: u64,
}

impl RunSummary {
    /// Returns the number of releases that the run has removed.
    pub fn retired(&self) -> u64 {
        let counts = self.rules.iter().map(|it| it.releases);
        counts.fold(0, u64::saturating_add)
    }

    pub fn retired_bytes(&self) -> u64 {
        let sizes = self.rules.iter().map(|it| it.bytes);
        sizes.fold(0, u64::saturating_add)
    }
}
