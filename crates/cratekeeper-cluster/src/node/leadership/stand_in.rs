//! What a node sends while Raft waits for its disk: a candidate asks for votes, and a leader sends heartbeats. Raft never sees the
//! answers, so they decide nothing.

use std::collections::{BTreeMap, BTreeSet};
use std::pin::pin;
use std::time::Duration;

use futures::future::join_all;
use openraft::raft::VoteRequest;
use tokio::sync::watch;
use tokio::time::{Instant, sleep, sleep_until, timeout};

use crate::api::RaftOptions;
use crate::disk_condition::DISK_WAIT_MAX;
use crate::node::JoinedNode;
use crate::peer::EarlyVote;
use crate::raft_types::{Member, TypeConfig, Vote};

/// A healthy disk needs less time than this.
const FIRST_HEARTBEAT_AFTER: Duration = Duration::from_millis(50);

impl JoinedNode {
    /// Runs `writing`, which saves this candidate's own vote, and returns when the other voters have saved theirs, too. Raft asks for them
    /// afterwards, and waits only for the shortest election timeout. By then, their answers need no sync.
    pub(super) async fn campaign_during<T>(
        &self,
        writing: impl Future<Output = T>,
        request: VoteRequest<TypeConfig>,
        timing: &RaftOptions,
    ) -> T {
        let me = self.identity.node;
        let membership = self.metrics().membership_config;
        let voter_sets = membership.membership().get_joint_config();
        let mut voters = self.others();
        voters.retain(|(node, _)| voter_sets.iter().any(|set| set.contains(node)));

        let pending = voters.iter().map(|(node, _)| (*node, EarlyVote::Pending));
        let answers = watch::Sender::new(pending.chain([(me, EarlyVote::Saved)]).collect());
        let asking = join_all(
            voters.iter().map(|voter| self.keep_asking(voter, &request, &answers, timing)),
        );

        let saving_everywhere = async {
            let written = writing.await;
            let mut answers = answers.subscribe();
            let decided = answers.wait_for(|answers| is_decided(answers, voter_sets));
            drop(timeout(DISK_WAIT_MAX, decided).await);
            written
        };
        let calls = async {
            tokio::select! {
                biased;
                _ = asking => {}
                () = give_way(me, &answers, voter_sets, timing.election_max) => {}
            }
        };
        accompany(saving_everywhere, calls).await
    }

    /// Asks again after a vote was saved, too: each request restarts the voter's election timer.
    async fn keep_asking(
        &self,
        (node, at): &(u64, Member),
        request: &VoteRequest<TypeConfig>,
        answers: &watch::Sender<BTreeMap<u64, EarlyVote>>,
        timing: &RaftOptions,
    ) {
        loop {
            let deadline = Instant::now() + timing.election_min;
            let answer = self.network.ask_early(*node, at, request, deadline).await;
            answers.send_modify(|answers| {
                answers.insert(*node, answer);
            });
            if answer != EarlyVote::Pending {
                sleep(timing.heartbeat).await;
            }
        }
    }

    /// Runs `writing`, and keeps the followers from starting an election in the meantime.
    pub(super) async fn lead_during<T>(
        &self,
        writing: impl Future<Output = T>,
        vote: Vote,
        timing: &RaftOptions,
    ) -> T {
        let beating = self.others().into_iter().map(|(node, at)| async move {
            sleep(FIRST_HEARTBEAT_AFTER).await;
            loop {
                let next = Instant::now() + timing.heartbeat;
                self.network.report_slow_disk(node, &at, vote, next).await;
                sleep_until(next).await;
            }
        });
        accompany(writing, join_all(beating)).await
    }

    pub(crate) fn others(&self) -> Vec<(u64, Member)> {
        let mut members = self.members();
        members.retain(|(node, _)| *node != self.identity.node);
        members
    }
}

/// Runs `calls` until `writing` ends. If the disk seems broken, they end earlier, so that the other nodes elect another leader.
async fn accompany<T>(writing: impl Future<Output = T>, calls: impl Future) -> T {
    let mut writing = pin!(writing);
    let calling = async { drop(timeout(DISK_WAIT_MAX, calls).await) };
    tokio::select! {
        biased;
        written = &mut writing => written,
        () = calling => writing.await,
    }
}

/// Returns when a quorum of other voters has turned out to be much faster than this candidate. They should then elect one of themselves.
async fn give_way(
    me: u64,
    answers: &watch::Sender<BTreeMap<u64, EarlyVote>>,
    voter_sets: &[BTreeSet<u64>],
    margin: Duration,
) {
    let (began, mut answers) = (Instant::now(), answers.subscribe());
    let suffice = answers.wait_for(|answers| has_quorum(answers, voter_sets, Some(me)));
    drop(suffice.await);
    sleep(2 * began.elapsed() + margin).await;
}

/// True if waiting longer cannot change the result of the election.
fn is_decided(answers: &BTreeMap<u64, EarlyVote>, voter_sets: &[BTreeSet<u64>]) -> bool {
    let is_among = |wanted: EarlyVote| answers.values().any(|answer| *answer == wanted);

    has_quorum(answers, voter_sets, None)
        || is_among(EarlyVote::Outvoted)
        || !is_among(EarlyVote::Pending)
}

/// During a change of the membership, there are two sets of voters. The vote of `without` does not count.
fn has_quorum(
    answers: &BTreeMap<u64, EarlyVote>,
    voter_sets: &[BTreeSet<u64>],
    without: Option<u64>,
) -> bool {
    let has_saved =
        |voter: u64| Some(voter) != without && answers.get(&voter) == Some(&EarlyVote::Saved);
    voter_sets.iter().all(|voters| {
        let saved = voters.iter().filter(|voter| has_saved(**voter));
        saved.count() > voters.len() / 2
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::peer::EarlyVote::{Missing, Outvoted, Pending, Saved};

    #[test]
    fn a_candidate_waits_only_for_votes_that_it_needs() {
        let (three, two) = (BTreeSet::from([1, 2, 3]), BTreeSet::from([1, 2]));
        let cases = [
            ([Pending, Saved], vec![three.clone()], true),
            ([Pending, Saved], vec![three.clone(), two], false),
            ([Pending, Missing], vec![three.clone()], false),
            ([Pending, Outvoted], vec![three.clone()], true),
            ([Missing, Missing], vec![three], true),
        ];
        for ([second, third], voter_sets, expected) in cases {
            let answers = BTreeMap::from([(1, Saved), (2, second), (3, third)]);
            assert_eq!(is_decided(&answers, &voter_sets), expected, "{answers:?}");
        }
    }
}
