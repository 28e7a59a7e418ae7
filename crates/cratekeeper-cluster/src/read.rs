//! Queries about the projections, by topic.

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
