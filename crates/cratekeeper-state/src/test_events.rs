//! Lets tests store events without Raft.

use cratekeeper_domain::{Actor, Event, RequestId, StreamId};
use cratekeeper_wire::{Append, decode_append, encode_append};

use super::{Database, StagedWrites, append};

pub(crate) fn store_events(
    database: &Database,
    events: Vec<(StreamId, Event)>,
    actor: Actor,
    time_ms: u64,
    feature_level: u32,
) {
    let encoded = encode_append(&Append {
        read: Vec::new(),
        events,
        time_ms,
        actor,
        request: RequestId::default(),
        feature_level,
    });
    let mut staged = StagedWrites::new(database);
    let mut head = database.head().expect("reads");
    let proposed = decode_append(encoded).expect("decodes");
    append(&mut staged, &mut head, proposed).expect("appends");
    staged.write().expect("writes");
}
