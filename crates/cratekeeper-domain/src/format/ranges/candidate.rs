//! A version of any format, which can be compared with others of the same format.

use std::cmp::Ordering;

use crate::format::Format;
use crate::format::order::VersionOrder;
use crate::format::plain::PlainOrder;

pub(crate) struct Candidate {
    pub(crate) text: String,
    /// Python can put it before the numbers, as in `2!1.0`.
    epoch: u64,
    /// `[1, 2, 0]` for `v1.2.0-rc.1`. Never empty.
    pub(super) numbers: Vec<u64>,
    /// True if it precedes the version that consists of these numbers alone, and for a Maven snapshot.
    pub(super) is_prerelease: bool,
    pub(crate) rank: VersionOrder,
}

impl Candidate {
    pub(crate) fn parse(format: Format, text: &str) -> Option<Candidate> {
        if format == Format::File {
            return Candidate::of_plain_file(text);
        }
        let bare = text.strip_prefix('v').unwrap_or(text);
        let (epoch, after) = bare.split_once('!').unwrap_or(("0", bare));
        let rest = after.trim_start_matches(|c: char| c == '.' || c.is_ascii_digit());
        let release = bare.strip_suffix(rest)?.trim_end_matches('.');
        let numbers = after.strip_suffix(rest)?.trim_end_matches('.').split('.');
        // What follows a plus sign describes a build, and no range looks at it.
        let rank = VersionOrder::of(format, bare.split('+').next()?);
        if matches!(rank, VersionOrder::Invalid(_)) {
            return None;
        }
        // Maven sorts `1.1-my-branch-SNAPSHOT` after `1.1`.
        let is_snapshot = format.is_snapshot(text);
        Some(Candidate {
            text: text.to_owned(),
            epoch: epoch.parse().ok()?,
            numbers: numbers.map(|it| it.parse().ok()).collect::<Option<_>>()?,
            is_prerelease: is_snapshot
                || (!rest.is_empty() && rank < VersionOrder::of(format, release)),
            rank,
        })
    }

    /// Accepts exactly the versions to which `latest` can resolve.
    fn of_plain_file(text: &str) -> Option<Candidate> {
        let numbers =
            text.trim_start_matches('v').split('.').map(|it| it.parse().unwrap_or(u64::MAX));
        Some(Candidate {
            rank: VersionOrder::Plain(PlainOrder::of(text)?),
            text: text.to_owned(),
            epoch: 0,
            numbers: numbers.collect(),
            is_prerelease: false,
        })
    }

    pub(super) fn compare(&self, other: &Candidate) -> Ordering {
        self.rank.cmp(&other.rank)
    }

    /// Returns whether both have the same first `count` numbers. Those that one lacks are zeros.
    pub(super) fn begins_like(&self, other: &Candidate, count: usize) -> bool {
        let is_same = |place| self.number(place) == other.number(place);
        self.epoch == other.epoch && (0..count).all(is_same)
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
