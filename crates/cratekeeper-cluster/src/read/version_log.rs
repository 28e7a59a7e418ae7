//! Entries of the version log, and proofs that it has them.

use cratekeeper_domain::{CanonicalName, Version, Visibility};
use cratekeeper_state::{log_entry, queries};
use cratekeeper_wire::LogEntry;

use super::ReadView;
use crate::api::{ProvenVersions, ReadError, SeenLog};

impl ReadView<'_> {
    /// Returns the entry of a version in the version log. Takes a few reads, and never waits for the log. Check before whether the client can
    /// see the crate.
    pub fn log_entry(
        &self,
        name: &CanonicalName,
        version: &Version,
    ) -> Result<Option<LogEntry>, ReadError> {
        let live = self.complete_state()?.live();
        let row = queries::version_row(&live, name, version)?;
        let entry = row.map(|row| log_entry(&live, row.sequence));
        Ok(entry.transpose()?.flatten())
    }

    /// Finds versions in the version log, except those that the client cannot see. Soon after a start, this reads the rest of the versions, so it
    /// can block for a while. Only an answer after `Cluster::barrier` continues those of all other nodes.
    pub fn prove_versions(
        &self,
        versions: &[(CanonicalName, Version)],
        seen: Option<SeenLog<'_>>,
        visibility: &Visibility,
    ) -> Result<ProvenVersions, ReadError> {
        let state = self.complete_state()?;
        let history = self.history_id()?;
        let mut log = state.version_log.lock();
        // After the lock, because a snapshot can replace the database while another thread reads the log.
        let live = state.live();
        log.catch_up(&live)?;
        let mut proven = Vec::new();
        for (name, version) in versions {
            if state.can_see(visibility, name)?
                && let Some(row) = queries::version_row(&live, name, version)?
            {
                proven.extend(log.prove(&live, &row)?);
            }
        }
        let since = seen.map(|seen| log.since(&live, &seen)).transpose()?;
        Ok(ProvenVersions { history, head: log.head(), since: since.flatten(), versions: proven })
    }
}
