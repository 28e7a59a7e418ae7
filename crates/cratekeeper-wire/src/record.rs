//! The stored form of an event. Written once, when the log entry is applied, and never changed.

use bytes::Bytes;
use cratekeeper_domain::{RecordedEvent, StreamId};
use prost::Message;

use crate::{DecodeError, Wire, decode_event, pb};

/// Builds the record for one event of `append` at its position in the history. Copies the payload without decoding it.
pub fn record_bytes(
    sequence: u64,
    position: u64,
    append: &pb::event::Append,
    event: &pb::event::NewEvent,
) -> Bytes {
    pb::event::Record {
        sequence,
        stream: event.stream.clone(),
        position,
        time_ms: append.time_ms,
        actor: append.actor.clone(),
        request: append.request.clone(),
        kind: event.kind.clone(),
        schema: event.schema,
        payload: event.payload.clone(),
    }
    .encode_to_vec()
    .into()
}

pub fn decode_record(bytes: &[u8]) -> Result<RecordedEvent, DecodeError> {
    let record = pb::event::Record::decode(bytes)?;
    Ok(RecordedEvent {
        sequence: record.sequence,
        stream: StreamId::parse(&record.stream)?,
        position: record.position,
        time_ms: record.time_ms,
        actor: Wire::from_wire(record.actor, "actor")?,
        request: Wire::from_wire(record.request, "request")?,
        event: decode_event(&record.kind, record.schema, &record.payload)?,
    })
}
