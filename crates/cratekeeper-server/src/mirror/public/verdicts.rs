//! Joins everything that decides about the versions of a public package: its document, its history, the policy and the advisories. Lists,
//! downloads, pages and explanations all ask here, so they cannot contradict each other.

mod texts;

use std::sync::Arc;

use cratekeeper_cluster::{Cluster, ReadError};
use cratekeeper_domain::{
    Effect, MirroredFacts, Policy, PublicAdvisory, PublicFacts, PublicId, PublicPackage,
    PublicPolicy, ReportedVersion, Verdict,
};
use cratekeeper_formats::npm::public::{PublicVersion, PublicVersions, Standing, Standings};

use crate::causes::with_causes;
use crate::mirror::Osv;
use crate::mirror::failure::{FailureKind, MirrorFailure};
use crate::mirror::measures::Measures;
use texts::Refusal;

/// Number of refused versions for which a list has the exact command and time. Clients print all texts at once, so the lower versions share one.
const EXACT_TEXTS_MAX: usize = 5;

pub(crate) struct PublicVerdicts {
    id: PublicId,
    pub(crate) policy: Arc<Policy>,
    pub(crate) recorded: PublicPackage,
    pub(crate) advisories: Vec<PublicAdvisory>,
}

/// The verdict on a version, with its reasons.
pub(crate) struct Judged {
    pub(crate) verdict: Verdict,
    pub(crate) in_use: bool,
    /// `None` if the version is free, or malware.
    pub(crate) allow_command: Option<String>,
    /// Names of the rules that an exception must name.
    pub(crate) refused_by: Vec<String>,
    pub(crate) matching_rules: Vec<String>,
    /// IDs of the advisories that affect the version.
    pub(crate) advisories: Vec<String>,
    pub(crate) malicious: bool,
    pub(crate) published_ms: Option<u64>,
    pub(crate) license: Option<String>,
}

/// What all verdicts of one call share.
struct Judge<'a> {
    verdicts: &'a PublicVerdicts,
    policy: PublicPolicy<'a>,
    versions: Option<&'a PublicVersions>,
    /// Time of the first version that the upstream still has. So a name that someone has registered again is new.
    created_ms: Option<u64>,
    /// Time of the first version with an attestation.
    attested_ms: Option<u64>,
    /// The same without prereleases. They often have a pipeline of their own, so they say nothing about releases.
    attested_release_ms: Option<u64>,
    now_ms: u64,
}

impl PublicVerdicts {
    /// Does not check whether the name is public, or whether the advisories are ready.
    pub(crate) fn read(
        cluster: &Cluster,
        osv: &Osv,
        id: &PublicId,
    ) -> Result<PublicVerdicts, MirrorFailure> {
        let policy = cluster.policy();
        let read = policy.and_then(|policy| PublicVerdicts::under(policy, cluster, osv, id));
        read.map_err(|error| MirrorFailure::here(&with_causes(&error), id.name(), id.upstream()))
    }

    /// Like [`PublicVerdicts::read`], for a policy that need not be in force.
    pub(super) fn under(
        policy: Arc<Policy>,
        cluster: &Cluster,
        osv: &Osv,
        id: &PublicId,
    ) -> Result<PublicVerdicts, ReadError> {
        Ok(PublicVerdicts {
            id: id.clone(),
            policy,
            recorded: cluster.public_package(id)?.package,
            advisories: osv.about(id),
        })
    }

    /// Returns how a list shows the versions that are not free, and the next time at which that can change without an event.
    pub(crate) fn standings(
        &self,
        versions: &PublicVersions,
        now_ms: u64,
    ) -> (Standings, Option<u64>) {
        let judge = self.at(Some(versions), now_ms);
        let mut standings = Standings::new();
        let mut next_change_ms = None;
        let mut restricted = 0;
        for listed in versions.versions.iter().rev() {
            let facts = judge.facts(&listed.version, Some(listed));
            let change_ms = judge.policy.next_list_change(&facts, now_ms);
            next_change_ms = change_ms.into_iter().chain(next_change_ms).min();
            let standing = match judge.refusal(&facts) {
                Some(refusal) if refusal.spares_file() => Standing::Deprecated(refusal.warning()),
                Some(refusal) if restricted < EXACT_TEXTS_MAX => {
                    restricted += 1;
                    Standing::Restricted(refusal.reason())
                }
                Some(refusal) => Standing::Restricted(refusal.shared_reason()),
                None => match judge
                    .policy
                    .young_parts(&facts, listed.needs_its_release, now_ms)
                {
                    Some((rule, until_ms)) => {
                        Standing::Deprecated(texts::young_parts(&rule.name, until_ms))
                    }
                    None => continue,
                },
            };
            standings.insert(listed.version.clone(), standing);
        }
        (standings, next_change_ms)
    }

    /// Returns whether [`PublicVerdicts::check_file`] needs the versions of the document.
    pub(crate) fn needs_versions(&self, version: &str) -> bool {
        self.used_license(version).is_none() || self.at(None, 0).policy.needs_document()
    }

    /// Fails if a rule refuses the files of a version. Without `versions`, it counts as old.
    pub(crate) fn check_file(
        &self,
        versions: Option<&PublicVersions>,
        version: &str,
        measures: &Measures,
        now_ms: u64,
    ) -> Result<(), MirrorFailure> {
        let judge = self.at(versions, now_ms);
        let facts = judge.facts_of(version);
        if let Some(message) = judge.refusal(&facts).and_then(|it| it.of_download()) {
            let kind = FailureKind::Denied;
            return Err(MirrorFailure { kind, message });
        }
        if let Some(rule) = judge.policy.watching(&facts, now_ms) {
            measures.refusals.watch.increment(1);
            tracing::info!(package = %self.id, version, rule = rule.name, "a rule that only watches matches a download");
        }
        Ok(())
    }

    /// Explains the verdict on a version, which need not be in the document.
    pub(crate) fn judge(
        &self,
        versions: Option<&PublicVersions>,
        version: &str,
        now_ms: u64,
    ) -> Judged {
        let judge = self.at(versions, now_ms);
        judge.explain(&judge.facts_of(version))
    }

    /// Returns only the verdict on each version of the document, in its order.
    pub(crate) fn on_all(&self, versions: &PublicVersions, now_ms: u64) -> Vec<Verdict> {
        let judge = self.at(Some(versions), now_ms);
        let facts = versions.versions.iter();
        let facts = facts.map(|listed| judge.facts(&listed.version, Some(listed)));
        facts.map(|it| judge.policy.verdict(&it, now_ms)).collect()
    }

    /// Returns the versions in use that have an advisory which the history lacks.
    pub(super) fn unreported(&self) -> Vec<&str> {
        let has_news = |version: &&str| {
            let mut advisories = self.advisories.iter();
            advisories.any(|it| !self.recorded.has_report(version, &it.id) && it.affects(version))
        };
        let used = self.recorded.used_versions().into_iter();
        used.filter(has_news).collect()
    }

    /// Returns what the history must learn about one of them.
    pub(super) fn report(
        &self,
        versions: Option<&PublicVersions>,
        version: &str,
        now_ms: u64,
    ) -> ReportedVersion {
        let judge = self.at(versions, now_ms);
        let facts = judge.facts_of(version);
        let advisories = self.advisories.iter();
        let earlier = advisories.filter(|it| self.recorded.has_report(version, &it.id));
        let earlier_policy = self.policy.about_public(&self.id, earlier);
        let before = earlier_policy.refused_by(&facts, now_ms);
        let denies = |name: &String| {
            let rule = self.policy.rules.get(name);
            rule.is_some_and(|it| it.effect == Effect::Deny)
        };
        let mut refusing = judge.policy.refused_by(&facts, now_ms).into_iter();
        ReportedVersion {
            package: self.id.clone(),
            version: version.to_owned(),
            advisories: judge
                .policy
                .advisories(version)
                .map(str::to_owned)
                .collect(),
            rule: refusing.find(|name| denies(name) && !before.contains(name)),
        }
    }

    /// Returns the license that the history has for a version. `None` unless the version is in use.
    fn used_license(&self, version: &str) -> Option<&str> {
        let mut files = self.recorded.files.values();
        Some(&files.find(|file| file.version == version)?.license)
    }

    fn at<'a>(&'a self, versions: Option<&'a PublicVersions>, now_ms: u64) -> Judge<'a> {
        let listed = versions.into_iter().flat_map(|it| &it.versions);
        let removed = &self.recorded.removed;
        let remaining = listed.clone().filter(|it| !removed.contains(&it.version));
        let first_ms = remaining.map(|it| it.published_ms).min().flatten();
        let attested = listed.filter(|version| version.has_attestation);
        let releases = attested.clone().filter(|it| !is_prerelease(&it.version));
        Judge {
            verdicts: self,
            policy: self.policy.about_public(&self.id, &self.advisories),
            versions,
            created_ms: first_ms.or(versions.and_then(|it| it.created_ms)),
            attested_ms: attested.map(|it| it.published_ms.unwrap_or(0)).min(),
            attested_release_ms: releases.map(|it| it.published_ms.unwrap_or(0)).min(),
            now_ms,
        }
    }
}

impl<'a> Judge<'a> {
    fn facts_of(&self, version: &'a str) -> MirroredFacts<'a, str> {
        self.facts(version, self.versions.and_then(|it| it.get(version)))
    }

    fn facts(&self, version: &'a str, listed: Option<&'a PublicVersion>) -> MirroredFacts<'a, str> {
        let published_ms = listed.and_then(|it| it.published_ms);
        let declared = listed.map(|it| it.license.as_deref().unwrap_or_default());
        let attested_ms = if is_prerelease(version) {
            self.attested_ms
        } else {
            self.attested_release_ms
        };
        let follows_attested = attested_ms.is_some() && attested_ms < published_ms;
        MirroredFacts {
            version,
            published_ms,
            removed: self.verdicts.recorded.removed.contains(version),
            license: self.verdicts.used_license(version).or(declared),
            public: PublicFacts {
                created_ms: self.created_ms,
                has_install_scripts: listed.is_some_and(|it| it.has_install_scripts),
                has_dropped_provenance: follows_attested
                    && listed.is_some_and(|it| !it.has_attestation),
            },
        }
    }

    /// Returns `None` if the version is free.
    fn refusal(&self, facts: &MirroredFacts<'a, str>) -> Option<Refusal<'a>> {
        let (rule, until_ms, is_hidden) = match self.policy.verdict(facts, self.now_ms) {
            Verdict::Free => return None,
            Verdict::Hidden { rule, until_ms } => (rule, until_ms, true),
            Verdict::Denied { rule, until_ms } => (rule, until_ms, false),
        };
        Some(Refusal {
            id: &self.verdicts.id,
            version: facts.version,
            rule,
            until_ms,
            is_hidden,
            in_use: self.verdicts.used_license(facts.version).is_some(),
            refused_by: self.policy.refused_by(facts, self.now_ms),
            malware_report: self.policy.malware_report(facts.version),
            contact: &self.verdicts.policy.contact,
        })
    }

    fn explain(&self, facts: &MirroredFacts<'a, str>) -> Judged {
        let (policy, version) = (&self.policy, facts.version);
        let refusal = self.refusal(facts);
        let matching = policy.matching(facts, self.now_ms);
        Judged {
            verdict: policy.verdict(facts, self.now_ms),
            in_use: self.verdicts.used_license(version).is_some(),
            allow_command: refusal.as_ref().and_then(Refusal::allow_command),
            refused_by: refusal.map_or_else(Vec::new, |it| it.refused_by),
            matching_rules: matching.map(|rule| rule.name.clone()).collect(),
            advisories: policy.advisories(version).map(str::to_owned).collect(),
            malicious: policy.is_malicious(version),
            published_ms: facts.published_ms,
            license: facts.license.map(str::to_owned),
        }
    }
}

fn is_prerelease(version: &str) -> bool {
    version.contains('-')
}

#[cfg(test)]
mod tests;
