//! Events about lists of contents, dismissals and reported findings.

use super::{CrateEvent, Event, ImageEvent, PackageEvent};
use crate::audit::{Dismissal, FindingsReport, SbomObject, SbomOrigin};
use crate::format::Ecosystem;
use crate::name::{Login, PackageId, Pattern, StreamId};
use crate::package::Mark;

/// An event in the stream with the lists of a package. A release is a version as it was published, or the digest of a manifest.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum SbomEvent {
    /// Replaces the list of the same origin. One of the worker also ends its failure.
    Stored { release: String, origin: SbomOrigin, list: SbomObject },
    /// The worker could not list a manifest that has no list from it.
    Failed { release: String, reason: String },
}

/// An event in the stream `audit`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum AuditEvent {
    /// From now on, nodes maintain the advisories of this ecosystem.
    EcosystemNamed {
        ecosystem: Ecosystem,
    },
    /// Replaces what the same author has dismissed for this advisory and pattern.
    Dismissed {
        dismissal: Dismissal,
        /// The author has used the rights of an administrator, and not only the account of one.
        as_administrator: bool,
    },
    DismissalEnded {
        advisory: String,
        packages: Pattern,
        author: Login,
    },
}

/// An event in the stream `findings`. Audits do not depend on it. It exists so that webhooks report each advisory once.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum FindingsEvent {
    FindingsReported(Box<FindingsReport>),
}

impl SbomEvent {
    pub fn release(&self) -> &str {
        let (SbomEvent::Stored { release, .. } | SbomEvent::Failed { release, .. }) = self;
        release
    }

    pub fn in_stream(self, package: &PackageId) -> (StreamId, Event) {
        (StreamId::Sbom(package.clone()), self.into())
    }
}

impl AuditEvent {
    pub fn in_stream(self) -> (StreamId, Event) {
        (StreamId::Audit, self.into())
    }
}

impl FindingsEvent {
    pub fn in_stream(self) -> (StreamId, Event) {
        (StreamId::Findings, self.into())
    }
}

impl Event {
    /// Returns the release that loses its lists with this event, because it is gone for good, or is a snapshot with new files. Rows, backups and
    /// purges must agree on this.
    pub fn ends_sboms(&self, stream: &StreamId) -> Option<(PackageId, String)> {
        match (stream, self) {
            (StreamId::Crate(name), Event::Crate(CrateEvent::VersionRemoved { version, .. })) => {
                Some((name.id(), version.to_string()))
            }
            (
                StreamId::Package(id),
                Event::Package(
                    PackageEvent::VersionExpired { version }
                    | PackageEvent::VersionMarked { version, mark: Mark::Removed, .. },
                ),
            ) => Some((id.clone(), version.clone())),
            (StreamId::Package(id), Event::Package(PackageEvent::FilesPublished { upload }))
                if id.is_snapshot(&upload.version) =>
            {
                Some((id.clone(), upload.version.clone()))
            }
            (
                StreamId::Image(image),
                Event::Image(
                    ImageEvent::ManifestRemoved { digest } | ImageEvent::ManifestExpired { digest },
                ),
            ) => Some((image.id(), digest.to_string())),
            _ => None,
        }
    }
}
