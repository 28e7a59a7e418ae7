//! Search looks at every package of the wanted formats and keeps the best matches. It needs no index, so only the rows have to be correct.

use std::borrow::Cow;
use std::cmp::Reverse;
use std::collections::{BTreeMap, BinaryHeap, HashSet};

use cratekeeper_domain::{
    CanonicalName, Closeness, CrateName, Format, Match, Owner, Popularity, SearchOrder,
    SearchQuery, SearchedTexts, Version, Visibility, searched_name,
};

use super::database::Database;
use super::error::StorageError;
use super::families::{Family, search_dependent, search_row};
use super::search_rows::{self, SearchRow, is_dev};
use super::search_texts::{DependentCount, Dependents, Texts};
use super::staged::StagedWrites;
use super::values::stored;
use crate::results::{Dependent, FoundCrates};

/// True if the rows include every event, even those that an older release has stored.
pub fn is_prepared(database: &Database) -> Result<bool, StorageError> {
    // Read in this order, because apply changes both together.
    let newest = database.head()?.sequence;
    Ok(newest <= newest_indexed(database)?)
}

/// Returns the newest event that the rows include.
pub fn newest_indexed(database: &Database) -> Result<u64, StorageError> {
    search_rows::newest_indexed(&StagedWrites::new(database))
}

/// Returns whether a reading limit hides the package with this canonical ID. `None` until the rows are prepared.
pub(super) fn is_hidden(
    database: &Database,
    canonical: &str,
    visibility: &Visibility,
) -> Result<Option<bool>, StorageError> {
    if !is_prepared(database)? {
        return Ok(None);
    }
    match database.get(Family::Meta, &search_row(canonical))? {
        Some(row) => {
            let row = SearchRow::decode(&row)?;
            row.is_hidden(canonical, visibility).map(Some)
        }
        None => Ok(Some(false)),
    }
}

/// Returns the best matches first, and equal ones by name, after the first `skip`. Without a `visibility`, no crate is hidden.
pub fn find(
    database: &Database,
    texts: &Texts,
    query: &SearchQuery,
    skip: usize,
    limit: usize,
    visibility: Option<&Visibility>,
) -> Result<FoundCrates, StorageError> {
    let search = Search::new(database, texts, query, visibility)?;
    let mut closeness = Closeness::AllWords;
    let mut best = search.best(closeness, skip + limit)?;
    let (with_all_words, by_owner) = (best.total, std::mem::take(&mut best.by_owner));
    while let Some(next) = query.retry(closeness, best.total, best.is_exact) {
        best = search.best(next, skip + limit)?;
        closeness = next;
    }
    // The other attempts have found nothing else.
    if best.total == with_all_words {
        closeness = Closeness::AllWords;
    }
    best.by_owner = by_owner;
    Ok(best.page(skip, closeness))
}

/// A search, prepared for a look at every crate.
struct Search<'a> {
    database: &'a Database,
    texts: &'a Texts,
    query: &'a SearchQuery,
    /// Owners in the filters, as the rows contain them.
    owners: Vec<String>,
    /// Owners whose name is searched, also as the rows contain them.
    searched_owners: Vec<(String, &'a Owner)>,
    /// For each crate in the filter `needs`, the crates that need it.
    needing: Vec<HashSet<Vec<u8>>>,
    visibility: Option<&'a Visibility>,
    uses: Uses<'a>,
}

impl<'a> Search<'a> {
    fn new(
        database: &'a Database,
        texts: &'a Texts,
        query: &'a SearchQuery,
        visibility: Option<&'a Visibility>,
    ) -> Result<Search<'a>, StorageError> {
        let filters = &query.filters;
        let needing = filters.needs.iter().map(|name| needing(database, name));
        let searched_owners = query.owners.iter();
        Ok(Search {
            database,
            texts,
            query,
            owners: filters.owners.iter().map(ToString::to_string).collect(),
            searched_owners: searched_owners.map(|it| (it.to_string(), it)).collect(),
            needing: needing.collect::<Result<_, _>>()?,
            visibility,
            uses: Uses::seen_by(texts, visibility)?,
        })
    }

    fn best(&self, closeness: Closeness, limit: usize) -> Result<Best, StorageError> {
        let (query, mut best) = (self.query, Best::new(limit));
        let wanted = &query.filters.formats;
        let formats = query.formats.iter();
        let formats = formats.filter(|it| wanted.is_empty() || wanted.contains(it));
        let rows = formats.flat_map(|format| self.texts.iter(*format).map(move |it| (*format, it)));
        for (format, (name, row)) in rows {
            let searched = match format {
                Format::Crate => Cow::Borrowed(name),
                // With the format, the word `go` would match all Go modules.
                _ => searched_name(name.split_once(':').map_or(name, |(_, name)| name)).into(),
            };
            if !query.may_match(&searched, row, closeness) {
                continue;
            }
            let row = SearchRow::split(row)?;
            if !self.accepts(name, &row) {
                continue;
            }
            if closeness == Closeness::AllWords {
                self.count_for_owner(&mut best, name, &row)?;
            }
            let searched = SearchedTexts {
                name: &searched,
                keywords: row.keywords,
                categories: row.categories,
                description: row.description,
            };
            // Hidden crates must not be counted either.
            if let Some(found) = query.compare(&searched, closeness)
                && !hides(&row, name, self.visibility)?
            {
                let updated_ms = match query.order {
                    SearchOrder::Updated | SearchOrder::LeastUse => {
                        self.texts.published_ms(self.database, name)?
                    }
                    SearchOrder::Relevance | SearchOrder::Use | SearchOrder::Name => 0,
                };
                let used = Popularity {
                    dependents: (format == Format::Crate).then(|| self.uses.of(name).all),
                    downloads: query.downloads_of(row.name),
                };
                let key = query.sort_key(found, used, updated_ms);
                best.add(format, found, key, || row.name.to_owned());
            }
        }
        if query.can_match_mirrored() {
            self.add_mirrored(&mut best, closeness);
        }
        Ok(best)
    }

    /// Counts the package if an account or a team owns it whose name is searched.
    fn count_for_owner(
        &self,
        best: &mut Best,
        canonical: &str,
        row: &SearchRow<'_>,
    ) -> Result<(), StorageError> {
        for (wanted, owner) in &self.searched_owners {
            let owns_it = row.owners.split(' ').any(|owner| owner == wanted);
            if owns_it && !hides(row, canonical, self.visibility)? {
                *best.by_owner.entry((*owner).clone()).or_default() += 1;
            }
        }
        Ok(())
    }

    /// Only the names of mirrored crates are known.
    fn add_mirrored(&self, best: &mut Best, closeness: Closeness) {
        let upstreams = self.query.upstreams.iter();
        for (krate, name) in upstreams.flat_map(|upstream| self.texts.mirrored(upstream)) {
            let searched = SearchedTexts { name, keywords: "", categories: "", description: "" };
            if let Some(found) = self.query.compare(&searched, closeness) {
                // Their use is not known, so they come last.
                let is_last = self.query.order == SearchOrder::LeastUse;
                let used =
                    Popularity { dependents: None, downloads: if is_last { u32::MAX } else { 0 } };
                let key = self.query.sort_key(found, used, 0);
                best.add(Format::Crate, found, key, || krate.to_string());
            }
        }
    }

    fn accepts(&self, canonical: &str, row: &SearchRow<'_>) -> bool {
        let is_owner = |wanted: &String| row.owners.split(' ').any(|owner| owner == wanted);
        let is_keyword = |wanted: &String| {
            let mut keywords = row.keywords.split(' ');
            keywords.any(|keyword| dashed(keyword).eq(dashed(wanted)))
        };
        self.owners.iter().all(is_owner)
            && self.query.filters.keywords.iter().all(is_keyword)
            && self.needing.iter().all(|names| names.contains(canonical.as_bytes()))
    }
}

/// Numbers of dependents, without those that are hidden from the client. Otherwise the order of results would reveal them.
struct Uses<'a> {
    texts: &'a Texts,
    hidden: Dependents,
}

impl<'a> Uses<'a> {
    fn seen_by(
        texts: &'a Texts,
        visibility: Option<&Visibility>,
    ) -> Result<Uses<'a>, StorageError> {
        let mut hidden = Dependents::default();
        if visibility.is_some() {
            for (name, row) in texts.iter(Format::Crate) {
                if hides(&SearchRow::split(row)?, name, visibility)? {
                    hidden.add(texts.needs(name));
                }
            }
        }
        Ok(Uses { texts, hidden })
    }

    fn of(&self, canonical: &str) -> DependentCount {
        let (known, hidden) = (self.texts.dependents(canonical), self.hidden.of(canonical));
        DependentCount {
            all: known.all.saturating_sub(hidden.all),
            to_build: known.to_build.saturating_sub(hidden.to_build),
        }
    }
}

/// Returns the canonical names of the crates that need `name` for more than development.
fn needing(database: &Database, name: &CanonicalName) -> Result<HashSet<Vec<u8>>, StorageError> {
    let prefix = search_dependent(name.as_str(), "");
    let mut names = HashSet::new();
    for item in database.scan(Family::Meta, &prefix, &prefix)? {
        let (key, value) = item?;
        if !is_dev(&value) {
            names.insert(key[prefix.len()..].to_vec());
        }
    }
    Ok(names)
}

/// Returns the bytes of a keyword with `-` for `_`, because a search does not distinguish them.
fn dashed(keyword: &str) -> impl Iterator<Item = u8> {
    let bytes = keyword.bytes();
    bytes.map(|byte| if byte == b'_' { b'-' } else { byte })
}

fn hides(
    row: &SearchRow<'_>,
    canonical: &str,
    visibility: Option<&Visibility>,
) -> Result<bool, StorageError> {
    visibility.map_or(Ok(false), |visibility| row.is_hidden(canonical, visibility))
}

/// A match: what it is sorted by, its place in the order of names, and its name.
type Found = ((u64, u64), Reverse<usize>, String);

/// The best matches so far, with the worst of them on top.
struct Best {
    matches: BinaryHeap<Reverse<Found>>,
    limit: usize,
    total: usize,
    by_format: BTreeMap<Format, usize>,
    by_owner: BTreeMap<Owner, usize>,
    /// True if the query is the name of a crate.
    is_exact: bool,
}

impl Best {
    fn new(limit: usize) -> Best {
        Best {
            matches: BinaryHeap::new(),
            limit,
            total: 0,
            by_format: BTreeMap::new(),
            by_owner: BTreeMap::new(),
            is_exact: false,
        }
    }

    fn add(
        &mut self,
        format: Format,
        found: Match,
        key: (u64, u64),
        name: impl FnOnce() -> String,
    ) {
        self.total += 1;
        *self.by_format.entry(format).or_default() += 1;
        self.is_exact |= found.is_exact();
        if self.matches.len() == self.limit {
            // Crates come in order of name, so a later one is never better than an earlier one with the same key.
            match self.matches.peek() {
                Some(Reverse((worst, ..))) if *worst < key => self.matches.pop(),
                _ => return,
            };
        }
        self.matches.push(Reverse((key, Reverse(self.total), name())));
    }

    fn page(self, skip: usize, closeness: Closeness) -> FoundCrates {
        let sorted = self.matches.into_sorted_vec().into_iter();
        let page = sorted.skip(skip).map(|Reverse((_, _, name))| name);
        FoundCrates {
            names: page.collect(),
            total: self.total,
            by_format: self.by_format,
            closeness,
            by_owner: self.by_owner,
        }
    }
}

/// Returns the crates whose newest version needs `name`, the most used first, but not more than `limit`.
pub fn dependents(
    database: &Database,
    texts: &Texts,
    name: &CanonicalName,
    limit: usize,
    visibility: Option<&Visibility>,
) -> Result<Vec<Dependent>, StorageError> {
    let uses = Uses::seen_by(texts, visibility)?;
    let prefix = search_dependent(name.as_str(), "");
    let mut found = Vec::new();
    for item in database.scan(Family::Meta, &prefix, &prefix)? {
        let (key, value) = item?;
        let dependent = std::str::from_utf8(&key[prefix.len()..]);
        let dependent = dependent
            .map_err(|_| StorageError::Damaged("a dependent in the rows of search".to_owned()))?;
        // It may have changed after `texts` was read.
        let Some(row) = texts.row(dependent) else {
            continue;
        };
        let row = SearchRow::split(row)?;
        if !hides(&row, dependent, visibility)? {
            found.push((uses.of(dependent).to_build, is_dev(&value), row));
        }
    }
    // This keeps the order of names where the numbers are equal.
    found.sort_by_key(|(uses, ..)| Reverse(*uses));
    let first = found.into_iter().take(limit);
    let dependents = first.map(|(dependents, only_dev, row)| {
        Ok(Dependent {
            name: stored(CrateName::parse(row.name))?,
            version: stored(Version::parse(row.version))?,
            owners: row.owners()?,
            only_dev,
            dependents,
        })
    });
    dependents.collect()
}

/// Returns how many crates need `name` for more than development.
pub fn count_dependents(
    database: &Database,
    texts: &Texts,
    name: &CanonicalName,
    visibility: Option<&Visibility>,
) -> Result<usize, StorageError> {
    if visibility.is_none() {
        return Ok(texts.dependents(name.as_str()).to_build as usize);
    }
    let mut count = 0;
    for name in &needing(database, name)? {
        let name = std::str::from_utf8(name).unwrap_or_default();
        if let Some(row) = texts.row(name) {
            count += usize::from(!hides(&SearchRow::split(row)?, name, visibility)?);
        }
    }
    Ok(count)
}
