//! Ranges of versions that an advisory affects.

use std::fmt;

use semver::{Prerelease, Version};

use crate::limits::VERSION_CHARS_MAX;

/// Versions without a gap. It displays as npm writes ranges, such as `>=1.2.0 <1.2.5`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct AffectedRange {
    /// `None` includes all earlier versions.
    pub(super) first: Option<Version>,
    pub(super) end: End,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum End {
    Open,
    /// The first version with a fix.
    Fixed(Version),
    /// The first version that is not known to be affected.
    Before(Version),
    /// The last version that is affected.
    Last(Version),
}

impl AffectedRange {
    pub(super) fn only(version: Version) -> AffectedRange {
        AffectedRange {
            first: Some(version.clone()),
            end: End::Last(version),
        }
    }

    /// Parses what [`AffectedRange::stored`] returns.
    pub fn parse_stored(text: &str) -> Option<AffectedRange> {
        let Some(at) = text.find(['*', '!', '<', '=']) else {
            return loose_version(text).map(AffectedRange::only);
        };
        let (first, sign, last) = (&text[..at], &text[at..=at], &text[at + 1..]);
        let end = match sign {
            "!" => End::Fixed(loose_version(last)?),
            "<" => End::Before(loose_version(last)?),
            "=" => End::Last(loose_version(last)?),
            _ => End::Open,
        };
        let first = loose_version(first);
        Some(AffectedRange { first, end })
    }

    /// Returns a single version, or the first one and the end: `*` for none, `!` and the fix, `<` and a bound, or `=` and the last version.
    pub(super) fn stored(&self) -> String {
        let first = self.start();
        match &self.end {
            End::Last(_) if self.is_single() => first,
            End::Open => format!("{first}*"),
            End::Fixed(fix) => format!("{first}!{fix}"),
            End::Before(bound) => format!("{first}<{bound}"),
            End::Last(last) => format!("{first}={last}"),
        }
    }

    /// Returns the first version, or an empty text if all earlier ones are affected, too.
    pub fn start(&self) -> String {
        let first = self.first.as_ref();
        first.map(Version::to_string).unwrap_or_default()
    }

    /// Returns the first version with a fix.
    pub fn fix(&self) -> Option<&Version> {
        match &self.end {
            End::Fixed(fix) => Some(fix),
            End::Open | End::Before(_) | End::Last(_) => None,
        }
    }

    pub(super) fn contains(&self, version: &Version) -> bool {
        let has_begun = self.first.as_ref().is_none_or(|first| first <= version);
        has_begun
            && match &self.end {
                End::Open => true,
                End::Fixed(bound) | End::Before(bound) => version < bound,
                End::Last(last) => version <= last,
            }
    }

    pub(super) fn is_everything(&self) -> bool {
        self.first.is_none() && self.end == End::Open
    }

    fn is_single(&self) -> bool {
        matches!(&self.end, End::Last(last) if self.first.as_ref() == Some(last))
    }
}

impl fmt::Display for AffectedRange {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match (&self.first, &self.end) {
            (None, End::Open) => f.write_str("*"),
            (None, End::Fixed(bound) | End::Before(bound)) => write!(f, "<{bound}"),
            (None, End::Last(last)) => write!(f, "<={last}"),
            (Some(first), End::Open) => write!(f, ">={first}"),
            (Some(first), End::Fixed(bound) | End::Before(bound)) => {
                write!(f, ">={first} <{bound}")
            }
            (Some(first), End::Last(_)) if self.is_single() => write!(f, "={first}"),
            (Some(first), End::Last(last)) => write!(f, ">={first} <={last}"),
        }
    }
}

/// Parses a version, also in the spellings of old packages and of reports: `v1.2.3`, `1.02.3`, `1.2` and `1.2.3beta`. Drops build metadata.
pub(crate) fn loose_version(text: &str) -> Option<Version> {
    if text.len() > VERSION_CHARS_MAX {
        return None;
    }
    let plain = text.trim().trim_start_matches(['=', 'v', ' ']);
    let without_build = plain.split('+').next()?;
    let numbers_end = without_build.find(|letter: char| !letter.is_ascii_digit() && letter != '.');
    let (numbers, rest) = without_build.split_at(numbers_end.unwrap_or(without_build.len()));
    let mut parts = numbers.split('.');
    let mut number = || parts.next().map_or(Some(0), |part| part.parse().ok());
    let mut version = Version::new(number()?, number()?, number()?);
    if parts.next().is_some() {
        return None;
    }
    let labels = rest.strip_prefix('-').unwrap_or(rest).split('.');
    let cleaned: Vec<&str> = labels.map(without_leading_zeros).collect();
    version.pre = Prerelease::new(&cleaned.join(".")).ok()?;
    Some(version)
}

fn without_leading_zeros(label: &str) -> &str {
    if label.is_empty() || !label.bytes().all(|byte| byte.is_ascii_digit()) {
        return label;
    }
    match label.trim_start_matches('0') {
        "" => "0",
        number => number,
    }
}
