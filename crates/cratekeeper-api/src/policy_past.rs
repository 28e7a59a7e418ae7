//! What new rules would have done in the past.

use cratekeeper_domain::Timestamp;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// What new and changed rules would have done to the first download of each mirrored version.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct Past {
    /// Beginning of the period: the requested time, or the first download from a mirror if that was later.
    #[schema(value_type = String, format = DateTime)]
    pub since: Timestamp,
    /// Number of versions that were first downloaded in the period, without attacks and those in `left_out`.
    pub updates: usize,
    /// Number of versions that were first downloaded in the period, and are malware or removed now.
    pub attacks: usize,
    /// The new and changed rules that hide or deny, by name.
    pub rules: Vec<PastRule>,
    pub left_out: LeftOut,
    /// Sentences about what the result lacks.
    pub warnings: Vec<String>,
}

/// Numbers of versions that were first downloaded in the period, but do not count.
#[derive(Debug, Clone, Default, Serialize, Deserialize, ToSchema)]
pub struct LeftOut {
    /// Published more than 30 days before the first download from their mirror. Projects have probably used them before.
    pub before_mirror: usize,
    /// Imported with a bundle, so their transport has decided when builds got them.
    pub imported: usize,
    /// Their time of publication is unknown.
    pub without_time: usize,
    /// Their documents could not be read, or not in time.
    pub unread: usize,
}

#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct PastRule {
    pub name: String,
    /// True if the rule only watches. The numbers show what it would have done otherwise.
    pub watch: bool,
    /// Number of attacks with the outcome `stopped`.
    pub stopped: usize,
    /// Up to 100 attacks that the rule would have stopped, and up to 100 others. The oldest comes first.
    pub attacks: Vec<PastAttack>,
    /// Number of updates that the current rules allow at their time, and this rule only later.
    pub delayed: usize,
    /// Median of these delays.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = u64, required = false)]
    pub median_delay_seconds: Option<u64>,
    /// Number of updates that the current rules allow at their time, and this rule never.
    pub refused: usize,
    /// Up to 10 projects with the most delayed or refused updates in the last 90 days.
    pub projects: Vec<PastProject>,
}

#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct PastAttack {
    /// Name of the mirrored registry.
    pub upstream: String,
    pub name: String,
    pub version: String,
    /// `stopped`: the rule refuses the first download, and lasts until the version is known to be bad and refused for that.
    /// `delayed`: the rule refuses the first download, but builds get the version later. `missed`: the rule allows the first download.
    /// `already_refused`: the current rules refuse the first download, too.
    pub outcome: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = String, format = DateTime, required = false)]
    pub published_at: Option<Timestamp>,
    #[schema(value_type = String, format = DateTime)]
    pub first_used_at: Timestamp,
    /// Up to 5 projects that downloaded the version on that day. Only the last 90 days are known.
    pub first_used_by: Vec<String>,
    /// When the registry learned that the version is malware or removed.
    #[schema(value_type = String, format = DateTime)]
    pub known_at: Timestamp,
    /// End of the delay, if the outcome is `delayed`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = String, format = DateTime, required = false)]
    pub allowed_at: Option<Timestamp>,
}

#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct PastProject {
    /// Such as `gitlab:shop/web`.
    pub name: String,
    /// Number of updates that the project has downloaded.
    pub updates: usize,
    /// Number of those that the rule still refuses on the day of the project's first download.
    pub affected: usize,
}
