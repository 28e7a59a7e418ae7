//! `POST /api/v1/recall`: withdraws the releases that a client names, or restores them. Nothing is kept between requests. The history shows which
//! changes belong to a withdrawal, so every request can be repeated.

mod images;
mod standing;
mod versions;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use axum::Json;
use axum::extract::State;
use cratekeeper_api::{
    NamedRelease, ReleaseOutcome, ReleaseReport, Withdrawal, WithdrawalAction, WithdrawalReport,
};
use cratekeeper_base::random_bytes;
use cratekeeper_cluster::{CommandOutcome, ExecuteError, Request};
use cratekeeper_domain::limits::RELEASES_PER_WITHDRAWAL_MAX;
use cratekeeper_domain::{
    Command, Login, PackageId, Rejection, RejectionKind, Scope, WithdrawalId, validate_reason,
};
use cratekeeper_services::app::App;
use tokio::time::Instant;

use crate::error::ApiError;
use crate::limits::WITHDRAWAL_BODY_BYTES_MAX;
use crate::request::body::{IncomingBody, parse_json};
use crate::request::caller::Caller;
use crate::request::extractors::Admin;
use crate::request::lacking_members;

/// Withdraw releases, or restore them.
///
/// Changes exactly the releases that the request names, one package after the other. After any error, repeat the request with the same `id`: nothing
/// happens twice. Needs the scope `admin`.
#[utoipa::path(
    post, path = "/api/v1/recall", operation_id = "withdraw_releases", tag = "packages",
    request_body = Withdrawal,
    responses(
        (status = 200, description = "What has happened to each release. Some changes may have been impossible.", body = WithdrawalReport),
        (status = 400, description = "The body is invalid. Nothing was changed."),
        (status = 403, description = "The token does not have the scope `admin`."),
        (status = 413, description = "The body is larger than 1 MiB."),
    ),
    security(("token" = [])),
)]
pub(crate) async fn withdraw(
    State(app): State<Arc<App>>,
    Admin(caller): Admin,
    body: IncomingBody,
) -> Result<Json<WithdrawalReport>, ApiError> {
    let withdrawal: Withdrawal = parse_json(&body.read_up_to(WITHDRAWAL_BODY_BYTES_MAX).await?)?;
    Ok(Json(carry_out(&app, &caller, &withdrawal).await?))
}

/// Returns an ID for a new withdrawal.
pub fn new_id() -> String {
    WithdrawalId(random_bytes()).to_string()
}

/// Withdraws or restores releases for an administrator. After an error, some of them may be changed.
pub async fn carry_out(
    app: &Arc<App>,
    caller: &Caller,
    withdrawal: &Withdrawal,
) -> Result<WithdrawalReport, ApiError> {
    caller.require(Scope::Admin, None)?;
    let work = Work {
        app,
        caller,
        id: WithdrawalId::parse(&withdrawal.id)?,
        action: withdrawal.action,
        reason: withdrawal.reason.trim(),
        sequence: AtomicU64::new(0),
    };
    if work.action.withdraws() {
        validate_reason(work.reason)?;
    }
    let packages = by_package(&withdrawal.releases)?;
    work.catch_up().await?;
    // A repeated withdrawal executes no command, but members may still lack the first one.
    work.sequence.store(*app.cluster.sequence().borrow(), Ordering::Relaxed);

    let mut findings = BTreeMap::new();
    for (id, releases) in packages {
        let versions: Vec<&str> = releases.iter().map(|it| it.version.as_str()).collect();
        let found = match id.image() {
            Some(image) => images::change(&work, &image, &versions).await?,
            None => versions::change(&work, &id, &versions).await?,
        };
        findings.extend(releases.into_iter().zip(found));
    }
    if work.action.withdraws() {
        lacking_members::note(app, work.sequence.load(Ordering::Relaxed)).await;
    }

    let reports = withdrawal.releases.iter().filter_map(|release| {
        let Finding(outcome, detail) = findings.remove(release)?;
        Some(ReleaseReport {
            id: release.id.clone(),
            version: release.version.clone(),
            outcome,
            detail,
        })
    });
    let releases = reports.collect();
    Ok(WithdrawalReport { releases })
}

fn by_package(
    releases: &[NamedRelease],
) -> Result<BTreeMap<PackageId, BTreeSet<&NamedRelease>>, ApiError> {
    if releases.len() > RELEASES_PER_WITHDRAWAL_MAX {
        return Err(ApiError::invalid(format!(
            "too many releases in one request: {}, maximum {RELEASES_PER_WITHDRAWAL_MAX}; send several requests with the same `id`",
            releases.len()
        )));
    }
    let mut packages: BTreeMap<PackageId, BTreeSet<&NamedRelease>> = BTreeMap::new();
    for release in releases {
        let id = PackageId::parse(&release.id)?;
        packages.entry(id).or_default().insert(release);
    }
    Ok(packages)
}

/// One request of a withdrawal.
struct Work<'a> {
    app: &'a Arc<App>,
    caller: &'a Caller,
    id: WithdrawalId,
    action: WithdrawalAction,
    reason: &'a str,
    /// The newest event that a member needs for this withdrawal.
    sequence: AtomicU64,
}

impl Work<'_> {
    fn deadline(&self) -> Instant {
        Instant::now() + self.app.settings.publish_deadline
    }

    /// Waits for all changes that other nodes have made. Otherwise, an undo could miss one.
    async fn catch_up(&self) -> Result<(), ApiError> {
        Ok(self.app.cluster.barrier(self.deadline()).await?)
    }

    /// Executes a command in the name of the withdrawal. A rejection only concerns its releases, so the others are still changed.
    async fn execute(
        &self,
        command: impl Into<Command>,
    ) -> Result<Result<CommandOutcome, Rejection>, ApiError> {
        let request = Request {
            command: command.into(),
            request: self.id.request(random_bytes()),
            actor: self.caller.author().await?,
        };
        match self.app.cluster.execute(request, self.deadline()).await {
            Ok(executed) => {
                self.sequence.fetch_max(executed.sequence, Ordering::Relaxed);
                Ok(Ok(executed))
            }
            Err(ExecuteError::Rejected(it)) if it.kind != RejectionKind::Unauthenticated => {
                Ok(Err(it))
            }
            // The usual messages of these errors claim that nothing was changed.
            Err(
                error @ (ExecuteError::NoLeader
                | ExecuteError::Delayed(_)
                | ExecuteError::Busy
                | ExecuteError::OutcomeUnknown
                | ExecuteError::Stopping),
            ) => Err(interrupted(&error)),
            Err(error) => Err(error.into()),
        }
    }
}

fn interrupted(cause: &ExecuteError) -> ApiError {
    ApiError::unavailable(format!(
        "some releases may not be changed yet: {cause}. Repeat the request; nothing happens twice"
    ))
}

/// What has happened to a release, and a sentence about it.
#[derive(Clone)]
struct Finding(ReleaseOutcome, String);

impl Finding {
    fn unchanged(why: impl Into<String>) -> Finding {
        Finding(ReleaseOutcome::Unchanged, why.into())
    }

    fn impossible(why: impl Into<String>) -> Finding {
        Finding(ReleaseOutcome::Impossible, why.into())
    }

    /// For a release that was withdrawn in another way. `how` is `yanked` or `blocked`.
    fn by_another(how: &str, login: Option<&Login>) -> Finding {
        let by = login.map_or("someone", Login::as_str);
        Finding::unchanged(format!("{by} has {how} it apart from this recall"))
    }

    /// `effect` describes the change that the command should make.
    fn of(executed: Result<CommandOutcome, Rejection>, effect: &str) -> Finding {
        match executed {
            Ok(executed) if executed.events.is_empty() => {
                Finding::unchanged("another request has changed it at the same moment")
            }
            Ok(_) => Finding(ReleaseOutcome::Changed, effect.to_owned()),
            Err(rejection) => Finding::impossible(rejection.sentence),
        }
    }
}
