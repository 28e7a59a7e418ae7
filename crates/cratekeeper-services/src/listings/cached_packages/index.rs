//! The cached packages in memory, and how a query selects them.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::sync::Arc;

use cratekeeper_api::{CachedPackage, CachedPackageList, CachedPackageOrder, CachedPackageQuery};
use cratekeeper_domain::{
    Checksum, Day, Pattern, PublicFile, PublicId, PublicPackage, Timestamp, UpstreamCrateId,
    UpstreamName, Visibility,
};

/// Something that clients get from a mirror.
#[derive(Debug, Clone)]
pub enum MirroredId {
    Crate(UpstreamCrateId),
    Public(PublicId),
}

/// `UPSTREAM/NAME`.
type Key = Arc<str>;
/// Keys with a number, the highest first.
type Order = BTreeSet<(Reverse<u64>, Key)>;

/// Stays sorted and counted, so that a query looks only at the packages that it returns, unless it searches.
#[derive(Default)]
pub struct Index {
    entries: HashMap<Key, Entry>,
    by_use: Order,
    by_size: Order,
    counts: BTreeMap<UpstreamName, usize>,
    /// The tarballs in use whose sizes are unknown. No event contains these.
    unmeasured: BTreeSet<(Checksum, Key)>,
}

struct Entry {
    key: Key,
    id: MirroredId,
    bytes: u64,
    files: usize,
    /// Time of the last first use of a file, or the beginning of a later day with a download.
    used_ms: u64,
    /// Only for crates: the tarballs in use.
    tarballs: BTreeSet<Checksum>,
    /// Only for public packages: the files are exactly those up to this event. `None` until they were read as of one moment.
    sequence: Option<u64>,
}

impl MirroredId {
    pub fn upstream(&self) -> &UpstreamName {
        match self {
            MirroredId::Crate(krate) => krate.upstream(),
            MirroredId::Public(id) => id.upstream(),
        }
    }

    fn name(&self) -> &str {
        match self {
            MirroredId::Crate(krate) => krate.lower_name(),
            MirroredId::Public(id) => id.name(),
        }
    }

    fn is_readable(&self, visibility: &Visibility) -> bool {
        match self {
            MirroredId::Crate(_) => visibility.shows_all_crates(),
            MirroredId::Public(id) => visibility.shows_public(id.package()),
        }
    }
}

impl Index {
    /// Returns the packages of these upstreams that match a query. `is_shown` is only asked about the first ones, and does not change the total,
    /// which would reveal what it hides.
    pub fn select<E>(
        &self,
        query: &CachedPackageQuery,
        limit: usize,
        upstreams: &[UpstreamName],
        visibility: &Visibility,
        is_shown: impl Fn(&MirroredId) -> Result<bool, E>,
    ) -> Result<CachedPackageList, E> {
        let mut list = CachedPackageList {
            total: self.total(upstreams, visibility),
            ..CachedPackageList::default()
        };
        if list.total == 0 {
            return Ok(list);
        }

        for entry in self.matching(query, upstreams) {
            if !entry.id.is_readable(visibility) || !is_shown(&entry.id)? {
                continue;
            }
            if list.packages.len() == limit {
                list.more = true;
                break;
            }
            list.packages.push(entry.to_api());
        }
        Ok(list)
    }

    /// Returns a test of whether a pattern matches a package of an upstream that the client can read.
    pub fn matcher(&self, visibility: &Visibility) -> impl Fn(&str, &Pattern) -> bool + use<> {
        let readable =
            self.entries.values().map(|it| &it.id).filter(|id| id.is_readable(visibility));
        let names = BTreeSet::from_iter(readable.filter_map(|id| match id {
            MirroredId::Crate(krate) => Some(format!("{}/{}", id.upstream(), krate.own_name()?)),
            MirroredId::Public(public) => Some(format!("{}/{}", id.upstream(), public.package())),
        }));
        move |upstream: &str, pattern: &Pattern| {
            let wanted = format!("{upstream}/{}", pattern.canonical());
            match wanted.strip_suffix('*') {
                Some(start) => {
                    names.range(start.to_owned()..).next().is_some_and(|it| it.starts_with(start))
                }
                None => names.contains(&wanted),
            }
        }
    }

    /// Looks at all packages only for a credential that can read just some of them.
    fn total(&self, upstreams: &[UpstreamName], visibility: &Visibility) -> usize {
        if visibility.shows_all_crates() && visibility.patterns().is_empty() {
            return upstreams.iter().filter_map(|it| self.counts.get(it)).sum();
        }
        let all = self.entries.values().map(|it| &it.id);
        all.filter(|id| upstreams.contains(id.upstream()) && id.is_readable(visibility)).count()
    }

    fn matching<'a>(
        &'a self,
        query: &CachedPackageQuery,
        upstreams: &'a [UpstreamName],
    ) -> impl Iterator<Item = &'a Entry> {
        let order = match query.sort.unwrap_or_default() {
            CachedPackageOrder::Used => &self.by_use,
            CachedPackageOrder::Size => &self.by_size,
        };
        let wanted = query.q.as_deref().unwrap_or_default().trim().to_ascii_lowercase();

        let mut lower_case = String::new();
        let found = order.iter().map(|(_, key)| &**key).filter(move |key| {
            (*key).clone_into(&mut lower_case);
            lower_case.make_ascii_lowercase();
            let is_of = |name: &UpstreamName| key.split('/').next() == Some(name.as_str());
            lower_case.contains(&wanted) && upstreams.iter().any(is_of)
        });
        found.filter_map(|key| self.entries.get(key))
    }

    /// Adds a file of a public package.
    pub(super) fn add_file(&mut self, id: &PublicId, file: &PublicFile) {
        let key = self.key_of(MirroredId::Public(id.clone()));
        self.change(&key, |entry| entry.add_file(file));
    }

    /// Adds the file that the event with this sequence has used for the first time. Returns false if that needs [`Index::replace_files`].
    pub(super) fn follow_file(&mut self, id: &PublicId, file: &PublicFile, sequence: u64) -> bool {
        let key = id.to_string();
        let Some(known) = self.entries.get(&*key).and_then(|it| it.sequence) else {
            return false;
        };
        if known < sequence {
            self.change(&key, |entry| {
                entry.add_file(file);
                entry.sequence = Some(sequence);
            });
        }
        true
    }

    /// `sequence` is that of the newest event in `package`.
    pub(super) fn replace_files(&mut self, id: &PublicId, package: &PublicPackage, sequence: u64) {
        if package.files.is_empty() {
            return;
        }
        let key = self.key_of(MirroredId::Public(id.clone()));
        self.change(&key, |entry| {
            (entry.bytes, entry.files, entry.sequence) = (0, 0, Some(sequence));
            package.files.values().for_each(|file| entry.add_file(file));
        });
    }

    /// Notes the use of a crate's tarball, whose size may be unknown.
    pub(super) fn add_tarball(
        &mut self,
        krate: &UpstreamCrateId,
        checksum: Checksum,
        time_ms: u64,
    ) {
        let (key, mut is_new) = (self.key_of(MirroredId::Crate(krate.clone())), false);
        self.change(&key, |entry| {
            entry.used_ms = entry.used_ms.max(time_ms);
            is_new = entry.tarballs.insert(checksum);
        });
        if is_new {
            self.unmeasured.insert((checksum, key));
        }
    }

    /// Returns the tarballs without a size whose crates were used since then, in order of checksum, each with the key of its crate.
    pub(super) fn unmeasured(&self, since_ms: u64) -> Vec<(String, Checksum)> {
        let is_used = |key: &Key| self.entries.get(key).is_some_and(|it| it.used_ms >= since_ms);
        let used = self.unmeasured.iter().filter(|(_, key)| is_used(key));
        used.map(|(checksum, key)| (key.to_string(), *checksum)).collect()
    }

    /// Notes the size of a tarball of [`Index::unmeasured`] that the store has.
    pub(super) fn add_size(&mut self, key: &str, checksum: Checksum, bytes: u64) {
        if self.unmeasured.remove(&(checksum, key.into())) {
            self.change(key, |entry| entry.add_stored(bytes));
        }
    }

    /// Notes a download of `UPSTREAM/NAME`.
    pub(super) fn add_download(&mut self, key: &str, day: Day) {
        self.change(key, |entry| entry.used_ms = entry.used_ms.max(day.start().ms()));
    }

    /// Adds the package if it is new.
    fn key_of(&mut self, id: MirroredId) -> Key {
        let text = format!("{}/{}", id.upstream(), id.name());
        if let Some(known) = self.entries.get(&*text) {
            return Arc::clone(&known.key);
        }

        let key = Key::from(text);
        *self.counts.entry(id.upstream().clone()).or_default() += 1;
        self.by_use.insert((Reverse(0), Arc::clone(&key)));
        self.by_size.insert((Reverse(0), Arc::clone(&key)));
        let entry = Entry {
            key: Arc::clone(&key),
            id,
            bytes: 0,
            files: 0,
            used_ms: 0,
            tarballs: BTreeSet::new(),
            sequence: None,
        };
        self.entries.insert(Arc::clone(&key), entry);
        key
    }

    /// Changes a package, if it exists, and moves it to its places in both orders.
    fn change(&mut self, key: &str, edit: impl FnOnce(&mut Entry)) {
        let Some(entry) = self.entries.get_mut(key) else {
            return;
        };
        let (used_ms, bytes) = (entry.used_ms, entry.bytes);
        edit(entry);

        let moves =
            [(&mut self.by_use, used_ms, entry.used_ms), (&mut self.by_size, bytes, entry.bytes)];
        for (order, before, after) in moves {
            if before != after {
                order.remove(&(Reverse(before), Arc::clone(&entry.key)));
                order.insert((Reverse(after), Arc::clone(&entry.key)));
            }
        }
    }
}

impl Entry {
    fn add_file(&mut self, file: &PublicFile) {
        self.used_ms = self.used_ms.max(file.first_used_ms);
        if file.object.is_some() {
            self.add_stored(file.bytes);
        }
    }

    fn add_stored(&mut self, bytes: u64) {
        self.bytes = self.bytes.saturating_add(bytes);
        self.files += 1;
    }

    fn to_api(&self) -> CachedPackage {
        CachedPackage {
            upstream: self.id.upstream().to_string(),
            name: self.id.name().to_owned(),
            bytes: self.bytes,
            files: self.files,
            last_used: Timestamp(self.used_ms).day(),
        }
    }
}

#[cfg(test)]
mod tests {
    use std::convert::Infallible;

    use cratekeeper_domain::limits::DAY_MS;
    use cratekeeper_domain::{FetchedFile, ObjectId};

    use super::*;

    fn id(name: &str) -> PublicId {
        PublicId::parse_stored(&format!("npm/npm:{name}")).unwrap()
    }

    fn file(bytes: u64, is_stored: bool, day: u64) -> PublicFile {
        let file = FetchedFile {
            name: format!("{bytes}.tgz"),
            version: "1.0.0".to_owned(),
            checksum: Checksum::of(b"file"),
            bytes,
            license: String::new(),
            object: is_stored.then_some(ObjectId([1; 16])),
        };
        PublicFile::new(file, day * DAY_MS, day * DAY_MS)
    }

    fn add(index: &mut Index, name: &str, bytes: u64, is_stored: bool, day: u64) {
        index.add_file(&id(name), &file(bytes, is_stored, day));
    }

    fn sample() -> Index {
        let mut index = Index::default();
        add(&mut index, "JSONStream", 30, true, 1);
        add(&mut index, "JSONStream", 20, true, 2);
        add(&mut index, "json5", 40, true, 3);
        add(&mut index, "cleaned", 90, false, 4);
        index
    }

    /// Hides the package `hidden`.
    fn list(index: &Index, query: &CachedPackageQuery, limit: usize, hidden: &str) -> String {
        let is_shown = |id: &MirroredId| Ok::<_, Infallible>(id.name() != hidden);
        let upstreams = ["npm", "crates-io"].map(|it| UpstreamName::parse(it).unwrap());
        let visibility = Visibility::new(Arc::default(), None);
        let list = index.select(query, limit, &upstreams, &visibility, is_shown).unwrap();
        let rows = list.packages.iter();
        let texts = rows.map(|it| format!("{} {} {}; ", it.name, it.bytes, it.last_used));
        format!("{}total {}, more {}", texts.collect::<String>(), list.total, list.more)
    }

    #[test]
    fn packages_are_sorted_by_last_use_or_stored_size() {
        let (mut index, mut query) = (sample(), CachedPackageQuery::default());
        insta::assert_snapshot!(list(&index, &query, 2, ""), @"cleaned 0 1970-01-05; json5 40 1970-01-04; total 3, more true");

        index.add_download("npm/JSONStream", "1970-02-01".parse().unwrap());
        insta::assert_snapshot!(list(&index, &query, 1, ""), @"JSONStream 50 1970-02-01; total 3, more true");

        query.sort = Some(CachedPackageOrder::Size);
        insta::assert_snapshot!(list(&index, &query, 3, ""), @"JSONStream 50 1970-02-01; json5 40 1970-01-04; cleaned 0 1970-01-05; total 3, more false");
    }

    #[test]
    fn a_search_does_not_reveal_a_hidden_name() {
        let search = |text: &str| {
            let query =
                CachedPackageQuery { q: Some(text.to_owned()), ..CachedPackageQuery::default() };
            list(&sample(), &query, 1, "JSONStream")
        };
        insta::assert_snapshot!(search(" NPM/Json"), @"json5 40 1970-01-04; total 3, more false");
        assert_eq!(search("stream"), search("nothing"));
    }

    #[test]
    fn a_new_file_counts_once_and_moves_its_package() {
        let (mut index, json5) = (sample(), id("json5"));
        let (old, new) = (file(40, true, 3), file(25, true, 5));
        assert!(!index.follow_file(&json5, &new, 8));

        let mut package = PublicPackage::default();
        package.files.insert(old.name.clone(), old.clone());
        index.replace_files(&json5, &package, 7);
        for (used, sequence) in [(&old, 7), (&new, 8), (&new, 8)] {
            assert!(index.follow_file(&json5, used, sequence));
        }

        for order in [CachedPackageOrder::Used, CachedPackageOrder::Size] {
            let query = CachedPackageQuery { sort: Some(order), ..CachedPackageQuery::default() };
            assert_eq!(list(&index, &query, 1, ""), "json5 65 1970-01-06; total 3, more true");
        }
        assert_eq!((index.by_use.len(), index.by_size.len()), (3, 3));
    }

    #[test]
    fn a_tarball_counts_once_for_all_of_its_users() {
        let (mut index, checksum) = (Index::default(), Checksum::of(b"tarball"));
        let krate = UpstreamCrateId::parse("crates-io/serde").unwrap();
        index.add_tarball(&krate, checksum, 0);
        assert_eq!(index.unmeasured(1), []);
        assert_eq!(index.unmeasured(0), [(krate.to_string(), checksum)]);

        index.add_size("crates-io/serde", checksum, 70);
        index.add_tarball(&krate, checksum, DAY_MS);
        assert_eq!(index.unmeasured(0), []);
        insta::assert_snapshot!(list(&index, &CachedPackageQuery::default(), 1, ""), @"serde 70 1970-01-02; total 1, more false");
    }
}
