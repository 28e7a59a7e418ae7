//! Events of the stream `storage` ⇄ their payloads. Commands contain the same messages.

use cratekeeper_domain::{
    Login, QuotaLevel, RetentionRule, RetentionRules, RuleSummary, RunSummary, StorageEvent,
    TeamName, VersionSelection,
};
use prost::Message;

use crate::DecodeError;
use crate::pb::event as pb;
use crate::scalar::{decode_patterns, encode_patterns};

pub(super) fn encode(event: &StorageEvent) -> Vec<u8> {
    match event {
        StorageEvent::RulesApplied { rules } => encode_rules(rules).encode_to_vec(),
        StorageEvent::RunCompleted { summary } => encode_summary(summary).encode_to_vec(),
        StorageEvent::QuotaLevelChanged { team, used_bytes, quota_bytes, level } => {
            encode_report(team, *used_bytes, *quota_bytes, *level).encode_to_vec()
        }
    }
}

pub(super) fn rules_applied(payload: &[u8]) -> Result<StorageEvent, DecodeError> {
    let rules = decode_rules(pb::RulesApplied::decode(payload)?)?;
    Ok(StorageEvent::RulesApplied { rules })
}

pub(super) fn run_completed(payload: &[u8]) -> Result<StorageEvent, DecodeError> {
    let summary = decode_summary(pb::RunCompleted::decode(payload)?);
    Ok(StorageEvent::RunCompleted { summary })
}

pub(super) fn quota_level_changed(payload: &[u8]) -> Result<StorageEvent, DecodeError> {
    let changed = pb::QuotaLevelChanged::decode(payload)?;
    Ok(StorageEvent::QuotaLevelChanged {
        team: TeamName::parse(&changed.team)?,
        used_bytes: changed.used_bytes,
        quota_bytes: changed.quota_bytes,
        level: decode_level(changed.level)?,
    })
}

pub(crate) fn encode_rules(rules: &RetentionRules) -> pb::RulesApplied {
    let encoded = rules.rules.iter().map(|rule| pb::RetentionRule {
        name: rule.name.clone(),
        packages: encode_patterns(&rule.packages),
        all_versions: rule.versions == VersionSelection::All,
        tags: rule.tags.clone(),
        untagged: rule.untagged,
        keep: rule.keep,
        unused_days: rule.unused_days,
    });
    let ignored = rules.ignore_downloads_by.iter();
    pb::RulesApplied {
        ignore_downloads_by: ignored.map(Login::to_string).collect(),
        rules: encoded.collect(),
    }
}

pub(crate) fn decode_rules(applied: pb::RulesApplied) -> Result<RetentionRules, DecodeError> {
    let ignored = applied.ignore_downloads_by.iter().map(|it| Login::parse(it));
    let rules = applied.rules.into_iter().map(decode_rule);
    Ok(RetentionRules {
        ignore_downloads_by: ignored.collect::<Result<_, _>>()?,
        rules: rules.collect::<Result<_, _>>()?,
    })
}

fn decode_rule(rule: pb::RetentionRule) -> Result<RetentionRule, DecodeError> {
    Ok(RetentionRule {
        name: rule.name,
        packages: decode_patterns(&rule.packages)?,
        versions: if rule.all_versions {
            VersionSelection::All
        } else {
            VersionSelection::Prereleases
        },
        tags: rule.tags,
        untagged: rule.untagged,
        keep: rule.keep,
        unused_days: rule.unused_days,
    })
}

pub(crate) fn encode_summary(summary: &RunSummary) -> pb::RunCompleted {
    let rules = summary.rules.iter().map(|it| pb::RuleSummary {
        rule: it.rule.clone(),
        releases: it.releases,
        bytes: it.bytes,
    });
    pb::RunCompleted {
        day: summary.day,
        rules: rules.collect(),
        packages: summary.packages,
        restored: summary.restored,
        expired: summary.expired,
        postponed: summary.postponed,
        scheduled: summary.scheduled,
        scheduled_bytes: summary.scheduled_bytes,
        delete_on: summary.delete_on,
    }
}

pub(crate) fn decode_summary(run: pb::RunCompleted) -> RunSummary {
    let rules = run.rules.into_iter().map(|it| RuleSummary {
        rule: it.rule,
        releases: it.releases,
        bytes: it.bytes,
    });
    RunSummary {
        day: run.day,
        rules: rules.collect(),
        packages: run.packages,
        restored: run.restored,
        expired: run.expired,
        postponed: run.postponed,
        scheduled: run.scheduled,
        scheduled_bytes: run.scheduled_bytes,
        delete_on: run.delete_on,
    }
}

pub(crate) fn encode_report(
    team: &TeamName,
    used_bytes: u64,
    quota_bytes: u64,
    level: QuotaLevel,
) -> pb::QuotaLevelChanged {
    let encoded = match level {
        QuotaLevel::Normal => pb::QuotaLevel::Normal,
        QuotaLevel::Warning => pb::QuotaLevel::Warning,
        QuotaLevel::Full => pb::QuotaLevel::Full,
    };
    pb::QuotaLevelChanged { team: team.to_string(), used_bytes, quota_bytes, level: encoded.into() }
}

pub(crate) fn decode_level(level: i32) -> Result<QuotaLevel, DecodeError> {
    match pb::QuotaLevel::try_from(level) {
        Ok(pb::QuotaLevel::Normal) => Ok(QuotaLevel::Normal),
        Ok(pb::QuotaLevel::Warning) => Ok(QuotaLevel::Warning),
        Ok(pb::QuotaLevel::Full) => Ok(QuotaLevel::Full),
        Ok(pb::QuotaLevel::Unspecified) | Err(_) => Err(DecodeError::Field("level")),
    }
}
