//! `/api/v1/webhooks`: how far the receivers of events are. The configuration of the nodes names them.

use std::sync::Arc;

use axum::Json;
use axum::extract::{Path, State};
use cratekeeper_api::{
    self as api, Acknowledgment, ResendEvents, SkippedEvents, TestedWebhook, WebhookList,
};
use cratekeeper_domain::Timestamp;
use cratekeeper_services::app::App;
use cratekeeper_services::webhooks::{
    Message, Position, ResendError, ResendRequest, Webhook, resend, stored_position,
};
use cratekeeper_store::RecordStoreError;
use futures::future::try_join_all;

use crate::error::ApiError;
use crate::limits::{WAITING_EVENTS_COUNTED_MAX, WAITING_EVENTS_READ_MAX};
use crate::request::body::IncomingBody;
use crate::request::confirmed::ConfirmedCaller;
use crate::request::extractors::Admin;
use crate::request::read_blocking::read_blocking;

/// List webhooks.
///
/// Shows how far each receiver is, and why it gets no events at the moment. Needs the scope `admin`.
#[utoipa::path(
    get, path = "/api/v1/webhooks", operation_id = "list_webhooks", tag = "history",
    responses(
        (status = 200, description = "The webhooks.", body = WebhookList),
        (status = 403, description = "The token does not have the scope `admin`."),
    ),
    security(("token" = [])),
)]
pub async fn list(
    State(app): State<Arc<App>>,
    _admin: Admin,
) -> Result<Json<WebhookList>, ApiError> {
    let webhooks = all(&app).await?.into_iter().map(api::Webhook::from);
    Ok(Json(WebhookList { webhooks: webhooks.collect() }))
}

/// How far a receiver is.
pub struct Progress {
    pub webhook: Arc<Webhook>,
    /// `None` until the leader has the webhook in its configuration.
    pub position: Option<Position>,
    /// Number of events that the receiver still has to get.
    pub waiting: usize,
}

/// Returns all webhooks in the configuration of this node, in order of their names.
pub async fn all(app: &Arc<App>) -> Result<Vec<Progress>, ApiError> {
    let webhooks = app.webhooks.values().map(|webhook| progress(app, Arc::clone(webhook)));
    try_join_all(webhooks).await
}

async fn progress(app: &Arc<App>, webhook: Arc<Webhook>) -> Result<Progress, ApiError> {
    let stored = stored_position(&app.store.webhook_records(), &webhook.name).await;
    let (position, _) = stored.map_err(unreadable)?;
    let after = position.as_ref().map(|position| position.sequence);
    let counted = Arc::clone(&webhook);
    let waiting = match after {
        Some(after) => read_blocking(app, move |app| count_waiting(app, &counted, after)).await?,
        None => 0,
    };
    Ok(Progress { webhook, position, waiting })
}

impl From<Progress> for api::Webhook {
    fn from(progress: Progress) -> api::Webhook {
        let Progress { webhook, position, waiting } = progress;
        let sequence = position.as_ref().map(|position| position.sequence);
        let (problem, skipped) =
            position.map_or((None, None), |position| (position.problem, position.skipped));
        let events = webhook.events.iter();
        api::Webhook {
            name: webhook.name.clone(),
            format: webhook.format.as_str().to_owned(),
            events: events.map(|event| event.as_str().to_owned()).collect(),
            packages: webhook.packages.iter().map(ToString::to_string).collect(),
            owners: webhook.owners.iter().map(ToString::to_string).collect(),
            sequence,
            waiting,
            failing_since: problem.as_ref().map(|problem| Timestamp(problem.since_ms)),
            problem: problem.map(|problem| problem.text),
            skipped: skipped.map(|skipped| SkippedEvents {
                after: skipped.after,
                events: skipped.events,
                reason: skipped.reason,
            }),
        }
    }
}

fn count_waiting(app: &App, webhook: &Webhook, after: u64) -> Result<usize, ApiError> {
    let mut waiting = 0;
    for recorded in app.cluster.events_in(after, after + WAITING_EVENTS_READ_MAX) {
        waiting += usize::from(webhook.selects(&app.cluster, &recorded?)?.is_some());
        if waiting == WAITING_EVENTS_COUNTED_MAX {
            break;
        }
    }
    Ok(waiting)
}

/// Send a test message.
///
/// The node that answers sends it, and returns what the receiver has answered. Needs the scope `admin`.
#[utoipa::path(
    post, path = "/api/v1/webhooks/{webhook}/test", operation_id = "test_webhook", tag = "history",
    params(("webhook" = String, Path, description = "Name of the webhook.")),
    responses(
        (status = 200, description = "The answer of the receiver. It can also be an error.", body = TestedWebhook),
        (status = 403, description = "The token does not have the scope `admin`."),
        (status = 404, description = "There is no such webhook."),
    ),
    security(("token" = [])),
)]
pub(crate) async fn send_test(
    State(app): State<Arc<App>>,
    _admin: ConfirmedCaller<Admin>,
    Path(webhook): Path<String>,
) -> Result<Json<TestedWebhook>, ApiError> {
    Ok(Json(test(&app, &webhook).await?))
}

/// Sends a test message, and returns the answer.
pub async fn test(app: &App, webhook: &str) -> Result<TestedWebhook, ApiError> {
    let webhook = find(app, webhook)?;
    let (message, now_ms) = (Message::test(app), app.cluster.time_ms());
    let body = message.body(webhook.format, []);
    let answer = webhook.receiver.send(&message.id, body, now_ms).await;
    Ok(TestedWebhook { accepted: answer.is_accepted(), answer: answer.into_text() })
}

/// Send events again.
///
/// The leader begins within seconds. With a later sequence number than that of the webhook, it skips the events in between. Without a number, it
/// sends the waiting events now, and not with the next attempt. Needs the scope `admin`.
#[utoipa::path(
    post, path = "/api/v1/webhooks/{webhook}/resend", operation_id = "resend_events", tag = "history",
    params(("webhook" = String, Path, description = "Name of the webhook.")),
    request_body = ResendEvents,
    responses(
        (status = 200, description = "The receiver will get the events after this sequence number.", body = Acknowledgment),
        (status = 400, description = "There are not that many events, or the body is not valid JSON."),
        (status = 403, description = "The token does not have the scope `admin`."),
        (status = 404, description = "There is no such webhook."),
    ),
    security(("token" = [])),
)]
pub(crate) async fn resend_events(
    State(app): State<Arc<App>>,
    _admin: ConfirmedCaller<Admin>,
    Path(webhook): Path<String>,
    body: IncomingBody,
) -> Result<Json<Acknowledgment>, ApiError> {
    let ResendEvents { after } = body.json().await?;
    let wanted = after.map_or(ResendRequest::Waiting, ResendRequest::After);
    send_again(&app, &webhook, wanted).await?;
    Ok(Json(Acknowledgment::DONE))
}

/// Lets the leader send these events now.
pub async fn send_again(app: &App, webhook: &str, wanted: ResendRequest) -> Result<(), ApiError> {
    let webhook = find(app, webhook)?;
    let head = app.cluster.history()?;
    if let ResendRequest::After(after) = wanted
        && head.sequence < after
    {
        return Err(ApiError::invalid(format!(
            "there is no event {after}; the newest one is {}",
            head.sequence
        )));
    }
    let records = app.store.webhook_records();
    let now_ms = app.cluster.time_ms();
    let resent = resend(&records, &webhook.name, &head.history, wanted, now_ms).await;
    resent.map_err(|error| match error {
        ResendError::PositionLost(_) => ApiError::invalid(error.to_string()),
        ResendError::Store(error) => unreadable(error),
    })
}

fn find<'a>(app: &'a App, name: &str) -> Result<&'a Webhook, ApiError> {
    let webhook = app.webhooks.get(name);
    webhook.map(Arc::as_ref).ok_or_else(|| {
        ApiError::missing(format!(
            "this node has no webhook `{name}` in its configuration; `cratekeeper webhook list` shows all"
        ))
    })
}

fn unreadable(error: RecordStoreError) -> ApiError {
    ApiError::disturbed("cannot use the blob storage, which has the positions of webhooks", error)
}
