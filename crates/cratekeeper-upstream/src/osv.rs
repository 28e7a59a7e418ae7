//! Reads the reports of the OSV database from a URL or from a directory: `npm/all.zip` has all about npm packages, and each other ecosystem has such an archive, too.

mod archive;
mod changes;
mod host;

use std::fs::File;
use std::path::{Path, PathBuf};
use std::time::UNIX_EPOCH;

use cratekeeper_base::{CaCertificates, spawn_blocking};
use cratekeeper_domain::{AdvisoryTimes, Ecosystem, PublicAdvisories, UpdatedAdvisories};
use futures::future::BoxFuture;

use crate::advisories::Place;
use crate::fault::Fault;
use crate::options::InvalidOption;
use host::Host;

const ARCHIVE: &str = "all.zip";
/// The exporter of google/osv.dev moves reports without packages to the folder `[EMPTY]`, whatever their ecosystem was.
const EMPTIED: &str = "%5BEMPTY%5D";

/// Where the reports about one ecosystem come from. Cheap to clone.
#[derive(Clone)]
pub struct OsvSource {
    ecosystem: Ecosystem,
    origin: Origin,
    text: String,
    contact: String,
    trusted: CaCertificates,
}

#[derive(Clone)]
enum Origin {
    /// The path of the archive.
    Archive(PathBuf),
    Host(Host),
}

/// Identifies the content of a file, so that it is not read again. The default matches no file.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct OsvStamp(Option<String>);

/// What the source has added to a list.
#[derive(Debug)]
pub struct OsvReading {
    pub updated: UpdatedAdvisories,
    /// For the next call, after the list was stored.
    pub stamp: OsvStamp,
    /// False if the list still lacks changes that the source has announced.
    pub is_complete: bool,
}

impl OsvSource {
    /// Validates what the operator wrote. `contact` says how the operator of another host can reach ours.
    pub fn new(
        text: &str,
        ecosystem: Ecosystem,
        contact: &str,
        trusted: &CaCertificates,
    ) -> Result<OsvSource, InvalidOption> {
        let expected = "the absolute path of a directory, or a URL without a password";
        let origin = match Place::new(text, contact, trusted, expected)? {
            Place::Path(path) => Origin::Archive(path.join(ecosystem.title()).join(ARCHIVE)),
            Place::Url(url, client) => Origin::Host(Host::new(url, ecosystem, client)),
        };
        Ok(OsvSource {
            ecosystem,
            origin,
            text: text.to_owned(),
            contact: contact.to_owned(),
            trusted: trusted.clone(),
        })
    }

    /// Returns the source of an ecosystem in the same database. Each has its own client, so that its failures pause no other.
    pub fn for_ecosystem(&self, ecosystem: Ecosystem) -> Result<OsvSource, InvalidOption> {
        if ecosystem == self.ecosystem {
            return Ok(self.clone());
        }
        OsvSource::new(&self.text, ecosystem, &self.contact, &self.trusted)
    }

    pub fn ecosystem(&self) -> Ecosystem {
        self.ecosystem
    }

    /// Returns when the archive in a directory was last renewed.
    pub fn copied_ms(&self) -> BoxFuture<'_, Option<u64>> {
        Box::pin(async move {
            let Origin::Archive(path) = &self.origin else {
                return None;
            };
            let time = tokio::fs::metadata(path).await.ok()?.modified().ok()?;
            let age = time.duration_since(UNIX_EPOCH).unwrap_or_default();
            age.as_millis().try_into().ok()
        })
    }

    /// Checks that the archive exists, without reading its reports.
    pub fn check(&self) -> BoxFuture<'_, Result<(), Fault>> {
        Box::pin(async move {
            match &self.origin {
                Origin::Archive(path) => {
                    let (file, _) = open(path).await?;
                    spawn_blocking(move || archive::check(file)).await?
                }
                Origin::Host(host) => host.check(ARCHIVE).await,
            }
        })
    }

    /// Adds all reports to a list. Returns `None` if the archive still has this stamp. A download needs space in `spool_dir`.
    pub fn read_archive<'a>(
        &'a self,
        known: PublicAdvisories,
        seen: &'a OsvStamp,
        spool_dir: &'a Path,
    ) -> BoxFuture<'a, Result<Option<OsvReading>, Fault>> {
        Box::pin(async move {
            let changed = match &self.origin {
                Origin::Archive(path) => Some(open(path).await?).filter(|(_, stamp)| stamp != seen),
                Origin::Host(host) => host.download(ARCHIVE, seen, spool_dir).await?,
            };
            let Some((file, stamp)) = changed else {
                return Ok(None);
            };
            let ecosystem = self.ecosystem;
            Ok(Some(OsvReading {
                updated: spawn_blocking(move || archive::read(file, ecosystem, known)).await??,
                stamp,
                is_complete: true,
            }))
        })
    }

    /// Adds the reports that a list lacks, one by one. Returns `None` if the list of changes still has this stamp, and [`Fault::Missing`] if the
    /// source has only the archive.
    pub fn read_changes<'a>(
        &'a self,
        known: PublicAdvisories,
        seen: &'a OsvStamp,
        spool_dir: &'a Path,
    ) -> BoxFuture<'a, Result<Option<OsvReading>, Fault>> {
        Box::pin(async move {
            changes::read(self.host()?, known, AdvisoryTimes::lacks, seen, spool_dir).await
        })
    }

    /// The same for reports of the list that no longer name a package, as after some withdrawals.
    pub fn read_emptied<'a>(
        &'a self,
        known: PublicAdvisories,
        seen: &'a OsvStamp,
        spool_dir: &'a Path,
    ) -> BoxFuture<'a, Result<Option<OsvReading>, Fault>> {
        Box::pin(async move {
            let emptied = self.host()?.with_folder(EMPTIED);
            changes::read(&emptied, known, AdvisoryTimes::has_older, seen, spool_dir).await
        })
    }

    fn host(&self) -> Result<&Host, Fault> {
        if let Origin::Host(host) = &self.origin { Ok(host) } else { Err(Fault::Missing) }
    }
}

async fn open(path: &Path) -> Result<(File, OsvStamp), Fault> {
    let not_read = |error| Fault::Unusable(format!("cannot read {}: {error}", path.display()));
    let file = tokio::fs::File::open(path).await.map_err(not_read)?;
    let facts = file.metadata().await.map_err(not_read)?;
    let stamp = format!("{} {:?}", facts.len(), facts.modified().ok());
    Ok((file.into_std().await, OsvStamp(Some(stamp))))
}

fn unusable(reason: impl ToString) -> Fault {
    Fault::Unusable(reason.to_string())
}

#[cfg(test)]
mod tests;
