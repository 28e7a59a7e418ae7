//! A minority, the survivors, loses the quorum for longer than it may serve reads without one. No leader can confirm a survivor after the
//! fault has begun. So the check of the limit needs only that time and the answers to a client.

use std::sync::Arc;
use std::time::Duration;

use super::{Cure, Nemesis, cut_off};
use crate::admin::Errand;
use crate::clocks;
use crate::stage::Stage;
use crate::store::Outage;
use crate::swarm::READS_WITHOUT_QUORUM;
use crate::token_reader::TokenReader;

/// Time for the effects of a fault to end, such as slow requests to the store and dead connections.
const SETTLING: Duration = Duration::from_secs(15);
/// Leaves time for a restart after the limit.
const LOST_FOR: Duration = Duration::from_secs(READS_WITHOUT_QUORUM.as_secs() + 20);
/// Allows for a confirmation that is under way when the fault begins.
const TOLERANCE: Duration = Duration::from_secs(1);
/// Nodes accept tokens for this long even without the setting.
const TOKEN_TRUST: Duration = Duration::from_secs(5);
/// Time limit for a survivor to stop serving, once the others have a leader that reaches the bucket.
const CUT_OFF_TIMEOUT: Duration = Duration::from_secs(15);

/// What happens to the other nodes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Cause {
    Crash,
    Partition,
    /// They keep their quorum but cannot record it, so only the limit stops the survivors.
    PartitionWithoutBucket,
}

/// Each cause, and whether the survivors restart. They take turns, so six consecutive seeds begin with all of them.
const CASES: [(Cause, bool); 6] = [
    (Cause::Partition, true),
    (Cause::Crash, true),
    (Cause::PartitionWithoutBucket, false),
    (Cause::Partition, false),
    (Cause::Crash, false),
    (Cause::PartitionWithoutBucket, true),
];

struct Loss {
    cause: Cause,
    survivors: Vec<usize>,
    others: Vec<usize>,
    began: Duration,
    /// When the others first had a leader.
    led_at: Option<Duration>,
    /// When the survivors were first restarted.
    restarted_at: Option<Duration>,
}

impl Nemesis {
    /// Advances the simulation until the fault ends, so that no other fault and no jump of the clocks interferes.
    pub(super) fn lose_quorum(&mut self, stage: &mut Stage) -> bool {
        if !self.cures.is_empty() || !self.settle(stage) {
            return false;
        }
        let (cause, restarts) = CASES[(self.quorum_case % CASES.len() as u64) as usize];
        self.quorum_case = self.quorum_case.wrapping_add(1);

        let mut loss = self.begin_loss(stage, cause);
        let until = loss.began + LOST_FOR;
        let readers: Vec<Arc<TokenReader>> =
            loss.survivors.iter().map(|one| TokenReader::new(stage.name(*one), until)).collect();
        for reader in &readers {
            let _ = stage.errands.send(Errand::ReadWithToken(Arc::clone(reader)));
        }

        if restarts {
            for after in [self.dice.millis(3_000, 15_000), READS_WITHOUT_QUORUM + 3 * TOLERANCE] {
                loss.advance(stage, after);
                loss.restart_survivors(stage);
            }
        }
        loss.advance(stage, LOST_FOR);

        for reader in &readers {
            loss.judge(stage, reader);
        }
        self.expect_recovery(stage, until + SETTLING);
        true
    }

    /// Repairs the store and the clocks. Returns whether the cluster then becomes healthy.
    fn settle(&self, stage: &mut Stage) -> bool {
        stage.store.trouble(0.0);
        clocks::correct();
        stage.step_until(SETTLING, |_| false);

        let is_healthy = stage.step_until(SETTLING, |stage| {
            !stage.has_planned_restarts() && self.find_undisputed_leader(stage).is_some()
        });
        if !is_healthy {
            stage.store.trouble(stage.swarm.store_trouble);
        }
        stage.look();
        is_healthy
    }

    fn begin_loss(&mut self, stage: &mut Stage, cause: Cause) -> Loss {
        let (mut survivors, mut others) = (Vec::new(), stage.running());
        let minority = (others.len() - 1) / 2;
        for _ in 0..=self.dice.below(minority) {
            survivors.push(others.remove(self.dice.below(others.len())));
        }
        let names: Vec<String> = survivors.iter().map(|one| stage.name(*one)).collect();
        stage.board.say(&format!("{names:?} lose the quorum: {cause:?}"));

        let began = stage.now();
        let until = began + LOST_FOR;
        for &other in &others {
            if cause == Cause::Crash {
                self.crash(stage, &[other], until);
                continue;
            }
            for &survivor in &survivors {
                cut_off(stage, [survivor, other], until);
                stage.sim.partition(stage.name(survivor), stage.name(other));
                self.cures.push((until, Cure::Repair(survivor, other)));
            }
            if cause == Cause::PartitionWithoutBucket {
                stage.store.begin_outage(stage.sim.lookup(stage.name(other)), Outage::Refusal);
                self.cures.push((until, Cure::EndOutage(other)));
            }
        }
        Loss { cause, survivors, others, began, led_at: None, restarted_at: None }
    }
}

impl Loss {
    /// Advances the simulation until the fault has lasted this long.
    fn advance(&mut self, stage: &mut Stage, lasted: Duration) {
        while stage.now() < self.began + lasted && stage.step() {
            let leads = |one: &usize| stage.view(*one).is_some_and(|view| view.leads);
            if self.led_at.is_none() && self.others.iter().any(leads) {
                self.led_at = Some(stage.now());
            }
        }
    }

    fn restart_survivors(&mut self, stage: &mut Stage) {
        self.restarted_at = self.restarted_at.or(Some(stage.now()));
        stage.look();
        for &one in &self.survivors {
            stage.kill(one);
            stage.power_on_soon(one);
        }
    }

    fn judge(&self, stage: &Stage, reader: &TokenReader) {
        let served = reader.served();
        for &sent_at in &served {
            if self.restarted_at.is_some_and(|restarted_at| restarted_at < sent_at) {
                stage.board.count("reads without a quorum after a restart");
            } else if self.began + TOKEN_TRUST + TOLERANCE < sent_at {
                stage.board.count("reads without a quorum");
            }
        }

        let Some(&last) = served.last() else { return };
        let age = last.saturating_sub(self.began);
        let read = format!("{} accepts a token {age:?} after it lost the quorum", reader.host);
        let recorded_since = self.led_at.filter(|_| self.cause == Cause::Partition);
        if READS_WITHOUT_QUORUM + TOLERANCE < age {
            stage.board.violation(format!("{read}, which exceeds the limit"));
        } else if recorded_since.is_some_and(|since| since + CUT_OFF_TIMEOUT < last) {
            stage.board.violation(format!("{read}, although it is only cut off"));
        }
    }
}
