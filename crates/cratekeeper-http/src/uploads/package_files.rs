//! What publishes and imports of file packages share: the hashes, sizes and descriptions of their files.

use cratekeeper_domain::limits::DESCRIPTION_CHARS_MAX;
use cratekeeper_domain::{Checksum, Format, OtherHashes, PackageFile, Rejection};
use cratekeeper_formats::package::SmallFile;
use md5::Md5;
use sha1::Sha1;
use sha2::{Digest, Sha512};

use crate::error::ApiError;

const MIB: u64 = 1024 * 1024;

/// Describes a file that a format has read out of another one.
pub(crate) fn small_file(format: Format, file: &SmallFile) -> PackageFile {
    PackageFile {
        name: file.name.clone(),
        checksum: Checksum::of(&file.content),
        bytes: file.content.len() as u64,
        hashes: format.facts().compares_other_hashes.then(|| {
            let mut hashers = Hashers::default();
            hashers.update(&file.content);
            hashers.finish().into()
        }),
        object: None,
    }
}

/// Returns the beginning of a text without line breaks and other control characters.
pub(crate) fn one_line(text: &str) -> String {
    let words: Vec<&str> = text
        .split(|c: char| c.is_whitespace() || c.is_control())
        .filter(|word| !word.is_empty())
        .collect();
    words.join(" ").chars().take(DESCRIPTION_CHARS_MAX).collect()
}

pub(crate) fn in_mib(bytes: u64) -> u32 {
    let mib = u32::try_from(bytes.div_ceil(MIB)).unwrap_or(u32::MAX);
    mib.max(1)
}

pub(crate) fn too_large(bytes_max: u64) -> ApiError {
    let sentence = format!(
        "the file is too large: the maximum is {bytes_max} bytes; ask an administrator for a higher `packages.file_bytes_max`"
    );
    Rejection::too_large(sentence).into()
}

#[derive(Default)]
pub(crate) struct Hashers {
    md5: Md5,
    sha1: Sha1,
    sha512: Sha512,
}

impl Hashers {
    pub(crate) fn update(&mut self, piece: &[u8]) {
        self.md5.update(piece);
        self.sha1.update(piece);
        self.sha512.update(piece);
    }

    pub(crate) fn finish(self) -> OtherHashes {
        OtherHashes {
            md5: self.md5.finalize().into(),
            sha1: self.sha1.finalize().into(),
            sha512: self.sha512.finalize().into(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn descriptions_become_one_line() {
        assert_eq!(one_line("  Buttons\r\n\tand \u{1b}[1m more "), "Buttons and [1m more");
        assert_eq!(one_line(&"ä".repeat(2000)).chars().count(), DESCRIPTION_CHARS_MAX);
    }
}
