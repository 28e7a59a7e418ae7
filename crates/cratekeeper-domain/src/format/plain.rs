//! Names and versions of plain files, which the registry never opens.

mod own_path;
mod path;

pub use own_path::{OwnPath, is_like_version};
pub(crate) use path::canonical_pattern;
pub use path::{ENCODED_IN_PATHS, canonical_path, file_name};

use super::names::is_plain;
use crate::limits::VERSION_CHARS_MAX;
use crate::rejection::{Rejection, invalid, shown};
use crate::timestamp::{Timestamp, parse_rfc3339};

/// Stands for the highest version in a URL.
pub const LATEST: &str = "latest";

/// Version of a file whose upstream has sent no `Last-Modified`.
pub const UNDATED: &str = "undated";

/// Length of a short commit ID of Git.
const COMMIT_CHARS_MIN: usize = 7;

/// Words that mark a prerelease.
const EARLY_WORDS: [&str; 8] =
    ["alpha", "beta", "dev", "nightly", "pre", "preview", "rc", "snapshot"];

/// The order of versions such as `2.1` and `v2.1`, for `latest`, pages and retention. No other version can be the latest one.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct PlainOrder {
    /// False for what may be a commit ID: one in 27 short ones has only digits.
    is_counted: bool,
    /// Length and digits of each number, without leading zeros.
    numbers: Vec<(usize, String)>,
    /// Decides between `1.01` and `1.1`.
    text: String,
}

impl PlainOrder {
    /// Returns `None` unless the version consists of numbers with dots between them, after an optional `v`.
    pub fn of(version: &str) -> Option<PlainOrder> {
        let number = |part: &str| {
            let is_number = !part.is_empty() && part.bytes().all(|it| it.is_ascii_digit());
            let digits = part.trim_start_matches('0');
            is_number.then(|| (digits.len(), digits.to_owned()))
        };
        let numbers = version.strip_prefix('v').unwrap_or(version);
        let is_date = COMMIT_CHARS_MIN < version.len() && version.starts_with("20");
        Some(PlainOrder {
            is_counted: version.contains(['.', 'v']) || version.len() < COMMIT_CHARS_MIN || is_date,
            numbers: numbers.split('.').map(number).collect::<Option<_>>()?,
            text: version.to_owned(),
        })
    }
}

/// Returns whether an own package can have this name, such as `firmware/pump`.
pub(super) fn is_name(name: &str) -> bool {
    name.split('/').all(|part| {
        part.starts_with(|c: char| c.is_ascii_alphanumeric())
            && part.chars().all(|c| is_plain(c) || c == '+')
    })
}

/// Rejects what cannot be the version of an own file.
pub fn check_version(version: &str) -> Result<(), Rejection> {
    check_characters(version)?;
    if version.eq_ignore_ascii_case(LATEST) {
        return invalid(format!(
            "invalid version `{version}`: no folder can have this name, because it redirects downloads. Upload to a version such as `2.1.0`"
        ));
    }
    if matches!(version, "." | "..") {
        return invalid(format!(
            "invalid version `{version}`: it has another meaning in URLs. Use a version such as `2.1.0`"
        ));
    }
    Ok(())
}

/// Rejects what cannot be a version in any format. Pages show commands that contain versions.
pub(crate) fn check_characters(version: &str) -> Result<(), Rejection> {
    let is_allowed = |c: char| c.is_ascii_alphanumeric() || "._-+!~".contains(c);
    if (1..=VERSION_CHARS_MAX).contains(&version.len()) && version.chars().all(is_allowed) {
        return Ok(());
    }
    invalid(format!(
        "invalid version `{}`: expected at most {VERSION_CHARS_MAX} letters, digits and `. _ - + ! ~`",
        shown(version)
    ))
}

/// Retention can delete prereleases, so `v2`, `1.0-1` and `2026-12-30` are none.
pub fn is_prerelease(version: &str) -> bool {
    let without_build = version.split('+').next().unwrap_or_default();
    let mut words = without_build.split(|c: char| !c.is_ascii_alphabetic());
    words.any(|word| EARLY_WORDS.iter().any(|it| it.eq_ignore_ascii_case(word)))
}

/// Returns the version of an upstream's file with this `Last-Modified`, such as `20261230.080000`.
pub fn version_of_date(modified_ms: Option<u64>) -> String {
    match modified_ms {
        Some(time_ms) => {
            let time = Timestamp(time_ms).whole_seconds().to_string();
            time.replace(['-', ':', 'Z'], "").replace('T', ".")
        }
        None => UNDATED.to_owned(),
    }
}

/// Returns the `Last-Modified` that [`version_of_date`] has encoded, in milliseconds.
pub fn date_of_version(version: &str) -> Option<u64> {
    let (date, time) = version.split_once('.')?;
    let (year, month, day) = (date.get(..4)?, date.get(4..6)?, date.get(6..)?);
    let (hour, minute, second) = (time.get(..2)?, time.get(2..4)?, time.get(4..)?);
    parse_rfc3339(&format!("{year}-{month}-{day}T{hour}:{minute}:{second}Z"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn versions_compare_by_numbers_of_any_length() {
        let rising =
            "4821907 100000000000000000000000 0 0.9 1 1.0 1.01 1.1 v1.9 1.10 02 v10 20261230";
        let keys = Vec::from_iter(rising.split(' ').map(|it| PlainOrder::of(it).unwrap()));
        assert!(keys.is_sorted_by(|low, high| low < high));
        for other in ["", "v", "vv1", "1.", ".1", "1..2", "1.0-rc1", "1+2"] {
            assert_eq!(PlainOrder::of(other), None, "{other}");
        }
    }

    #[test]
    fn no_version_has_another_meaning_in_a_url() {
        for version in ["2.1.0", "latest-1", "nightly", "1~rc1+a", "..."] {
            assert_eq!(check_version(version), Ok(()));
        }
        for version in ["latest", "LATEST", ".", "..", "", "1/2", "1 2", "ä"] {
            assert!(check_version(version).is_err(), "{version}");
        }
    }

    #[test]
    fn a_version_keeps_the_date_of_a_file() {
        let version = version_of_date(Some(1_709_210_096_999));
        assert_eq!(version, "20240229.123456");
        assert_eq!(date_of_version(&version), Some(1_709_210_096_000));
        assert_eq!(date_of_version(&version_of_date(None)), None);
        assert_eq!(date_of_version("1.0"), None);
    }
}
