//! Gems: what `gem` pushes, and the index from which `gem` and Bundler install.

mod about;
mod archive;
mod dependencies;
pub mod file_name;
pub(crate) mod import;
pub mod index;
pub(crate) mod layout;
pub mod lists;
mod marshal;
mod needs;
pub mod public;
pub(crate) mod requirements;
mod specification;

pub use archive::read;
pub use dependencies::dependencies;
pub use marshal::{PublishedGem, specification};
pub(crate) use needs::needs;
