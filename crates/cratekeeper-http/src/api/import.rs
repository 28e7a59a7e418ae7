//! `POST /api/v1/upstreams/events`: imports what another registry has recorded about mirrored crates.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use axum::Json;
use axum::extract::State;
use cratekeeper_api::Acknowledgment;
use cratekeeper_api::exception_command::exception_command;
use cratekeeper_base::with_causes;
use cratekeeper_cluster::{ExecuteError, Request};
use cratekeeper_domain::{
    Advisory, Command, Event, PRIVATE_NAMES, Policy, PolicyCommand, PolicyEvent, Rejection,
    RejectionKind, StreamId, UpstreamCommand, UpstreamCrateId,
};
use cratekeeper_services::app::App;
use cratekeeper_wire::backup::RecordFrames;
use cratekeeper_wire::decode_record;
use futures::{StreamExt, TryStreamExt, stream};
use http::Uri;
use tokio::time::Instant;

use crate::error::ApiError;
use crate::limits::{IMPORT_BYTES_MAX, IMPORTS_MAX};
use crate::request::body::IncomingBody;
use crate::request::caller::Caller;
use crate::request::confirmed::ConfirmedCaller;
use crate::request::extractors::Admin;
use crate::request::lookup::catch_up;
use crate::request::query::{number, parameter};

/// Import events about mirrored crates.
///
/// The body contains raw records of another registry's history, each after its length, as `/api/v1/backup/records` returns them. A bundle
/// can have several requests. The last one contains `until`, and nothing else can follow it. `cratekeeper upstream import` sends all of
/// them. Needs the scope `admin`.
#[utoipa::path(
    post, path = "/api/v1/upstreams/events", operation_id = "import_events", tag = "mirrors",
    params(
        ("history" = String, Query, description = "ID of the other registry's history."),
        ("after" = Option<u64>, Query, description = "Sequence number in that history after which the bundle begins. Default: 0."),
        ("until" = Option<u64>, Query, description = "Last sequence number in the bundle. Completes the import."),
    ),
    request_body(content_type = "application/octet-stream", description = "The records, up to 8 MiB."),
    responses(
        (status = 200, description = "The events are recorded. They may have been before.", body = Acknowledgment),
        (status = 400, description = "A parameter or a record is invalid, or not about mirrored crates."),
        (status = 403, description = "The token does not have the scope `admin`."),
        (status = 409, description = "An earlier bundle is missing, or this registry has its own crates with the same names. In the second case, everything else was imported."),
        (status = 413, description = "The body is larger than 8 MiB."),
    ),
    security(("token" = [])),
)]
pub(crate) async fn import(
    State(app): State<Arc<App>>,
    // Without new events, there is no command.
    ConfirmedCaller(Admin(caller)): ConfirmedCaller<Admin>,
    uri: Uri,
    body: IncomingBody,
) -> Result<Json<Acknowledgment>, ApiError> {
    let query = uri.query();
    let history = parameter(query, "history").unwrap_or_default();
    let (after, until) = (number(query, "after")?.unwrap_or(0), number(query, "until")?);
    let records = body.read_up_to(IMPORT_BYTES_MAX).await?;
    // Another node may have completed the last import a moment ago.
    catch_up(&app).await?;
    let policy = app.cluster.read().policy()?;
    policy.check_bundle(&history, after)?;
    let commands = commands(&records, &policy, policy.imported_until(&history))?;
    execute(&app, &caller, commands).await?;
    if let Some(until) = until {
        let imported = PolicyEvent::BundleImported { history, after, until };
        let events = vec![imported];
        caller.execute(PolicyCommand::Import { events }).await?;
    }
    Ok(Json(Acknowledgment::DONE))
}

/// Returns a command for each stream. Leaves out events up to the sequence `imported`, because an earlier bundle has brought them.
fn commands(records: &[u8], policy: &Policy, imported: u64) -> Result<Vec<Command>, ApiError> {
    let incomplete = || ApiError::invalid("the body contains an invalid or incomplete record");
    let mut frames = RecordFrames::default();
    frames.push(records);
    let mut streams: BTreeMap<StreamId, Vec<Event>> = BTreeMap::new();
    let mut earlier_advisories = BTreeMap::new();
    while let Some(record) = frames.next_record().map_err(|_| incomplete())? {
        let recorded = decode_record(&record).map_err(|error| {
            ApiError::invalid(format!("cannot import an event: {}", with_causes(&error)))
        })?;
        if imported < recorded.sequence {
            let events = streams.entry(recorded.stream).or_default();
            events.push(recorded.event);
        } else if let Event::Policy(PolicyEvent::AdvisoriesRead { changed, .. }) = recorded.event {
            earlier_advisories.extend(changed.into_iter().map(|it| (it.id.clone(), it)));
        }
    }
    if !frames.is_empty() {
        return Err(incomplete());
    }
    if let Some(event) = missing_aliases(earlier_advisories.into_values(), policy) {
        streams.entry(StreamId::Policy).or_default().insert(0, Event::Policy(event));
    }

    let commands = streams.into_iter().map(|(stream, events)| {
        let name = stream.to_string();
        Command::import(stream, events).ok_or_else(|| {
            ApiError::invalid(format!("`{name}` contains no events about mirrored crates"))
        })
    });
    commands.collect()
}

/// Returns an event with the advisories that a release before 0.7.0 has imported without their aliases.
fn missing_aliases(
    earlier: impl Iterator<Item = Advisory>,
    policy: &Policy,
) -> Option<PolicyEvent> {
    let recorded = policy.advisories.recorded();
    let changed = Vec::from_iter(earlier.filter(|advisory| {
        !advisory.aliases.is_empty()
            && recorded.get(&advisory.id) == Some(&advisory.without_aliases())
    }));
    (!changed.is_empty()).then_some(PolicyEvent::AdvisoriesRead { changed, gone: Vec::new() })
}

/// Executes several commands at a time. If an administrator must first decide about some crates, it fails after it has imported all others.
async fn execute(app: &App, caller: &Caller, commands: Vec<Command>) -> Result<(), ApiError> {
    let author = caller.author().await?;
    let imports = commands.into_iter().map(async |command| {
        let krate = match &command {
            Command::Upstream(UpstreamCommand::Import { krate, .. }) => Some(krate.clone()),
            _ => None,
        };
        let request = Request::new(author.clone(), command);
        let deadline = Instant::now() + app.settings.publish_deadline;
        match app.cluster.execute(request, deadline).await {
            Err(ExecuteError::Rejected(rejection)) if rejection.kind == RejectionKind::Conflict => {
                krate.map(Some).ok_or(ExecuteError::Rejected(rejection))
            }
            executed => executed.map(|_| None),
        }
    });
    let mut executions = stream::iter(imports).buffer_unordered(IMPORTS_MAX);
    let mut undecided = BTreeSet::new();
    while let Some(krate) = executions.try_next().await? {
        undecided.extend(krate);
    }
    if undecided.is_empty() { Ok(()) } else { Err(refusal(&undecided).into()) }
}

/// Lists the crates that this registry and the upstream both have.
fn refusal(undecided: &BTreeSet<UpstreamCrateId>) -> Rejection {
    let names: Vec<&str> = undecided.iter().map(UpstreamCrateId::lower_name).collect();
    let crates: Vec<String> = undecided.iter().map(ToString::to_string).collect();
    let allow = exception_command(&crates.join(" "), [PRIVATE_NAMES]);
    Rejection::conflict(format!(
        "this registry has its own crates with these names: {}. To keep those of the upstream away, add the names to `private_names` in the policy. To use both, run `{allow}`. Then import again",
        names.join(", "),
    ))
}
