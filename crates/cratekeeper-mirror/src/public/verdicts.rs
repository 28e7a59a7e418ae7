//! Joins everything that decides about the versions of a public package: its document, its history, the policy and the advisories. Lists,
//! downloads, pages and explanations all ask here, so they cannot contradict each other.

mod extracts;
mod judge;
mod permits;
mod platforms;
mod releases;
mod texts;

use std::collections::BTreeMap;
use std::sync::Arc;

use cratekeeper_cluster::{Cluster, ReadError};
use cratekeeper_domain::limits::RELEASE_SPREAD_MS;
use cratekeeper_domain::{
    FetchedFile, Format, MirroredFacts, Policy, PolicyVerdict, PublicAdvisory, PublicFile,
    PublicId, PublicPackage, PublicPolicy, names_version,
};
use cratekeeper_formats::public::{Availability, AvailabilityMap, PublicVersions};
pub use judge::Judge;
pub(super) use permits::Permits;
pub use releases::{Relations, Releases};

use super::owner::unread;
use crate::Osv;
use crate::failure::MirrorFailure;
use crate::measures::Measures;
use crate::refused_version::RefusedVersion;

/// Number of refused versions for which a list has the exact command and time. Clients print all texts at once, so the lower versions share one.
const EXACT_TEXTS_MAX: usize = 5;

pub struct PublicVerdicts {
    id: PublicId,
    pub policy: Arc<Policy>,
    pub recorded: PublicPackage,
    pub advisories: Vec<PublicAdvisory>,
    /// Empty unless the caller has asked [`Releases`].
    pub relations: Relations,
    /// If set, the reasons in [`PublicVerdicts::standings`] end with the URL of a page.
    pub registry_url: Option<String>,
}

/// The verdict on a version or a file, with its reasons.
pub struct ExplainedVerdict {
    pub verdict: PolicyVerdict,
    /// Whether builds have used it, so that `hide` does not refuse its download.
    pub in_use: bool,
    /// `None` if the version is free, or malware.
    pub allow_command: Option<String>,
    /// Names of the rules that an exception must name.
    pub refused_by: Vec<String>,
    pub matching_rules: Vec<String>,
    /// IDs of the advisories that affect the version.
    pub advisories: Vec<String>,
    pub malicious: bool,
    pub published_ms: Option<u64>,
    pub license: Option<String>,
}

impl ExplainedVerdict {
    /// Returns whether no one can download it.
    pub fn is_refused(&self) -> bool {
        match self.verdict {
            PolicyVerdict::Free => false,
            PolicyVerdict::Hidden { .. } => !self.in_use,
            PolicyVerdict::Denied { .. } => true,
        }
    }
}

impl PublicVerdicts {
    /// Does not check whether the name is public, or whether the advisories are ready.
    pub fn read(
        cluster: &Cluster,
        osv: &Osv,
        id: &PublicId,
    ) -> Result<PublicVerdicts, MirrorFailure> {
        let policy = cluster.read().policy();
        let read = policy.and_then(|policy| PublicVerdicts::under(policy, cluster, osv, id));
        read.map_err(|error| unread(id, &error))
    }

    /// Like [`PublicVerdicts::read`], for a policy that need not be in force.
    pub fn under(
        policy: Arc<Policy>,
        cluster: &Cluster,
        osv: &Osv,
        id: &PublicId,
    ) -> Result<PublicVerdicts, ReadError> {
        let recorded = cluster.read().public_package(id)?.package;
        Ok(PublicVerdicts {
            id: id.clone(),
            advisories: osv.about_recorded(cluster, &policy, id, &recorded)?,
            policy,
            recorded,
            relations: Relations::default(),
            registry_url: None,
        })
    }

    /// Like [`PublicVerdicts::under`], as if the history had only this file.
    pub fn with_only(
        policy: Arc<Policy>,
        osv: &Osv,
        id: &PublicId,
        file: Option<FetchedFile>,
        now_ms: u64,
    ) -> PublicVerdicts {
        let row = file.map(|it| (it.name.clone(), PublicFile::new(it, now_ms, now_ms)));
        PublicVerdicts {
            id: id.clone(),
            policy,
            recorded: PublicPackage {
                files: row.into_iter().collect(),
                ..PublicPackage::default()
            },
            advisories: osv.about(id),
            relations: Relations::default(),
            registry_url: None,
        }
    }

    /// Counts a file as in use although its event has not arrived yet. It reveals the license of a Python package.
    pub fn note_file(&mut self, file: FetchedFile, now_ms: u64) {
        let entry = self.recorded.files.entry(file.name.clone());
        entry.or_insert_with(|| PublicFile::new(file, now_ms, now_ms));
    }

    /// Returns a version that a person has typed, as the document or the history spells it. A tag of an image leads to its digest.
    pub fn known_version<'a>(
        &'a self,
        versions: Option<&'a PublicVersions>,
        typed: &str,
    ) -> Option<&'a str> {
        let format = self.id.format();
        let listed = versions.and_then(|it| it.find(format, typed));
        let tagged = versions.filter(|_| format == Format::Image).and_then(|it| it.tags.get(typed));
        let used = self.recorded.files.values().map(|it| &it.version);
        let all = versions.into_iter().flat_map(|it| &it.versions);
        let mut others = used.chain(all.map(|it| &it.version));
        let exact = listed.map(|it| &it.version).or(tagged);
        let found = exact.or_else(|| others.find(|it| names_version(format, typed, it)));
        found.map(String::as_str)
    }

    /// Returns how a list shows the versions and files that are not free, and the next time at which that can change without an event.
    pub fn standings(
        &self,
        versions: &PublicVersions,
        now_ms: u64,
    ) -> (AvailabilityMap, Option<u64>) {
        let judge = self.at(Some(versions), now_ms);
        let mut standings = AvailabilityMap::default();
        let (mut changes_ms, mut restricted) = (Vec::new(), 0);
        for listed in versions.versions.iter().rev() {
            let subject = judge.version(&listed.version, Some(listed));
            changes_ms.extend(judge.policy.next_list_change(&subject.facts, now_ms));
            let standing = judge.standing(&subject, restricted < EXACT_TEXTS_MAX);
            if matches!(standing, Availability::Restricted(_)) {
                restricted += 1;
                if self.id.format() == Format::Pypi {
                    let soon_ms = now_ms + RELEASE_SPREAD_MS;
                    if judge.policy.verdict(&subject.facts, soon_ms) == PolicyVerdict::Free {
                        standings.almost_free.insert(listed.version.clone());
                    }
                    let later_ms = judge.policy.next_list_change(&subject.facts, soon_ms);
                    changes_ms.extend(later_ms.map(|at| at - RELEASE_SPREAD_MS));
                }
            } else {
                for (name, file) in judge.different_files(&subject, listed) {
                    changes_ms.extend(judge.policy.next_list_change(&file.facts, now_ms));
                    if let Some(refusal) = judge.refusal(&file).filter(|it| !it.spares_file()) {
                        standings
                            .files
                            .insert(name.to_owned(), Availability::Restricted(refusal.reason()));
                    }
                }
            }
            if standing != Availability::Free {
                standings.versions.insert(listed.version.clone(), standing);
            }
        }
        (standings, changes_ms.into_iter().min())
    }

    /// Returns whether [`Judge::check_file`] needs the versions of the document for a file that it has allowed before.
    pub fn needs_versions(&self, version: &str) -> bool {
        let mut files = self.recorded.files.values();
        files.all(|file| file.version != version)
            || self.policy.about_public(&self.id, []).needs_document()
    }

    /// Returns those of the `named` versions that no client can get.
    pub fn refused_among<'a>(
        &'a self,
        versions: &'a PublicVersions,
        named: impl Iterator<Item = &'a str>,
        now_ms: u64,
    ) -> impl Iterator<Item = RefusedVersion> {
        let judge = self.at(Some(versions), now_ms);
        named.filter_map(move |version| {
            let refusal = judge.refusal(&judge.version_named(version))?;
            (!refusal.spares_file()).then(|| refusal.refused_version())
        })
    }

    /// Returns only the verdict on each version of the document, in its order.
    pub fn on_all(&self, versions: &PublicVersions, now_ms: u64) -> Vec<PolicyVerdict> {
        let judge = self.at(Some(versions), now_ms);
        let subjects = versions.versions.iter().map(|it| judge.version(&it.version, Some(it)));
        subjects.map(|it| judge.policy.verdict(&it.facts, now_ms)).collect()
    }

    /// Returns the versions in use of which a rule denies a file, each with that rule. A file that was added or deleted later has its own verdict.
    pub fn denied(&self, versions: Option<&PublicVersions>, now_ms: u64) -> BTreeMap<&str, String> {
        let (judge, mut rules) = (self.at(versions, now_ms), BTreeMap::new());
        for file in self.recorded.files.values() {
            let facts = judge.file_named(&file.version, &file.name).facts;
            if let PolicyVerdict::Denied { rule, .. } = judge.policy.verdict(&facts, now_ms) {
                rules.entry(file.version.as_str()).or_insert(rule);
            }
        }
        rules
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

    /// Prepares questions about single versions and files. Without `versions`, they count as old.
    pub fn at<'a>(&'a self, versions: Option<&'a PublicVersions>, now_ms: u64) -> Judge<'a> {
        Judge::new(self, versions, now_ms)
    }

    /// Returns whether a version of a gem would be refused if it had extensions, which only its file reveals.
    pub fn needs_extensions(
        &self,
        versions: Option<&PublicVersions>,
        version: &str,
        now_ms: u64,
    ) -> bool {
        self.id.format().facts().scripts_are_in_files && {
            let judge = self.at(versions, now_ms);
            let mut subject = judge.version_named(version);
            subject.facts.public.has_install_scripts = true;
            judge.refusal(&subject).is_some_and(|it| !it.spares_file())
        }
    }
}

/// Returns whether the upstream can delete one file of a version. Only the document shows that.
pub fn can_lose_single_files(id: &PublicId) -> bool {
    id.format() == Format::Pypi
}

/// Counts and logs a download if a rule that only watches matches it, and returns whether one does.
fn note_watched(
    id: &PublicId,
    policy: &PublicPolicy<'_>,
    facts: &MirroredFacts<'_, str>,
    measures: &Measures,
    now_ms: u64,
) -> bool {
    let Some(rule) = policy.watching(facts, now_ms) else {
        return false;
    };
    measures.refusals.watch.increment(1);
    tracing::info!(package = %id, version = facts.version, rule = rule.name, "a rule that only watches matches a download");
    true
}

#[cfg(test)]
mod tests;
