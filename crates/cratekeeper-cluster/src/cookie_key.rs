//! The key that authenticates cookies for documentation. It exists only in memory, so no stored data can reveal it.
//!
//! A node starts with a random key, and adopts the leader's with each read index. So the key survives elections and rolling restarts.

use bytes::Bytes;
use cratekeeper_base::random_bytes;
use cratekeeper_domain::TokenHash;
use parking_lot::RwLock;

/// A secret key. It does not implement `Debug`, so that no log can contain it.
pub(crate) struct CookieKey(RwLock<[u8; blake3::KEY_LEN]>);

impl CookieKey {
    pub(crate) fn random() -> CookieKey {
        CookieKey(RwLock::new(random_bytes()))
    }

    pub(crate) fn to_bytes(&self) -> Bytes {
        Bytes::copy_from_slice(self.0.read().as_slice())
    }

    /// Replaces the key with that of the leader.
    pub(crate) fn adopt(&self, bytes: &[u8]) {
        if let Ok(key) = <[u8; blake3::KEY_LEN]>::try_from(bytes) {
            *self.0.write() = key;
        }
    }

    /// Returns the MAC of `hash`. Comparisons with the result take constant time.
    pub(crate) fn sign(&self, hash: &TokenHash) -> blake3::Hash {
        let key = *self.0.read();
        blake3::keyed_hash(&key, &hash.0)
    }
}
