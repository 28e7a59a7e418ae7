//! How much of its quota a team uses.

use crate::limits::{QUOTA_CLEARED_PERCENT, QUOTA_WARNING_PERCENT};

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Default)]
pub enum QuotaLevel {
    #[default]
    Normal,
    /// The team uses at least 80 %.
    Warning,
    /// The team uses all of it, so new uploads fail after an hour.
    Full,
}

impl QuotaLevel {
    pub fn of(used_bytes: u64, quota_bytes: u64) -> QuotaLevel {
        QuotaLevel::with_margin(used_bytes, quota_bytes, 0)
    }

    /// Returns the level to report after this one. A warning ends only well below its threshold, so a team that stays near it gets a single one.
    /// [`QuotaLevel::Full`] ends immediately, because the next upload that fills the quota needs its own hour.
    pub fn next(self, used_bytes: u64, quota_bytes: u64) -> QuotaLevel {
        let held = QuotaLevel::with_margin(used_bytes, quota_bytes, QUOTA_CLEARED_PERCENT);
        QuotaLevel::of(used_bytes, quota_bytes).max(self.min(held).min(QuotaLevel::Warning))
    }

    fn with_margin(used_bytes: u64, quota_bytes: u64, margin_percent: u64) -> QuotaLevel {
        let reaches = |percent: u64| {
            u128::from(quota_bytes) * u128::from(percent - margin_percent)
                <= u128::from(used_bytes) * 100
        };
        if reaches(100) {
            QuotaLevel::Full
        } else if reaches(QUOTA_WARNING_PERCENT) {
            QuotaLevel::Warning
        } else {
            QuotaLevel::Normal
        }
    }

    pub fn as_str(self) -> &'static str {
        match self {
            QuotaLevel::Normal => "normal",
            QuotaLevel::Warning => "warning",
            QuotaLevel::Full => "full",
        }
    }
}

#[cfg(test)]
mod tests {
    use super::QuotaLevel::{Full, Normal, Warning};

    #[test]
    fn a_warning_begins_at_its_threshold_and_ends_well_below_it() {
        let mut level = Normal;
        let levels = [79, 80, 79, 75, 100, 99, 100, 94, 74, 79].map(|used| {
            level = level.next(used, 100);
            level
        });
        let expected =
            [Normal, Warning, Warning, Warning, Full, Warning, Full, Warning, Normal, Normal];
        assert_eq!(levels, expected);
        assert_eq!(Normal.next(u64::MAX, u64::MAX), Full);
    }
}
