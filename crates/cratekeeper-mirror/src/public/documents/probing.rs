//! Documents that begin without a list: which files and lists clients wait for, and how the answer to a probe gets into the record. All clients
//! that wait for the same file share one probe.

use std::sync::Arc;
use std::time::Duration;

use cratekeeper_domain::{PublicId, shown};
use cratekeeper_formats::public::{Inventory, PublicDocument, dated_file, merge};
use futures::future::BoxFuture;
use parking_lot::Mutex;
use tokio::sync::watch;
use tokio::time::Instant;

use super::checking::{Checker, Question, failed};
use super::merging::News;
use super::record::{Document, Record, Unreadable, inventory};
use super::{
    CheckResult, Documents, Need, Progress, Task, WAIT_MAX, missing, result_of, result_within,
};
use crate::checks::MISSING_FOR;
use crate::failure::{FailureKind, MirrorFailure};
use crate::measures::Origin;
use crate::public::work::UNPACKING;

/// Time for which a file of a Maven release stays missing after two answers have said so. A release rarely gets more files.
const NOT_RELEASED_FOR: Duration = Duration::from_secs(60 * 60);

type Found = Result<(Arc<Document>, Origin), MirrorFailure>;
type Probed = Arc<PublicDocument<'static>>;

/// The answers of running probes that their records still lack.
#[derive(Default)]
pub(super) struct ProbeQueue(Mutex<Vec<(PublicId, Probed)>>);

impl Documents {
    /// Returns the content of the document about a package of Maven, Go or Ruby.
    pub fn inventory<'a>(
        &'a self,
        id: &'a PublicId,
        need: Need<'a>,
    ) -> BoxFuture<'a, Result<Inventory, MirrorFailure>> {
        Box::pin(async move {
            let ((document, _), package) = (self.find(id, need, None).await?, id.clone());
            let opening =
                UNPACKING.run(move || document.open(&package, |it| inventory(it).cloned()));
            let opened = opening.await.map_err(|error| failed(id, &error))?;
            let inventory = opened.map_err(|reason| failed(id, &reason))?;
            inventory.ok_or_else(|| missing(id))
        })
    }

    /// Asks the upstream now about a file that may be known, and fails without its answer.
    pub(crate) async fn probe_now(&self, id: &PublicId, file: &str) -> CheckResult {
        result_of(id, self.join_probe(id, file), WAIT_MAX).await
    }

    /// Makes sure that the document knows how old a package of Maven or Go is. The first version that a build requests can be much younger.
    pub async fn date_package(&self, id: &PublicId) -> Result<(), MirrorFailure> {
        let dating = async {
            let listed = self.versions(id, Need::Fresh).await?;
            let lowest = listed.versions.first();
            let Some(file) = lowest.and_then(|it| dated_file(id, &it.version)) else {
                return Ok(());
            };
            self.versions(id, Need::File(&file)).await.map(drop)
        };
        match dating.await {
            Err(failure) if failure.kind == FailureKind::Missing => Ok(()),
            result => result,
        }
    }

    /// Returns a document with this file.
    pub(super) async fn with_file(
        &self,
        id: &PublicId,
        file: &str,
        remembered: Option<Arc<Record>>,
    ) -> Found {
        let has_file = |it: &&Arc<Record>| it.document.versions.by_file(file).is_some();
        if let Some(record) = remembered.as_ref().filter(has_file) {
            return Ok((Arc::clone(&record.document), Origin::Cache));
        }
        let (name, upstream) = (lacking(id, file, remembered.as_deref()), id.upstream());
        let missed = self.0.missing_until.peek(&key(id, file));
        if missed.is_some_and(|until| Instant::now() < until) {
            return Err(MirrorFailure::missing(&name, upstream));
        }
        let known = self.0.checker.records.reload(id, remembered).await;
        if let Some(record) = known.as_ref().filter(has_file) {
            return Ok((Arc::clone(&record.document), Origin::Upstream));
        }
        if self.0.checker.upstream.is_offline() {
            let kind = FailureKind::Missing;
            return Err(MirrorFailure::offline_public(kind, &name, upstream));
        }

        let join = || self.join_probe(id, file);
        let probed = match known.filter(|it| it.answers.absent.has(file)) {
            Some(_) => self
                .probe_absent(id, file)
                .await
                .unwrap_or_else(|| Err(MirrorFailure::missing(&name, upstream))),
            None => self.wait_with_retries(id, join).await,
        };
        Ok((probed?, Origin::Upstream))
    }

    /// Returns a document for a client that wants a list, although none was read yet. It has none if the upstream has none, or is offline.
    pub(super) async fn with_list(&self, id: &PublicId, remembered: Arc<Record>) -> Found {
        let was_missing = remembered.answers.absent.list
            && self.was_answered(id, Question::IfChanged, MISSING_FOR);
        let checker = &self.0.checker;
        let newest = if was_missing && !checker.upstream.is_offline() {
            None
        } else {
            let known = Some(Arc::clone(&remembered));
            checker.records.reload(id, known).await
        };
        let known = newest.unwrap_or(remembered);
        let is_settled = known.answers.absent.list
            || known.answers.takedown.is_some()
            || checker.upstream.is_offline();
        let (document, origin) = if known.document.has_list || is_settled {
            let recorded = Arc::clone(&known.document);
            self.check_if_due(id, recorded, MISSING_FOR).await
        } else {
            let reading = self.wait_with_retries(id, || self.join(id, Question::Whole));
            (reading.await?, Origin::Upstream)
        };
        if let Some(refusal) = self.takedown(id).filter(|_| !document.has_list) {
            return Err(refusal);
        }
        if document.is_empty() {
            return Err(missing(id));
        }
        Ok((document, origin))
    }

    /// Fails for a file or the list of a hidden package. Its record gets the same absences as that of a missing package, so an outage shows no
    /// difference between them.
    pub(super) async fn pretend_absent(
        &self,
        id: &PublicId,
        file: Option<&str>,
        remembered: Option<Arc<Record>>,
    ) -> CheckResult {
        let known = self.0.checker.records.reload(id, remembered).await;
        let absent = known.as_ref().map(|it| &it.answers.absent);
        if absent.is_some_and(|it| file.map_or(it.list, |name| it.has(name))) {
            return Err(missing(id));
        }
        let join = || self.join(id, Question::Nameless);
        let asked = self.wait_with_retries(id, join).await;
        if matches!(&asked, Err(failure) if failure.kind == FailureKind::Missing) {
            self.0.checker.record_absence(id, file).await;
        }
        asked
    }

    /// Asks for a file that was missing before. It stays missing unless the upstream answers quickly.
    async fn probe_absent(&self, id: &PublicId, file: &str) -> Option<CheckResult> {
        let (reports, patience) = (self.join_probe(id, file), self.0.silence.patience());
        if patience.is_zero() {
            return None;
        }
        let result = result_within(reports, patience).await;
        if result.is_none() {
            self.0.silence.begin();
        }
        result.filter(|probed| !probed.as_ref().is_err_and(|it| it.kind != FailureKind::Denied))
    }

    fn join_probe(&self, id: &PublicId, file: &str) -> watch::Receiver<Progress> {
        let (documents, (id, file)) = (self.clone(), key(id, file));
        let task = (id.clone(), Task::Probe(file.clone()));
        self.0.tasks.join(task, |reports| async move {
            let result = Box::pin(documents.probe(&id, &file)).await;
            reports.send_replace(Progress::Done(result));
        })
    }

    async fn probe(&self, id: &PublicId, file: &str) -> CheckResult {
        let checker = &self.0.checker;
        let record = checker.records.get(id).await?;
        let known = record.as_ref().map(|it| &*it.document);
        checker.check_name(id, record.as_deref()).await?;
        let versions = known.map(|it| &*it.versions);
        let probed = self.0.prober.probe(id, file, versions).await?;
        self.0.silence.end();
        let Some(mut answer) = probed else {
            checker.record_absence(id, Some(file)).await;
            let until = Instant::now() + missing_for(record.as_deref(), file);
            self.0.missing_until.put(key(id, file), until);
            let name = lacking(id, file, record.as_deref());
            return Err(MirrorFailure::missing(&name, id.upstream()));
        };
        // Without a time from the upstream, only its lists show which versions are new.
        let is_new = |version: &str| versions.is_none_or(|it| it.get(version).is_none());
        let mut all = answer.versions.iter_mut();
        let undated = all.find(|it| !it.is_dated() && is_new(&it.version));
        let needs_list = undated.is_some() && record.as_ref().is_none_or(|it| it.awaits_list());
        if let Some(version) = undated {
            let was_absent = record.as_ref().is_some_and(|it| it.answers.absent.has(file));
            let has_list = known.is_some_and(|it| it.has_list);
            let may_be_new = was_absent
                || (has_list && self.wait(id, Question::IfChanged, WAIT_MAX).await.is_err());
            version.seen_ms = may_be_new.then(|| checker.cluster.time_ms());
        }
        let document = checker.record_probe(id, answer).await?;
        if needs_list {
            drop(self.join(id, Question::IfChanged));
        }
        Ok(document)
    }
}

impl Checker {
    /// The probe that gets the next turn also writes those that have waited with it, because each write costs as much as the whole record.
    async fn record_probe(&self, id: &PublicId, answer: Inventory) -> CheckResult {
        let own = Arc::new(PublicDocument::Inventory(id.format(), answer));
        self.unwritten.0.lock().push((id.clone(), Arc::clone(&own)));

        let (package, now_ms) = (id.clone(), self.cluster.time_ms());
        let unwritten = Arc::clone(&self.unwritten);
        let rewriting = self.rewrite(id, move |known| {
            let batch = unwritten.about(&package);
            let next = with_probes(&package, known, &batch, now_ms)?;
            Ok(next.map(|(record, news)| (record, (news, batch))))
        });
        let result = rewriting.await;
        self.unwritten.remove(&[own]);

        let (record, report) = result?;
        if let Some((news, batch)) = report {
            self.unwritten.remove(&batch);
            self.report(id, &news);
        }
        let written = record.ok_or_else(|| missing(id))?;
        Ok(Arc::clone(&written.document))
    }
}

impl ProbeQueue {
    fn about(&self, id: &PublicId) -> Vec<Probed> {
        let all = self.0.lock();
        let same = all.iter().filter(|(package, _)| package == id);
        same.map(|(_, answer)| Arc::clone(answer)).collect()
    }

    fn remove(&self, answers: &[Probed]) {
        let mut all = self.0.lock();
        all.retain(|(_, waiting)| !answers.iter().any(|it| Arc::ptr_eq(it, waiting)));
    }
}

/// Returns the record after partial answers, or `None` if they have no news. Blocks for a while.
fn with_probes(
    id: &PublicId,
    known: Option<&Record>,
    answers: &[Probed],
    now_ms: u64,
) -> Result<Option<(Record, News)>, Unreadable> {
    if answers.is_empty() {
        return Ok(None);
    }
    let add_to = |listed: &PublicDocument<'_>| {
        let (mut next, mut news) = (None, News::default());
        for answer in answers {
            let merged =
                merge(next.as_ref().unwrap_or(listed), answer, now_ms).map_err(Unreadable::of)?;
            if merged.is_new {
                news.changed.extend(merged.changed);
                next = Some(merged.document);
            }
        }
        let record = next.map(|it| Record::with_content(known, &it)).transpose()?;
        Ok(record.map(|it| (it, news)))
    };
    match known {
        Some(record) => record.document.open(id, add_to)?,
        None => add_to(&PublicDocument::Inventory(id.format(), Inventory::default())),
    }
}

/// Names what is missing. For an unknown package, the failure is the same as for a hidden one of ours.
fn lacking(id: &PublicId, file: &str, known: Option<&Record>) -> String {
    match known.filter(|it| !it.document.is_empty()) {
        Some(_) => format!("{} {}", id.name(), shown(file)),
        None => id.name().to_owned(),
    }
}

/// Returns how long the upstream is not asked again for a file that it lacks. `before` is the record before that answer.
fn missing_for(before: Option<&Record>, file: &str) -> Duration {
    let is_confirmed = before.is_some_and(|record| {
        let version = file.split_once('/').map(|(version, _)| version);
        let known = version.and_then(|it| record.document.versions.get(it));
        record.answers.absent.has(file) && known.is_some_and(|it| !it.files.is_empty())
    });
    if is_confirmed { NOT_RELEASED_FOR } else { MISSING_FOR }
}

fn key(id: &PublicId, file: &str) -> (PublicId, String) {
    (id.clone(), file.to_owned())
}

#[cfg(test)]
mod tests {
    use cratekeeper_formats::public::InventoryVersion;

    use super::*;

    #[test]
    fn probes_that_wait_together_make_one_revision() {
        let id = PublicId::parse_stored("maven/maven:org.example:kit").unwrap();
        let answers = ["1.0", "2.0", "3.0"].map(|version| {
            let answer = Inventory::of(InventoryVersion::new(version));
            Arc::new(PublicDocument::Inventory(id.format(), answer))
        });
        let (first, _) = with_probes(&id, None, &answers[..2], 7).unwrap().unwrap();
        let (second, _) = with_probes(&id, Some(&first), &answers, 7).unwrap().unwrap();
        assert_eq!(second.document.revision, 2);
        assert_eq!(second.document.versions.versions.len(), 3);
        assert!(with_probes(&id, Some(&second), &answers, 7).unwrap().is_none());
    }
}
