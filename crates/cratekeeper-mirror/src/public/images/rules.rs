//! Applies the rules to the manifests and blobs of an image. A client gets a file if the rules allow one of the versions that contain it.

use std::collections::BTreeSet;
use std::sync::Arc;

use cratekeeper_domain::{FetchedFile, Policy, PolicyVerdict, PublicId};

use super::KnownImage;
use crate::Osv;
use crate::failure::{FailureKind, MirrorFailure};
use crate::public::PublicMirror;
use crate::public::verdicts::PublicVerdicts;

/// Maximum number of versions of a tag whose platforms are compared. Each needs a lookup for each of its files.
const COMPARED_MAX: usize = 8;

pub(super) struct Rules<'a> {
    mirror: &'a PublicMirror,
    osv: &'a Osv,
    id: &'a PublicId,
    known: &'a KnownImage,
    policy: Arc<Policy>,
    now_ms: u64,
}

impl PublicMirror {
    /// Returns a record, and up to `limit` allowed versions with this file in it. Fails with the reason why the newest is refused.
    pub(super) async fn allowing(
        &self,
        osv: &Osv,
        id: &PublicId,
        known: KnownImage,
        digest: &str,
        limit: usize,
    ) -> Result<(KnownImage, Vec<String>), MirrorFailure> {
        let allowed = |known: KnownImage| {
            let versions = Rules::read(self, osv, id, &known)?.allowed(digest, limit)?;
            Ok((known, versions))
        };
        let refusal = match allowed(known) {
            Err(refusal) => refusal,
            found => return found,
        };
        // Another node may just have given the client a new version that shares this file.
        let result = match self.reload(id).await {
            Ok(Some(newest)) => allowed(newest),
            Ok(None) | Err(_) => Err(refusal),
        };
        result.inspect_err(|it| self.count_refusal(it))
    }

    pub(super) fn count_refusal(&self, failure: &MirrorFailure) {
        if failure.kind == FailureKind::Denied {
            self.measures.refusals.deny.increment(1);
        }
    }
}

impl<'a> Rules<'a> {
    pub(super) fn read(
        mirror: &'a PublicMirror,
        osv: &'a Osv,
        id: &'a PublicId,
        known: &'a KnownImage,
    ) -> Result<Rules<'a>, MirrorFailure> {
        Ok(Rules {
            policy: mirror.policy_for(id)?,
            mirror,
            osv,
            id,
            known,
            now_ms: mirror.prober.cluster.time_ms(),
        })
    }

    /// Returns the first `limit` free digests. Without any, it returns those that are only allowed because builds have used them.
    pub(super) fn choose<'d>(
        &self,
        digests: impl IntoIterator<Item = &'d str>,
        limit: usize,
    ) -> Result<Vec<&'d str>, MirrorFailure> {
        let (mut free, mut in_use) = (Vec::new(), Vec::new());
        for digest in digests {
            let versions = self.known.versions_for(digest);
            let judged = self.on(digest)?.at(Some(&versions), self.now_ms).explain(digest);
            match judged.verdict {
                PolicyVerdict::Free => free.push(digest),
                PolicyVerdict::Hidden { .. } if judged.in_use => in_use.push(digest),
                PolicyVerdict::Hidden { .. } | PolicyVerdict::Denied { .. } => {}
            }
            if free.len() == limit {
                break;
            }
        }
        in_use.truncate(limit);
        Ok(if free.is_empty() { in_use } else { free })
    }

    /// Returns the allowed digest of a tag that clients get without the upstream.
    pub(super) fn fallback<'d>(
        &self,
        candidates: &[&'d str],
    ) -> Result<Option<&'d str>, MirrorFailure> {
        let image = &self.known.image;
        let is_stored = |digest: &str| self.mirror.files.is_stored(self.id, digest);
        let complete = candidates.iter().filter(|it| image.is_complete(it, is_stored));

        // An offline mirror never gets a platform that bundles no longer bring, so the tag would stop moving.
        let is_offline = self.mirror.upstream.is_offline();
        let limit = if is_offline { 1 } else { COMPARED_MAX };
        let allowed = self.choose(complete.copied(), limit)?;
        Ok(image.fallback(&allowed, &is_stored))
    }

    /// Returns whether clients can get a platform of an allowed index.
    pub(super) fn allows_platform(&self, digest: &str) -> bool {
        !self.is_named(digest) || self.check(digest).is_ok()
    }

    /// Returns whether clients can get a blob through the first manifest that names it. Thousands of versions can share a layer, and one is enough.
    pub(super) fn allows_first_parent(&self, blob: &str) -> bool {
        let first = self.known.image.parents(blob).next();
        !self.is_named(blob) && first.is_some_and(|(parent, _)| self.allowed(parent, 1).is_ok())
    }

    /// Returns the versions that no client can get.
    pub(super) fn refused(&self) -> Result<BTreeSet<&'a str>, MirrorFailure> {
        let versions: &'a _ = &*self.known.versions;
        let unused = self.with_only(None).on_all(versions, self.now_ms);
        let mut refused = BTreeSet::new();
        for (listed, verdict) in versions.versions.iter().zip(unused) {
            let version = listed.version.as_str();
            let is_refused = match verdict {
                PolicyVerdict::Free => false,
                PolicyVerdict::Hidden { .. } => {
                    let manifest = self.mirror.files.known(self.id, version)?;
                    manifest.is_none_or(|it| it.version != version)
                }
                PolicyVerdict::Denied { .. } => true,
            };
            refused.extend(is_refused.then_some(version));
        }
        Ok(refused)
    }

    /// Fails if a rule refuses a version.
    pub(super) fn allow(&self, version: &str) -> Result<(), MirrorFailure> {
        let checked = self.check(version);
        checked.inspect_err(|it| self.mirror.count_refusal(it))
    }

    fn allowed(&self, digest: &str, limit: usize) -> Result<Vec<String>, MirrorFailure> {
        let mut refusal = None;
        let mut passes = |manifest: &str| match self.check(manifest) {
            Ok(()) => true,
            Err(failure) => {
                refusal.get_or_insert(failure);
                false
            }
        };
        let is_open = |manifest: &str| !self.is_named(manifest) || passes(manifest);
        let versions = self.known.image.versions_of(digest, is_open);
        let allowed = versions.into_iter().filter(|it| passes(it)).take(limit);
        let found: Vec<String> = allowed.map(str::to_owned).collect();
        if found.is_empty() {
            let missing = || MirrorFailure::missing(digest, &self.mirror.name);
            return Err(refusal.unwrap_or_else(missing));
        }
        Ok(found)
    }

    /// A platform shares the verdict of its index, unless a rule names its own digest.
    fn is_named(&self, digest: &str) -> bool {
        self.policy.about_public(self.id, []).names_exactly(digest)
    }

    fn check(&self, version: &str) -> Result<(), MirrorFailure> {
        let (versions, measures) = (self.known.versions_for(version), &self.mirror.measures);
        self.on(version)?.at(Some(&versions), self.now_ms).check_file(version, version, measures)
    }

    /// An image can have thousands of files, so this reads only the one that shows whether a version is in use: its own manifest.
    fn on(&self, version: &str) -> Result<PublicVerdicts, MirrorFailure> {
        Ok(self.with_only(self.mirror.files.known(self.id, version)?))
    }

    fn with_only(&self, file: Option<FetchedFile>) -> PublicVerdicts {
        let policy = Arc::clone(&self.policy);
        PublicVerdicts::with_only(policy, self.osv, self.id, file, self.now_ms)
    }
}
