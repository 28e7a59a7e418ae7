//! `/api/v1/upstreams/{upstream}/crates/{name}/{version}/users`: which projects and people have a mirrored version.

use std::sync::Arc;

use axum::Json;
use axum::extract::{Path, State};
use cratekeeper_api::{RecordGap, VersionUser, VersionUsers};
use cratekeeper_domain::{Day, Timestamp};
use cratekeeper_downloads::{Coverage, DownloadLogGap, Downloader, Evidence, Usage};
use cratekeeper_services::app::App;

use super::public_version::spelling;
use super::upstreams::{not_recorded, requested};
use crate::error::ApiError;
use crate::request::extractors::PolicyEditor;
use crate::schema::MirroredVersionPath;

/// List who has a mirrored version.
///
/// Returns the projects and people that have downloaded a public package or a mirrored crate in the last 90 days, or have named it in an audit.
/// Downloads through other nodes appear after a minute. Sends no request to the mirrored registry. Needs the scope `policy`.
#[utoipa::path(
    get, path = "/api/v1/upstreams/{upstream}/crates/{name}/{version}/users", operation_id = "list_version_users", tag = "mirrors",
    params(MirroredVersionPath),
    responses(
        (status = 200, description = "Who is known to have the version, and what is not known.", body = VersionUsers),
        (status = 403, description = "The token does not have the scope `policy`."),
        (status = 404, description = "There is no such mirror, or the name or version is invalid."),
    ),
    security(("token" = [])),
)]
pub(crate) async fn list(
    State(app): State<Arc<App>>,
    _editor: PolicyEditor,
    Path(path): Path<MirroredVersionPath>,
) -> Result<Json<VersionUsers>, ApiError> {
    let (users, coverage) = if let Some(mirror) = app.mirrors.public_named(&path.upstream) {
        let id = mirror.typed_id(&path.name).ok_or_else(not_recorded)?;
        let version = if id.format().facts().has_platforms {
            // The spelling of the records would name one platform.
            path.version.clone()
        } else {
            spelling(&app, mirror, &id, &path.version).await?
        };
        app.downloaded_by.users_of_named(&id, version).await
    } else {
        app.mirrors.get(&path.upstream).ok_or_else(not_recorded)?;
        let (krate, version) = requested(&path)?;
        app.downloaded_by.users(&krate, &version.to_string()).await
    };
    Ok(Json(VersionUsers {
        users: users.iter().map(user_to_api).collect(),
        recorded_since: coverage.since.map(|time| Timestamp::from(time).whole_seconds()),
        gaps: gaps_to_api(&coverage),
    }))
}

fn user_to_api((who, usage): (&Downloader, &Usage)) -> VersionUser {
    let kind = if who.is_project() {
        "project"
    } else if who.has_name() {
        "person"
    } else {
        "unnamed"
    };
    VersionUser {
        kind: kind.to_owned(),
        name: who.has_name().then(|| who.as_str().to_owned()),
        first_day: usage.first.into(),
        last_day: usage.last.into(),
        downloaded: usage.evidence == Evidence::Download,
    }
}

/// Leaves out the days before the first record.
fn gaps_to_api(coverage: &Coverage) -> Vec<RecordGap> {
    coverage
        .gaps
        .iter()
        .filter(|(day, _)| coverage.since.is_some_and(|since| since.date() <= *day))
        .map(|(day, lack)| {
            let (lacks, node) = match *lack {
                DownloadLogGap::Record => ("record", None),
                DownloadLogGap::Downloads => ("downloads", None),
                DownloadLogGap::Audits => ("audits", None),
                DownloadLogGap::Node(node) => ("node", Some(node)),
                DownloadLogGap::PartOfNode(node) => ("part_of_node", Some(node)),
            };
            RecordGap { day: Day::from(*day), lacks: lacks.to_owned(), node }
        })
        .collect()
}
