//! Plain files, which the registry never opens.

pub(crate) mod import;
pub mod path;
