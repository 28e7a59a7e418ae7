//! Names of upstreams, which are other registries that this one mirrors, and of their crates.

use std::borrow::Borrow;
use std::sync::Arc;

use crate::limits::UPSTREAM_NAME_CHARS_MAX;
use crate::macros::text_name;
use crate::name::crate_name::{CanonicalName, CrateName};
use crate::name::index_path::name_at_index_path;
use crate::rejection::{Rejection, invalid, shown};

/// Name of an upstream in the configuration: 1 to 64 characters of `a-z`, `0-9` and `-`. Names are stored in events, so a later release
/// must accept everything that this one accepts.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct UpstreamName(Arc<str>);

text_name!(UpstreamName);

impl UpstreamName {
    pub fn parse(text: &str) -> Result<UpstreamName, Rejection> {
        let allowed = |c: char| c.is_ascii_lowercase() || c.is_ascii_digit() || c == '-';
        let length = (1..=UPSTREAM_NAME_CHARS_MAX).contains(&text.len());
        // A name like `-x` would look like an option on the command line.
        if length && text.chars().all(allowed) && !text.starts_with('-') {
            return Ok(UpstreamName(text.into()));
        }
        invalid(format!(
            "invalid upstream name `{}`: use 1 to {UPSTREAM_NAME_CHARS_MAX} characters of `a-z`, `0-9` and `-`, and do not start with `-`",
            shown(text),
        ))
    }
}

/// Maps by name can be searched for any text.
impl Borrow<str> for UpstreamName {
    fn borrow(&self) -> &str {
        &self.0
    }
}

/// A crate of an upstream, written as `crates-io/serde`. The crate has its lower-case name from the index path, because `foo-bar` and
/// `foo_bar` can be different crates there.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct UpstreamCrateId {
    upstream: UpstreamName,
    lower_name: String,
}

impl UpstreamCrateId {
    /// Returns the crate whose index file is at `path` in the upstream. See [`name_at_index_path`].
    pub fn at_index_path(upstream: UpstreamName, path: &str) -> Option<UpstreamCrateId> {
        let lower_name = name_at_index_path(path)?.into_owned();
        Some(UpstreamCrateId { upstream, lower_name })
    }

    /// `lower_name` is what [`name_at_index_path`] returns.
    pub fn new(upstream: UpstreamName, lower_name: &str) -> Result<UpstreamCrateId, Rejection> {
        if name_at_index_path(lower_name).as_deref() != Some(lower_name) {
            return invalid(format!(
                "invalid crate name `{}`: expected lowercase ASCII letters, digits, `-` and `_`",
                shown(lower_name),
            ));
        }
        Ok(UpstreamCrateId { upstream, lower_name: lower_name.to_owned() })
    }

    /// Returns the name under which this registry would have a crate of its own with the same name. Returns `None` if it cannot have one.
    pub fn own_name(&self) -> Option<CanonicalName> {
        let name = CrateName::parse(&self.lower_name).ok()?;
        Some(name.canonical())
    }

    /// Returns the crate of the same upstream with this name. Returns `None` if the name is invalid.
    pub fn other(&self, name: &str) -> Option<UpstreamCrateId> {
        UpstreamCrateId::new(self.upstream.clone(), &name.to_ascii_lowercase()).ok()
    }

    pub fn parse(text: &str) -> Result<UpstreamCrateId, Rejection> {
        match text.split_once('/') {
            Some((upstream, name)) => UpstreamCrateId::new(UpstreamName::parse(upstream)?, name),
            None => invalid(format!(
                "invalid crate of an upstream `{}`: expected something like `crates-io/serde`",
                shown(text),
            )),
        }
    }

    pub fn upstream(&self) -> &UpstreamName {
        &self.upstream
    }

    pub fn lower_name(&self) -> &str {
        &self.lower_name
    }
}

impl std::fmt::Display for UpstreamCrateId {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{}/{}", self.upstream, self.lower_name)
    }
}

#[cfg(test)]
mod tests {
    use insta::assert_snapshot;

    use super::*;

    #[test]
    fn upstreams_have_short_lower_case_names() {
        for good in ["crates-io", "a", "0x", &"a".repeat(64)] {
            assert_eq!(UpstreamName::parse(good).unwrap().as_str(), good);
        }
        for bad in ["", "-x", "Crates", "crates.io", "a_b", &"a".repeat(65)] {
            assert!(UpstreamName::parse(bad).is_err(), "{bad}");
        }
        assert_snapshot!(UpstreamName::parse("crates.io").unwrap_err(), @"invalid upstream name `crates.io`: use 1 to 64 characters of `a-z`, `0-9` and `-`, and do not start with `-`");
    }

    #[test]
    fn names_of_crates_keep_hyphens_and_underscores_apart() {
        for good in ["crates-io/serde_json", "crates-io/serde-json", "x/1"] {
            assert_eq!(UpstreamCrateId::parse(good).unwrap().to_string(), good);
        }
        assert_snapshot!(UpstreamCrateId::parse("crates-io/Serde").unwrap_err(), @"invalid crate name `Serde`: expected lowercase ASCII letters, digits, `-` and `_`");
        assert_snapshot!(UpstreamCrateId::parse("serde").unwrap_err(), @"invalid crate of an upstream `serde`: expected something like `crates-io/serde`");
        for bad in ["crates-io/", "crates-io/a/b", "/serde", "crates-io/a\0"] {
            assert!(UpstreamCrateId::parse(bad).is_err(), "{bad:?}");
        }
    }
}
