//! Finds the manifest that a client gets for a tag or a digest. A manifest is fetched only when the rules allow it.

use std::sync::Arc;

use bytes::{Bytes, BytesMut};
use cratekeeper_domain::limits::IMAGE_MANIFEST_BYTES_MAX;
use cratekeeper_domain::{ContentDigest, PublicId, Tag};
use cratekeeper_formats::image::path::Reference;
use cratekeeper_formats::image::public::Manifest;
use futures::TryStreamExt;
use futures::future::BoxFuture;

use super::KnownImage;
use super::checks::Question;
use super::rules::Rules;
use super::waiting::Cooldown;
use crate::Osv;
use crate::checks::MISSING_FOR;
use crate::failure::MirrorFailure;
use crate::measures::Origin;
use crate::public::PublicMirror;
use crate::public::files::ReadFrom;
use crate::public::work::UNPACKING;

/// Maximum number of indexes for which the download of a platform counts. An index changes with each of its platforms.
const INDEXES_MAX: usize = 32;

pub struct PublicManifest {
    pub digest: String,
    pub media_type: String,
    pub text: Bytes,
    /// The versions that the client is pulling, or could be.
    pub versions: Vec<String>,
    /// Why the tag does not resolve to the upstream's digest yet.
    pub warning: Option<String>,
}

impl PublicMirror {
    /// Returns a manifest that the rules allow. Its version is in use from then on.
    pub fn manifest<'a>(
        self: &'a Arc<Self>,
        osv: &'a Osv,
        id: &'a PublicId,
        reference: &'a Reference,
    ) -> BoxFuture<'a, Result<PublicManifest, MirrorFailure>> {
        Box::pin(async move {
            let question = match reference {
                Reference::Tag(tag) => Question::Tag(tag.clone()),
                Reference::Digest(digest) => Question::Digest(*digest),
            };
            let (known, origin) = self.answering(id, &question).await?;
            self.measures.index_files.count(origin);
            match reference {
                Reference::Tag(tag) => {
                    let rules = Rules::read(self, osv, id, &known)?;
                    self.tagged(id, &known, &rules, tag, origin).await
                }
                Reference::Digest(digest) => {
                    let name = digest.to_string();
                    let (newest, versions) =
                        self.allowing(osv, id, known, &name, INDEXES_MAX).await?;
                    let manifest = self.read_manifest(id, &newest, &name).await?;
                    Ok(PublicManifest { versions, ..manifest })
                }
            }
        })
    }

    /// Returns the newest allowed manifest that has completed its waiting period at the tag.
    async fn tagged(
        self: &Arc<Self>,
        id: &PublicId,
        known: &KnownImage,
        rules: &Rules<'_>,
        tag: &Tag,
        origin: Origin,
    ) -> Result<PublicManifest, MirrorFailure> {
        let (image, cooldown) = (&known.image, Cooldown::read(self, id, tag)?);
        let hold = cooldown.hold(image);
        if let Some(until_ms) = hold.as_ref().and_then(|it| it.until_ms) {
            self.confirm_later(id, tag, until_ms);
        }
        let warning = hold.as_ref().map(|it| it.reason.clone());

        let candidates = cooldown.candidates(image);
        let Some(wanted) = rules.choose(candidates.iter().copied(), 1)?.pop() else {
            // The client gets the reason for the newest.
            let missing = || MirrorFailure::missing(tag.as_str(), &self.name);
            rules.allow(image.newest(tag.as_str()).ok_or_else(missing)?)?;
            let held = hold.ok_or_else(missing)?;
            let refusal = MirrorFailure::by_policy(held.reason, held.version);
            self.count_refusal(&refusal);
            return Err(refusal);
        };
        rules.allow(wanted)?;

        let fallback = || rules.fallback(&candidates);
        let served = self.available(id, known, wanted, origin, fallback).await?;
        let is_news = origin == Origin::Upstream || image.manifest(wanted).is_none();
        if is_news && served.digest == wanted {
            // This client needs none of that.
            drop(Box::pin(self.carry_platforms(id, rules, &candidates, &served)).await);
        }
        Ok(PublicManifest { warning, ..served })
    }

    /// If the upstream cannot deliver the wanted manifest, the tag stays at one that clients can pull from here.
    async fn available<'a>(
        self: &Arc<Self>,
        id: &PublicId,
        known: &KnownImage,
        wanted: &str,
        origin: Origin,
        fallback: impl Fn() -> Result<Option<&'a str>, MirrorFailure>,
    ) -> Result<PublicManifest, MirrorFailure> {
        let is_unfetched = known.image.manifest(wanted).is_none();
        let is_cut_off = origin == Origin::Stale
            || !self.upstream.health().pause().is_zero()
            || (is_unfetched && self.has_just_failed(id, wanted));
        if is_cut_off && let Some(complete) = fallback()? {
            return self.read_manifest(id, known, complete).await;
        }
        let failure = match self.read_manifest(id, known, wanted).await {
            Err(failure) if is_unfetched => failure,
            result => return result,
        };
        let Some(complete) = fallback()? else {
            return Err(failure);
        };
        if let Ok(digest) = ContentDigest::parse(wanted) {
            let checks = &self.images.checks;
            checks.note(id, Question::Digest(digest), Err(failure));
        }
        self.read_manifest(id, known, complete).await
    }

    fn has_just_failed(&self, id: &PublicId, version: &str) -> bool {
        let question = ContentDigest::parse(version).map(Question::Digest).ok();
        let last = question.and_then(|it| self.images.checks.last(id, &it));
        last.is_some_and(|(age, result)| age < MISSING_FOR && result.is_err())
    }

    /// The record has the parts of a manifest before a client gets it, so that every node serves them.
    pub(super) async fn read_manifest(
        self: &Arc<Self>,
        id: &PublicId,
        known: &KnownImage,
        digest: &str,
    ) -> Result<PublicManifest, MirrorFailure> {
        let text = self.text_of(id, digest).await?;
        let media_type = match known.image.manifest(digest) {
            Some(manifest) => manifest.media_type.clone(),
            None => Box::pin(self.record_manifest(id, digest, text.clone())).await?,
        };
        Ok(PublicManifest {
            digest: digest.to_owned(),
            media_type,
            text,
            versions: vec![digest.to_owned()],
            warning: None,
        })
    }

    /// Returns the type of the manifest.
    pub(super) async fn record_manifest(
        &self,
        id: &PublicId,
        digest: &str,
        text: Bytes,
    ) -> Result<String, MirrorFailure> {
        let what = format!("{}@{digest}", id.name());
        let reading = UNPACKING.run(move || Manifest::read(&text)).await;
        let result = reading.map_err(|error| MirrorFailure::here(&error, &what, &self.name))?;
        let manifest = result.map_err(|it| MirrorFailure::unsupported(&it, &what, &self.name))?;
        let (name, media_type) = (digest.to_owned(), manifest.media_type.clone());
        let adding = self.amend_image(id, move |image| {
            image.add_manifest(&name, manifest.clone());
            Ok(())
        });
        adding.await.map(|()| media_type)
    }

    async fn text_of(
        self: &Arc<Self>,
        id: &PublicId,
        digest: &str,
    ) -> Result<Bytes, MirrorFailure> {
        let key = (id.clone(), digest.to_owned());
        if let Some(text) = self.images.texts.get(&key) {
            self.store_again(id, digest)?;
            return Ok(text);
        }
        let (_, mut chunks) = self.open(id, digest, None, ReadFrom::Cache).await?;
        let mut whole = BytesMut::new();
        while let Some(chunk) = chunks.try_next().await? {
            whole.extend_from_slice(&chunk);
            // An index can name a layer as one of its manifests.
            if whole.len() > IMAGE_MANIFEST_BYTES_MAX {
                return Err(MirrorFailure::unusable(digest, &self.name));
            }
        }
        let text = whole.freeze();
        self.images.texts.insert(key, text.clone(), text.len());
        Ok(text)
    }
}
