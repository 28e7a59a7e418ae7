//! From a data directory to a running member. `start` opens the directory, and `enter` checks it. An empty node first uses `join` to found a
//! cluster or to ask for a place in one, unless `restore` fills it from a backup. `background` then starts the tasks of a member.

pub(crate) mod background;
mod enter;
mod join;
pub(crate) mod lookup;
mod older_releases;
pub(crate) mod raft_thread;
pub(crate) mod restore;
mod start;
pub(crate) mod volume;
