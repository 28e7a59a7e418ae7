//! Whether this node may serve, and the tasks that find that out.

mod claim;
pub(crate) mod disk_watch;
pub(crate) mod give_way;
pub(crate) mod health;
pub(crate) mod missing_voters;
pub(crate) mod quorum_contact;
mod read;
mod readiness;
mod replication_checks;
pub(crate) mod shadow;
pub(crate) mod shared_store;
pub(crate) mod without_quorum;
