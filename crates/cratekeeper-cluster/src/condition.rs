//! Whether a node can do its work: read, write, replicate, and reach its blob storage.

use std::cmp::Ordering;

use crate::disk_condition::DiskCondition;

/// What a node cannot do, from the mildest to the worst. Nodes send each other the numbers.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, thiserror::Error)]
pub enum Fault {
    #[error("cannot write to its blob storage")]
    BlobWrites = 1,
    #[error("cannot reach its blob storage")]
    BlobReads = 2,
    #[error("cannot exchange changes with the other nodes")]
    Replication = 3,
    #[error("cannot read its data directory")]
    DiskReads = 4,
}

impl Fault {
    pub const ALL: [Fault; 4] =
        [Fault::BlobWrites, Fault::BlobReads, Fault::Replication, Fault::DiskReads];

    /// A fault that only newer releases know counts as the worst.
    pub(crate) fn from_number(number: u32) -> Option<Fault> {
        Fault::ALL.into_iter().rfind(|fault| *fault as u32 <= number)
    }

    /// Its name in metrics and in the API.
    pub fn label(self) -> &'static str {
        match self {
            Fault::BlobWrites => "blob_writes",
            Fault::BlobReads => "blob_reads",
            Fault::Replication => "replication",
            Fault::DiskReads => "disk_reads",
        }
    }

    pub fn is_of_blob_storage(self) -> bool {
        matches!(self, Fault::BlobWrites | Fault::BlobReads)
    }
}

/// What a node has found out about itself.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Diagnosis {
    /// Its worst fault.
    pub fault: Option<Fault>,
    /// The cause of that fault, for the operator.
    pub reason: String,
    /// It has left its clients to other nodes, because of its fault or its disk.
    pub gives_way: bool,
}

/// Conditions have one total order, from best to worst. So nodes cannot give way to each other in a circle.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(crate) struct Condition {
    pub(crate) disk: DiskCondition,
    pub(crate) fault: Option<Fault>,
}

impl Condition {
    pub(crate) fn has_problem(self) -> bool {
        self.fault.is_some() || self.disk.problem().is_some()
    }

    /// True if the node accepts log entries without delay.
    pub(crate) fn can_vote(self) -> bool {
        self.disk <= DiskCondition::Low
    }

    /// A node that accepts no entries soon serves nothing. One that is only low on space serves every read.
    fn rank(self) -> impl Ord {
        (self.disk.max(DiskCondition::Low), self.fault, self.disk)
    }
}

impl Ord for Condition {
    fn cmp(&self, other: &Condition) -> Ordering {
        self.rank().cmp(&other.rank())
    }
}

impl PartialOrd for Condition {
    fn partial_cmp(&self, other: &Condition) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}
