//! The token with which a command calls the registry: the one that the caller has passed, or else that of `cratekeeper login` or `cargo login`.

use std::path::{Path, PathBuf};

use anyhow::{Context, ensure};
use cratekeeper_domain::decode_lossy;

use super::cargo_files::CargoFiles;
use super::cargo_login::CargoToken;
use crate::text_file::read_text;

/// Where the token comes from.
pub(crate) enum CallerToken {
    Passed(String),
    OfLogin(String),
    OfCargo(CargoToken),
    /// This file should contain it, but is empty.
    EmptyFile(PathBuf),
    Missing,
}

impl CallerToken {
    /// Reads the token from `file`, or else from `CRATEKEEPER_TOKEN`. Then come cargo's variables for the registry with this index, the token
    /// `of_login`, and cargo's files.
    pub(crate) fn find(
        file: Option<&Path>,
        index: &str,
        of_login: Option<String>,
    ) -> anyhow::Result<CallerToken> {
        Ok(match (passed(file)?, file) {
            (Some(token), _) => CallerToken::Passed(token),
            (None, Some(file)) => CallerToken::EmptyFile(file.to_owned()),
            (None, None) => match (CargoFiles::here().token(index), of_login) {
                (Some(found), _) if found.is_from_variable => CallerToken::OfCargo(found),
                (_, Some(token)) => CallerToken::OfLogin(token),
                (found, None) => found.map_or(CallerToken::Missing, CallerToken::OfCargo),
            },
        })
    }

    pub(crate) fn text(&self) -> Option<&str> {
        match self {
            CallerToken::Passed(token) | CallerToken::OfLogin(token) => Some(token),
            CallerToken::OfCargo(found) => Some(&found.token),
            CallerToken::EmptyFile(_) | CallerToken::Missing => None,
        }
    }

    /// Returns advice for a caller whose token is missing or invalid.
    pub(crate) fn advice(&self, index: &str) -> String {
        match self {
            CallerToken::Passed(_) => {
                "pass another token with --token-file or CRATEKEEPER_TOKEN".to_owned()
            }
            CallerToken::OfLogin(_) => "run `cratekeeper login` with a new token".to_owned(),
            CallerToken::OfCargo(CargoToken { registry, .. }) => format!(
                "this is the token that cargo has for the registry `{registry}`; pass another one with --token-file or CRATEKEEPER_TOKEN"
            ),
            CallerToken::EmptyFile(file) => format!("the token file {} is empty", file.display()),
            CallerToken::Missing => format!(
                "cargo's files contain no token for {index}; run `cratekeeper login`, or pass one with --token-file or CRATEKEEPER_TOKEN"
            ),
        }
    }
}

/// Returns the token that the caller has passed.
fn passed(file: Option<&Path>) -> anyhow::Result<Option<String>> {
    let (text, place) = match file {
        Some(file) => {
            let place = format!(
                "the token file {} (--token-file or CRATEKEEPER_TOKEN_FILE)",
                file.display()
            );
            let text = read_text(file);
            (text.with_context(|| format!("cannot read {place}"))?, place)
        }
        None => {
            let text = std::env::var("CRATEKEEPER_TOKEN").unwrap_or_default();
            (text, "CRATEKEEPER_TOKEN".to_owned())
        }
    };
    token_in(&text)
        .with_context(|| format!("{place} must contain only the token, in one line of ASCII"))
}

/// Returns the token in a text, or `None` if the text is empty. Editors on Windows begin files with a byte order mark.
pub(crate) fn token_in(text: &str) -> anyhow::Result<Option<String>> {
    let decoded = decode_lossy(text.as_bytes());
    let token = decoded.trim();
    let is_token = token.chars().all(|letter| letter.is_ascii_graphic() || letter == ' ');
    ensure!(is_token, "it contains another character or a line break");
    Ok(Some(token.to_owned()).filter(|token| !token.is_empty()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn tokens_are_accepted_as_editors_save_them() {
        let token = |text: &str| token_in(text).ok();
        for text in ["ck_x", "\u{feff}ck_x\r\n", " ck_x\n\n"] {
            assert_eq!(token(text), Some(Some("ck_x".to_owned())), "{text:?}");
        }
        assert_eq!(token("\n"), Some(None));
        for text in ["ck_x\nck_y", "ck_\u{1b}x", "ck_\u{e4}"] {
            assert_eq!(token(text), None, "{text:?}");
        }
    }
}
