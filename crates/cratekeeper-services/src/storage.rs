//! The space in the store: who uses it, how much teams may use, and what is deleted.

pub mod existing_objects;
pub mod quotas;
pub mod retention;
pub mod usage;

use existing_objects::ExistingObjects;
use retention::Retention;
use usage::Usage;

/// What a node remembers about the store.
#[derive(Default)]
pub struct StorageState {
    pub existing_objects: ExistingObjects,
    pub retention: Retention,
    pub usage: Usage,
}
