//! Identities: people as a sign-in provider knows them.

use sha2::{Digest, Sha256};

use crate::rejection::{Rejection, invalid};

/// SHA-256 of the issuer, a zero byte, and the subject. The history contains nothing else that comes from the provider, except groups.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct IdentityHash(pub [u8; 32]);

impl IdentityHash {
    pub fn of(issuer: &str, subject: &str) -> IdentityHash {
        let mut hasher = Sha256::new();
        hasher.update(issuer);
        hasher.update([0]);
        hasher.update(subject);
        IdentityHash(hasher.finalize().into())
    }

    pub fn parse(text: &str) -> Result<IdentityHash, Rejection> {
        let mut hash = [0; 32];
        let is_lower = !text.contains(|c: char| c.is_ascii_uppercase());
        match hex::decode_to_slice(text, &mut hash) {
            Ok(()) if is_lower => Ok(IdentityHash(hash)),
            _ => invalid(
                "invalid identity: expected 64 lowercase hex digits, as the sign-in page shows them",
            ),
        }
    }
}

impl std::fmt::Display for IdentityHash {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(&hex::encode(self.0))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn issuer_and_subject_cannot_be_confused() {
        let identity = IdentityHash::of("https://a", "b");
        assert_ne!(identity, IdentityHash::of("https://", "ab"));
        assert_eq!(IdentityHash::parse(&identity.to_string()), Ok(identity));
        assert!(IdentityHash::parse("b").is_err());
        assert!(IdentityHash::parse(&identity.to_string().to_uppercase()).is_err());
    }
}
