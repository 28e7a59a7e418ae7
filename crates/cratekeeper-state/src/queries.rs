//! Queries for crates, versions, accounts and uses. They read the local state and never use the network.

use std::collections::BTreeMap;
use std::sync::Arc;

use cratekeeper_domain::{
    CanonicalName, CrateEvent, CrateName, Event, Krate, Login, Session, SessionId, StoredDocs,
    StreamId, StreamState, TokenId, UpstreamCrateId, Version, VersionFacts,
};
use cratekeeper_wire::Wire;
use cratekeeper_wire::pb::state;

use super::database::Database;
use super::error::StorageError;
use super::families::{Family, prefix, version_key};
use super::folded::{FoldedStream, head};
use super::history::event;
use super::values::{checksum_of, decode, stored, unless_empty};
use crate::results::{CrateSummary, FirstUse, TarballEntry, VersionSummary};

pub fn token_owner(database: &Database, token: &TokenId) -> Result<Option<Login>, StorageError> {
    let Some(login) = database.get(Family::TokenIds, token.as_str().as_bytes())? else {
        return Ok(None);
    };
    let login =
        String::from_utf8(login).map_err(|_| StorageError::Damaged("a login".to_owned()))?;
    Ok(Some(stored(Login::parse(&login))?))
}

/// Returns logins in order, starting after `after`.
pub fn logins(
    database: &Database,
    after: Option<&Login>,
    limit: usize,
) -> Result<Vec<Login>, StorageError> {
    let start = match after {
        Some(login) => format!("account:{login}\0"),
        None => "account:".to_owned(),
    };
    let mut logins = Vec::new();
    for stream in streams(database, "account:", &start)?.take(limit) {
        if let StreamId::Account(login) = stream? {
            logins.push(login);
        }
    }
    Ok(logins)
}

/// Returns the sessions of an account that began at `since_ms` or later, in order. Pipelines have thousands, too many for the cache.
pub fn sessions(
    database: &Database,
    login: &Login,
    since_ms: u64,
) -> Result<Vec<Arc<Session>>, StorageError> {
    let first = SessionId::begun_at(since_ms, [0; 4]);
    let start = StreamId::Session(login.clone(), first).to_string();
    let all = format!("session:{login}/");
    let mut sessions = Vec::new();
    for stream in streams(database, &all, &start)? {
        let folded = FoldedStream::load(database, &stream?)?;
        if let StreamState::Session(Some(session)) = &*folded.state {
            sessions.push(session.clone());
        }
    }
    Ok(sessions)
}

pub(super) fn crate_row(
    database: &Database,
    canonical: &str,
) -> Result<Option<state::CrateRow>, StorageError> {
    database.get_message(Family::Crates, canonical.as_bytes())
}

pub fn crate_name(
    database: &Database,
    name: &CanonicalName,
) -> Result<Option<CrateName>, StorageError> {
    crate_row(database, name.as_str())?.map(|row| stored(CrateName::parse(&row.name))).transpose()
}

/// Returns whether a crate has a version that was not removed.
pub fn has_versions(database: &Database, name: &CanonicalName) -> Result<bool, StorageError> {
    let versions = prefix(name.as_str());
    for item in database.scan(Family::Versions, &versions, &versions)? {
        if !decode::<state::VersionRow>(Family::Versions, &item?.1)?.removed {
            return Ok(true);
        }
    }
    Ok(false)
}

/// Returns the next crates that are visible, in order.
pub fn crates(
    database: &Database,
    after: Option<&CanonicalName>,
    limit: usize,
    is_visible: impl Fn(&CanonicalName) -> Result<bool, StorageError>,
) -> Result<Vec<CrateName>, StorageError> {
    let start = after.map(|name| prefix(name.as_str())).unwrap_or_default();
    let mut names = Vec::new();
    for item in database.scan(Family::Crates, b"", &start)? {
        if names.len() == limit {
            break;
        }
        let row = decode::<state::CrateRow>(Family::Crates, &item?.1)?;
        let name = stored(CrateName::parse(&row.name))?;
        if is_visible(&name.canonical())? {
            names.push(name);
        }
    }
    Ok(names)
}

pub fn krate(
    database: &Database,
    name: &CanonicalName,
    folded: &StreamState,
) -> Result<Option<CrateSummary>, StorageError> {
    let Some(row) = crate_row(database, name.as_str())? else {
        return Ok(None);
    };
    let StreamState::Crate(Some(krate)) = folded else {
        return Ok(None);
    };
    Ok(Some(CrateSummary {
        name: stored(CrateName::parse(&row.name))?,
        owners: krate.ownership.owners.iter().cloned().collect(),
        only_jobs_publish: krate.ownership.only_jobs_publish,
        versions: versions(database, name)?,
        removals: removals(krate),
        created_at_ms: row.created_at_ms,
        updated_at_ms: row.updated_at_ms,
    }))
}

/// Returns the versions of a crate in order of publication, also those that were removed.
pub fn versions(
    database: &Database,
    name: &CanonicalName,
) -> Result<Vec<VersionSummary>, StorageError> {
    version_rows(database, name)?.iter().map(summary).collect()
}

/// Like [`versions`], but returns their rows.
pub(super) fn version_rows(
    database: &Database,
    name: &CanonicalName,
) -> Result<Vec<state::VersionRow>, StorageError> {
    let mut rows = Vec::new();
    let versions = prefix(name.as_str());
    for item in database.scan(Family::Versions, &versions, &versions)? {
        rows.push(decode::<state::VersionRow>(Family::Versions, &item?.1)?);
    }
    rows.sort_by_key(|row| row.sequence);
    Ok(rows)
}

/// Returns the position of the newest event in a stream. 0 if there is none.
pub fn position(database: &Database, stream: &StreamId) -> Result<u64, StorageError> {
    head(database, &stream.to_string())
}

fn removals(krate: &Krate) -> BTreeMap<Version, String> {
    krate
        .versions
        .values()
        .filter_map(|it| Some((it.version.clone(), it.removal.clone()?)))
        .collect()
}

pub fn version(
    database: &Database,
    name: &CanonicalName,
    version: &Version,
) -> Result<Option<(VersionSummary, VersionFacts)>, StorageError> {
    let Some(row) = version_row(database, name, version)? else {
        return Ok(None);
    };
    let recorded = event(database, row.sequence)?;
    match recorded.event {
        Event::Crate(CrateEvent::VersionPublished { facts, .. }) => {
            Ok(Some((summary(&row)?, *facts)))
        }
        other => Err(StorageError::Damaged(format!(
            "event {} is not a publication but {other:?}",
            row.sequence
        ))),
    }
}

pub(crate) fn tarball(
    database: &Database,
    name: &CanonicalName,
    version: &Version,
) -> Result<Option<TarballEntry>, StorageError> {
    let Some(row) = version_row(database, name, version)?.filter(|row| !row.removed) else {
        return Ok(None);
    };
    let Some(krate) = crate_name(database, name)? else {
        return Ok(None);
    };
    Ok(Some(TarballEntry {
        name: krate,
        checksum: checksum_of(&row)?,
        tarball_bytes: row.tarball_bytes,
    }))
}

/// Returns the documentation of a version, if it has any. The build metadata of the version can be left out.
pub fn docs(
    database: &Database,
    name: &CanonicalName,
    version: &Version,
) -> Result<Option<StoredDocs>, StorageError> {
    let key = version_key(name.as_str(), version);
    let row: Option<state::VersionRow> = database.get_message(Family::Versions, &key)?;
    let is_asked = |row: &state::VersionRow| {
        version.semver().build.is_empty() || row.version == version.to_string()
    };
    match row.filter(is_asked) {
        Some(row) => docs_of(&row),
        None => Ok(None),
    }
}

pub(super) fn docs_of(row: &state::VersionRow) -> Result<Option<StoredDocs>, StorageError> {
    row.docs
        .clone()
        .map(|docs| StoredDocs::from_wire(docs, "docs"))
        .transpose()
        .map_err(|error| StorageError::Damaged(format!("the documentation of a version: {error}")))
}

/// Returns the first uses of a mirrored crate, in order of login.
pub fn uses(database: &Database, krate: &UpstreamCrateId) -> Result<Vec<FirstUse>, StorageError> {
    // The stream for clients without a token is the first one, and its name is the beginning of all others.
    let first = StreamId::Use(krate.clone(), None).to_string();
    let mut uses = Vec::new();
    for stream in streams(database, &first, &first)? {
        let stream = stream?;
        let folded = FoldedStream::load(database, &stream)?;
        let (StreamId::Use(_, login), StreamState::Use(used)) = (stream, &*folded.state) else {
            continue;
        };
        uses.extend(used.0.iter().map(|((version, checksum), time_ms)| FirstUse {
            version: version.clone(),
            checksum: *checksum,
            login: login.clone(),
            time_ms: *time_ms,
        }));
    }
    Ok(uses)
}

/// Returns all mirrored crates that clients have used, in order.
pub fn used_crates(database: &Database) -> Result<Vec<UpstreamCrateId>, StorageError> {
    let mut crates: Vec<UpstreamCrateId> = Vec::new();
    for stream in streams(database, "use:", "use:")? {
        if let StreamId::Use(krate, _) = stream?
            && crates.last() != Some(&krate)
        {
            crates.push(krate);
        }
    }
    Ok(crates)
}

/// Returns all mirrored crates that are recorded, in order.
pub fn recorded_crates(database: &Database) -> Result<Vec<UpstreamCrateId>, StorageError> {
    let mut crates = Vec::new();
    for stream in streams(database, "upstream:", "upstream:")? {
        if let StreamId::Upstream(krate) = stream? {
            crates.push(krate);
        }
    }
    Ok(crates)
}

/// Returns the streams whose names begin with `prefix`, in order and from `start` on.
pub(super) fn streams<'a>(
    database: &'a Database,
    prefix: &'a str,
    start: &'a str,
) -> Result<impl Iterator<Item = Result<StreamId, StorageError>> + 'a, StorageError> {
    let rows = database.scan(Family::Heads, prefix.as_bytes(), start.as_bytes())?;
    Ok(rows.map(|row| {
        let (key, _) = row?;
        let name = std::str::from_utf8(&key)
            .map_err(|_| StorageError::Damaged("a stream name".to_owned()))?;
        stored(StreamId::parse(name))
    }))
}

pub fn version_row(
    database: &Database,
    name: &CanonicalName,
    version: &Version,
) -> Result<Option<state::VersionRow>, StorageError> {
    let row = database
        .get_message::<state::VersionRow>(Family::Versions, &version_key(name.as_str(), version))?;
    // `1.0.0+a` and `1.0.0+b` share a key, but only the one that was published exists.
    Ok(row.filter(|row| row.version == version.to_string()))
}

fn summary(row: &state::VersionRow) -> Result<VersionSummary, StorageError> {
    Ok(VersionSummary {
        version: stored(Version::parse(&row.version))?,
        checksum: checksum_of(row)?,
        tarball_bytes: row.tarball_bytes,
        yanked: row.yanked,
        removed: row.removed,
        published_at_ms: row.published_at_ms,
        published_by: unless_empty(&row.published_by, Login::parse)?,
        published_in: unless_empty(&row.published_in, SessionId::parse)?,
        docs: docs_of(row)?,
    })
}
