//! What the node knows about its blob storage: who has claimed it, and whether the leader uses the same one.

use std::mem::discriminant;
use std::time::Duration;

use tokio::time::Instant;

use super::ServingState;
use crate::api::{Claim, StoreUse};

const COMPARE_INTERVAL: Duration = Duration::from_secs(10);
/// The same while a store does not respond, or this node uses another one. It may then have to transfer leadership.
const TROUBLED_INTERVAL: Duration = Duration::from_secs(1);
/// The same while the leader may not have seen the newest record, or has just started itself.
const DOUBTED_INTERVAL: Duration = Duration::from_millis(200);
/// How often a node looks for a leader. This sends nothing, and the node is not ready before its first comparison.
const LEADER_INTERVAL: Duration = Duration::from_millis(50);
/// A difference must last this long, because network file systems may show the previous version of a file for a while.
const DOUBT: Duration = Duration::from_secs(5);
/// It must also be found this often in a row, because a pause lets time pass without any evidence.
const DIFFERENCES_MIN: u32 = 10;
/// How long a leader waits for a node with the previous leader's store.
const SUCCESSOR_TIMEOUT: Duration = Duration::from_secs(30);

/// Result of one comparison of this node's blob storage with the leader's.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Comparison {
    NoLeader,
    Same,
    Different {
        other: u64,
    },
    /// This node's store does not respond.
    Away(String),
    /// The leader does not answer, or its store does not respond.
    Unknown(String),
    /// This node leads, although the previous leader used another store.
    Leads,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct BlobStorage {
    pub(crate) usage: StoreUse,
    /// `None` if the last read has failed.
    pub(super) claim: Option<Claim>,
    /// It has this node's record, which shows no newer copy of the data directory.
    pub(super) has_own_record: bool,
    pub(crate) last_comparison: Comparison,
    /// Since when, and how often, the comparisons have had this kind of result.
    repeated: Option<(Instant, u32)>,
}

impl BlobStorage {
    pub(super) fn new() -> BlobStorage {
        BlobStorage {
            usage: StoreUse::NotCompared,
            claim: None,
            has_own_record: false,
            last_comparison: Comparison::NoLeader,
            repeated: None,
        }
    }

    pub(super) fn note_comparison(&mut self, comparison: Comparison, now: Instant) {
        let is_repeated = discriminant(&comparison) == discriminant(&self.last_comparison);
        let (since, count) = self.repeated.filter(|_| is_repeated).unwrap_or((now, 0));
        self.repeated = Some((since, DIFFERENCES_MIN.min(count + 1)));
        self.last_comparison = comparison;
        if !self.is_certain(now) {
            return;
        }

        let has_result = matches!(self.usage, StoreUse::Shared | StoreUse::Different { .. });
        self.usage = match &self.last_comparison {
            // If no node with the previous leader's store can lead, this store counts from now on.
            Comparison::Same | Comparison::Leads => StoreUse::Shared,
            Comparison::Different { other } => StoreUse::Different { other: *other },
            Comparison::Away(why) | Comparison::Unknown(why) if !has_result => {
                StoreUse::Unclear(why.clone())
            }
            Comparison::Away(_) | Comparison::Unknown(_) | Comparison::NoLeader => return,
        };
    }

    /// Time until the next comparison.
    pub(crate) fn comparison_interval(&self, now: Instant) -> Duration {
        match self.last_comparison {
            Comparison::NoLeader => LEADER_INTERVAL,
            Comparison::Same => COMPARE_INTERVAL,
            Comparison::Different { .. } | Comparison::Unknown(_) if !self.is_certain(now) => {
                DOUBTED_INTERVAL
            }
            _ => TROUBLED_INTERVAL,
        }
    }

    fn is_certain(&self, now: Instant) -> bool {
        let (since, count) = self.repeated.unwrap_or((now, 0));
        match self.last_comparison {
            Comparison::NoLeader | Comparison::Same | Comparison::Away(_) => true,
            Comparison::Different { .. } => since + DOUBT <= now && count >= DIFFERENCES_MIN,
            Comparison::Unknown(_) => since + DOUBT <= now,
            Comparison::Leads => since + SUCCESSOR_TIMEOUT <= now,
        }
    }
}

impl ServingState {
    /// Time between two reads of the claim.
    pub(crate) fn claim_interval(&self, leads: bool) -> Duration {
        Duration::from_secs(if self.contact.is_leaderless() {
            1
        } else if leads || self.storage.claim != Some(Claim::Own) {
            5
        } else {
            60
        })
    }
}
