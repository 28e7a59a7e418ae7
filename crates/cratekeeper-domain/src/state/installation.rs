//! State of the installation, folded from its events: its identity, the node IDs assigned, and its feature level.

use crate::event::InstallationEvent;

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Installation {
    pub cluster: String,
    pub history: String,
    /// In the order in which their IDs were assigned.
    pub nodes: Vec<AdmittedNode>,
    pub feature_level: u32,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct AdmittedNode {
    pub node: u64,
    pub incarnation: String,
    /// The node must leave the cluster, if it is still a member. False for nodes that were removed before release 0.3.0.
    pub removed: bool,
}

impl Installation {
    pub(crate) fn fold(installation: &mut Option<Installation>, event: &InstallationEvent) {
        if let InstallationEvent::ClusterFounded { cluster, history } = event {
            *installation = Some(Installation {
                cluster: cluster.clone(),
                history: history.clone(),
                nodes: Vec::new(),
                feature_level: 0,
            });
        } else if let Some(installation) = installation {
            installation.fold_later(event);
        }
    }

    fn fold_later(&mut self, event: &InstallationEvent) {
        match event {
            // Always the first event, which `fold` handles.
            InstallationEvent::ClusterFounded { .. } => {}
            InstallationEvent::NodeAdmitted { node, incarnation } => {
                self.nodes.push(AdmittedNode {
                    node: *node,
                    incarnation: incarnation.clone(),
                    removed: false,
                });
            }
            InstallationEvent::NodeRemoved { node } => {
                let mut nodes = self.nodes.iter_mut();
                if let Some(removed) = nodes.find(|it| it.node == *node) {
                    removed.removed = true;
                }
            }
            InstallationEvent::FeatureLevelRaised { level } => self.feature_level = *level,
            // Node IDs stay assigned: a volume of the old history must never match a node of the new one.
            InstallationEvent::HistoryRestored { cluster, history, .. } => {
                self.cluster.clone_from(cluster);
                self.history.clone_from(history);
            }
        }
    }
}
