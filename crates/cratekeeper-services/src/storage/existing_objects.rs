//! Objects that this node has recently found in the tarball store. Without this memory, each push would ask the store about all of its layers.

use std::time::Duration;

use cratekeeper_base::SizedCache;
use cratekeeper_domain::ObjectId;
use tokio::time::Instant;

/// Time after which the node asks the store again.
const REMEMBERED_FOR: Duration = Duration::from_secs(10 * 60);
/// Maximum number of objects. They need about 4 MB.
const OBJECTS_MAX: usize = 50_000;

/// Contains the time at which each object was found.
pub struct ExistingObjects(SizedCache<ObjectId, Instant>);

impl Default for ExistingObjects {
    fn default() -> ExistingObjects {
        ExistingObjects(SizedCache::with_entries(OBJECTS_MAX))
    }
}

impl ExistingObjects {
    pub fn contains(&self, object: ObjectId, now: Instant) -> bool {
        self.0.get(&object).is_some_and(|found_at| now < found_at + REMEMBERED_FOR)
    }

    pub fn remember(&self, object: ObjectId, now: Instant) {
        self.0.put(object, now);
    }

    pub fn forget(&self, object: ObjectId) {
        self.0.remove(&object);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn object(number: usize) -> ObjectId {
        ObjectId((number as u128).to_be_bytes())
    }

    #[test]
    fn using_an_object_does_not_extend_its_time() {
        let (existing, now) = (ExistingObjects::default(), Instant::now());
        existing.remember(object(1), now);
        assert!(existing.contains(object(1), now + REMEMBERED_FOR / 2));
        assert!(!existing.contains(object(1), now + REMEMBERED_FOR));
    }

    #[test]
    fn the_number_of_objects_is_limited() {
        let (existing, now) = (ExistingObjects::default(), Instant::now());
        for number in 0..=OBJECTS_MAX {
            existing.remember(object(number), now);
        }
        assert!(!existing.contains(object(0), now));
        assert!(existing.contains(object(1), now));
    }
}
