//! A version of any format, which can be compared with others of the same format.

use std::cmp::Ordering;

use cratekeeper_domain::Format;

use crate::succession::Rank;

pub(super) struct Candidate {
    pub(super) text: String,
    /// `[1, 2, 0]` for `v1.2.0-rc.1`. Never empty.
    pub(super) numbers: Vec<u64>,
    /// True if it precedes the version that consists of these numbers alone.
    pub(super) is_prerelease: bool,
    pub(super) rank: Rank,
}

impl Candidate {
    pub(super) fn parse(format: Format, text: &str) -> Option<Candidate> {
        let bare = text.strip_prefix('v').unwrap_or(text);
        // Python can put an epoch before the numbers, as in `2!1.0`.
        let start = bare.find('!').map_or(0, |mark| mark + 1);
        let rest = bare[start..].trim_start_matches(|c: char| c == '.' || c.is_ascii_digit());
        let release = bare[..bare.len() - rest.len()].trim_end_matches('.');
        // What follows a plus sign describes a build, and no range looks at it.
        let rank = Rank::of(format, bare.split('+').next()?);
        if matches!(rank, Rank::Invalid(_)) {
            return None;
        }
        Some(Candidate {
            text: text.to_owned(),
            numbers: numbers(&release[start..])?,
            is_prerelease: !rest.is_empty() && rank < Rank::of(format, release),
            rank,
        })
    }

    pub(super) fn compare(&self, other: &Candidate) -> Ordering {
        self.rank.cmp(&other.rank)
    }

    /// Returns whether these are its first numbers. Those that it lacks are zeros.
    pub(super) fn begins_with(&self, numbers: &[u64]) -> bool {
        let mut pairs = numbers.iter().enumerate();
        pairs.all(|(place, number)| self.number(place) == *number)
    }

    /// Returns the name of the versions that are compatible with it: `1.x`, `0.4.x`, or `0.0.7` alone.
    pub(super) fn line(&self) -> String {
        let prefix = if self.text.starts_with('v') { "v" } else { "" };
        match (self.number(0), self.number(1)) {
            (0, 0) => format!("{prefix}0.0.{}", self.number(2)),
            (0, minor) => format!("{prefix}0.{minor}.x"),
            (major, _) => format!("{prefix}{major}.x"),
        }
    }

    fn number(&self, place: usize) -> u64 {
        self.numbers.get(place).copied().unwrap_or_default()
    }
}

/// Parses a text such as `1.2`.
pub(super) fn numbers(text: &str) -> Option<Vec<u64>> {
    text.split('.').map(|number| number.parse().ok()).collect()
}
