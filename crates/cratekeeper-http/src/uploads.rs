//! Uploads of crates, which are stored under their checksum: each waits for a slot, is received and validated, and is then stored. Uploads of
//! other formats share the directory for them, and become objects.

pub(crate) mod missing;
mod objects;
pub(crate) mod package_files;
pub mod quotas;
mod receive;
mod slots;
mod space;
mod store;
mod streamed;
mod turns;

use std::sync::Arc;

use cratekeeper_domain::Checksum;
pub use objects::Publication;
pub(crate) use receive::{new_spool, no_disk_access};
pub use receive::{receive_file, validate_file};
pub(crate) use slots::Slot;
pub use space::{TakenSpace, UploadSpace};
pub(crate) use streamed::StreamedFile;
use tokio::sync::Semaphore;
pub(crate) use turns::Turns;

/// Uploads to this node that are in progress.
#[derive(Clone)]
pub struct Uploads {
    slots: Arc<Semaphore>,
    /// Locks that let only one upload at a time store the same bytes.
    turns: Arc<Turns<Checksum>>,
    /// Locks for publications, by the checksum of their first file.
    publications: Arc<Turns<Option<Checksum>>>,
}

impl Uploads {
    pub fn new(slots: usize) -> Uploads {
        Uploads {
            slots: Arc::new(Semaphore::new(slots.max(1))),
            turns: Arc::default(),
            publications: Arc::default(),
        }
    }
}
