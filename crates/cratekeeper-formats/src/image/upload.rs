//! Uploads that arrive in several requests. Each stores its part as a blob, and then a list of all parts so far as another one. The next address
//! names this list, so any node can continue the upload.

use cratekeeper_domain::rejection::too_large;
use cratekeeper_domain::{ContentDigest, Rejection};
use serde::{Deserialize, Serialize};

/// Maximum number of parts of an upload. Each needs two log entries.
pub const PARTS_MAX: usize = 10_000;
/// Longer lists continue in earlier ones. Otherwise, each request would write the digests of all parts again.
const PARTS_PER_LIST_MAX: usize = 100;
/// Maximum size of a list. The longest digests have 135 characters.
pub const LIST_BYTES_MAX: u64 = 16 * 1024;

/// The parts of an upload, in order.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct PartList {
    /// Size of all parts, including those in earlier lists.
    pub bytes: u64,
    /// Number of all these parts.
    pub count: usize,
    /// The list with the parts before those in this one.
    pub earlier: Option<ContentDigest>,
    pub parts: Vec<ContentDigest>,
}

#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct Json {
    bytes: u64,
    count: usize,
    earlier: Option<String>,
    parts: Vec<String>,
}

impl PartList {
    /// Returns the list of an upload with one part.
    pub fn of(part: ContentDigest, bytes: u64) -> PartList {
        PartList { bytes, count: 1, earlier: None, parts: vec![part] }
    }

    /// Adds a part. `own` is the digest of this list, if it is stored.
    pub fn add(
        mut self,
        own: Option<ContentDigest>,
        part: ContentDigest,
        bytes: u64,
    ) -> Result<PartList, Rejection> {
        if self.count >= PARTS_MAX {
            return too_large(format!(
                "the upload has too many parts: maximum {PARTS_MAX}; send larger ones"
            ));
        }
        if self.parts.len() >= PARTS_PER_LIST_MAX {
            self.earlier = own;
            self.parts.clear();
        }
        self.parts.push(part);
        self.count += 1;
        self.bytes = self.bytes.saturating_add(bytes);
        Ok(self)
    }

    pub fn encode(&self) -> String {
        let json = Json {
            bytes: self.bytes,
            count: self.count,
            earlier: self.earlier.as_ref().map(ToString::to_string),
            parts: self.parts.iter().map(ToString::to_string).collect(),
        };
        serde_json::to_string(&json).unwrap_or_default()
    }

    /// Returns `None` if this is another blob. Clients can create lists, too, so each earlier one must have fewer parts.
    pub fn decode(text: &[u8]) -> Option<PartList> {
        let json: Json = serde_json::from_slice(text).ok()?;
        let parse = |text: &String| ContentDigest::parse(text).ok();
        let earlier = match &json.earlier {
            Some(earlier) => Some(parse(earlier)?),
            None => None,
        };
        let parts: Vec<ContentDigest> = json.parts.iter().map(parse).collect::<Option<_>>()?;
        let before = json.count.checked_sub(parts.len())?;
        let is_valid = !parts.is_empty()
            && parts.len() <= PARTS_PER_LIST_MAX
            && json.count <= PARTS_MAX
            && (before > 0) == earlier.is_some();
        is_valid.then_some(PartList { bytes: json.bytes, count: json.count, earlier, parts })
    }

    /// Returns whether this list ends with the part before those in `later`.
    pub fn precedes(&self, later: &PartList) -> bool {
        self.count + later.parts.len() == later.count
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn digest(number: usize) -> ContentDigest {
        ContentDigest::parse(&format!("sha512:{number:0128x}")).unwrap()
    }

    /// Returns the lists of an upload, as they are stored one after the other.
    fn lists(count: usize) -> Vec<PartList> {
        let mut lists = vec![PartList::of(digest(0), 7)];
        for number in 1..count {
            let last = lists.last().unwrap().clone();
            let own = Some(digest(1_000_000 + number - 1));
            lists.push(last.add(own, digest(number), 7).unwrap());
        }
        lists
    }

    #[test]
    fn lists_together_contain_each_part_once() {
        let lists = lists(250);
        let mut found = Vec::new();
        let mut list = lists.last().unwrap();
        loop {
            let text = list.encode();
            assert!(text.len() as u64 <= LIST_BYTES_MAX);
            assert_eq!(PartList::decode(text.as_bytes()).as_ref(), Some(list));
            found.splice(0..0, list.parts.iter().copied());
            let Some(earlier) = list.earlier else { break };
            let stored = (0..).find(|number| digest(1_000_000 + number) == earlier);
            let earlier = &lists[stored.unwrap()];
            assert!(earlier.precedes(list));
            list = earlier;
        }
        assert_eq!(found, (0..250).map(digest).collect::<Vec<_>>());
        let last = lists.last().unwrap();
        assert_eq!((last.count, last.bytes), (250, 250 * 7));
    }

    #[test]
    fn other_blobs_are_not_lists() {
        let list = PartList::of(digest(1), 5);
        let text = list.encode();
        for other in [
            String::new(),
            "{}".to_owned(),
            text.replace("\"count\":1", "\"count\":0"),
            text.replace("\"count\":1", "\"count\":2"),
            text.replace("\"bytes\":5", "\"bytes\":-5"),
            text.replace("sha512", "md5"),
        ] {
            assert_eq!(PartList::decode(other.as_bytes()), None, "{other}");
        }
    }

    #[test]
    fn an_upload_with_too_many_parts_is_refused() {
        let full = PartList { count: PARTS_MAX, ..PartList::of(digest(1), 5) };
        let refused = full.add(None, digest(2), 5).unwrap_err();
        insta::assert_snapshot!(refused, @"the upload has too many parts: maximum 10000; send larger ones");
    }
}
