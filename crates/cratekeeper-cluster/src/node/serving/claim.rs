//! Decides by the events whether a claim of blob storage is that of this registry.

use cratekeeper_domain::{Event, InstallationEvent, StreamId};

use crate::api::{ReadError, StoreOwner};
use crate::node::Node;
use crate::store::history;

impl Node {
    /// See `Cluster::is_own_claim`.
    pub(crate) fn is_own_claim(&self, holder: &StoreOwner) -> Result<bool, ReadError> {
        let here = self.history_here()?;
        let is_same_history = match &holder.history {
            Some(history) => *history == here.history,
            None => self.is_founded_by(holder.founder.as_deref())?,
        };
        Ok(holder.cluster == here.cluster && is_same_history)
    }

    /// The claims of release 0.1.0 name no founder.
    fn is_founded_by(&self, founder: Option<&str>) -> Result<bool, ReadError> {
        let live = self.state.live();
        let events = history::stream_events(&live, &StreamId::Installation, None, usize::MAX)?;
        Ok(events.iter().all(|recorded| match &recorded.event {
            Event::Installation(InstallationEvent::NodeAdmitted { node: 1, incarnation }) => {
                founder.is_none_or(|founder| founder == incarnation.as_str())
            }
            // A restored copy has the same founder, but this claim is that of the original.
            Event::Installation(InstallationEvent::HistoryRestored { .. }) => false,
            _ => true,
        }))
    }
}
