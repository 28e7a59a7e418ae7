//! Public packages of all formats: what rules, downloads and pages know about their versions and files. Only the folder of a format knows what its
//! documents look like.

mod algorithm;
mod document;
mod file;
mod integrity;
mod inventory;
mod standing;
mod unhashed;
mod versions;

pub use algorithm::{Algorithm, Hasher};
pub(crate) use document::invalid;
pub use document::{MergeOutcome, PublicDocument, accept, merge, read, read_record};
pub use file::{Address, ChangedFile, ListedFile};
pub use integrity::{Integrity, IntegrityCheck};
pub use inventory::{
    Inventory, InventoryFile, InventoryVersion, dated_file, list_path, witness_path,
};
pub use standing::{Availability, AvailabilityMap};
pub use unhashed::seems_complete;
pub use versions::{PublicVersion, PublicVersions};
