//! Holds back or rejects requests as `Cluster::admit` decides. A read that fails here lets its client try another node. A change is rejected here
//! if no leader is expected, because some never reach the leader, and others store an upload first.

use std::pin::pin;
use std::time::Duration;

use axum::extract::Request;
use axum::response::{IntoResponse, Response};
use cratekeeper_cluster::{Admission, Delay, RequestKind};
use cratekeeper_services::app::App;
use tokio::time::{sleep, timeout};

use crate::error::{ApiError, add_outage_note};
use crate::request::reading::only_reads;

/// Everything below this path is about the nodes. It must work on a node that has a problem.
const CLUSTER_API: &str = "/api/v1/cluster";
/// A change does not wait here for a slow cluster, so that its upload can be stored in the meantime.
const CHANGE_TIMEOUT: Duration = Duration::from_secs(2);
/// Prefixes of requests that look like changes, but are useful without a leader. Most are logins.
const NEED_NO_QUORUM: [&str; 9] = [
    "/api/v1/api_key",
    "/api/v1/cluster/snapshot",
    "/api/v1/trusted_publishing/tokens",
    "/gems/api/v1/api_key",
    "/login/token",
    "/logout",
    "/npm/-/user/",
    // npm asks for a password only after the 404 for this.
    "/npm/-/v1/login",
    "/v2/token",
];
const BUILDS_WORK: &str = "Builds still work with versions that were used here before";

/// Returns whether this node serves reads only because of `registry.reads_without_quorum_seconds`.
pub(crate) fn serves_without_quorum(app: &App) -> bool {
    app.cluster.grace_period_left().is_some()
}

/// Rejects an administrator while this node serves without a quorum. The token may be revoked, and no build needs backups or the event log.
pub fn check_administration(app: &App) -> Result<(), ApiError> {
    match app.cluster.admit(RequestKind::Administration) {
        Admission::Reject(reason) => Err(reason.into()),
        // A read has already waited for the check of its token.
        Admission::Serve | Admission::Wait(_) => Ok(()),
    }
}

pub async fn confirmed_first(
    app: &App,
    request: Request,
    answer: impl AsyncFnOnce(Request) -> Response,
) -> Response {
    let (cluster, path) = (&app.cluster, request.uri().path());
    let is_read = only_reads(request.method(), request.uri());
    let is_change = !is_read && !NEED_NO_QUORUM.iter().any(|prefix| path.starts_with(*prefix));
    let serves = |kind| cluster.admit(kind) == Admission::Serve;
    let must_ask = kind_of_read(path).is_some_and(|kind| !serves(kind));
    let may_wait = is_read && (must_ask || !serves(RequestKind::TokenCheck));

    let answering = pin!(async {
        if is_change && let Admission::Reject(reason) = cluster.admit(RequestKind::Write) {
            return ApiError::from(reason).into_response();
        }
        if must_ask && !is_read {
            let _ = timeout(CHANGE_TIMEOUT, cluster.wait_current()).await;
        } else if must_ask && let Err(reason) = cluster.wait_current().await {
            return ApiError::from(reason).into_response();
        }
        answer(request).await
    });
    let mut response = tokio::select! {
        biased;
        Some(delay) = delay_at_deadline(app), if may_wait => ApiError::from(delay).into_response(),
        response = answering => response,
    };

    // Also for a change that arrived before this node noticed the outage.
    if is_change && serves_without_quorum(app) {
        add_outage_note(&mut response, BUILDS_WORK);
    }
    response
}

/// Changes read, too, before they go to the leader. Returns `None` for a request that needs no current data.
fn kind_of_read(path: &str) -> Option<RequestKind> {
    let is_for_page = path == "/admin/cluster" || path.starts_with("/assets/");
    let kind = if is_for_page { RequestKind::ClusterPage } else { RequestKind::Read };
    (!path.starts_with(CLUSTER_API)).then_some(kind)
}

/// A read may wait for a slow cluster in several places. This is the limit for all of them together.
async fn delay_at_deadline(app: &App) -> Option<Delay> {
    sleep(app.settings.request_timeout).await;
    app.cluster.delay()
}
