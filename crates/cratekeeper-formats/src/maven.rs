//! Artifacts of Maven repositories, which Gradle uses, too.

mod completed;
pub mod completion;
mod dependency;
mod document;
mod file_name;
pub mod folder;
pub mod hash;
pub(crate) mod import;
pub(crate) mod inheritance;
pub(crate) mod layout;
pub mod metadata;
mod needs;
pub mod path;
pub mod plugins;
mod pom;
pub mod public;
pub(crate) mod requirements;
pub mod upload;
pub(crate) mod xml;

pub use completed::{could_choose, is_completed_by};
pub use dependency::dependency_elements;
pub(crate) use needs::needs;
pub use requirements::folder_of;
