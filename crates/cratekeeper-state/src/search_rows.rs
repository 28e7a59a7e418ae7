//! The rows that search reads: one per package, and one per dependency of the newest version of a crate. They are updated in the same batch
//! that stores an event. `catch_up` adds what an older release has left out: 0.1.0 has no such rows, and those of 0.2.0 lack categories.

use std::collections::{BTreeMap, BTreeSet};

use cratekeeper_domain::{
    CrateEvent, CrateName, DependencyKind, Event, ImageEvent, ImageName, Owner, OwnershipEvent,
    PackageId, Rejection, StreamId, Version, VersionFacts, Visibility,
};
use cratekeeper_wire::pb::state;
use memchr::memchr;

use super::database::Database;
use super::error::{StorageError, missing_event};
use super::families::{
    Family, META_SEARCH, META_SEARCH_CATEGORIES, prefix, search_dependent, search_needs, search_row,
};
use super::history::records;
use super::package_search::index_package;
use super::staged::StagedWrites;
use super::tag_order::newest_tag;
use super::values::{decode, recorded, stored};

/// Size of the records that `catch_up` reads for one write. Apply waits for that write, so it must take only some milliseconds.
const BATCH_BYTES: usize = 256 << 10;
/// Marks a crate that is needed only to develop the other one.
const DEV: char = '~';

/// What search knows about a package. The texts are not copied, because a search reads all of them. Lists are separated by spaces.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(crate) struct SearchRow<'a> {
    /// The name of a crate as published, or the ID of another package.
    pub(crate) name: &'a str,
    /// The newest version that can be used, or the tag of an image that was set last. If there is none, this is empty, and so is everything
    /// that follows from it.
    pub(crate) version: &'a str,
    /// Accounts, and teams such as `team:platform`.
    pub(crate) owners: &'a str,
    /// In lower case, like the categories.
    pub(crate) keywords: &'a str,
    pub(crate) categories: &'a str,
    pub(crate) description: &'a str,
}

impl<'a> SearchRow<'a> {
    pub(crate) fn decode(bytes: &'a [u8]) -> Result<SearchRow<'a>, StorageError> {
        SearchRow::split(std::str::from_utf8(bytes).map_err(|_| damaged())?)
    }

    /// Reads what `joined` returns. Only the description, which is the last, may contain a zero byte.
    pub(super) fn split(mut text: &'a str) -> Result<SearchRow<'a>, StorageError> {
        // A search does this for each crate, and `str::split` is slow for such short fields.
        let mut field = || {
            let end = memchr(0, text.as_bytes()).ok_or_else(damaged)?;
            let field = &text[..end];
            text = &text[end + 1..];
            Ok::<_, StorageError>(field)
        };
        let (name, version, owners, listed) = (field()?, field()?, field()?, field()?);
        let (keywords, categories) = match memchr(b'\n', listed.as_bytes()) {
            Some(end) => (listed[..end].trim_end(), &listed[end + 1..]),
            None => (listed, ""),
        };
        Ok(SearchRow { name, version, owners, keywords, categories, description: text })
    }

    /// Returns whether a reading limit hides the package with this canonical ID. Parses the owners only if there is a limit for it.
    pub(crate) fn is_hidden(
        &self,
        canonical: &str,
        visibility: &Visibility,
    ) -> Result<bool, StorageError> {
        if !visibility.is_limited(canonical) {
            return Ok(false);
        }
        let id = stored(PackageId::parse(canonical))?;
        Ok(visibility.hides(&id, &self.owners()?))
    }

    pub(super) fn owners(&self) -> Result<BTreeSet<Owner>, StorageError> {
        let owners: Result<_, Rejection> = list(self.owners).map(Owner::parse).collect();
        stored(owners)
    }

    pub(crate) fn encode(&self) -> Vec<u8> {
        self.joined().into_bytes()
    }

    pub(super) fn joined(&self) -> String {
        let listed = match self.categories {
            "" => self.keywords.to_owned(),
            // Stored rows have this space, and `rebuild --verify` compares their bytes.
            categories => format!("{} \n{categories}", self.keywords),
        };
        let fields = [self.name, self.version, self.owners, &listed, self.description];
        fields.join("\0")
    }
}

fn damaged() -> StorageError {
    StorageError::Damaged("a row of search".to_owned())
}

/// Returns the newest event that the rows include.
pub(crate) fn newest_indexed(staged: &StagedWrites<'_>) -> Result<u64, StorageError> {
    staged.sequence(META_SEARCH)
}

/// Adds one event to the rows, after everything else was folded from it. Does nothing while an earlier event is missing. In that case
/// `catch_up` has not finished yet and will add this event, too.
pub(super) fn add_event(
    staged: &mut StagedWrites<'_>,
    sequence: u64,
    stream: &StreamId,
    event: &Event,
) -> Result<(), StorageError> {
    if newest_indexed(staged)? + 1 != sequence {
        return Ok(());
    }
    match (stream, event) {
        (StreamId::Crate(name), Event::Crate(event)) => index_event(staged, name.as_str(), event)?,
        (StreamId::Crate(name), Event::Ownership(event)) => {
            put_owners(staged, name.as_str(), event)?;
        }
        (StreamId::Package(id), Event::Package(event)) => {
            index_package(staged, id, sequence, event)?;
        }
        (StreamId::Package(id), Event::Ownership(event)) => {
            put_owners(staged, id.as_str(), event)?;
        }
        (
            StreamId::Image(image),
            Event::Image(
                ImageEvent::TagSet { .. }
                | ImageEvent::TagRemoved { .. }
                | ImageEvent::ManifestRetired { .. }
                | ImageEvent::ManifestRestored { .. },
            ),
        ) => put_newest_tag(staged, image)?,
        _ => {}
    }
    let has_categories = staged.sequence(META_SEARCH_CATEGORIES)? + 1 == sequence;
    let sequence = sequence.to_be_bytes().to_vec();
    if has_categories {
        staged.put(Family::Meta, META_SEARCH_CATEGORIES, sequence.clone());
    }
    staged.put(Family::Meta, META_SEARCH, sequence);
    Ok(())
}

/// Adds the next events that were stored without these rows. Returns false if there are none. Nothing else may write at the same time.
///
/// The projections that this reads may be ahead of the event that it adds. The events that follow correct the difference.
pub fn catch_up(database: &Database) -> Result<bool, StorageError> {
    catch_up_by(database, BATCH_BYTES)
}

pub(super) fn catch_up_by(database: &Database, bytes: usize) -> Result<bool, StorageError> {
    let newest = database.head()?.sequence;
    let mut staged = StagedWrites::new(database);
    let after = newest_indexed(&staged)?;
    if newest <= after {
        return add_categories(database, newest, bytes);
    }
    for record in records(database, after, newest, bytes)? {
        let recorded = recorded(&record)?;
        add_event(&mut staged, recorded.sequence, &recorded.stream, &recorded.event)?;
    }
    staged.write()?;
    Ok(true)
}

/// Adds the categories of the next crates that release 0.2.0 has changed. Returns false if there are none. Searches work without them.
fn add_categories(database: &Database, newest: u64, bytes: usize) -> Result<bool, StorageError> {
    let mut staged = StagedWrites::new(database);
    let mut last = staged.sequence(META_SEARCH_CATEGORIES)?;
    if newest <= last {
        return Ok(false);
    }
    let mut changed = BTreeSet::new();
    for record in records(database, last, newest, bytes)? {
        let recorded = recorded(&record)?;
        last = recorded.sequence;
        if let (StreamId::Crate(name), Event::Crate(_)) = (recorded.stream, recorded.event) {
            changed.insert(name);
        }
    }
    for name in changed {
        // Not only after a publish: with a yank, 0.2.0 replaces the row by that of an earlier version.
        if let Some(stored) = staged.get(Family::Meta, &search_row(name.as_str()))? {
            let facts = newest_facts(&staged, name.as_str())?;
            let row = SearchRow::decode(&stored)?;
            put_newest(&mut staged, name.as_str(), row, facts.as_deref())?;
        }
    }
    let last = last.to_be_bytes().to_vec();
    staged.put(Family::Meta, META_SEARCH_CATEGORIES, last);
    staged.write()?;
    Ok(true)
}

fn index_event(
    staged: &mut StagedWrites<'_>,
    canonical: &str,
    event: &CrateEvent,
) -> Result<(), StorageError> {
    if let CrateEvent::CrateCreated { name } = event {
        return put_created(staged, canonical, name.as_str());
    }
    let Some(stored) = staged.get(Family::Meta, &search_row(canonical))? else {
        return Ok(());
    };
    let row = SearchRow::decode(&stored)?;
    let newest = match row.version {
        "" => None,
        version => Some(parse(version)?),
    };
    let is_newer = |version: &Version| {
        let newest = newest.as_ref();
        newest.is_none_or(|newest| newest.rank() < version.rank())
    };
    match event {
        CrateEvent::VersionPublished { facts, .. } if is_newer(&facts.version) => {
            put_newest(staged, canonical, row, Some(facts))?;
        }
        CrateEvent::VersionYanked { version } | CrateEvent::VersionRemoved { version, .. }
            if newest.as_ref() == Some(version) =>
        {
            let facts = newest_facts(staged, canonical)?;
            put_newest(staged, canonical, row, facts.as_deref())?;
        }
        CrateEvent::VersionUnyanked { version } if is_newer(version) => {
            let facts = newest_facts(staged, canonical)?;
            put_newest(staged, canonical, row, facts.as_deref())?;
        }
        // The newest version stays the same.
        CrateEvent::CrateCreated { .. }
        | CrateEvent::VersionPublished { .. }
        | CrateEvent::VersionYanked { .. }
        | CrateEvent::VersionUnyanked { .. }
        | CrateEvent::VersionRemoved { .. }
        | CrateEvent::DocsStored { .. }
        | CrateEvent::DocsRemoved { .. } => {}
    }
    Ok(())
}

/// Adds the row of a package, unless it exists.
pub(super) fn put_created(
    staged: &mut StagedWrites<'_>,
    canonical: &str,
    name: &str,
) -> Result<(), StorageError> {
    let key = search_row(canonical);
    if staged.get(Family::Meta, &key)?.is_none() {
        let row = SearchRow { name, ..SearchRow::default() };
        staged.put(Family::Meta, &key, row.encode());
    }
    Ok(())
}

fn put_owners(
    staged: &mut StagedWrites<'_>,
    canonical: &str,
    event: &OwnershipEvent,
) -> Result<(), StorageError> {
    let (owner, is_added) = match event {
        OwnershipEvent::OwnerAdded { owner } => (owner.to_string(), true),
        OwnershipEvent::OwnerRemoved { owner } => (owner.to_string(), false),
        OwnershipEvent::OnlyJobsPublish { .. } => return Ok(()),
    };
    let key = search_row(canonical);
    let Some(stored) = staged.get(Family::Meta, &key)? else {
        return Ok(());
    };
    let row = SearchRow::decode(&stored)?;
    let mut owners: BTreeSet<&str> = list(row.owners).collect();
    if is_added {
        owners.insert(&owner);
    } else {
        owners.remove(owner.as_str());
    }
    let owners = owners.into_iter().collect::<Vec<_>>().join(" ");
    let row = SearchRow { owners: &owners, ..row };
    staged.put(Family::Meta, &key, row.encode());
    Ok(())
}

fn put_newest_tag(staged: &mut StagedWrites<'_>, image: &ImageName) -> Result<(), StorageError> {
    let key = search_row(image.id().as_str());
    let Some(stored) = staged.get(Family::Meta, &key)? else {
        return Ok(());
    };
    let row = SearchRow::decode(&stored)?;
    let newest = newest_tag(staged, image)?.unwrap_or_default();
    // Most pushes set the same tag again.
    if row.version != newest {
        let row = SearchRow { version: &newest, ..row };
        staged.put(Family::Meta, &key, row.encode());
    }
    Ok(())
}

/// Updates everything in `row` that follows from the newest version.
fn put_newest(
    staged: &mut StagedWrites<'_>,
    canonical: &str,
    row: SearchRow<'_>,
    facts: Option<&VersionFacts>,
) -> Result<(), StorageError> {
    let version = facts.map(|facts| facts.version.to_string());
    let listed = |values: &[String]| {
        let values = values.join(" ").to_lowercase();
        values.replace(['\0', '\n'], " ")
    };
    let keywords = facts.map(|facts| listed(&facts.keywords));
    let categories = facts.map(|facts| listed(&facts.categories));
    let row = SearchRow {
        name: row.name,
        version: &version.unwrap_or_default(),
        owners: row.owners,
        keywords: &keywords.unwrap_or_default(),
        categories: &categories.unwrap_or_default(),
        description: facts.and_then(|facts| facts.description.as_deref()).unwrap_or_default(),
    };
    staged.put(Family::Meta, &search_row(canonical), row.encode());
    put_needs(staged, canonical, &facts.map(needs).unwrap_or_default())
}

/// Writes only what changes, because most versions need the same crates as the version before.
fn put_needs(
    staged: &mut StagedWrites<'_>,
    canonical: &str,
    needs: &str,
) -> Result<(), StorageError> {
    let key = search_needs(canonical);
    let before = staged.get(Family::Meta, &key)?.unwrap_or_default();
    if before == needs.as_bytes() {
        return Ok(());
    }
    let before = String::from_utf8(before).map_err(|_| damaged())?;
    let (before, after): (BTreeSet<&str>, BTreeSet<&str>) =
        (list(&before).collect(), list(needs).collect());
    for gone in before.difference(&after) {
        let needed = gone.trim_start_matches(DEV);
        staged.delete(Family::Meta, &search_dependent(needed, canonical));
    }
    for new in after.difference(&before) {
        let needed = new.trim_start_matches(DEV);
        let mark = new.strip_suffix(needed).unwrap_or_default();
        let key = search_dependent(needed, canonical);
        staged.put(Family::Meta, &key, mark.as_bytes().to_vec());
    }
    match needs {
        "" => staged.delete(Family::Meta, &key),
        needs => staged.put(Family::Meta, &key, needs.as_bytes().to_vec()),
    }
    Ok(())
}

/// Returns the crates of this registry that a version needs, in order and separated by spaces. A crate that is needed more than once is
/// marked only if every use of it is for development.
fn needs(facts: &VersionFacts) -> String {
    let mut needed = BTreeMap::new();
    for dependency in &facts.dependencies {
        if dependency.registry.is_some() {
            continue;
        }
        if let Ok(name) = CrateName::parse(dependency.crate_name()) {
            let only_dev = needed.entry(name.canonical()).or_insert(true);
            *only_dev &= dependency.kind == DependencyKind::Dev;
        }
    }
    let marked = needed
        .into_iter()
        .map(|(name, only_dev)| if only_dev { format!("{DEV}{name}") } else { name.to_string() });
    marked.collect::<Vec<_>>().join(" ")
}

/// Returns the crates in the row of `needs`, each with whether it is needed only for development.
pub(super) fn needed(needs: &str) -> impl Iterator<Item = (&str, bool)> {
    list(needs).map(|name| (name.trim_start_matches(DEV), name.starts_with(DEV)))
}

/// True if the value of a dependency's row marks it as needed only for development.
pub(crate) fn is_dev(value: &[u8]) -> bool {
    !value.is_empty()
}

fn list(text: &str) -> impl Iterator<Item = &str> {
    text.split(' ').filter(|item| !item.is_empty())
}

/// Returns the facts of the newest version that is neither yanked nor removed.
fn newest_facts(
    staged: &StagedWrites<'_>,
    canonical: &str,
) -> Result<Option<Box<VersionFacts>>, StorageError> {
    let mut newest: Option<(Version, u64)> = None;
    for row in staged.rows(Family::Versions, &prefix(canonical))?.values() {
        let row: state::VersionRow = decode(Family::Versions, row)?;
        if row.yanked || row.removed {
            continue;
        }
        let version = parse(&row.version)?;
        if newest.as_ref().is_none_or(|(newest, _)| newest.rank() < version.rank()) {
            newest = Some((version, row.sequence));
        }
    }
    let Some((_, sequence)) = newest else {
        return Ok(None);
    };
    let record = staged
        .get(Family::Events, &sequence.to_be_bytes())?
        .ok_or_else(|| missing_event(sequence))?;
    match recorded(&record)?.event {
        Event::Crate(CrateEvent::VersionPublished { facts, .. }) => Ok(Some(facts)),
        _ => Err(StorageError::Damaged(format!("event {sequence} is not a publication"))),
    }
}

fn parse(version: &str) -> Result<Version, StorageError> {
    Version::parse(version).map_err(|rejection| StorageError::Damaged(rejection.sentence))
}
