//! The content of one log entry.

use bytes::Bytes;
use cratekeeper_domain::{Actor, Event, RequestId, StreamId};
use prost::Message;

use crate::{DecodeError, Wire, encode_event, pb};

/// The events that a decision produced, with the streams that it read.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Append {
    /// Each stream that the decision read, with the position of its last event at that time. 0 means that it was empty.
    pub read: Vec<(StreamId, u64)>,
    pub events: Vec<(StreamId, Event)>,
    pub time_ms: u64,
    pub actor: Actor,
    pub request: RequestId,
    /// Feature level that applied when the leader made the decision.
    pub feature_level: u32,
}

pub fn encode_append(append: &Append) -> Bytes {
    let mut reads: Vec<pb::event::Read> = append
        .read
        .iter()
        .map(|(stream, position)| pb::event::Read {
            stream: stream.to_string(),
            position: *position,
        })
        .collect();
    reads.sort_by(|a, b| a.stream.cmp(&b.stream));
    let events = append
        .events
        .iter()
        .map(|(stream, event)| {
            let encoded = encode_event(event);
            pb::event::NewEvent {
                stream: stream.to_string(),
                kind: encoded.kind.to_owned(),
                schema: encoded.schema,
                payload: encoded.payload,
            }
        })
        .collect();
    pb::event::Append {
        reads,
        events,
        time_ms: append.time_ms,
        actor: append.actor.to_wire(),
        request: append.request.to_wire(),
        feature_level: append.feature_level,
    }
    .encode_to_vec()
    .into()
}

/// Decodes an entry without its event payloads. Validates streams, actor and request, so that the records built from them can be decoded.
pub fn decode_append(bytes: Bytes) -> Result<pb::event::Append, DecodeError> {
    let append = pb::event::Append::decode(bytes)?;
    RequestId::from_wire(append.request.clone(), "request")?;
    decode_actor(append.actor.as_ref())?;
    let read = append.reads.iter().map(|read| &read.stream);
    for stream in read.chain(append.events.iter().map(|event| &event.stream)) {
        StreamId::parse(stream)?;
    }
    Ok(append)
}

pub fn encode_actor(actor: &Actor) -> pb::event::Actor {
    actor.to_wire()
}

pub fn decode_actor(actor: Option<&pb::event::Actor>) -> Result<Actor, DecodeError> {
    Actor::from_wire(actor.cloned(), "actor")
}
