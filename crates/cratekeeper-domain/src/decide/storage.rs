//! Administrators apply retention rules. The cluster itself records its runs, and warnings about quotas.

use super::{Context, Decision};
use crate::command::StorageCommand;
use crate::event::{Event, StorageEvent};
use crate::name::StreamId;
use crate::rejection::{forbidden, invalid};
use crate::retention::RetentionRules;
use crate::state::Storage;

pub(super) fn decide(
    command: &StorageCommand,
    context: Context<'_>,
) -> Decision<(StreamId, Event)> {
    let initial = Storage::default();
    let storage = context.view.storage().unwrap_or(&initial);
    let events = match command {
        StorageCommand::ApplyRules { rules } => {
            context.caller()?.may_administer()?;
            apply(rules, storage)?
        }
        _ if !context.is_cluster() => {
            return forbidden(
                "only the cluster itself records runs of retention and warnings about quotas",
            );
        }
        StorageCommand::CompleteRun { summary } => {
            let is_new = storage.last_run.as_ref().is_none_or(|it| it.summary != *summary);
            let summary = summary.clone();
            Vec::from_iter(is_new.then_some(StorageEvent::RunCompleted { summary }))
        }
        StorageCommand::ReportQuota { team, used_bytes, quota_bytes, level } => {
            let changed = StorageEvent::QuotaLevelChanged {
                team: team.clone(),
                used_bytes: *used_bytes,
                quota_bytes: *quota_bytes,
                level: *level,
            };
            Vec::from_iter((storage.quota_level(team) != *level).then_some(changed))
        }
    };
    Ok(events.into_iter().map(StorageEvent::in_stream).collect())
}

fn apply(rules: &RetentionRules, storage: &Storage) -> Decision<StorageEvent> {
    if let Err(mistake) = rules.check() {
        let place = mistake.rule.map(|index| format!("rule {}: ", index + 1));
        return invalid(format!("{}{}", place.unwrap_or_default(), mistake.sentence));
    }
    if storage.rules() == rules {
        return Ok(Vec::new());
    }
    let rules = rules.clone();
    Ok(vec![StorageEvent::RulesApplied { rules }])
}
