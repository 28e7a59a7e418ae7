//! Retention and quotas: the rules that remove old releases, what is known about a removal, and the sums of a run.

mod quota_level;
mod retirement;
mod rules;
mod run_summary;

pub use quota_level::QuotaLevel;
pub use retirement::{Keep, ReleaseMarks, Retirement, ScheduledDeletion};
pub(crate) use rules::is_rule_name;
pub use rules::{RetentionRule, RetentionRules, RuleMistake, VersionSelection};
pub use run_summary::{RuleSummary, RunSummary};
