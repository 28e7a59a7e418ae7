//! Applies one append from the log: the position check, then records, chain and projections. The resulting bytes are the same on every node
//! and release.

use cratekeeper_domain::{Event, InstallationEvent, NEWEST_LEVEL, RecordedEvent, StreamId};
use cratekeeper_wire::pb::{event as pb, state};
use cratekeeper_wire::{chain_hash, decode_event, leaf_hash, record_bytes};
use prost::Message;

use super::BACKFILLED_PROJECTIONS;
use super::crate_rows::CrateRows;
use super::credential_rows::{project_account, project_session};
use super::error::{StorageError, too_new};
use super::families::{Family, META_FORMAT, META_HEAD, format_of_level, numbered};
use super::image_rows::project_image;
use super::origin::Origin;
use super::public_rows::project_public;
use super::sbom_rows::project_sboms;
use super::search_rows;
use super::staged::StagedWrites;
use super::values::number;

/// The result of one append.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum AppendOutcome {
    /// Sequence of its last event.
    Stored { sequence: u64 },
    /// A stream that the decision had read has changed since.
    Conflict,
}

/// Stages an append and updates `head`. An event that this release does not know is an error: the node must stop, not skip the event.
pub fn append(
    staged: &mut StagedWrites<'_>,
    head: &mut state::Head,
    append: pb::Append,
) -> Result<AppendOutcome, StorageError> {
    // Optimistic concurrency: a decision only holds while everything that it has read is unchanged.
    for read in &append.reads {
        if position_of(staged, &read.stream)? != read.position {
            return Ok(AppendOutcome::Conflict);
        }
    }

    // Appends can be committed in a different order than that of their times, but the time of the history must never go back.
    head.time_ms = head.time_ms.max(append.time_ms);
    let append = pb::Append { time_ms: head.time_ms, ..append };
    let actor = append.actor.as_ref();
    let login = actor.and_then(|actor| actor.login.as_deref()).unwrap_or_default();
    let session = actor.and_then(|actor| actor.session.as_deref()).unwrap_or_default();

    for new in &append.events {
        let sequence = head.sequence + 1;
        let position = position_of(staged, &new.stream)? + 1;
        let record = record_bytes(sequence, position, &append, new);
        let leaf = store_record(staged, head, &new.stream, position, &record);

        let origin = Origin { sequence, position, time_ms: head.time_ms, login, session };
        let event = decode_event(&new.kind, new.schema, &new.payload)
            .map_err(|error| StorageError::TooNew(error.to_string()))?;
        let stream = StreamId::parse(&new.stream)
            .map_err(|error| StorageError::Damaged(error.to_string()))?;
        derive(staged, &stream, &event, &origin, &leaf)?;
    }

    staged.put(Family::Meta, META_HEAD, head.encode_to_vec());
    Ok(AppendOutcome::Stored { sequence: head.sequence })
}

/// Stages the record of an event from the past (for a rebuild or a restore). Its bytes stay as they were stored.
pub(crate) fn refold(
    staged: &mut StagedWrites<'_>,
    head: &mut state::Head,
    record: &[u8],
    recorded: &RecordedEvent,
) -> Result<(), StorageError> {
    head.time_ms = recorded.time_ms;
    let leaf = store_record(staged, head, &recorded.stream.to_string(), recorded.position, record);
    derive(staged, &recorded.stream, &recorded.event, &recorded.into(), &leaf)
}

/// Stages all rows that follow from an event.
fn derive(
    staged: &mut StagedWrites<'_>,
    stream: &StreamId,
    event: &Event,
    origin: &Origin<'_>,
    leaf: &[u8; 32],
) -> Result<(), StorageError> {
    project(staged, stream, event, origin, leaf)?;
    project_sboms(staged, stream, event, origin)?;
    search_rows::add_event(staged, origin.sequence, stream, event)?;
    BACKFILLED_PROJECTIONS.iter().try_for_each(|rows| rows.add_event(staged, stream, event, origin))
}

/// Returns the position of the newest event in a stream, or 0 if it has none.
pub(crate) fn position_of(staged: &StagedWrites<'_>, stream: &str) -> Result<u64, StorageError> {
    match staged.get(Family::Heads, stream.as_bytes())? {
        None => Ok(0),
        Some(position) => number(Family::Heads, &position),
    }
}

/// Adds a record to the history, to the hash chain and to its stream. Returns its leaf hash.
fn store_record(
    staged: &mut StagedWrites<'_>,
    head: &mut state::Head,
    stream: &str,
    position: u64,
    record: &[u8],
) -> [u8; 32] {
    let sequence = head.sequence + 1;
    let leaf = leaf_hash(record);
    let previous: [u8; 32] = head.chain.as_ref().try_into().unwrap_or([0; 32]);
    let chain = chain_hash(previous, leaf);

    staged.put(Family::Events, &sequence.to_be_bytes(), record.to_vec());
    staged.put(Family::Chain, &sequence.to_be_bytes(), [leaf, chain].concat());
    staged.put(Family::Streams, &numbered(stream, position), sequence.to_be_bytes().to_vec());
    staged.put(Family::Heads, stream.as_bytes(), position.to_be_bytes().to_vec());

    head.sequence = sequence;
    head.chain = chain.to_vec().into();
    leaf
}

/// Stages the rows that belong to the stream of the event.
fn project(
    staged: &mut StagedWrites<'_>,
    stream: &StreamId,
    event: &Event,
    origin: &Origin<'_>,
    leaf: &[u8; 32],
) -> Result<(), StorageError> {
    match (stream, event) {
        (StreamId::Crate(name), Event::Crate(event)) => {
            CrateRows { staged, name, origin }.project(event, leaf)
        }
        (StreamId::Crate(name), Event::Ownership(_)) => CrateRows { staged, name, origin }.touch(),
        (StreamId::Image(image), Event::Image(event)) => {
            project_image(staged, image, event, origin)
        }
        (StreamId::Public(id), Event::Public(event)) => {
            project_public(staged, id, event, origin.time_ms)
        }
        (StreamId::Account(login), Event::Account(event)) => {
            project_account(staged, login, event);
            Ok(())
        }
        (StreamId::Installation, Event::Installation(event)) => project_installation(staged, event),
        (StreamId::Session(login, session), Event::Session(event)) => {
            project_session(staged, login, session, event);
            Ok(())
        }
        // Packages have rows that may have to catch up, and SBOMs depend on other streams, too. The others are folded when they are read.
        (
            StreamId::Upstream(_)
            | StreamId::Policy
            | StreamId::Use(..)
            | StreamId::Access
            | StreamId::Storage
            | StreamId::Sbom(_)
            | StreamId::Audit
            | StreamId::Findings
            | StreamId::Identity(_)
            | StreamId::Package(_),
            _,
        ) => Ok(()),
        // Ignored, as in `StreamState::fold`.
        (
            StreamId::Crate(_)
            | StreamId::Account(_)
            | StreamId::Installation
            | StreamId::Session(..)
            | StreamId::Image(_)
            | StreamId::Public(_),
            _,
        ) => Ok(()),
    }
}

fn project_installation(
    staged: &mut StagedWrites<'_>,
    event: &InstallationEvent,
) -> Result<(), StorageError> {
    match event {
        InstallationEvent::FeatureLevelRaised { level } => {
            if *level > NEWEST_LEVEL {
                return Err(StorageError::TooNew(too_new(*level)));
            }
            let format = format_of_level(*level).to_be_bytes().to_vec();
            staged.put(Family::Meta, META_FORMAT, format);
        }
        InstallationEvent::ClusterFounded { .. }
        | InstallationEvent::NodeAdmitted { .. }
        | InstallationEvent::NodeRemoved { .. }
        | InstallationEvent::HistoryRestored { .. } => {}
    }
    Ok(())
}
