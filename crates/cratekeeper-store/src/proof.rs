//! Verifies tarballs and layers of images while they are read; the result is known at the end. The first read computes SHA-256. If it
//! matches, the CRC-32C is kept in memory and used for later reads. CRC-32C costs almost nothing and detects corruption by a disk or network.
//! A node that has received a layer knows both from the upload, so even the first read needs no SHA-256.
//! CRC-32C does not detect deliberate forgery. The next process detects it. Clients detect it immediately, because they know the SHA-256 from
//! the index or the manifest.

use std::io::{self, Write};
use std::sync::Arc;

use aws_lc_rs::digest::{Context, SHA256};
use cratekeeper_base::SizedCache;
use cratekeeper_domain::Checksum;
use crc32c::crc32c_append;

/// Maximum number of entries. They use a few MiB.
const TARBALLS_MAX: usize = 32_768;

/// CRC-32C and length of some bytes. It shows whether a disk or a network has changed them.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Fingerprint {
    crc: u32,
    pub bytes: u64,
}

impl Fingerprint {
    pub fn of(bytes: &[u8]) -> Fingerprint {
        let mut fingerprint = Fingerprint::default();
        fingerprint.update(bytes);
        fingerprint
    }

    /// Adds the next piece.
    pub fn update(&mut self, piece: &[u8]) {
        self.crc = crc32c_append(self.crc, piece);
        self.bytes += piece.len() as u64;
    }
}

impl Write for Fingerprint {
    fn write(&mut self, piece: &[u8]) -> io::Result<usize> {
        self.update(piece);
        Ok(piece.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

/// Tarballs and layers that this process has read or received completely and found correct.
#[derive(Debug, Clone)]
pub(crate) struct VerifiedFiles {
    whole: Arc<SizedCache<Checksum, Fingerprint>>,
}

impl Default for VerifiedFiles {
    fn default() -> VerifiedFiles {
        VerifiedFiles { whole: Arc::new(SizedCache::with_entries(TARBALLS_MAX)) }
    }
}

impl VerifiedFiles {
    /// Keeps the fingerprint of bytes that the caller has hashed.
    pub(crate) fn remember(&self, checksum: Checksum, fingerprint: Fingerprint) {
        self.whole.put(checksum, fingerprint);
    }

    /// Makes the next read compute the SHA-256.
    pub(crate) fn forget(&self, checksum: &Checksum) {
        self.whole.remove(checksum);
    }

    pub(crate) fn prove(&self, checksum: Checksum) -> Proof {
        let expected = self.whole.get(&checksum);
        Proof {
            proven: self.clone(),
            checksum,
            fast: Fingerprint::default(),
            against: match expected {
                Some(expected) => Against::Earlier(expected),
                None => Against::Checksum(Context::new(&SHA256)),
            },
        }
    }
}

/// Checks the bytes of one tarball, passed in order.
pub(crate) struct Proof {
    proven: VerifiedFiles,
    checksum: Checksum,
    fast: Fingerprint,
    against: Against,
}

enum Against {
    /// This runs between other requests. Unlike `sha2`, the TLS library has vector code for processors without SHA-256 instructions.
    Checksum(Context),
    Earlier(Fingerprint),
}

impl Proof {
    pub(crate) fn update(&mut self, bytes: &[u8]) {
        self.fast.update(bytes);
        if let Against::Checksum(hasher) = &mut self.against {
            hasher.update(bytes);
        }
    }

    /// Call after the last bytes. Returns whether they were exactly those of the tarball.
    pub(crate) fn holds(&mut self) -> bool {
        match &mut self.against {
            Against::Earlier(expected) => self.fast == *expected,
            Against::Checksum(hasher) => {
                let right = hasher.clone().finish().as_ref() == self.checksum.0.as_slice();
                if right {
                    self.proven.remember(self.checksum, self.fast);
                }
                right
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn holds(proven: &VerifiedFiles, checksum: Checksum, pieces: &[&[u8]]) -> bool {
        let mut proof = proven.prove(checksum);
        pieces.iter().for_each(|piece| proof.update(piece));
        proof.holds()
    }

    #[test]
    fn every_read_of_a_tarball_is_verified() {
        let proven = VerifiedFiles::default();
        let checksum = Checksum::of(b"a tarball");
        assert!(!holds(&proven, checksum, &[b"a tarbell"]));
        assert!(proven.whole.peek(&checksum).is_none());
        assert!(holds(&proven, checksum, &[b"a tar", b"ball"]));
        assert!(proven.whole.peek(&checksum).is_some());
        assert!(holds(&proven, checksum, &[b"a ", b"tarball"]));
        for wrong in [&b"a tarbell"[..], b"a tarbal", b"a tarballs", b""] {
            assert!(!holds(&proven, checksum, &[wrong]));
        }
        assert!(!holds(&proven, Checksum::of(b"another"), &[b"a tarball"]));
    }

    #[test]
    fn what_was_received_is_verified_without_hashing_it_again() {
        let proven = VerifiedFiles::default();
        let checksum = Checksum::of(b"a layer");
        let mut received = Fingerprint::default();
        received.update(b"a ");
        received.update(b"layer");
        proven.remember(checksum, received);
        let proof = proven.prove(checksum);
        assert!(matches!(proof.against, Against::Earlier(_)));
        assert!(holds(&proven, checksum, &[b"a layer"]));
        assert!(!holds(&proven, checksum, &[b"a lager"]));
    }
}
