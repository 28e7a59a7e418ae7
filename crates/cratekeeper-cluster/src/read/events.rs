//! Queries about the streams of the event log.

use cratekeeper_domain::StreamId;
use cratekeeper_state::queries;

use crate::Cluster;
use crate::api::ReadError;

impl Cluster {
    /// Returns the position of the newest event in a stream, as applied on this node. 0 if there is none.
    pub fn position(&self, stream: &StreamId) -> Result<u64, ReadError> {
        self.must_have_caught_up()?;
        Ok(queries::position(&self.node.state().live(), stream)?)
    }
}
