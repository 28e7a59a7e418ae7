//! Finds the address and the hash of a file that must come from the upstream.

use cratekeeper_domain::PublicId;
use cratekeeper_formats::npm::public::{PublicVersion, read};
use cratekeeper_upstream::{DocumentAnswer, Fault};

use super::fetching::Wanted;
use super::stored::Lack;
use crate::mirror::failure::MirrorFailure;
use crate::mirror::measures::What;
use crate::mirror::public::PublicMirror;
use crate::mirror::public::documents::Need;
use crate::mirror::public::owner::must_be_public;
use crate::mirror::public::work::heavy;

impl PublicMirror {
    /// Fails for a name that has become private.
    pub(super) async fn listed(&self, wanted: &Wanted) -> Result<PublicVersion, MirrorFailure> {
        let (id, name) = (&wanted.id, wanted.name.as_str());
        let listed = match self.documents.versions(id, Need::File(name)).await {
            Ok(versions) => versions.by_file(name).cloned(),
            // The document is in the store, too. The recorded checksum makes it safe to use the upstream's.
            Err(_) if wanted.lack == Lack::Unreachable => self.listed_upstream(id, name).await?,
            Err(failure) => return Err(failure),
        };
        listed.ok_or_else(|| MirrorFailure::missing(name, &self.name))
    }

    async fn listed_upstream(
        &self,
        id: &PublicId,
        name: &str,
    ) -> Result<Option<PublicVersion>, MirrorFailure> {
        must_be_public(&self.files.cluster, id)?;
        let asking = async {
            let answer = self.upstream.document(id.name(), None).await?;
            let DocumentAnswer::Document { body, .. } = answer else {
                return Ok(None);
            };
            let (package, file) = (id.name().to_owned(), name.to_owned());
            let reading = heavy(move || {
                let json = body.unpack()?;
                let document = read(&package, &json).map_err(|it| Fault::Unusable(it.sentence))?;
                Ok(document.versions().by_file(&file).cloned())
            });
            let result = reading.await;
            result.map_err(|error| Fault::Unusable(error.to_string()))?
        };
        let listed = self.measures.request(What::Index, id.name(), asking).await;
        listed.map_err(|fault| MirrorFailure::of_fault(&fault, name, &self.name))
    }
}
