//! Problems of own crates: dependencies that new builds get only with a known vulnerability, or not at all, and licenses that the policy does
//! not allow.

pub(super) mod choices;

use crate::format::Format;
use crate::krate::{Dependency, DependencyKind, VersionFacts};
use crate::mirror::{Condition, CratePolicy, MirroredFacts, Rule};
use crate::state::mirror::policy::Policy;

/// Something that is wrong with a version of an own crate.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Problem {
    /// What has the fault. `None` if it is the version itself.
    pub dependency: Option<FaultyDependency>,
    pub fault: Fault,
    /// First later version without a fault.
    pub fixed_in: Option<String>,
}

/// A dependency of which all matching versions have a fault.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct FaultyDependency {
    /// Name of the crate.
    pub name: String,
    pub requirement: String,
    /// As in [`Dependency::registry`].
    pub registry: Option<String>,
}

/// Why new builds should not use a version, or cannot use it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Fault {
    /// IDs of the advisories about its vulnerabilities.
    Vulnerable(Vec<String>),
    /// Like `Vulnerable`, but one of the advisories is about malware. The API has one kind for both.
    Malware(Vec<String>),
    /// It was yanked or removed.
    Withdrawn,
    /// A rule does not allow its license.
    License { license: String, rule: String },
    /// A rule refuses it for another reason.
    Refused { rule: String },
}

impl Fault {
    /// What [`Fault::kind`] returns.
    pub const KINDS: [&str; 4] = ["vulnerable", "withdrawn", "license", "refused"];

    pub fn kind(&self) -> &'static str {
        let [vulnerable, withdrawn, license, refused] = Fault::KINDS;
        match self {
            Fault::Vulnerable(_) | Fault::Malware(_) => vulnerable,
            Fault::Withdrawn => withdrawn,
            Fault::License { .. } => license,
            Fault::Refused { .. } => refused,
        }
    }
}

impl Problem {
    pub fn is_malware(&self) -> bool {
        matches!(self.fault, Fault::Malware(_))
    }

    /// `dependency` is `None` if the version itself has the fault.
    pub fn new(dependency: Option<&Dependency>, fault: Fault) -> Problem {
        Problem {
            dependency: dependency.map(|needed| FaultyDependency {
                name: needed.crate_name().to_owned(),
                requirement: needed.req.clone(),
                registry: needed.registry.clone(),
            }),
            fault,
            fixed_in: None,
        }
    }
}

impl FaultyDependency {
    pub fn is(&self, dependency: &Dependency) -> bool {
        self.name == dependency.crate_name()
            && self.requirement == dependency.req
            && self.registry == dependency.registry
    }
}

impl Dependency {
    /// Returns whether users of the crate can get this dependency, too.
    pub fn is_for_users(&self) -> bool {
        self.kind != DependencyKind::Dev
    }
}

/// Returns the fault of an own version whose license the policy does not allow. Only rules for all mirrors apply to own crates, too.
pub fn license_fault(facts: &VersionFacts, policy: &Policy, now_ms: u64) -> Option<Fault> {
    let license = facts.license.as_deref()?;
    // Most private crates have no license, or one that their company has written.
    if license.contains("LicenseRef-") {
        return None;
    }
    let rules = policy.rules.values().filter(|rule| {
        let mut conditions = rule.conditions.iter();
        conditions.all(|condition| match condition {
            Condition::Upstream(_) => false,
            Condition::Crate(pattern) => pattern.includes(facts.name.as_str()),
            _ => !condition.is_only_for_public_packages(),
        })
    });
    let applying = CratePolicy {
        format: Format::Crate,
        rules: rules.collect(),
        denials: None,
        advisories: Vec::new(),
        parts_of_fixes: Vec::new(),
    };
    let facts = MirroredFacts { license: Some(license), ..MirroredFacts::unknown(&facts.version) };
    let mut refusing = applying.refused_by(&facts, now_ms).into_iter();
    let rule = refusing.find(|name| policy.rules.get(name).is_some_and(Rule::is_about_licenses))?;
    Some(Fault::License { license: license.to_owned(), rule })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::test_registry::{crate_condition, facts, rule};
    use crate::{Effect, UpstreamName};

    #[test]
    fn only_licenses_that_a_general_rule_refuses_are_a_problem() {
        let only_mit = Condition::LicenseOutside(vec!["MIT".to_owned()]);
        let upstream = Condition::Upstream(UpstreamName::parse("crates-io").unwrap());
        let general = rule("licenses", Effect::Deny, std::slice::from_ref(&only_mit));
        let of_mirror = rule("mirrored", Effect::Deny, &[only_mit, upstream]);
        let other = rule("others", Effect::Deny, &[crate_condition("acme-*")]);
        let mut allow = rule("ours", Effect::Allow, &[crate_condition("acme-gpl*")]);
        allow.overrides = vec!["licenses".to_owned()];
        let is_refused = |name: &str, license: Option<&str>, rules: &[&Rule]| {
            let facts =
                VersionFacts { license: license.map(str::to_owned), ..facts(name, "1.0.0") };
            let rules = rules.iter().map(|rule| (rule.name.clone(), (*rule).clone()));
            let mut policy = Policy::default();
            policy.rules = rules.collect();
            let fault = license_fault(&facts, &policy, 0);
            assert!(fault.iter().all(|fault| fault.kind() == "license"));
            fault.is_some()
        };
        let gpl = Some("GPL-3.0-only");
        assert!(is_refused("acme-kit", gpl, &[&other, &general, &allow]));
        assert!(!is_refused("acme-gpl-kit", gpl, &[&general, &allow]));
        assert!(!is_refused("acme-kit", gpl, &[&of_mirror, &other]));
        for license in [None, Some("MIT"), Some("LicenseRef-Acme")] {
            assert!(!is_refused("acme-kit", license, &[&general]), "{license:?}");
        }
    }
}
