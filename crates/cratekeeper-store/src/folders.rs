//! Lists objects by folder, so that a store of any size can be examined in parts.

use cratekeeper_domain::ObjectId;
use futures::future::BoxFuture;

use crate::{Store, StoreError};

/// Returns the number of the folder that contains this object.
pub fn folder_of(object: &ObjectId) -> u8 {
    object.0[15]
}

/// All objects in some consecutive folders.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Folders {
    /// In the order of their folders.
    pub objects: Vec<ObjectId>,
    /// Folder at which the next part begins, or `None` if no other folder has objects.
    pub next: Option<u8>,
}

impl Store {
    /// Lists complete folders, beginning with `first`, until it has seen `enough` objects.
    pub fn list_folders(
        &self,
        first: u8,
        enough: usize,
    ) -> BoxFuture<'_, Result<Folders, StoreError>> {
        Box::pin(async move {
            let mut after = first.checked_sub(1).map(last_id_in);
            let mut objects = Vec::new();
            loop {
                let page = self.list_objects(after).await?;
                let Some(last) = page.last().copied() else {
                    let next = None;
                    return Ok(Folders { objects, next });
                };
                objects.extend(page);
                // The folder of the last object may continue on the next page.
                let unfinished = folder_of(&last);
                let complete = objects.partition_point(|object| folder_of(object) < unfinished);
                if objects.len() >= enough && complete > 0 {
                    objects.truncate(complete);
                    let next = Some(unfinished);
                    return Ok(Folders { objects, next });
                }
                after = Some(last);
            }
        })
    }
}

fn last_id_in(folder: u8) -> ObjectId {
    let mut id = [u8::MAX; 16];
    id[15] = folder;
    ObjectId(id)
}
