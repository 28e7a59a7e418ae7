//! Queries about the streams of the event log.

use cratekeeper_domain::StreamId;
use cratekeeper_state::queries;

use super::ReadView;
use crate::api::ReadError;

impl ReadView<'_> {
    /// Returns the position of the newest event in a stream, as applied on this node. 0 if there is none.
    pub fn position(&self, stream: &StreamId) -> Result<u64, ReadError> {
        Ok(queries::position(&self.complete_state()?.live(), stream)?)
    }
}
