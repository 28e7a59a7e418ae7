//! While this node may lack acknowledged changes, requests wait until it has asked the leader. If it still lacks something then, reads fail,
//! so that clients try another node. Changes continue, because the leader decides them. A node that serves without a quorum rejects them
//! here, because some never reach the leader, and others store an upload first.

use std::pin::pin;
use std::time::Duration;

use axum::extract::Request;
use axum::response::{IntoResponse, Response};
use cratekeeper_cluster::{Delay, ExecuteError};
use cratekeeper_services::app::App;
use tokio::time::{sleep, timeout};

use crate::error::{ApiError, add_outage_note};
use crate::request::caller::unconfirmed;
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
    let is_change = !is_read && !NEED_NO_QUORUM.iter().any(|prefix| path.starts_with(*prefix));
    let must_ask = !cluster.is_current() && !is_about_nodes(app, path);
    let may_wait = is_read && (must_ask || !cluster.knows_tokens_now());

    let answering = pin!(async {
        // If the cluster is only slow, the change can still succeed.
        if is_change && serves_without_quorum(app) && cluster.delay().is_none() {
            return ApiError::from(ExecuteError::NoLeader).into_response();
        }
        if must_ask && !is_read {
            let _ = timeout(CHANGE_TIMEOUT, cluster.wait_current()).await;
        } else if must_ask && let Err(error) = cluster.wait_current().await {
            return ApiError::from(error).into_response();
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
