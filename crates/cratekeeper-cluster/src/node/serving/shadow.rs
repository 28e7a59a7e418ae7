//! Feeds a `ServingState` next to the mechanisms that it will replace, and reports each answer that differs. It performs no effects.

use std::collections::BTreeMap;

use parking_lot::Mutex;
use serde::Serialize;
use serde::de::DeserializeOwned;
use tokio::time::Instant;

use crate::api::{MemberRole, NodeOptions, NodeRole};
use crate::clock::now_ms;
use crate::node::Node;
use crate::serving::{
    Admission, Checkup, Moment, Observation, RaftView, Reason, RequestKind, ServingRules,
    ServingState, Signals, WriteTrial,
};

pub(crate) struct Shadow {
    state: Mutex<ServingState>,
    /// Since when each answer differs, and how.
    differences: Mutex<BTreeMap<&'static str, (Instant, String)>>,
}

impl Shadow {
    pub(crate) fn new(options: &NodeOptions) -> Shadow {
        let state = ServingState::new(ServingRules {
            token_trust: options.token_trust,
            reads_without_quorum: options.reads_without_quorum,
            reads_need_tokens: options.reads_need_tokens,
            peer_address: options.peer_address.clone(),
        });
        Shadow { state: state.into(), differences: Mutex::default() }
    }
}

pub(crate) fn moment() -> Moment {
    Moment { monotonic: Instant::now(), wall_ms: now_ms() }
}

/// Converts a record to the new type with the same JSON.
pub(crate) fn converted<T: DeserializeOwned>(old: &impl Serialize) -> Option<T> {
    serde_json::from_value(serde_json::to_value(old).ok()?).ok()
}

impl Node {
    pub(crate) fn note_fault(
        &self,
        probe: crate::serving::Probe,
        found: Option<(crate::Fault, String)>,
    ) {
        self.observe(Observation::Fault(probe, found.clone()));
        self.health.note_fault(probe, found);
    }

    pub(crate) fn observe(&self, observation: Observation) {
        self.shadow.state.lock().apply(observation, &self.signals());
    }

    fn signals(&self) -> Signals {
        let lease = self.lease();
        Signals {
            delay_sign: self.host.delays.cause().filter(|_| !self.stopping.is_cancelled()),
            is_behind: lease.is_behind(),
            is_silent: lease.is_silent(),
            has_lease: lease.permits_reads(),
            now: moment(),
        }
    }

    fn checkup(&self) -> Checkup {
        let raft = self.member().map(|member| {
            let (metrics, me) = (member.metrics(), member.identity.node);
            let committed = metrics.committed_membership_config.membership();
            let role = committed.get_node(&me).map(|at| match at.role {
                _ if committed.voter_ids().any(|voter| voter == me) => MemberRole::Voter,
                NodeRole::Reader => MemberRole::Reader,
                NodeRole::Voter => MemberRole::Learner,
            });
            RaftView {
                is_running: metrics.running_state.is_ok(),
                role,
                leader: member.leader().map(|(leader, _)| leader),
                lag_entries: super::readiness::lag_of(&metrics),
            }
        });
        Checkup {
            raft: raft.unwrap_or_default(),
            disk: self.health.disk(),
            is_frozen: self.lease().is_frozen(),
            is_unreached: self.lease().is_unreached() && !self.is_leader(),
            cannot_call_leader: self.cannot_call_leader(),
        }
    }

    /// What the middleware, the extractors and `execute` do with a read, its token, an administrator's token and a write.
    fn old_admissions(&self) -> [Admission; 4] {
        let read = match self.cut_off() {
            _ if self.lease().permits_reads() => Admission::Serve,
            Some(_) if self.expects_no_leader() || !self.health.has_caught_up() => {
                Admission::Reject(Reason::Partitioned)
            }
            Some(_) => Admission::Wait(Reason::Partitioned),
            None if self.health.has_caught_up() => Admission::Wait(Reason::Behind),
            None => Admission::Serve,
        };
        let unknown = Admission::Wait(Reason::UnknownTokens);
        let token = if self.knows_tokens_now() { Admission::Serve } else { unknown };
        let rejection = self.reads_without_quorum_left().map(|_| Reason::UnknownTokens);
        let write = match self.host.delays.current() {
            None if self.expects_no_leader() => Admission::Reject(Reason::NoQuorum),
            None if self.health.is_stranded_now() => Admission::Wait(Reason::NoQuorum),
            _ => Admission::Serve,
        };
        [read, token, rejection.map_or(token, Admission::Reject), write]
    }

    /// Prints each difference when it begins, and when it ends.
    #[expect(clippy::print_stderr, reason = "only the simulation calls this")]
    pub(crate) fn compare_answers(&self) {
        use RequestKind::{Administration, Read, TokenCheck, Write};
        let (state, signals, checkup) =
            (self.shadow.state.lock().clone(), self.signals(), self.checkup());
        let (old, new) = (self.readiness(), state.readiness(&signals, &checkup));
        let mut writes = state.readiness_for_writes(&signals, &checkup, WriteTrial::default());
        writes.checks.pop();
        let admissions =
            [Read, TokenCheck, Administration, Write].map(|it| state.admit(it, &signals));

        let differences = [
            ("admissions", differ(self.old_admissions(), admissions)),
            ("ready", differ((old.ready, old.write_ready), (new.ready, writes.ready))),
            ("reason", differ(old.reason, new.reason)),
            ("checks", old.checks.into_iter().zip(writes.checks).find_map(|(a, b)| differ(a, b))),
            ("delay", differ(self.delay(), state.delay(&signals))),
            ("grace", differ(self.reads_without_quorum_left(), state.grace_period_left(&signals))),
            ("complete", differ(self.health.has_caught_up(), state.has_complete_data())),
            ("left-behind", differ(self.is_left_behind(), state.is_left_behind())),
            ("storage", differ(self.health.store(), state.storage.usage.clone())),
            ("diagnosis", differ(self.health.diagnosis(), state.condition.diagnosis(checkup.disk))),
        ];
        let mut known = self.shadow.differences.lock();
        for (name, difference) in differences {
            match difference {
                Some(how) if !known.contains_key(name) => {
                    eprintln!("answers differ: {name}: {how}");
                    known.insert(name, (Instant::now(), how));
                }
                Some(_) => {}
                None => {
                    if let Some((since, how)) = known.remove(name) {
                        eprintln!(
                            "answers agree after {} ms: {name}: {how}",
                            since.elapsed().as_millis()
                        );
                    }
                }
            }
        }
    }
}

fn differ<T: PartialEq + std::fmt::Debug>(old: T, new: T) -> Option<String> {
    (old != new).then(|| format!("{old:?} => {new:?}"))
}
