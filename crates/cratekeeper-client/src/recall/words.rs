//! Pieces of text that all parts of the command print. Names, reasons and advisories come from others, so none of them may control the terminal.

use cratekeeper_api::{RecalledRelease, VersionUser};
use cratekeeper_domain::Timestamp;

use crate::print;
pub(super) use crate::print::{harmless, harmless_line as say};

/// Length of `sha256:` and 12 digits, as other tools show digests.
const DIGEST_CHARS: usize = 19;

/// Prints one line to standard error.
pub(super) fn note(text: impl AsRef<str>) {
    print::note(harmless(text.as_ref()));
}

/// Formats a release such as `image:shop/api 1.0`.
pub(super) fn release_name(release: &RecalledRelease) -> String {
    format!("{} {}", release.id, short_version(release))
}

pub(super) fn short_version(release: &RecalledRelease) -> String {
    if release.digest.as_ref() == Some(&release.version) {
        return release.version.chars().take(DIGEST_CHARS).collect();
    }
    release.version.clone()
}

pub(super) fn user_name(user: &VersionUser) -> &str {
    user.name.as_deref().unwrap_or("a client without a name")
}

/// Formats a time of the API like `2026-11-21 13:40 UTC`.
pub(super) fn minute(time: Timestamp) -> String {
    let start: String = time.to_string().chars().take("2026-11-21T13:40".len()).collect();
    format!("{} UTC", start.replace('T', " "))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn text_from_others_cannot_control_the_terminal() {
        let text = "a\u{1b}[2J\r\nb\u{9b}c\u{202e}ü";
        assert_eq!(harmless(text), "a�[2J��b�c�ü");
    }
}
