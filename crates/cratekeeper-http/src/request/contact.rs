//! While this node may lack acknowledged changes, requests wait until it has asked the leader. If it still lacks something then, reads fail,
//! so that clients try another node. Changes continue, because the leader decides them.

use std::pin::pin;
use std::time::Duration;

use axum::extract::Request;
use axum::response::{IntoResponse, Response};
use cratekeeper_cluster::Delay;
use cratekeeper_services::app::App;
use tokio::time::{sleep, timeout};

use crate::error::ApiError;
use crate::request::reading::only_reads;

/// Everything below this path is about the nodes. It must work on a node that has a problem.
const CLUSTER_API: &str = "/api/v1/cluster";
/// A change does not wait here for a slow cluster, so that its upload can be stored in the meantime.
const CHANGE_TIMEOUT: Duration = Duration::from_secs(2);

pub async fn confirmed_first(
    app: &App,
    request: Request,
    answer: impl AsyncFnOnce(Request) -> Response,
) -> Response {
    let cluster = &app.cluster;
    let is_about_nodes = request.uri().path().starts_with(CLUSTER_API);
    let must_ask = !cluster.is_current() && !is_about_nodes;
    let is_read = only_reads(request.method(), request.uri());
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

/// A read may wait for a slow cluster in several places. This is the limit for all of them together.
async fn delay_at_deadline(app: &App) -> Option<Delay> {
    sleep(app.settings.request_timeout).await;
    app.cluster.delay()
}
