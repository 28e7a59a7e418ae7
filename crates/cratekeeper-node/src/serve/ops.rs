//! The port for probes and metrics. Probes for which a kubelet restarts a pod do not depend on quorum, leader or peers.

use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use axum::Router;
use axum::extract::{ConnectInfo, Query, State};
use axum::http::{HeaderMap, HeaderValue, StatusCode, header};
use axum::response::{IntoResponse, Response};
use axum::routing::{get, post};
use cratekeeper_client::{DATA_DIR_HEADER, DRAIN_PROOF_TIMEOUT, drain_proof_file};
use cratekeeper_cluster::{Check, Cluster, RELEASE};
use cratekeeper_domain::NEWEST_LEVEL;
use cratekeeper_http::request::browser::is_from_page;
use cratekeeper_store::DiskCache;
use metrics_exporter_prometheus::PrometheusHandle;
use serde::Deserialize;
use serde_json::json;
use tokio::time::timeout;

use super::drain::Drain;
use super::token_recovery;
use crate::observe::scrape;

/// No grace period is longer.
const DRAIN_SECONDS_MAX: u64 = 3600;

#[derive(Clone)]
pub(crate) struct Ops {
    pub(crate) cluster: Cluster,
    /// The disk cache, if it is on the volume of the data directory.
    pub(crate) yielding_cache: Option<DiskCache>,
    pub(crate) metrics: PrometheusHandle,
    pub(crate) drain: Arc<Drain>,
    pub(crate) data_dir: PathBuf,
}

pub(crate) fn router(ops: Ops) -> Router {
    Router::new()
        .route("/livez", get(livez))
        .route("/healthz", get(livez))
        .route("/readyz", get(readyz))
        .route("/readyz/write", get(readyz_write))
        .route("/version", get(version))
        .route("/metrics", get(metrics))
        .route("/drain", post(drain))
        .route("/admin-token", post(admin_token))
        .with_state(ops)
}

/// With `?verbose`, the answer has one line per check with its result.
#[derive(Deserialize)]
struct ProbeQuery {
    verbose: Option<String>,
}

/// Succeeds if the Raft core makes progress and the storage responds.
async fn livez(State(ops): State<Ops>, Query(query): Query<ProbeQuery>) -> Response {
    let alive = ops.cluster.alive().await;
    let check = Check {
        name: "alive",
        passed: alive.is_ok(),
        found: match alive {
            Ok(()) => "Raft and the storage respond".to_owned(),
            Err(why) => why,
        },
    };
    let reason = check.found.clone();
    answer(check.passed, &reason, &[check], &query)
}

/// Succeeds if the node can serve reads and forward writes.
async fn readyz(State(ops): State<Ops>, Query(query): Query<ProbeQuery>) -> Response {
    let readiness = ops.cluster.readiness();
    answer(readiness.ready, &readiness.reason, &readiness.checks, &query)
}

/// Succeeds if writes would succeed.
async fn readyz_write(State(ops): State<Ops>, Query(query): Query<ProbeQuery>) -> Response {
    let readiness = ops.cluster.readiness_for_writes().await;
    answer(readiness.ready, &readiness.reason, &readiness.checks, &query)
}

fn answer(passed: bool, reason: &str, checks: &[Check], query: &ProbeQuery) -> Response {
    let status = if passed { StatusCode::OK } else { StatusCode::SERVICE_UNAVAILABLE };
    let text = match (&query.verbose, passed) {
        (None, true) => "ok\n".to_owned(),
        (None, false) => format!("{reason}\n"),
        (Some(_), _) => verbose(checks, passed),
    };
    (status, text).into_response()
}

fn verbose(checks: &[Check], passed: bool) -> String {
    let mut text = String::new();
    for check in checks {
        let sign = if check.passed { '+' } else { '-' };
        text.push_str(&format!("[{sign}]{}: {}\n", check.name, check.found));
    }
    text.push_str(if passed { "passed\n" } else { "failed\n" });
    text
}

/// Returns the release and the highest feature level, for clients that need them before other calls.
async fn version() -> Response {
    let version = json!({ "release": RELEASE, "feature_level_max": NEWEST_LEVEL });
    axum::Json(version).into_response()
}

async fn metrics(State(ops): State<Ops>) -> Response {
    let cache_bytes = ops.yielding_cache.as_ref().map(DiskCache::written_bytes);
    let text = scrape(&ops.metrics, &ops.cluster, cache_bytes).await;
    let content_type = "text/plain; version=0.0.4; charset=utf-8";
    ([(header::CONTENT_TYPE, content_type)], text).into_response()
}

/// Returns whether a program on this machine has sent the request. Browsers also send those of any website.
fn is_local(peer: SocketAddr, headers: &HeaderMap) -> bool {
    peer.ip().to_canonical().is_loopback() && !is_from_page(headers)
}

#[derive(Deserialize)]
struct DrainQuery {
    timeout_seconds: Option<u64>,
    proof: Option<u64>,
}

/// Drains the node, but does not stop it. Accepts calls only from this machine, with a proof that the caller can write to the data directory.
async fn drain(
    State(ops): State<Ops>,
    ConnectInfo(peer): ConnectInfo<SocketAddr>,
    headers: HeaderMap,
    Query(query): Query<DrainQuery>,
) -> Response {
    if !is_local(peer, &headers) {
        let sentence =
            "a node can only be drained from its own machine; run `cratekeeper drain` there\n";
        return (StatusCode::FORBIDDEN, sentence).into_response();
    }
    let Some(proof) = query.proof else {
        return demand_proof(&ops.data_dir);
    };
    let removal = tokio::fs::remove_file(drain_proof_file(&ops.data_dir, proof));
    match timeout(DRAIN_PROOF_TIMEOUT, removal).await {
        Ok(Ok(())) => {}
        Ok(Err(_)) => return demand_proof(&ops.data_dir),
        Err(_) => {
            let sentence =
                "the data directory does not respond; SIGTERM drains and stops the node\n";
            return (StatusCode::SERVICE_UNAVAILABLE, sentence).into_response();
        }
    }

    tracing::info!("drain requested");
    let within =
        query.timeout_seconds.map(|seconds| Duration::from_secs(seconds.min(DRAIN_SECONDS_MAX)));
    let draining = ops.drain.begin(within);
    let longest = within.unwrap_or(Duration::from_secs(DRAIN_SECONDS_MAX));
    match timeout(longest, draining).await {
        Ok(Ok(())) => "drained\n".into_response(),
        Ok(Err(why)) => format!("drained, but {why}\n").into_response(),
        Err(_) => {
            let seconds = longest.as_secs();
            let sentence = format!("not drained within {seconds} s; the drain continues\n");
            (StatusCode::SERVICE_UNAVAILABLE, sentence).into_response()
        }
    }
}

fn demand_proof(data_dir: &Path) -> Response {
    let directory = data_dir.display().to_string();
    let sentence = format!(
        "draining a node needs write access to its data directory, {directory}; run `cratekeeper drain` of release {RELEASE} as the node's user\n"
    );
    let named = HeaderValue::try_from(directory).ok().map(|value| [(DATA_DIR_HEADER, value)]);
    (StatusCode::FORBIDDEN, named, sentence).into_response()
}

#[derive(Deserialize)]
struct AdminTokenQuery {
    login: String,
}

/// Issues the token in the data directory. An operator who can write there controls this node's data anyway.
async fn admin_token(
    State(ops): State<Ops>,
    ConnectInfo(peer): ConnectInfo<SocketAddr>,
    headers: HeaderMap,
    Query(query): Query<AdminTokenQuery>,
) -> Response {
    if !is_local(peer, &headers) {
        let sentence = "run `cratekeeper token recover` on the node's own machine\n";
        return (StatusCode::FORBIDDEN, sentence).into_response();
    }
    match token_recovery::issue(&ops.cluster, &ops.data_dir, &query.login).await {
        Ok(()) => "issued\n".into_response(),
        Err(why) => (StatusCode::CONFLICT, format!("{why}\n")).into_response(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn web_pages_cannot_drain_a_node() {
        let mut headers = HeaderMap::new();
        let [here, elsewhere] = ["127.0.0.1:1", "192.0.2.1:1"].map(|it| it.parse().expect("it"));
        assert!(is_local(here, &headers) && !is_local(elsewhere, &headers));
        headers.insert(header::ORIGIN, HeaderValue::from_static("https://a.example"));
        assert!(!is_local(here, &headers));
    }

    #[test]
    fn verbose_probes_list_every_check() {
        let check = |name, passed, found: &str| Check { name, passed, found: found.to_owned() };
        let checks = [
            check("draining", true, "this node is not draining"),
            check("lag", false, "this node is 9000 log entries behind"),
        ];
        insta::assert_snapshot!(verbose(&checks, false), @r"
        [+]draining: this node is not draining
        [-]lag: this node is 9000 log entries behind
        failed
        ");
    }
}
