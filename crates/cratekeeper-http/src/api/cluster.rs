//! `/api/v1/cluster`: members, leadership and snapshots, for administrators.

pub mod verdict;

use std::sync::Arc;

use axum::Json;
use axum::extract::{Extension, Path, Request, State};
use cratekeeper_api::{
    self as api, Acknowledgment, Invitation, InvitationResponse, LastBackup, Leader, Member,
    SnapshotTaken, Successor,
};
use cratekeeper_backup::{BackupStatus, BackupStatusCache};
use cratekeeper_cluster::{ClusterStatus, MemberRole, MemberStatus, MembershipError};
use cratekeeper_domain::Timestamp;
use cratekeeper_services::app::App;
use cratekeeper_store::Store;
use http::Method;
use tokio::time::Instant;
use verdict::{HealthReport, examine};

use crate::error::ApiError;
use crate::limits::MEMBERSHIP_TIME_MAX;
use crate::request::body::{IncomingBody, parse_json};
use crate::request::confirmed::ConfirmedCaller;
use crate::request::extractors::{Admin, Operator};

/// Get the state of the cluster.
///
/// Needs the scope `admin`.
#[utoipa::path(
    get, path = "/api/v1/cluster", operation_id = "get_cluster", tag = "cluster",
    responses(
        (status = 200, description = "The state of the cluster.", body = api::ClusterStatus),
        (status = 403, description = "The token does not have the scope `admin`."),
    ),
    security(("token" = [])),
)]
pub(crate) async fn status(
    State(app): State<Arc<App>>,
    Extension(backups): Extension<Arc<BackupStatusCache>>,
    _operator: Operator,
) -> Result<Json<api::ClusterStatus>, ApiError> {
    let (status, verdict) = examine(&app).await?;
    let (backup, at_risk) = backups.status(&status, &app.store).await;
    let mut status = status_to_api(status, verdict, &app.store, backup, at_risk);
    status.problem = app.cluster.missing_voters();
    Ok(Json(status))
}

/// Add a node.
///
/// The node must be running with an empty data directory. The call returns when the node has caught up and votes, or after 120
/// seconds. Needs the scope `admin`.
#[utoipa::path(
    post, path = "/api/v1/cluster/members", operation_id = "invite_node", tag = "cluster",
    request_body = Invitation,
    responses(
        (status = 200, description = "The node is a member.", body = InvitationResponse),
        (status = 400, description = "The body is not valid JSON, or a field is invalid."),
        (status = 403, description = "The token does not have the scope `admin`."),
        (status = 409, description = "The node cannot become a member. `detail` gives the reason."),
    ),
    security(("token" = [])),
)]
pub async fn invite(
    State(app): State<Arc<App>>,
    ConfirmedCaller(Admin(caller)): ConfirmedCaller<Admin>,
    body: IncomingBody,
) -> Result<Json<InvitationResponse>, ApiError> {
    let asked: Invitation = body.json().await?;
    let deadline = Instant::now() + MEMBERSHIP_TIME_MAX;
    let by = caller.author().await?;
    let node = app.cluster.invite(&by, &asked.address, deadline).await?;
    Ok(Json(InvitationResponse { node }))
}

/// Remove a node permanently.
///
/// Its ID is never used again. The call returns within 120 seconds. Needs the scope `admin`.
#[utoipa::path(
    delete, path = "/api/v1/cluster/members/{node}", operation_id = "remove_node", tag = "cluster",
    params(("node" = u64, Path, description = "ID of the node.")),
    responses(
        (status = 200, description = "The node is not a member any more.", body = Acknowledgment),
        (status = 400, description = "Invalid node ID."),
        (status = 403, description = "The token does not have the scope `admin`."),
        (status = 409, description = "The node cannot be removed. `detail` gives the reason."),
    ),
    security(("token" = [])),
)]
pub(crate) async fn remove(
    State(app): State<Arc<App>>,
    ConfirmedCaller(Admin(caller)): ConfirmedCaller<Admin>,
    Path(node): Path<String>,
) -> Result<Json<Acknowledgment>, ApiError> {
    let node = node.parse().map_err(|_| {
        ApiError::invalid(format!(
            "invalid node ID `{node}`; `cratekeeper cluster status` shows valid ones"
        ))
    })?;
    let deadline = Instant::now() + MEMBERSHIP_TIME_MAX;
    let by = caller.author().await?;
    // The removal continues if a proxy closes the connection. Otherwise, a long linger would make it impossible.
    let removal = tokio::spawn(async move { app.cluster.remove(&by, node, deadline).await });
    removal.await.unwrap_or(Err(MembershipError::Unfinished))?;
    Ok(Json(Acknowledgment::DONE))
}

/// Returns whether the request is for [`remove`]. A removal waits for the other requests of its node, but must not wait for itself.
pub fn is_removal(request: &Request) -> bool {
    request.method() == Method::DELETE
        && request.uri().path().starts_with("/api/v1/cluster/members/")
}

/// Transfer leadership to another node.
///
/// With an empty body, the cluster chooses the new leader. Needs the scope `admin`.
#[utoipa::path(
    post, path = "/api/v1/cluster/leader", operation_id = "transfer_leader", tag = "cluster",
    request_body(content = Option<Successor>, description = "The new leader. Optional."),
    responses(
        (status = 200, description = "The current leader.", body = Leader),
        (status = 400, description = "The body is not valid JSON, or a field is invalid."),
        (status = 403, description = "The token does not have the scope `admin`."),
        (status = 409, description = "Leadership cannot be transferred to this node. `detail` gives the reason."),
    ),
    security(("token" = [])),
)]
pub(crate) async fn transfer_leader(
    State(app): State<Arc<App>>,
    ConfirmedCaller(Admin(caller)): ConfirmedCaller<Admin>,
    body: IncomingBody,
) -> Result<Json<Leader>, ApiError> {
    let bytes = body.read_small().await?;
    let asked: Successor =
        if bytes.is_empty() { Successor::default() } else { parse_json(&bytes)? };
    let deadline = Instant::now() + app.settings.publish_deadline;
    let by = caller.author().await?;
    let leader = app.cluster.transfer_leader(&by, asked.node, deadline).await?;
    Ok(Json(Leader { leader }))
}

/// Create a snapshot on the node that answers.
///
/// Also purges older log entries, except those that other nodes may still need. Needs the scope `admin`.
#[utoipa::path(
    post, path = "/api/v1/cluster/snapshot", operation_id = "take_snapshot", tag = "cluster",
    responses(
        (status = 200, description = "The snapshot was created.", body = SnapshotTaken),
        (status = 403, description = "The token does not have the scope `admin`."),
        (status = 409, description = "A snapshot cannot be created now. `detail` gives the reason."),
    ),
    security(("token" = [])),
)]
pub(crate) async fn snapshot(
    State(app): State<Arc<App>>,
    _operator: Operator,
) -> Result<Json<SnapshotTaken>, ApiError> {
    let index = app.cluster.snapshot().await?;
    Ok(Json(SnapshotTaken { index }))
}

fn status_to_api(
    status: ClusterStatus,
    verdict: HealthReport,
    store: &Store,
    backup: Option<BackupStatus>,
    at_risk: api::DataAtRisk,
) -> api::ClusterStatus {
    api::ClusterStatus {
        health: verdict.health.as_str().to_owned(),
        findings: verdict.findings,
        cluster: status.cluster,
        history: status.history,
        node: status.node,
        leader: status.leader,
        problem: None,
        term: status.term,
        sequence: status.sequence,
        chain: status.chain,
        feature_level: status.feature_level,
        last_log: status.last_log,
        applied: status.applied,
        snapshot: status.snapshot,
        purged: status.purged,
        object_store: store.describe(),
        object_store_problem: store.troubles(),
        members: status.members.into_iter().map(member_to_api).collect(),
        backup: backup.map(|backup| LastBackup {
            location: backup.location,
            finished_at: backup.finished_at_ms.map(Timestamp),
            sequence: backup.sequence,
            problem: backup.problem,
        }),
        at_risk: Some(at_risk),
    }
}

fn member_to_api(member: MemberStatus) -> Member {
    Member {
        node: member.node,
        name: member.name,
        address: member.address,
        role: match member.role {
            MemberRole::Voter => "voter",
            MemberRole::Learner => "learner",
            MemberRole::Reader => "reader",
        }
        .to_owned(),
        leader: member.leader,
        this_node: member.this_node,
        sequence: member.sequence,
        lag_entries: member.lag_entries,
        ready: member.ready,
        draining: member.draining,
        fault: member.diagnosis.fault.map(|fault| fault.label().to_owned()),
        gives_way: member.diagnosis.gives_way,
        release: member.release,
        feature_level_max: member.feature_level_max,
        free_disk_bytes: member.free_disk_bytes,
        cached_crates: member.cached_crates,
        missing_crates: member.missing_crates,
        certificate_expires_at: member.certificate_expires_at_ms.map(Timestamp),
    }
}
