//! The tasks that tell `ServingState` what happens, and the waits of the requests that it holds back.

pub(crate) mod announcing;
pub(crate) mod confirmed_file;
pub(crate) mod disk_watch;
pub(crate) mod give_way;
mod lineage;
pub(crate) mod missing_voters;
pub(crate) mod observing;
mod probes;
pub(crate) mod quorum_contact;
mod read;
mod replication_checks;
pub(crate) mod storage;
mod transition_log;
mod waits;
