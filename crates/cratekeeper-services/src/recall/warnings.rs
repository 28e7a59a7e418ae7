//! Finds out what an answer lacks.

use std::collections::{BTreeMap, BTreeSet};

use cratekeeper_api::RecalledVersion;
use cratekeeper_domain::{Day, KnownDownloads, Timestamp};
use cratekeeper_downloads::DownloadLogGap;
use time::Date;

use super::RecallScope;
use super::evidence::Evidence;
use super::sentences::Warning;
use super::targets::{Presence, Target, Targets};
use crate::app::App;

/// Returns the warnings, the most important ones first.
pub(super) fn about(
    app: &App,
    asker: &RecallScope,
    targets: &Targets,
    evidence: &Evidence,
    versions: &[RecalledVersion],
) -> Vec<Warning> {
    // The text of an advisory has its own advice.
    let unknown = versions.iter().filter(|it| !it.known && !it.advisories.contains(&it.id));
    let names: Vec<String> = unknown.map(RecalledVersion::name).collect();
    let mut all = Vec::from_iter((!names.is_empty()).then_some(Warning::UnknownVersions(names)));
    let is_unread = |target: &&Target| target.presence == Presence::Unknown;
    let lacking = targets.0.iter().filter(is_unread);
    let unread = Vec::from_iter(lacking.map(|target| target.about.name()));
    all.extend((!unread.is_empty()).then_some(Warning::UnreadDocuments(unread)));
    all.extend((evidence.lists.unread > 0).then_some(Warning::UnreadLists(evidence.lists.unread)));
    let guessing = Vec::from_iter(evidence.lists.with_guesses.iter().map(ToString::to_string));
    all.extend((!guessing.is_empty()).then_some(Warning::Guesses(guessing)));
    all.extend(versions.iter().any(|it| it.only_in_lists).then_some(Warning::OnlyLists));
    all.extend(evidence.lists.gaps.iter().cloned().map(Warning::Advisories));
    all.extend(about_records(evidence));
    all.extend(about_uses(targets, evidence));
    all.extend(about_former_names(app, evidence));
    let is_limited =
        matches!(asker, RecallScope::Policy { sees_everything, .. } if !sees_everything);
    let downloads = &evidence.downloads;
    let conditions = [
        (downloads.is_incomplete(), Warning::TooManyUsers),
        (downloads.uses_a_source(KnownDownloads::UNNAMED), Warning::EveryoneReads),
        (downloads.uses_a_source(KnownDownloads::UNRECORDED_PERSON), Warning::PeopleNotRecorded),
        (is_limited, Warning::ReadingLimits),
        (asker.is_owner(), Warning::OnlyOwnReleases),
    ];
    let applying = conditions.into_iter().filter(|(applies, _)| *applies);
    all.extend(applying.map(|(_, warning)| warning));
    all
}

fn about_records(evidence: &Evidence) -> Vec<Warning> {
    let (coverage, since_day) = (&evidence.coverage, Timestamp(evidence.recorded_since_ms()).day());
    let mut all = Vec::new();
    if coverage.store_failed {
        all.push(Warning::NoStore);
    } else if coverage.since.is_none() {
        all.push(Warning::NoRecords);
    }
    let mut days: BTreeMap<DownloadLogGap, Vec<Date>> = BTreeMap::new();
    for (day, lack) in &coverage.gaps {
        if since_day <= Day::from(*day) {
            days.entry(*lack).or_default().push(*day);
        }
    }
    all.extend(days.into_iter().map(|(lack, it)| Warning::Gap(lack, it)));
    let silent = coverage.silent.iter();
    all.extend(
        silent.map(|(node, until)| {
            Warning::SilentNode(*node, until.map(|it| Timestamp::from(it).ms()))
        }),
    );
    all
}

/// The records have the names that upstreams and issuers had at the time of a download.
fn about_former_names(app: &App, evidence: &Evidence) -> Vec<Warning> {
    let holders = evidence.downloads.holders();
    let projects = holders.filter_map(|(name, _)| name?.split_once(':'));
    let mut issuers: BTreeSet<&str> = projects.map(|(issuer, _)| issuer).collect();
    for name in app.settings.domain.issuers.values() {
        issuers.remove(name.as_str());
    }
    let upstreams = evidence.former_upstreams.iter().cloned();
    let of_issuers = issuers.into_iter().map(str::to_owned);
    let of_upstreams = upstreams.map(Warning::FormerUpstream);
    of_upstreams.chain(of_issuers.map(Warning::FormerIssuer)).collect()
}

/// Compares the first downloads in the history with the records.
fn about_uses(targets: &Targets, evidence: &Evidence) -> Vec<Warning> {
    let since_ms = evidence.recorded_since_ms();
    let (mut older, mut unrecorded) = (Vec::new(), Vec::new());
    for (place, target) in targets.0.iter().enumerate() {
        if target.first.is_some_and(|first| first.time_ms < since_ms) {
            older.push(target.about.name());
        }
        if evidence.downloads.unrecorded_use_ms(place, since_ms).is_some() {
            unrecorded.push(target.about.name());
        }
    }
    let has_records = since_ms != u64::MAX;
    let warnings = [
        (has_records && !older.is_empty()).then_some(Warning::BeforeRecords(older, since_ms)),
        (!unrecorded.is_empty()).then_some(Warning::UnrecordedUse(unrecorded)),
    ];
    warnings.into_iter().flatten().collect()
}
