//! This node's cache of jobs, and the proofs in cookies.

use cratekeeper_domain::TokenHash;

use super::Cluster;
use crate::api::PresentedCredential;

impl Cluster {
    /// Returns a MAC of `hash` that only running nodes can compute. After [`Cluster::barrier`], this node uses the same key as the leader.
    pub fn cookie_proof(&self, hash: &TokenHash) -> [u8; 32] {
        self.node.cookie_key().sign(hash).into()
    }

    /// Compares `proof` with [`Cluster::cookie_proof`], in constant time.
    pub fn is_cookie_proof(&self, hash: &TokenHash, proof: &[u8; 32]) -> bool {
        self.node.cookie_key().sign(hash) == *proof
    }

    /// Returns the sender of an identity token that the caller has verified, by its hash. `find` looks for the trusted pipeline and the account. Its
    /// result is cached until the next event.
    pub fn job<E>(
        &self,
        hash: &TokenHash,
        find: impl FnOnce() -> Result<PresentedCredential, E>,
    ) -> Result<PresentedCredential, E> {
        self.node.state().job(hash, find)
    }
}
