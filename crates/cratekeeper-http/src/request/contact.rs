//! While this node may lack acknowledged changes, requests wait until it has asked the leader. If it still lacks something then, reads fail,
//! so that clients try another node. Changes continue, because the leader decides them. A node that serves without a quorum rejects them
//! here, because some never reach the leader, and others store an upload first.

use std::pin::pin;
use std::time::Duration;

use axum::extract::Request;
use axum::response::{IntoResponse, Response};
use cratekeeper_cluster::Delay;
use cratekeeper_services::app::App;
use tokio::time::{sleep, timeout};

use crate::error::ApiError;
use crate::request::caller::unconfirmed;
use crate::request::reading::only_reads;

/// Everything below this path is about the nodes. It must work on a node that has a problem.
const CLUSTER_API: &str = "/api/v1/cluster";
/// A change does not wait here for a slow cluster, so that its upload can be stored in the meantime.
const CHANGE_TIMEOUT: Duration = Duration::from_secs(2);
/// Requests to these paths look like changes, but are useful without a leader.
const NEED_NO_QUORUM: [&str; 5] = [
    "/api/v1/cluster/snapshot",
    "/api/v1/trusted_publishing/tokens",
    "/login/token",
    "/logout",
    "/v2/token",
];
const NO_CHANGES: &str = "the registry cannot accept changes, because its nodes have no quorum. Builds still work with versions that were used here before. Nothing was changed; try again later";

/// Returns whether this node serves reads only because of `registry.reads_without_quorum_seconds`.
pub(crate) fn serves_without_quorum(app: &App) -> bool {
    app.cluster.reads_without_quorum_left().is_some()
}

/// Rejects an administrator while this node serves without a quorum. The token may be revoked, and no build needs backups or the event log.
pub fn check_administration(app: &App) -> Result<(), ApiError> {
    if serves_without_quorum(app) { Err(unconfirmed()) } else { Ok(()) }
}

pub async fn confirmed_first(
    app: &App,
    request: Request,
    answer: impl AsyncFnOnce(Request) -> Response,
) -> Response {
    let (cluster, path) = (&app.cluster, request.uri().path());
    let is_read = only_reads(request.method(), request.uri());
    if !is_read && serves_without_quorum(app) && !NEED_NO_QUORUM.contains(&path) {
        return ApiError::unavailable(NO_CHANGES).into_response();
    }

    let must_ask = !cluster.is_current() && !is_about_nodes(app, path);
    let may_wait = is_read && (must_ask || !cluster.knows_tokens_now());

    let answering = pin!(async {
        if must_ask && !is_read {
            let _ = timeout(CHANGE_TIMEOUT, cluster.wait_current()).await;
        } else if must_ask && let Err(behind) = cluster.wait_current().await {
            return ApiError::from(behind).into_response();
        }
        answer(request).await
    });
    tokio::select! {
        biased;
        Some(delay) = delay_at_deadline(app), if may_wait => ApiError::from(delay).into_response(),
        response = answering => response,
    }
}

/// A node that is cut off serves no packages, but its page **Cluster** must explain why.
fn is_about_nodes(app: &App, path: &str) -> bool {
    let is_for_page = path == "/admin/cluster" || path.starts_with("/assets/");
    path.starts_with(CLUSTER_API) || (is_for_page && app.cluster.is_cut_off())
}

/// A read may wait for a slow cluster in several places. This is the limit for all of them together.
async fn delay_at_deadline(app: &App) -> Option<Delay> {
    sleep(app.settings.request_timeout).await;
    app.cluster.delay()
}
