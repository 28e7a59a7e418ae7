//! What dependencies must know about the versions of a package. It is small enough to keep for all packages, so that a pass reads each only once.

use std::collections::BTreeMap;
use std::ops::Range;

use cratekeeper_domain::{Mark, Package, PackageVersion};

/// Reasons for which a client may pass over a version, as bits.
pub(super) const PRERELEASE: u8 = 1;
/// A deprecated version, or a snapshot.
pub(super) const DISCOURAGED: u8 = 2;
const RETIRED: u8 = 4;
pub(super) const YANKED: u8 = 8;

/// Leaves out the versions that are gone.
#[derive(Clone)]
pub struct Outline {
    names: String,
    /// Sorted by name.
    versions: Vec<VersionOutline>,
    pub(super) tags: BTreeMap<String, String>,
}

#[derive(Clone)]
pub(super) struct VersionOutline {
    name: Range<u32>,
    pub(super) stamp: u32,
    /// Only those that its name does not show.
    pub(super) drawbacks: u8,
}

impl Outline {
    pub fn new(package: &Package) -> Outline {
        let (mut names, mut versions) = (String::new(), Vec::new());
        for (text, known) in package.versions.iter().filter(|(_, it)| !it.is_gone()) {
            let start = names.len() as u32;
            names.push_str(text);
            let name = start..names.len() as u32;
            versions.push(VersionOutline {
                name,
                stamp: stamp(known),
                drawbacks: drawbacks(known),
            });
        }
        Outline { names, versions, tags: package.dist_tags.clone() }
    }

    pub fn names(&self) -> impl Iterator<Item = &str> {
        self.versions.iter().map(|it| self.name(it))
    }

    pub(super) fn versions(&self) -> impl Iterator<Item = (&str, &VersionOutline)> {
        self.names().zip(&self.versions)
    }

    pub(super) fn find(&self, version: &str) -> Option<&str> {
        let at = self.versions.binary_search_by(|it| self.name(it).cmp(version)).ok()?;
        Some(self.name(&self.versions[at]))
    }

    fn name(&self, version: &VersionOutline) -> &str {
        &self.names[version.name.start as usize..version.name.end as usize]
    }
}

/// Returns a number that changes with the files of a version.
pub(super) fn stamp(known: &PackageVersion) -> u32 {
    known.files.values().fold(0, |sum: u32, published| {
        let [a, b, c, d, ..] = published.file.checksum.0;
        sum.wrapping_mul(31).wrapping_add(u32::from_le_bytes([a, b, c, d]))
    })
}

fn drawbacks(known: &PackageVersion) -> u8 {
    let (mark, message) = match &known.retirement {
        Some(retirement) => (retirement.mark, &retirement.message),
        None => (known.mark, &known.message),
    };
    let drawbacks = [
        (!message.is_empty(), DISCOURAGED),
        (known.retirement.is_some(), RETIRED),
        (mark == Mark::Yanked, YANKED),
    ];
    drawbacks.iter().filter(|it| it.0).map(|it| it.1).sum()
}
