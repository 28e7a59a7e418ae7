//! Roles of accounts, and the scopes that they allow.

use crate::access::token::Scope;
use crate::rejection::{Rejection, invalid, shown};

/// Each role allows everything that those before it allow.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Role {
    Reader,
    Publisher,
    Admin,
}

impl Role {
    /// `admin`, `publisher`, `reader`.
    pub fn parse(text: &str) -> Result<Role, Rejection> {
        match text {
            "admin" => Ok(Role::Admin),
            "publisher" => Ok(Role::Publisher),
            "reader" => Ok(Role::Reader),
            _ => invalid(format!(
                "invalid role `{}`: expected admin, publisher or reader",
                shown(text)
            )),
        }
    }
    pub fn as_str(self) -> &'static str {
        match self {
            Role::Admin => "admin",
            Role::Publisher => "publisher",
            Role::Reader => "reader",
        }
    }
    /// Returns whether a token of an account with this role may have `scope`.
    pub fn allows(self, scope: Scope) -> bool {
        match self {
            Role::Admin => true,
            Role::Publisher => scope != Scope::Admin,
            Role::Reader => matches!(scope, Scope::Read | Scope::ReadMatching),
        }
    }

    /// Replaces the scope `admin` of a former administrator by the scopes of ordinary people.
    pub(crate) fn limit(self, scopes: &[Scope]) -> &[Scope] {
        if self != Role::Admin && scopes.contains(&Scope::Admin) {
            &Scope::OF_PEOPLE
        } else {
            scopes
        }
    }
}

impl std::fmt::Display for Role {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(self.as_str())
    }
}
