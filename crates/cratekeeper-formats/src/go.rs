//! Go modules: what `go` requests from a module proxy, and how the archive of a repository becomes that of a module.

mod commit;
mod contents;
mod facts;
mod file_path;
mod go_mod;
pub(crate) mod import;
pub(crate) mod layout;
pub mod lists;
mod module_zip;
pub mod path;
pub mod public;
pub(crate) mod requirements;
mod retractions;

pub use commit::{is_branch, version_of_commit};
pub(crate) use facts::needs;
pub use module_zip::module_zip;
pub use retractions::Retractions;
