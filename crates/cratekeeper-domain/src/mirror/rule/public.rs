//! Which rules apply to public packages, and what their conditions must look like.

use super::{Condition, Effect, PRIVATE_NAMES, Rule};
use crate::format::Format;
use crate::image::ContentDigest;
use crate::limits::VERSION_CHARS_MAX;
use crate::mirror::advisory::{AdvisoryKind, AdvisoryPattern};
use crate::mirror::public_advisory::Severity;
use crate::name::PublicId;
use crate::rejection::{Rejection, invalid, shown};

impl Condition {
    /// Returns whether the condition alone matches no crate.
    pub(crate) fn is_only_for_public_packages(&self) -> bool {
        match self {
            Condition::Package(_)
            | Condition::ExactVersion(_)
            | Condition::PythonVersion(_)
            | Condition::VersionRange(_)
            | Condition::NewPackage(_)
            | Condition::InstallScripts
            | Condition::ProvenanceDropped
            | Condition::Severity(_) => true,
            Condition::Upstream(_)
            | Condition::Crate(_)
            | Condition::Version(_)
            | Condition::YoungerThan(_)
            | Condition::RemovedUpstream
            | Condition::Advisory(_)
            | Condition::LicenseOutside(_) => false,
        }
    }

    fn is_digest(&self) -> bool {
        matches!(self, Condition::ExactVersion(text) if ContentDigest::parse(text).is_ok())
    }

    /// Parses a condition such as `=1.0.0beta`. Returns `None` for a range, and for what cannot be a version.
    pub fn exact_version(text: &str) -> Option<Condition> {
        let version = text.strip_prefix('=').filter(|it| is_version(it))?;
        Some(Condition::ExactVersion(version.to_owned()))
    }
}

fn is_version(text: &str) -> bool {
    let is_allowed = |letter: char| letter.is_ascii_alphanumeric() || ".-+_!~".contains(letter);
    let is_plain = (1..=VERSION_CHARS_MAX).contains(&text.len()) && text.chars().all(is_allowed);
    is_plain || ContentDigest::parse(text).is_ok()
}

impl Rule {
    pub(crate) fn is_about_public(&self, id: &PublicId) -> bool {
        if id.format().facts().mirrors_paths && !self.can_match_paths() {
            return false;
        }
        self.conditions.iter().all(|condition| match condition {
            Condition::Upstream(upstream) => upstream == id.upstream(),
            Condition::Crate(_) => false,
            Condition::Package(pattern) => pattern.matches(id.package()),
            // Otherwise, its author has only thought of crates, for which `<1` has another meaning.
            Condition::Version(_) => self.has_names() || self.is_only_for_public_packages(),
            // Many packages of the other formats name no SPDX expression, so a rule for all formats would refuse most of them.
            Condition::LicenseOutside(_) => id.format() == Format::Npm || self.has_names(),
            _ => true,
        })
    }

    /// Returns whether the rule names a path or an upstream, and has no other condition. Nothing else is known about a plain file before its fetch.
    pub fn can_match_paths(&self) -> bool {
        let is_name = |it: &Condition| matches!(it, Condition::Upstream(_) | Condition::Package(_));
        !self.conditions.is_empty() && self.conditions.iter().all(is_name)
    }

    /// Returns the format of the packages that the rule names.
    fn named_format(&self) -> Option<Format> {
        self.conditions.iter().find_map(|it| match it {
            Condition::Package(names) => Some(names.format()),
            _ => None,
        })
    }

    /// Returns whether the rule denies all known malware of an upstream with public packages.
    pub fn denies_malware_of(&self, upstream: &str, format: Format, now_ms: u64) -> bool {
        let malware = AdvisoryPattern::Kind(AdvisoryKind::Malicious);
        let is_general = |condition: &Condition| match condition {
            Condition::Upstream(name) => name.as_str() == upstream,
            Condition::Package(pattern) => pattern.as_str() == format!("{}:*", format.as_str()),
            // Malware is always critical.
            Condition::Advisory(_) | Condition::Severity(_) => true,
            _ => false,
        };
        self.effect == Effect::Deny
            && !self.watch
            && self.until_ms.is_none_or(|end| now_ms < end)
            && self.advisory() == Some(&malware)
            && self.conditions.iter().all(is_general)
    }

    pub(crate) fn is_only_for_public_packages(&self) -> bool {
        let mut conditions = self.conditions.iter();
        conditions.any(Condition::is_only_for_public_packages)
    }

    pub fn severity(&self) -> Option<Severity> {
        let mut conditions = self.conditions.iter();
        conditions.find_map(|condition| match condition {
            Condition::Severity(least) => Some(*least),
            _ => None,
        })
    }

    /// Rejects a rule that could never match.
    pub(super) fn validate_public(&self) -> Result<(), Rejection> {
        let name = &self.name;
        if !self.is_only_for_public_packages() {
            return Ok(());
        }
        if self.names(PRIVATE_NAMES) {
            return invalid(format!(
                "the rule `{name}` cannot override `{PRIVATE_NAMES}`, because namespaces decide which packages are public; use `cratekeeper namespace claim --public`"
            ));
        }
        let format = self.named_format();
        let is_ordered = |it: &Format| it.facts().has_comparison_ranges;
        self.conditions.iter().try_for_each(|condition| match condition {
            Condition::Crate(_) if self.needs_upstream_for_crates() => invalid(format!(
                "the rule `{name}` matches no crate: `severity` needs their upstream. Add it, as in `upstream = \"crates-io\"`"
            )),
            Condition::Crate(_) if !self.can_match_crates() => invalid(format!(
                "the rule `{name}` names a crate, but has a condition that only public packages can meet; use `package`, or two rules"
            )),
            Condition::Package(pattern) if !pattern.format().can_be_public() => invalid(format!(
                "the rule `{name}` has an invalid package `{pattern}`: expected something like `npm:@types/*`, `maven:org.example:kit` or `image:hub/library/*`. For crates, use `crate`"
            )),
            Condition::Package(pattern) if pattern.format().facts().mirrors_paths && !(pattern.includes_upstream_paths() && self.can_match_paths()) => invalid(format!(
                "the rule `{name}` can match no file of an upstream: expected a path that begins with a slash, such as `file:/pool/main/*`, and no other condition than `upstream`"
            )),
            Condition::PythonVersion(_) if format != Some(Format::Pypi) => invalid(format!(
                "the rule `{name}` has a range of Python versions, but names no Python package; add `package = \"pypi:*\"`"
            )),
            Condition::VersionRange(range) if !format.filter(is_ordered).is_some_and(|it| range.fits(it)) => invalid(format!(
                "the rule `{name}` has the range `{range}`, but names no Maven artifact, Go module or gem that can have such versions"
            )),
            Condition::Version(_) | Condition::ExactVersion(_) if (format == Some(Format::Image)) != condition.is_digest() => invalid(format!(
                "the rule `{name}` has an invalid version: that of an image is a digest such as `=sha256:…`, and that of other packages is not. `cratekeeper policy explain UPSTREAM/IMAGE@TAG` shows the digest of a tag"
            )),
            Condition::ExactVersion(text) if !is_version(text) => invalid(format!(
                "the rule `{name}` has an invalid version `{}`: expected something like `=1.2.3`",
                shown(text),
            )),
            _ => Ok(()),
        })
    }
}

#[cfg(test)]
mod tests {
    use insta::assert_snapshot;

    use super::*;
    use crate::test_registry::{crate_condition, rule};
    use crate::{Effect, Pattern, Requirement, UpstreamCrateId, UpstreamName, validate_policy};

    fn package(pattern: &str) -> Condition {
        Condition::Package(Pattern::parse(pattern).unwrap())
    }

    #[test]
    fn only_rules_with_a_path_or_an_upstream_reach_plain_files() {
        let id = PublicId::parse_stored("debian/file:pool/a.deb").unwrap();
        let debian = || Condition::Upstream(id.upstream().clone());
        for (conditions, reaches, is_valid) in [
            (vec![debian()], true, true),
            (vec![package("file:*")], true, true),
            (vec![debian(), package("file:/pool/*")], true, true),
            (vec![package("file:/dists/*")], false, true),
            (vec![Condition::YoungerThan(1)], false, true),
            (vec![debian(), Condition::RemovedUpstream], false, true),
            (vec![package("file:pool/*")], false, false),
            (vec![package("file:*"), Condition::YoungerThan(1)], false, false),
        ] {
            let rule = rule("a", Effect::Deny, &conditions);
            assert_eq!(rule.is_about_public(&id), reaches, "{conditions:?}");
            assert_eq!(rule.validate_public().is_ok(), is_valid, "{conditions:?}");
        }
    }

    #[test]
    fn a_rule_reaches_only_what_its_author_has_meant() {
        let krate = UpstreamCrateId::parse("crates-io/axios").unwrap();
        let id = PublicId::parse_stored("npm/npm:axios").unwrap();
        let upstream = |name| Condition::Upstream(UpstreamName::parse(name).unwrap());
        let early = || Condition::Version(Requirement::parse("<1").unwrap());
        for (conditions, crates, packages) in [
            (vec![Condition::YoungerThan(1)], true, true),
            (vec![Condition::LicenseOutside(Vec::new())], true, true),
            (vec![crate_condition("*")], true, false),
            (vec![upstream("crates-io")], true, false),
            (vec![early()], true, false),
            (vec![upstream("npm"), early()], false, true),
            (vec![package("npm:*"), early()], false, true),
            (vec![package("npm:@axios/*")], false, false),
            (vec![Condition::InstallScripts, early()], false, true),
            (vec![Condition::Severity(Severity::Low)], false, true),
            (vec![upstream("crates-io"), Condition::Severity(Severity::Low)], true, false),
        ] {
            let deny = rule("a", Effect::Deny, &conditions);
            let reached = (deny.is_about(&krate), deny.is_about_public(&id));
            assert_eq!(reached, (crates, packages), "{conditions:?}");
        }
    }

    #[test]
    fn rules_without_names_reach_python_unless_they_are_about_licenses() {
        let id = PublicId::parse_stored("pypi/pypi:Django.Kit").unwrap();
        let licenses = || Condition::LicenseOutside(Vec::new());
        let upstream = Condition::Upstream(UpstreamName::parse("pypi").unwrap());
        for (conditions, reaches) in [
            (vec![Condition::YoungerThan(1)], true),
            (vec![Condition::InstallScripts], true),
            (vec![package("pypi:DJANGO_*")], true),
            (vec![package("npm:django-*")], false),
            (vec![licenses()], false),
            (vec![licenses(), Condition::NewPackage(1)], false),
            (vec![licenses(), package("pypi:*")], true),
            (vec![licenses(), upstream], true),
        ] {
            let deny = rule("a", Effect::Deny, &conditions);
            assert_eq!(deny.is_about_public(&id), reaches, "{conditions:?}");
        }
    }

    #[test]
    fn only_a_general_rule_protects_an_upstream_from_malware() {
        let malware = || Condition::Advisory(AdvisoryPattern::Kind(AdvisoryKind::Malicious));
        let upstream = |name| Condition::Upstream(UpstreamName::parse(name).unwrap());
        for (other, protects) in [
            (upstream("npm"), true),
            (package("npm:*"), true),
            (upstream("crates-io"), false),
            (crate_condition("*"), false),
            (package("npm:@types/*"), false),
            (package("pypi:*"), false),
        ] {
            let deny = rule("a", Effect::Deny, &[malware(), other]);
            assert_eq!(deny.denies_malware_of("npm", Format::Npm, 5), protects, "{deny:?}");
        }
        let [mut hiding, mut watching, mut ended] =
            [(); 3].map(|()| rule("a", Effect::Deny, &[malware()]));
        assert!(ended.denies_malware_of("npm", Format::Npm, 5));
        (hiding.effect, watching.watch, ended.until_ms) = (Effect::Hide, true, Some(5));
        for weak in [hiding, watching, ended] {
            assert!(!weak.denies_malware_of("npm", Format::Npm, 5), "{weak:?}");
        }
    }

    #[test]
    fn a_rule_that_can_never_match_is_invalid() {
        let check = |rule: Rule| validate_policy("", &[], &[rule]);
        let refused =
            |conditions: &[Condition]| check(rule("a", Effect::Deny, conditions)).unwrap_err();
        assert_snapshot!(refused(&[crate_condition("*"), Condition::InstallScripts]), @"the rule `a` names a crate, but has a condition that only public packages can meet; use `package`, or two rules");
        assert_snapshot!(refused(&[package("axios")]), @"the rule `a` has an invalid package `axios`: expected something like `npm:@types/*`, `maven:org.example:kit` or `image:hub/library/*`. For crates, use `crate`");
        assert_snapshot!(refused(&[crate_condition("npm:axios")]), @r#"`npm:axios` is not a crate; write `package = "npm:axios"`"#);
        let mut allow = rule("a", Effect::Allow, &[package("npm:axios")]);
        assert_eq!(check(allow.clone()), Ok(()));
        allow.overrides = vec![PRIVATE_NAMES.to_owned()];
        assert!(check(allow).unwrap_err().sentence.contains("namespace claim --public"));
    }

    #[test]
    fn the_version_in_a_rule_must_fit_its_format() {
        let exact = |text: &str| Condition::ExactVersion(text.to_owned());
        let range = |text| Condition::VersionRange(crate::VersionRange::parse(text).unwrap());
        let digest = format!("sha256:{}", "a".repeat(64));
        for (names, version, is_valid) in [
            ("image:hub/*", exact(&digest), true),
            ("image:hub/*", exact("1.27"), false),
            ("image:hub/*", range("<2"), false),
            ("npm:a", exact(&digest), false),
            ("npm:a", range("<2"), false),
            ("maven:*", range("<r09"), true),
            ("gem:*", range("<r09"), false),
            ("go:*", range("<1.2.3.4"), false),
        ] {
            let deny = rule("a", Effect::Deny, &[package(names), version]);
            assert_eq!(deny.validate_public().is_ok(), is_valid, "{deny:?}");
        }
    }
}
