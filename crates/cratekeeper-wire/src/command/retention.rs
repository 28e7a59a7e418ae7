//! Commands about retention ⇄ protobuf.

use cratekeeper_domain::{
    DueRelease, PackageId, PlanPosition, ReleaseChange, ReleaseCommand, StorageCommand, TeamName,
};

use crate::DecodeError;
use crate::event::storage::{
    decode_level, decode_rules, decode_summary, encode_report, encode_rules, encode_summary,
};
use crate::pb::event::{KeepSet, QuotaLevelChanged, RulesApplied, RunCompleted};
use crate::pb::peer::command as pb;
use crate::pb::peer::command::Command as Oneof;
use crate::pb::peer::command::change_releases::Change;

pub(super) fn release_oneof(command: &ReleaseCommand) -> Oneof {
    let encode = |DueRelease { release, rule }| pb::DueRelease { release, rule };
    let change = match command.change.clone() {
        ReleaseChange::Schedule { releases, restorable_days, seen } => {
            Change::Schedule(pb::ScheduleDeletions {
                releases: releases.into_iter().map(encode).collect(),
                restorable_days,
                seen: Some(encode_position(seen)),
            })
        }
        ReleaseChange::Delete { releases, delete_on, seen } => Change::Delete(pb::DeleteReleases {
            releases: releases.into_iter().map(encode).collect(),
            delete_on,
            seen: Some(encode_position(seen)),
        }),
        ReleaseChange::Unhide { releases } => Change::Unhide(pb::Releases { releases }),
        ReleaseChange::Unschedule { releases } => Change::Unschedule(pb::Releases { releases }),
        ReleaseChange::Restore { releases } => Change::Restore(pb::Releases { releases }),
        ReleaseChange::Keep { release, reason } => Change::Keep(KeepSet { release, reason }),
    };
    Oneof::ChangeReleases(pb::ChangeReleases {
        package: command.package.to_string(),
        change: Some(change),
    })
}

pub(super) fn change_releases(command: pb::ChangeReleases) -> Result<ReleaseCommand, DecodeError> {
    let decode = |pb::DueRelease { release, rule }| DueRelease { release, rule };
    let change = match command.change.ok_or(DecodeError::Field("change"))? {
        Change::Schedule(schedule) => ReleaseChange::Schedule {
            releases: schedule.releases.into_iter().map(decode).collect(),
            restorable_days: schedule.restorable_days,
            seen: decode_position(schedule.seen)?,
        },
        Change::Delete(delete) => ReleaseChange::Delete {
            releases: delete.releases.into_iter().map(decode).collect(),
            delete_on: delete.delete_on,
            seen: decode_position(delete.seen)?,
        },
        Change::Unhide(pb::Releases { releases }) => ReleaseChange::Unhide { releases },
        Change::Unschedule(pb::Releases { releases }) => ReleaseChange::Unschedule { releases },
        Change::Restore(pb::Releases { releases }) => ReleaseChange::Restore { releases },
        Change::Keep(KeepSet { release, reason }) => ReleaseChange::Keep { release, reason },
    };
    Ok(change.of(PackageId::parse(&command.package)?))
}

fn encode_position(seen: PlanPosition) -> pb::PlanPosition {
    pb::PlanPosition { package: seen.package, image: seen.image, rules: seen.rules }
}

fn decode_position(encoded: Option<pb::PlanPosition>) -> Result<PlanPosition, DecodeError> {
    let seen = encoded.ok_or(DecodeError::Field("seen"))?;
    Ok(PlanPosition { package: seen.package, image: seen.image, rules: seen.rules })
}

pub(super) fn storage_oneof(command: &StorageCommand) -> Oneof {
    match command {
        StorageCommand::ApplyRules { rules } => Oneof::ApplyRules(encode_rules(rules)),
        StorageCommand::CompleteRun { summary } => Oneof::CompleteRun(encode_summary(summary)),
        StorageCommand::ReportQuota { team, used_bytes, quota_bytes, level } => {
            Oneof::ReportQuota(encode_report(team, *used_bytes, *quota_bytes, *level))
        }
    }
}

pub(super) fn apply_rules(applied: RulesApplied) -> Result<StorageCommand, DecodeError> {
    let rules = decode_rules(applied)?;
    Ok(StorageCommand::ApplyRules { rules })
}

pub(super) fn complete_run(run: RunCompleted) -> StorageCommand {
    let summary = decode_summary(run);
    StorageCommand::CompleteRun { summary }
}

pub(super) fn report_quota(report: &QuotaLevelChanged) -> Result<StorageCommand, DecodeError> {
    Ok(StorageCommand::ReportQuota {
        team: TeamName::parse(&report.team)?,
        used_bytes: report.used_bytes,
        quota_bytes: report.quota_bytes,
        level: decode_level(report.level)?,
    })
}
