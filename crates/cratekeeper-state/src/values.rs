//! Decodes the values of rows in the state store. A value that cannot be decoded is corrupt.

use cratekeeper_domain::{Checksum, RecordedEvent, Rejection};
use cratekeeper_wire::decode_record;
use cratekeeper_wire::pb::state;
use prost::Message;

use super::error::StorageError;
use super::families::Family;

pub(crate) fn decode<M: Message + Default>(
    family: Family,
    bytes: &[u8],
) -> Result<M, StorageError> {
    let mut message = M::default();
    decode_into(family, bytes, &mut message).map(|()| message)
}

/// Like [`decode`], but reuses the memory of a message.
pub(super) fn decode_into(
    family: Family,
    bytes: &[u8],
    message: &mut impl Message,
) -> Result<(), StorageError> {
    message.clear();
    message
        .merge(bytes)
        .map_err(|error| StorageError::Damaged(format!("a row of {}: {error}", family.name())))
}

/// Decodes an event. Only a newer release can have stored one that this release does not know.
pub(super) fn recorded(record: &[u8]) -> Result<RecordedEvent, StorageError> {
    decode_record(record).map_err(|error| StorageError::TooNew(error.to_string()))
}

pub(crate) fn number(family: Family, bytes: &[u8]) -> Result<u64, StorageError> {
    let bytes = bytes
        .try_into()
        .map_err(|_| StorageError::Damaged(format!("a number in {}", family.name())))?;
    Ok(u64::from_be_bytes(bytes))
}

/// A value that was valid when it was stored and no longer parses is corrupt.
pub(crate) fn stored<T>(parsed: Result<T, Rejection>) -> Result<T, StorageError> {
    parsed.map_err(|rejection| StorageError::Damaged(rejection.sentence))
}

/// Parses a text that a row has only sometimes.
pub(crate) fn unless_empty<T>(
    text: &str,
    parse: impl Fn(&str) -> Result<T, Rejection>,
) -> Result<Option<T>, StorageError> {
    match text {
        "" => Ok(None),
        text => stored(parse(text)).map(Some),
    }
}

/// The chain hash in a row of `Family::Chain`.
pub(crate) fn chain_of(row: &[u8]) -> Result<[u8; 32], StorageError> {
    row.get(32..)
        .and_then(|chain| chain.try_into().ok())
        .ok_or_else(|| StorageError::Damaged("a row of the chain".to_owned()))
}

pub(crate) fn checksum_of(row: &state::VersionRow) -> Result<Checksum, StorageError> {
    let bytes = row
        .checksum
        .as_ref()
        .try_into()
        .map_err(|_| StorageError::Damaged("a checksum".to_owned()))?;
    Ok(Checksum(bytes))
}
