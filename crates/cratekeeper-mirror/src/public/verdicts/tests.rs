//! Tests of the verdicts on the package `npm/@acme/pad`.

mod extracts;
mod other_formats;
mod python;

use cratekeeper_domain::limits::DAY_MS;
use cratekeeper_domain::{
    AdvisoryKind, AdvisoryPattern, AffectedRange, Checksum, Condition, Effect, Pattern,
    Requirement, Rule, Severity, UpstreamName,
};
use cratekeeper_formats::public::PublicVersion;
use insta::assert_snapshot;

use super::*;

const HOUR_MS: u64 = DAY_MS / 24;
/// 1970-04-11 at midnight.
const NOW_MS: u64 = 100 * DAY_MS;

struct Package {
    verdicts: PublicVerdicts,
    versions: PublicVersions,
}

impl Package {
    /// Returns a package under the initial rules, with versions of these ages in hours. The lowest one must come first.
    fn new(ages: &[(&str, u64)]) -> Package {
        let listed = |&(version, hours): &(&str, u64)| PublicVersion {
            version: version.to_owned(),
            published_ms: Some(NOW_MS - hours * HOUR_MS),
            license: Some("MIT".to_owned()),
            ..PublicVersion::default()
        };
        let versions: Vec<PublicVersion> = ages.iter().map(listed).collect();
        Package {
            verdicts: PublicVerdicts {
                id: PublicId::parse_stored("npm/npm:@acme/pad").expect("an ID"),
                policy: Arc::default(),
                recorded: PublicPackage::default(),
                advisories: Vec::new(),
                relations: Relations::default(),
                registry_url: None,
            },
            versions: PublicVersions {
                created_ms: versions.iter().filter_map(|it| it.published_ms).min(),
                versions,
                ..PublicVersions::default()
            },
        }
    }

    fn policy(&mut self) -> &mut Policy {
        Arc::make_mut(&mut self.verdicts.policy)
    }

    fn add_rule(&mut self, name: &str, effect: Effect, conditions: &[Condition]) -> &mut Rule {
        let rule = Rule {
            name: name.to_owned(),
            effect,
            conditions: conditions.to_vec(),
            watch: false,
            overrides: Vec::new(),
            reason: None,
            until_ms: None,
        };
        self.policy().rules.entry(rule.name.clone()).or_insert(rule)
    }

    fn allow(&mut self, version: &str, overridden: &str) {
        let conditions = [
            named(self.verdicts.id.package().as_str()),
            Condition::ExactVersion(version.to_owned()),
        ];
        let exception = self.add_rule(version, Effect::Allow, &conditions);
        exception.overrides = vec![overridden.to_owned()];
    }

    /// `range` is written as in the record of advisories. Without a severity, it is about malware.
    fn advise(&mut self, id: &str, severity: Option<Severity>, range: &str) {
        let format = self.verdicts.id.format();
        self.verdicts.advisories.push(PublicAdvisory {
            ecosystem: format.into(),
            is_unimportant: false,
            changed_s: 0,
            id: id.to_owned(),
            aliases: vec![format!("CVE-{id}")],
            kind: severity.map_or(AdvisoryKind::Malicious, |_| AdvisoryKind::Vulnerable),
            severity: severity.or(Some(Severity::Critical)),
            summary: String::new(),
            weaknesses: Vec::new(),
            ranges: vec![AffectedRange::parse_stored(format, range).expect("a range")],
        });
    }

    fn download(&mut self, version: &str) {
        self.note_use(&format!("pad-{version}.tgz"), version, "MIT", 0);
    }

    fn note_use(&mut self, name: &str, version: &str, license: &str, age_ms: u64) {
        let file = FetchedFile {
            name: name.to_owned(),
            version: version.to_owned(),
            checksum: Checksum::of(b""),
            bytes: 0,
            license: license.to_owned(),
            object: None,
        };
        self.verdicts.note_file(file, NOW_MS - age_ms);
    }

    fn refusal(&self, version: &str) -> Option<String> {
        let judge = self.verdicts.at(Some(&self.versions), NOW_MS);
        judge.refusal(&judge.version_named(version))?.of_download()
    }

    /// Returns the versions whose files are refused.
    fn refused(&self) -> Vec<&str> {
        let all = self.versions.versions.iter().map(|it| &*it.version);
        all.filter(|it| self.refusal(it).is_some()).collect()
    }

    /// Returns the standing of a version in some hours, and the hour in which the list changes next.
    fn standing(&self, version: &str, hours: u64) -> (Availability, Option<u64>) {
        let now_ms = NOW_MS + hours * HOUR_MS;
        let (standings, change_ms) = self.verdicts.standings(&self.versions, now_ms);
        let standing = standings.of(version).clone();
        (standing, change_ms.map(|at| (at - NOW_MS) / HOUR_MS))
    }
}

fn named(pattern: &str) -> Condition {
    Condition::Package(Pattern::parse(pattern).expect("a pattern"))
}

fn only(license: &str) -> Condition {
    Condition::LicenseOutside(vec![license.to_owned()])
}

#[test]
fn a_young_version_is_deprecated_for_an_hour_before_it_is_free() {
    let package = Package::new(&[("1.0.0", 2)]);
    assert!(matches!(package.standing("1.0.0", 21), (Availability::Restricted(_), Some(22))));
    let warning = r#"rule "a day old" can still hold back other packages of this release until 1970-04-11T23:00:00Z."#;
    let deprecated = Availability::Early(warning.to_owned());
    assert_eq!(package.standing("1.0.0", 22), (deprecated, Some(23)));
    assert_eq!(package.standing("1.0.0", 23), (Availability::Free, None));
    let judged =
        package.verdicts.at(Some(&package.versions), NOW_MS + 22 * HOUR_MS).explain("1.0.0");
    assert_eq!(judged.verdict, PolicyVerdict::Free);
}

#[test]
fn hide_refuses_a_file_unless_its_version_is_in_use() {
    let mut package = Package::new(&[("1.0.0", 2), ("1.0.1", 1)]);
    package.download("1.0.0");
    assert_eq!(package.refused(), ["1.0.1"]);
    assert!(matches!(package.standing("1.0.0", 0).0, Availability::Deprecated(_)));
    assert!(matches!(package.standing("1.0.1", 0).0, Availability::Restricted(_)));
    package.verdicts.recorded.removed.insert("1.0.0".to_owned());
    assert_eq!(package.refused(), ["1.0.0", "1.0.1"]);
}

#[test]
fn a_refusal_has_the_rule_the_command_and_the_contact() {
    let mut package = Package::new(&[("1.0.0", 50), ("1.0.1", 1)]);
    assert_snapshot!(package.refusal("1.0.1").expect("too young"), @r#"cannot download @acme/pad 1.0.1: rule "a day old" refuses it until 1970-04-11T23:00:00Z. To allow it, run cratekeeper policy allow npm/@acme/pad@1.0.1 --rule 'a day old' --reason TICKET"#);
    package.policy().contact = "Ask #platform.".to_owned();
    package.verdicts.recorded.removed.insert("1.0.1".to_owned());
    assert_snapshot!(package.refusal("1.0.1").expect("removed"), @r#"cannot download @acme/pad 1.0.1: rule "removed" refuses it. To allow it, run cratekeeper policy allow npm/@acme/pad@1.0.1 --rule 'a day old' --rule removed --reason TICKET. Ask #platform."#);
    package.advise("MAL-1", None, "1.0.0");
    assert_snapshot!(package.refusal("1.0.0").expect("malware"), @r#"cannot download @acme/pad 1.0.0: rule "malware" refuses it. MAL-1 reports it as malware. Ask #platform."#);
}

#[test]
fn an_exception_frees_exactly_its_version_in_any_spelling() {
    let mut package = Package::new(&[("1.0.0beta", 3), ("1.0.0", 2), ("1.0.1", 1)]);
    package.allow("1.0.0beta", "a day old");
    assert_eq!(package.refused(), ["1.0.0", "1.0.1"]);
    package.allow("1.0.1", "a day old");
    assert_eq!(package.refused(), ["1.0.0"]);
    assert_eq!(package.standing("1.0.1", 23).0, Availability::Free);
    package.advise("MAL-1", None, "1.0.1");
    let upstream = UpstreamName::parse("npm").expect("a name");
    package.add_rule("all", Effect::Allow, &[Condition::Upstream(upstream)]);
    assert_eq!(package.refused(), ["1.0.1"]);
}

#[test]
fn a_fix_is_never_too_young() {
    let mut package = Package::new(&[("1.0.0", 50), ("1.0.1", 2), ("1.0.2", 1)]);
    package.advise("A-1", Some(Severity::High), "!1.0.1");
    assert_eq!(package.refused(), ["1.0.2"]);
    assert_eq!(package.standing("1.0.1", 0).0, Availability::Free);
}

#[test]
fn each_condition_matches_its_versions() {
    let refused = |conditions: &[Condition]| {
        let mut package =
            Package::new(&[("0.9.0", 60), ("1.0.0", 90), ("1.1.0", 80), ("1.2.0", 70)]);
        package.versions.versions[0].license = None;
        package.versions.versions[1].has_install_scripts = true;
        package.versions.versions[2].has_attestation = true;
        package.advise("A-1", Some(Severity::Moderate), "!1.1.0");
        package.advise("A-2", Some(Severity::Critical), "1.2.0");
        package.add_rule("a", Effect::Deny, conditions);
        package.refused().join(" ")
    };
    let late = Condition::Version(Requirement::parse(">=1.1").expect("a requirement"));
    let advisory = |id: &str| Condition::Advisory(AdvisoryPattern::Id(id.to_owned()));
    let high = || Condition::Severity(Severity::High);
    let new_package = |hours| Condition::NewPackage(hours * HOUR_MS);
    for (conditions, expected) in [
        (vec![named("npm:@acme/*"), late], "1.1.0 1.2.0"),
        (vec![new_package(91)], "0.9.0 1.0.0 1.1.0 1.2.0"),
        (vec![new_package(90)], ""),
        (vec![Condition::InstallScripts], "1.0.0"),
        (vec![Condition::ProvenanceDropped], "0.9.0 1.2.0"),
        (vec![only("MIT")], "0.9.0"),
        (vec![high()], "1.2.0"),
        (vec![Condition::Severity(Severity::Moderate)], "0.9.0 1.0.0 1.2.0"),
        (vec![advisory("CVE-A-1")], "0.9.0 1.0.0"),
        (vec![advisory("A-1"), high()], ""),
    ] {
        assert_eq!(refused(&conditions), expected, "{conditions:?}");
    }
}

#[test]
fn a_vulnerability_without_a_rating_counts_as_high() {
    let mut package = Package::new(&[("1.0.0", 50)]);
    package.advise("A-1", Some(Severity::Low), "*");
    package.verdicts.advisories[0].severity = None;
    for (least, refused) in [(Severity::High, 1), (Severity::Critical, 0)] {
        let rule = package.add_rule("a", Effect::Deny, &[]);
        rule.conditions = vec![Condition::Severity(least)];
        assert_eq!(package.refused().len(), refused, "{least}");
    }
}

#[test]
fn a_name_that_was_registered_again_is_new() {
    let mut package = Package::new(&[("1.0.0", 900), ("2.0.0", 50)]);
    package.add_rule("a", Effect::Deny, &[Condition::NewPackage(100 * HOUR_MS)]);
    assert!(package.refused().is_empty());
    package.verdicts.recorded.removed.insert("1.0.0".to_owned());
    assert_eq!(package.refused(), ["1.0.0", "2.0.0"]);
    // The first document that the mirror reads can have the old `created`, too.
    package.versions.versions.remove(0);
    assert_eq!(package.refused(), ["2.0.0"]);
}

#[test]
fn an_accepted_vulnerability_does_not_count_for_its_severity() {
    let mut package = Package::new(&[("1.0.0", 50)]);
    package.add_rule("severe", Effect::Deny, &[Condition::Severity(Severity::High)]);
    package.advise("A-1", Some(Severity::High), "*");
    package.advise("A-2", Some(Severity::Low), "*");
    package.allow("1.0.0", "CVE-A-1");
    assert_eq!(package.refusal("1.0.0"), None);
    package.advise("A-3", Some(Severity::High), "*");
    assert_eq!(package.refused(), ["1.0.0"]);
}

#[test]
fn a_version_in_use_needs_its_document_only_for_some_rules() {
    let mut package = Package::new(&[("1.0.0", 50)]);
    assert!(package.verdicts.needs_versions("1.0.0"));
    package.download("1.0.0");
    package.add_rule("a", Effect::Deny, &[only("ISC")]);
    assert!(!package.verdicts.needs_versions("1.0.0"));
    let judged = package.verdicts.at(None, NOW_MS).explain("1.0.0");
    assert_eq!(judged.refused_by, ["a"]);
    package.add_rule("b", Effect::Deny, &[Condition::InstallScripts]);
    assert!(package.verdicts.needs_versions("1.0.0"));
}

#[test]
fn the_lower_versions_of_a_list_share_one_text() {
    let ages = ["1.0.0", "1.0.1", "1.0.2", "1.0.3", "1.0.4", "1.0.5", "1.0.6"].map(|it| (it, 1));
    let package = Package::new(&ages);
    let has = |version: &str, part: &str| matches!(package.standing(version, 0).0, Availability::Restricted(text) if text.contains(part));
    assert!(has("1.0.2", "npm/@acme/pad@1.0.2 "));
    assert!(has("1.0.1", "npm/@acme/pad@VERSION "));
    assert_eq!(package.standing("1.0.1", 0), package.standing("1.0.0", 0));
}

#[test]
fn the_attestation_of_a_prerelease_says_nothing_about_releases() {
    let mut package = Package::new(&[("1.0.0-rc.1", 90), ("1.0.0-rc.2", 80), ("1.0.0", 70)]);
    package.versions.versions[0].has_attestation = true;
    package.add_rule("a", Effect::Deny, &[Condition::ProvenanceDropped]);
    assert_eq!(package.refused(), ["1.0.0-rc.2"]);
}

#[test]
fn a_report_names_a_rule_only_if_that_newly_denies_the_version() {
    let mut package = Package::new(&[("1.0.0", 50), ("1.0.1", 50)]);
    package.download("1.0.0");
    package.verdicts.recorded.removed.insert("1.0.0".to_owned());
    let low = [Condition::Severity(Severity::Low)];
    package.add_rule("flawed", Effect::Hide, &low);
    for (id, severity, rule) in [
        ("A-1", Some(Severity::High), None),
        ("MAL-1", None, Some("malware")),
        ("MAL-2", None, None),
    ] {
        package.advise(id, severity, "*");
        let verdicts = &mut package.verdicts;
        assert_eq!(verdicts.unreported(), ["1.0.0"]);
        let reported = verdicts.at(None, NOW_MS).report("1.0.0");
        assert_eq!(reported.rule.as_deref(), rule, "{id}");
        let known = &mut verdicts.recorded.reported;
        known.insert(reported.version, reported.advisories);
        assert!(verdicts.unreported().is_empty());
    }
}
