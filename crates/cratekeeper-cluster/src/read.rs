//! Queries about the projections, by topic. `view.rs` has their checks that the node has caught up.

mod access;
mod accounts;
mod crates;
mod events;
mod images;
mod mirrored_crates;
mod packages;
mod public;
mod releases;
mod retention;
mod sboms;
mod search;
mod usage;
mod version_changes;
mod version_log;
mod view;

pub use view::ReadView;
