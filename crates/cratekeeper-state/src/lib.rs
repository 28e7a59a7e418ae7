//! The state of a node in its own RocksDB: events, projections, and what is applied. See `families.rs` for the schema.
//!
//! This crate does not depend on openraft, and does not know whether the node is current. `cratekeeper-cluster` checks that before a query.

pub mod administrators;
mod append;
mod backfill;
pub mod clock;
mod crate_package;
mod crate_rows;
mod credential_rows;
mod current_policy;
mod current_stream;
mod database;
mod entry_check;
mod error;
mod families;
mod folded;
#[cfg(test)]
mod frozen_tests;
mod generation;
pub mod history;
mod hot_rows;
pub mod image_blocks;
pub mod image_queries;
mod image_rows;
#[cfg(test)]
mod image_tests;
mod index_files;
pub mod inventories;
mod log_index;
pub mod memory;
mod moment;
mod named_objects;
pub mod neighbors;
mod origin;
mod package_queries;
mod package_rows;
pub mod package_search;
#[cfg(test)]
mod package_tests;
mod package_values;
mod past_files;
mod presented;
mod presented_cache;
pub mod projects;
pub mod public_queries;
mod public_rows;
#[cfg(test)]
mod public_tests;
pub mod queries;
mod rebuild;
pub mod release_marks;
mod replay;
pub mod results;
pub mod retired_manifests;
pub mod sbom_rows;
pub mod search;
mod search_rows;
#[cfg(test)]
mod search_tests;
mod search_texts;
mod staged;
mod state;
mod tag_order;
mod tarball_entries;
#[cfg(test)]
mod test_events;
mod upstream_files;
pub mod usage;
mod values;
pub mod version_changes;
mod version_log;

pub use append::{AppendOutcome, append};
pub use crate_package::crate_as_package;
pub use database::{Database, background_error, chain_hash_at, opening_error};
pub use entry_check::{catch_defect, check_entry};
pub use error::{ReadFailures, StorageError, is_damage, missing_event, too_new};
pub use families::{Family, META_APPLIED, META_MEMBERSHIP, STATE_FORMAT, removed_node};
pub use folded::FoldedStream;
pub use generation::{Generation, sync_directory, sync_tree, write_durably};
pub use log_index::LogIndex;
pub use named_objects::named_objects;
pub use past_files::read as past_index_file;
pub use rebuild::rebuild;
pub use replay::{Replay, ReplayError};
pub use search_rows::catch_up as catch_up_search;
pub use staged::StagedWrites;
pub use state::{Progress, State};
pub use version_log::entry_at as log_entry;

/// In the order in which they catch up.
pub const BACKFILLED_PROJECTIONS: [backfill::BackfilledProjection; 5] =
    [package_rows::ROWS, projects::ROWS, administrators::ROWS, usage::ROWS, release_marks::ROWS];
