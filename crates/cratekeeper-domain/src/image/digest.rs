//! Digests, by which clients name the blobs and manifests of an image.

use crate::checksum::Checksum;
use crate::rejection::{Rejection, invalid, shown};

/// Hash of the content of a blob or manifest. Clients choose the algorithm.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum ContentDigest {
    Sha256([u8; 32]),
    Sha512([u8; 64]),
}

impl ContentDigest {
    /// `sha256:` or `sha512:`, and lower-case hex digits.
    pub fn parse(text: &str) -> Result<ContentDigest, Rejection> {
        let lower_case = !text.contains(|c: char| c.is_ascii_uppercase());
        let (mut short, mut long) = ([0; 32], [0; 64]);
        match text.split_once(':') {
            Some(("sha256", hex)) if lower_case && decode(hex, &mut short) => {
                Ok(ContentDigest::Sha256(short))
            }
            Some(("sha512", hex)) if lower_case && decode(hex, &mut long) => {
                Ok(ContentDigest::Sha512(long))
            }
            _ => invalid(format!(
                "invalid digest `{}`: expected `sha256:` and 64 lowercase hex digits, or `sha512:` and 128",
                shown(text),
            )),
        }
    }

    /// Returns `None` if no supported algorithm has hashes of this length.
    pub fn from_bytes(bytes: &[u8]) -> Option<ContentDigest> {
        let short = bytes.try_into().map(ContentDigest::Sha256);
        short.or_else(|_| bytes.try_into().map(ContentDigest::Sha512)).ok()
    }

    pub fn as_bytes(&self) -> &[u8] {
        match self {
            ContentDigest::Sha256(bytes) => bytes,
            ContentDigest::Sha512(bytes) => bytes,
        }
    }

    /// Returns the SHA-256, if this is one.
    pub fn checksum(&self) -> Option<Checksum> {
        match self {
            ContentDigest::Sha256(bytes) => Some(Checksum(*bytes)),
            ContentDigest::Sha512(_) => None,
        }
    }
}

fn decode(hex: &str, bytes: &mut [u8]) -> bool {
    hex::decode_to_slice(hex, bytes).is_ok()
}

impl From<Checksum> for ContentDigest {
    fn from(checksum: Checksum) -> ContentDigest {
        ContentDigest::Sha256(checksum.0)
    }
}

impl std::fmt::Display for ContentDigest {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let algorithm = match self {
            ContentDigest::Sha256(_) => "sha256",
            ContentDigest::Sha512(_) => "sha512",
        };
        // Many keys of rows contain a digest, so this avoids an allocation.
        let mut buffer = [0; 128];
        let digits = &mut buffer[..2 * self.as_bytes().len()];
        hex::encode_to_slice(self.as_bytes(), digits).map_err(|_| std::fmt::Error)?;
        write!(f, "{algorithm}:{}", str::from_utf8(digits).map_err(|_| std::fmt::Error)?)
    }
}

#[cfg(test)]
mod tests {
    use insta::assert_snapshot;

    use super::*;

    #[test]
    fn digests_name_their_algorithm() {
        for text in [format!("sha256:{}", "0a".repeat(32)), format!("sha512:{}", "0a".repeat(64))] {
            let digest = ContentDigest::parse(&text).unwrap();
            assert_eq!(digest.to_string(), text);
            assert_eq!(ContentDigest::from_bytes(digest.as_bytes()), Some(digest));
        }
        assert_eq!(ContentDigest::from_bytes(&[0; 20]), None);
        assert!(ContentDigest::parse(&format!("sha256:{}", "0A".repeat(32))).is_err());
        assert!(ContentDigest::parse(&format!("sha512:{}", "0a".repeat(32))).is_err());
        assert_snapshot!(ContentDigest::parse("md5:00").unwrap_err(), @"invalid digest `md5:00`: expected `sha256:` and 64 lowercase hex digits, or `sha512:` and 128");
    }
}
