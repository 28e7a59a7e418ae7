//! Reads the rows of usage. There is one for each package, however many versions it has.

use cratekeeper_domain::{Checksum, Format, Owner, PackageId, TeamName, UpstreamName};
use cratekeeper_wire::pb::state::UsageRow;

use super::ledger::history_of;
use super::{MIRRORS, PACKAGES, RETIRED, ROWS, STORE, TARBALLS, package_key, tarball_key};
use crate::database::Database;
use crate::error::StorageError;
use crate::families::{Family, prefix};
use crate::moment::Moment;
use crate::results::{MirrorUsage, MirroredTarball, PackageUsage, StoreUsage};
use crate::values::{decode, stored};

pub fn is_complete(database: &Database) -> Result<bool, StorageError> {
    ROWS.is_complete(database)
}

pub fn package(database: &Database, id: &PackageId) -> Result<Option<PackageUsage>, StorageError> {
    let row: Option<UsageRow> = database.get_message(Family::Meta, &package_key(&id.stream()))?;
    row.as_ref().map(package_of).transpose()
}

pub fn packages(database: &Database) -> Result<Vec<PackageUsage>, StorageError> {
    let mut packages = Vec::new();
    Moment::now(database).visit(Family::Meta, &prefix(PACKAGES), |_, row| {
        packages.push(package_of(&decode(Family::Meta, row)?)?);
        Ok(())
    })?;
    Ok(packages)
}

fn package_of(row: &UsageRow) -> Result<PackageUsage, StorageError> {
    Ok(PackageUsage {
        id: stored(PackageId::parse(&row.id))?,
        owners: stored(row.owners.iter().map(|it| Owner::parse(it)).collect())?,
        teams: stored(row.teams.iter().map(|it| TeamName::parse(it)).collect())?,
        history: history_of(row),
    })
}

pub fn mirrors(database: &Database) -> Result<Vec<MirrorUsage>, StorageError> {
    let mut mirrors = Vec::new();
    Moment::now(database).visit(Family::Meta, &prefix(MIRRORS), |key, row| {
        let (upstream, rest) = split_upstream(key)?;
        let mut formats = Format::ALL.into_iter();
        let format = formats.find(|format| format.as_str().as_bytes() == rest);
        mirrors.push(MirrorUsage {
            upstream,
            format: format.ok_or_else(damaged)?,
            history: history_of(&decode(Family::Meta, row)?),
        });
        Ok(())
    })?;
    Ok(mirrors)
}

pub fn tarballs(database: &Database) -> Result<Vec<MirroredTarball>, StorageError> {
    let mut tarballs = Vec::new();
    Moment::now(database).visit(Family::Meta, &prefix(TARBALLS), |key, day| {
        let (upstream, checksum) = split_upstream(key)?;
        tarballs.push(MirroredTarball {
            upstream,
            checksum: Checksum(checksum.try_into().map_err(|_| damaged())?),
            day: u32::from_be_bytes(day.try_into().map_err(|_| damaged())?),
        });
        Ok(())
    })?;
    Ok(tarballs)
}

pub fn has_tarball(
    database: &Database,
    upstream: &UpstreamName,
    checksum: &Checksum,
) -> Result<bool, StorageError> {
    Ok(Moment::now(database).get(Family::Meta, &tarball_key(upstream, checksum))?.is_some())
}

pub fn store(database: &Database) -> Result<StoreUsage, StorageError> {
    let moment = Moment::now(database);
    let history = |key: &[u8]| {
        let row = moment.message::<UsageRow>(Family::Meta, key);
        row.map(|row| history_of(&row.unwrap_or_default()))
    };
    Ok(StoreUsage { live: history(STORE)?, retired: history(RETIRED)? })
}

/// Returns the upstream with which a key begins, and the rest.
fn split_upstream(key: &[u8]) -> Result<(UpstreamName, &[u8]), StorageError> {
    let end = key.iter().position(|byte| *byte == 0).ok_or_else(damaged)?;
    let upstream = stored(UpstreamName::parse(&String::from_utf8_lossy(&key[..end])))?;
    Ok((upstream, &key[end + 1..]))
}

fn damaged() -> StorageError {
    StorageError::Damaged("a row of usage".to_owned())
}
