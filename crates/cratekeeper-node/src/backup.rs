//! Backups: the history in immutable segments in a directory or an S3 bucket, and the packages if the registry keeps them in a directory. A
//! backup can be created from a cluster or from the volume of a stopped node. It can be verified without either, and restored to an empty data
//! directory. The stored format is in `cratekeeper_wire::backup`.

mod archive;
mod builds;
mod copies;
mod create;
mod metadata;
mod packages;
mod place;
mod reservation;
mod restore;
mod schedule;
mod source;
mod status;
mod tarballs;
mod verify;

pub(crate) use archive::Archive;
pub(crate) use copies::CopySpace;
pub(crate) use create::{CreateOptions, Created, create};
pub(crate) use metadata::{is_metadata_name, list_metadata};
pub(crate) use packages::{RestoredPackages, restore_packages};
pub(crate) use place::{PlaceSettings, S3Access, place};
pub(crate) use restore::{Target, Until, order, target};
pub(crate) use schedule::{BackupSettings, run_scheduled_backups};
pub(crate) use source::{Source, packages_at};
pub(crate) use status::{BackupStatus, BackupStatusCache};
pub(crate) use tarballs::{CheckTarballs, check_events};
pub(crate) use verify::{Verified, verify};
