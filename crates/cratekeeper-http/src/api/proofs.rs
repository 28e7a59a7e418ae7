//! `POST /api/v1/log/proofs`: proves that versions are in the version log. `cratekeeper verify` checks the proofs.

use std::sync::Arc;

use axum::Json;
use axum::extract::State;
use cratekeeper_api::{LogRestore, NamedVersion, ProvenEntry, VersionProofs, WantedProofs};
use cratekeeper_cluster::{LogSince, ProvenVersions, ReadError, SeenLog};
use cratekeeper_domain::{CanonicalName, CrateName, Timestamp, Version};
use cratekeeper_services::app::App;
use cratekeeper_wire::TreeHead;
use cratekeeper_wire::checkpoint::{Checkpoint, encode_hash};
use tokio::sync::Semaphore;

use crate::error::ApiError;
use crate::limits::{PROOFS_BODY_BYTES_MAX, PROOFS_MAX};
use crate::request::body::{IncomingBody, parse_json};
use crate::request::caller::visibility_for;
use crate::request::extractors::KnownReader;
use crate::request::lookup::try_catch_up;
use crate::request::read_blocking::read_blocking;

/// The log answers one request at a time. Those that wait for it must not take the turns of searches, because one soon after a start reads the rest
/// of the history.
static TURN: Semaphore = Semaphore::const_new(1);

/// Prove that versions were published.
///
/// The version log has one entry for each version of a crate, in the order in which this registry got them. Entries never change. The answer proves that
/// the log has these versions, and that it continues the checkpoint `seen`. `cratekeeper verify` does this for a lock file.
#[utoipa::path(
    post, path = "/api/v1/log/proofs", operation_id = "prove_versions", tag = "crates",
    request_body = WantedProofs,
    responses(
        (status = 200, description = "The entries of the versions that exist.", body = VersionProofs),
        (status = 400, description = "The checkpoint or the JSON is invalid, or there are more than 10000 versions."),
        (status = 403, description = "The token does not allow reading."),
        (status = 413, description = "The body is larger than 2 MiB."),
    ),
    security((), ("token" = [])),
)]
pub(crate) async fn prove(
    State(app): State<Arc<App>>,
    KnownReader(caller): KnownReader,
    body: IncomingBody,
) -> Result<Json<VersionProofs>, ApiError> {
    let wanted: WantedProofs = parse_json(&body.read_up_to(PROOFS_BODY_BYTES_MAX).await?)?;
    if wanted.versions.len() > PROOFS_MAX {
        return Err(ApiError::invalid(format!(
            "too many versions: one request can name {PROOFS_MAX}"
        )));
    }
    let seen = wanted.seen.as_deref().map(parse_seen).transpose()?;
    // The client may have the checkpoint from a node that is ahead of this one.
    let is_current = try_catch_up(&app).await?;
    let turn = TURN.acquire().await;
    let proofs = read_blocking(&app, move |app| {
        // Held until the log is free again, even if the client has disconnected.
        let _turn = turn;
        let versions: Vec<_> = wanted.versions.iter().filter_map(valid).collect();
        let known =
            seen.as_ref().map(|seen| SeenLog { history: seen.history(), size: seen.head.size });
        let visibility = visibility_for(app, caller.as_ref());
        let proven = app.cluster.read().prove_versions(&versions, known, &visibility)?;
        // Otherwise, a node that is only behind would look like a rewritten log.
        if !is_current && seen.as_ref().is_some_and(|seen| proven.head.size < seen.head.size) {
            return Err(ApiError::from(ReadError::Behind));
        }

        let continuity = continuity(seen.as_ref().map(|seen| seen.head), proven.since.as_ref());
        metrics::counter!("cratekeeper_log_checks_total", "outcome" => continuity.label())
            .increment(1);
        if continuity == Continuity::Conflict {
            let login = caller.map(|caller| caller.account.login.to_string());
            let size = seen.map(|seen| seen.head.size);
            tracing::warn!(login, size, "a client has seen another version log");
        }
        Ok(answer(app, proven, continuity == Continuity::Continued))
    });
    Ok(Json(proofs.await?))
}

fn parse_seen(text: &str) -> Result<Checkpoint, ApiError> {
    Checkpoint::parse(text).ok_or_else(|| {
        ApiError::invalid("invalid checkpoint in `seen`: expected the text from an earlier answer")
    })
}

/// No crate has an invalid name or version, so it counts as missing.
fn valid(named: &NamedVersion) -> Option<(CanonicalName, Version)> {
    let name = CrateName::parse(&named.name).ok()?;
    Some((name.canonical(), Version::parse(&named.version).ok()?))
}

/// How the log continues what the client has seen.
#[derive(Clone, Copy, Debug, PartialEq)]
enum Continuity {
    First,
    Foreign,
    Continued,
    Restored,
    Conflict,
}

impl Continuity {
    fn label(self) -> &'static str {
        match self {
            Continuity::First => "first",
            Continuity::Foreign => "foreign",
            Continuity::Continued => "continued",
            Continuity::Restored => "restored",
            Continuity::Conflict => "conflict",
        }
    }
}

fn continuity(seen: Option<TreeHead>, since: Option<&LogSince>) -> Continuity {
    let Some(seen) = seen else { return Continuity::First };
    let Some(LogSince { restores, growth }) = since else {
        return Continuity::Foreign;
    };
    match growth {
        Some((then, _)) if *then == seen => Continuity::Continued,
        None if restores.iter().any(|restore| restore.kept < seen.size) => Continuity::Restored,
        _ => Continuity::Conflict,
    }
}

fn answer(app: &App, proven: ProvenVersions, is_continued: bool) -> VersionProofs {
    let url = &app.settings.public_url;
    let host = url.split_once("://").map_or(url.as_str(), |(_, host)| host);
    let checkpoint = Checkpoint {
        origin: format!("{}/{}", host.trim_end_matches('/'), proven.history),
        head: proven.head,
    };
    let (restores, growth) = match proven.since {
        Some(since) => (since.restores, since.growth),
        None => (Vec::new(), None),
    };
    let growth = growth.filter(|_| is_continued);
    VersionProofs {
        checkpoint: checkpoint.to_string(),
        consistency: growth.map(|(_, proof)| encoded(&proof)),
        entries: proven
            .versions
            .into_iter()
            .map(|version| ProvenEntry {
                index: version.index,
                entry: version.entry,
                proof: encoded(&version.proof),
                yanked: version.yanked,
                removed: version.removed,
            })
            .collect(),
        restores: restores
            .into_iter()
            .map(|restore| LogRestore { time: Timestamp(restore.time_ms), kept: restore.kept })
            .collect(),
    }
}

fn encoded(hashes: &[[u8; 32]]) -> Vec<String> {
    hashes.iter().map(encode_hash).collect()
}
