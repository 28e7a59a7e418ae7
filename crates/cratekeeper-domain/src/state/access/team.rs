//! Teams: accounts that own crates together.

use std::collections::{BTreeMap, BTreeSet};

use crate::name::Login;
use crate::state::account::Account;

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Team {
    /// Number that cargo's owner list shows as `id`: the sequence of the team's first event. Fits 32 bits.
    pub id: u32,
    pub created_at_ms: u64,
    /// Groups of the sign-in provider. Their members are members of the team.
    pub groups: BTreeSet<String>,
    /// Members that an administrator added, with the time.
    pub members: BTreeMap<Login, u64>,
    /// Maximum size of the team's packages.
    pub quota_bytes: Option<u64>,
}

impl Team {
    pub fn has(&self, account: &Account) -> bool {
        self.members.contains_key(&account.login) || !self.groups.is_disjoint(&account.groups)
    }

    /// Returns whether the team has members. Those of a group are not known before they sign in.
    pub(crate) fn has_members(&self) -> bool {
        !self.members.is_empty() || !self.groups.is_empty()
    }
}
