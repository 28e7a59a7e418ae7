//! Finds the address, the hash, the size and the date of a file that must come from the upstream.

use std::time::Duration;

use cratekeeper_domain::PublicId;
use cratekeeper_formats::public::{ListedFile, PublicDocument, PublicVersions, list_path, read};
use cratekeeper_upstream::{DocumentAnswer, Fault, FilePart};
use tokio::time::timeout;

use super::fetching::FileRequest;
use super::stored::CacheMiss;
use crate::failure::MirrorFailure;
use crate::measures::What;
use crate::public::PublicMirror;
use crate::public::documents::Need;
use crate::public::owner::must_be_public;
use crate::public::work::UNPACKING;

/// Maximum time that a download waits for its date. Builds need none.
const DATE_TIMEOUT: Duration = Duration::from_secs(2);
/// Maximum wait for the size of a file. Clients can do without it, and no later request could join this one.
const SIZE_TIMEOUT: Duration = Duration::from_secs(20);

/// `None` if the version was not probed. Otherwise, its date can still be unknown.
pub(super) type ProbedDate = Option<Option<u64>>;

/// A file, and what the history must know about its version.
pub(super) struct Listing {
    pub(super) version: String,
    pub(super) license: Option<String>,
    pub(super) file: ListedFile,
}

impl Listing {
    fn find(versions: &PublicVersions, name: &str) -> Option<Listing> {
        let (version, file) = versions.by_file(name)?;
        Some(Listing {
            version: version.version.clone(),
            license: version.license.clone(),
            file: file.clone(),
        })
    }
}

impl PublicMirror {
    /// Returns the size of a file without fetching it, if the document or the upstream's host names one.
    pub async fn file_bytes(
        &self,
        id: &PublicId,
        name: &str,
    ) -> Result<Option<u64>, MirrorFailure> {
        let versions = self.documents.versions(id, Need::File(name)).await?;
        let missing = || MirrorFailure::missing(name, &self.name);
        let (_, file) = versions.by_file(name).ok_or_else(missing)?;
        if file.bytes.is_some() || self.upstream.is_offline() {
            return Ok(file.bytes);
        }
        let url = file.url();
        let asking = self.upstream.file_part(&url, 0..1);
        let measured = self.measures.request(What::Tarball, name, asking);
        let Ok(answer) = timeout(SIZE_TIMEOUT, measured).await else {
            return Ok(None);
        };
        match answer {
            Ok(FilePart::Part { file_bytes, .. }) => Ok(Some(file_bytes)),
            Ok(FilePart::Whole(transfer)) => Ok(transfer.bytes),
            Err(fault) => Err(MirrorFailure::of_fault(&fault, name, &self.name)),
        }
    }

    /// Returns the time from which rules compute the age of a Maven file.
    pub async fn published_ms(&self, id: &PublicId, version: &str, name: &str) -> Option<u64> {
        let finding = async {
            if let Some(probed_ms) = self.probed_ms(id, version).await.ok()? {
                return probed_ms;
            }

            // Another node has probed the version, or the record is lost. Update bots only read the date of the POM.
            if !name.ends_with(".pom") || self.upstream.health().failures > 0 {
                return None;
            }
            let versions = self.documents.versions(id, Need::File(name)).await.ok()?;
            versions.get(version)?.published_ms
        };
        timeout(DATE_TIMEOUT, finding).await.ok()?
    }

    /// Returns the date of a version in the record, or `None` if the record has none of its files. Reads each edition only once for a version.
    async fn probed_ms(&self, id: &PublicId, version: &str) -> Result<ProbedDate, MirrorFailure> {
        let key = (id.clone(), version.to_owned());
        let kept = self.files.dates.get(&key);
        if let Some((_, date)) = kept.filter(|it| Some(it.0) == self.documents.edition(id)) {
            return Ok(date);
        }

        let Some(recorded) = self.documents.stored_versions(id).await? else {
            return Ok(None);
        };
        let probed = recorded.get(version).filter(|it| !it.files.is_empty());
        let date = probed.map(|it| it.published_ms);
        if let Some(edition) = self.documents.edition_of(id, &recorded) {
            let bytes = 2 * id.name().len() + version.len();
            self.files.dates.insert(key, (edition, date), bytes);
        }
        Ok(date)
    }

    /// Fails for a name that has become private.
    pub(super) async fn listed(&self, wanted: &FileRequest) -> Result<Listing, MirrorFailure> {
        let (id, name) = (&wanted.id, wanted.name.as_str());
        let listed = match self.documents.versions(id, Need::File(name)).await {
            Ok(versions) => Listing::find(&versions, name),
            // The document is in the store, too. The recorded checksum makes it safe to use the upstream's.
            Err(_) if wanted.lack == CacheMiss::Unreachable => {
                self.listed_upstream(id, name).await?
            }
            Err(failure) => return Err(failure),
        };
        listed.ok_or_else(|| MirrorFailure::missing(name, &self.name))
    }

    async fn listed_upstream(
        &self,
        id: &PublicId,
        name: &str,
    ) -> Result<Option<Listing>, MirrorFailure> {
        must_be_public(&self.files.cluster, id)?;
        if id.format().facts().is_probed {
            let probed = self.prober.probe(id, name, None).await?;
            let document = probed.map(|it| PublicDocument::Inventory(id.format(), it));
            return Ok(document.and_then(|it| Listing::find(&it.versions(), name)));
        }
        let asking = async {
            let answer = match list_path(id) {
                Some(path) => self.upstream.list(&path, None, || {}).await?,
                None => self.upstream.document(id.name(), None).await?,
            };
            let DocumentAnswer::Document { body, url, .. } = answer else {
                return Ok(None);
            };
            let (package, file) = (id.clone(), name.to_owned());
            let reading = UNPACKING.run(move || {
                let bytes = body.unpack()?;
                let document =
                    read(&package, &bytes, &url).map_err(|it| Fault::Unusable(it.sentence))?;
                Ok(Listing::find(&document.versions(), &file))
            });
            let result = reading.await;
            result.map_err(|error| Fault::Unusable(error.to_string()))?
        };
        let listed = self.measures.request(What::Index, id.name(), asking).await;
        listed.map_err(|fault| MirrorFailure::of_fault(&fault, name, &self.name))
    }
}
