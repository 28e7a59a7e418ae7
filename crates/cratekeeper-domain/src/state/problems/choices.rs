//! What builds can select for a dependency: the versions of a crate, each with the reason why new builds should not or cannot use it.

use semver::VersionReq;

use super::{Fault, Problem};
use crate::checksum::Checksum;
use crate::krate::requirement::first_match;
use crate::krate::{Dependency, Version};
use crate::mirror::{AdvisoryVersion, CratePolicy, MirroredFacts, PolicyVerdict, PublicAdvisory};
use crate::name::UpstreamCrateId;
use crate::state::mirror::policy::Policy;
use crate::state::mirror::upstream::UpstreamCrate;

/// Estimated size of a fault with its texts.
const FAULT_BYTES: usize = 150;

/// The versions of a crate of this registry, or of a mirrored one.
#[derive(Debug, Clone, Default)]
pub struct Choices {
    /// In ascending order.
    versions: Vec<Choice>,
    /// First versions without a vulnerability, as the advisories name them.
    fixes: Vec<Version>,
    /// Fixes such as `>0.7.19`. They are advice, but do not show that a version exists.
    bounds: Vec<AdvisoryVersion>,
    /// True if there can be newer versions than the recorded ones.
    is_mirrored: bool,
    /// Vulnerabilities of a mirrored crate that no build has needed yet. Its versions are unknown.
    unrecorded: Vec<PublicAdvisory>,
}

#[derive(Debug, Clone)]
struct Choice {
    version: Version,
    /// In a box, because most versions have none.
    fault: Option<Box<Fault>>,
    is_withdrawn: bool,
}

/// A version of an own crate.
#[derive(Debug, Clone)]
pub struct OwnVersion {
    pub version: Version,
    pub checksum: Checksum,
    /// Yanked or removed.
    pub withdrawn: bool,
}

/// The part of the policy that concerns a mirrored crate.
struct Judge<'a> {
    policy: CratePolicy<'a>,
    now_ms: u64,
    has_vulnerabilities: bool,
}

impl Choices {
    /// `recorded` is `None` if no build has needed the mirrored crate yet.
    pub fn of_mirrored(
        krate: &UpstreamCrateId,
        recorded: Option<&UpstreamCrate>,
        is_on_crates_io: bool,
        policy: &Policy,
        now_ms: u64,
    ) -> Choices {
        let judge = Judge::new(krate, is_on_crates_io, policy, now_ms);
        let mut versions = Vec::with_capacity(recorded.map_or(0, |it| it.versions.len()));
        // Only a download shows the license. Until then, a version has that of the next one, because builds download the newest.
        let mut license = None;
        for known in recorded.iter().flat_map(|it| it.versions.values().rev()) {
            license = known.license.as_deref().or(license);
            let facts = MirroredFacts { license, ..known.facts() };
            versions.push(judge.choice(&facts, known.line.yanked));
        }
        versions.reverse();

        // Exceptions for single versions do not matter if no build has needed one.
        let open = judge.open(&MirroredFacts::unknown(&Version::FIRST)).into_iter();
        let unrecorded = open.filter(|_| recorded.is_none()).cloned().collect();
        Choices {
            versions,
            fixes: judge.fixes(),
            bounds: judge.bounds(),
            is_mirrored: true,
            unrecorded,
        }
    }

    /// `public` is the crate with the same name on crates.io. Its advisories are about the own versions that are copies.
    pub fn of_own(
        versions: impl IntoIterator<Item = OwnVersion>,
        public: Option<(&UpstreamCrateId, &UpstreamCrate)>,
        policy: &Policy,
        now_ms: u64,
    ) -> Choices {
        let judge =
            public.map(|(krate, recorded)| (Judge::new(krate, true, policy, now_ms), recorded));
        let copied_fault = |own: &OwnVersion| {
            let (judge, recorded) = judge.as_ref()?;
            let original = recorded.versions.get(&own.version)?;
            let is_copy = original.line.checksum == own.checksum;
            is_copy.then(|| judge.vulnerable(&original.facts()))?
        };
        let choice = |own: OwnVersion| Choice {
            fault: copied_fault(&own).or(own.withdrawn.then_some(Fault::Withdrawn)).map(Box::new),
            version: own.version,
            is_withdrawn: own.withdrawn,
        };
        let mut versions: Vec<Choice> = versions.into_iter().map(choice).collect();
        versions.sort_by(|one, other| one.version.cmp(&other.version));
        let (fixes, bounds) =
            judge.map(|(judge, _)| (judge.fixes(), judge.bounds())).unwrap_or_default();
        Choices { versions, fixes, bounds, ..Choices::default() }
    }

    /// Returns the problem of a dependency if no version that matches is without a fault. Other versions do not matter, because new builds
    /// can avoid them.
    pub fn problem_of(&self, dependency: &Dependency) -> Option<Problem> {
        let requirement = VersionReq::parse(&dependency.req).ok()?;
        let matches = |version: &Version| requirement.matches(version.semver());
        let mut matching: Vec<&Choice> =
            self.versions.iter().filter(|it| matches(&it.version)).collect();
        // If these are affected, and no fix matches, all versions are affected.
        let samples = self.samples(&requirement);
        matching.extend(&samples);
        let mut fixes = self.fixes.iter().filter(|_| self.is_mirrored);
        if fixes.any(|fix| matches(fix) && !self.has(fix))
            || matching.iter().any(|choice| choice.fault.is_none())
        {
            return None;
        }
        let last = matching.last()?;
        // Yanked versions explain nothing if there are others.
        let mut newest_first = matching.iter().rev();
        let available = newest_first.find(|it| !it.is_withdrawn);
        let fault = available.unwrap_or(last).fault.as_deref()?;
        Some(Problem {
            fixed_in: self.first_good_after(&last.version),
            ..Problem::new(Some(dependency), fault.clone())
        })
    }

    /// Returns the version that new builds get for a dependency.
    pub fn newest_for(&self, dependency: &Dependency) -> Option<&Version> {
        let requirement = VersionReq::parse(&dependency.req).ok()?;
        let good = self.versions.iter().filter(|it| it.fault.is_none());
        let mut newest_first = good.map(|choice| &choice.version).rev();
        newest_first.find(|version| requirement.matches(version.semver()))
    }

    /// Returns the versions among which new builds choose for a dependency, the newest first. If all are withdrawn, returns the newest of
    /// those. If none is known, samples stand for them.
    pub fn matching(&self, dependency: &Dependency) -> Vec<Version> {
        let Ok(requirement) = VersionReq::parse(&dependency.req) else { return Vec::new() };
        let matches = |version: &Version| requirement.matches(version.semver());
        let known = self.versions.iter().rev().filter(|it| matches(&it.version));
        let Some(newest) = known.clone().next() else { return sample_versions(&requirement) };

        let available = known.filter(|it| !it.is_withdrawn).map(|it| &it.version);
        let fixes = self.fixes.iter().filter(|it| matches(it) && !self.has(it));
        let choices = Vec::from_iter(available.chain(fixes).cloned());
        if choices.is_empty() { vec![newest.version.clone()] } else { choices }
    }

    /// Returns the problem of one version, unless it is only yanked or removed.
    pub fn problem_in(&self, version: &Version) -> Option<Problem> {
        let choice = self.versions.iter().find(|it| it.version == *version)?;
        let fault = choice.fault.as_deref()?;
        (*fault != Fault::Withdrawn).then(|| Problem {
            fixed_in: self.first_good_after(version),
            ..Problem::new(None, fault.clone())
        })
    }

    /// Returns the size in memory, roughly.
    pub fn bytes(&self) -> usize {
        let faults = self.versions.iter().filter(|it| it.fault.is_some());
        self.versions.len() * size_of::<Choice>() + faults.count() * FAULT_BYTES
    }

    fn has(&self, version: &Version) -> bool {
        self.versions.iter().any(|it| it.version == *version)
    }

    /// Returns several matches if the versions are unknown, because a range of OSV can end without a fix.
    fn samples(&self, requirement: &VersionReq) -> Vec<Choice> {
        if self.unrecorded.is_empty() {
            return Vec::new();
        }
        sample_versions(requirement).into_iter().map(|it| self.unrecorded_choice(it)).collect()
    }

    fn unrecorded_choice(&self, version: Version) -> Choice {
        let affecting = self.unrecorded.iter().filter(|it| it.affects(&version.to_string()));
        let fault = reported(&affecting.collect::<Vec<_>>()).map(Box::new);
        Choice { version, fault, is_withdrawn: false }
    }

    fn first_good_after(&self, version: &Version) -> Option<String> {
        let good =
            self.versions.iter().filter(|it| it.fault.is_none()).map(|choice| &choice.version);
        let unknown = self.fixes.iter().filter(|fix| !self.has(fix));
        let later = good.chain(unknown).filter(|it| version < it && it.semver().pre.is_empty());
        let bounds = self.bounds.iter().filter(|it| AdvisoryVersion::of_crate(version) < **it);
        later.min().map(ToString::to_string).or_else(|| bounds.min().map(ToString::to_string))
    }
}

impl<'a> Judge<'a> {
    /// Advisories are about crates.io, and not about crates of other registries with the same names.
    fn new(
        krate: &UpstreamCrateId,
        is_on_crates_io: bool,
        policy: &'a Policy,
        now_ms: u64,
    ) -> Judge<'a> {
        let policy = policy.about(krate);
        let mut advisories = policy.advisories.iter();
        Judge {
            has_vulnerabilities: is_on_crates_io
                && advisories.any(|advisory| !advisory.is_unimportant),
            policy,
            now_ms,
        }
    }

    fn choice(&self, facts: &MirroredFacts<'_>, yanked: bool) -> Choice {
        // New builds can soon use a version that is too young today.
        let facts = MirroredFacts { published_ms: None, ..*facts };
        let refusing = match self.policy.verdict(&facts, self.now_ms) {
            PolicyVerdict::Free => None,
            PolicyVerdict::Hidden { rule, .. } | PolicyVerdict::Denied { rule, .. } => Some(rule),
        };

        // A yank is the usual fate of a version with an advisory, and lock files still select it.
        let is_withdrawn = yanked || (facts.removed && refusing.is_some());
        let fault = (self.vulnerable(&facts).or(is_withdrawn.then_some(Fault::Withdrawn)))
            .or_else(|| Some(self.refused(refusing?, &facts)));
        Choice { version: facts.version.clone(), fault: fault.map(Box::new), is_withdrawn }
    }

    fn vulnerable(&self, facts: &MirroredFacts<'_>) -> Option<Fault> {
        let mut open = self.open(facts);
        open.retain(|advisory| advisory.affects(&facts.version.to_string()));
        reported(&open)
    }

    fn open(&self, facts: &MirroredFacts<'_>) -> Vec<&'a PublicAdvisory> {
        if self.has_vulnerabilities {
            self.policy.open_vulnerabilities(facts, self.now_ms)
        } else {
            Vec::new()
        }
    }

    fn refused(&self, rule: String, facts: &MirroredFacts<'_>) -> Fault {
        let mut rules = self.policy.rules.iter();
        match facts.license {
            Some(license) if rules.any(|it| it.name == rule && it.is_about_licenses()) => {
                Fault::License { license: license.to_owned(), rule }
            }
            _ => Fault::Refused { rule },
        }
    }

    fn bounds(&self) -> Vec<AdvisoryVersion> {
        let open = self.open(&MirroredFacts::unknown(&Version::FIRST));
        let bounds = open
            .iter()
            .flat_map(|it| it.fixes())
            .filter(|fix| Version::parse(&fix.to_string()).is_err());
        bounds.filter(|bound| !open.iter().any(|it| it.includes(bound))).collect()
    }

    /// Returns the first versions after each vulnerability that have no other fault.
    fn fixes(&self) -> Vec<Version> {
        let open = self.open(&MirroredFacts::unknown(&Version::FIRST)).into_iter();
        let named = open.flat_map(PublicAdvisory::fixes);
        let mut fixes = Vec::from_iter(named.filter_map(|it| Version::parse(&it.to_string()).ok()));
        // Versions before a vulnerability do not fix it.
        fixes.retain(|it| {
            *it != Version::FIRST && self.choice(&MirroredFacts::unknown(it), false).fault.is_none()
        });
        fixes.sort();
        fixes.dedup();
        fixes
    }
}

/// Returns the first version that matches, and some later ones.
fn sample_versions(requirement: &VersionReq) -> Vec<Version> {
    let first = first_match(requirement);
    let semver::Version { major, minor, patch, .. } = *first.semver();
    let high = u64::from(u32::MAX);
    let later = [
        (major, minor, patch.saturating_add(1)),
        (major, minor, high),
        (major, high, 0),
        (high, 0, 0),
    ];
    let parsed = later.iter().flat_map(|it| Version::parse(&format!("{}.{}.{}", it.0, it.1, it.2)));
    let matching = parsed.filter(|version| requirement.matches(version.semver()));
    [first].into_iter().chain(matching).collect()
}

/// Returns the fault of a version that these advisories affect.
fn reported(advisories: &[&PublicAdvisory]) -> Option<Fault> {
    let ids: Vec<String> = advisories.iter().map(|it| it.id.clone()).collect();
    if advisories.iter().any(|it| it.is_malware()) {
        return Some(Fault::Malware(ids));
    }
    (!ids.is_empty()).then_some(Fault::Vulnerable(ids))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::limits::DAY_MS;
    use crate::test_registry::{crate_condition, dependency, krate, rule, version};
    use crate::{
        Advisory, AdvisoryKind, AdvisoryPattern, Condition, Effect, FirstSeen, PackedLines,
        Requirement, Rule, UpstreamEvent, parse_upstream_file,
    };

    const NOW_MS: u64 = 100 * DAY_MS;

    /// A crate with these versions. A version can end with `!` if it is yanked, and with a license after a space.
    fn recorded(versions: &[&str]) -> UpstreamCrate {
        let (mut file, mut seen) = (String::new(), Vec::new());
        for text in versions {
            let (number, license) = text.split_once(' ').unwrap_or((text, ""));
            let (number, yanked) = match number.strip_suffix('!') {
                Some(number) => (number, true),
                None => (number, false),
            };
            let cksum = Checksum::of(number.as_bytes());
            file.push_str(&format!(
                "{{\"name\":\"engine\",\"vers\":\"{number}\",\"cksum\":\"{cksum}\",\"yanked\":{yanked}}}\n"
            ));
            seen.push(FirstSeen {
                version: version(number),
                published_ms: Some(NOW_MS),
                yanked_ms: None,
                license: (!license.is_empty()).then(|| license.to_owned()),
            });
        }
        let lines = parse_upstream_file(file.as_bytes(), "engine").unwrap();
        let read = UpstreamEvent::IndexRead {
            lines: PackedLines::pack(&lines).unwrap(),
            all: true,
            gone: Vec::new(),
            etag: None,
            seen,
        };
        let mut krate = None;
        UpstreamCrate::fold(&mut krate, &read);
        krate.unwrap()
    }

    fn advisory(id: &str, kind: AdvisoryKind, patched: &[&str], unaffected: &[&str]) -> Advisory {
        let parse = |texts: &[&str]| {
            let texts = texts.iter().map(|text| Requirement::parse(text).unwrap());
            texts.collect()
        };
        Advisory {
            id: id.to_owned(),
            package: krate("engine").canonical(),
            kind,
            patched: parse(patched),
            unaffected: parse(unaffected),
            severity: None,
            reported_s: 0,
            aliases: Vec::new(),
        }
    }

    /// All versions from 0.3.0 on are vulnerable, up to 0.4.2.
    fn policy(rules: &[Rule]) -> Policy {
        let bad = advisory("A-1", AdvisoryKind::Vulnerable, &[">= 0.4.2"], &["< 0.3"]);
        let old = advisory("A-2", AdvisoryKind::Unmaintained, &[], &[]);
        let mut policy = Policy::default();
        for advisory in [bad, old] {
            policy.advisories.record(&[advisory], &[]);
        }
        for rule in rules {
            policy.rules.insert(rule.name.clone(), rule.clone());
        }
        policy
    }

    fn id() -> UpstreamCrateId {
        UpstreamCrateId::parse("crates-io/engine").unwrap()
    }

    fn shown(problem: Option<Problem>) -> String {
        let Some(problem) = problem else {
            return "fine".to_owned();
        };
        let fault = match problem.fault {
            Fault::Vulnerable(ids) => ids.join(" "),
            Fault::Malware(ids) => format!("malware {}", ids.join(" ")),
            Fault::Withdrawn => "withdrawn".to_owned(),
            Fault::License { license, rule } => format!("{license} by {rule}"),
            Fault::Refused { rule } => format!("refused by {rule}"),
        };
        let fixed_in = problem.fixed_in.map(|version| format!(", then {version}"));
        fault + &fixed_in.unwrap_or_default()
    }

    /// The problem of a dependency on a crate with these versions.
    fn problem(versions: &[&str], requirement: &str, policy: &Policy) -> String {
        let recorded = (!versions.is_empty()).then(|| recorded(versions));
        let choices = Choices::of_mirrored(&id(), recorded.as_ref(), true, policy, NOW_MS);
        let dependency = Dependency { req: requirement.to_owned(), ..dependency("engine") };
        shown(choices.problem_of(&dependency))
    }

    #[test]
    fn a_dependency_is_vulnerable_only_if_all_matching_versions_are() {
        let versions = ["0.2.9", "0.3.0", "0.3.1", "0.4.1", "0.4.2"];
        for (requirement, expected) in [
            ("^0.3", "A-1, then 0.4.2"),
            ("=0.4.1", "A-1, then 0.4.2"),
            ("^0.4.1", "fine"),
            ("^0.2", "fine"),
            (">=0.2, <0.4", "fine"),
            // No build has asked for the index since this version was published.
            ("^0.5", "fine"),
        ] {
            assert_eq!(problem(&versions, requirement, &policy(&[])), expected, "{requirement}");
        }
    }

    #[test]
    fn a_fix_that_no_build_has_seen_yet_counts() {
        let recorded = ["0.3.0", "0.4.1"];
        assert_eq!(problem(&recorded, "^0.4", &policy(&[])), "fine");
        assert_eq!(problem(&recorded, "^0.3", &policy(&[])), "A-1, then 0.4.2");
        // But not one that was yanked.
        let yanked = ["0.4.1", "0.4.2!", "0.5.0"];
        assert_eq!(problem(&yanked, "^0.4", &policy(&[])), "A-1, then 0.5.0");
    }

    #[test]
    fn advisories_alone_show_the_problem_of_a_crate_that_no_build_has_needed() {
        for (requirement, expected) in [
            ("^0.3", "A-1, then 0.4.2"),
            ("^0.3.7", "A-1, then 0.4.2"),
            ("^0.4", "fine"),
            ("^0.2", "fine"),
            ("*", "fine"),
        ] {
            assert_eq!(problem(&[], requirement, &policy(&[])), expected, "{requirement}");
        }
    }

    #[test]
    fn exceptions_accept_an_advisory() {
        let about = AdvisoryPattern::Kind(AdvisoryKind::Vulnerable);
        let mut watching = rule("unsafe", Effect::Deny, &[Condition::Advisory(about)]);
        watching.watch = true;
        let mut allow = rule("ok", Effect::Allow, &[crate_condition("engine")]);
        for (overrides, expected) in [
            (vec!["A-1"], "fine"),
            (vec!["unsafe"], "fine"),
            (vec![], "A-1, then 0.4.2"),
            (vec!["licenses"], "A-1, then 0.4.2"),
        ] {
            allow.overrides = overrides.iter().map(|name| (*name).to_owned()).collect();
            let mut policy = policy(&[watching.clone(), allow.clone()]);
            for recorded in [&["0.3.0"][..], &[]] {
                assert_eq!(problem(recorded, "^0.3", &policy), expected, "{overrides:?}");
            }
            // Malware must be named.
            let mut bad = policy.advisories.recorded()["A-1"].clone();
            bad.kind = AdvisoryKind::Malicious;
            policy.advisories.record(&[bad], &[]);
            let is_named = overrides == ["A-1"];
            let found = problem(&["0.3.0"], "^0.3", &policy);
            assert_eq!(found == "fine", is_named);
            assert_eq!(problem(&["0.3.0!"], "^0.3", &policy).starts_with("malware"), !is_named);
            assert_eq!(found.starts_with("malware A-1"), !is_named, "{found}");
        }
        allow.overrides = vec!["A-1".to_owned()];
        allow.until_ms = Some(NOW_MS);
        assert_eq!(problem(&["0.3.0"], "^0.3", &policy(&[allow])), "A-1, then 0.4.2");
    }

    #[test]
    fn yanked_versions_are_a_problem_only_without_another_one() {
        let policy = policy(&[]);
        let versions = ["1.0.0!", "1.1.0!", "2.0.0!", "2.0.1"];
        assert_eq!(problem(&versions, "^1", &policy), "withdrawn, then 2.0.1");
        assert_eq!(problem(&versions, "^2", &policy), "fine");
        // A yank does not end a vulnerability.
        assert_eq!(problem(&["0.3.0!"], "^0.3", &policy), "A-1, then 0.4.2");
    }

    #[test]
    fn rules_for_mirrored_crates_count_but_not_those_about_young_versions() {
        let only = |license: &str| Condition::LicenseOutside(vec![license.to_owned()]);
        let licenses = rule("licenses", Effect::Deny, &[only("MIT")]);
        // Every version is from today, which the rule `a day old` hides.
        let of = |versions: &[&str], rules: &[Rule]| problem(versions, "^1", &policy(rules));
        assert_eq!(of(&["1.0.0 MIT"], std::slice::from_ref(&licenses)), "fine");
        // The license of the first version is not known.
        let gpl = ["1.0.0", "1.1.0 GPL-3.0-only", "2.0.0 MIT"];
        assert_eq!(of(&gpl, &[licenses]), "GPL-3.0-only by licenses, then 2.0.0");
        let banned = rule("no engines", Effect::Deny, &[crate_condition("engine")]);
        assert_eq!(of(&["1.0.0 MIT"], &[banned]), "refused by no engines");
    }

    #[test]
    fn advisories_are_about_copies_from_the_public_registry_only() {
        let (id, public) = (id(), recorded(&["0.3.0", "0.3.1"]));
        let own = |number: &str, content: &str| OwnVersion {
            version: version(number),
            checksum: Checksum::of(content.as_bytes()),
            withdrawn: false,
        };
        let versions = [own("0.3.0", "0.3.0"), own("0.3.1", "a fork")];
        let policy = policy(&[]);
        let choices = Choices::of_own(versions, Some((&id, &public)), &policy, NOW_MS);
        let copy = shown(choices.problem_in(&version("0.3.0")));
        assert_eq!(copy, "A-1, then 0.3.1");
        assert_eq!(shown(choices.problem_in(&version("0.3.1"))), "fine");
        let needing = |requirement: &str| {
            let dependency = Dependency { req: requirement.to_owned(), ..dependency("engine") };
            shown(choices.problem_of(&dependency))
        };
        assert_eq!(needing("=0.3.0"), "A-1, then 0.3.1");
        assert_eq!(needing("^0.3"), "fine");
        // A fix in the public registry is none here.
        assert_eq!(needing("^0.4"), "fine");
    }

    #[test]
    fn new_builds_choose_among_available_versions_and_fixes() {
        let recorded = recorded(&["0.2.0!", "0.2.1!", "0.3.0!", "0.3.1", "0.4.1"]);
        let choices = Choices::of_mirrored(&id(), Some(&recorded), true, &policy(&[]), NOW_MS);
        for (requirement, expected) in
            [("^0.2", "0.2.1"), ("^0.3", "0.3.1"), ("^0.4", "0.4.1 0.4.2"), ("=0.5.0", "0.5.0")]
        {
            let dependency = Dependency { req: requirement.to_owned(), ..dependency("engine") };
            let found =
                Vec::from_iter(choices.matching(&dependency).iter().map(Version::to_string));
            assert_eq!(found.join(" "), expected);
        }
    }
}
