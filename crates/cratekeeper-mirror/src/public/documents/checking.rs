//! Asks the upstream for the document about a package, and records what has changed.

use std::collections::BTreeSet;
use std::fmt::Display;
use std::sync::Arc;
use std::time::Duration;

use cratekeeper_base::{SizedCache, with_causes};
use cratekeeper_cluster::Cluster;
use cratekeeper_domain::{Actor, PublicCommand, PublicId, PublicPackage};
use cratekeeper_formats::public::list_path;
use cratekeeper_upstream::{DocumentAnswer, Fault, Upstream};
use parking_lot::Mutex;

use super::absences::Budget;
use super::circuit_breaker::CircuitBreaker;
use super::merging::{News, UpstreamDocument, with_document, without_document};
use super::missing;
use super::probing::ProbeQueue;
use super::record::{Answers, Document, Record};
use super::records::Records;
use super::removals::Evidence;
use super::retractions::{LastingRetractions, Retractions};
use crate::failure::MirrorFailure;
use crate::measures::{Anomaly, Measures, What};
use crate::public::owner::{confirm_public, must_be_public, pass_barrier};
use crate::public::work::UNPACKING;

/// Time after which a request has no ETag, because some upstreams always return 304.
const WHOLE_INTERVAL_MS: u64 = 24 * 60 * 60 * 1000;
const RECORD_TIMEOUT: Duration = Duration::from_secs(15);
/// No package can have this name, because it begins with an underscore.
const NO_NAME: &str = "_missing";

/// How the upstream is asked.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(super) enum Question {
    /// For a package whose record was not found.
    First,
    /// With the ETag of the record, if there is one.
    IfChanged,
    /// Without an ETag.
    Whole,
    /// Only whether the upstream answers. Then the package is missing.
    Nameless,
}

pub(super) struct Checker {
    pub(super) upstream: Upstream,
    pub(super) cluster: Cluster,
    pub(super) measures: Arc<Measures>,
    pub(super) records: Records,
    pub(super) circuit_breaker: Mutex<CircuitBreaker>,
    pub(super) budget: Mutex<Budget>,
    /// When the upstream was last asked whether it still has a version.
    pub(super) asked_ms: SizedCache<(PublicId, String), u64>,
    pub(super) unwritten: Arc<ProbeQueue>,
}

/// An answer of the upstream, and what is needed to merge it.
struct Received<'a> {
    id: &'a PublicId,
    answer: DocumentAnswer,
    /// `None` if the list alone shows what the upstream has removed.
    evidence: Option<Evidence>,
    /// Versions that the history calls removed.
    removed: BTreeSet<String>,
    is_breaker_tripped: bool,
    now_ms: u64,
}

impl Checker {
    /// Returns the document after the answer of the upstream. Calls `announce` when a document begins to arrive.
    pub(super) async fn check(
        &self,
        id: &PublicId,
        question: Question,
        announce: impl FnOnce() + Send,
    ) -> Result<Arc<Document>, MirrorFailure> {
        let mut known = match question {
            Question::Nameless => return Err(self.ask_without_name(id).await),
            Question::First => match self.records.in_memory(id) {
                // Another check has ended since the client looked for the record.
                Some(record) if record.document.has_list => {
                    return Ok(Arc::clone(&record.document));
                }
                probed => probed,
            },
            Question::IfChanged | Question::Whole => self.records.get(id).await?,
        };
        self.check_name(id, known.as_deref()).await?;
        let last = known.as_ref().map(|record| &record.answers);
        let etag = last
            .filter(|_| question == Question::IfChanged)
            .and_then(|answers| self.usable_etag(id, answers));
        let answer = self.ask(id, id.name(), etag, announce).await;

        let has_list = known.as_ref().is_some_and(|it| it.document.has_list);
        if matches!(answer, Ok(DocumentAnswer::Missing)) && !has_list && list_path(id).is_some() {
            self.record_absence(id, None).await;
            known = self.records.in_memory(id).or(known);
        }
        self.apply(id, answer, known).await
    }

    /// Fails unless the upstream may see the name. Without a quorum, a package that it lacks must fail like a hidden one, which needs the leader.
    pub(super) async fn check_name(
        &self,
        id: &PublicId,
        known: Option<&Record>,
    ) -> Result<(), MirrorFailure> {
        let lacks_quorum = self.cluster.grace_period_left().is_some();
        if known.is_none_or(|record| lacks_quorum && record.document.is_empty()) {
            confirm_public(&self.cluster, id).await
        } else {
            must_be_public(&self.cluster, id)
        }
    }

    /// Like [`Checker::check`] with an ETag, if no one needs the document. Reads it only if something has changed.
    pub(super) async fn check_unread(&self, id: &PublicId) -> Result<(), MirrorFailure> {
        let Some(etag) = self.settled_etag(id).await else {
            return self.check(id, Question::IfChanged, || {}).await.map(drop);
        };
        must_be_public(&self.cluster, id)?;
        let answer = self.ask(id, id.name(), Some(&etag), || {}).await;
        if matches!(answer, Ok(DocumentAnswer::NotModified)) {
            let none = Retractions::default();
            self.circuit_breaker.lock().ignores(id, &none, self.cluster.time_ms());
            return Ok(());
        }
        let known = self.records.get(id).await?;
        self.apply(id, answer, known).await.map(drop)
    }

    /// Returns whether the record contains a list of the upstream. Parses no document.
    pub(super) async fn has_read_list(&self, id: &PublicId) -> bool {
        let answers = self.records.answers(id).await;
        answers.is_some_and(|it| it.whole_ms > 0)
    }

    /// Returns the ETag of a record, if an unchanged document would change neither the record nor the history.
    async fn settled_etag(&self, id: &PublicId) -> Option<String> {
        let answers = self.records.answers(id).await?;
        let removed = self.cluster.read().public_package(id).ok()?.package.removed;
        let is_settled = answers.retractions.is_empty() && answers.omitted == removed;
        let etag = self.usable_etag(id, &answers).filter(|_| is_settled);
        etag.map(str::to_owned)
    }

    fn usable_etag<'a>(&self, id: &PublicId, answers: &'a Answers) -> Option<&'a str> {
        let is_recent = self.cluster.time_ms().abs_diff(answers.whole_ms) < WHOLE_INTERVAL_MS;
        // Release 0.4.0 has recorded omissions without asking about their versions.
        let is_proven = answers.omitted.is_empty() || id.format().facts().has_complete_lists;
        answers.etag.as_deref().filter(|_| is_recent && is_proven)
    }

    /// Adds an answer to the record, and the retractions that have lasted to the history.
    async fn apply(
        &self,
        id: &PublicId,
        answer: Result<DocumentAnswer, Fault>,
        mut known: Option<Arc<Record>>,
    ) -> Result<Arc<Document>, MirrorFailure> {
        let reading = self.cluster.read().public_package(id);
        let history = reading.map_err(|error| failed(id, &with_causes(&error)))?.package;
        // A package in use can have lost its record.
        if known.is_none()
            && !history.files.is_empty()
            && matches!(answer, Err(Fault::TakenDown(_)))
        {
            known = Record::empty(id.format()).ok().map(Arc::new);
        }
        let received = self.receive(id, answer, known.as_deref(), history).await?;
        let record = self.record(&received, known).await?;

        let mut lasting = record.answers.retractions.lasting(received.now_ms);
        if lasting != LastingRetractions::default() && !self.is_undisputed(id, &record).await {
            lasting = LastingRetractions::default();
        }
        if let Some(evidence) = &received.evidence {
            evidence.confirm(&mut lasting, &received.removed);
        }
        if lasting != LastingRetractions::default() {
            self.record_lasting(id, lasting).await;
        }
        Ok(Arc::clone(&record.document))
    }

    /// Collects what is needed to merge an answer.
    async fn receive<'a>(
        &self,
        id: &'a PublicId,
        result: Result<DocumentAnswer, Fault>,
        known: Option<&Record>,
        history: PublicPackage,
    ) -> Result<Received<'a>, MirrorFailure> {
        let (answer, evidence) = match (result, known) {
            (Err(Fault::TakenDown(reason)), Some(record)) => {
                let evidence = Evidence::of_takedown(reason, record, &history);
                (DocumentAnswer::Missing, Some(evidence))
            }
            (Err(fault), _) => return Err(refused(id, &fault)),
            (Ok(list), _) if id.format().facts().has_complete_lists => (list, None),
            (Ok(list), None) => (list, Some(Evidence::default())),
            (Ok(list), Some(record)) => {
                let gathering = self.gather_evidence(id, &list, record, &history.removed);
                let evidence = Box::pin(gathering).await;
                (list, Some(evidence))
            }
        };
        Ok(Received {
            id,
            answer,
            evidence,
            removed: history.removed,
            is_breaker_tripped: self.circuit_breaker.lock().is_tripped(),
            now_ms: self.cluster.time_ms(),
        })
    }

    /// Returns the packages with open retractions.
    pub(super) fn doubted(&self) -> Vec<PublicId> {
        let mut doubted = self.circuit_breaker.lock().doubted(self.cluster.time_ms());
        let is_private = |id: &mut PublicId| must_be_public(&self.cluster, id).is_err();
        for id in doubted.extract_if(.., is_private) {
            self.circuit_breaker.lock().forget(&id);
        }
        doubted
    }

    async fn ask(
        &self,
        id: &PublicId,
        name: &str,
        etag: Option<&str>,
        announce: impl FnOnce() + Send,
    ) -> Result<DocumentAnswer, Fault> {
        let asking = async {
            match list_path(id) {
                Some(_) if name == NO_NAME => self.upstream.list(name, etag, announce).await,
                Some(path) => self.upstream.list(&path, etag, announce).await,
                None => self.upstream.announced_document(name, etag, announce).await,
            }
        };
        let subject = id.to_string();
        self.measures.request(What::Index, &subject, asking).await
    }

    /// Takes the same steps as the first check of a package that the upstream does not have, so it fails in the same way.
    async fn ask_without_name(&self, id: &PublicId) -> MirrorFailure {
        let asking = async {
            pass_barrier(&self.cluster, id).await?;
            let answer = self.ask(id, NO_NAME, None, || {}).await;
            answer.map_err(|fault| refused(id, &fault))
        };
        match asking.await {
            Ok(DocumentAnswer::Missing) => missing(id),
            Ok(_) => MirrorFailure::unusable(id.name(), id.upstream()),
            Err(failure) => failure,
        }
    }

    /// Writes the next state of the record, if the answer changes it. If another node was faster, merges the answer into that node's record.
    async fn record(
        &self,
        received: &Received<'_>,
        known: Option<Arc<Record>>,
    ) -> Result<Arc<Record>, MirrorFailure> {
        let id = received.id;
        let sent_etag = &known.as_ref().and_then(|it| it.answers.etag.clone());
        let rewriting = self.rewrite_with(id, known, |before| async move {
            let is_other = before.as_ref().is_some_and(|it| it.answers.etag != *sent_etag);
            if is_other && received.answer == DocumentAnswer::NotModified {
                return Ok(None);
            }

            let (mut next, news) = merged(&self.measures, received, before.clone()).await?;
            if let (Some(evidence), Some(earlier)) = (&received.evidence, &before) {
                evidence.correct(&mut next.answers, &earlier.answers);
            }
            self.follow_retractions(received, &mut next);
            let is_new = before.is_none_or(|it| !says_the_same(&it, &next));
            if is_new {
                self.records.must_be_up(id)?;
            }
            Ok(is_new.then_some((next, news)))
        });

        let (record, news) = rewriting.await?;
        self.report(id, &news.unwrap_or_default());
        record.ok_or_else(|| missing(id))
    }

    fn follow_retractions(&self, received: &Received<'_>, record: &mut Record) {
        let (versions, answers) = (&record.document.versions, &mut record.answers);
        let mut removed = received.removed.clone();
        match &received.evidence {
            Some(evidence) => removed.extend(evidence.taken_down().cloned()),
            // After the loss of a record, the document lacks the versions that were removed before.
            None => removed.retain(|version| versions.get(version).is_some()),
        }
        let (id, now_ms) = (received.id, received.now_ms);
        let mut open = answers.retractions.after(&answers.omitted, &removed, now_ms);
        if !record.document.has_list && open.is_empty() {
            // A 404 does not show that the upstream is sound.
            self.circuit_breaker.lock().forget(id);
        } else if self.circuit_breaker.lock().ignores(id, &open, now_ms) {
            self.measures.anomalies(Anomaly::Ignored, 1);
            open.ignore_missing();
        }
        answers.retractions = open;
    }

    /// Returns whether the store has the same retractions. An unchanged answer reads no record, but another node may have got another answer.
    async fn is_undisputed(&self, id: &PublicId, ours: &Arc<Record>) -> bool {
        let shared = self.records.reload(id, Some(Arc::clone(ours))).await;
        shared.is_none_or(|it| it.answers.retractions == ours.answers.retractions)
    }

    /// Adds removals and their reversals to the history. If that fails, the next check repeats it.
    async fn record_lasting(&self, id: &PublicId, lasting: LastingRetractions) {
        let listed = |versions: &BTreeSet<String>| {
            let all: Vec<&str> = versions.iter().map(String::as_str).collect();
            format!("{:.500}", all.join(", "))
        };
        let (removed, restored) = (listed(&lasting.removed), listed(&lasting.restored));
        let removals = lasting.removed.len();
        let command = PublicCommand::RecordPublicRemovals {
            package: id.clone(),
            removed: lasting.removed,
            restored: lasting.restored,
        };
        match self.cluster.execute_within(Actor::default(), command.into(), RECORD_TIMEOUT).await {
            // Another node has recorded the same before.
            Ok(executed) if executed.events.is_empty() => {}
            Ok(_) => {
                if removals > 0 {
                    self.circuit_breaker.lock().note_removal(id, self.cluster.time_ms());
                    self.measures.anomalies(Anomaly::Removed, removals);
                    tracing::warn!(%id, versions = removed, "an upstream has removed versions; they are refused from now on");
                }
                if !restored.is_empty() {
                    tracing::warn!(%id, versions = restored, "an upstream has restored versions that it had removed; they can be used from now on");
                }
            }
            Err(error) => {
                let error = with_causes(&error);
                tracing::warn!(%id, error, "cannot record which versions an upstream has removed");
            }
        }
    }

    pub(super) fn report(&self, id: &PublicId, news: &News) {
        if !news.gone.is_empty() {
            self.circuit_breaker.lock().note_removal(id, self.cluster.time_ms());
            self.measures.anomalies(Anomaly::Removed, news.gone.len());
            let files = format!("{:.500}", news.gone.join(", "));
            tracing::warn!(%id, files, "an upstream has removed files; they are refused from now on");
        }
        for version in &news.changed {
            self.measures.anomalies(Anomaly::Changed, 1);
            tracing::warn!(%id, version, "an upstream has changed the checksum of a version; the old one stays in use until you accept the new one with `cratekeeper upstream accept`");
        }
    }
}

/// Returns the record with the answer in it.
async fn merged(
    measures: &Measures,
    received: &Received<'_>,
    known: Option<Arc<Record>>,
) -> Result<(Record, News), MirrorFailure> {
    let (id, now_ms) = (received.id, received.now_ms);
    let arrived = match (&received.answer, known.as_deref()) {
        (DocumentAnswer::Document { body, etag, url }, _) => UpstreamDocument {
            body: body.clone(),
            etag: etag.clone(),
            url: url.clone(),
            is_breaker_tripped: received.is_breaker_tripped,
        },
        (_, None) => return Err(missing(id)),
        (DocumentAnswer::NotModified, Some(same)) => return Ok((same.clone(), News::default())),
        (DocumentAnswer::Missing, Some(gone)) => {
            return Ok((without_document(gone, now_ms), News::default()));
        }
    };
    let package = id.clone();
    let merging = UNPACKING.run(move || with_document(&package, known.as_deref(), arrived, now_ms));
    let result = merging.await.map_err(|error| failed(id, &error))?;
    let (mut record, news) = result.map_err(|reason| unusable(measures, id, &reason))?;
    // The upstream has removed all versions before anyone here needed one.
    if record.document.versions.versions.is_empty() && list_path(id).is_none() {
        return Err(missing(id));
    }
    if WHOLE_INTERVAL_MS <= now_ms.abs_diff(record.answers.whole_ms) {
        record.answers.whole_ms = now_ms;
    }
    Ok((record, news))
}

fn refused(id: &PublicId, fault: &Fault) -> MirrorFailure {
    MirrorFailure::of_fault(fault, id.name(), id.upstream())
}

fn says_the_same(known: &Record, next: &Record) -> bool {
    Arc::ptr_eq(&known.document, &next.document) && known.answers == next.answers
}

/// The upstream has answered, but its answer breaks a rule.
fn unusable(measures: &Measures, id: &PublicId, reason: &dyn Display) -> MirrorFailure {
    tracing::warn!(%id, %reason, "an upstream has returned an invalid document; the recorded one stays in use");
    measures.note_unusable(id.name(), &format!("invalid package metadata: {reason}"));
    MirrorFailure::unusable(id.name(), id.upstream())
}

/// A part of this registry has failed.
pub(super) fn failed(id: &PublicId, why: &dyn Display) -> MirrorFailure {
    tracing::warn!(%id, %why, "cannot record a document of an upstream");
    MirrorFailure::here(why, id.name(), id.upstream())
}
