//! IDs of the objects in which the store keeps everything that can be deleted.

use crate::limits::UPLOAD_LASTS_MS;
use crate::rejection::{Rejection, invalid};

/// Name of an object in the tarball store that contains a part of an image, a file or documentation. It is never used again, so an object can be deleted
/// without a look at uploads that are in progress. This is a version 7 UUID, which begins with the time.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct ObjectId(pub [u8; 16]);

impl ObjectId {
    /// Stands in a command for content that was not stored, because the package seems to have it already. No event names it.
    pub const UNSTORED: ObjectId = ObjectId([0; 16]);

    /// 32 lower-case hex digits.
    pub fn parse(text: &str) -> Result<ObjectId, Rejection> {
        let mut bytes = [0; 16];
        let lower_case = !text.contains(|c: char| c.is_ascii_uppercase());
        if lower_case && hex::decode_to_slice(text, &mut bytes).is_ok() {
            return Ok(ObjectId(bytes));
        }
        invalid("invalid object: expected 32 lowercase hex digits")
    }

    /// Returns when the upload began, by the clock of the node that received it.
    pub fn created_ms(&self) -> u64 {
        let time = self.0[..6].iter();
        time.fold(0, |time, byte| time << 8 | u64::from(*byte))
    }

    /// Returns whether an event can still give the object its first name.
    pub(crate) fn is_recent(&self, now_ms: u64) -> bool {
        self.created_ms().abs_diff(now_ms) <= UPLOAD_LASTS_MS
    }
}

impl std::fmt::Display for ObjectId {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{}", hex::encode(self.0))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_object_begins_with_its_time() {
        let object = ObjectId::parse("019a9f8c2e00700080000000000000ff").unwrap();
        assert_eq!(object.created_ms(), 0x019a_9f8c_2e00);
        assert_eq!(object.to_string(), "019a9f8c2e00700080000000000000ff");
        assert!(ObjectId::parse("019A9F8C2E00700080000000000000FF").is_err());
    }
}
