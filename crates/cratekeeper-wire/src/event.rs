//! Domain events ⇄ the payloads that are stored forever.

mod parts;
mod table;

use bytes::Bytes;
use cratekeeper_domain::Event;
use prost::Message;
pub use table::EventKind;
use table::{decode_payload, encode_payload};

use crate::pb::event as pb;
use crate::{DecodeError, Wire};

/// An event as stored. `kind` and `schema` together determine how to read `payload`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct EncodedEvent {
    pub kind: &'static str,
    pub schema: u32,
    pub payload: Bytes,
}

/// Schema version of all events. None has changed its schema so far.
const SCHEMA: u32 = 1;

/// Deterministic: equal events are encoded as equal bytes.
pub fn encode_event(event: &Event) -> EncodedEvent {
    let payload = encode_payload(event).into();
    EncodedEvent { kind: EventKind::of(event).name(), schema: SCHEMA, payload }
}

/// Fails with `UnknownEvent` if this release does not know the kind or schema. The node must then stop, not skip the event.
pub fn decode_event(kind: &str, schema: u32, payload: &[u8]) -> Result<Event, DecodeError> {
    match EventKind::parse(kind) {
        Some(kind) if schema == SCHEMA => decode_payload(kind, payload),
        _ => Err(DecodeError::UnknownEvent { kind: kind.to_owned(), schema }),
    }
}

/// Encodes an event with its kind and schema in one message, for responses between nodes.
pub fn encode_typed_event(event: &Event) -> Bytes {
    pb::TypedEvent::encode_to_vec(&event.to_wire()).into()
}

pub fn decode_typed_event(bytes: &[u8]) -> Result<Event, DecodeError> {
    Event::from_wire(pb::TypedEvent::decode(bytes)?, "event")
}

impl Wire<pb::TypedEvent> for Event {
    fn to_wire(&self) -> pb::TypedEvent {
        let EncodedEvent { kind, schema, payload } = encode_event(self);
        pb::TypedEvent { kind: kind.to_owned(), schema, payload }
    }

    fn from_wire(event: pb::TypedEvent, _: &'static str) -> Result<Self, DecodeError> {
        decode_event(&event.kind, event.schema, &event.payload)
    }
}
