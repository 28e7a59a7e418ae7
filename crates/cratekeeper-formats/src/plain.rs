//! Plain files, which the registry never opens.

pub mod path;
