//! Who owns a package, and how new versions get into it.

use std::collections::BTreeSet;

use crate::event::OwnershipEvent;
use crate::name::Owner;

#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Ownership {
    pub owners: BTreeSet<Owner>,
    /// Only jobs can publish new versions.
    pub only_jobs_publish: bool,
}

impl Ownership {
    pub fn fold(&mut self, event: &OwnershipEvent) {
        match event {
            OwnershipEvent::OwnerAdded { owner } => {
                self.owners.insert(owner.clone());
            }
            OwnershipEvent::OwnerRemoved { owner } => {
                self.owners.remove(owner);
            }
            OwnershipEvent::OnlyJobsPublish { on } => self.only_jobs_publish = *on,
        }
    }
}
