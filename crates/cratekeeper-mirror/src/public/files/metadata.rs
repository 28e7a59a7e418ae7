//! The core metadata of public wheels, from which clients choose versions. It is no use of the wheel, so it causes no event.

mod blocks;
mod extracting;
mod records;

use std::sync::Arc;

use bytes::Bytes;
use cratekeeper_domain::{Checksum, FetchedFile, PublicId};
use cratekeeper_formats::public::{Integrity, ListedFile};
use cratekeeper_formats::pypi::upload::METADATA_ENDING;
use cratekeeper_formats::pypi::wheel::METADATA_BYTES_MAX;
use cratekeeper_upstream::Fault;
use futures::future::BoxFuture;
pub(super) use records::Records;

use crate::failure::{FailureKind, MirrorFailure};
use crate::measures::What;
use crate::public::PublicMirror;
use crate::public::documents::Need;
use crate::shared_tasks::last_report;

type Found = Result<Bytes, MirrorFailure>;

struct Wheel {
    listed: ListedFile,
    /// From the list, or else from its first use.
    integrity: Option<Integrity>,
    /// Its first use, unless that had another SHA-256 than the list.
    known: Option<FetchedFile>,
    /// Names the metadata. It changes when an administrator accepts other content, and with the first use if the list has no hash for it.
    key: Checksum,
}

impl Wheel {
    /// Returns whether clients will accept this as its metadata.
    fn has(&self, metadata: &Bytes) -> bool {
        let listed = self.listed.metadata;
        listed.is_none_or(|listed| listed == Checksum::of(metadata))
    }
}

impl PublicMirror {
    /// Returns the metadata of a wheel. The caller has applied the rules to it. The work continues if the client gives up.
    pub fn metadata<'a>(
        self: &'a Arc<Self>,
        id: &'a PublicId,
        name: &'a str,
    ) -> BoxFuture<'a, Found> {
        Box::pin(async move {
            let wheel = self.wheel(id, name).await?;
            let (records, running) = (&self.files.metadata, &self.files.running_metadata);
            if let Some(metadata) = records.in_memory(wheel.key) {
                return Ok(metadata);
            }
            let mirror = Arc::clone(self);
            let reports = running.join(wheel.key, |reports| async move {
                let found = Box::pin(mirror.recorded_metadata(&wheel)).await;
                reports.send_replace(Some(found));
            });
            let found = last_report(reports).await;
            found.unwrap_or_else(|| Err(MirrorFailure::interrupted()))
        })
    }

    async fn wheel(&self, id: &PublicId, name: &str) -> Result<Wheel, MirrorFailure> {
        let versions = self.documents.versions(id, Need::File(name)).await?;
        let missing = || MirrorFailure::missing(name, &self.name);
        let (_, listed) = versions.by_file(name).ok_or_else(missing)?;
        let is_listed = |file: &FetchedFile| match listed.integrity {
            Some(Integrity::Sha256(hash)) => hash == file.checksum.0,
            _ => true,
        };
        let known = self.files.known(id, &listed.name)?.filter(is_listed);
        // Without either, the metadata can come from unverified parts. That record must not outlast the first use.
        let proof = listed.metadata.or(known.as_ref().map(|it| it.checksum));
        let proof_text = proof.map(|it| it.to_string()).unwrap_or_default();
        let hash = listed.integrity.map(|it| it.to_string()).unwrap_or_default();
        // The hashes alone are not enough, because any package could claim them.
        let key = format!("{id} {} {hash} {proof_text}", listed.name);
        let recorded = known.as_ref().map(|it| Integrity::Sha256(it.checksum.0));
        Ok(Wheel {
            listed: listed.clone(),
            integrity: listed.integrity.or(recorded),
            known,
            key: Checksum::of(key.as_bytes()),
        })
    }

    async fn recorded_metadata(&self, wheel: &Wheel) -> Found {
        let records = &self.files.metadata;
        if let Some(metadata) = records.load(wheel.key).await {
            return Ok(metadata);
        }
        let metadata = self.new_metadata(wheel).await?;
        records.keep(wheel.key, &metadata).await;
        Ok(metadata)
    }

    async fn new_metadata(&self, wheel: &Wheel) -> Found {
        let name = &wheel.listed.name;
        let stored = self.extract_stored(wheel).await;
        if let Some(metadata) = stored.filter(|it| wheel.has(it)) {
            return Ok(metadata);
        }
        if self.upstream.is_offline() {
            let kind = FailureKind::Denied;
            return Err(MirrorFailure::offline_public(kind, name, &self.name));
        }
        if let Some(metadata) = self.published_metadata(wheel).await? {
            return Ok(metadata);
        }
        let metadata = self.extract_upstream(wheel).await?;
        if wheel.has(&metadata) { Ok(metadata) } else { Err(self.wrong_bytes(name)) }
    }

    /// Returns the file that the upstream has next to the wheel. Some proxies list it, but return 404 or an error page.
    async fn published_metadata(&self, wheel: &Wheel) -> Result<Option<Bytes>, MirrorFailure> {
        if wheel.listed.metadata.is_none() {
            return Ok(None);
        }
        let (name, url) = (&wheel.listed.name, wheel.listed.url() + METADATA_ENDING);
        let asking = self.upstream.small_file(&url, METADATA_BYTES_MAX);
        match self.measures.request(What::Tarball, name, asking).await {
            Ok(metadata) => {
                self.measures.received_bytes.increment(metadata.len() as u64);
                Ok(Some(metadata).filter(|it| wheel.has(it)))
            }
            Err(Fault::Missing | Fault::Unusable(_)) => Ok(None),
            Err(fault) => Err(MirrorFailure::of_fault(&fault, name, &self.name)),
        }
    }

    fn wrong_bytes(&self, name: &str) -> MirrorFailure {
        self.measures.note_corrupt(name);
        tracing::error!(upstream = %self.name, tarball = name, "an upstream has returned a wheel or its metadata with a wrong checksum; it was not stored");
        MirrorFailure::corrupt(name, &self.name)
    }
}
