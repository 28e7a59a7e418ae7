//! What this registry notes about a mirrored version when it first sees it.

use crate::krate::Version;

/// What the line of a version does not contain. Times come from the leader's clock.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct FirstSeen {
    pub version: Version,
    /// First answer with the version, if its line has no time, or one that was in the future.
    pub published_ms: Option<u64>,
    /// First answer in which the version was yanked, if it was not yanked before.
    pub yanked_ms: Option<u64>,
    /// See [`UpstreamVersion::license`](crate::UpstreamVersion::license).
    pub license: Option<String>,
}

impl FirstSeen {
    pub(crate) fn is_empty(&self) -> bool {
        self.published_ms.is_none() && self.yanked_ms.is_none() && self.license.is_none()
    }

    /// Maximum size in an event.
    pub(crate) fn bytes(&self) -> usize {
        let license = self.license.as_ref().map_or(0, String::len);
        self.version.to_string().len() + license + 32
    }
}
