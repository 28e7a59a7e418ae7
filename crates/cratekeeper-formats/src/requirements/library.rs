//! Turns the statements of a version into requirements on the packages of this registry. Packages are named by their index.

use std::collections::HashMap;

use cratekeeper_domain::{Format, PackageId};

use super::extract::Extract;
use super::statements::{Role, Statement};
use crate::maven::inheritance;

/// Memory for extracts that are kept for the next package, because POMs inherit from others. One package may use twice as much.
const KEPT_BYTES_MAX: usize = 12 << 20;
/// Limits the work for the requirements of all versions of a package.
const STEPS_MAX: usize = 5_000_000;

/// All packages of one format, and the extracts of some.
pub struct Library {
    ids: Vec<PackageId>,
    by_name: HashMap<String, u32>,
    by_word: HashMap<String, Vec<u32>>,
    extracts: HashMap<u32, Extract>,
    bytes: usize,
}

#[derive(Debug, Default)]
pub struct Needs {
    pub packages: Vec<Need>,
    /// Why the version may need others. It then needs all versions of each package that its own has ever named.
    pub doubt: Option<String>,
}

#[derive(Debug)]
pub struct Need {
    pub package: u32,
    /// `None` if it is unclear.
    pub requirement: Option<String>,
}

/// The library needs the extract of this package before it can answer.
#[derive(Debug)]
pub struct MissingExtract(pub u32);

impl Needs {
    pub(crate) fn add(&mut self, package: u32, requirement: Option<String>) {
        self.packages.push(Need { package, requirement });
    }

    pub(crate) fn add_unclear(&mut self, packages: &[u32]) {
        for package in packages {
            self.add(*package, None);
        }
    }
}

impl Library {
    pub fn new(ids: Vec<PackageId>) -> Library {
        let (mut by_name, mut by_word) = (HashMap::new(), HashMap::<_, Vec<u32>>::new());
        for (index, id) in (0..).zip(&ids) {
            by_name.insert(id.name().to_owned(), index);
            by_word.entry(last_word(id.name())).or_default().push(index);
        }
        Library { ids, by_name, by_word, extracts: HashMap::new(), bytes: 0 }
    }

    pub(crate) fn ids(&self) -> &[PackageId] {
        &self.ids
    }

    pub(crate) fn id(&self, package: u32) -> &PackageId {
        &self.ids[package as usize]
    }

    pub(crate) fn find(&self, name: &str) -> Option<u32> {
        self.by_name.get(name).copied()
    }

    /// Returns the packages whose names end like this one.
    pub(crate) fn similar(&self, name: &str) -> &[u32] {
        let found = self.by_word.get(&last_word(name));
        found.map_or(&[], Vec::as_slice)
    }

    pub fn insert(&mut self, package: u32, extract: Extract) {
        self.bytes += extract.bytes();
        self.extracts.insert(package, extract);
    }

    /// Prepares the questions about the next package, and returns the steps that they may take. Forgets the other extracts if there are many.
    pub fn begin(&mut self, package: u32, extract: Extract) -> usize {
        if self.bytes > KEPT_BYTES_MAX {
            (self.extracts, self.bytes) = (HashMap::new(), 0);
        }
        self.insert(package, extract);
        STEPS_MAX
    }

    pub(crate) fn extract(&self, package: u32) -> Result<&Extract, MissingExtract> {
        self.extracts.get(&package).ok_or(MissingExtract(package))
    }

    /// Returns the packages that any version in the extract may name.
    pub(crate) fn named<'a>(&self, extract: &'a Extract) -> &'a [u32] {
        extract.named.get_or_init(|| {
            let mut named = Vec::new();
            for Statement(role, name, _) in extract.statements() {
                if *role == Role::Word || (*role < Role::Property && name.contains("${")) {
                    named.extend_from_slice(self.similar(name));
                } else if *role < Role::Property {
                    named.extend(self.find(name));
                }
            }
            named.sort_unstable();
            named.dedup();
            named
        })
    }

    /// Returns what a version needs. `steps_left` limits the work for all versions of a package.
    pub fn needs(
        &self,
        package: u32,
        version: &str,
        steps_left: &mut usize,
    ) -> Result<Needs, MissingExtract> {
        let extract = self.extract(package)?;
        let mut needs = Needs::default();
        let Some(own) = extract.of(version) else {
            return Ok(needs);
        };

        *steps_left = steps_left.saturating_sub(own.count());
        if *steps_left > 0 && self.id(package).format() == Format::Maven {
            match inheritance::add_needs(self, (package, own), steps_left, &mut needs) {
                Err(_) if self.bytes > 2 * KEPT_BYTES_MAX => *steps_left = 0,
                added => added?,
            }
        } else if *steps_left > 0 {
            for (name, requirement) in own.find(Role::Dependency, "") {
                if let Some(needed) = self.find(name) {
                    needs.add(needed, Some(requirement.into_owned()));
                }
            }
        }

        if let Some((_, reason)) = own.find(Role::Doubt, "").next() {
            needs.doubt = Some(reason.into_owned());
        } else if *steps_left == 0 {
            needs.doubt = Some("the requirements of its package are too complex".to_owned());
        }
        if needs.doubt.is_some() {
            needs.add_unclear(self.named(extract));
        }
        *steps_left = steps_left.saturating_sub(needs.packages.len());
        Ok(needs)
    }
}

/// Returns the end of a name, such as the artifact without its group, in one spelling.
fn last_word(name: &str) -> String {
    let word = name.rsplit([':', '/']).next().unwrap_or_default();
    word.to_ascii_lowercase().replace(['_', '.'], "-")
}
