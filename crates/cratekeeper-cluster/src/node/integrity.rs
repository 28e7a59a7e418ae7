//! Checks that the data of this node is intact, complete and the newest, and reads what is left of it after a failure.

pub(crate) mod corruption;
mod divergence;
pub(crate) mod missing_rows;
pub(crate) mod offline;
pub(crate) mod older_copies;
pub(crate) mod progress;
pub(crate) mod scrub;
pub(crate) mod version_log;
