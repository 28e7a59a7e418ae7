//! Logs the changes of `ServingState` that an operator should know.

use crate::api::StoreUse;
use crate::serving::{Phase, ServingState};

pub(super) fn write(before: &ServingState, after: &ServingState) {
    if let Phase::Joining(Some(why)) = &after.phase
        && after.phase != before.phase
    {
        tracing::warn!(why, "waiting to join the cluster");
    }
    write_contact(before, after);
    write_faults(before, after);
    write_storage(&before.storage.usage, &after.storage.usage);
}

fn write_contact(before: &ServingState, after: &ServingState) {
    let (before, after) = (&before.contact, &after.contact);
    if let Some(missing) = &after.missing_voters
        && after.missing_voters != before.missing_voters
    {
        tracing::warn!("this node has no contact with a majority: {missing}");
    }
    match after.found_partition {
        same if same == before.found_partition => {}
        Some(why) => tracing::warn!("{why}"),
        None => tracing::info!("a leader has confirmed this node again"),
    }
}

fn write_faults(before: &ServingState, after: &ServingState) {
    let (before, after) = (&before.condition.faults, &after.condition.faults);
    for (probe, (fault, reason)) in after {
        if before.get(probe).is_none_or(|(known, _)| known != fault) {
            tracing::warn!("this node {fault}: {reason}");
        }
    }
    for (probe, (fault, _)) in before {
        if !after.contains_key(probe) && after.values().all(|(other, _)| other != fault) {
            tracing::info!(kind = fault.label(), "a fault of this node has ended");
        }
    }
}

fn write_storage(before: &StoreUse, after: &StoreUse) {
    match (after, after.problem()) {
        _ if before == after => {}
        (StoreUse::Different { .. }, Some(problem)) => tracing::error!("{problem}"),
        (StoreUse::Unclear(_), Some(problem)) => tracing::warn!("{problem}"),
        (StoreUse::Shared, _) if *before != StoreUse::NotCompared => {
            tracing::info!(
                "this node has confirmed that it uses the same blob storage as the leader"
            );
        }
        _ => {}
    }
}
