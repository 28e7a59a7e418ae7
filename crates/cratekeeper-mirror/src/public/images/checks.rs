//! Decides when the upstream is asked about an image, and records its answers. All clients with the same question share one request.

use std::sync::Arc;
use std::time::Duration;

use cratekeeper_base::SizedCache;
use cratekeeper_domain::{Checksum, ContentDigest, PublicId, Tag};
use cratekeeper_formats::image::public::{Image, Manifest, Referrers};
use cratekeeper_upstream::Fault;
use tokio::time::{Instant, timeout};

use super::KnownImage;
use super::waiting::Cooldown;
use crate::checks::{FRESH_FOR, MISSING_FOR, Silence, UPDATE_FRESH_FOR};
use crate::failure::{FailureKind, MirrorFailure};
use crate::measures::{Origin, What};
use crate::public::PublicMirror;
use crate::public::documents::WAIT_MAX;
use crate::public::owner::{confirm_public, must_be_public};
use crate::shared_tasks::{SharedTasks, last_report};

#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub(super) enum Question {
    Tag(Tag),
    /// Whether a manifest exists.
    Digest(ContentDigest),
    Referrers(ContentDigest),
    Tags,
}

type Checked = Result<(), MirrorFailure>;

#[derive(Default)]
pub(super) struct Checks {
    running: SharedTasks<(PublicId, Question), Option<Checked>>,
    recent: SizedCache<(PublicId, Question), (Instant, Checked)>,
    silence: Silence,
}

impl Checks {
    /// Returns the last result for a question, and its age.
    pub(super) fn last(&self, id: &PublicId, question: &Question) -> Option<(Duration, Checked)> {
        let (at, result) = self.recent.peek(&(id.clone(), question.clone()))?;
        Some((at.elapsed(), result))
    }

    pub(super) fn note(&self, id: &PublicId, question: Question, result: Checked) {
        self.recent.put((id.clone(), question), (Instant::now(), result));
    }
}

impl Question {
    fn is_answered_in(&self, image: &Image) -> bool {
        match self {
            Question::Tag(tag) => image.newest(tag.as_str()).is_some(),
            Question::Digest(digest) => image.has_manifest(&digest.to_string()),
            Question::Referrers(subject) => image.referrers(&subject.to_string()).is_some(),
            Question::Tags => image.tags().next().is_some(),
        }
    }

    /// Names what a client wants in messages.
    fn in_words(&self, id: &PublicId) -> String {
        let name = id.name();
        match self {
            Question::Tag(tag) => format!("{name}:{tag}"),
            Question::Digest(digest) => format!("{name}@{digest}"),
            Question::Referrers(subject) => format!("the referrers of {name}@{subject}"),
            Question::Tags => name.to_owned(),
        }
    }
}

fn is_missing<T>(result: &Result<T, MirrorFailure>) -> bool {
    matches!(result, Err(failure) if failure.kind == FailureKind::Missing)
}

impl PublicMirror {
    /// Returns a record that answers the question. The upstream has confirmed it within 5 minutes, unless it does not answer.
    pub(super) async fn answering(
        self: &Arc<Self>,
        id: &PublicId,
        question: &Question,
    ) -> Result<(KnownImage, Origin), MirrorFailure> {
        let known = self.corrected_image(id).await?;
        let Some(copy) = known.filter(|it| question.is_answered_in(&it.image)) else {
            let checked = self.check_first(id, question).await;
            // After a failure, the record can still have the answer that another node has got.
            let found = self.image_with(id, |it| question.is_answered_in(it)).await;
            return match (found, checked) {
                (Ok(Some(known)), Ok(())) => Ok((known, Origin::Upstream)),
                (Ok(Some(known)), Err(_)) => Ok((known, Origin::Stale)),
                (Ok(None), Err(failure)) => Err(self.unless_absent(id, question, failure)),
                (_, Err(failure)) | (Err(failure), _) => Err(failure),
                (Ok(None), Ok(())) => Err(MirrorFailure::late(&question.in_words(id), &self.name)),
            };
        };

        let fresh_for = match question {
            Question::Digest(_) => return Ok((copy, Origin::Cache)),
            Question::Tag(tag) if Cooldown::read(self, id, tag)?.is_over(&copy.image) => {
                Duration::ZERO
            }
            _ => FRESH_FOR,
        };
        let origin = self.check_again(id, question, fresh_for).await;
        // The check can also have ended just before.
        Ok((self.image(id).await.ok().flatten().unwrap_or(copy), origin))
    }

    /// A tag that the upstream lacked stays missing during an outage. Clients look for signatures like that, and fail at any other answer.
    fn unless_absent(
        &self,
        id: &PublicId,
        question: &Question,
        failure: MirrorFailure,
    ) -> MirrorFailure {
        let is_outage =
            matches!(failure.kind, FailureKind::Silent { .. } | FailureKind::Throttled { .. });
        match question {
            Question::Tag(tag) if is_outage && self.documents.was_absent(id, tag.as_str()) => {
                MirrorFailure::missing(&question.in_words(id), &self.name)
            }
            _ => failure,
        }
    }

    /// Asks for something of which this node has no copy.
    pub(super) async fn check_first(
        self: &Arc<Self>,
        id: &PublicId,
        question: &Question,
    ) -> Checked {
        match self.images.checks.last(id, question) {
            Some((age, result)) if age < MISSING_FOR && is_missing(&result) => result,
            _ => {
                let checked = self.check_within(id, question, WAIT_MAX).await;
                let late = || MirrorFailure::late(&question.in_words(id), &self.name);
                checked.unwrap_or_else(|| Err(late()))
            }
        }
    }

    /// Asks again if that is due. What the upstream has deleted stays available.
    pub(super) async fn check_again(
        self: &Arc<Self>,
        id: &PublicId,
        question: &Question,
        fresh_for: Duration,
    ) -> Origin {
        let checks = &self.images.checks;
        match checks.last(id, question) {
            // Each check reads the record, which an import may have changed.
            Some((age, _)) if self.upstream.is_offline() && age >= UPDATE_FRESH_FOR => {}
            Some((age, Ok(()))) if age < fresh_for => return Origin::Cache,
            Some((age, result)) if age < FRESH_FOR && is_missing(&result) => return Origin::Stale,
            Some((age, Err(_))) if age < MISSING_FOR => return Origin::Stale,
            _ => {}
        }
        let patience = checks.silence.patience();
        match self.check_within(id, question, patience).await {
            Some(Ok(())) => Origin::Upstream,
            Some(Err(_)) => Origin::Stale,
            None => {
                if !patience.is_zero() {
                    checks.silence.begin();
                }
                Origin::Stale
            }
        }
    }

    /// Waits for the running check, or starts one. It continues if it takes longer than `patience`.
    async fn check_within(
        self: &Arc<Self>,
        id: &PublicId,
        question: &Question,
        patience: Duration,
    ) -> Option<Checked> {
        let (mirror, id, question) = (Arc::clone(self), id.clone(), question.clone());
        let (running, key) = (&self.images.checks.running, (id.clone(), question.clone()));
        let reports = running.join(key, |reports| async move {
            let result = Box::pin(mirror.check_image(&id, &question)).await;
            let checks = &mirror.images.checks;
            if result.is_ok() || is_missing(&result) {
                checks.silence.end();
            }
            checks.note(&id, question, result.clone());
            reports.send_replace(Some(result));
        });
        timeout(patience, last_report(reports)).await.ok()?
    }

    pub(super) async fn check_image(&self, id: &PublicId, question: &Question) -> Checked {
        let known = self.reload(id).await?;
        if let Question::Digest(digest) = question
            && self.check_here(id, known.as_ref(), digest).await?
        {
            return Ok(());
        }
        let what = question.in_words(id);
        if self.upstream.is_offline() {
            let kind = FailureKind::Missing;
            return Err(MirrorFailure::offline(kind, &what, &self.name));
        }
        match known {
            Some(_) => must_be_public(&self.prober.cluster, id)?,
            None => confirm_public(&self.prober.cluster, id).await?,
        }

        let now_ms = self.prober.cluster.time_ms();
        match question {
            Question::Tag(tag) => {
                let answer = self.ask(&what, self.digest_at(id, tag.as_str())).await;
                // Without a record, a short name can still stand for an image in `library/`.
                if is_missing(&answer) && known.is_some() {
                    self.documents.record_absence(id, tag.as_str()).await;
                }
                self.record_tag(id, tag, answer?.to_string()).await
            }
            Question::Digest(digest) => {
                let name = digest.to_string();
                self.ask(&what, self.digest_at(id, &name)).await?;
                let note = move |it: &mut Image| it.note_digest(&name, now_ms);
                self.amend_image(id, note).await
            }
            Question::Referrers(subject) => {
                let listed = self.ask(&what, Box::pin(self.referrers_at(id, subject))).await?;
                let name = subject.to_string();
                let note = move |it: &mut Image| it.note_referrers(&name, listed.clone(), now_ms);
                self.amend_image(id, note).await
            }
            Question::Tags => {
                self.keep_tags(id, self.ask(&what, self.upstream.tags(id.name())).await?);
                Ok(())
            }
        }
    }

    /// Returns whether this registry knows a manifest: from the record, or from the history if the record was lost.
    async fn check_here(
        &self,
        id: &PublicId,
        known: Option<&KnownImage>,
        digest: &ContentDigest,
    ) -> Result<bool, MirrorFailure> {
        let name = digest.to_string();
        if known.is_some_and(|it| it.image.has_manifest(&name)) {
            return Ok(true);
        }
        let file = self.files.known(id, &name)?;
        let is_used = file.is_some_and(|it| it.version == name);
        if is_used {
            let now_ms = self.prober.cluster.time_ms();
            let note = move |it: &mut Image| it.note_used(&name, now_ms);
            self.amend_image(id, note).await?;
        }
        Ok(is_used)
    }

    /// Registries count only `GET` as a pull. Few of them need it to name a digest, such as ECR Public (aws/containers-roadmap#1931).
    pub(super) async fn digest_at(&self, id: &PublicId, tag: &str) -> Result<ContentDigest, Fault> {
        if let Some(digest) = self.upstream.tag_digest(id.name(), tag).await? {
            return Ok(digest);
        }
        let text = self.upstream.manifest(id.name(), tag).await?.bytes;
        // Otherwise, a login page would become the version of the tag.
        Manifest::read(&text).map_err(|it| Fault::Unusable(it.sentence))?;
        Ok(Checksum::of(&text).into())
    }

    async fn referrers_at(
        &self,
        id: &PublicId,
        subject: &ContentDigest,
    ) -> Result<Referrers, Fault> {
        let answer = self.upstream.referrers(id.name(), subject).await?;
        Referrers::read(&answer.ok_or(Fault::Missing)?).map_err(|it| Fault::Unusable(it.sentence))
    }

    async fn ask<T>(
        &self,
        what: &str,
        request: impl Future<Output = Result<T, Fault>>,
    ) -> Result<T, MirrorFailure> {
        // A missing tag is no failure for the log: clients look for signatures like that.
        let found = async {
            match request.await {
                Err(Fault::Missing) => Ok(None),
                answer => answer.map(Some),
            }
        };
        let answer = self.measures.request(What::Index, what, found).await;
        let result = answer.and_then(|it| it.ok_or(Fault::Missing));
        result.map_err(|fault| MirrorFailure::of_fault(&fault, what, &self.name))
    }
}
