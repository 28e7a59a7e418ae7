//! What is inside of the tarball of a crate. The domain validates the tarballs that cargo publishes.

mod build_facts;
pub mod inspection;
pub(crate) mod layout;
mod manifest;
pub mod packaged_lock;
