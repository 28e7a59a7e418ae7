//! Versions in reports, in the order of their format.

use std::cmp::Ordering;
use std::fmt;

use crate::format::order::{VersionOrder, is_plain};
use crate::format::{Ecosystem, Format, distribution};
use crate::krate::Version;

/// A version without what describes its build. Only those of one format are compared, by their order.
#[derive(Debug, Clone)]
pub struct AdvisoryVersion {
    order: VersionOrder,
    /// Empty if `order` contains the spelling, except in a fix such as `>0.7.19`.
    text: Box<str>,
}

impl AdvisoryVersion {
    /// Parses the version of a package. Python has legacy versions from before PEP 440, such as
    /// `2004d`. Clients that accept these sort them before all others.
    pub fn parse(origin: impl Into<Ecosystem>, text: &str) -> Option<AdvisoryVersion> {
        let ecosystem = origin.into();
        AdvisoryVersion::bound(ecosystem, text).or_else(|| {
            (ecosystem == Format::Pypi.into() && is_plain(text)).then(|| AdvisoryVersion {
                order: VersionOrder::Invalid(text.to_ascii_lowercase()),
                text: Box::default(),
            })
        })
    }

    /// Parses the beginning or the end of a range. Legacy versions have no reliable order, so they cannot be one.
    pub(crate) fn bound(ecosystem: Ecosystem, text: &str) -> Option<AdvisoryVersion> {
        let order = match ecosystem.format() {
            Some(format) => VersionOrder::of_bound(format, text)?,
            None => VersionOrder::Distribution(distribution::order::key(ecosystem, text)?),
        };
        let text = order.spelling().map_or_else(|| text.into(), |_| Box::default());
        Some(AdvisoryVersion { order, text })
    }

    pub(crate) fn of_crate(version: &Version) -> AdvisoryVersion {
        AdvisoryVersion {
            order: VersionOrder::Semver(version.without_build()),
            text: Box::default(),
        }
    }

    /// Parses how a fix is displayed, which can be a bound such as `>0.7.19`.
    pub fn parse_fix(format: Format, text: &str) -> Option<AdvisoryVersion> {
        let Some(last) = text.strip_prefix('>') else {
            return AdvisoryVersion::parse(format, text);
        };
        let semver::Version { major, minor, patch, .. } = last.parse().ok()?;
        let bound = Version::lowest_of(major, minor, patch.checked_add(1)?);
        Some(AdvisoryVersion::of_crate(&bound).to_fix(format.into()))
    }

    /// Returns a fix as a version, which scripts can compare: `0.7.20` for `>0.7.19`.
    pub fn fix_version(&self) -> String {
        self.order.spelling().unwrap_or(&self.text).to_string()
    }

    /// Returns a fix as it is displayed, if that is not a version.
    pub fn fix_bound(&self) -> Option<String> {
        self.text.starts_with('>').then(|| self.text.to_string())
    }

    /// Returns whether this is a bound such as `1.2.0-0`, which precedes all prereleases.
    pub(super) fn is_lowest_prerelease(&self) -> bool {
        matches!(&self.order, VersionOrder::Semver(semantic) if semantic.pre.as_str() == "0")
    }

    /// Turns such a bound into its release. For crates, `0.7.20-0` comes from RustSec's `> 0.7.19`. It keeps that spelling, because 0.7.20 may not exist.
    pub(super) fn to_fix(&self, ecosystem: Ecosystem) -> AdvisoryVersion {
        let mut fix = self.clone();
        if let VersionOrder::Semver(semantic) = &mut fix.order
            && self.is_lowest_prerelease()
        {
            semantic.pre = semver::Prerelease::EMPTY;
            if ecosystem == Format::Crate.into() && semantic.patch > 0 {
                fix.text =
                    format!(">{}.{}.{}", semantic.major, semantic.minor, semantic.patch - 1).into();
            }
        }
        fix
    }

    /// Returns the text in a stored range, where `!` marks a fix. So an epoch of Python ends with `:`, like one of Debian.
    pub(super) fn stored(&self) -> String {
        self.to_string().replace('!', ":")
    }

    pub(super) fn parse_stored(ecosystem: Ecosystem, text: &str) -> Option<AdvisoryVersion> {
        match ecosystem.format() {
            Some(_) => AdvisoryVersion::parse(ecosystem, &text.replace(':', "!")),
            None => AdvisoryVersion::parse(ecosystem, text),
        }
    }
}

impl fmt::Display for AdvisoryVersion {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.order.spelling().filter(|_| self.text.is_empty()).unwrap_or(&self.text).fmt(f)
    }
}

impl Ord for AdvisoryVersion {
    fn cmp(&self, other: &Self) -> Ordering {
        self.order.cmp(&other.order)
    }
}

impl PartialOrd for AdvisoryVersion {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl PartialEq for AdvisoryVersion {
    fn eq(&self, other: &Self) -> bool {
        self.order == other.order
    }
}

impl Eq for AdvisoryVersion {}
