//! The denials of single packages and versions. One worm causes thousands, so a verdict looks them up, instead of trying each like other rules.

use std::sync::Arc;

use super::shared_map::SharedMap;
use crate::format::{Format, PythonVersion, is_same_version, names_version, version_numbers};
use crate::krate::Version;
use crate::mirror::rule::{Condition, Rule};
use crate::name::package_id::canonical_text;
use crate::name::{Pattern, UpstreamName};

/// Copies share the denials, so a change of the policy does not become slower with their number.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Denials {
    by_name: SharedMap<Arc<Rule>>,
    /// By [`package_key`].
    by_package: SharedMap<Arc<PackageDenials>>,
}

/// In the order of their [`version_key`] and their name. Those for more than one version have no key, and come first.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct PackageDenials(Vec<(Option<String>, Arc<Rule>)>);

/// What a denial names.
struct Subject<'a> {
    upstream: &'a UpstreamName,
    names: &'a Pattern,
    version: Option<&'a Condition>,
}

impl Denials {
    /// Returns whether a rule belongs here: it denies one package of one upstream, or versions of it, without an end or other conditions.
    pub(crate) fn accepts(rule: &Rule) -> bool {
        Subject::indexed(rule).is_some()
    }

    pub fn count(&self) -> usize {
        self.by_name.count()
    }

    pub(crate) fn get(&self, name: &str) -> Option<&Rule> {
        self.by_name.get(name).map(Arc::as_ref)
    }

    /// Returns all of them, in no order.
    pub fn all(&self) -> impl Iterator<Item = &Rule> {
        self.by_name.values().map(Arc::as_ref)
    }

    /// `package` is the name of a crate or the ID of another package, in any spelling.
    pub(crate) fn of(
        &self,
        upstream: &UpstreamName,
        package: &str,
    ) -> Option<&Arc<PackageDenials>> {
        self.by_package.get(&package_key(upstream, package))
    }

    /// Returns the denials that may be other spellings of this one.
    pub(crate) fn similar_to<'a>(&'a self, denial: &Rule) -> Vec<&'a Rule> {
        let found = Subject::indexed(denial).and_then(|subject| {
            let package = self.of(subject.upstream, subject.names.as_str())?;
            let entries = package.with_key(subject.version_key().as_deref());
            Some(entries.iter().map(|(_, rule)| &**rule).collect())
        });
        found.unwrap_or_default()
    }

    /// Removes the denial with the name of this rule, and adds the rule if it belongs here. Returns whether it does.
    pub(crate) fn set(&mut self, rule: &Rule) -> bool {
        self.remove(&rule.name);
        let Some(subject) = Subject::indexed(rule) else {
            return false;
        };

        let (key, version) = (subject.package_key(), subject.version_key());
        let shared = Arc::new(rule.clone());
        let mut package = self.by_package.remove(&key).unwrap_or_default();
        let (Ok(place) | Err(place)) = package.place(version.as_deref(), &rule.name);
        let entries = &mut Arc::make_mut(&mut package).0;
        entries.insert(place, (version, Arc::clone(&shared)));
        self.by_package.insert(&key, package);
        self.by_name.insert(&rule.name, shared);
        true
    }

    pub(crate) fn remove(&mut self, name: &str) {
        let removed = self.by_name.remove(name);
        let Some(subject) = removed.as_deref().and_then(Subject::indexed) else {
            return;
        };

        let key = subject.package_key();
        let mut package = self.by_package.remove(&key).unwrap_or_default();
        if let Ok(place) = package.place(subject.version_key().as_deref(), name) {
            Arc::make_mut(&mut package).0.remove(place);
        }
        if !package.0.is_empty() {
            self.by_package.insert(&key, package);
        }
    }
}

impl PackageDenials {
    /// Returns all denials that match a version, and possibly a few others.
    pub(crate) fn candidates<'a>(
        &'a self,
        format: Format,
        version: &str,
    ) -> impl Iterator<Item = &'a Rule> + use<'a> {
        let exact = self.with_key(Some(&version_key(format, version)));
        let entries = self.with_key(None).iter().chain(exact);
        entries.map(|(_, rule)| &**rule)
    }

    fn with_key(&self, key: Option<&str>) -> &[(Option<String>, Arc<Rule>)] {
        let start = self.0.partition_point(|it| it.0.as_deref() < key);
        let end = self.0.partition_point(|it| it.0.as_deref() <= key);
        &self.0[start..end]
    }

    fn place(&self, key: Option<&str>, name: &str) -> Result<usize, usize> {
        self.0.binary_search_by(|it| (it.0.as_deref(), &*it.1.name).cmp(&(key, name)))
    }
}

impl Rule {
    /// Returns whether both deny the same, although they may spell the name or the version differently.
    pub(crate) fn is_same_denial(&self, other: &Rule) -> bool {
        let (Some(one), Some(other)) = (Subject::of(self), Subject::of(other)) else {
            return false;
        };
        let has_same_version = || match (one.exact_version(), other.exact_version()) {
            (Some(one_text), Some(other_text)) => match one.names.format() {
                Format::Go => names_version(Format::Go, &one_text, &other_text),
                format => is_same_version(format, &one_text, &other_text),
            },
            _ => one.version == other.version,
        };
        one.upstream == other.upstream
            && one.names.canonical() == other.names.canonical()
            && has_same_version()
    }
}

impl<'a> Subject<'a> {
    /// `None` if the rule is not a denial, or has other conditions.
    fn of(rule: &'a Rule) -> Option<Subject<'a>> {
        let (mut upstream, mut names, mut version) = (None, None, None);
        for condition in &rule.conditions {
            let is_repeated = match condition {
                Condition::Upstream(name) => upstream.replace(name).is_some(),
                Condition::Crate(pattern) | Condition::Package(pattern) => {
                    names.replace(pattern).is_some()
                }
                Condition::Version(_)
                | Condition::ExactVersion(_)
                | Condition::PythonVersion(_)
                | Condition::VersionRange(_) => version.replace(condition).is_some(),
                _ => return None,
            };
            if is_repeated {
                return None;
            }
        }
        rule.is_denial().then_some(Subject { upstream: upstream?, names: names?, version })
    }

    fn indexed(rule: &'a Rule) -> Option<Subject<'a>> {
        let is_permanent = !rule.watch && rule.until_ms.is_none();
        Subject::of(rule).filter(|it| is_permanent && !it.names.is_prefix())
    }

    fn package_key(&self) -> String {
        package_key(self.upstream, self.names.as_str())
    }

    fn version_key(&self) -> Option<String> {
        Some(version_key(self.names.format(), &self.exact_version()?))
    }

    /// `None` for a range, such as `=1.2` for crates and npm.
    fn exact_version(&self) -> Option<String> {
        match self.version? {
            Condition::ExactVersion(text) => Some(text.clone()),
            Condition::Version(requirement) if self.names.format().facts().has_plain_semver => {
                let text = requirement.to_string().strip_prefix('=')?.to_owned();
                Version::parse(&text).is_ok().then_some(text)
            }
            Condition::PythonVersion(range) => {
                let text = range.to_string().strip_prefix("==")?.to_owned();
                PythonVersion::parse(&text).is_ok().then_some(text)
            }
            _ => None,
        }
    }
}

fn package_key(upstream: &UpstreamName, package: &str) -> String {
    [upstream.as_str(), &canonical_text(package)].join("/")
}

/// Returns what a version has in common with all its spellings, builds and platforms: the numbers before a `+`, or before the platform of a gem.
fn version_key(format: Format, version: &str) -> String {
    let like = if format.facts().has_platforms { format } else { Format::Crate };
    version_numbers(like, version).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::test_registry::rule;
    use crate::{
        Effect, MirroredFacts, Policy, PolicyVerdict, PublicFacts, PublicId, PythonRange,
        Requirement,
    };

    fn denial(name: &str, package: &str, version: Option<Condition>) -> Rule {
        let mut conditions = vec![
            Condition::Upstream(UpstreamName::parse("up").unwrap()),
            Condition::Package(Pattern::parse(package).unwrap()),
        ];
        conditions.extend(version);
        rule(name, Effect::Deny, &conditions)
    }

    fn verdict(policy: &Policy, package: &str, version: &str) -> PolicyVerdict {
        let id = PublicId::parse_stored(&format!("up/{package}")).unwrap();
        let facts = MirroredFacts {
            version,
            published_ms: None,
            removed: false,
            license: None,
            public: PublicFacts::default(),
        };
        policy.about_public(&id, []).verdict(&facts, 0)
    }

    #[test]
    fn the_lookup_finds_what_trying_each_rule_finds() {
        let versions = "0.0.0 1 1.0 1.0.0 01.0.0 v1.0.0 1.0.1 1.1.0 1.0.0+cu118 1.0+cpu v1.0.0+incompatible 1.0.0beta 1.0.0-beta \
            1.0.0-rc.1 1.0.0rc1 1.0.0-rc.01 1.0.post1 1.0-1 0!1.0 1.0-java 1.0.0-x86_64-linux 1.0.0-x86-linux Hoxton.RELEASE";
        let mut denied = 0;
        for package in ["npm:a", "pypi:a-b", "maven:a:b", "go:a.org/b", "gem:a"] {
            for named in versions.split(' ') {
                let requirement = Requirement::parse(&format!("={named}"));
                let range = PythonRange::parse(&format!("=={named}"));
                for version in [
                    None,
                    Some(Condition::ExactVersion(named.to_owned())),
                    requirement.ok().map(Condition::Version),
                    (range.ok().filter(|_| package == "pypi:a-b")).map(Condition::PythonVersion),
                ] {
                    let rule = denial("up/a denied", &package.replace("a-b", "A.B"), version);
                    let [mut indexed, mut tried] = [Policy::default(), Policy::default()];
                    assert!(indexed.denials.set(&rule));
                    tried.rules.insert(rule.name.clone(), rule.clone());
                    for asked in versions.split(' ') {
                        let expected = verdict(&tried, package, asked);
                        denied += usize::from(expected != PolicyVerdict::Free);
                        let found = verdict(&indexed, package, asked);
                        assert_eq!(found, expected, "{asked} {rule:?}");
                    }
                }
            }
        }
        assert!(denied > 1000, "{denied}");
    }

    #[test]
    fn a_verdict_tries_only_the_denials_of_its_version() {
        let mut denials = Denials::default();
        let name = |number| format!("up/a@1.2.{number} denied");
        for number in 0..100 {
            let exact = Requirement::parse(&format!("=1.2.{number}")).unwrap();
            denials.set(&denial(&name(number), "npm:a", Some(Condition::Version(exact))));
        }
        let copy = denials.clone();
        (0..100).for_each(|number| denials.remove(&name(number)));
        assert_eq!(denials, Denials::default());

        let package = copy.of(&UpstreamName::parse("up").unwrap(), "npm:a");
        let tried = package.unwrap().candidates(Format::Npm, "1.2.7");
        assert_eq!(Vec::from_iter(tried.map(|it| it.name.clone())), [name(7)]);
    }
}
