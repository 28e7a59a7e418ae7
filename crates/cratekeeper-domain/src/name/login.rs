//! Logins: the names of accounts.

use crate::limits::LOGIN_CHARS_MAX;
use crate::macros::text_name;
use crate::rejection::{Rejection, invalid};

/// 1 to 64 characters of `a-z 0-9 - _ .`, starting with a letter or digit. `:` is reserved for namespaces.
/// Logins are stored in events, so a later release must accept everything that this one accepts.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Login(String);

text_name!(Login);

impl Login {
    pub fn parse(text: &str) -> Result<Login, Rejection> {
        let starts_well = text.starts_with(|c: char| c.is_ascii_lowercase() || c.is_ascii_digit());
        let rest_is_well = text
            .chars()
            .all(|c| c.is_ascii_lowercase() || c.is_ascii_digit() || matches!(c, '-' | '_' | '.'));
        if !starts_well || !rest_is_well || text.len() > LOGIN_CHARS_MAX {
            return invalid(format!(
                "invalid login `{}`: expected 1 to {LOGIN_CHARS_MAX} characters from a-z, 0-9, `-`, `_` and `.`, starting with a letter or digit",
                crate::rejection::shown(text),
            ));
        }
        Ok(Login(text.to_owned()))
    }

    /// Turns a name into a login, with `-` for all characters that logins cannot contain. The result can still be invalid.
    pub fn suggested(name: &str) -> String {
        let letters = name.chars().map(|letter| match letter {
            'a'..='z' | 'A'..='Z' | '0'..='9' | '-' | '_' | '.' => letter.to_ascii_lowercase(),
            _ => '-',
        });
        letters.collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn logins_are_similar_to_names() {
        for (name, login) in [
            ("Alice", "alice"),
            ("Carol O'Hara", "carol-o-hara"),
            ("EXAMPLE\\alice_1", "example-alice_1"),
            ("Zoë", "zo-"),
            ("", ""),
        ] {
            assert_eq!(Login::suggested(name), login, "{name}");
        }
    }

    #[test]
    fn logins_are_short_and_plain() {
        for good in ["a", "0", "alice", "ci-bot_2.x", &"a".repeat(64)] {
            assert_eq!(Login::parse(good).unwrap().as_str(), good);
        }
        for bad in ["", "-a", ".a", "Alice", "a b", "github:a", "é", "a\n", &"a".repeat(65)] {
            assert!(Login::parse(bad).is_err(), "{bad}");
        }
        insta::assert_snapshot!(Login::parse("Al\nice").unwrap_err(), @r"invalid login `Al\nice`: expected 1 to 64 characters from a-z, 0-9, `-`, `_` and `.`, starting with a letter or digit");
    }
}
