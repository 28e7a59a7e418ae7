//! The rows of search in memory. A search reads all of them, which takes several times as long from the database.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::ops::Bound;
use std::sync::OnceLock;

use cratekeeper_domain::{
    Format, PackageId, StreamId, Tag, UpstreamCrateId, UpstreamName, Version,
};
use cratekeeper_wire::pb::state;
use parking_lot::{Mutex, RwLock, RwLockReadGuard, RwLockWriteGuard};

use super::database::Database;
use super::error::StorageError;
use super::families::{Family, search_needs, search_row, version_key};
use super::generation::Generation;
use super::image_queries;
use super::package_search;
use super::queries::recorded_crates;
use super::search_rows::{SearchRow, needed};
use super::values::stored;

/// What a search reads. It is read from the database at the first search.
#[derive(Default)]
pub struct SearchTexts {
    known: RwLock<Texts>,
    /// Packages and mirrored crates that have changed since then. `None` before the first search.
    changed: Mutex<Option<BTreeSet<StreamId>>>,
}

impl SearchTexts {
    /// Call this after the write that changed these streams, and before the change is reported to anyone.
    pub(crate) fn forget(&self, streams: &BTreeSet<StreamId>) {
        if let Some(changed) = &mut *self.changed.lock() {
            let searched = streams.iter().filter(|stream| {
                matches!(
                    stream,
                    StreamId::Crate(_)
                        | StreamId::Package(_)
                        | StreamId::Image(_)
                        | StreamId::Upstream(_)
                )
            });
            changed.extend(searched.cloned());
        }
    }

    /// The next search reads everything again.
    pub fn forget_all(&self) {
        *self.changed.lock() = None;
    }

    /// Returns the texts with all changes that were reported.
    pub fn current(&self, live: &Generation) -> Result<RwLockReadGuard<'_, Texts>, StorageError> {
        let texts = self.known.read();
        // Changes are taken only while the texts are locked for writing, so these include them.
        let has_changed = self.changed.lock().as_ref().is_none_or(|it| !it.is_empty());
        if !has_changed && texts.generation == Some(live.number) {
            return Ok(texts);
        }
        drop(texts);
        let mut texts = self.known.write();
        // Taken first, so that a write while the rows are read counts as another change.
        let changed = self.changed.lock().replace(BTreeSet::new());
        // After an error, the next search reads everything again.
        let generation = texts.generation.take();
        match changed.filter(|_| generation == Some(live.number)) {
            Some(changed) => texts.update(live, &changed)?,
            None => {
                // First, so that old and new ones are never in memory together.
                *texts = Texts::default();
                *texts = Texts::read(live)?;
            }
        }
        texts.generation = Some(live.number);
        Ok(RwLockWriteGuard::downgrade(texts))
    }
}

/// Everything that a search compares.
#[derive(Default)]
pub struct Texts {
    /// All crates that have a version, by canonical name.
    crates: BTreeMap<Box<str>, Known>,
    /// All other packages that have a usable version or a tag, by ID.
    others: BTreeMap<Box<str>, Known>,
    dependents: Dependents,
    /// Mirrored crates with the name that an own crate would have.
    mirrored: BTreeMap<UpstreamCrateId, Box<str>>,
    generation: Option<u64>,
}

/// Numbers of crates that need another one, by its canonical name.
#[derive(Default)]
pub(super) struct Dependents(HashMap<Box<str>, DependentCount>);

#[derive(Clone, Copy, Default)]
pub(super) struct DependentCount {
    pub(super) all: u32,
    /// Those that need it for more than development.
    pub(super) to_build: u32,
}

impl Dependents {
    /// Counts a crate with this row of needs.
    pub(super) fn add(&mut self, needs: &str) {
        for (name, only_dev) in needed(needs) {
            let count = self.0.entry(name.into()).or_default();
            count.all += 1;
            count.to_build += u32::from(!only_dev);
        }
    }

    fn remove(&mut self, needs: &str) {
        for (name, only_dev) in needed(needs) {
            if let Some(count) = self.0.get_mut(name) {
                count.all -= 1;
                count.to_build -= u32::from(!only_dev);
            }
        }
    }

    pub(super) fn of(&self, canonical: &str) -> DependentCount {
        self.0.get(canonical).copied().unwrap_or_default()
    }
}

/// A package that has a version.
struct Known {
    /// Its row, with the description in lower case.
    row: Box<str>,
    /// Canonical names of the crates that a crate needs, as the rows have them.
    needs: Box<str>,
    /// When its newest version was published, after the first search that needs it.
    published_ms: OnceLock<u64>,
}

impl Texts {
    pub(super) fn read(database: &Database) -> Result<Texts, StorageError> {
        let mut texts = Texts::default();
        let prefix = search_row("");
        let mut rows = database.rows(Family::Meta, &prefix)?;
        while let Some((key, row)) = rows.item() {
            let canonical = std::str::from_utf8(&key[prefix.len()..]).unwrap_or_default();
            texts.keep(database, canonical, row)?;
            rows.next();
        }
        let status = rows.status();
        status.inspect_err(|error| database.failures().note(error))?;
        for krate in recorded_crates(database)? {
            texts.keep_mirrored(krate);
        }
        Ok(texts)
    }

    fn update(
        &mut self,
        database: &Database,
        changed: &BTreeSet<StreamId>,
    ) -> Result<(), StorageError> {
        for stream in changed {
            match stream {
                StreamId::Crate(name) => self.read_again(database, name.as_str())?,
                StreamId::Package(id) => self.read_again(database, id.as_str())?,
                StreamId::Image(image) => self.read_again(database, image.id().as_str())?,
                StreamId::Upstream(krate) => self.keep_mirrored(krate.clone()),
                StreamId::Account(_)
                | StreamId::Installation
                | StreamId::Policy
                | StreamId::Use(..)
                | StreamId::Access
                | StreamId::Identity(_)
                | StreamId::Session(..)
                | StreamId::Public(_)
                | StreamId::Storage
                | StreamId::Sbom(_)
                | StreamId::Audit
                | StreamId::Findings => {}
            }
        }
        Ok(())
    }

    fn read_again(&mut self, database: &Database, canonical: &str) -> Result<(), StorageError> {
        match database.get(Family::Meta, &search_row(canonical))? {
            Some(row) => self.keep(database, canonical, &row),
            None => {
                self.remove(canonical);
                Ok(())
            }
        }
    }

    fn keep(
        &mut self,
        database: &Database,
        canonical: &str,
        row: &[u8],
    ) -> Result<(), StorageError> {
        self.remove(canonical);
        let row = SearchRow::decode(row)?;
        // Without a version, all versions of the package are yanked or removed, or the image has no tag.
        if row.version.is_empty() {
            return Ok(());
        }
        let description = row.description.to_lowercase();
        let row = SearchRow { description: &description, ..row };
        let needs = database.get(Family::Meta, &search_needs(canonical))?;
        let needs = String::from_utf8(needs.unwrap_or_default()).unwrap_or_default();
        self.dependents.add(&needs);
        let known =
            Known { row: row.joined().into(), needs: needs.into(), published_ms: OnceLock::new() };
        self.like(canonical).insert(canonical.into(), known);
        Ok(())
    }

    fn remove(&mut self, canonical: &str) {
        if let Some(known) = self.like(canonical).remove(canonical) {
            self.dependents.remove(&known.needs);
        }
    }

    /// Returns the crates, or all other packages, depending on this one.
    fn like(&mut self, canonical: &str) -> &mut BTreeMap<Box<str>, Known> {
        // Only IDs of crates contain no colon.
        if canonical.contains(':') { &mut self.others } else { &mut self.crates }
    }

    fn keep_mirrored(&mut self, krate: UpstreamCrateId) {
        let name = krate.lower_name().replace('-', "_");
        self.mirrored.insert(krate, name.into());
    }

    /// Returns the row of a crate that has a version.
    pub(super) fn row(&self, canonical: &str) -> Option<&str> {
        let known = self.crates.get(canonical)?;
        Some(&known.row)
    }

    /// Returns when the newest version of a package was published. A search can need this for all packages, so each is looked up only once.
    pub(super) fn published_ms(
        &self,
        database: &Database,
        canonical: &str,
    ) -> Result<u64, StorageError> {
        let other = || self.others.get(canonical);
        let Some(known) = self.crates.get(canonical).or_else(other) else {
            return Ok(0);
        };
        if let Some(time) = known.published_ms.get() {
            return Ok(*time);
        }
        let version = SearchRow::split(&known.row)?.version;
        let id = stored(PackageId::parse(canonical))?;
        let time = match (id.format(), id.image()) {
            (Format::Crate, _) => {
                let key = version_key(canonical, &stored(Version::parse(version))?);
                let row: Option<state::VersionRow> =
                    database.get_message(Family::Versions, &key)?;
                row.map(|row| row.published_at_ms)
            }
            (_, Some(image)) => {
                let tag = stored(Tag::parse(version))?;
                let tag = image_queries::tag(database, &image, &tag)?;
                tag.map(|tag| tag.set_at_ms)
            }
            (_, None) => package_search::published_ms(database, &id, version)?,
        };
        let time = time.unwrap_or_default();
        Ok(*known.published_ms.get_or_init(|| time))
    }

    /// Returns the canonical IDs of the packages of a format, and the texts of their rows, in order.
    pub(super) fn iter(&self, format: Format) -> impl Iterator<Item = (&str, &str)> {
        let (packages, prefix) = match format {
            Format::Crate => (&self.crates, String::new()),
            _ => (&self.others, format!("{}:", format.as_str())),
        };
        let from = (Bound::Included(&*prefix), Bound::Unbounded);
        let packages = packages.range::<str, _>(from);
        let packages = packages.take_while(move |(id, _)| id.starts_with(&prefix));
        packages.map(|(id, known)| (&**id, &*known.row))
    }

    /// Returns the crates that are mirrored from an upstream, with the names to compare.
    pub(super) fn mirrored(
        &self,
        upstream: &UpstreamName,
    ) -> impl Iterator<Item = (&UpstreamCrateId, &str)> {
        self.mirrored
            .iter()
            .filter(move |(krate, _)| krate.upstream() == upstream)
            .map(|(krate, name)| (krate, &**name))
    }

    pub(super) fn dependents(&self, canonical: &str) -> DependentCount {
        self.dependents.of(canonical)
    }

    /// Returns the row with what a crate needs.
    pub(super) fn needs(&self, canonical: &str) -> &str {
        self.crates.get(canonical).map_or("", |known| &known.needs)
    }
}
