//! The tags of a public image, and the referrers of its manifests. Lists leave out what the rules refuse.

use std::collections::BTreeSet;
use std::sync::Arc;

use cratekeeper_domain::{ContentDigest, PublicId, Tag};
use cratekeeper_formats::image::public::{Referrer, Referrers};

use super::checks::Question;
use super::rules::Rules;
use crate::Osv;
use crate::checks::FRESH_FOR;
use crate::failure::MirrorFailure;
use crate::measures::Origin;
use crate::public::PublicMirror;

impl PublicMirror {
    /// Returns up to `limit` tags after `last`, in lexical order. Without the upstream, these are the ones that clients have pulled.
    pub async fn image_tags(
        self: &Arc<Self>,
        osv: &Osv,
        id: &PublicId,
        last: Option<&str>,
        limit: usize,
    ) -> Result<Vec<String>, MirrorFailure> {
        let listed = self.listed_tags(id).await;
        let Some(known) = self.image(id).await? else {
            let all = listed?;
            let following = all.iter().filter(|it| Some(it.as_str()) > last);
            return Ok(following.take(limit).cloned().collect());
        };
        let refused = Rules::read(self, osv, id, &known)?.refused()?;
        let is_shown = |tag: &&str| {
            let history = known.image.history(tag);
            history.is_empty() || history.iter().any(|it| !refused.contains(it))
        };
        let upstream = listed.unwrap_or_default();
        let theirs = upstream.iter().map(String::as_str);
        let mut tags = BTreeSet::new();
        let is_wanted = |tag: &&str| Some(*tag) > last && is_shown(tag);
        tags.extend(theirs.filter(is_wanted).take(limit));
        tags.extend(known.image.tags().filter(is_wanted).take(limit));
        Ok(tags.into_iter().take(limit).map(str::to_owned).collect())
    }

    /// Fails while the upstream does not answer. Helm takes the highest tag, so an old list would lead it to one that is not here.
    async fn listed_tags(self: &Arc<Self>, id: &PublicId) -> Result<Arc<[String]>, MirrorFailure> {
        let kept = || self.images.tags.get(id);
        let late = || MirrorFailure::late(id.name(), &self.name);
        if kept().is_none() {
            self.check_first(id, &Question::Tags).await?;
        } else if self.check_again(id, &Question::Tags, FRESH_FOR).await == Origin::Stale
            && self.has_failed(id, &Question::Tags)
        {
            return Err(late());
        }
        kept().ok_or_else(late)
    }

    fn has_failed(&self, id: &PublicId, question: &Question) -> bool {
        let last = self.images.checks.last(id, question);
        last.is_some_and(|(_, result)| result.is_err())
    }

    pub(super) fn keep_tags(&self, id: &PublicId, mut tags: Vec<String>) {
        tags.retain(|it| Tag::parse(it).is_ok());
        tags.sort_unstable();
        tags.dedup();
        let bytes = tags.iter().map(|it| size_of::<String>() + it.len()).sum();
        self.images.tags.insert(id.clone(), tags.into(), bytes);
    }

    /// Returns the descriptors of the manifests about `subject`.
    pub async fn image_referrers(
        self: &Arc<Self>,
        osv: &Osv,
        id: &PublicId,
        subject: &ContentDigest,
    ) -> Result<Vec<Referrer>, MirrorFailure> {
        // Otherwise, each digest that a client invents would become part of the record.
        self.answering(id, &Question::Digest(*subject)).await?;
        let (known, _) = self.answering(id, &Question::Referrers(*subject)).await?;
        let refused = Rules::read(self, osv, id, &known)?.refused()?;
        let listed = known.image.referrers(&subject.to_string());
        let all = listed.into_iter().flat_map(Referrers::descriptors);
        let allowed = all.filter(|it| !refused.contains(it.digest.as_str()));
        Ok(allowed.cloned().collect())
    }
}
