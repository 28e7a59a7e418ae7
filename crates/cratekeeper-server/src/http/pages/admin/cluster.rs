//! `/admin/cluster`: the state of the cluster, as `GET /api/v1/cluster` returns it.

use std::sync::Arc;

use axum::extract::Extension;
use axum::response::Response;
use cratekeeper_cluster::{MemberRole, MemberStatus};
use cratekeeper_pages::{
    ClusterHealth, ClusterPage, Frame, LastBackup, MirrorRow, NodeRole, NodeRow,
};

use super::check;
use crate::backup::{BackupStatus, BackupStatusCache};
use crate::http::api::cluster::verdict::{Health, examine};
use crate::http::api::upstreams::last_contact_ms;
use crate::http::error::ApiError;
use crate::http::pages::visit::{AnyVisit, Visit};
use crate::mirror::Mirrors;

/// Works without a majority, because that is when administrators need it most.
pub(crate) async fn cluster(
    AnyVisit(visit): AnyVisit,
    Extension(backups): Extension<Arc<BackupStatusCache>>,
) -> Response {
    visit.answer(page(&visit, &backups).await)
}

async fn page(visit: &Visit, backups: &BackupStatusCache) -> Result<String, ApiError> {
    check(visit.operator()?)?;
    let (status, verdict) = examine(&visit.app).await?;
    let backup = backups.status(&status.history).await;
    let page = ClusterPage {
        health: match verdict.health {
            Health::Healthy => ClusterHealth::Healthy,
            Health::Degraded => ClusterHealth::Degraded,
            Health::NoMajority => ClusterHealth::NoMajority,
        },
        findings: verdict.findings,
        term: status.term,
        sequence: status.sequence,
        last_log: status.last_log,
        snapshot: status.snapshot,
        nodes: status.members.into_iter().map(row).collect(),
        backup: backup.map(last_backup),
        mirrors: mirrors(&visit.app.mirrors),
        webhooks: visit.app.webhooks.len(),
    };
    // The page has a banner of its own, which it keeps up to date.
    let frame = Frame {
        warning: None,
        ..visit.frame()
    };
    Ok(page.render(&frame))
}

fn row(member: MemberStatus) -> NodeRow {
    NodeRow {
        id: member.node,
        name: member.name,
        role: match member.role {
            MemberRole::Voter => NodeRole::Voter,
            MemberRole::Learner => NodeRole::Learner,
            MemberRole::Reader => NodeRole::Reader,
        },
        leader: member.leader,
        this_node: member.this_node,
        release: member.release,
        lag: member.lag_entries,
        free_disk_bytes: member.free_disk_bytes,
        certificate_expires_at_ms: member.certificate_expires_at_ms,
        ready: member.ready,
        draining: member.draining,
    }
}

fn mirrors(mirrors: &Mirrors) -> Vec<MirrorRow> {
    let of_crates = mirrors
        .all()
        .map(|it| (&it.name, it.is_offline(), it.health()));
    let public = mirrors
        .all_public()
        .map(|it| (&it.name, it.upstream.is_offline(), it.upstream.health()));
    let rows = of_crates
        .chain(public)
        .map(|(name, is_offline, health)| MirrorRow {
            name: name.to_string(),
            is_offline,
            last_contact_ms: last_contact_ms(&health),
            failures: health.failures,
        });
    rows.collect()
}

fn last_backup(backup: BackupStatus) -> LastBackup {
    LastBackup {
        location: backup.location,
        finished_at_ms: backup.finished_at_ms,
        sequence: backup.sequence,
        problem: backup.problem,
    }
}
