//! Public Go modules: their lists, their files, and the descriptions of their versions.

use std::sync::Arc;

use axum::response::Response;
use bytes::Bytes;
use cratekeeper_base::{SizedCache, memory};
use cratekeeper_domain::{Checksum, Format, PublicId};
use cratekeeper_formats::go::path::Part;
use cratekeeper_formats::go::public::{is_query, is_version, preferred};
use cratekeeper_formats::public::Availability;
use cratekeeper_mirror::public::PublicMirror;
use cratekeeper_mirror::public::documents::{Need, Reload};
use cratekeeper_mirror::public::go_queries::LATEST;
use cratekeeper_mirror::public::go_retractions::omit_retracted;
use cratekeeper_mirror::public::verdicts::PublicVerdicts;
use cratekeeper_mirror::public::work::UNPACKING;
use cratekeeper_mirror::{FailureKind, MirrorFailure};

use super::allowed::{Purpose, allow};
use super::{Subject, file, list};
use crate::error::ApiError;
use crate::files::documents::{self, Document};
use crate::files::request::PackageRequest;
use crate::request::lookup::public_packages::{find_public, find_public_for};
use crate::response::caching::shared_access;

/// Descriptions in memory, by module and version. They do not change.
pub(crate) struct Infos(SizedCache<(PublicId, String), Bytes>);

impl Default for Infos {
    fn default() -> Infos {
        Infos(SizedCache::new(memory::GO_INFOS))
    }
}

/// Returns `None` if the module is ours, if there is no upstream, or if no module can have this part.
pub(crate) async fn read(
    request: &PackageRequest,
    module: &str,
    part: &Part,
) -> Result<Option<Response>, ApiError> {
    let Some(mirror) = request.app.mirrors.public(Format::Go) else {
        return Ok(None);
    };
    let download = async |name: String| Box::pin(file(request, Format::Go, module, &name)).await;
    let answer = match part {
        Part::List => Box::pin(versions(request, module)).await,
        Part::Mod(version) if is_version(module, version) => {
            download(format!("{version}.mod")).await
        }
        Part::Zip(version) if is_version(module, version) => {
            download(format!("{version}.zip")).await
        }
        Part::Info(wanted) if is_query(wanted) => Box::pin(describe(request, module, wanted)).await,
        Part::Latest => Box::pin(describe(request, module, LATEST)).await,
        Part::Mod(_) | Part::Zip(_) | Part::Info(_) => Ok(None),
    };
    match answer {
        Err(error) if error.is_missing() => Err(missing(mirror, module, part).into()),
        other => other,
    }
}

/// The text depends only on the request, so it is the same for a module that is hidden from the client.
fn missing(mirror: &PublicMirror, module: &str, part: &Part) -> MirrorFailure {
    let what = match part {
        Part::List | Part::Latest => module.to_owned(),
        Part::Info(version) | Part::Mod(version) | Part::Zip(version) => {
            format!("{module}@{version}")
        }
    };
    if mirror.upstream.is_offline() {
        MirrorFailure::offline_public(FailureKind::Missing, &what, &mirror.name)
    } else {
        MirrorFailure::missing(&what, &mirror.name)
    }
}

async fn versions(request: &PackageRequest, module: &str) -> Result<Option<Response>, ApiError> {
    let found = find_public(&request.app, &request.reader()?, Format::Go, module).await?;
    if let Some((mirror, id)) = found {
        match mirror.date_highest_go_versions(&id).await {
            Ok(()) => mirror.note_go_retractions(&id, verdicts(request, &id)?).await,
            Err(failure) if failure.kind == FailureKind::Missing => {}
            Err(failure) => return Err(failure.into()),
        }
    }
    list(request, Format::Go, module, Subject::Inventory).await
}

fn verdicts(request: &PackageRequest, id: &PublicId) -> Result<PublicVerdicts, MirrorFailure> {
    PublicVerdicts::read(&request.app.cluster, &request.app.mirrors.osv, id)
}

/// Answers with the description of a version. That is no use of it.
async fn describe(
    request: &PackageRequest,
    module: &str,
    wanted: &str,
) -> Result<Option<Response>, ApiError> {
    let file =
        if is_version(module, wanted) { format!("{wanted}.mod") } else { format!("{wanted}.info") };
    let (app, need) = (&request.app, Need::File(&file));
    let find = async || find_public_for(app, &request.reader()?, Format::Go, module, need).await;
    let Some((mirror, id)) = find().await? else {
        return Ok(None);
    };
    let found = match wanted {
        LATEST => latest(request, mirror, &id).await,
        _ => resolved(request, mirror, &id, wanted).await,
    };
    // This node may have learned in the meantime that the name is ours.
    if found.is_err() && find().await?.is_none() {
        return Ok(None);
    }
    let bytes = found.map_err(|failure| request.requester().note_refusal(failure.into()))?;
    let etag = format!("\"{}\"", Checksum::of(&bytes));
    let (access, document) = (shared_access(&request.app), Document { bytes, etag });
    let response = documents::answer(request, access, "application/json", document);
    Ok(Some(response))
}

/// If the upstream names no latest version, or a rule refuses it, this is the best one that the mirror knows and the rules allow.
async fn latest(
    request: &PackageRequest,
    mirror: &Arc<PublicMirror>,
    id: &PublicId,
) -> Result<Bytes, MirrorFailure> {
    let failure = match resolved(request, mirror, id, LATEST).await {
        Err(it) if matches!(it.kind, FailureKind::Denied | FailureKind::Missing) => it,
        found => return found,
    };
    mirror.note_go_retractions(id, verdicts(request, id)?).await;
    let Some(document) = mirror.documents.stored(id, Reload::IfNeeded).await? else {
        return Err(failure);
    };

    let (verdicts, package) = (verdicts(request, id)?, id.clone());
    let now_ms = request.app.cluster.time_ms();
    let choosing = UNPACKING.run(move || {
        let versions = &document.versions;
        let (mut standings, _) = verdicts.standings(versions, now_ms);
        omit_retracted(&mut standings, &package, &document, &verdicts, now_ms);
        let names = versions.versions.iter().map(|it| it.version.as_str());
        let free = preferred(names.filter(|it| *standings.of(it) == Availability::Free));
        free.first().map(|it| (*it).to_owned())
    });
    match choosing.await.ok().flatten() {
        Some(version) => resolved(request, mirror, id, &version).await,
        None => Err(failure),
    }
}

/// A description gets the verdict of its `go.mod`.
async fn resolved(
    request: &PackageRequest,
    mirror: &Arc<PublicMirror>,
    id: &PublicId,
    wanted: &str,
) -> Result<Bytes, MirrorFailure> {
    let version = if is_version(id.name(), wanted) {
        wanted.to_owned()
    } else {
        Box::pin(mirror.go_version(id, wanted)).await?
    };
    let go_mod = format!("{version}.mod");
    Box::pin(allow(&request.app, mirror, id, &go_mod, Purpose::Look)).await?;
    let (infos, key) = (&request.shared.go_infos.0, (id.clone(), version));
    if let Some(info) = infos.get(&key) {
        return Ok(info);
    }
    let inventory = mirror.documents.inventory(id, Need::File(&go_mod)).await?;
    let described = inventory.get(&key.1).filter(|it| !it.text.is_empty());
    let known = described.ok_or_else(|| MirrorFailure::missing(&go_mod, &mirror.name))?;
    let info = Bytes::from(known.text.clone());
    infos.insert(key, info.clone(), 2 * info.len());
    Ok(info)
}
