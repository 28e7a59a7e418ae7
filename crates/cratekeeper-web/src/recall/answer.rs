//! Turns the JSON of a recall into the data of its page.

use cratekeeper_api::{Recall, RecalledRelease, VersionUser};
use cratekeeper_domain::{PackageId, Visibility};
use cratekeeper_http::error::ApiError;
use cratekeeper_http::time::parse_rfc3339;
use cratekeeper_pages::{RecallAnswer, RecallUser, RecalledRow, Release};
use cratekeeper_services::app::App;

use super::unrefused::unrefused;

/// Blocks for a moment.
pub(super) fn of(
    app: &App,
    visibility: &Visibility,
    recall: Recall,
) -> Result<RecallAnswer, ApiError> {
    let has_several = recall.versions.len() > 1;
    let rows = |all: Vec<RecalledRelease>| -> Result<Vec<RecalledRow>, ApiError> {
        all.into_iter().map(|it| row(it, has_several)).collect()
    };
    Ok(RecallAnswer {
        summary: recall.summary,
        unrefused: unrefused(app, visibility, &recall.versions)?,
        versions: recall.versions.into_iter().map(|it| it.text).collect(),
        first_download_ms: recall.first_download.and_then(|it| parse_rfc3339(&it).ok()),
        recorded_since_ms: recall.recorded_since.as_deref().and_then(midnight),
        users: recall.users.into_iter().map(user).collect(),
        releases: rows(recall.releases)?,
        unknown: rows(recall.unknown)?,
        more_releases: recall.more_releases,
        more_unknown: recall.more_unknown,
        warnings: recall.warnings.into_iter().map(|it| it.text).collect(),
    })
}

fn row(found: RecalledRelease, has_several: bool) -> Result<RecalledRow, ApiError> {
    let release = Release {
        id: PackageId::parse(&found.id)?,
        tag: found
            .digest
            .as_ref()
            .filter(|digest| **digest != found.version)
            .map(|_| found.version.clone()),
        version: found.digest.unwrap_or(found.version),
    };
    Ok(RecalledRow {
        release,
        published_ms: parse_rfc3339(&found.published_at).ok(),
        why: found.why,
        cause: found.cause.filter(|_| has_several),
        is_library: found.library,
        is_withdrawn: found.yanked || found.blocked,
        is_removed: found.removed && !found.restorable,
        is_restorable: found.restorable,
        pulled_by: found.pulled_by.into_iter().map(user).collect(),
    })
}

fn user(user: VersionUser) -> RecallUser {
    RecallUser {
        name: user.name,
        is_project: user.kind == "project",
        first_ms: midnight(&user.first_day).unwrap_or_default(),
        last_ms: midnight(&user.last_day).unwrap_or_default(),
        has_downloaded: user.downloaded,
    }
}

fn midnight(day: &str) -> Option<u64> {
    parse_rfc3339(&format!("{day}T00:00:00Z")).ok()
}
