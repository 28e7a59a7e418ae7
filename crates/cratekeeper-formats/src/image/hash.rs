//! Hashes blobs and manifests with the algorithm that the client has chosen.

use cratekeeper_domain::rejection::invalid;
use cratekeeper_domain::{ContentDigest, Rejection, shown};
use sha2::{Digest, Sha256, Sha512};

/// Hashes content that arrives in pieces.
#[derive(Clone)]
pub enum ContentHasher {
    Sha256(Sha256),
    Sha512(Sha512),
}

impl Default for ContentHasher {
    fn default() -> ContentHasher {
        ContentHasher::Sha256(Sha256::new())
    }
}

impl ContentHasher {
    /// Uses the algorithm of this digest.
    pub fn like(digest: &ContentDigest) -> ContentHasher {
        match digest {
            ContentDigest::Sha256(_) => ContentHasher::default(),
            ContentDigest::Sha512(_) => ContentHasher::Sha512(Sha512::new()),
        }
    }

    /// Uses the algorithm with this name, such as `sha512`.
    pub fn named(algorithm: &str) -> Result<ContentHasher, Rejection> {
        match algorithm {
            "sha256" => Ok(ContentHasher::default()),
            "sha512" => Ok(ContentHasher::Sha512(Sha512::new())),
            other => invalid(format!(
                "unsupported digest algorithm `{}`: expected `sha256` or `sha512`",
                shown(other)
            )),
        }
    }

    pub fn update(&mut self, piece: &[u8]) {
        match self {
            ContentHasher::Sha256(hasher) => hasher.update(piece),
            ContentHasher::Sha512(hasher) => hasher.update(piece),
        }
    }

    /// Returns the digest of these bytes alone.
    pub fn of(mut self, bytes: &[u8]) -> ContentDigest {
        self.update(bytes);
        self.finish()
    }

    pub fn finish(self) -> ContentDigest {
        match self {
            ContentHasher::Sha256(hasher) => ContentDigest::Sha256(hasher.finalize().into()),
            ContentHasher::Sha512(hasher) => ContentDigest::Sha512(hasher.finalize().into()),
        }
    }
}

/// Returns whether this is the digest of these bytes.
pub fn matches(digest: &ContentDigest, bytes: &[u8]) -> bool {
    ContentHasher::like(digest).of(bytes) == *digest
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn both_algorithms_are_those_of_the_specification() {
        // The digests of no bytes.
        for text in [
            "sha256:e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855",
            "sha512:cf83e1357eefb8bdf1542850d66d8007d620e4050b5715dc83f4a921d36ce9ce47d0d13c5d85f2b0ff8318d2877eec2f63b931bd47417a81a538327af927da3e",
        ] {
            let digest = ContentDigest::parse(text).unwrap();
            assert!(matches(&digest, b"") && !matches(&digest, b"x"));
            let (algorithm, _) = text.split_once(':').unwrap();
            let named = ContentHasher::named(algorithm).unwrap();
            assert_eq!(named.finish(), digest);
        }
        let unknown = ContentHasher::named("md5").err().unwrap();
        insta::assert_snapshot!(unknown, @"unsupported digest algorithm `md5`: expected `sha256` or `sha512`");
    }
}
