//! The rules of the policy for mirrored crates and public packages: which versions new builds avoid, and which ones no one can download.

mod public;

use std::mem::discriminant;

use crate::access::namespace::must_leave_public_names;
use crate::format::npm::is_old_npm;
use crate::format::{Format, PythonRange, VersionRange};
use crate::krate::Requirement;
use crate::krate::licenses::check_license_name;
use crate::limits::{
    ADVISORY_ID_CHARS_MAX, CONTACT_CHARS_MAX, EXCEPTION_NAME_CHARS_MAX, EXCEPTIONS_MAX,
    LICENSES_PER_RULE_MAX, OVERRIDES_PER_RULE_MAX, PRIVATE_NAMES_MAX, RULE_NAME_CHARS_MAX,
    RULE_REASON_CHARS_MAX, RULES_MAX, is_line,
};
use crate::mirror::advisory::{AdvisoryKind, AdvisoryPattern};
use crate::mirror::denials::Denials;
use crate::mirror::mirrored_facts::MirroredFacts;
use crate::mirror::public_advisory::Severity;
use crate::name::{Pattern, UpstreamCrateId, UpstreamName};
use crate::rejection::{Rejection, invalid, shown};

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Rule {
    pub name: String,
    pub effect: Effect,
    /// All of them must match. There is at most one of each kind, as in a policy file.
    pub conditions: Vec<Condition>,
    /// The rule refuses nothing. The mirror only counts and logs the downloads that it matches.
    pub watch: bool,
    /// What an `allow` rule overrides: names of rules, IDs of advisories, or [`PRIVATE_NAMES`]. If it is empty, the rule overrides
    /// everything except what keeps malware away, see `verdict.rs`.
    pub overrides: Vec<String>,
    pub reason: Option<String>,
    /// End of the rule.
    pub until_ms: Option<u64>,
}

/// What [`Rule::overrides`] contains to allow a mirrored crate although its name is private here. The API calls this the name of a rule.
pub const PRIVATE_NAMES: &str = "private_names";

/// What a rule does with a version. If several rules match, the first of these effects counts.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Effect {
    /// The version can be used, whatever the overridden rules say. See [`Rule::overrides`].
    Allow,
    /// The index shows it as yanked, and no one can download it.
    Deny,
    /// The index shows it as yanked, so only builds that already have it in their lock file use it. No one can download a version of a
    /// public package unless it is in use.
    Hide,
}

impl Effect {
    /// `allow`, `deny`, `hide`.
    pub fn as_str(self) -> &'static str {
        match self {
            Effect::Allow => "allow",
            Effect::Deny => "deny",
            Effect::Hide => "hide",
        }
    }
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Condition {
    Upstream(UpstreamName),
    Crate(Pattern),
    Version(Requirement),
    /// Time since the publication, in milliseconds. Versions that fix a problem count as old.
    YoungerThan(u64),
    RemovedUpstream,
    Advisory(AdvisoryPattern),
    /// The license needs others than these. Does not match before the license is known.
    LicenseOutside(Vec<String>),
    /// Names of public packages, such as `npm:@types/*`. This condition and the following ones match no crate.
    Package(Pattern),
    /// The text of a version that no [`Requirement`] can name, such as `1.0.0beta`. See [`names_version`](crate::names_version). For an image, it is a digest.
    ExactVersion(String),
    /// Versions of the Python packages that the rule names.
    PythonVersion(PythonRange),
    /// Versions of the Maven artifacts, Go modules or gems that the rule names.
    VersionRange(VersionRange),
    /// Time since the first version of the package, in milliseconds.
    NewPackage(u64),
    InstallScripts,
    /// The version has no attestation, but an earlier one has.
    ProvenanceDropped,
    /// A vulnerability is at least this severe. It does match crates if the rule names their upstream.
    Severity(Severity),
}

impl Rule {
    pub(crate) fn is_about(&self, krate: &UpstreamCrateId) -> bool {
        self.can_match_crates()
            && self.conditions.iter().all(|condition| match condition {
                Condition::Upstream(upstream) => upstream == krate.upstream(),
                Condition::Crate(pattern) => pattern.includes(krate.lower_name()),
                _ => true,
            })
    }

    /// `severity` needs an upstream, so that a rule which was written for npm stops no cargo build.
    pub fn can_match_crates(&self) -> bool {
        self.conditions.iter().all(|condition| match condition {
            Condition::Severity(_) => self.upstream().is_some(),
            _ => !condition.is_only_for_public_packages(),
        })
    }

    /// Returns whether the rule would match crates if it named their upstream.
    pub fn needs_upstream_for_crates(&self) -> bool {
        let mut others = self.conditions.iter().filter(|it| !matches!(it, Condition::Severity(_)));
        !self.can_match_crates() && !others.any(Condition::is_only_for_public_packages)
    }

    pub fn upstream(&self) -> Option<&UpstreamName> {
        self.conditions.iter().find_map(|condition| match condition {
            Condition::Upstream(name) => Some(name),
            _ => None,
        })
    }

    /// Returns whether an `allow` rule names this rule, advisory, or [`PRIVATE_NAMES`].
    pub(crate) fn names(&self, overridden: &str) -> bool {
        self.overrides.iter().any(|name| name == overridden)
    }

    /// Returns the condition about advisories. There is at most one.
    pub(crate) fn advisory(&self) -> Option<&AdvisoryPattern> {
        self.conditions.iter().find_map(|condition| match condition {
            Condition::Advisory(pattern) => Some(pattern),
            _ => None,
        })
    }

    /// Returns whether the rule refuses malware: what an advisory calls malicious, or what the upstream has removed.
    pub fn is_against_malware(&self) -> bool {
        let malware = AdvisoryPattern::Kind(AdvisoryKind::Malicious);
        self.effect != Effect::Allow
            && (self.advisory() == Some(&malware) || self.is_about_removals())
    }

    pub fn is_about_removals(&self) -> bool {
        self.conditions.contains(&Condition::RemovedUpstream)
    }

    pub fn is_about_licenses(&self) -> bool {
        let mut conditions = self.conditions.iter();
        conditions.any(|condition| matches!(condition, Condition::LicenseOutside(_)))
    }

    /// Exceptions are `allow` and `deny` rules for single crates, which administrators add one by one. They are named after the crate, as in
    /// `crates-io/ring@0.17.14`.
    pub(crate) fn is_exception(&self) -> bool {
        self.effect != Effect::Hide && self.name.contains('/')
    }

    /// Returns whether the rule is one that `policy deny` adds and ends.
    pub(crate) fn is_denial(&self) -> bool {
        self.effect == Effect::Deny && self.is_exception()
    }

    /// Returns the names that the rule releases, if it allows all versions of this crate although its name is private. A prefix is not enough,
    /// unless the rule overrides exactly this.
    pub(crate) fn released(&self, krate: &UpstreamCrateId, now_ms: u64) -> Option<&Pattern> {
        let is_meant = self.names(PRIVATE_NAMES);
        let applies = self.effect == Effect::Allow
            && (is_meant || self.overrides.is_empty())
            && self.until_ms.is_none_or(|end| now_ms < end)
            && self.is_about(krate)
            && self.is_about_whole_crates();
        let names = self.conditions.iter().find_map(|condition| match condition {
            Condition::Crate(names) => Some(names),
            _ => None,
        });
        names.filter(|names| applies && (is_meant || !names.is_prefix()))
    }

    /// Returns whether the rule says which upstream, crates or packages it is about.
    fn has_names(&self) -> bool {
        let mut conditions = self.conditions.iter();
        conditions.any(|it| {
            matches!(it, Condition::Upstream(_) | Condition::Crate(_) | Condition::Package(_))
        })
    }

    /// Returns whether the rule does not distinguish between the versions of a crate.
    fn is_about_whole_crates(&self) -> bool {
        let mut conditions = self.conditions.iter();
        conditions
            .all(|condition| matches!(condition, Condition::Upstream(_) | Condition::Crate(_)))
    }

    pub(crate) fn age_ms(&self) -> Option<u64> {
        self.conditions.iter().find_map(|condition| match condition {
            Condition::YoungerThan(age_ms) => Some(*age_ms),
            _ => None,
        })
    }

    /// Returns the times at which the rule stops matching a version.
    pub(crate) fn ends<V: ?Sized>(
        &self,
        facts: &MirroredFacts<'_, V>,
    ) -> impl Iterator<Item = u64> {
        let conditions = self.conditions.iter();
        let old_enough = conditions.filter_map(|condition| match *condition {
            Condition::YoungerThan(age_ms) => Some(facts.published_ms?.saturating_add(age_ms)),
            Condition::NewPackage(age_ms) => Some(facts.public.created_ms?.saturating_add(age_ms)),
            _ => None,
        });
        old_enough.chain(self.until_ms)
    }

    pub(crate) fn validate(&self) -> Result<(), Rejection> {
        let Rule { name, effect, .. } = self;
        let name_chars_max = match effect {
            Effect::Allow => EXCEPTION_NAME_CHARS_MAX,
            Effect::Deny if self.is_exception() => EXCEPTION_NAME_CHARS_MAX,
            Effect::Deny | Effect::Hide => RULE_NAME_CHARS_MAX,
        };
        if !is_line(name, name_chars_max) || name.is_empty() {
            return invalid(format!(
                "invalid rule name `{}`: expected a single line of 1 to {name_chars_max} characters",
                shown(name),
            ));
        }
        let reason = self.reason.as_deref().unwrap_or_default();
        if !is_line(reason, RULE_REASON_CHARS_MAX) {
            return invalid(format!(
                "the reason of the rule `{name}` must be a single line of at most {RULE_REASON_CHARS_MAX} characters"
            ));
        }
        if self.conditions.is_empty() {
            return invalid(format!(
                "the rule `{name}` has no condition; to match all crates, write `crate = \"*\"`"
            ));
        }
        for (place, condition) in self.conditions.iter().enumerate() {
            let mut earlier = self.conditions[..place].iter().map(discriminant);
            if earlier.any(|kind| kind == discriminant(condition)) {
                return invalid(format!(
                    "the rule `{name}` has two conditions of the same kind; use two rules"
                ));
            }
            if let Condition::LicenseOutside(allowed) = condition {
                check_licenses(name, allowed)?;
            }
            // Such a rule would never apply.
            if let Condition::Package(pattern) = condition
                && is_old_npm(pattern.format(), pattern.as_str())
            {
                return invalid(format!(
                    "the rule `{name}` must name `{pattern}` in lowercase letters, which match all spellings"
                ));
            }
        }
        self.validate_public()?;
        self.validate_overrides()?;
        match effect {
            Effect::Allow if !self.has_names() => invalid(format!(
                "the rule `{name}` allows too much: it must name a crate, a package or an upstream"
            )),
            Effect::Allow if self.watch => invalid(format!(
                "the rule `{name}` has no effect: only `deny` and `hide` can have `watch = true`"
            )),
            Effect::Allow | Effect::Deny | Effect::Hide => Ok(()),
        }
    }

    fn validate_overrides(&self) -> Result<(), Rejection> {
        let Rule { name, overrides, .. } = self;
        if self.effect != Effect::Allow && !overrides.is_empty() {
            return invalid(format!(
                "the rule `{name}` cannot have `overrides`: only `allow` rules can"
            ));
        }
        if overrides.len() > OVERRIDES_PER_RULE_MAX {
            return invalid(format!(
                "the rule `{name}` overrides too much: {} rules, maximum {OVERRIDES_PER_RULE_MAX}",
                overrides.len(),
            ));
        }
        let is_name = |text: &String| {
            let chars_max = if text.contains('/') {
                EXCEPTION_NAME_CHARS_MAX
            } else {
                RULE_NAME_CHARS_MAX.max(ADVISORY_ID_CHARS_MAX)
            };
            !text.is_empty() && is_line(text, chars_max)
        };
        if let Some(other) = overrides.iter().find(|text| !is_name(text)) {
            return invalid(format!(
                "the rule `{name}` overrides `{}`, which is neither the name of a rule nor the ID of an advisory",
                shown(other),
            ));
        }
        let mut conditions = self.conditions.iter();
        let names_some = conditions.any(|condition| matches!(condition, Condition::Crate(_)));
        if self.names(PRIVATE_NAMES) && !(names_some && self.is_about_whole_crates()) {
            return invalid(format!(
                "the rule `{name}` cannot override `{PRIVATE_NAMES}`: it must allow all versions of a crate, or of crates with the same prefix"
            ));
        }
        Ok(())
    }
}

fn check_licenses(rule: &str, allowed: &[String]) -> Result<(), Rejection> {
    if !(1..=LICENSES_PER_RULE_MAX).contains(&allowed.len()) {
        return invalid(format!(
            "the rule `{rule}` must name 1 to {LICENSES_PER_RULE_MAX} licenses, not {}",
            allowed.len(),
        ));
    }
    allowed.iter().try_for_each(|name| check_license_name(name))
}

/// Checks the rules of a new policy. They may come from a file, so they can contain the same name twice.
pub fn validate_policy(
    contact: &str,
    private_names: &[Pattern],
    rules: &[Rule],
) -> Result<(), Rejection> {
    if !is_line(contact, CONTACT_CHARS_MAX) {
        return invalid(format!(
            "the contact must be a single line of at most {CONTACT_CHARS_MAX} characters, because cargo shortens long messages"
        ));
    }
    if private_names.len() > PRIVATE_NAMES_MAX {
        return invalid(format!(
            "too many private names: {}, maximum {PRIVATE_NAMES_MAX}; use prefixes like `acme-*`",
            private_names.len(),
        ));
    }
    if private_names.iter().any(|name| name.as_str() == "*") {
        return invalid("the private name `*` would refuse every mirrored crate");
    }
    // Release 0.3.0 accepted `pypi:*`, and its policies must still apply.
    let mut others = private_names.iter().filter(|it| it.format() != Format::Pypi);
    others.try_for_each(must_leave_public_names)?;
    let conditions = rules.iter().flat_map(|rule| &rule.conditions);
    let mut named = conditions.filter_map(|condition| match condition {
        Condition::Crate(pattern) => Some(pattern),
        _ => None,
    });
    if let Some(other) = named.find(|pattern| !pattern.is_for_crates()) {
        return invalid(format!("`{other}` is not a crate; write `package = \"{other}\"`"));
    }
    check_numbers(rules)?;
    let mut names: Vec<&str> = rules.iter().map(|rule| rule.name.as_str()).collect();
    names.sort_unstable();
    if let Some(twice) = names.windows(2).find(|pair| pair[0] == pair[1]) {
        return invalid(format!(
            "two rules have the name `{}`; choose another one",
            shown(twice[0]),
        ));
    }
    rules.iter().try_for_each(Rule::validate)
}

/// Rejects more rules and exceptions than each verdict can try. [`Denials`] do not count.
pub(crate) fn check_numbers<'a>(
    rules: impl IntoIterator<Item = &'a Rule>,
) -> Result<(), Rejection> {
    let tried = rules.into_iter().filter(|rule| !Denials::accepts(rule));
    let (exceptions, others): (Vec<&Rule>, Vec<&Rule>) = tried.partition(|it| it.is_exception());
    let (exceptions, others) = (exceptions.len(), others.len());
    if exceptions > EXCEPTIONS_MAX {
        return invalid(format!(
            "too many exceptions and denials of prefixes: {exceptions}, maximum {EXCEPTIONS_MAX}; remove some with `cratekeeper policy disallow` or `cratekeeper policy deny --undo`"
        ));
    }
    if others > RULES_MAX {
        return invalid(format!("too many rules: {others}, maximum {RULES_MAX}"));
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use insta::assert_snapshot;

    use super::*;
    use crate::test_registry::{crate_condition, rule};

    #[test]
    fn the_error_for_an_invalid_policy_names_the_rule() {
        let refused = |rules: &[Rule]| validate_policy("", &[], rules).unwrap_err();
        let young = [Condition::YoungerThan(1000)];
        let good = rule("a", Effect::Hide, &young);
        let alone = std::slice::from_ref(&good);
        assert_eq!(validate_policy("", &[], alone), Ok(()));
        assert_snapshot!(refused(&[good.clone(), good.clone()]), @"two rules have the name `a`; choose another one");
        assert_snapshot!(refused(&vec![good; 201]), @"too many rules: 201, maximum 200");
        assert_snapshot!(refused(&[rule("a", Effect::Deny, &[])]), @r#"the rule `a` has no condition; to match all crates, write `crate = "*"`"#);
        assert_snapshot!(refused(&[rule("a", Effect::Deny, &[crate_condition("a"), crate_condition("b")])]), @"the rule `a` has two conditions of the same kind; use two rules");
        assert_snapshot!(refused(&[rule("a", Effect::Allow, &young)]), @"the rule `a` allows too much: it must name a crate, a package or an upstream");
        assert_snapshot!(refused(&[rule("a", Effect::Deny, &[Condition::LicenseOutside(Vec::new())])]), @"the rule `a` must name 1 to 200 licenses, not 0");
        assert_snapshot!(refused(&[rule("a", Effect::Deny, &[Condition::LicenseOutside(vec!["Apache2".to_owned()])])]), @"unknown license `Apache2`: expected an SPDX identifier such as `MIT` or `Apache-2.0`");
        let overriding = |effect, conditions: &[Condition], overrides: &[&str]| {
            let mut rule = rule("a", effect, conditions);
            rule.overrides = overrides.iter().map(|name| (*name).to_owned()).collect();
            refused(&[rule])
        };
        assert_snapshot!(overriding(Effect::Deny, &young, &["b"]), @"the rule `a` cannot have `overrides`: only `allow` rules can");
        assert_snapshot!(overriding(Effect::Allow, &[crate_condition("a")], &[""]), @"the rule `a` overrides ``, which is neither the name of a rule nor the ID of an advisory");
        assert_snapshot!(overriding(Effect::Allow, &[crate_condition("a")], &["b"; 21]), @"the rule `a` overrides too much: 21 rules, maximum 20");
        let upstream = Condition::Upstream(UpstreamName::parse("crates-io").unwrap());
        assert_snapshot!(overriding(Effect::Allow, &[upstream], &["private_names"]), @"the rule `a` cannot override `private_names`: it must allow all versions of a crate, or of crates with the same prefix");
        let exact = Condition::Version(Requirement::parse("=1.0.0").unwrap());
        let one_version = [crate_condition("a"), exact];
        let refusal = overriding(Effect::Allow, &one_version, &["private_names"]);
        assert!(refusal.sentence.contains("all versions of a crate"));
        let everything = [Pattern::parse("*").unwrap()];
        assert_snapshot!(validate_policy("", &everything, &[]).unwrap_err(), @"the private name `*` would refuse every mirrored crate");
        let private = |name| validate_policy("", &[Pattern::parse(name).unwrap()], &[]);
        assert_eq!(private("pypi:acme-*"), Ok(()));
        assert_eq!(private("npm:@acme/*"), Ok(()));
        assert_eq!(private("pypi:*"), Ok(()));
        assert_snapshot!(private("go:*").unwrap_err(), @"`go:*` would contain all public packages, too, so no one could use them; name a prefix, such as that of `go:example.com/acme/kit`");
        assert_snapshot!(refused(&[rule("two\nlines", Effect::Hide, &young)]), @r"invalid rule name `two\nlines`: expected a single line of 1 to 50 characters");
    }

    #[test]
    fn exceptions_do_not_count_as_rules() {
        let named = |name: String, effect| rule(&name, effect, &[crate_condition("a")]);
        let exception = |number| named(format!("crates-io/a@{number}.0.0"), Effect::Allow);
        let mut rules: Vec<Rule> = (0..200)
            .map(|number| named(format!("rule {number}"), Effect::Deny))
            .chain((0..1000).map(exception))
            .collect();
        assert_eq!(validate_policy("", &[], &rules), Ok(()));
        rules.push(exception(1000));
        assert_snapshot!(validate_policy("", &[], &rules).unwrap_err(), @"too many exceptions and denials of prefixes: 1001, maximum 1000; remove some with `cratekeeper policy disallow` or `cratekeeper policy deny --undo`");
    }
}
