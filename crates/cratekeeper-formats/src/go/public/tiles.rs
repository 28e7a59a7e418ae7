//! The checksum database is a tree of hashes, which it publishes in tiles. A tile on level 0 has the hashes of 256 records, and a tile on a higher
//! level those of 256 full tiles below it. Full tiles never change, and the last one of each level only grows.

use std::iter::successors;

use sha2::{Digest, Sha256};

pub type Hash = [u8; HASH_BYTES];

const HASH_BYTES: usize = 32;
/// A tile spans this many levels of the binary tree. `go` requests no others.
const HEIGHT: u32 = 8;
/// Enough for every size that fits into 64 bits.
const LEVELS: u32 = 8;

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Tile {
    level: u32,
    index: u64,
}

impl Tile {
    /// Number of hashes in a full tile.
    pub const FULL: usize = 1 << HEIGHT;

    /// Returns the tile that has the hash of the record with this number.
    pub fn of_record(number: u64) -> Tile {
        Tile { level: 0, index: number >> HEIGHT }
    }

    /// Returns the tiles that are not full in a database with this number of records, from the lowest level to the highest.
    pub fn edge(size: u64) -> impl Iterator<Item = Tile> {
        let last =
            (0..LEVELS).map(move |level| Tile { level, index: size >> (HEIGHT * level) >> HEIGHT });
        last.filter(move |tile| tile.width(size) > 0)
    }

    /// Returns how many hashes the tile has in a database with this number of records.
    pub fn width(self, size: u64) -> usize {
        let on_level = size.checked_shr(HEIGHT * self.level).unwrap_or(0);
        let before = self.index.saturating_mul(Tile::FULL as u64);
        on_level.saturating_sub(before).min(Tile::FULL as u64) as usize
    }

    /// Returns the tile that has the hash of this one, once this one is full.
    pub fn parent(self) -> Tile {
        Tile { level: self.level + 1, index: self.index >> HEIGHT }
    }

    /// Returns this tile and those above it, as long as they are full in a database with this number of records.
    pub fn full_upward(self, size: u64) -> impl Iterator<Item = Tile> {
        let upward = successors(Some(self), |tile| Some(tile.parent()));
        upward.take_while(move |tile| tile.width(size) == Tile::FULL)
    }

    /// Returns whether `content` is all of this tile, according to the content of its parent.
    pub fn is_in(self, parent: &[u8], content: &[u8]) -> bool {
        content.len() == Tile::bytes(Tile::FULL) && has(parent, self.index, &root(content))
    }

    /// Returns the size of a tile with this number of hashes.
    pub fn bytes(width: usize) -> usize {
        width * HASH_BYTES
    }

    /// Returns a path such as `tile/8/0/x001/234.p/56`.
    pub fn path(self, width: usize) -> String {
        let mut index = format!("{:03}", self.index % 1000);
        let mut rest = self.index / 1000;
        while rest > 0 {
            index = format!("x{:03}/{index}", rest % 1000);
            rest /= 1000;
        }
        let full = format!("tile/{HEIGHT}/{}/{index}", self.level);
        match width {
            Tile::FULL => full,
            _ => format!("{full}.p/{width}"),
        }
    }

    /// Returns the tile and the width for which [`Tile::path`] returns exactly this path.
    pub fn parse(path: &str) -> Option<(Tile, usize)> {
        let (full, width) = match path.split_once(".p/") {
            Some((full, width)) => (full, width.parse().ok()?),
            None => (path, Tile::FULL),
        };
        let (level, index) = full.strip_prefix("tile/8/")?.split_once('/')?;
        let tile = Tile {
            level: level.parse().ok().filter(|level| *level < LEVELS)?,
            index: index.replace(['x', '/'], "").parse().ok()?,
        };
        let is_valid = (1..=Tile::FULL).contains(&width) && tile.path(width) == path;
        is_valid.then_some((tile, width))
    }
}

/// Returns whether a tile has this hash for the record or the tile with this number.
pub(super) fn has(content: &[u8], number: u64, hash: &Hash) -> bool {
    let place = (number % Tile::FULL as u64) as usize;
    content.as_chunks::<HASH_BYTES>().0.get(place) == Some(hash)
}

pub(super) fn leaf(record: &[u8]) -> Hash {
    let hashing = Sha256::new().chain_update([0]).chain_update(record);
    hashing.finalize().into()
}

/// Returns the hash of the whole database. `edge` has the contents of [`Tile::edge`].
pub(super) fn root_of_edge<'a>(edge: impl Iterator<Item = &'a [u8]>) -> Option<Hash> {
    let mut right: Option<Hash> = None;
    for content in edge {
        let mut rest = content;
        // Each bit of the width stands for a complete subtree. The smallest one is on the right.
        while rest.len() >= HASH_BYTES {
            let width = 1 << (rest.len() / HASH_BYTES).trailing_zeros();
            let (before, subtree) = rest.split_at(rest.len() - Tile::bytes(width));
            let left = root(subtree);
            right = Some(right.map_or(left, |right| node(&left, &right)));
            rest = before;
        }
    }
    right
}

/// The number of hashes is a power of two.
fn root(hashes: &[u8]) -> Hash {
    if hashes.len() <= HASH_BYTES {
        return hashes.try_into().unwrap_or_default();
    }
    let (left, right) = hashes.split_at(hashes.len() / 2);
    node(&root(left), &root(right))
}

fn node(left: &Hash, right: &Hash) -> Hash {
    let hashing = Sha256::new().chain_update([1]).chain_update(left);
    hashing.chain_update(right).finalize().into()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The definition in RFC 6962.
    fn defined_root(leaves: &[Hash]) -> Hash {
        if let [only] = leaves {
            return *only;
        }
        let (left, right) = leaves.split_at(leaves.len().next_power_of_two() / 2);
        node(&defined_root(left), &defined_root(right))
    }

    #[test]
    fn the_last_tiles_determine_the_root() {
        let leaves: Vec<Hash> = (0..1000_u32).map(|it| leaf(&it.to_be_bytes())).collect();
        let above: Vec<Hash> =
            leaves.as_chunks::<256>().0.iter().map(|tile| defined_root(tile)).collect();
        for size in [1, 2, 3, 7, 255, 256, 257, 512, 777, 1000] {
            let edge = Tile::edge(size).map(|tile| {
                let level = [&leaves, &above][tile.level as usize];
                level[tile.index as usize * 256..][..tile.width(size)].as_flattened()
            });
            let expected = defined_root(&leaves[..size as usize]);
            assert_eq!(root_of_edge(edge), Some(expected), "{size}");
        }
        let (tile, parent) = (Tile::of_record(300), above.as_flattened());
        assert!(tile.is_in(parent, leaves[256..512].as_flattened()));
        assert!(!tile.is_in(parent, leaves[..256].as_flattened()));
        assert!(!tile.is_in(parent, &above[1]));
    }

    #[test]
    fn each_tile_has_one_path() {
        let size = 73_075_273;
        let paths: Vec<_> = Tile::edge(size).map(|it| it.path(it.width(size))).collect();
        let requested = [
            "tile/8/0/x285/450.p/73",
            "tile/8/1/x001/115.p/10",
            "tile/8/2/004.p/91",
            "tile/8/3/000.p/4",
        ];
        assert_eq!(paths, requested);
        assert!(requested.iter().all(|path| Tile::parse(path).is_some()));
        for other in [
            "tile/8/0/1",
            "tile/8/0/x000/001",
            "tile/8/0/001.p/0",
            "tile/8/0/001.p/256",
            "tile/8/8/001",
            "tile/8/data/001",
            "tile/4/0/001",
        ] {
            assert_eq!(Tile::parse(other), None, "{other}");
        }
    }
}
