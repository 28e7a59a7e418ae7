//! The statements of all versions of a package. Most versions state the same, so each statement and each list of them exists once.

use std::borrow::Cow;
use std::collections::{BTreeMap, HashMap};
use std::io::{Read, Write};
use std::sync::OnceLock;

use cratekeeper_domain::{Package, PackageVersion};
use flate2::Compression;
use flate2::read::GzDecoder;
use flate2::write::GzEncoder;
use serde::{Deserialize, Serialize};

use super::outline::{Outline, stamp};
use super::statements::{Role, Statement, Statements};

/// Ends a text in place of the version that states it. Packages that are released together name their own version.
const OWN_VERSION: char = '\0';
/// Memory for the exact statements of a package. Further versions keep only names, and beyond twice as much nothing.
const EXACT_BYTES_MAX: usize = 6 << 20;
/// Estimated memory for a statement or a version, without its texts.
const ITEM_BYTES: usize = 96;

/// Records contain it. If it changes, or what is read from files, they need other names.
#[derive(Debug, Default, Serialize, Deserialize)]
pub struct Extract {
    statements: Vec<Statement>,
    /// Indexes of statements, sorted by role and name.
    lists: Vec<Vec<u32>>,
    /// The [`stamp`] and the index of the list of each version.
    versions: BTreeMap<String, (u32, u32)>,
    /// Estimated memory for the statements and lists.
    bytes: usize,
    /// The packages of a library that any of the versions names.
    #[serde(skip)]
    pub(super) named: OnceLock<Vec<u32>>,
}

impl Extract {
    pub fn encode(&self) -> Option<Vec<u8>> {
        let mut packed = GzEncoder::new(Vec::new(), Compression::new(3));
        packed.write_all(&serde_json::to_vec(self).ok()?).ok()?;
        packed.finish().ok()
    }

    /// Returns `None` if the bytes are corrupt.
    pub fn decode(bytes: &[u8]) -> Option<Extract> {
        let mut json = Vec::new();
        let mut unpacked = GzDecoder::new(bytes).take(8 * EXACT_BYTES_MAX as u64);
        unpacked.read_to_end(&mut json).ok()?;
        let extract: Extract = serde_json::from_slice(&json).ok()?;

        let mut statements = extract.lists.iter().flatten();
        let mut lists = extract.versions.values();
        let is_intact = statements.all(|index| (*index as usize) < extract.statements.len())
            && lists.all(|(_, index)| (*index as usize) < extract.lists.len());
        is_intact.then_some(extract)
    }

    /// Returns whether no version is [missing](Extract::missing).
    pub fn covers(&self, outline: &Outline) -> bool {
        // Both are sorted by name.
        let mut own = self.versions.iter();
        outline.versions().all(|(name, version)| {
            own.any(|(text, (stamped, _))| text == name && *stamped == version.stamp)
        })
    }

    /// Returns the versions that are new, or have other files now.
    pub fn missing<'a>(&self, package: &'a Package) -> Vec<(&'a str, &'a PackageVersion)> {
        let versions = package.versions.iter();
        let missing = versions.filter(|(version, known)| {
            let stamped = self.versions.get(*version).map(|(stamp, _)| *stamp);
            !known.is_gone() && stamped != Some(stamp(known))
        });
        missing.map(|(text, known)| (&**text, known)).collect()
    }

    pub(super) fn bytes(&self) -> usize {
        self.bytes + self.versions.len() * ITEM_BYTES
    }

    pub(super) fn statements(&self) -> &[Statement] {
        &self.statements
    }

    pub(crate) fn of(&self, version: &str) -> Option<VersionExtract<'_>> {
        let (version, (_, list)) = self.versions.get_key_value(version)?;
        Some(VersionExtract {
            version,
            statements: &self.statements,
            list: &self.lists[*list as usize],
        })
    }
}

/// The statements of one version.
#[derive(Clone, Copy)]
pub(crate) struct VersionExtract<'a> {
    pub version: &'a str,
    statements: &'a [Statement],
    list: &'a [u32],
}

impl<'a> VersionExtract<'a> {
    /// Returns the names and texts with this role whose names begin with `prefix`, in order.
    pub(crate) fn find<'p>(
        self,
        role: Role,
        prefix: &'p str,
    ) -> impl Iterator<Item = (&'a str, Cow<'a, str>)> + use<'a, 'p> {
        let (statements, version) = (self.statements, self.version);
        let first = self.list.partition_point(|index| {
            let Statement(other, name, _) = &statements[*index as usize];
            (*other, name.as_str()) < (role, prefix)
        });
        let later = self.list[first..].iter();
        later
            .map(move |index| &statements[*index as usize])
            .take_while(move |it| it.0 == role && it.1.starts_with(prefix))
            .map(move |Statement(_, name, text)| {
                let completed = match text.strip_suffix(OWN_VERSION) {
                    Some(before) => Cow::Owned(format!("{before}{version}")),
                    None => Cow::Borrowed(text.as_str()),
                };
                (name.as_str(), completed)
            })
    }

    pub(crate) fn count(self) -> usize {
        self.list.len()
    }
}

/// Adds versions to an extract.
#[derive(Default)]
pub struct ExtractBuilder {
    statements: HashMap<Statement, u32>,
    lists: HashMap<Vec<u32>, u32>,
    extract: Extract,
}

impl ExtractBuilder {
    /// Begins with what an earlier extract has about the versions that still exist.
    pub fn continuing(earlier: &Extract, package: &Package) -> ExtractBuilder {
        let mut builder = ExtractBuilder::default();
        let mut copies = HashMap::new();
        for (version, (stamped, list)) in &earlier.versions {
            let known = package.versions.get(version);
            if known.is_some_and(|known| !known.is_gone() && stamp(known) == *stamped) {
                let copy = *copies.entry(*list).or_insert_with(|| {
                    let indexes = earlier.lists[*list as usize].iter();
                    builder.list(indexes.map(|index| earlier.statements[*index as usize].clone()))
                });
                let versions = &mut builder.extract.versions;
                versions.insert(version.clone(), (*stamped, copy));
            }
        }
        builder
    }

    pub fn add(&mut self, version: &str, known: &PackageVersion, mut statements: Statements) {
        if self.extract.bytes > EXACT_BYTES_MAX {
            let exact = std::mem::take(&mut statements).0.into_iter();
            let has_space = self.extract.bytes <= 2 * EXACT_BYTES_MAX;
            for Statement(_, name, _) in exact.filter(|it| has_space && it.0 < Role::Variant) {
                statements.add(Role::Word, &name, "");
            }
            statements.doubt("the versions of its package have too many different requirements");
        }

        let shortened = statements.0.into_iter().map(|mut statement| {
            if let Some(before) = statement.2.strip_suffix(version) {
                statement.2 = format!("{before}{OWN_VERSION}");
            }
            statement
        });
        let list = self.list(shortened);
        let versions = &mut self.extract.versions;
        versions.insert(version.to_owned(), (stamp(known), list));
    }

    fn list(&mut self, statements: impl Iterator<Item = Statement>) -> u32 {
        let bytes = &mut self.extract.bytes;
        let indexes = statements.map(|statement| {
            let next = self.statements.len() as u32;
            *self.statements.entry(statement).or_insert_with_key(|new| {
                *bytes += ITEM_BYTES + new.1.len() + new.2.len();
                next
            })
        });
        let (list, next) = (Vec::from_iter(indexes), self.lists.len() as u32);
        *self.lists.entry(list).or_insert_with_key(|new| {
            *bytes += size_of_val(new.as_slice());
            next
        })
    }

    pub fn finish(self) -> Extract {
        Extract {
            statements: by_index(self.statements),
            lists: by_index(self.lists),
            ..self.extract
        }
    }
}

fn by_index<T>(indexes: HashMap<T, u32>) -> Vec<T> {
    let mut items = Vec::from_iter(indexes);
    items.sort_unstable_by_key(|(_, index)| *index);
    items.into_iter().map(|(item, _)| item).collect()
}
