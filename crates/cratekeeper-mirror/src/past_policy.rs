//! The policy before and after an earlier change.

use std::sync::Arc;

use cratekeeper_cluster::{Cluster, ReadError};
use cratekeeper_domain::{Policy, RecordedEvent, StreamId, StreamState};
use parking_lot::Mutex;

/// Number of events that are read in one call.
const EVENTS_READ: u64 = 100;

/// Callers ask about one change after the other, so each continues where the last one began, instead of reading all denials again.
#[derive(Default)]
pub struct PastPolicy {
    /// The position before that change, and the policy at it.
    start: Mutex<(u64, Arc<Policy>)>,
}

impl PastPolicy {
    /// Returns the policy before the change that ends with this event, and after it.
    pub fn around(
        &self,
        cluster: &Cluster,
        last: &RecordedEvent,
    ) -> Result<[Arc<Policy>; 2], ReadError> {
        let known = Some(self.start.lock().clone()).filter(|it| it.0 < last.position);
        let (mut position, policy) = known.unwrap_or_default();
        let (mut state, mut start) = (StreamState::Policy(policy), None);
        while position < last.position {
            let count = EVENTS_READ.min(last.position - position);
            position += count;
            let limit = usize::try_from(count).unwrap_or_default();
            let events = cluster.stream_events(&StreamId::Policy, Some(position + 1), limit)?;
            for recorded in events.iter().rev() {
                if start.is_none() && recorded.request == last.request {
                    start = Some((recorded.position - 1, policy_of(&state)));
                }
                state.fold(recorded);
            }
        }
        let (position, before) = start.unwrap_or_default();
        *self.start.lock() = (position, Arc::clone(&before));

        // They follow from the mirrored crates, and not from these events.
        let current = cluster.read().policy()?;
        Ok([before, policy_of(&state)].map(|mut policy| {
            let parts = &mut Arc::make_mut(&mut policy).parts_of_fixes;
            parts.clone_from(&current.parts_of_fixes);
            policy
        }))
    }
}

fn policy_of(state: &StreamState) -> Arc<Policy> {
    match state {
        StreamState::Policy(policy) => Arc::clone(policy),
        _ => Arc::default(),
    }
}
