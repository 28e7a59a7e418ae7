//! What a node knows about its blob storage after comparing it with that of the other nodes.

/// Whether this node may use its blob storage.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum StoreUse {
    /// The node has just started.
    NotCompared,
    /// One of the stores does not respond, for this reason. The index can be served without tarballs.
    Unclear(String),
    Shared,
    /// The leader uses another store. If this node leads, a voter that has compared its store does.
    Different {
        other: u64,
    },
}

impl StoreUse {
    /// Why the node must not store tarballs, as a message for the operator.
    pub fn problem(&self) -> Option<String> {
        match self {
            StoreUse::Shared => None,
            StoreUse::NotCompared => {
                Some("this node has not compared its blob storage with the leader's yet".to_owned())
            }
            StoreUse::Unclear(why) => Some(format!(
                "this node stores no tarballs until it has compared its blob storage with the leader's: {why}"
            )),
            StoreUse::Different { other } => Some(format!(
                "this node uses different blob storage than node {other}, so the others would not find what it stores: configure the same store for all nodes. \
                 To move the store, follow \"Move the packages\" in the documentation"
            )),
        }
    }
}
