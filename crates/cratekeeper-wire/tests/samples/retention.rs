//! Samples of the events of feature levels 19 and 23: retention and quotas.

use cratekeeper_domain::{
    AccessEvent, Event, ImageEvent, PackageEvent, Pattern, QuotaLevel, RetentionRule,
    RetentionRules, RuleSummary, RunSummary, ScheduledDeletion, StorageEvent, VersionSelection,
};

use super::access::team;
use super::image::{manifest, tag};
use super::login;

pub(crate) fn rules() -> RetentionRules {
    let packages = ["image:*", "npm:*"].map(|it| Pattern::parse(it).expect("a pattern"));
    RetentionRules {
        ignore_downloads_by: vec![login("scanner")],
        rules: vec![RetentionRule {
            name: "commits".to_owned(),
            packages: packages.into(),
            versions: VersionSelection::All,
            tags: vec!["git-*".to_owned()],
            untagged: true,
            keep: 20,
            unused_days: 365,
        }],
    }
}

pub(crate) fn summary() -> RunSummary {
    RunSummary {
        day: 20_000,
        rules: vec![RuleSummary { rule: "commits".to_owned(), releases: 7, bytes: 12_345 }],
        packages: 2,
        restored: 3,
        expired: 4,
        postponed: 5,
        ..RunSummary::default()
    }
}

/// Each event has the name of its fixture.
pub(super) fn events() -> Vec<(&'static str, Event)> {
    let (version, rule) = (|| "1.0.0".to_owned(), || "commits".to_owned());
    let (digest, tags) = (manifest().digest, || vec![tag("git-1"), tag("git-2")]);
    let restorable_until_ms = 1_763_700_000_123;
    let version_retired =
        PackageEvent::VersionRetired { version: version(), rule: rule(), restorable_until_ms };
    let version_restored = PackageEvent::VersionRestored { version: version() };
    let version_expired = PackageEvent::VersionExpired { version: version() };
    let keep_set =
        PackageEvent::KeepSet { release: version(), reason: Some("runs at a customer".to_owned()) };

    let manifest_retired =
        ImageEvent::ManifestRetired { digest, tags: tags(), rule: rule(), restorable_until_ms };
    let manifest_restored = ImageEvent::ManifestRestored { digest, tags: tags() };
    let manifest_expired = ImageEvent::ManifestExpired { digest };

    let quota_set = AccessEvent::QuotaSet { team: team(), bytes: Some(1_000) };
    let rules_applied = StorageEvent::RulesApplied { rules: rules() };
    let run_completed = StorageEvent::RunCompleted { summary: summary() };
    let quota_level_changed = StorageEvent::QuotaLevelChanged {
        team: team(),
        used_bytes: 900,
        quota_bytes: 1_000,
        level: QuotaLevel::Warning,
    };
    vec![
        ("version_retired", version_retired.into()),
        ("version_restored", version_restored.into()),
        ("version_expired", version_expired.into()),
        ("keep_set", keep_set.into()),
        ("manifest_retired", manifest_retired.into()),
        ("manifest_restored", manifest_restored.into()),
        ("manifest_expired", manifest_expired.into()),
        ("quota_set", quota_set.into()),
        ("rules_applied", rules_applied.into()),
        ("run_completed", run_completed.into()),
        ("quota_level_changed", quota_level_changed.into()),
    ]
}

pub(super) fn of_marks() -> [(&'static str, Event); 2] {
    let releases = vec!["1.0.0".to_owned()];
    let deletion =
        ScheduledDeletion { rule: "commits".to_owned(), scheduled_on: 20_000, delete_on: 20_008 };
    let scheduled = PackageEvent::DeletionScheduled { releases: releases.clone(), deletion };
    let canceled = PackageEvent::DeletionCanceled { releases };
    [("deletion_scheduled", scheduled.into()), ("deletion_canceled", canceled.into())]
}
