//! One line of an upstream's `info`: `VERSION NAME:REQUIREMENT,…|checksum:HEX,ruby:REQUIREMENT,created_at:TIME`.

use cratekeeper_domain::format::gem::split;
use cratekeeper_domain::limits::VERSION_CHARS_MAX;
use cratekeeper_domain::parse_rfc3339;

use crate::gem::specification::{Facts, is_plain};
use crate::public::Integrity;

pub(super) struct Line<'a> {
    /// Contains the platform.
    pub(super) version: &'a str,
    dependencies: &'a str,
    fields: &'a str,
}

impl<'a> Line<'a> {
    /// Returns `None` for a line that clients cannot use.
    pub(super) fn parse(text: &'a str) -> Option<Line<'a>> {
        let (version, rest) = text.split_once(' ')?;
        let (dependencies, fields) = rest.split_once('|').unwrap_or((rest, ""));
        let (number, platform) = split(version);
        // With a platform such as `1.0`, version `3` of `sha` would have the file of `sha-3`.
        let is_valid = number.starts_with(|c: char| c.is_ascii_digit())
            && platform.starts_with(|c: char| c.is_ascii_alphabetic())
            && version.len() <= VERSION_CHARS_MAX
            && version.chars().all(is_plain)
            && !rest.contains(char::is_control);
        is_valid.then_some(Line { version, dependencies, fields })
    }

    /// Returns the SHA-256 of the file as the upstream has written it.
    pub(super) fn checksum(&self) -> &'a str {
        self.field("checksum").unwrap_or_default()
    }

    pub(super) fn integrity(&self) -> Option<Integrity> {
        let hash = hex::decode(self.checksum()).ok()?;
        Some(Integrity::Sha256(hash.try_into().ok()?))
    }

    pub(super) fn created_ms(&self) -> Option<u64> {
        parse_rfc3339(self.field("created_at")?)
    }

    pub(super) fn facts(&self) -> Facts {
        let required = |name| self.field(name).map(requirements).unwrap_or_default();
        let needed = pairs(self.dependencies);
        let needed = needed.map(|(name, versions)| (name.to_owned(), requirements(versions)));
        Facts {
            dependencies: needed.collect(),
            ruby: required("ruby"),
            rubygems: required("rubygems"),
            ..Facts::default()
        }
    }

    fn field(&self, name: &str) -> Option<&'a str> {
        pairs(self.fields).find_map(|(key, value)| (key == name).then_some(value))
    }
}

fn pairs(text: &str) -> impl Iterator<Item = (&str, &str)> {
    text.split(',').filter_map(|pair| pair.split_once(':'))
}

fn requirements(text: &str) -> Vec<String> {
    text.split('&').map(|it| it.trim().to_owned()).collect()
}
