//! Backups: the history in immutable segments in a directory or an S3 bucket, and usually the packages. A
//! backup can be created from a cluster or from the volume of a stopped node. It can be verified without either, and restored to an empty data
//! directory. The stored format is in `cratekeeper_wire::backup`.

#![forbid(unsafe_code)]

mod archive;
mod builds;
mod copies;
mod create;
mod last_uses;
mod metadata;
mod packages;
mod place;
mod refill;
mod reservation;
mod restore;
mod risk;
mod saved_events;
mod schedule;
mod segments;
mod source;
mod status;
mod tarballs;
mod verify;
mod webhook_positions;

pub use archive::Archive;
pub use copies::{CopyProgress, CopySpace};
pub use create::{CreateOptions, CreatedBackup, create};
pub use metadata::{is_metadata_name, list_metadata};
pub use packages::{RestoredPackages, restore_packages};
pub use place::{PlaceSettings, place, real_path};
pub use refill::find_missing_packages;
pub use restore::{Target, Until, earlier_restore, order, target};
pub use risk::StorageLayout;
pub use saved_events::continuation::{NewerEvents, Relation, find_newer_events, newest_committed};
pub use saved_events::saved_history;
pub use saved_events::saver::EventSaver;
pub use schedule::{BackupSettings, run_scheduled_backups};
pub use source::{Source, packages_at, read_record};
pub use status::{BackupStatus, BackupStatusCache};
pub use tarballs::{CheckTarballs, check_events};
pub use verify::{VerifiedBackup, verify};
pub use webhook_positions::restore_positions;
