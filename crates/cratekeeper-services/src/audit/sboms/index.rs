//! The lists in memory. Each distinct component exists once and has a number, and each distinct list is a row of such numbers.

use std::collections::{BTreeSet, HashMap, HashSet};
use std::iter;
use std::sync::Arc;

use cratekeeper_cluster::{Cluster, ReadError};
use cratekeeper_domain::{
    Checksum, CrateName, Distribution, Ecosystem, PackageId, SbomOrigin, Visibility,
};
use cratekeeper_formats::krate::packaged_lock::PackagedLock;
use cratekeeper_formats::sbom::{Component, Sbom};

use super::Sboms;
use crate::audit::expected::{ExpectedNames, NameHash};
use crate::audit::gaps::{Gap, section_of};
use crate::audit::lists::ListFacts;

/// Maximum numbers of distinct components, and of the entries of all lists. They need about 350 and 200 MB. Further lists stay unread.
const COMPONENTS_MAX: usize = 1_000_000;
const ENTRIES_MAX: usize = 100_000_000;

/// The advisories of an ecosystem, or of one release of a distribution.
pub(super) type Section = (Ecosystem, Option<Distribution>);
/// The name under which advisories list a component.
pub(super) type ListedName<'a> = (Option<Section>, &'a str);
/// Sentences about the gaps of a list name its origin, so that is a part of the key.
pub(super) type ListKey = (Checksum, SbomOrigin);

#[derive(Default)]
pub(super) struct Index {
    /// By number.
    components: Vec<Slot>,
    numbers: HashMap<Arc<Component>, usize>,
    /// Numbers of components that no list names anymore.
    free: Vec<usize>,
    entries: usize,
    pub(super) lists: HashMap<ListKey, IndexedList>,
    /// By the checksum of the tarball.
    pub(super) crates: HashMap<Checksum, PackagedLock<Box<IndexedList>>>,
}

/// A component, and the facts about it that are too expensive to compute for each list.
struct Slot {
    component: Arc<Component>,
    /// Number of the lists that name it.
    lists: u32,
    section: Option<Section>,
    is_unchecked: bool,
    name: NameHash,
}

/// A set of numbers, as the differences between them in LEB128.
#[derive(Default)]
pub(super) struct Row(Box<[u8]>);

pub(super) struct IndexedList {
    pub(super) row: Row,
    pub(super) facts: ListFacts,
    pub(super) sections: Vec<Section>,
    pub(super) has_guesses: bool,
    local_crates: Box<[NameHash]>,
}

/// The releases whose lists name some components. It includes hidden packages.
#[derive(Default)]
pub struct Mentions {
    pub releases: Vec<Mention>,
    /// One entry for each list that is unread or unreadable.
    pub unread: Vec<PackageId>,
    /// The packages that have a list with guessed names.
    pub with_guesses: BTreeSet<PackageId>,
}

pub struct Mention {
    pub package: PackageId,
    /// A version, or the digest of a platform.
    pub release: String,
    pub components: Vec<Arc<Component>>,
    /// True if the list is the lock file in the tarball of a crate.
    pub is_program: bool,
}

/// Returns the names of all crates, including hidden ones.
pub(super) fn all_crates(cluster: &Cluster) -> Result<Vec<CrateName>, ReadError> {
    cluster.read().crates(None, usize::MAX, &Visibility::new(Arc::default(), None))
}

impl Sboms {
    /// Never waits for the index.
    pub(super) fn is_known_library(&self, tarball: Checksum) -> bool {
        let index = self.index.try_read();
        index.is_some_and(|it| matches!(it.crates.get(&tarball), Some(PackagedLock::Library)))
    }

    /// Searches the lists of all releases, however old. Skips the lock files in crates unless `wants_crates` is set. Blocks for a moment.
    pub fn releases_with(
        &self,
        cluster: &Cluster,
        wants_crates: bool,
        mut is_wanted: impl FnMut(&Component) -> bool,
    ) -> Result<Mentions, ReadError> {
        let rows = cluster.read().all_sboms()?;
        let index = self.index.read();
        let mut wanted = vec![false; index.end()];
        for (_, number) in index.by_name(0..index.end()) {
            wanted[number] = is_wanted(index.component(number));
        }

        let mut mentions = Mentions::default();
        let mut search =
            |package: &PackageId, release: &str, lists: &[Option<&IndexedList>], is_program| {
                let mut found = BTreeSet::new();
                for indexed in lists {
                    match indexed {
                        Some(list) => {
                            found.extend(list.row.numbers().filter(|number| wanted[*number]));
                            mentions.with_guesses.extend(list.has_guesses.then(|| package.clone()));
                        }
                        None => mentions.unread.push(package.clone()),
                    }
                }
                if !found.is_empty() {
                    let components =
                        found.iter().map(|it| Arc::clone(index.component(*it))).collect();
                    mentions.releases.push(Mention {
                        package: package.clone(),
                        release: release.to_owned(),
                        components,
                        is_program,
                    });
                }
            };

        for (package, release, sboms) in &rows {
            let keys = sboms.lists().map(|(origin, stored)| (stored.list.checksum, origin));
            search(package, release, &Vec::from_iter(keys.map(|key| index.lists.get(&key))), false);
        }
        if !wants_crates {
            return Ok(mentions);
        }

        let uploads = rows.iter().filter(|(id, _, sboms)| !sboms.uses_packaged_lock(id));
        let uploaded: HashSet<_> = uploads.map(|(id, release, _)| (id, release)).collect();
        for name in all_crates(cluster)? {
            for published in cluster.read().versions(&name.canonical())? {
                let (id, release) = (name.id(), published.version.to_string());
                match index.crates.get(&published.checksum) {
                    _ if published.removed || uploaded.contains(&(&id, &release)) => {}
                    Some(PackagedLock::List(list)) => search(&id, &release, &[Some(list)], true),
                    Some(_) => {}
                    None => search(&id, &release, &[None], false),
                }
            }
        }
        Ok(mentions)
    }
}

impl Index {
    pub(super) fn component(&self, number: usize) -> &Arc<Component> {
        &self.components[number].component
    }

    pub(super) fn section(&self, number: usize) -> Option<Section> {
        self.components[number].section
    }

    /// Sorts numbers like the advisories about their components, so that a search unpacks each block of those once.
    pub(super) fn by_name(
        &self,
        numbers: impl Iterator<Item = usize>,
    ) -> Vec<(ListedName<'_>, usize)> {
        let name = |number| (self.section(number), self.component(number).advisory_name());
        let mut named = Vec::from_iter(numbers.map(|number| (name(number), number)));
        named.sort_unstable();
        named
    }

    /// Returns one more than the highest number.
    pub(super) fn end(&self) -> usize {
        self.components.len()
    }

    pub(super) fn is_full(&self) -> bool {
        self.numbers.len() >= COMPONENTS_MAX || self.entries >= ENTRIES_MAX
    }

    /// Adds a list that the index does not have.
    pub(super) fn add(&mut self, key: ListKey, list: &Sbom) {
        let indexed = self.intern_list(list, Some(key.1));
        self.lists.insert(key, indexed);
    }

    /// Adds a crate that the index does not have.
    pub(super) fn add_crate(&mut self, tarball: Checksum, lock: PackagedLock) {
        let indexed = lock.map(|list| Box::new(self.intern_list(&list, None)));
        self.crates.insert(tarball, indexed);
    }

    /// Like [`ExpectedNames::gap_in`], for a list of this index.
    pub(super) fn gap_in(&self, list: &IndexedList, expected: &ExpectedNames) -> Option<Gap> {
        let names = list.row.numbers().map(|number| self.components[number].name);
        expected.gap_among(names, &list.local_crates)
    }

    fn intern_list(&mut self, list: &Sbom, origin: Option<SbomOrigin>) -> IndexedList {
        let numbers = Vec::from_iter(list.components().map(|it| self.intern(it)));
        self.entries += numbers.len();

        let sections = BTreeSet::from_iter(numbers.iter().filter_map(|it| self.section(*it)));
        let unchecked = numbers.iter().map(|it| self.components[*it].is_unchecked);
        IndexedList {
            facts: ListFacts::new(list, Gap::in_list_with(list, origin, unchecked)),
            row: Row::new(numbers),
            sections: Vec::from_iter(sections),
            has_guesses: list.components().any(Component::is_guess),
            local_crates: list.local_crates().iter().map(|it| NameHash::new(&it.name)).collect(),
        }
    }

    pub(super) fn retain(&mut self, keeps: impl Fn(&ListKey) -> bool) {
        for (_, list) in Vec::from_iter(self.lists.extract_if(|key, _| !keeps(key))) {
            self.free_components(&list);
        }
    }

    pub(super) fn remove_crate(&mut self, tarball: Checksum) {
        if let Some(PackagedLock::List(list)) = self.crates.remove(&tarball) {
            self.free_components(&list);
        }
    }

    fn free_components(&mut self, list: &IndexedList) {
        for number in list.row.numbers() {
            let Slot { component, lists, .. } = &mut self.components[number];
            *lists -= 1;
            self.entries -= 1;
            if *lists == 0 {
                self.numbers.remove(component);
                self.free.push(number);
            }
        }
    }

    fn intern(&mut self, component: &Component) -> usize {
        if let Some(&number) = self.numbers.get(component) {
            self.components[number].lists += 1;
            return number;
        }

        let shared = Arc::new(component.clone());
        let number = self.free.pop().unwrap_or(self.end());
        self.numbers.insert(Arc::clone(&shared), number);
        let (section, is_unchecked) = (section_of(component), component.unchecked().is_some());
        let name = NameHash::new(&component.name);
        let new = Slot { component: shared, name, lists: 1, section, is_unchecked };
        match self.components.get_mut(number) {
            Some(slot) => *slot = new,
            None => self.components.push(new),
        }
        number
    }
}

impl Row {
    pub(super) fn new(mut numbers: Vec<usize>) -> Row {
        numbers.sort_unstable();
        numbers.dedup();

        let mut row = Vec::new();
        let mut last = 0;
        for number in numbers {
            let mut rest = number - last;
            while rest >= 0x80 {
                row.push(rest.to_le_bytes()[0] | 0x80);
                rest >>= 7;
            }
            row.push(rest.to_le_bytes()[0]);
            last = number;
        }
        Row(row.as_slice().into())
    }

    pub(super) fn numbers(&self) -> impl Iterator<Item = usize> {
        let mut bytes = self.0.iter();
        let mut number = 0;
        iter::from_fn(move || {
            for (place, byte) in bytes.by_ref().enumerate() {
                number += usize::from(byte & 0x7f) << (7 * place);
                if *byte < 0x80 {
                    return Some(number);
                }
            }
            None
        })
    }
}

#[cfg(test)]
mod tests {
    use std::ops::Range;

    use super::*;

    fn key(name: u8) -> ListKey {
        (Checksum::of(&[name]), SbomOrigin::Worker)
    }

    fn list(versions: impl Iterator<Item = usize>) -> Sbom {
        let mut list = Sbom::default();
        for version in versions {
            list.add(Component::new("npm", "ms", &format!("1.0.{version}")), []);
        }
        list
    }

    fn read(index: &Index, name: u8) -> Sbom {
        let mut list = Sbom::default();
        for number in index.lists[&key(name)].row.numbers() {
            list.add(Component::clone(index.component(number)), []);
        }
        list
    }

    #[test]
    fn a_row_returns_its_components_at_any_distance() {
        let mut index = Index::default();
        index.add(key(0), &list(0..20_000));
        for (name, step) in [(1, 127), (2, 128), (3, 19_999)] {
            let sparse = list((0..20_000).step_by(step));
            index.add(key(name), &sparse);
            assert_eq!(read(&index, name), sparse);
        }
        assert_eq!(index.end(), 20_000);
    }

    #[test]
    fn a_dropped_list_frees_only_what_no_other_names() {
        let mut index = Index::default();
        let ranges: [Range<usize>; 3] = [0..200, 100..300, 250..400];
        let [first, second, third] = ranges.map(list);
        index.add(key(1), &first);
        index.add(key(2), &second);

        index.retain(|it| *it != key(1));
        index.add(key(3), &third);

        assert_eq!((read(&index, 2), read(&index, 3)), (second, third));
        assert_eq!((index.end(), index.entries), (300, 350));

        let tarball = Checksum::of(b"removed");
        index.add_crate(tarball, PackagedLock::List(list(350..450)));
        index.remove_crate(tarball);
        assert_eq!((index.numbers.len(), index.entries), (300, 350));
    }
}
