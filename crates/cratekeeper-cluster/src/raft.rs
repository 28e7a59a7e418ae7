//! Raft's part of a node: the log store, the state machine, and the format of their data.

mod flusher;
mod frame;
pub(crate) mod log_copy;
#[cfg(test)]
mod log_crash_tests;
#[cfg(test)]
mod log_damage_tests;
mod log_ends;
#[cfg(test)]
mod log_memory_tests;
#[cfg(test)]
mod log_reuse_tests;
pub(crate) mod log_rows;
pub(crate) mod log_store;
mod log_tail;
mod opening;
mod promise;
pub(crate) mod proposals;
pub(crate) mod state_machine;

pub(crate) use promise::promised;

pub(crate) type Raft = openraft::Raft<crate::raft_types::TypeConfig, state_machine::StateMachine>;
