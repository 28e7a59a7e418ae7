//! What a mirror knows about the checksum database as a whole: its newest signed size, the tiles that prove it, and earlier sizes with their times.

use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use cratekeeper_domain::limits::DAY_MS;
use serde::{Deserialize, Serialize};

use super::tiles::{Hash, Tile, root_of_edge};

const HOUR_MS: u64 = 60 * 60 * 1000;
/// Older sizes are kept for each day instead of each hour.
const HOURLY_MS: u64 = 35 * DAY_MS;
/// About ten years. Records from before the first size count as old.
const SIZES_MAX: usize = 4500;
/// Number of earlier exports to which a bundle can be added.
const EXPORTS_MAX: usize = 256;
/// Maximum size of a signed size. It can have several large signatures.
const SIGNED_BYTES_MAX: usize = 64 << 10;

/// The database at one moment.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Tree {
    /// Number of records.
    pub size: u64,
    root: Hash,
}

impl Tree {
    /// Reads a signed size. Does not verify the signature.
    pub fn read(signed: &str) -> Option<Tree> {
        let mut lines = signed.strip_prefix("go.sum database tree\n")?.lines();
        let size = lines.next()?.parse().ok()?;
        let root = BASE64_STANDARD.decode(lines.next()?).ok()?;
        let tree = Tree { size, root: root.try_into().ok()? };
        (signed.len() <= SIGNED_BYTES_MAX).then_some(tree)
    }
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Head {
    signed: String,
    size: u64,
    /// The contents of [`Tile::edge`].
    edge: Vec<Vec<u8>>,
    /// Times, and the size that the database had by then. Both only grow.
    sizes: Vec<(u64, u64)>,
    /// The sizes that bundles have carried.
    exported: Vec<u64>,
}

#[derive(Serialize, Deserialize)]
struct Stored {
    signed: String,
    edge: Vec<String>,
    sizes: Vec<(u64, u64)>,
    exported: Vec<u64>,
}

impl Head {
    /// Returns `None` unless `edge` has the contents of [`Tile::edge`] for the signed size.
    pub fn new(signed: &str, edge: Vec<Vec<u8>>) -> Option<Head> {
        let Tree { size, root } = Tree::read(signed)?;
        let expected = Tile::edge(size).map(|tile| Tile::bytes(tile.width(size)));
        let is_right = edge.iter().map(Vec::len).eq(expected)
            && root_of_edge(edge.iter().map(Vec::as_slice)) == Some(root);
        is_right.then(|| Head {
            signed: signed.to_owned(),
            size,
            edge,
            sizes: Vec::new(),
            exported: Vec::new(),
        })
    }

    /// Keeps what an earlier head knows about the past.
    pub fn continue_from(&mut self, earlier: &Head) {
        self.sizes.clone_from(&earlier.sizes);
        self.exported.clone_from(&earlier.exported);
    }

    pub fn signed(&self) -> &str {
        &self.signed
    }

    pub fn size(&self) -> u64 {
        self.size
    }

    /// Returns the tiles that are not full, with their contents.
    pub fn edge(&self) -> impl Iterator<Item = (Tile, &[u8])> {
        Tile::edge(self.size).zip(self.edge.iter().map(Vec::as_slice))
    }

    /// Returns whether the last size was noted more than an hour ago, or by a clock that was ahead.
    pub fn is_note_due(&self, now_ms: u64) -> bool {
        let last = self.sizes.last();
        last.is_none_or(|(at_ms, _)| HOUR_MS <= at_ms.abs_diff(now_ms))
    }

    /// Notes the current size, if that is due.
    pub fn note_size(&mut self, now_ms: u64) {
        if !self.is_note_due(now_ms) {
            return;
        }
        for (at_ms, _) in &mut self.sizes {
            *at_ms = now_ms.min(*at_ms);
        }
        self.sizes.push((now_ms, self.size));
        self.sizes.dedup_by(|(later_ms, _), (earlier_ms, _)| {
            later_ms.saturating_add(HOURLY_MS) < now_ms
                && *later_ms / DAY_MS == *earlier_ms / DAY_MS
        });
        keep_last(&mut self.sizes, SIZES_MAX);
    }

    /// Returns the earliest time at which a record is known to have existed. Returns `None` if it is older than the first noted size.
    pub fn published_ms(&self, number: u64, now_ms: u64) -> Option<u64> {
        let without = self.sizes.partition_point(|(_, size)| *size <= number);
        let first_with = self.sizes.get(without);
        let is_old = without == 0 && first_with.is_some();
        (!is_old).then(|| first_with.map_or(now_ms, |(at_ms, _)| now_ms.min(*at_ms)))
    }

    /// Returns the sizes that registries may have from earlier bundles.
    pub fn exported(&self) -> &[u64] {
        &self.exported
    }

    pub fn note_export(&mut self) {
        self.exported.push(self.size);
        self.exported.dedup();
        keep_last(&mut self.exported, EXPORTS_MAX);
    }

    pub fn to_json(&self) -> Vec<u8> {
        let edge = self.edge.iter().map(|it| BASE64_STANDARD.encode(it));
        let stored = Stored {
            signed: self.signed.clone(),
            edge: edge.collect(),
            sizes: self.sizes.clone(),
            exported: self.exported.clone(),
        };
        serde_json::to_vec(&stored).unwrap_or_default()
    }

    /// Returns `None` if the record is corrupt.
    pub fn from_json(json: &[u8]) -> Option<Head> {
        let stored: Stored = serde_json::from_slice(json).ok()?;
        let edge = stored.edge.iter().map(|it| BASE64_STANDARD.decode(it).ok());
        Some(Head {
            sizes: stored.sizes,
            exported: stored.exported,
            ..Head::new(&stored.signed, edge.collect::<Option<_>>()?)?
        })
    }
}

fn keep_last<T>(values: &mut Vec<T>, count: usize) {
    values.drain(..values.len().saturating_sub(count));
}

#[cfg(test)]
mod tests {
    use super::*;

    fn head(size: u64) -> Head {
        let tiles = Tile::edge(size).map(|it| vec![7; Tile::bytes(it.width(size))]);
        let edge: Vec<_> = tiles.collect();
        let hash = root_of_edge(edge.iter().map(Vec::as_slice)).unwrap();
        let root = BASE64_STANDARD.encode(hash);
        Head::new(&format!("go.sum database tree\n{size}\n{root}\n"), edge).unwrap()
    }

    #[test]
    fn no_record_gets_a_time_from_before_it_existed() {
        // The database gets 10 records in each hour.
        let (hours, mut known) = (24 * 40, head(100));
        for hour in 0..=hours {
            known.size = 100 + 10 * hour;
            known.note_size(hour * HOUR_MS);
            known.note_size(hour * HOUR_MS + 1);
        }
        assert!(known.sizes.len() < 24 * 36);
        let now_ms = hours * HOUR_MS + 5;
        assert_eq!(known.published_ms(99, now_ms), None);
        assert_eq!(known.published_ms(known.size, now_ms), Some(now_ms));
        for number in 100..known.size {
            let exact_ms = ((number - 100) / 10 + 1) * HOUR_MS;
            let is_recent = now_ms - exact_ms < HOURLY_MS;
            let late_ms = known.published_ms(number, now_ms).unwrap() - exact_ms;
            assert!(late_ms <= if is_recent { 0 } else { DAY_MS }, "{number}");
        }
    }

    #[test]
    fn a_size_from_the_future_counts_as_noted_now() {
        let mut known = head(100);
        for (size, day) in [(100, 1), (110, 365), (120, 2)] {
            known.size = size;
            known.note_size(day * DAY_MS);
        }
        for number in [105, 115] {
            assert_eq!(known.published_ms(number, 9 * DAY_MS), Some(2 * DAY_MS));
        }
    }

    #[test]
    fn a_head_needs_the_tiles_of_its_size() {
        let mut known = head(300);
        known.note_size(5);
        known.note_export();
        assert_eq!(Head::from_json(&known.to_json()).as_ref(), Some(&known));
        assert_eq!(Head::new(known.signed(), head(301).edge), None);
        known.edge[1][0] ^= 1;
        assert_eq!(Head::from_json(&known.to_json()), None);
    }
}
