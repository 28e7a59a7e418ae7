//! Finds the reading limits that apply to a package. They compare names as namespaces and ownership do.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};

use crate::access::namespace::longest_match;
use crate::format::plain::OwnPath;
use crate::name::package_id::one_spelling;
use crate::name::{Owner, PackageId, Pattern};

/// Only these can read the matching packages, apart from owners and administrators.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ReadingLimit {
    pub crates: Pattern,
    pub readers: BTreeSet<Owner>,
}

impl ReadingLimit {
    /// Returns whether a command with the ID of this package replaces or removes this limit.
    pub fn is_for(&self, id: &PackageId) -> bool {
        key(&self.crates.canonical()) == key(&id.canonical())
    }
}

/// By pattern in the spelling that all confusable names share.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct ReadingLimits(BTreeMap<String, Spellings>);

/// By [`key`]. Never empty.
type Spellings = BTreeMap<String, ReadingLimit>;

impl ReadingLimits {
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub fn values(&self) -> impl Iterator<Item = &ReadingLimit> {
        self.0.values().flat_map(Spellings::values)
    }

    pub(crate) fn get(&self, pattern: &Pattern) -> Option<&ReadingLimit> {
        self.0.get(&pattern.one_spelling())?.get(&*key(&pattern.canonical()))
    }

    pub fn insert(&mut self, limit: ReadingLimit) {
        let spellings = self.0.entry(limit.crates.one_spelling()).or_default();
        spellings.insert(key(&limit.crates.canonical()).into_owned(), limit);
    }

    pub(super) fn remove(&mut self, pattern: &Pattern) {
        if let Some(spellings) = self.0.get_mut(&pattern.one_spelling()) {
            spellings.remove(&*key(&pattern.canonical()));
        }
        self.0.retain(|_, spellings| !spellings.is_empty());
    }

    /// Returns the limits that must all name a reader of the package with this canonical ID, the most precise first.
    ///
    /// The longest pattern that matches as written always applies. A longer one in another spelling applies, too. It cannot replace the
    /// shorter one, because its author may never have meant this package.
    pub(crate) fn applying_to(&self, canonical: &str) -> Vec<&ReadingLimit> {
        if self.is_empty() {
            return Vec::new();
        }

        let (name, mut similar) = (key(canonical), None);
        let written = longest_match(&one_spelling(canonical), |pattern| {
            let spellings = self.0.get(pattern);
            let found = spellings.and_then(|it| as_written(it, &name));
            if found.is_none() {
                similar = similar.or(spellings).or_else(|| self.of_same_folder(pattern));
            }
            found
        });

        // Only `*` limits all formats, so that a closed registry stays closed.
        let written = written.or_else(|| self.0.get("*")?.get("*"));
        similar.into_iter().flat_map(Spellings::values).chain(written).collect()
    }

    /// Returns whether the folder of this file has other limits than its package. One for `PACKAGE/*` only counts with other readers.
    pub(crate) fn separate(&self, path: &OwnPath) -> bool {
        self.differ(path, |of_package, below| {
            of_package.is_empty() || of_package.iter().any(|it| it.readers != below.readers)
        })
    }

    /// Returns whether the package of this file can have readers whom a limit for its folder excludes.
    pub(crate) fn expose(&self, path: &OwnPath) -> bool {
        self.differ(path, |of_package, below| {
            !of_package.iter().any(|it| it.readers.is_subset(&below.readers))
        })
    }

    /// `compare` gets the limits of the package, and one for `PACKAGE/*`. A more precise limit always differs.
    fn differ(&self, path: &OwnPath, compare: fn(&[&ReadingLimit], &ReadingLimit) -> bool) -> bool {
        let (outer, Some(inner)) = (path.package.as_str(), path.inner_packages().pop()) else {
            return false;
        };
        let of_package = self.applying_to(outer);
        self.applying_to(inner.as_str()).iter().any(|limit| {
            match limit.crates.as_str().get(outer.len()..).unwrap_or_default() {
                "/*" => compare(&of_package, limit),
                rest => rest.starts_with('/'),
            }
        })
    }

    /// The URLs of `file:a` and of `file:a/*` are in one folder, so a limit for one of them also hides the other.
    fn of_same_folder(&self, pattern: &str) -> Option<&Spellings> {
        match pattern.strip_suffix("/*") {
            _ if !pattern.starts_with("file:") => None,
            Some(package) => self.0.get(package),
            None if pattern.ends_with('*') => None,
            None => self.0.get(&format!("{pattern}/*")),
        }
    }
}

/// An event replaces or removes the limit with the same key. So this must never change, or a stored history would open packages.
fn key(canonical: &str) -> Cow<'_, str> {
    if canonical.starts_with("file:") { one_spelling(canonical).into() } else { canonical.into() }
}

/// Chooses among patterns that all match some spelling of the name.
fn as_written<'a>(spellings: &'a Spellings, name: &str) -> Option<&'a ReadingLimit> {
    let find = |name: &str| {
        let mut all = spellings.iter();
        all.find_map(|(key, limit)| name.starts_with(key.trim_end_matches('*')).then_some(limit))
    };
    // Limits in lowercase letters were written for all npm names, also for imported ones with capital letters.
    find(name).or_else(|| name.starts_with("npm:").then(|| find(&name.to_ascii_lowercase()))?)
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;
    use crate::{Access, Format, NameOwner, Policy};

    fn limits(patterns: impl IntoIterator<Item = Pattern>) -> ReadingLimits {
        let mut limits = ReadingLimits::default();
        for crates in patterns {
            limits.insert(ReadingLimit { crates, readers: BTreeSet::new() });
        }
        limits
    }

    fn applying(patterns: &str, id: &str) -> String {
        let limits = limits(patterns.split_whitespace().map(|it| Pattern::parse(it).unwrap()));
        Vec::from_iter(limits.applying_to(id).iter().map(|it| it.crates.as_str())).join(" ")
    }

    #[test]
    fn the_spelling_of_an_npm_limit_only_breaks_ties() {
        let mut patterns = String::new();
        // Each is more precise than those before it.
        for name in ["p*", "Pay*", "pay-*", "Pay-*", "Pay-Keys*", "pay-keys", "Pay-Keys"] {
            patterns += &format!(" npm:{name}");
            assert_eq!(applying(&patterns, "npm:Pay-Keys"), format!("npm:{name}"));
        }
    }

    #[test]
    fn other_spellings_and_folders_only_add_limits() {
        for (patterns, id, expected) in [
            ("* gem:secret_*", "gem:secret-keys", "gem:secret_* *"),
            ("* gem:secret_* gem:secret-*", "gem:secret-keys", "gem:secret-*"),
            ("gem:secret_* gem:secret-*", "gem:Secret-keys", "gem:secret-* gem:secret_*"),
            ("file:secret/*", "file:secret", "file:secret/*"),
            ("file:* file:pump", "file:Pump/2.1.0", "file:pump file:*"),
            ("file:pump file:pump/*", "file:pump/a", "file:pump/*"),
            ("file:pump file:pump/*", "file:pump", "file:pump"),
            ("file:pump file:pump/*", "file:pumps", ""),
        ] {
            assert_eq!(applying(patterns, id), expected, "{id} with {patterns}");
        }
    }

    /// Whether release 0.5.0 applied a pattern to a package, and with which rank.
    fn released_rank(pattern: &Pattern, id: &PackageId) -> Option<(bool, usize, bool)> {
        let matches = pattern.matches(id)
            || (id.format() == Format::File && pattern.is_for_name(&id.one_spelling()))
            || (id.format() == Format::Npm && pattern.includes(&id.as_str().to_lowercase()));
        matches.then(|| (!pattern.is_prefix(), pattern.canonical().len(), pattern.matches(id)))
    }

    proptest! {
        #![proptest_config(ProptestConfig {
            cases: 1000,
            rng_seed: prop::test_runner::RngSeed::Fixed(102),
            ..ProptestConfig::default()
        })]

        #[test]
        fn limits_cover_what_namespaces_and_owners_do_and_open_nothing(
            endings in prop::collection::vec("[aA]([-_./]([aA])?)?[*]?", 1..6),
            ending in "[aA]([-_./][aA]){0,2}",
        ) {
            for start in Format::ALL.map(Format::example).into_iter().chain(["npm:ui"]) {
                let Ok(id) = PackageId::parse(&format!("{start}{ending}")) else { continue };
                let patterns = endings.iter().flat_map(|it| Pattern::parse(&format!("{start}{it}")));
                let mut access = Access { limits: limits(patterns.clone()), ..Access::default() };
                patterns.clone().for_each(|it| access.claim(it, NameOwner::Company));
                let applying = access.limits.applying_to(&id.canonical());
                let has = |spelling: String| applying.iter().any(|it| it.crates.one_spelling() == spelling);

                match access.namespace_of(&id, &Policy::default()) {
                    Some((namespace, _)) => prop_assert!(has(namespace.one_spelling())),
                    None => prop_assert!(applying.is_empty() || id.format() == Format::File),
                }
                // Its owners also have the names that people could confuse with it.
                if patterns.filter_map(|it| it.package()).any(|it| it.one_spelling() == id.one_spelling()) {
                    prop_assert!(has(id.one_spelling()));
                }

                let ranked = access.limits.values().filter_map(|it| Some((released_rank(&it.crates, &id)?, it)));
                if let Some((_, released)) = ranked.max_by_key(|it| it.0) {
                    prop_assert!(applying.contains(&released), "{id}: {released:?}");
                }
            }
        }
    }
}
