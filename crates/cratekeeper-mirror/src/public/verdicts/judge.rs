//! Collects the facts about the versions and files of a public package, and asks the policy about them.

use std::collections::BTreeMap;

use cratekeeper_domain::format::prerelease::is_preview;
use cratekeeper_domain::limits::RELEASE_SPREAD_MS;
use cratekeeper_domain::{
    Effect, FetchedFile, Format, MirroredFacts, PolicyVerdict, PublicFacts, PublicPolicy,
    ReportedVersion,
};
use cratekeeper_formats::public::{Availability, ListedFile, PublicVersion, PublicVersions};

use super::platforms::Platforms;
use super::texts::{self, Refusal};
use super::{ExplainedVerdict, PublicVerdicts, note_watched};
use crate::failure::MirrorFailure;
use crate::measures::Measures;

/// What all verdicts of one call share.
pub struct Judge<'a> {
    verdicts: &'a PublicVerdicts,
    pub(super) policy: PublicPolicy<'a>,
    versions: Option<&'a PublicVersions>,
    uses: BTreeMap<&'a str, Use<'a>>,
    platforms: Platforms<'a>,
    /// Time of the first version that the upstream still has. So a name that someone has registered again is new.
    created_ms: Option<u64>,
    /// Time of the first attestation.
    attested_ms: Option<u64>,
    /// The same without prereleases. They often have a pipeline of their own, so they say nothing about releases.
    attested_release_ms: Option<u64>,
    now_ms: u64,
}

/// What the history knows about a version in use.
struct Use<'a> {
    first_ms: u64,
    /// That of the first file which names one.
    license: &'a str,
}

/// A version, or one of its files.
#[derive(Clone, Copy)]
pub(super) struct Subject<'a> {
    pub(super) facts: MirroredFacts<'a, str>,
    /// Only for a file whose facts differ from those of its version.
    file: Option<&'a str>,
}

impl<'a> Judge<'a> {
    pub(super) fn new(
        verdicts: &'a PublicVerdicts,
        versions: Option<&'a PublicVersions>,
        now_ms: u64,
    ) -> Judge<'a> {
        let (id, recorded) = (&verdicts.id, &verdicts.recorded);
        let listed = versions.into_iter().flat_map(|it| &it.versions);
        let remaining = listed.clone().filter(|it| !recorded.removed.contains(&it.version));
        let first_ms = remaining.map(|it| it.published_ms).min().flatten();
        let attested = listed.filter(|version| version.has_attestation);
        let releases = attested.clone().filter(|it| !is_preview(id.format(), &it.version));
        let mut uses = BTreeMap::new();
        for file in recorded.files.values() {
            let (first_ms, license) = (file.first_used_ms, file.license.as_str());
            let known = uses.entry(file.version.as_str()).or_insert(Use { first_ms, license });
            known.first_ms = known.first_ms.min(first_ms);
            if known.license.is_empty() {
                known.license = license;
            }
        }
        let policy = verdicts.policy.about_public(id, &verdicts.advisories);
        let exempt = verdicts.relations.parts_of_fixes.iter();
        Judge {
            verdicts,
            policy: policy.with_parts_of_fixes(exempt.map(String::as_str)),
            versions,
            uses,
            platforms: Platforms::new(id.format(), versions, recorded),
            created_ms: first_ms.or(versions.and_then(|it| it.created_ms)),
            attested_ms: attested.map(first_attestation_ms).min(),
            attested_release_ms: releases.map(first_attestation_ms).min(),
            now_ms,
        }
    }

    /// Returns whether the verdict on a version depends on its license, which only its files reveal.
    pub fn needs_license(&self, version: &'a str) -> bool {
        let subject = self.version_named(version);
        let may_be_hidden = || {
            subject.facts.license.is_none()
                && self.refusal(&subject).is_none()
                && self.hiding(subject, "").is_some()
        };
        self.policy.needs_license(&subject.facts, self.now_ms) || may_be_hidden()
    }

    /// Returns the failure for a new file whose version is hidden, now that its content is known.
    pub(in crate::public) fn hidden_content(&self, file: &'a FetchedFile) -> Option<MirrorFailure> {
        let refusal = self.hiding(self.file_named(&file.version, &file.name), &file.license)?;
        Some(MirrorFailure::by_policy(refusal.of_download()?, refusal.refused_version()))
    }

    /// Returns the refusal by a `hide` rule that an unused version gets if it has this license.
    fn hiding(&self, mut subject: Subject<'a>, license: &'a str) -> Option<Refusal<'a>> {
        subject.facts.license = Some(license);
        self.refusal(&subject).filter(|it| it.is_hidden && !it.in_use)
    }

    /// Returns whether a version in use is denied only because none of its files names a license.
    pub fn lacks_only_license(&self, version: &'a str) -> bool {
        let mut facts = self.version_named(version).facts;
        let license = facts.license.take();
        license.is_some_and(str::is_empty)
            && self.policy.needs_license(&facts, self.now_ms)
            && !matches!(self.policy.verdict(&facts, self.now_ms), PolicyVerdict::Denied { .. })
    }

    /// Fails if a rule refuses a file.
    pub fn check_file(
        &self,
        version: &'a str,
        file: &str,
        measures: &Measures,
    ) -> Result<(), MirrorFailure> {
        let subject = self.file_named(version, file);
        if let Some(refusal) = self.refusal(&subject)
            && let Some(message) = refusal.of_download()
        {
            return Err(MirrorFailure::by_policy(message, refusal.refused_version()));
        }
        note_watched(&self.verdicts.id, &self.policy, &subject.facts, measures, self.now_ms);
        Ok(())
    }

    /// Explains the verdict on a version, which need not be in the document.
    pub fn explain(&self, version: &'a str) -> ExplainedVerdict {
        self.explanation(&self.version_named(version))
    }

    /// Explains the verdict on one file of a version.
    pub fn explain_file(&self, version: &'a str, file: &str) -> ExplainedVerdict {
        self.explanation(&self.file_named(version, file))
    }

    /// Returns what rules know about one file of a version.
    pub fn file_facts(&self, version: &'a str, file: &str) -> MirroredFacts<'a, str> {
        self.file_named(version, file).facts
    }

    /// Returns what the history must learn about a version from [`PublicVerdicts::unreported`].
    pub(in crate::public) fn report(&self, version: &'a str) -> ReportedVersion {
        let facts = self.version_named(version).facts;
        let PublicVerdicts { id, policy, recorded, advisories, .. } = self.verdicts;
        let earlier = advisories.iter().filter(|it| recorded.has_report(version, &it.id));
        let before = policy.about_public(id, earlier).refused_by(&facts, self.now_ms);
        let denies = |name: &String| policy.rule(name).is_some_and(|it| it.effect == Effect::Deny);
        let mut refusing = self.policy.refused_by(&facts, self.now_ms).into_iter();
        ReportedVersion {
            package: id.clone(),
            version: version.to_owned(),
            advisories: self.policy.advisories(version).map(str::to_owned).collect(),
            rule: refusing.find(|name| denies(name) && !before.contains(name)),
        }
    }

    pub(super) fn version_named(&self, version: &'a str) -> Subject<'a> {
        self.version(version, self.versions.and_then(|it| it.get(version)))
    }

    pub(super) fn version(
        &self,
        version: &'a str,
        listed: Option<&'a PublicVersion>,
    ) -> Subject<'a> {
        let published_ms = listed.and_then(|it| it.published_ms);
        // Only lists of npm have all licenses. Others are unknown until a download.
        let is_complete = self.verdicts.id.format() == Format::Npm;
        let declared = listed.and_then(|it| it.license.as_deref().or(is_complete.then_some("")));
        let facts = MirroredFacts {
            version,
            published_ms,
            removed: self.verdicts.recorded.removed.contains(version),
            license: self.uses.get(version).map(|it| it.license).or(declared),
            public: PublicFacts {
                created_ms: self.created_ms,
                has_install_scripts: listed.is_some_and(|it| it.has_install_scripts),
                has_dropped_provenance: listed.is_some_and(|it| !it.has_attestation)
                    && self.follows_attestation(version, published_ms),
                is_late_file: self.platforms.is_late(version, published_ms),
            },
        };
        Subject { facts, file: None }
    }

    pub(super) fn file_named(&self, version: &'a str, name: &str) -> Subject<'a> {
        self.file(version, self.versions.and_then(|it| it.get(version)), name)
    }

    pub(super) fn file(
        &self,
        version: &'a str,
        listed: Option<&'a PublicVersion>,
        name: &str,
    ) -> Subject<'a> {
        let subject = self.version(version, listed);
        let files = listed.map(|it| self.different_files(&subject, it));
        let found = files.into_iter().flatten().find(|(other, _)| *other == name);
        found.map_or(subject, |(_, file)| file)
    }

    /// Returns the files that were added later, or deleted. All others share the verdict of their version, so a release becomes available with
    /// all its wheels.
    pub(super) fn different_files(
        &self,
        version: &Subject<'a>,
        listed: &'a PublicVersion,
    ) -> Vec<(&'a str, Subject<'a>)> {
        let first_ms = listed.files.iter().map(|it| it.published_ms).min().flatten();
        let different = listed.files.iter().filter_map(|file| {
            let mut facts = version.facts;
            facts.removed |= file.is_gone;
            if self.is_late(file, facts.version, first_ms) {
                facts.published_ms = file.published_ms;
                facts.public.is_late_file = true;
                facts.public.has_dropped_provenance = !file.has_attestation
                    && self.follows_attestation(facts.version, file.published_ms);
            }
            let name = file.name.as_str();
            (file.is_gone || facts.public.is_late_file)
                .then_some((name, Subject { facts, file: Some(name) }))
        });
        different.collect()
    }

    /// The first use also counts, because the earlier files can be missing: an attacker may have deleted them before a restore.
    fn is_late(&self, file: &ListedFile, version: &str, first_file_ms: Option<u64>) -> bool {
        let is_after = |earlier_ms: u64| {
            file.published_ms > Some(earlier_ms.saturating_add(RELEASE_SPREAD_MS))
        };
        let follows_use = self.uses.get(version).is_some_and(|it| is_after(it.first_ms));
        is_after(first_file_ms.unwrap_or(0)) || (follows_use && !self.is_recorded(&file.name))
    }

    fn is_recorded(&self, file: &str) -> bool {
        self.verdicts.recorded.files.contains_key(file)
    }

    fn follows_attestation(&self, version: &str, published_ms: Option<u64>) -> bool {
        let attested_ms = if is_preview(self.verdicts.id.format(), version) {
            self.attested_ms
        } else {
            self.attested_release_ms
        };
        attested_ms.is_some() && attested_ms < published_ms
    }

    /// A version in use includes the files for other platforms, but not one that a rule holds back for itself.
    fn is_in_use(&self, subject: &Subject<'a>) -> bool {
        let is_held = || self.policy.holding(&subject.facts, self.now_ms).is_some();
        let version = subject.facts.version;
        if self.uses.contains_key(version) {
            subject.file.is_none_or(|it| self.is_recorded(it)) || !is_held()
        } else {
            self.platforms.is_used(version) && !is_held()
        }
    }

    /// Returns `None` if the version or file is free.
    pub(super) fn refusal(&self, subject: &Subject<'a>) -> Option<Refusal<'a>> {
        let facts = &subject.facts;
        let (rule, until_ms, is_hidden) = match self.policy.verdict(facts, self.now_ms) {
            PolicyVerdict::Free => return None,
            PolicyVerdict::Hidden { rule, until_ms } => {
                match self.policy.holding(facts, self.now_ms) {
                    Some((holding, end_ms)) => (holding.name.clone(), end_ms, true),
                    None => (rule, until_ms, true),
                }
            }
            PolicyVerdict::Denied { rule, until_ms } => (rule, until_ms, false),
        };
        Some(Refusal {
            id: &self.verdicts.id,
            version: facts.version,
            file: subject.file,
            is_late: facts.public.is_late_file,
            rule,
            until_ms,
            is_hidden,
            in_use: self.is_in_use(subject),
            refused_by: self.policy.refused_by(facts, self.now_ms),
            malware_report: self.policy.malware_report(facts.version),
            contact: &self.verdicts.policy.contact,
            registry_url: self.verdicts.registry_url.as_deref(),
        })
    }

    /// Returns how a list shows a version. Unless `is_exact`, a refusal has the text that all versions share.
    pub(super) fn standing(&self, version: &Subject<'a>, is_exact: bool) -> Availability {
        match self.refusal(version) {
            Some(refusal) if refusal.spares_file() => Availability::Deprecated(refusal.warning()),
            Some(refusal) if is_exact => Availability::Restricted(refusal.reason()),
            Some(refusal) => Availability::Restricted(refusal.shared_reason()),
            None => self.standing_of_free(&version.facts),
        }
    }

    fn standing_of_free(&self, facts: &MirroredFacts<'a, str>) -> Availability {
        if let Some(names) = self.verdicts.relations.refused_parts.get(facts.version) {
            let warning = texts::refused_parts(&self.verdicts.id, facts.version, names);
            return Availability::Deprecated(warning);
        }
        match self.policy.young_parts(facts, self.now_ms) {
            Some((rule, until_ms)) => Availability::Early(texts::young_parts(&rule.name, until_ms)),
            None => Availability::Free,
        }
    }

    fn explanation(&self, subject: &Subject<'a>) -> ExplainedVerdict {
        let (policy, facts) = (&self.policy, &subject.facts);
        let refusal = self.refusal(subject);
        let matching = policy.matching(facts, self.now_ms);
        ExplainedVerdict {
            verdict: policy.verdict(facts, self.now_ms),
            in_use: self.is_in_use(subject),
            allow_command: refusal.as_ref().and_then(Refusal::allow_command),
            refused_by: refusal.map_or_else(Vec::new, |it| it.refused_by),
            matching_rules: matching.map(|rule| rule.name.clone()).collect(),
            advisories: policy.advisories(facts.version).map(str::to_owned).collect(),
            malicious: policy.is_malicious(facts.version),
            published_ms: facts.published_ms,
            license: facts.license.map(str::to_owned),
        }
    }
}

/// A new wheel with an attestation says nothing about the versions that are older than that wheel.
fn first_attestation_ms(version: &PublicVersion) -> u64 {
    let attested = version.files.iter().filter(|file| file.has_attestation);
    let first_ms = attested.filter_map(|file| file.published_ms).min();
    first_ms.or(version.published_ms).unwrap_or(0)
}
