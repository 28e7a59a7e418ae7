//! What cargo and tools for crates.io speak.

pub mod crates;
pub mod dependencies;
pub mod documentation;
pub mod download;
pub(crate) mod downloads;
pub(crate) mod fast_path;
pub mod index;
pub mod owners;
pub(crate) mod past_index;
pub(crate) mod publish;
pub(crate) mod search;
pub mod settings;
pub(crate) mod trusted_publishing;
pub(crate) mod yank;
