//! A node without a leader watches blob storage, to tell an outage of the others from a partition.

use std::sync::Arc;
use std::time::Duration;

use cratekeeper_base::with_causes;
use tokio::time::Instant;

use super::allowance::Moment;
use super::record::QuorumRecord;
use super::{CutOff, STORE_TIMEOUT, TICK};
use crate::api::StoreUse;
use crate::node::integrity::older_copies::within;
use crate::node::{JoinedNode, Node, checked_json};

/// Ticks without a leader before each look. They are counted, so that a process that was paused first listens for its leader.
const TICKS_PER_LOOK: u32 = 4;
/// Ticks for which a node may hear a leader, and lack its changes. The record names such a node as present, so it would not stop it.
const LAGGING_TICKS_MAX: u32 = 12;

pub(super) async fn keep_watching(node: Arc<Node>) {
    let Some(member) = node.member() else { return };
    let (mut ticks, mut lagging_ticks) = (0, 0);
    let (mut last_confirmations, mut served) = (0, false);
    while node.runs_after(TICK).await {
        let confirmations = node.without_quorum.lock().confirmations;
        if confirmations != last_confirmations {
            (last_confirmations, ticks, lagging_ticks) = (confirmations, 0, 0);
        } else if node.lease().is_silent() {
            ticks += 1;
        } else {
            ticks = 0;
            lagging_ticks += u32::from(!node.has_applied_known_commits(member));
        }

        if lagging_ticks > LAGGING_TICKS_MAX || node.is_disqualified() {
            node.forfeit_allowance();
        }
        // The node became leaderless while the quorum seemed to have lost its data.
        if node.cut_off().is_some() && node.lease().permits_reads() {
            node.lease().revoke();
        }

        if ticks == TICKS_PER_LOOK {
            ticks = 0;
            if let Err(why) = look(&node, member, confirmations).await {
                tracing::debug!(why, "cannot read the quorum record");
            }
            continue_quorum_time(&node);
            resume_after_restart(&node);
        }
        log_change(&mut served, node.reads_without_quorum_left());
    }
}

/// Reads the claim and the record once. The result counts only if the number of `confirmations` is still the same.
async fn look(node: &Node, member: &JoinedNode, confirmations: u64) -> Result<(), String> {
    let Some(name) = node.quorum_record_name() else { return Ok(()) };
    let began = Instant::now();
    let (holder, record) =
        tokio::join!(node.options.tarball_store.holder(), read_record(node, name));
    let holder = holder?;
    let is_own_store = match &holder {
        Some(holder) => node.is_own_claim(holder).map_err(|error| with_causes(&error))?,
        None => false,
    };
    let claim = match &holder {
        None => crate::Claim::Missing,
        Some(_) if is_own_store => crate::Claim::Own,
        Some(_) => crate::Claim::Other,
    };
    node.observe(crate::serving::Observation::Claim { began, claim: Some(claim) });
    if is_own_store && let Ok(record) = &record {
        let (me, sequence, applied) =
            (member.identity.node, node.state.newest(), node.state.applied());
        let has_passed = record.as_ref().is_some_and(|it| it.has_passed(me, sequence, applied));
        let record = record.as_ref().and_then(crate::node::serving::shadow::converted);
        node.observe(crate::serving::Observation::QuorumRecord { began, record, has_passed });
    }
    // A cluster continues without its claim, so an election must not cut off all of its nodes.
    if !is_own_store && (node.health.has_quorum() || node.delay().is_some()) {
        return Ok(());
    }

    let (sequence, applied) = (node.state.newest(), node.state.applied());
    let mut state = node.without_quorum.lock();
    if state.confirmations != confirmations {
        return Ok(());
    }
    let cut_off = if is_own_store {
        let record = record?;
        let is_passed = record
            .as_ref()
            .is_some_and(|it| it.has_passed(member.identity.node, sequence, applied));
        state.watch.note(record, began);
        (is_passed || state.watch.shows_leader()).then_some(CutOff::FromQuorum)
    } else {
        Some(if holder.is_some() { CutOff::OtherClaim } else { CutOff::NoClaim })
    };

    if let Some(why) = cut_off
        && state.cut_off != cut_off
    {
        (state.cut_off, state.allowance) = (cut_off, None);
        drop(state);
        node.lease().revoke();
        tracing::warn!("{why}");
    }
    Ok(())
}

async fn read_record(node: &Node, name: String) -> Result<Option<QuorumRecord>, String> {
    let Some(bytes) = within(STORE_TIMEOUT, (node.options.records.read)(name)).await? else {
        return Ok(None);
    };
    checked_json::decode(&bytes).map(Some).ok_or_else(|| "it is corrupt".to_owned())
}

/// Without this, tokens would expire by the clock of this node after a minute.
fn continue_quorum_time(node: &Node) {
    let (allowance, now) = (node.without_quorum.lock().allowance, Moment::now());
    if let Some(allowance) = allowance
        && allowance.left(node.options.reads_without_quorum, now).is_some()
    {
        node.state.clock.set_estimate(allowance.quorum_ms(now));
    }
}

/// Lets a restarted node continue like one that never stopped. When a leader returns, the lease makes reads wait until the node is current.
fn resume_after_restart(node: &Node) {
    let may_resume = {
        let state = node.without_quorum.lock();
        state.is_newest_copy
            && state.watch.is_still()
            && state.left(node.options.reads_without_quorum).is_some()
    };
    if !may_resume || node.health.has_caught_up() || !node.lease().permits_reads() {
        return;
    }

    if node.health.store() == StoreUse::NotCompared {
        node.use_store(StoreUse::Unclear("there is no leader".to_owned()));
    }
    node.health.note_caught_up();
    node.report();
}

fn log_change(served: &mut bool, left: Option<Duration>) {
    match (std::mem::replace(served, left.is_some()), left) {
        (false, Some(left)) => {
            tracing::warn!(
                seconds_left = left.as_secs(),
                "this node serves reads without a quorum"
            );
        }
        (true, None) => tracing::info!("reads without a quorum have ended"),
        _ => {}
    }
}
