//! [`ReadView`], and the two checks through which its queries reach the state.

use cratekeeper_state::{State, StorageError};

use crate::api::ReadError;
use crate::node::Node;

/// The queries about the projections of a node. Each fails with [`ReadError::NotReady`] if its answer could be wrong because the node has
/// not caught up. This is not a snapshot: each query reads the newest state, and checks again.
#[derive(Clone, Copy)]
pub struct ReadView<'a> {
    /// The queries are in sibling modules, so that they cannot reach this field.
    node: &'a Node,
}

impl<'a> ReadView<'a> {
    pub(crate) fn new(node: &'a Node) -> ReadView<'a> {
        ReadView { node }
    }

    /// Whether this node answers with lists. After the loss of a quorum, no node has longer ones.
    pub fn has_complete_lists(&self) -> bool {
        self.node.serving().has_complete_lists()
    }

    /// Looks for a single item. One that is found is always served.
    pub(super) fn find<T>(
        &self,
        query: impl FnOnce(&State) -> Result<Option<T>, StorageError>,
    ) -> Result<Option<T>, ReadError> {
        match query(self.node.state())? {
            None if !self.node.serving().has_complete_data() => Err(ReadError::NotReady),
            found => Ok(found),
        }
    }

    /// Returns the state for a list, a sum, or any other answer that a missing event could change.
    pub(super) fn complete_state(&self) -> Result<&'a State, ReadError> {
        if self.has_complete_lists() { Ok(self.node.state()) } else { Err(ReadError::NotReady) }
    }

    pub(super) fn history_id(&self) -> Result<String, ReadError> {
        Ok(self.node.history_here()?.history)
    }
}
