//! `/admin/cluster`: the state of the cluster, as `GET /api/v1/cluster` returns it.

use std::time::Duration;

use axum::response::Response;
use cratekeeper_backup::{BackupStatus, BackupStatusCache};
use cratekeeper_cluster::{MemberRole, MemberStatus};
use cratekeeper_http::api::cluster::verdict::{Health, examine};
use cratekeeper_http::error::ApiError;
use cratekeeper_pages::{ClusterHealth, ClusterPage, Frame, LastBackup, NodeRole, NodeRow};
use cratekeeper_services::app::App;

use super::check;
use crate::visit::{AnyVisit, Visit};

/// Works without a majority, because that is when administrators need it most.
pub(crate) async fn cluster(AnyVisit(visit): AnyVisit) -> Response {
    visit.answer(page(&visit).await)
}

async fn page(visit: &Visit) -> Result<String, ApiError> {
    check(visit.operator()?)?;
    let (mut page, state) = visit.pages.cluster_watch.look(&visit.app).await?;
    let disk = visit.app.cluster.gauges().await.disk;
    if let Some(here) = page.nodes.iter_mut().find(|node| node.this_node) {
        here.disk_bytes = disk.map(|disk| disk.size_bytes);
    }
    // The page has a banner of its own, which it keeps up to date.
    let frame = Frame { warning: None, cluster: Some(&state), ..visit.frame() };
    Ok(page.render(&frame))
}

/// Asks the leader for the state of all nodes, and reads that of the backups.
pub(super) async fn inspect(
    app: &App,
    backups: &BackupStatusCache,
) -> Result<ClusterPage, ApiError> {
    let (status, verdict) = examine(app).await?;
    let (backup, at_risk) = backups.status(&status, &app.store).await;
    Ok(ClusterPage {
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
        backup: backup.map(|backup| last_backup(backup, backups.overdue_after())),
        at_risk: at_risk.summary,
        webhooks: app.webhooks.len(),
    })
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
        cached_crates: member.cached_crates,
        missing_crates: member.missing_crates,
        disk_bytes: None,
        certificate_expires_at_ms: member.certificate_expires_at_ms,
        ready: member.ready,
        draining: member.draining,
        gives_way: member.diagnosis.gives_way,
    }
}

fn last_backup(backup: BackupStatus, overdue_after: Duration) -> LastBackup {
    LastBackup {
        location: backup.location,
        finished_at_ms: backup.finished_at_ms,
        sequence: backup.sequence,
        overdue_after_ms: u64::try_from(overdue_after.as_millis()).unwrap_or(u64::MAX),
        problem: backup.problem,
    }
}
