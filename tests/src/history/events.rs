//! Parses events of the API into the domain's own type. The API does not show the hash of a token, so the hash is zero here. It does
//! not show the index lines of a mirrored crate either, so there are none. Of rules and advisories, only the names count here.

use cratekeeper_api as api;
use cratekeeper_domain::{CanonicalName, RecordedEvent, StreamId};
use serde::Deserialize;
use serde_json::Value;
use sha2::{Digest, Sha256};

use super::event_content::event_content;
use super::from_api::{ParseResult, ToDomain};

/// Parses one event of `GET /api/v1/events`. The error names what cannot be read.
pub fn read_event(event: &Value) -> Result<RecordedEvent, String> {
    parse(event).map_err(|why| format!("an event that cannot be read ({why}): {event}"))
}

/// A digest to compare pages of the history. It works because every node returns the fields of an event in the same order.
pub fn digest_of<'a>(events: impl IntoIterator<Item = &'a Value>) -> String {
    let mut hash = Sha256::new();
    for event in events {
        hash.update(event.to_string());
        hash.update(b"\n");
    }
    hex::encode(hash.finalize())
}

fn parse(event: &Value) -> ParseResult<RecordedEvent> {
    let event = api::Event::deserialize(event)?;
    Ok(RecordedEvent {
        sequence: event.sequence,
        stream: event.stream.to_domain()?,
        position: event.position,
        time_ms: event.time.ms(),
        actor: event.actor.to_domain()?,
        request: event.request.to_domain()?,
        event: event_content(event.content)?,
    })
}

/// The canonical name of the crate to which the stream belongs.
pub(super) fn crate_of(stream: &StreamId) -> Option<&str> {
    match stream {
        StreamId::Crate(name) => Some(CanonicalName::as_str(name)),
        _ => None,
    }
}
