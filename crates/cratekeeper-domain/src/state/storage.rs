//! State of the stream `storage`: the retention rules, their last run, and the warnings about quotas.

use std::collections::BTreeMap;
use std::sync::Arc;

use crate::event::{RecordedEvent, StorageEvent};
use crate::limits::RULE_SETS_MAX;
use crate::name::{Login, TeamName};
use crate::retention::{QuotaLevel, RetentionRules, RunSummary};

#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Storage {
    /// The last sets of rules, oldest first. Each was in force until the next one was applied. The time before the first counts as one without rules.
    pub rule_sets: Vec<Arc<AppliedRules>>,
    pub last_run: Option<CompletedRun>,
    /// The level that was reported last, and when, for the teams for which that is not [`QuotaLevel::Normal`].
    pub quota_levels: BTreeMap<TeamName, (QuotaLevel, u64)>,
    /// When each login has left `ignore_downloads_by`, unless it is back. Its earlier downloads are unknown.
    pub unignored_at_ms: BTreeMap<Login, u64>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct AppliedRules {
    pub rules: RetentionRules,
    pub applied_at_ms: u64,
    pub applied_by: Option<Login>,
    /// Position of the event in its stream.
    pub position: u64,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct CompletedRun {
    pub summary: RunSummary,
    pub completed_at_ms: u64,
}

impl Storage {
    /// Returns the rules in force. They are empty until someone applies some.
    pub fn rules(&self) -> &RetentionRules {
        static NONE: RetentionRules =
            RetentionRules { ignore_downloads_by: Vec::new(), rules: Vec::new() };
        self.rule_sets.last().map_or(&NONE, |set| &set.rules)
    }

    /// Returns a number that changes with the rules, and with nothing else. 0 before the first ones.
    pub fn rules_position(&self) -> u64 {
        self.rule_sets.last().map_or(0, |set| set.position)
    }

    pub fn quota_level(&self, team: &TeamName) -> QuotaLevel {
        self.quota_levels.get(team).map_or(QuotaLevel::Normal, |(level, _)| *level)
    }

    pub(crate) fn fold(&mut self, event: &StorageEvent, recorded: &RecordedEvent) {
        match event {
            StorageEvent::RulesApplied { rules } => self.apply(rules, recorded),
            StorageEvent::RunCompleted { summary } => {
                self.last_run = Some(CompletedRun {
                    summary: summary.clone(),
                    completed_at_ms: recorded.time_ms,
                });
            }
            StorageEvent::QuotaLevelChanged { team, level, .. } => {
                match level {
                    QuotaLevel::Normal => self.quota_levels.remove(team),
                    _ => self.quota_levels.insert(team.clone(), (*level, recorded.time_ms)),
                };
            }
        }
    }

    fn apply(&mut self, rules: &RetentionRules, recorded: &RecordedEvent) {
        let ignored = self.rules().ignore_downloads_by.clone();
        self.unignored_at_ms.extend(ignored.into_iter().map(|login| (login, recorded.time_ms)));
        self.unignored_at_ms.retain(|login, _| !rules.ignore_downloads_by.contains(login));

        if RULE_SETS_MAX <= self.rule_sets.len() {
            self.rule_sets.remove(0);
        }
        self.rule_sets.push(Arc::new(AppliedRules {
            rules: rules.clone(),
            applied_at_ms: recorded.time_ms,
            applied_by: recorded.actor.login.clone(),
            position: recorded.position,
        }));
    }
}
