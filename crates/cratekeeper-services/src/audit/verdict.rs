//! The verdict on a release. The audit of one release and the survey of all get it from here.

use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher};
use std::sync::Arc;

use cratekeeper_api::ReleaseVerdict;
use cratekeeper_cluster::{Cluster, ReadError};
use cratekeeper_domain::{Problem, StreamId, Visibility};
use cratekeeper_formats::sbom::Component;

use super::dismissals::Dismissals;
use super::expected::ExpectedNames;
use super::findings::Finding;
use super::gaps::Gap;
use super::own::is_hidden;

/// What the direct dependencies of a release add to its lists, before read permissions apply.
#[derive(Default)]
pub struct Dependencies {
    pub(crate) concerns: Vec<Arc<Concern>>,
    pub(crate) gap: Option<Gap>,
    /// The [`hash`] of the stream of each package that it needs for more than development.
    pub(crate) streams: Box<[u64]>,
    /// Set for a crate.
    pub(crate) expected: Option<ExpectedNames>,
    /// Names of the crates from registries that no advisories are about.
    pub(crate) foreign: Box<[String]>,
}

/// A problem as an entry of a list. Only vulnerabilities and attacks have findings.
pub(crate) struct Concern {
    pub(crate) problem: Problem,
    /// The dependency, with the requirement as its version, or else the release itself.
    pub(crate) component: Component,
    pub(crate) findings: Vec<Arc<Finding>>,
}

/// Returns the verdict on some contents. That on a release is the worst of those on its parts.
pub(crate) fn verdict<'a>(
    findings: impl IntoIterator<Item = &'a Finding>,
    has_gaps: bool,
    dismissals: &Dismissals,
) -> ReleaseVerdict {
    let is_open = |it: &&Finding| it.fold.is_none() && dismissals.covering(it).is_none();
    match findings.into_iter().filter(is_open).map(Finding::is_malware).max() {
        Some(true) => ReleaseVerdict::Malware,
        Some(false) => ReleaseVerdict::Vulnerable,
        // A dismissal opens the gate, but checks nothing.
        None if has_gaps => ReleaseVerdict::Unchecked,
        None => ReleaseVerdict::Clean,
    }
}

pub(crate) fn hash(stream: &StreamId) -> u64 {
    BuildHasherDefault::<DefaultHasher>::new().hash_one(stream)
}

impl Dependencies {
    /// Leaves out hidden dependencies, which must look as if they did not exist.
    pub(crate) fn seen_by(
        &self,
        cluster: &Cluster,
        visibility: &Visibility,
    ) -> Result<Vec<&Concern>, ReadError> {
        let mut visible = Vec::new();
        for concern in &self.concerns {
            if !is_hidden(cluster, visibility, &concern.component)? {
                visible.push(&**concern);
            }
        }
        Ok(visible)
    }
}
