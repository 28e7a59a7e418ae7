//! What `GET /api/v1/upstreams/{upstream}/crates/{name}/{version}` returns for a version of a public package.

use cratekeeper_api::MirroredVersion;

use crate::app::App;
use crate::http::api::upstreams::verdict_to_api;
use crate::http::error::ApiError;
use crate::http::request::caller::Caller;
use crate::http::schema::MirroredVersionPath;
use crate::http::time::{now_ms, rfc3339};
use crate::mirror::public::PublicMirror;
use crate::mirror::public::owner::{is_public, must_be_enabled};
use crate::mirror::public::verdicts::PublicVerdicts;

/// Sends no request to the upstream. A private name gets the same answer as one that no client has asked for.
pub(super) async fn explain(
    app: &App,
    caller: Option<&Caller>,
    mirror: &PublicMirror,
    path: &MirroredVersionPath,
) -> Result<MirroredVersion, ApiError> {
    app.mirrors.osv.ready().await?;
    let id = mirror.id(&path.name).ok_or_else(not_recorded)?;
    must_be_enabled(&app.cluster, &id)?;
    let is_shown = app.visibility(caller).shows_public(id.package());
    if !is_shown || !is_public(&app.cluster, id.package())? {
        return Err(not_recorded());
    }
    let versions = mirror.documents.recorded(&id).await?;
    let verdicts = PublicVerdicts::read(&app.cluster, &app.mirrors.osv, &id)?;
    let version = path.version.as_str();
    let used = verdicts
        .recorded
        .files
        .values()
        .find(|file| file.version == version);
    if used.is_none() && versions.as_ref().is_none_or(|it| it.get(version).is_none()) {
        return Err(not_recorded());
    }
    let listed = versions.as_ref().and_then(|it| it.get(version));
    let changed = listed.and_then(|it| it.changed.as_ref());
    let judged = verdicts.judge(versions.as_deref(), version, now_ms());
    let (verdict, rule, until) = verdict_to_api(judged.verdict);
    Ok(MirroredVersion {
        name: id.name().to_owned(),
        version: version.to_owned(),
        checksum: used.map_or_else(String::new, |file| file.checksum.to_string()),
        received_checksum: changed.map(|file| file.integrity.to_string()),
        yanked: false,
        published_at: judged.published_ms.map(rfc3339),
        license: judged.license,
        verdict,
        rule,
        until,
        refused_by: judged.refused_by,
        malicious: judged.malicious,
        refused_parts: Vec::new(),
        matching_rules: judged.matching_rules,
        advisories: judged.advisories,
        in_use: Some(judged.in_use),
        first_uses: Vec::new(),
    })
}

fn not_recorded() -> ApiError {
    ApiError::missing(
        "this registry has not mirrored such a package or version; check the spelling, or first ask for it with a client such as `npm view`",
    )
}
