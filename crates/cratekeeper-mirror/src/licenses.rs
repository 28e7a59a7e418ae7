//! Records the licenses of mirrored versions, because rules can depend on them. The index of an upstream does not contain them.

use std::io;
use std::sync::Arc;
use std::time::Duration;

use cratekeeper_base::with_causes;
use cratekeeper_domain::{Actor, UpstreamCommand};
use cratekeeper_store::spool::{Spool, SpooledFile};
use futures::TryStreamExt;

use super::fetches::{Fetcher, MirroredTarball};

const RECORD_TIMEOUT: Duration = Duration::from_secs(10);

impl Fetcher {
    pub(super) async fn record_license(&self, tarball: &MirroredTarball, license: String) {
        let command = UpstreamCommand::RecordLicense {
            krate: tarball.krate.clone(),
            version: tarball.version.clone(),
            checksum: tarball.checksum,
            license,
        };
        let (by, command) = (Actor::default(), command.into());
        let recorded = self.cluster.execute_within(by, command, RECORD_TIMEOUT).await;
        if let Err(error) = recorded {
            let error = with_causes(&error);
            tracing::warn!(%tarball, error, "cannot record the license of a mirrored version; a download that needs it tries again");
        }
    }

    /// Records the license of a tarball that is already stored. This is rare: another mirror may have stored it, or the first attempt has
    /// failed. Returns false if the tarball cannot be used.
    pub(super) async fn read_stored_license(&self, tarball: &MirroredTarball) -> bool {
        // The copy can be that of our own crate with this name. Then only the upstream can show that it has the same tarball.
        let own_name = tarball.krate.own_name();
        if own_name.is_some_and(|name| !matches!(self.cluster.read().has_crate(&name), Ok(false))) {
            return false;
        }
        let stored = match self.copy(tarball).await {
            Ok(stored) => Arc::new(stored),
            Err(error) => {
                let error = with_causes(&error);
                tracing::warn!(%tarball, error, "cannot read a stored tarball, so its license stays unknown until it is fetched again");
                return false;
            }
        };
        let Ok(license) = self.verify(tarball, &stored).await else {
            return false;
        };
        self.record_license(tarball, license).await;
        true
    }

    async fn copy(&self, tarball: &MirroredTarball) -> io::Result<SpooledFile> {
        let stored = self.store.read_cached(tarball.checksum.into(), None).await;
        let (_, mut stream) = stored.map_err(io::Error::other)?;
        let mut spool = Spool::new(&self.receiver.disk.spool_dir);
        while let Some(chunk) = stream.try_next().await.map_err(io::Error::other)? {
            spool.write(&chunk).await?;
        }
        spool.finish().await
    }
}
