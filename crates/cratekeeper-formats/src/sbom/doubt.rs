//! Why an entry of a list is not checked, and when such entries are too many to tolerate.

use std::collections::{BTreeMap, BTreeSet};

use cratekeeper_domain::{AdvisoryVersion, Ecosystem};
use serde::{Deserialize, Serialize};

use super::component::GO_LIBRARY;
use super::{Component, Sbom};

/// Maximum number of unchecked entries of one type that count as single ones.
const SINGLE_ENTRIES_MAX: u32 = 3;
/// Number of the launchers for Windows in pip and setuptools, which syft lists without a package URL.
const PYTHON_LAUNCHERS: u32 = 14;
/// Types of package URLs that stand for single programs, such as Node.js, and not for the libraries of a language.
const PROGRAM_KINDS: [&str; 5] = ["generic", "github", "githubactions", "docker", "oci"];

/// Why a lack of findings proves nothing about an entry. The names belong to the stored form and to the API.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum UncheckedReason {
    NoUrl,
    NoEcosystem,
    NoVersion,
    /// It comes from Git, a URL or a local archive. A public package with its name can be unrelated.
    NoRegistry,
    /// The input does not state the group of a JAR, or the source of a distribution's package.
    GuessedName,
    Unreadable,
    NoIndirectDependencies,
    NoStandardLibrary,
    EmptyFile,
    UncheckedFile,
    /// 0.5.0 has dropped the names of entries, which can be npm packages with unusual URLs.
    OldList,
}

impl UncheckedReason {
    pub fn word(self) -> String {
        serde_json::json!(self).as_str().unwrap_or_default().to_owned()
    }
}

impl Component {
    /// Returns its ecosystem, if its release and its version can be compared with advisories.
    pub fn comparable_in(&self) -> Option<Ecosystem> {
        let ecosystem = self.ecosystem().filter(|_| !self.lacks_group())?;
        // Maven and Python would also order `latest`, `1.+` and `2.x`.
        let is_exact =
            |it: &&str| it.contains(char::is_numeric) && !it.ends_with('+') && !it.ends_with(".x");
        let version = self.advisory_version().filter(is_exact)?;
        AdvisoryVersion::parse(ecosystem, version)?;
        (self.system.is_none() || self.distribution().is_some()).then_some(ecosystem)
    }

    /// Returns why it does not count as checked. Advisories that match it are findings anyway.
    pub fn unchecked(&self) -> Option<UncheckedReason> {
        let has_advisories = self.format().is_some() || self.distribution().is_some();
        match self.doubt {
            _ if self.is_maintained => None,
            Some(doubt) => Some(doubt),
            None if self.lacks_group() => Some(UncheckedReason::NoUrl),
            None if !has_advisories => Some(UncheckedReason::NoEcosystem),
            None => self.comparable_in().is_none().then_some(UncheckedReason::NoVersion),
        }
    }

    fn lacks_group(&self) -> bool {
        self.kind == "maven" && !self.name.contains(':')
    }

    pub fn is_guess(&self) -> bool {
        self.doubt == Some(UncheckedReason::GuessedName) && !self.is_maintained
    }

    /// Returns what is known of a guess: its type, its name without a group, and its version.
    fn artifact(&self) -> (&str, Option<&str>, &str) {
        (&self.kind, self.name.rsplit(':').next(), &self.version)
    }
}

/// Returns the guesses that no other entry settles, as one from the SBOM of a build does for the JAR in an image.
pub fn open_guesses<'a>(
    components: impl Iterator<Item = &'a Component> + Clone,
) -> BTreeSet<&'a Component> {
    let mut guesses = BTreeSet::from_iter(components.clone().filter(|it| it.is_guess()));
    if !guesses.is_empty() {
        let stated = components.filter(|it| it.doubt.is_none() && !it.lacks_group());
        let known = BTreeSet::from_iter(stated.map(Component::artifact));
        guesses.retain(|guess| !known.contains(&guess.artifact()));
    }
    guesses
}

impl Sbom {
    /// Returns the types of which most entries are unchecked. An empty one stands for programs and entries without a type, if they are most of the list.
    /// Guesses do not count, because another list can settle them.
    pub fn unchecked_kinds(&self) -> Vec<&str> {
        self.unchecked_kinds_with(self.components().map(|it| it.unchecked().is_some()))
    }

    /// Like [`Sbom::unchecked_kinds`], for a caller that knows whether each component is unchecked.
    pub fn unchecked_kinds_with(&self, flags: impl Iterator<Item = bool>) -> Vec<&str> {
        // In a compiled program, the main module of Go usually has no version.
        let is_compiled = self.components().any(|it| it.kind == "golang" && it.name == GO_LIBRARY);
        let is_program = |kind| PROGRAM_KINDS.contains(&kind) || (is_compiled && kind == "golang");

        let mut counts =
            BTreeMap::from([("", (u64::from(self.nameless), u64::from(self.packages())))]);
        for (entry, is_unchecked) in self.components().zip(flags).filter(|(it, _)| !it.is_file()) {
            let kind = if is_program(&entry.kind) { "" } else { &entry.kind };
            let (unchecked, all) = counts.entry(kind).or_default();
            *unchecked += u64::from(is_unchecked && !entry.is_guess());
            *all += u64::from(!kind.is_empty());
        }

        let has_python = counts.contains_key("pypi");
        counts.retain(|kind, (unchecked, all)| {
            let tolerated =
                if kind.is_empty() && has_python { PYTHON_LAUNCHERS } else { SINGLE_ENTRIES_MAX };
            *unchecked > (*all / 2).max(tolerated.into())
        });
        counts.into_keys().collect()
    }

    pub fn has_comparable(&self) -> bool {
        self.components().any(|it| it.comparable_in().is_some())
    }

    /// Up to 0.5.0, lists had no doubts. A scanner has found the JARs of an image, and some library always has a source of another name.
    pub(super) fn infer_doubts(&mut self) {
        let is_image =
            !self.systems.is_empty() || self.components().any(|it| it.name.ends_with(":jrt-fs"));
        let has_npm = self.components().any(|it| it.kind == "npm");
        if !is_image && self.nameless > if has_npm { 0 } else { SINGLE_ENTRIES_MAX } {
            self.add(Component::of_file("0.5.0", UncheckedReason::OldList), []);
        }

        let lacks_sources = self.components().all(|it| it.source_name.is_none())
            && self.components().any(|it| it.system.is_some() && it.name.starts_with("lib"));
        self.mark_guesses(|it| match it.kind.as_str() {
            "maven" => is_image,
            _ => lacks_sources && it.distribution().is_some(),
        });
    }

    pub(super) fn mark_guesses(&mut self, is_guess: impl Fn(&Component) -> bool) {
        let guesses = Vec::from_iter(self.components.extract_if(.., |it, _| is_guess(it)));
        for (guess, licenses) in guesses {
            self.add(Component { doubt: Some(UncheckedReason::GuessedName), ..guess }, licenses);
        }
    }
}
