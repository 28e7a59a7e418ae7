//! The way of a command: `execute` gets it to the leader, where `commit` loads a `decision`, appends its events with `propose`, and waits until
//! they are `visible`.

mod clocks;
mod commit;
mod decision;
mod execute;
pub(crate) mod lanes;
mod propose;
pub(crate) mod visible;
