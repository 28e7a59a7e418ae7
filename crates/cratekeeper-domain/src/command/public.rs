//! Commands about public packages.

use std::collections::BTreeSet;

use crate::checksum::Checksum;
use crate::mirror::{UnusedFile, UsedFile};
use crate::name::{PublicId, StreamId};

/// Changes what is recorded about public packages. An administrator accepts files, and only the cluster itself issues the other commands.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum PublicCommand {
    /// Records first uses, and gives recorded files the objects that they lack. A file that cannot be recorded is left out, so that it does not
    /// stop the others.
    RecordPublicFiles(Vec<UsedFile>),
    /// Records which versions the upstream has omitted for long enough, and which ones it lists again.
    RecordPublicRemovals {
        package: PublicId,
        removed: BTreeSet<String>,
        restored: BTreeSet<String>,
    },
    /// Accepts other content for a recorded file.
    AcceptPublicFile { package: PublicId, file: String, checksum: Checksum },
    /// Takes the objects from these files, so that the sweep deletes them.
    CleanPublicFiles(Vec<UnusedFile>),
    /// Records the advisories of those versions in use that have a new one.
    RecordPublicReports(Vec<ReportedVersion>),
}

/// See [`PublicEvent::PublicVersionReported`](crate::PublicEvent::PublicVersionReported).
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ReportedVersion {
    pub package: PublicId,
    pub version: String,
    pub advisories: Vec<String>,
    pub rule: Option<String>,
}

impl PublicCommand {
    pub(super) fn reads(&self) -> Vec<StreamId> {
        let own = |id: &PublicId| StreamId::Public(id.clone());
        // No public package may get a private name, even if that is published or claimed at the same time.
        let with_owner = |id: &PublicId| {
            // A path is never private, and no stream has its name.
            if id.package().is_upstream_path() {
                return vec![own(id)];
            }
            vec![own(id), id.package().stream(), StreamId::Access, StreamId::Policy]
        };
        match self {
            PublicCommand::RecordPublicFiles(files) => {
                files.iter().flat_map(|it| with_owner(&it.package)).collect()
            }
            PublicCommand::RecordPublicRemovals { package, .. } => with_owner(package),
            PublicCommand::AcceptPublicFile { package, .. } => vec![own(package)],
            PublicCommand::CleanPublicFiles(files) => {
                files.iter().map(|it| own(&it.package)).collect()
            }
            PublicCommand::RecordPublicReports(versions) => {
                versions.iter().map(|it| own(&it.package)).collect()
            }
        }
    }
}
