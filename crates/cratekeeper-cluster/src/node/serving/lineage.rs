//! Finds in the events where this history comes from, which shows whether a claim of blob storage is that of this registry.

use cratekeeper_domain::{Event, InstallationEvent, StreamId};

use crate::api::{Lineage, ReadError};
use crate::node::Node;
use cratekeeper_state::history;

impl Node {
    /// See `Cluster::lineage`.
    pub(crate) fn lineage(&self) -> Result<Lineage, ReadError> {
        let head = self.history_here()?;
        let mut lineage = Lineage { head, founder: None, ancestors: Vec::new() };
        let live = self.state.live();
        for recorded in history::stream_events(&live, &StreamId::Installation, None, usize::MAX)? {
            match recorded.event {
                Event::Installation(InstallationEvent::NodeAdmitted { node: 1, incarnation }) => {
                    lineage.founder = Some(incarnation.as_str().to_owned());
                }
                Event::Installation(InstallationEvent::HistoryRestored {
                    from_history, ..
                }) => lineage.ancestors.push(from_history),
                _ => {}
            }
        }
        Ok(lineage)
    }
}
