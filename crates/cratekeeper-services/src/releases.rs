//! Facts about own releases that several features need.

pub mod in_use;
pub mod needs;
pub(crate) mod nested;
pub mod new_versions;
pub mod platforms;
pub mod retired_tags;
pub(crate) mod spooling;
