//! `/api/v1/refusals`: the public versions that the policy has refused, and to whom.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::sync::Arc;

use axum::Json;
use axum::extract::State;
use cratekeeper_api::exception_command::{exception_command, exception_target};
use cratekeeper_api::mirrored::version_page;
use cratekeeper_api::{Refusal, RefusalList, RefusedClient};
use cratekeeper_domain::Timestamp;
use cratekeeper_mirror::is_private;
use cratekeeper_services::app::App;
use cratekeeper_services::refusals::{ClientKind, RefusalEntry, RefusalKey};
use http::Uri;

use super::upstreams::sees_logins;
use crate::error::ApiError;
use crate::limits::REFUSED_CLIENTS_MAX;
use crate::mirror::lookup::hides_own;
use crate::request::caller::{Caller, visibility_for};
use crate::request::extractors::ReaderOrEditor;
use crate::request::lookup::public_packages::mirrored_as;
use crate::request::query::{ListQuery, limit, parameter};
use crate::request::read_blocking::read_blocking;

/// List refused versions.
///
/// Returns the public versions that the policy has refused in the last 30 days. Refusals by other nodes appear within a few seconds. The names of
/// people and projects, and packages whose names are private by now, need the scope `policy`.
#[utoipa::path(
    get, path = "/api/v1/refusals", operation_id = "list_refusals", tag = "mirrors",
    params(ListQuery, ("upstream" = Option<String>, Query, description = "Only list versions of this upstream.")),
    responses(
        (status = 200, description = "The refusals, the most recent first.", body = RefusalList),
        (status = 400, description = "`limit` is malformed."),
        (status = 403, description = "The token allows neither reading nor changing the policy."),
        (status = 404, description = "There is no such upstream."),
    ),
    security((), ("token" = [])),
)]
pub(crate) async fn list(
    State(app): State<Arc<App>>,
    ReaderOrEditor(caller): ReaderOrEditor,
    uri: Uri,
) -> Result<Json<RefusalList>, ApiError> {
    let limit = limit(uri.query())?;
    let upstream = parameter(uri.query(), "upstream").filter(|name| !name.is_empty());
    if let Some(name) = &upstream
        && app.mirrors.get(name).is_none()
        && app.mirrors.public_named(name).is_none()
    {
        return Err(ApiError::missing(
            "there is no such upstream; `cratekeeper upstream list` shows their names",
        ));
    }

    Ok(Json(list_for(&app, caller.as_ref(), upstream.as_deref(), limit).await?))
}

/// Returns the refusals as a client that may read the registry can see them.
pub async fn list_for(
    app: &Arc<App>,
    caller: Option<&Caller>,
    upstream: Option<&str>,
    limit: usize,
) -> Result<RefusalList, ApiError> {
    let mut known = app.refusals.all(app.cluster.time_ms()).await;
    known.entries.retain(|it| upstream.is_none_or(|name| it.key.upstream == name));

    let caller = caller.cloned();
    read_blocking(app, move |app| {
        let has_scope = caller.as_ref().is_some_and(sees_logins);
        // The record can be older than the setting.
        let is_named =
            |kind| has_scope && (kind != ClientKind::Person || app.settings.record_people);
        let mut list =
            RefusalList { refusals: Vec::new(), more: false, incomplete: !known.is_complete };
        for entries in rows(&known.entries) {
            if !has_scope && !is_served(app, caller.as_ref(), &entries[0].key)? {
                continue;
            }
            if list.refusals.len() == limit {
                list.more = true;
                break;
            }
            list.refusals.push(row_to_api(&entries, is_named));
        }
        Ok(list)
    })
    .await
}

/// Groups entries by version and rule. The most recent row comes first, and so does the most recent entry of a row. No row is empty.
fn rows(entries: &[Arc<RefusalEntry>]) -> Vec<Vec<&RefusalEntry>> {
    let mut sorted: Vec<&RefusalEntry> = entries.iter().map(Arc::as_ref).collect();
    sorted.sort_by_key(|entry| Reverse(entry.last_ms));

    let mut groups = BTreeMap::<_, Vec<&RefusalEntry>>::new();
    for entry in sorted {
        let key = &entry.key;
        let row = (&key.upstream, &key.name, &key.version, &key.rule, key.withheld);
        groups.entry(row).or_default().push(entry);
    }
    let mut rows = Vec::from_iter(groups.into_values());
    rows.sort_by_key(|row| Reverse(row[0].last_ms));
    rows
}

/// Returns whether the client can get this package from the mirror. A hidden package with the same name changes nothing, or it would be revealed.
fn is_served(app: &App, caller: Option<&Caller>, key: &RefusalKey) -> Result<bool, ApiError> {
    let visibility = visibility_for(app, caller);
    let public = app.mirrors.public_named(&key.upstream);
    if let Some(id) = public.and_then(|mirror| mirror.id(&key.name)) {
        if id.package().is_upstream_path() {
            return Ok(visibility.shows_public(id.package()));
        }
        return Ok(mirrored_as(app, &visibility, id.package())?.is_some());
    }

    let Some(krate) = app.mirrors.get(&key.upstream).and_then(|it| it.krate(&key.name)) else {
        return Ok(false);
    };
    Ok(visibility.shows_all_crates()
        && (!is_private(&app.cluster, &krate)? || hides_own(app, caller, &krate)?))
}

fn row_to_api(entries: &[&RefusalEntry], is_named: impl Fn(ClientKind) -> bool) -> Refusal {
    let (last, key) = (entries[0], &entries[0].key);
    let first_ms = entries.iter().map(|it| it.first_ms).min();
    let id = format!("{}/{}", key.upstream, key.name);
    let target = exception_target(&id, &key.version);
    let rules = last.refused_by.iter().map(String::as_str);

    let mut clients = clients_to_api(entries, is_named);
    let count = clients.iter().map(|client| client.count).sum();
    let more_clients = clients.len().saturating_sub(REFUSED_CLIENTS_MAX);
    clients.truncate(REFUSED_CLIENTS_MAX);
    Refusal {
        upstream: key.upstream.clone(),
        name: key.name.clone(),
        version: key.version.clone(),
        rule: key.rule.clone(),
        withheld: key.withheld,
        count,
        first_at: Timestamp(first_ms.unwrap_or(last.first_ms)),
        last_at: Timestamp(last.last_ms),
        clients,
        more_clients,
        page: version_page(&id, &key.version),
        refused_by: last.refused_by.clone(),
        allow_command: (!last.refused_by.is_empty()).then(|| exception_command(&target, rules)),
    }
}

/// Adds up the entries that different nodes have for a client, and those of clients without a name.
fn clients_to_api(
    entries: &[&RefusalEntry],
    is_named: impl Fn(ClientKind) -> bool,
) -> Vec<RefusedClient> {
    let (mut clients, mut places) = (Vec::new(), BTreeMap::new());
    for RefusalEntry { key, count, .. } in entries {
        let name = key.client.as_ref().filter(|_| is_named(key.kind));
        let place = *places.entry((key.kind, name)).or_insert_with(|| {
            let kind = match key.kind {
                ClientKind::Project => "project",
                ClientKind::Person => "person",
                ClientKind::Unnamed => "unnamed",
            };
            clients.push(RefusedClient { kind: kind.to_owned(), name: name.cloned(), count: 0 });
            clients.len() - 1
        });
        clients[place].count += count;
    }
    clients
}
