//! Python packages: what uv, twine, Poetry and maturin upload, and what pip reads.

mod about;
mod built_for;
pub mod form;
pub mod index;
pub(crate) mod layout;
mod license;
mod metadata;
mod needs;
mod page;
pub mod public;
mod readme;
pub(crate) mod requirements;
pub mod upload;
pub mod wheel;

pub use built_for::built_for;
pub use license::license;
pub(crate) use needs::needs;
