//! The hash of a tarball that a document names, and its comparison with the bytes that arrive.

use std::fmt;

use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use sha1::Sha1;
use sha2::{Digest, Sha512};

use super::fields::Fields;

#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum Integrity {
    Sha512([u8; 64]),
    /// Versions from before 2017 can have only this one.
    Sha1([u8; 20]),
}

/// Hashes a tarball while it arrives.
pub struct IntegrityCheck(Hashing);

enum Hashing {
    Sha512(Box<Sha512>, [u8; 64]),
    Sha1(Box<Sha1>, [u8; 20]),
}

/// All hashes of a version that the mirror can check.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Hashes {
    sha512: Option<[u8; 64]>,
    sha1: Option<[u8; 20]>,
}

impl Integrity {
    pub fn check(self) -> IntegrityCheck {
        IntegrityCheck(match self {
            Integrity::Sha512(expected) => Hashing::Sha512(Box::default(), expected),
            Integrity::Sha1(expected) => Hashing::Sha1(Box::default(), expected),
        })
    }
}

impl fmt::Display for Integrity {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Integrity::Sha512(hash) => write!(f, "sha512-{}", BASE64_STANDARD.encode(hash)),
            Integrity::Sha1(hash) => write!(f, "sha1-{}", BASE64_STANDARD.encode(hash)),
        }
    }
}

impl IntegrityCheck {
    pub fn update(&mut self, bytes: &[u8]) {
        match &mut self.0 {
            Hashing::Sha512(hasher, _) => hasher.update(bytes),
            Hashing::Sha1(hasher, _) => hasher.update(bytes),
        }
    }

    /// Returns whether the bytes so far have the hash.
    pub fn matches(self) -> bool {
        match self.0 {
            Hashing::Sha512(hasher, expected) => hasher.finalize()[..] == expected,
            Hashing::Sha1(hasher, expected) => hasher.finalize()[..] == expected,
        }
    }
}

impl Hashes {
    /// Reads the `dist` of a version. Its `integrity` can list several hashes.
    pub(super) fn of(dist: &Fields<'_>) -> Hashes {
        let listed = dist.text("integrity").unwrap_or_default();
        let shasum = || {
            hex::decode(dist.text("shasum")?.trim())
                .ok()?
                .try_into()
                .ok()
        };
        Hashes {
            sha512: find(&listed, "sha512-"),
            sha1: find(&listed, "sha1-").or_else(shasum),
        }
    }

    pub(super) fn strongest(self) -> Option<Integrity> {
        let sha512 = self.sha512.map(Integrity::Sha512);
        sha512.or(self.sha1.map(Integrity::Sha1))
    }

    /// Returns whether a later document names the same file. Registries have added SHA-512 to old versions.
    pub(super) fn are_kept_by(self, later: Hashes) -> bool {
        match (self.sha512, later.sha512, self.sha1) {
            (Some(known), Some(named), _) => known == named,
            (None, _, None) => true,
            (_, _, sha1) => sha1.is_some() && sha1 == later.sha1,
        }
    }
}

fn find<const BYTES: usize>(listed: &str, prefix: &str) -> Option<[u8; BYTES]> {
    listed.split_whitespace().find_map(|hash| {
        let without_options = hash.strip_prefix(prefix)?.split('?').next()?;
        BASE64_STANDARD
            .decode(without_options)
            .ok()?
            .try_into()
            .ok()
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::npm::public::test_documents::{sha1_of, sha512_of};

    fn hashes(integrity: &str, shasum: &str) -> Hashes {
        let dist = format!(r#"{{"integrity":"{integrity}","shasum":"{shasum}"}}"#);
        Hashes::of(&Fields::of(&dist))
    }

    #[test]
    fn only_the_same_bytes_pass_the_check() {
        for hashes in [hashes(&sha512_of("ab"), ""), hashes("", &sha1_of("ab"))] {
            let passes = |parts: &[&str]| {
                let mut check = hashes.strongest().unwrap().check();
                parts.iter().for_each(|part| check.update(part.as_bytes()));
                check.matches()
            };
            assert!(passes(&["a", "", "b"]));
            assert!(!passes(&["a"]) && !passes(&["ab", "c"]));
        }
    }

    #[test]
    fn the_strongest_valid_hash_counts() {
        let sha1 = hashes("sha512-short", &sha1_of("a")).strongest().unwrap();
        assert!(matches!(sha1, Integrity::Sha1(_)));
        assert_eq!(hashes(&sha1.to_string(), "").strongest(), Some(sha1));
        let several = format!("{sha1} md5-AAAA {}?option", sha512_of("a"));
        let strongest = hashes(&several, "").strongest().unwrap();
        assert_eq!(strongest.to_string(), sha512_of("a"));
        assert_eq!(hashes("sha512-", "xyz").strongest(), None);
    }

    #[test]
    fn an_additional_hash_is_not_another_file() {
        let both = hashes(&sha512_of("a"), &sha1_of("a"));
        let (old, none) = (hashes("", &sha1_of("a")), hashes("", ""));
        assert!(old.are_kept_by(both) && none.are_kept_by(both));
        assert!(!both.are_kept_by(hashes(&sha512_of("b"), &sha1_of("a"))));
        assert!(!old.are_kept_by(hashes(&sha512_of("b"), "")));
        assert!(!both.are_kept_by(none));
    }
}
