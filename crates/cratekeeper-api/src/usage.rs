//! Who uses the space in the store.

use cratekeeper_domain::Day;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// Stands for the packages that count for no team. No team can have this name.
pub const NO_TEAM: &str = "no team";
/// What a team near its quota can do, and who may do it.
pub const WAYS_TO_FREE_SPACE: &str = "Owners can remove images. Only administrators can remove other versions, or add retention rules. A yank frees nothing.";

/// The space that the selected packages use, as far as the caller may read them. Lists begin with the largest.
#[derive(Debug, Clone, Default, Serialize, Deserialize, ToSchema)]
pub struct Usage {
    /// False while the node still reads its history after an upgrade. Everything but `notes` is then empty.
    pub known: bool,
    /// The sum of `formats` and `mirrors`.
    pub total: UsageLine,
    /// Packages without a team have the name `no team`.
    pub teams: Vec<UsageLine>,
    /// Without mirrors.
    pub formats: Vec<UsageLine>,
    /// Empty if a team or packages are selected, or if the credential can only read some packages.
    pub mirrors: Vec<UsageLine>,
    /// Only the largest ones.
    pub packages: Vec<UsageLine>,
    /// Number of all selected packages.
    pub package_count: u64,
    /// The total over time, oldest first: each of the last 30 days, and before that one day of each week, for up to a year.
    pub days: Vec<UsageDay>,
    /// Only for administrators, and only without a selection.
    pub store: Option<StoreTotal>,
    /// What is not known yet, in sentences.
    pub notes: Vec<String>,
}

/// The space of a team, a format, a mirror or a package. Removed versions do not count. A layer counts once for each image name.
#[derive(Debug, Clone, Default, Serialize, Deserialize, ToSchema)]
pub struct UsageLine {
    pub name: String,
    pub bytes: u64,
    /// Change in the last 30 days.
    pub growth_bytes: i64,
    /// What the retention rules will free within 14 days. Null for mirrors, and until it is computed.
    pub freed_bytes: Option<u64>,
    /// What no one has used for 90 days, without crates. Null for mirrors, and until it is computed.
    pub unused_bytes: Option<u64>,
    /// Only for a team with a quota, and only if all of its packages are selected.
    pub quota_bytes: Option<u64>,
    /// Only for a package that counts for a team.
    pub team: Option<String>,
}

#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct UsageDay {
    /// In UTC.
    #[schema(value_type = String, format = Date)]
    pub date: Day,
    /// At the end of that day.
    pub bytes: u64,
}

/// All files of packages and mirrors in the store, each once. Files that only wait for their deletion do not count.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct StoreTotal {
    /// Without `restorable_bytes`.
    pub bytes: u64,
    /// Change of `bytes` in the last 30 days.
    pub growth_bytes: i64,
    /// What retention rules have removed, and owners can still restore.
    pub restorable_bytes: u64,
}
