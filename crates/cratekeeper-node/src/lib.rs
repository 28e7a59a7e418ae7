//! A node of the registry, and the commands that run or repair one. `cli` adds them to the program, and `serve` starts a node.

mod certificates;
mod cli;
mod config;
mod dev;
mod observe;
mod openapi;
mod routes;
mod secret_file;
mod serve;
#[cfg(feature = "simulation")]
pub mod simulation;

pub use cli::NODE;
