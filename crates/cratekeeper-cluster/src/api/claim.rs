//! Who owns blob storage, according to its file `CLUSTER`.

use super::HistoryHead;

/// The owner of a tarball store.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct StoreOwner {
    pub cluster: String,
    /// `None` if it is unknown, or if the store is being claimed for the first history of a cluster.
    pub history: Option<String>,
    /// Incarnation of the volume that founds the first history of a cluster. After everything was lost, another empty volume may have the
    /// same configuration. It must not found the cluster again.
    pub founder: Option<String>,
}

/// What the claim means to a running node.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Claim {
    Own,
    Missing,
    /// It is that of another registry or history, or the provisional one of a refill.
    Other,
}

/// A history, and where it comes from.
#[derive(Debug, Clone)]
pub struct Lineage {
    pub head: HistoryHead,
    /// Incarnation of the volume that has founded the first history.
    pub founder: Option<String>,
    /// IDs of the histories from whose backups this one was restored, oldest first.
    pub ancestors: Vec<String>,
}

impl Lineage {
    /// Returns whether `holder` is this cluster with its current history. Another registry with the same ID may have claimed an emptied store.
    pub fn owns(&self, holder: &StoreOwner) -> bool {
        // The claims of release 0.1.0 name no founder.
        let founders = holder.founder.as_ref().zip(self.founder.as_ref());
        let is_same_history = match &holder.history {
            Some(history) => *history == self.head.history,
            // A restored copy has the same founder, but this claim is that of the original.
            None => {
                self.ancestors.is_empty() && founders.is_none_or(|(theirs, ours)| theirs == ours)
            }
        };
        holder.cluster == self.head.cluster && is_same_history
    }
}
