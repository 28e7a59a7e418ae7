//! Applies rules about age to the moves of a tag. A tag accepts a digest only if the upstream still has it there when it is old enough.

use std::sync::Arc;
use std::time::Duration;

use cratekeeper_api::exception_command::exception_command;
use cratekeeper_domain::{
    Format, MirroredFacts, Policy, PublicFacts, PublicId, Rule, Tag, Timestamp,
};
use cratekeeper_formats::image::public::Image;
use tokio::time::sleep;

use super::KnownImage;
use super::checks::Question;
use crate::failure::{FailureKind, MirrorFailure};
use crate::public::PublicMirror;
use crate::public::owner::unread;
use crate::refused_version::RefusedVersion;

/// Maximum number of tags that a node confirms without a request. Others need a pull after their waiting period.
const AWAITED_MAX: usize = 10_000;
/// The clock can jump, so the node does not sleep until the end of a period.
const POLL_INTERVAL: Duration = Duration::from_secs(1);
/// Time after which a planned check is repeated if it has failed.
const RETRY_MS: u64 = 15 * 60 * 1000;

/// The waiting period of one tag, under the present rules.
pub(super) struct Cooldown {
    id: PublicId,
    tag: Tag,
    is_rolling: bool,
    policy: Arc<Policy>,
    now_ms: u64,
}

/// Why a tag does not resolve to its newest digest.
pub(super) struct Hold {
    pub(super) reason: String,
    /// `None` if only the answer of the upstream is missing.
    pub(super) until_ms: Option<u64>,
    pub(super) version: RefusedVersion,
}

impl Cooldown {
    pub(super) fn read(
        mirror: &PublicMirror,
        id: &PublicId,
        tag: &Tag,
    ) -> Result<Cooldown, MirrorFailure> {
        Ok(Cooldown {
            id: id.clone(),
            tag: tag.clone(),
            is_rolling: mirror.upstream.is_rolling(id.name(), tag.as_str()),
            policy: mirror.policy_for(id)?,
            now_ms: mirror.prober.cluster.time_ms(),
        })
    }

    /// Returns the digests of the tag that do not have to wait, the newest first.
    pub(super) fn candidates<'a>(&self, image: &'a Image) -> Vec<&'a str> {
        let mut digests = image.history(self.tag.as_str());
        digests.retain(|digest| self.delaying(image, digest).is_none());
        digests
    }

    /// Returns whether a digest only waits for an answer of the upstream.
    pub(super) fn is_over(&self, image: &Image) -> bool {
        let is_held = |digest: &str, since_ms| self.holding(digest, since_ms).is_some();
        !image.acceptable(self.tag.as_str(), self.is_rolling, is_held).is_empty()
    }

    pub(super) fn hold(&self, image: &Image) -> Option<Hold> {
        let (id, tag) = (&self.id, self.tag.as_str());
        let digest = image.newest(tag)?;
        let delaying = self.delaying(image, digest)?;
        let holding = self.holding(digest, image.tagged_ms(tag, digest));
        let (rule, until_ms) = holding.unwrap_or((delaying, None));

        let end = until_ms
            .map_or_else(|| "the upstream confirms it".to_owned(), |at| Timestamp(at).to_string());
        let command = exception_command(&format!("{id}@{digest}"), [rule.name.as_str()]);
        let reason = format!(
            "rule \"{}\" holds back the newest digest of {id}:{tag} until {end}. To allow it, run {command}",
            rule.name
        );
        let version = RefusedVersion {
            upstream: id.upstream().clone(),
            name: id.name().to_owned(),
            version: digest.to_owned(),
            rule: rule.name.clone(),
            refused_by: vec![rule.name.clone()],
        };
        Some(Hold { reason, until_ms, version })
    }

    /// Returns the rule because of which a digest waits. An exception also works without the upstream.
    fn delaying(&self, image: &Image, digest: &str) -> Option<&Rule> {
        if image.is_accepted(self.tag.as_str(), digest) {
            return None;
        }
        Some(self.holding(digest, Some(self.now_ms))?.0)
    }

    fn holding(&self, digest: &str, since_ms: Option<u64>) -> Option<(&Rule, Option<u64>)> {
        let facts = MirroredFacts {
            version: digest,
            published_ms: Some(since_ms?),
            removed: false,
            license: None,
            // Like a file that was added to a release, a move waits even if builds use the version.
            public: PublicFacts { is_late_file: true, ..PublicFacts::default() },
        };
        let policy = self.policy.about_public(&self.id, []);
        policy.holding(&facts, self.now_ms)
    }
}

impl PublicMirror {
    pub(super) fn policy_for(&self, id: &PublicId) -> Result<Arc<Policy>, MirrorFailure> {
        let policy = self.prober.cluster.read().policy();
        policy.map_err(|error| unread(id, &error))
    }

    /// Records the digest that the upstream has just returned for a tag.
    pub(super) async fn record_tag(
        &self,
        id: &PublicId,
        tag: &Tag,
        digest: String,
    ) -> Result<(), MirrorFailure> {
        let cooldown = Cooldown::read(self, id, tag)?;
        if !cooldown.is_rolling
            && let Some(known) = self.image(id).await?
            && let Some(skipped) = known.image.newest(tag.as_str()).filter(|it| *it != digest)
            && cooldown.delaying(&known.image, skipped).is_some()
        {
            let pattern = format!("{}:{tag}", id.name());
            tracing::warn!(upstream = %self.name, tag = pattern, skipped, "a tag has moved again before its digest was accepted, so clients keep an earlier one; if it always moves that fast, add it to `rolling_tags`");
        }

        let amending = self.amend_image(id, move |image| {
            let name = cooldown.tag.as_str();
            image.note_tag(name, &digest, cooldown.now_ms)?;
            let is_held = |digest: &str, since_ms| cooldown.holding(digest, since_ms).is_some();
            image.accept(name, cooldown.is_rolling, is_held);
            Ok(())
        });
        amending.await
    }

    /// Plans a check for the end of a waiting period. Otherwise, a job that runs less often than its tag moves would never get a new digest.
    pub(super) fn confirm_later(&self, id: &PublicId, tag: &Tag, due_ms: u64) {
        let mut awaited = self.images.awaited.lock();
        if awaited.len() < AWAITED_MAX {
            awaited.insert((id.clone(), tag.clone()), due_ms);
        }
    }

    /// Runs the planned checks. Returns only if this upstream needs none.
    pub(in crate::public) async fn confirm_tags(&self) {
        if self.upstream.format() != Format::Image || self.upstream.is_offline() {
            return;
        }

        // A node reads no rules until it has caught up.
        while self.prober.cluster.read().policy_sequence().is_err() {
            sleep(POLL_INTERVAL).await;
        }
        // The log has the reasons of all failures here.
        while Box::pin(self.plan_recorded_tags()).await.is_err() {
            sleep(Duration::from_millis(RETRY_MS)).await;
        }

        loop {
            sleep(POLL_INTERVAL).await;
            let now_ms = self.prober.cluster.time_ms();
            let due = Vec::from_iter(
                self.images.awaited.lock().extract_if(|_, due_ms| *due_ms <= now_ms),
            );
            for ((id, tag), _) in due {
                let checked = Box::pin(self.check_image(&id, &Question::Tag(tag.clone()))).await;
                if checked.is_err_and(|it| it.kind != FailureKind::Missing) {
                    self.confirm_later(&id, &tag, now_ms + RETRY_MS);
                }
            }
        }
    }

    /// Plans the checks of tags that began to wait before this node started.
    async fn plan_recorded_tags(&self) -> Result<(), MirrorFailure> {
        for id in self.documents.packages().await? {
            let Ok(Some(known)) = self.image(&id).await else {
                continue;
            };
            for tag in known.image.tags().flat_map(Tag::parse) {
                if let Some(hold) = Cooldown::read(self, &id, &tag)?.hold(&known.image) {
                    self.confirm_later(&id, &tag, hold.until_ms.unwrap_or(0));
                }
            }
        }
        Ok(())
    }

    /// Returns the record, after the repair of times in the future. Ignoring them would start their waiting periods again with each request.
    pub(super) async fn corrected_image(
        &self,
        id: &PublicId,
    ) -> Result<Option<KnownImage>, MirrorFailure> {
        let (known, now_ms) = (self.image(id).await?, self.prober.cluster.time_ms());
        if !known.as_ref().is_some_and(|it| it.image.has_future_times(now_ms)) {
            return Ok(known);
        }

        let correcting = self.amend_image(id, move |image| {
            image.correct_times(now_ms);
            Ok(())
        });
        match Box::pin(correcting).await {
            Ok(()) => self.image(id).await,
            // Pulls also work while the store accepts no writes.
            Err(_) => Ok(known),
        }
    }
}
