//! The keys and attestations of an npm upstream, with which clients verify packages. They pass unchanged, and stay in memory for a while.

use bytes::Bytes;
use cratekeeper_base::{SizedCache, memory};
use cratekeeper_domain::PublicId;
use cratekeeper_upstream::Fault;
use tokio::time::Instant;

use super::PublicMirror;
use super::documents::Need;
use crate::checks::FRESH_FOR;
use crate::failure::{FailureKind, MirrorFailure};
use crate::measures::What;

/// The last answer for each path, and its time. `None` if the upstream has nothing there.
pub(super) struct Signatures(SizedCache<String, (Option<Bytes>, Instant)>);

impl Default for Signatures {
    fn default() -> Signatures {
        Signatures(SizedCache::new(memory::SIGNATURES))
    }
}

impl PublicMirror {
    pub async fn keys(&self) -> Result<Bytes, MirrorFailure> {
        self.passed("-/npm/v1/keys".to_owned(), "the keys").await
    }

    /// The upstream is only asked for what its document names. So it sees no private name, and no text that a client has made up.
    pub async fn attestations(&self, id: &PublicId, version: &str) -> Result<Bytes, MirrorFailure> {
        let versions = self.documents.versions(id, Need::Version(version)).await?;
        let what = format!("the attestations of {}", id.name());
        let attested = versions.get(version).filter(|it| it.has_attestation);
        let listed = attested.ok_or_else(|| MirrorFailure::missing(&what, &self.name))?;
        let name = id.name().replace('/', "%2f");
        let path = format!("-/npm/v1/attestations/{name}@{}", listed.version);
        self.passed(path, &what).await
    }

    /// The last answer is better than an error.
    async fn passed(&self, path: String, what: &str) -> Result<Bytes, MirrorFailure> {
        if self.upstream.is_offline() {
            let kind = FailureKind::Missing;
            return Err(MirrorFailure::offline_public(kind, what, &self.name));
        }
        let last = self.signatures.0.get(&path);
        let json = match last {
            Some((json, at)) if at.elapsed() < FRESH_FOR => json,
            _ => match (self.ask_for(path, what).await, last) {
                (Ok(json), _) | (Err(_), Some((json, _))) => json,
                (Err(fault), None) => {
                    return Err(MirrorFailure::of_fault(&fault, what, &self.name));
                }
            },
        };
        json.ok_or_else(|| MirrorFailure::missing(what, &self.name))
    }

    async fn ask_for(&self, path: String, what: &str) -> Result<Option<Bytes>, Fault> {
        let asking = self.upstream.small_json(&path);
        let json = self.measures.request(What::Index, what, asking).await?;
        let bytes = path.len() + json.as_ref().map_or(0, Bytes::len);
        let answer = (json.clone(), Instant::now());
        self.signatures.0.insert(path, answer, bytes);
        Ok(json)
    }
}
