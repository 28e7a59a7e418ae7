//! Applies `hide` rules to what only a file reveals. They spare versions in use, so this must happen before the file is recorded.

use cratekeeper_domain::{FetchedFile, Format, PublicId};
use cratekeeper_formats::maven::public::pom_name;

use crate::Osv;
use crate::failure::MirrorFailure;
use crate::public::PublicMirror;
use crate::public::documents::Need;
use crate::public::verdicts::PublicVerdicts;

impl PublicMirror {
    /// Fails if a rule hides the version of a new file.
    pub(super) async fn refuse_hidden(
        &self,
        osv: &Osv,
        id: &PublicId,
        file: &FetchedFile,
    ) -> Result<(), MirrorFailure> {
        // Only the POM has the license, and a known one has passed.
        let needs_pom = id.format() == Format::Maven && !file.name.ends_with(".pom");
        if needs_pom && self.files.known(id, &pom_name(id.name(), &file.version))?.is_some() {
            return Ok(());
        }

        let cluster = &self.files.cluster;
        let versions = self.documents.versions(id, Need::File(&file.name)).await?;
        let verdicts = PublicVerdicts::read(cluster, osv, id)?;
        let Some(failure) = verdicts.at(Some(&versions), cluster.time_ms()).hidden_content(file)
        else {
            return Ok(());
        };

        if !needs_pom {
            self.note_license(id, file.clone()).await?;
        }
        self.measures.refusals.deny.increment(1);
        Err(failure)
    }

    /// Lets lists omit the version, and spares its next request the fetch.
    async fn note_license(&self, id: &PublicId, file: FetchedFile) -> Result<(), MirrorFailure> {
        let package = id.clone();
        let revising = self.documents.revise(id, move |known| {
            known.map_or(Ok(None), |document| {
                document.open(&package, |it| it.with_license_of(&file))
            })
        });
        revising.await.map(drop)
    }
}
