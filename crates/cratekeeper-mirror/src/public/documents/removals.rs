//! Finds out which versions an upstream for Maven or Go has removed. Its lists prove nothing, so it is asked about each version that they omit.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use cratekeeper_domain::limits::RETRACTION_LASTS_MS;
use cratekeeper_domain::{Format, PublicId, PublicPackage};
use cratekeeper_formats::public::{PublicVersions, read, witness_path};
use cratekeeper_upstream::{DocumentAnswer, Fault};
use futures::{StreamExt, stream};
use serde::{Deserialize, Serialize};
use tokio::time::sleep;

use super::checking::Checker;
use super::record::{Answers, Record};
use super::retractions::LastingRetractions;
use super::{Documents, OUTAGE_FRESH_FOR, Reload};
use crate::failure::{FailureKind, MirrorFailure};
use crate::measures::What;
use crate::public::probes::maven::is_page;
use crate::public::work::UNPACKING;

/// Maximum number of versions about which one check asks, and the time for that. Later checks continue with the others.
const ASKED_MAX: usize = 16;
const ASKING_MAX: Duration = Duration::from_secs(8);
const CONCURRENT_MAX: usize = 4;

/// The upstream refuses these versions as malware.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct Takedown {
    /// The text of the upstream.
    reason: String,
    versions: BTreeSet<String>,
}

/// What one check has learned in addition to the list.
#[derive(Default)]
pub(super) struct Evidence {
    /// Versions that the list omits, or that count as removed.
    doubted: BTreeSet<String>,
    /// Whether the upstream has a version, for those about which it has answered.
    presence: BTreeMap<String, bool>,
    takedown: Option<Takedown>,
}

impl Takedown {
    fn refusal(&self, id: &PublicId, what: &str) -> MirrorFailure {
        MirrorFailure::of_fault(&Fault::TakenDown(self.reason.clone()), what, id.upstream())
    }
}

impl Evidence {
    /// Returns the evidence that all versions of a package were taken down.
    pub(super) fn of_takedown(reason: String, known: &Record, history: &PublicPackage) -> Evidence {
        let recorded = known.document.versions.versions.iter();
        let all = recorded
            .map(|it| it.version.as_str())
            .chain(history.used_versions())
            .chain(history.removed.iter().map(String::as_str));
        let versions: BTreeSet<String> = all.map(str::to_owned).collect();
        Evidence {
            doubted: versions.clone(),
            presence: versions.iter().map(|it| (it.clone(), false)).collect(),
            takedown: Some(Takedown { reason, versions }),
        }
    }

    pub(super) fn taken_down(&self) -> impl Iterator<Item = &String> {
        self.takedown.iter().flat_map(|it| &it.versions)
    }

    /// Replaces the omissions of the list by the versions that are gone. One without a new answer stays as it was `before`.
    pub(super) fn correct(&self, answers: &mut Answers, before: &Answers) {
        // After a 304, the next check would not know what the list omits.
        if !self.doubted.is_empty() || !answers.omitted.is_empty() {
            answers.etag = None;
        }
        let is_gone = |version: &&String| match self.presence.get(*version) {
            Some(is_present) => !is_present,
            None => before.omitted.contains(*version),
        };
        answers.omitted = self.doubted.iter().filter(is_gone).cloned().collect();

        let mut takedown = before.takedown.clone().unwrap_or_default();
        takedown.versions.retain(|it| answers.omitted.contains(it));
        if let Some(new) = &self.takedown {
            takedown.reason.clone_from(&new.reason);
            takedown.versions.extend(new.versions.iter().cloned());
        }
        let is_in_force = self.takedown.is_some() || !takedown.versions.is_empty();
        answers.takedown = is_in_force.then_some(takedown);
    }

    /// Keeps only what the upstream has just confirmed, and adds takedowns. No old cache invents these, so they count immediately.
    pub(super) fn confirm(&self, lasting: &mut LastingRetractions, removed: &BTreeSet<String>) {
        lasting.removed.retain(|it| self.presence.get(it) == Some(&false));
        lasting.restored.retain(|it| self.presence.get(it) == Some(&true));
        let new = self.taken_down().filter(|it| !removed.contains(*it));
        lasting.removed.extend(new.cloned());
    }
}

impl Checker {
    /// Asks about the versions that a list omits, and about the `removed` ones.
    pub(super) async fn gather_evidence(
        &self,
        id: &PublicId,
        list: &DocumentAnswer,
        known: &Record,
        removed: &BTreeSet<String>,
    ) -> Evidence {
        // The merge reports an invalid list.
        let Some(omitted) = omitted_by(id, list, known).await else {
            return Evidence::default();
        };
        let mut evidence = Evidence { doubted: &omitted | removed, ..Evidence::default() };

        let mut questions = Vec::new();
        for version in self.due(id, &evidence.doubted, known) {
            questions.push(self.ask_about(id, version, &known.document.versions));
        }
        let asking = stream::iter(questions).buffer_unordered(CONCURRENT_MAX);
        let answers: Vec<_> = asking.take_until(sleep(ASKING_MAX)).collect().await;

        for (version, answer) in answers.into_iter().flatten() {
            let is_present = match answer {
                Ok(is_present) => is_present,
                Err(Fault::TakenDown(reason)) => {
                    let takedown = evidence.takedown.get_or_insert_default();
                    takedown.reason = reason;
                    takedown.versions.insert(version.clone());
                    false
                }
                Err(_) => continue,
            };
            evidence.presence.insert(version, is_present);
        }
        evidence
    }

    /// Returns the versions to ask about: first those that one more answer removes or restores, then those that have waited longest. Among
    /// equals, those that builds have requested come first.
    fn due(&self, id: &PublicId, doubted: &BTreeSet<String>, known: &Record) -> Vec<String> {
        let now_ms = self.cluster.time_ms();
        let lasting = known.answers.retractions.lasting(now_ms);
        let files = known.document.versions.files();
        let requested: BTreeSet<&String> = files.map(|(it, _)| &it.version).collect();

        let mut ranked = Vec::new();
        for version in doubted {
            let is_decisive =
                lasting.removed.contains(version) || lasting.restored.contains(version);
            let last_ms = self.asked_ms.peek(&(id.clone(), version.clone()));
            let waited_ms = last_ms.map_or(u64::MAX, |it| it.abs_diff(now_ms));
            if is_decisive || RETRACTION_LASTS_MS <= waited_ms {
                ranked.push((is_decisive, waited_ms, requested.contains(version), version));
            }
        }
        ranked.sort_unstable();
        let first = ranked.into_iter().rev().take(ASKED_MAX);
        first.map(|(.., version)| version.clone()).collect()
    }

    /// Returns the version, and whether the upstream has it.
    async fn ask_about(
        &self,
        id: &PublicId,
        version: String,
        known: &PublicVersions,
    ) -> Option<(String, Result<bool, Fault>)> {
        // More failures for one broken package would count as an outage of the whole upstream.
        if self.upstream.health().failures > 0 {
            return None;
        }

        let now_ms = self.cluster.time_ms();
        self.asked_ms.put((id.clone(), version.clone()), now_ms);

        let path = witness_path(id, &version, known)?;
        let request = async {
            if id.format() == Format::Go {
                return self.upstream.has_go_file(&path).await;
            }
            // Some hosts return a web page instead of 404.
            let head = self.upstream.head(&path).await;
            head.map(|found| found.is_some_and(|it| !is_page(&it)))
        };
        let answer = self.measures.request(What::Index, &path, request).await;
        Some((version, answer))
    }
}

/// Returns the versions that a list lacks, of those that were listed or gone before. Returns `None` if it is invalid.
async fn omitted_by(
    id: &PublicId,
    list: &DocumentAnswer,
    known: &Record,
) -> Option<BTreeSet<String>> {
    let mut omitted = known.answers.omitted.clone();
    if *list != DocumentAnswer::NotModified {
        omitted.extend(known.document.listed().map(str::to_owned));
    }
    let DocumentAnswer::Document { body, url, .. } = list else {
        return Some(omitted);
    };

    let (id, body, url) = (id.clone(), body.clone(), url.clone());
    let reading = UNPACKING.run(move || {
        let bytes = body.unpack().ok()?;
        for listed in read(&id, &bytes, &url).ok()?.versions().versions {
            omitted.remove(&listed.version);
        }
        Some(omitted)
    });
    reading.await.ok()?
}

impl Documents {
    /// Returns the refusal for a package that was taken down. After a 404, `go` could get it from its repository. The caller has just read the
    /// document.
    pub(super) fn takedown(&self, id: &PublicId) -> Option<MirrorFailure> {
        let record = self.0.checker.records.in_memory(id)?;
        Some(record.answers.takedown.as_ref()?.refusal(id, id.name()))
    }

    /// Follows up the failure of a request for a file. Returns it with the text of the upstream, if that has taken the version down.
    pub async fn review_refusal(
        &self,
        id: &PublicId,
        file: &str,
        failure: MirrorFailure,
    ) -> MirrorFailure {
        if failure.kind != FailureKind::Denied {
            return failure;
        }
        // A removed version may be back, and a takedown also concerns the versions in use.
        self.check_soon(id);
        if id.format() != Format::Go {
            return failure;
        }

        // Another node may have seen the takedown. Without the record, the refusal still names its rule.
        drop(self.stored(id, Reload::After(OUTAGE_FRESH_FOR)).await);
        let record = self.0.checker.records.in_memory(id);
        let (version, _) = file.rsplit_once('.').unwrap_or_default();
        let takedown = record.as_ref().and_then(|it| it.answers.takedown.as_ref());
        match takedown.filter(|it| it.versions.contains(version)) {
            Some(takedown) => MirrorFailure {
                refused: failure.refused,
                ..takedown.refusal(id, &format!("{} {version}", id.name()))
            },
            None => failure,
        }
    }
}
