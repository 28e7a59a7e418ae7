//! Building blocks that several crates need, and that know nothing about registries.

#![forbid(unsafe_code)]

mod blocking;

pub use blocking::{BlockingTask, run_in_place, spawn_blocking};
