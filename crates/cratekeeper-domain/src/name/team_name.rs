//! Names of teams.

use crate::limits::LOGIN_CHARS_MAX;
use crate::macros::text_name;
use crate::name::login::Login;
use crate::rejection::{Rejection, invalid, shown};

/// Follows the rules for logins, because both appear in lists of owners.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct TeamName(String);

text_name!(TeamName);

impl TeamName {
    pub fn parse(text: &str) -> Result<TeamName, Rejection> {
        match Login::parse(text) {
            Ok(name) => Ok(TeamName(name.as_str().to_owned())),
            Err(_) => invalid(format!(
                "invalid team `{}`: expected 1 to {LOGIN_CHARS_MAX} characters from a-z, 0-9, `-`, `_` and `.`, starting with a letter or digit",
                shown(text),
            )),
        }
    }
}
