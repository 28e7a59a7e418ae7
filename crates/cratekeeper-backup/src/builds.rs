//! Finds the events after which a version forgets a build of a Maven snapshot.

use std::collections::HashMap;

use cratekeeper_domain::Checksum;
use cratekeeper_domain::limits::SNAPSHOT_BUILDS_MAX;

/// The newest builds of each version, in the order of their last files. Versions and builds are hashes of their names.
///
/// A build is forgotten when enough others have received a file after it. So this can begin at any event: earlier ones change nothing for the builds that
/// it sees.
#[derive(Default)]
pub(crate) struct NewestBuilds(HashMap<Checksum, Vec<Checksum>>);

impl NewestBuilds {
    /// Notes a file of this build. Returns the build that the version forgets because of it.
    pub(crate) fn add(&mut self, version: Checksum, build: Checksum) -> Option<Checksum> {
        let builds = self.0.entry(version).or_default();
        builds.retain(|known| *known != build);
        builds.push(build);
        (builds.len() > SNAPSHOT_BUILDS_MAX).then(|| builds.remove(0))
    }
}
