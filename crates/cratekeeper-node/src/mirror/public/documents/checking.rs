//! Asks the upstream for the document about a package, and records what has changed.

use std::collections::BTreeSet;
use std::fmt::Display;
use std::sync::Arc;
use std::time::Duration;

use cratekeeper_cluster::Cluster;
use cratekeeper_domain::{Actor, PublicCommand, PublicId};
use cratekeeper_formats::public::{Integrity, list_path};
use cratekeeper_upstream::{DocumentAnswer, Upstream};
use parking_lot::Mutex;
use tokio::time::sleep;

use super::absences::Budget;
use super::amending::{ATTEMPTS_MAX, PAUSE_STEP};
use super::brake::Brake;
use super::merging::{Arrived, News, with_accepted, with_document, without_document};
use super::record::{Answers, Document, Record};
use super::records::Records;
use super::retractions::{Lasting, Retractions};
use crate::causes::with_causes;
use crate::mirror::execute;
use crate::mirror::failure::MirrorFailure;
use crate::mirror::measures::{Anomaly, Measures, What};
use crate::mirror::open_retractions::wall_clock_ms;
use crate::mirror::public::owner::{confirm_public, must_be_public, pass_barrier};
use crate::mirror::public::work::heavy;

/// Time after which a request has no ETag, because some upstreams always return 304.
const WHOLE_INTERVAL_MS: u64 = 24 * 60 * 60 * 1000;
const RECORD_TIMEOUT: Duration = Duration::from_secs(15);
pub(super) const CONTENDED: &str = "other nodes keep replacing its record";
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
    pub(super) brake: Mutex<Brake>,
    pub(super) budget: Mutex<Budget>,
}

/// An answer of the upstream, and what is needed to merge it.
struct Received<'a> {
    id: &'a PublicId,
    answer: DocumentAnswer,
    /// Versions that the history calls removed.
    removed: BTreeSet<String>,
    is_braked: bool,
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
        let known = match question {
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
        match known {
            Some(_) => must_be_public(&self.cluster, id)?,
            None => confirm_public(&self.cluster, id).await?,
        }
        let last = known.as_ref().map(|record| &record.answers);
        let etag = last
            .filter(|_| question == Question::IfChanged)
            .and_then(usable_etag);
        let answer = self.ask(id, id.name(), etag, announce).await?;
        let has_list = known.as_ref().is_some_and(|it| it.document.has_list);
        if answer == DocumentAnswer::Missing && !has_list && list_path(id).is_some() {
            self.record_absence(id, None).await;
            let record = self.records.in_memory(id).or(known);
            let missing = || MirrorFailure::missing(id.name(), id.upstream());
            return Ok(Arc::clone(&record.ok_or_else(missing)?.document));
        }
        self.apply(id, answer, known).await
    }

    /// Like [`Checker::check`] with an ETag, if no one needs the document. Reads it only if something has changed.
    pub(super) async fn check_unread(&self, id: &PublicId) -> Result<(), MirrorFailure> {
        let Some(etag) = self.settled_etag(id).await else {
            return self.check(id, Question::IfChanged, || {}).await.map(drop);
        };
        must_be_public(&self.cluster, id)?;
        let answer = self.ask(id, id.name(), Some(&etag), || {}).await?;
        if answer == DocumentAnswer::NotModified {
            let none = Retractions::default();
            self.brake.lock().ignores(id, &none, wall_clock_ms());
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
        let removed = self.cluster.public_package(id).ok()?.package.removed;
        let is_settled = answers.retractions.is_empty() && answers.omitted == removed;
        let etag = usable_etag(&answers).filter(|_| is_settled);
        etag.map(str::to_owned)
    }

    /// Adds an answer to the record, and the retractions that have lasted to the history.
    async fn apply(
        &self,
        id: &PublicId,
        answer: DocumentAnswer,
        known: Option<Arc<Record>>,
    ) -> Result<Arc<Document>, MirrorFailure> {
        let history = self.cluster.public_package(id);
        let recorded = history.map_err(|error| failed(id, &with_causes(&error)))?;
        let received = Received {
            id,
            answer,
            removed: recorded.package.removed,
            is_braked: self.brake.lock().is_engaged(),
            now_ms: wall_clock_ms(),
        };
        let record = self.record(&received, known).await?;
        let lasting = record.answers.retractions.lasting(received.now_ms);
        if lasting != Lasting::default() && self.is_undisputed(id, &record).await {
            self.record_lasting(id, lasting).await;
        }
        Ok(Arc::clone(&record.document))
    }

    /// Makes the changed file with this name the one that the document names, if it is still the one that was checked.
    pub(super) async fn accept(
        &self,
        id: &PublicId,
        file: &str,
        checked: Integrity,
    ) -> Result<(), MirrorFailure> {
        for _ in 0..ATTEMPTS_MAX {
            let Some(known) = self.records.load(id).await?.record else {
                return Ok(());
            };
            let listed = known.document.versions.by_file(file);
            let changed = listed.and_then(|(_, it)| it.changed.as_ref());
            if changed.is_some_and(|it| it.integrity != checked) {
                return Err(failed(id, &"the upstream has just changed the file again"));
            }
            let (package, accepted) = (id.clone(), file.to_owned());
            let accepting = heavy(move || with_accepted(&package, &known, &accepted));
            let result = accepting.await.map_err(|error| failed(id, &error))?;
            let Some(next) = result.map_err(|reason| failed(id, &reason))? else {
                return Ok(());
            };
            if self.records.replace(id, next).await?.is_some() {
                return Ok(());
            }
        }
        Err(failed(id, &CONTENDED))
    }

    /// Returns the packages with open retractions.
    pub(super) fn doubted(&self) -> Vec<PublicId> {
        let mut doubted = self.brake.lock().doubted(wall_clock_ms());
        let is_private = |id: &mut PublicId| must_be_public(&self.cluster, id).is_err();
        for id in doubted.extract_if(.., is_private) {
            self.brake.lock().forget(&id);
        }
        doubted
    }

    async fn ask(
        &self,
        id: &PublicId,
        name: &str,
        etag: Option<&str>,
        announce: impl FnOnce() + Send,
    ) -> Result<DocumentAnswer, MirrorFailure> {
        let asking = async {
            match list_path(id) {
                Some(_) if name == NO_NAME => self.upstream.list(name, etag, announce).await,
                Some(path) => self.upstream.list(&path, etag, announce).await,
                None => self.upstream.announced_document(name, etag, announce).await,
            }
        };
        let subject = id.to_string();
        let answer = self.measures.request(What::Index, &subject, asking).await;
        answer.map_err(|fault| MirrorFailure::of_fault(&fault, id.name(), id.upstream()))
    }

    /// Takes the same steps as the first check of a package that the upstream does not have, so it fails in the same way.
    async fn ask_without_name(&self, id: &PublicId) -> MirrorFailure {
        let asking = async {
            pass_barrier(&self.cluster, id).await?;
            self.ask(id, NO_NAME, None, || {}).await
        };
        match asking.await {
            Ok(DocumentAnswer::Missing) => MirrorFailure::missing(id.name(), id.upstream()),
            Ok(_) => MirrorFailure::unusable(id.name(), id.upstream()),
            Err(failure) => failure,
        }
    }

    /// Writes the next state of the record, if the answer changes it. If another node was faster, merges the answer into that node's record.
    async fn record(
        &self,
        received: &Received<'_>,
        mut known: Option<Arc<Record>>,
    ) -> Result<Arc<Record>, MirrorFailure> {
        let id = received.id;
        let _turn = self.records.turn(id).await;
        let mut stamp = known.as_ref().and_then(|record| record.stamp.clone());
        for attempt in 0..ATTEMPTS_MAX {
            let (mut next, news) = merged(received, known.clone()).await?;
            self.follow_retractions(received, &mut next);
            if let Some(same) = known.as_ref().filter(|it| says_the_same(it, &next)) {
                return Ok(Arc::clone(same));
            }
            next.stamp = stamp;
            if let Some(written) = self.records.replace(id, next).await? {
                self.report(id, &news);
                return Ok(written);
            }
            sleep(PAUSE_STEP * attempt).await;
            let loaded = self.records.load(id).await?;
            stamp = loaded.stamp;
            match (loaded.record, &received.answer) {
                // The answer is about the ETag of the old record.
                (Some(other), DocumentAnswer::NotModified) => return Ok(other),
                (Some(other), _) => known = Some(other),
                (None, _) => {}
            }
        }
        Err(failed(id, &CONTENDED))
    }

    fn follow_retractions(&self, received: &Received<'_>, record: &mut Record) {
        let (versions, answers) = (&record.document.versions, &mut record.answers);
        // After the loss of a record, the document lacks the versions that were removed before.
        let mut removed = received.removed.clone();
        removed.retain(|version| versions.get(version).is_some());
        let (id, now_ms) = (received.id, received.now_ms);
        let mut open = (answers.retractions).after(&answers.omitted, &removed, now_ms);
        if self.brake.lock().ignores(id, &open, now_ms) {
            self.measures.anomalies(Anomaly::Ignored, 1);
            open.ignore_missing();
        }
        answers.retractions = open;
    }

    /// Returns whether the store has the same retractions. An unchanged answer reads no record, but another node may have got another answer.
    async fn is_undisputed(&self, id: &PublicId, ours: &Record) -> bool {
        let loaded = self.records.load(id).await.ok();
        let shared = loaded.and_then(|it| it.record);
        shared.is_none_or(|it| it.answers.retractions == ours.answers.retractions)
    }

    /// Adds removals and their reversals to the history. If that fails, the next check repeats it.
    async fn record_lasting(&self, id: &PublicId, lasting: Lasting) {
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
        match execute(
            &self.cluster,
            Actor::default(),
            command.into(),
            RECORD_TIMEOUT,
        )
        .await
        {
            // Another node has recorded the same before.
            Ok(executed) if executed.events.is_empty() => {}
            Ok(_) => {
                if removals > 0 {
                    self.brake.lock().note_removal(id, wall_clock_ms());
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
            self.brake.lock().note_removal(id, wall_clock_ms());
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
    received: &Received<'_>,
    known: Option<Arc<Record>>,
) -> Result<(Record, News), MirrorFailure> {
    let (id, now_ms) = (received.id, received.now_ms);
    let missing = || MirrorFailure::missing(id.name(), id.upstream());
    let arrived = match (&received.answer, known.as_deref()) {
        (DocumentAnswer::Document { body, etag, url }, _) => Arrived {
            body: body.clone(),
            etag: etag.clone(),
            url: url.clone(),
            is_braked: received.is_braked,
        },
        (_, None) => return Err(missing()),
        (DocumentAnswer::NotModified, Some(same)) => return Ok((same.clone(), News::default())),
        (DocumentAnswer::Missing, Some(gone)) => {
            return Ok((without_document(gone, now_ms), News::default()));
        }
    };
    let package = id.clone();
    let merging = heavy(move || with_document(&package, known.as_deref(), arrived, now_ms));
    let result = merging.await.map_err(|error| failed(id, &error))?;
    let (mut record, news) = result.map_err(|reason| unusable(id, &reason))?;
    // The upstream has removed all versions before anyone here needed one.
    if record.document.versions.versions.is_empty() && list_path(id).is_none() {
        return Err(missing());
    }
    if WHOLE_INTERVAL_MS <= now_ms.abs_diff(record.answers.whole_ms) {
        record.answers.whole_ms = now_ms;
    }
    Ok((record, news))
}

fn usable_etag(answers: &Answers) -> Option<&str> {
    let is_recent = wall_clock_ms().abs_diff(answers.whole_ms) < WHOLE_INTERVAL_MS;
    answers.etag.as_deref().filter(|_| is_recent)
}

fn says_the_same(known: &Record, next: &Record) -> bool {
    Arc::ptr_eq(&known.document, &next.document) && known.answers == next.answers
}

/// The upstream has answered, but its answer breaks a rule.
fn unusable(id: &PublicId, reason: &dyn Display) -> MirrorFailure {
    tracing::warn!(%id, %reason, "an upstream has returned an invalid document; the recorded one stays in use");
    MirrorFailure::unusable(id.name(), id.upstream())
}

/// A part of this registry has failed.
pub(super) fn failed(id: &PublicId, why: &dyn Display) -> MirrorFailure {
    tracing::warn!(%id, %why, "cannot record a document of an upstream");
    MirrorFailure::here(why, id.name(), id.upstream())
}
