//! What `GET /api/v1/upstreams/{upstream}/crates/{name}/{version}` returns for a version of a public package.

use cratekeeper_api::{MirroredFile, MirroredVersion, RefusedPart};
use cratekeeper_domain::{Format, PolicyVerdict, PublicId, Timestamp};
use cratekeeper_formats::public::ListedFile;
use cratekeeper_mirror::public::PublicMirror;
use cratekeeper_mirror::public::owner::is_public;
use cratekeeper_mirror::public::verdicts::{ExplainedVerdict, PublicVerdicts, Releases};
use cratekeeper_services::app::App;

use crate::api::upstreams::{sees_logins, verdict_to_api};
use crate::error::ApiError;
use crate::request::caller::{Caller, visibility_for};
use crate::schema::MirroredVersionPath;

/// Never sends the typed name to the upstream. A private name gets the same answer as one that no client has asked for.
pub(super) async fn explain(
    app: &App,
    caller: Option<&Caller>,
    mirror: &PublicMirror,
    path: &MirroredVersionPath,
) -> Result<MirroredVersion, ApiError> {
    app.mirrors.osv.ready(mirror.upstream.format()).await?;
    let id = mirror.typed_id(&path.name).ok_or_else(not_recorded)?;
    let is_shown = visibility_for(app, caller).shows_public(id.package());
    if !is_shown || !is_public(&app.cluster, id.package())? {
        return Err(not_recorded());
    }

    let versions = mirror.documents.stored_versions(&id).await?;
    let mut verdicts = PublicVerdicts::read(&app.cluster, &app.mirrors.osv, &id)?;
    let releases = Releases::new(mirror, &app.mirrors.osv);
    if let Some(listed) = &versions {
        verdicts.relations = releases.exemptions(&id, listed).await;
    }
    let known = verdicts.known_version(versions.as_deref(), &path.version);
    let version = known.ok_or_else(not_recorded)?;
    let judge = verdicts.at(versions.as_deref(), app.cluster.time_ms());
    let judged = judge.explain(version);

    let mut parts = Vec::new();
    if let Some(listed) = &versions
        && caller.is_some_and(sees_logins)
        && !matches!(judged.verdict, PolicyVerdict::Denied { .. })
    {
        parts = releases.refused_parts(&id, listed, version).await;
    }
    let refused_parts = parts.into_iter().map(|(part, refusal)| RefusedPart {
        name: part.name().to_owned(),
        version: version.to_owned(),
        refused_by: refusal.refused_by,
        malicious: refusal.malicious,
    });

    let mut recorded = verdicts.recorded.files.values();
    // The first file of an image is its manifest, whose name is the version.
    let manifest = verdicts.recorded.files.get(version);
    let used = manifest.or_else(|| recorded.find(|file| file.version == version));
    let listed = versions.as_ref().and_then(|it| it.get(version));
    let files = listed.map_or(&[][..], |it| &it.files);
    let changed = files.iter().find_map(|it| it.changed.as_ref());
    let is_python = id.format() == Format::Pypi;
    let names_files = id.format() != Format::Image && !id.format().facts().has_one_file_per_version;
    let with_verdicts = files
        .iter()
        .filter(|_| names_files)
        .map(|file| file_to_api(file, judge.explain_file(version, &file.name)));

    let (verdict, rule, until) = verdict_to_api(judged.verdict);
    Ok(MirroredVersion {
        name: id.name().to_owned(),
        version: version.to_owned(),
        checksum: used.map_or_else(String::new, |file| file.checksum.to_string()),
        received_checksum: changed.map(|file| file.integrity.to_string()),
        yanked: is_python && listed.is_some_and(|it| it.deprecated.is_some()),
        published_at: judged.published_ms.map(Timestamp),
        license: judged.license,
        verdict,
        rule,
        until,
        refused_by: judged.refused_by,
        malicious: judged.malicious,
        refused_parts: refused_parts.collect(),
        matching_rules: judged.matching_rules,
        advisories: judged.advisories,
        in_use: Some(judged.in_use),
        first_uses: Vec::new(),
        files: with_verdicts.collect(),
    })
}

fn file_to_api(file: &ListedFile, judged: ExplainedVerdict) -> MirroredFile {
    let refused = judged.is_refused();
    let (_, rule, until) = verdict_to_api(judged.verdict);
    MirroredFile {
        name: file.name.clone(),
        received_checksum: file.changed.as_ref().map(|it| it.integrity.to_string()),
        refused,
        rule,
        until,
        refused_by: judged.refused_by,
    }
}

/// Returns a version that a person has typed in the spelling of the records, or unchanged if it is unknown. Needs the store only for a version
/// that is not in use.
pub(super) async fn spelling(
    app: &App,
    mirror: &PublicMirror,
    id: &PublicId,
    typed: &str,
) -> Result<String, ApiError> {
    if matches!(id.format(), Format::Npm | Format::Maven) {
        return Ok(typed.to_owned());
    }
    let verdicts = PublicVerdicts::read(&app.cluster, &app.mirrors.osv, id)?;
    // Another platform of a gem can be in use.
    let is_certain = |used: &&str| !id.format().facts().has_platforms || *used == typed;
    if let Some(used) = verdicts.known_version(None, typed).filter(is_certain) {
        return Ok(used.to_owned());
    }
    let versions = mirror.documents.stored_versions(id).await?;
    Ok(verdicts.known_version(versions.as_deref(), typed).unwrap_or(typed).to_owned())
}

fn not_recorded() -> ApiError {
    ApiError::missing(
        "this registry has not mirrored such a package or version; check the spelling, or first ask for it with a client, such as `npm view`, `pip index versions` or `docker pull`",
    )
}
