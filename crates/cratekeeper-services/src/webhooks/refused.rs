//! Finds the mirrored versions in use that a change of the policy, a removal or an advisory has refused, such as those that turned out to be malware.

use std::sync::Arc;

use cratekeeper_api::{NewlyRefused, ReplayReport};
use cratekeeper_cluster::ReadError;
use cratekeeper_domain::limits::PUBLIC_REPORTS_PER_COMMAND_MAX;
use cratekeeper_domain::{Event, FindingsEvent, PolicyEvent, PublicEvent, RecordedEvent, StreamId};
use cratekeeper_mirror::public::newly_refused::{DeniedVersion, PublicUses};
use cratekeeper_mirror::{omit_reported_by_osv, reported_by_osv};
use serde::Serialize;

use super::Webhook;
use super::affected::{RecallSummary, wait_max};
use crate::app::App;

/// Maximum number of versions in a message, and of the accounts that use one of them.
const VERSIONS_MAX: usize = 10;
const LOGINS_MAX: usize = 20;
/// Maximum number of versions whose projects and releases a message counts.
const RECALLED_MAX: usize = PUBLIC_REPORTS_PER_COMMAND_MAX;

/// Versions in use that are refused now.
#[derive(Serialize)]
pub(super) struct RefusedVersions {
    /// Up to [`VERSIONS_MAX`] of them.
    pub(super) refused: Vec<RefusedVersion>,
    /// Number of all versions.
    pub(super) total: usize,
    pub(super) recall: RecallSummary,
}

#[derive(Serialize)]
pub(super) struct RefusedVersion {
    /// With up to [`LOGINS_MAX`] accounts.
    #[serde(flatten)]
    pub(super) version: NewlyRefused,
    /// Number of all accounts that have used the version.
    pub(super) logins_total: usize,
    /// True for a public package, false for a crate.
    #[serde(skip)]
    pub(super) is_public: bool,
}

/// `None` if nothing was refused. Blocks for a while.
pub(super) fn refused_by(
    app: &Arc<App>,
    webhook: &Arc<Webhook>,
    recorded: &RecordedEvent,
) -> Result<Option<RefusedVersions>, ReadError> {
    let mut replayed = match (&recorded.stream, &recorded.event) {
        (StreamId::Public(id), Event::Public(PublicEvent::PublicVersionRemoved { version })) => {
            if !webhook.includes(id.package()) {
                return Ok(None);
            }
            public_uses(app).removed(id, version, recorded.time_ms)?
        }
        (_, Event::Findings(FindingsEvent::FindingsReported(report))) => {
            reported_by_osv(&app.cluster, &webhook.packages, &report.advisories)?
        }
        (_, event) => {
            // The last event stands for the whole change. A new policy can replace a rule by others, and a worm infects hundreds of packages.
            let next = app.cluster.event(recorded.sequence + 1)?;
            if next.is_some_and(|next| next.request == recorded.request) {
                return Ok(None);
            }
            if let Event::Public(_) = event {
                refused_by_advisories(app, webhook, recorded)?
            } else {
                let policies = app.mirrors.past_policy.around(&app.cluster, recorded)?;
                let (uses, time_ms) = (public_uses(app), recorded.time_ms);
                uses.newly_refused(&webhook.packages, policies.each_ref(), time_ms, RECALLED_MAX)?
            }
        }
    };
    if let Event::Policy(PolicyEvent::AdvisoriesRead { .. }) = recorded.event {
        omit_reported_by_osv(&app.cluster, &mut replayed)?;
    }
    if replayed.total == 0 {
        return Ok(None);
    }
    let recall = RecallSummary::find(app, webhook, &replayed);
    let listed = replayed.refused.into_iter().take(VERSIONS_MAX);
    let refused = listed.map(|mut version| {
        let logins_total = version.logins.len();
        version.logins.truncate(LOGINS_MAX);
        RefusedVersion {
            is_public: app.mirrors.public_named(&version.upstream).is_some(),
            version,
            logins_total,
        }
    });
    Ok(Some(RefusedVersions { refused: refused.collect(), total: replayed.total, recall }))
}

fn public_uses(app: &App) -> PublicUses<'_> {
    PublicUses { users_wait_max: wait_max() / 2, ..app.public_uses() }
}

/// The events have the rules, because a new leader may not have these advisories yet.
fn refused_by_advisories(
    app: &App,
    webhook: &Webhook,
    last: &RecordedEvent,
) -> Result<ReplayReport, ReadError> {
    let events_max = PUBLIC_REPORTS_PER_COMMAND_MAX;
    let after = last.sequence.saturating_sub(events_max as u64);
    let events = app.cluster.events(after, events_max)?.into_iter();
    let of_change = events.filter(|it| it.request == last.request);
    let denied = of_change.filter_map(|it| match (it.stream, it.event) {
        (
            StreamId::Public(id),
            Event::Public(PublicEvent::PublicVersionReported { version, rule, .. }),
        ) if webhook.includes(id.package()) => Some(DeniedVersion { id, version, rule: rule? }),
        _ => None,
    });
    Ok(public_uses(app).listed(denied.collect(), RECALLED_MAX))
}
