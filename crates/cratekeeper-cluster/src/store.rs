//! The state of a node in its own RocksDB: events, projections, and what is applied. See `families.rs` for the schema.

pub(crate) mod administrators;
mod append;
mod backfill;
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
pub(crate) mod history;
mod hot_rows;
pub(crate) mod image_blocks;
pub(crate) mod image_queries;
mod image_rows;
#[cfg(test)]
mod image_tests;
mod index_files;
pub(crate) mod inventories;
pub(crate) mod memory;
mod moment;
mod named_objects;
pub(crate) mod neighbors;
mod origin;
mod package_queries;
mod package_rows;
pub(crate) mod package_search;
#[cfg(test)]
mod package_tests;
mod package_values;
mod past_files;
mod presented;
mod presented_cache;
pub(crate) mod projects;
pub(crate) mod public_queries;
mod public_rows;
#[cfg(test)]
mod public_tests;
pub(crate) mod queries;
mod rebuild;
pub(crate) mod release_marks;
mod replay;
pub(crate) mod retired_manifests;
pub(crate) mod sbom_rows;
pub(crate) mod search;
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
pub(crate) mod usage;
mod values;
pub(crate) mod version_changes;
mod version_log;

pub(crate) use append::{AppendOutcome, append};
pub(crate) use crate_package::crate_as_package;
pub(crate) use database::{Database, background_error, chain_hash_at, opening_error};
pub(crate) use entry_check::{catch_defect, check_entry};
pub(crate) use error::{ReadFailures, StorageError, is_damage, missing_event, too_new};
pub(crate) use families::{Family, META_APPLIED, META_MEMBERSHIP, STATE_FORMAT, removed_node};
pub(crate) use folded::FoldedStream;
pub(crate) use generation::{Generation, sync_directory, sync_tree, write_durably};
pub(crate) use named_objects::named_objects;
pub(crate) use past_files::read as past_index_file;
pub(crate) use rebuild::rebuild;
pub use replay::{Replay, ReplayError};
pub(crate) use search_rows::catch_up as catch_up_search;
pub(crate) use staged::StagedWrites;
pub(crate) use state::{Progress, State};
pub(crate) use version_log::entry_at as log_entry;

/// In the order in which they catch up.
pub(crate) const BACKFILLED_PROJECTIONS: [backfill::BackfilledProjection; 5] =
    [package_rows::ROWS, projects::ROWS, administrators::ROWS, usage::ROWS, release_marks::ROWS];
