//! First uses: which versions of mirrored crates an account has downloaded, and since when. After an attack, they show who is affected.

use std::collections::BTreeMap;

use crate::checksum::Checksum;
use crate::event::UseEvent;
use crate::krate::Version;

/// Versions of one mirrored crate that one account has used, each with the time of the first use.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct UsedVersions(pub BTreeMap<(Version, Checksum), u64>);

impl UsedVersions {
    pub(crate) fn fold(&mut self, event: &UseEvent, time_ms: u64) {
        let UseEvent::VersionUsed { version, checksum } = event;
        let first = (version.clone(), *checksum);
        self.0.entry(first).or_insert(time_ms);
    }
}
