//! Commands about lists of contents, dismissals and reported findings.

use crate::audit::{Dismissal, FindingsReport, SbomObject, SbomOrigin};
use crate::format::Ecosystem;
use crate::image::ContentDigest;
use crate::limits::RELEASES_PER_COMMAND_MAX;
use crate::name::{PackageId, Pattern};
use crate::state::{ImageNeeds, PackagePart};

/// Changes the lists of some releases of one package, all or none.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SbomCommand {
    pub package: PackageId,
    /// Versions as they were published, or digests of manifests. At most [`RELEASES_PER_COMMAND_MAX`].
    pub releases: Vec<String>,
    pub change: SbomChange,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum SbomChange {
    /// Skips releases whose list of this origin has the same checksum. The object must be new.
    Store { origin: SbomOrigin, list: SbomObject },
    /// Records why the worker has no list. Skips releases that have one from it. The reason is cut to one line.
    Fail { reason: String },
}

/// Changes the stream `audit` or `findings`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum AuditCommand {
    /// Skips those that were named before. Every account can do this, and so can the cluster itself.
    NameEcosystems(Vec<Ecosystem>),
    /// Needs the scope `yank` for all packages that match.
    Dismiss(Dismissal),
    /// Ends the caller's dismissal with exactly this advisory and pattern. An administrator ends those of all authors.
    EndDismissal { advisory: String, packages: Pattern },
    /// Has no event if all its advisories and ecosystems are known. Issued only by the cluster itself.
    ReportFindings(Box<FindingsReport>),
}

impl SbomCommand {
    /// Returns the parts of a file package that the decision reads.
    pub fn needs(&self) -> Vec<PackagePart<'_>> {
        let is_version = |_: &&str| self.package.image().is_none();
        self.allowed().filter(is_version).map(PackagePart::Mark).collect()
    }

    /// Returns what the decision reads of an image.
    pub fn image_needs(&self) -> ImageNeeds<'_> {
        let digests = self.allowed().map(ContentDigest::parse);
        ImageNeeds { releases: digests.filter_map(Result::ok).collect(), ..ImageNeeds::default() }
    }

    /// Returns the releases whose lists the decision reads.
    pub fn allowed(&self) -> impl Iterator<Item = &str> {
        self.releases.iter().map(String::as_str).take(RELEASES_PER_COMMAND_MAX)
    }
}
