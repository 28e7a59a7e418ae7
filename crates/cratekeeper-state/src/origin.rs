//! What a projection knows about an event, apart from its content.

use cratekeeper_domain::{Login, RecordedEvent, SessionId};

/// The place of an event in the history, and who caused it when.
pub(super) struct Origin<'a> {
    pub(super) sequence: u64,
    /// Its number in its stream.
    pub(super) position: u64,
    pub(super) time_ms: u64,
    /// Empty if the cluster itself did.
    pub(super) login: &'a str,
    /// Empty if the author used a token.
    pub(super) session: &'a str,
}

impl<'a> From<&'a RecordedEvent> for Origin<'a> {
    fn from(recorded: &'a RecordedEvent) -> Origin<'a> {
        Origin {
            sequence: recorded.sequence,
            position: recorded.position,
            time_ms: recorded.time_ms,
            login: recorded.actor.login.as_ref().map_or("", Login::as_str),
            session: recorded.actor.session.as_ref().map_or("", SessionId::as_str),
        }
    }
}
