//! The lists of contents of a release, and the states of the streams `audit` and `findings`.

use std::collections::BTreeSet;

use crate::audit::{Dismissal, SbomObject, SbomOrigin};
use crate::event::{AuditEvent, FindingsEvent, RecordedEvent, SbomEvent};
use crate::format::{Ecosystem, Format};
use crate::name::{Login, PackageId, Pattern};

/// The lists of one release. A retired release keeps them.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct ReleaseSboms {
    pub worker: Option<StoredSbom>,
    pub publisher: Option<StoredSbom>,
    /// The last failure of the worker. Never set together with `worker`.
    pub failure: Option<SbomFailure>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct StoredSbom {
    pub list: SbomObject,
    pub stored_at_ms: u64,
    pub stored_by: Option<Login>,
    /// Sequence of the event.
    pub sequence: u64,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SbomFailure {
    /// One line, which can quote the image.
    pub reason: String,
    pub failed_at_ms: u64,
}

impl ReleaseSboms {
    pub fn of(&self, origin: SbomOrigin) -> Option<&StoredSbom> {
        match origin {
            SbomOrigin::Worker => self.worker.as_ref(),
            SbomOrigin::Publisher => self.publisher.as_ref(),
        }
    }

    /// Returns the lists that exist, the worker's first.
    pub fn lists(&self) -> impl Iterator<Item = (SbomOrigin, &StoredSbom)> {
        let origins = SbomOrigin::ALL.into_iter();
        origins.filter_map(|origin| Some((origin, self.of(origin)?)))
    }

    /// Returns whether the `Cargo.lock` in the release's tarball is its SBOM. An upload replaces it.
    pub fn uses_packaged_lock(&self, package: &PackageId) -> bool {
        package.format() == Format::Crate && self.publisher.is_none()
    }

    /// Applies an event about this release.
    pub fn fold(&mut self, event: &SbomEvent, sequence: u64, time_ms: u64, author: Option<Login>) {
        match event {
            SbomEvent::Stored { origin, list, .. } => {
                let stored = Some(StoredSbom {
                    list: *list,
                    stored_at_ms: time_ms,
                    stored_by: author,
                    sequence,
                });
                match origin {
                    SbomOrigin::Worker => (self.worker, self.failure) = (stored, None),
                    SbomOrigin::Publisher => self.publisher = stored,
                }
            }
            SbomEvent::Failed { reason, .. } => {
                self.failure = Some(SbomFailure { reason: reason.clone(), failed_at_ms: time_ms });
            }
        }
    }
}

/// State of the stream `audit`.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Audit {
    /// Those that a list or an audited file has named.
    pub ecosystems: BTreeSet<Ecosystem>,
    /// Oldest first. Some may have expired, so use [`Audit::in_force`].
    pub dismissals: Vec<RecordedDismissal>,
}

/// A dismissal with its author. It counts only for packages that the author owns when findings are computed.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RecordedDismissal {
    pub dismissal: Dismissal,
    pub author: Login,
    /// Without this, it never covers malware or the packages of others, even if the author has the role. A token for CI must not have that power.
    pub as_administrator: bool,
    pub dismissed_at_ms: u64,
}

impl RecordedDismissal {
    pub(crate) fn is_about(&self, advisory: &str, packages: &Pattern) -> bool {
        self.dismissal.advisory.eq_ignore_ascii_case(advisory)
            && self.dismissal.packages.canonical() == packages.canonical()
    }
}

impl Audit {
    /// Returns the dismissals that have not expired.
    pub fn in_force(&self, now_ms: u64) -> impl Iterator<Item = &RecordedDismissal> {
        let dismissals = self.dismissals.iter();
        dismissals.filter(move |it| now_ms < it.dismissal.until_ms)
    }

    pub(crate) fn fold(&mut self, event: &AuditEvent, recorded: &RecordedEvent) {
        match event {
            AuditEvent::EcosystemNamed { ecosystem } => {
                self.ecosystems.insert(*ecosystem);
            }
            AuditEvent::Dismissed { dismissal, as_administrator } => {
                let (Some(author), now_ms) = (&recorded.actor.login, recorded.time_ms) else {
                    return;
                };
                self.dismissals.retain(|it| now_ms < it.dismissal.until_ms);
                self.end(&dismissal.advisory, &dismissal.packages, author);
                self.dismissals.push(RecordedDismissal {
                    dismissal: dismissal.clone(),
                    author: author.clone(),
                    as_administrator: *as_administrator,
                    dismissed_at_ms: now_ms,
                });
            }
            AuditEvent::DismissalEnded { advisory, packages, author } => {
                self.end(advisory, packages, author)
            }
        }
    }

    fn end(&mut self, advisory: &str, packages: &Pattern, author: &Login) {
        let dismissals = &mut self.dismissals;
        dismissals.retain(|it| it.author != *author || !it.is_about(advisory, packages));
    }
}

/// State of the stream `findings`.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct ReportedFindings {
    /// IDs and aliases. An attack also has an entry for each package that it has reached.
    pub advisories: BTreeSet<String>,
    /// Those that were compared at least once.
    pub ecosystems: BTreeSet<Ecosystem>,
}

impl ReportedFindings {
    pub(crate) fn fold(&mut self, FindingsEvent::FindingsReported(report): &FindingsEvent) {
        self.advisories.extend(report.advisories.iter().cloned());
        self.ecosystems.extend(&report.ecosystems);
    }
}
