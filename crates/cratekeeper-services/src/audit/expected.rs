//! The names that every list of a crate must have, so that the lock file of another project cannot make it clean.

use std::collections::HashSet;
use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher};

use cratekeeper_domain::{DependencyKind, VersionFacts};
use cratekeeper_formats::sbom::Sbom;

use super::gaps::Gap;

/// Stands for a name, because a survey keeps those of all releases in use.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub(super) struct NameHash(u64);

pub(crate) struct ExpectedNames {
    krate: NameHash,
    dependencies: Box<[NameHash]>,
}

impl NameHash {
    pub(super) fn new(name: &str) -> NameHash {
        NameHash(BuildHasherDefault::<DefaultHasher>::new().hash_one(name))
    }
}

impl ExpectedNames {
    /// The SBOM of one build lacks what only other features or targets need. Some tools also omit the members of a workspace.
    pub(super) fn new(facts: &VersionFacts) -> ExpectedNames {
        let always_built = facts.dependencies.iter().filter(|dependency| {
            dependency.kind == DependencyKind::Normal
                && !dependency.optional
                && dependency.target.is_none()
        });
        let of_others = always_built.filter(|it| it.registry.is_some());
        ExpectedNames {
            krate: NameHash::new(facts.name.as_str()),
            dependencies: of_others.map(|it| NameHash::new(it.crate_name())).collect(),
        }
    }

    pub(super) fn gap_in(&self, list: &Sbom) -> Option<Gap> {
        let local = Vec::from_iter(list.local_crates().iter().map(|it| NameHash::new(&it.name)));
        self.gap_among(list.components().map(|it| NameHash::new(&it.name)), &local)
    }

    pub(super) fn gap_among(
        &self,
        components: impl Iterator<Item = NameHash>,
        local_crates: &[NameHash],
    ) -> Option<Gap> {
        let listed: HashSet<NameHash> = components.chain(local_crates.iter().copied()).collect();
        // Only a `Cargo.lock` names its project.
        let itself = local_crates.first().map(|_| &self.krate);
        let mut expected = self.dependencies.iter().chain(itself);
        expected.any(|name| !listed.contains(name)).then_some(Gap::ForeignList)
    }
}
