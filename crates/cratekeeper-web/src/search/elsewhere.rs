//! What this registry knows about a searched name in its upstreams. A search sends no name to them, because it could be a private one.

use std::time::Duration;

use cratekeeper_domain::{AdvisoryKind, CrateName, Format, PublicId, UpstreamName, Visibility};
use cratekeeper_http::api::upstreams::mirrored_crate;
use cratekeeper_http::error::ApiError;
use cratekeeper_http::request::lookup::crates::visible;
use cratekeeper_http::request::lookup::public_packages::seems_public;
use cratekeeper_mirror::public::PublicMirror;
use cratekeeper_mirror::public::owner::is_public;
use cratekeeper_pages::{
    CachedRow, ListedPackage, PackageList, PackageOrigin, UpstreamMatches, Usability,
    mirrors_address,
};
use cratekeeper_services::app::App;

use super::listed::{is_reserved, list_mirrored, usability};
use crate::mirrors::{stored_versions, used_last_in};
use crate::visit::Visit;

/// Number of public packages of each format that a search looks at.
const PUBLIC_MAX: usize = 4;
/// Number of cached packages that a search adds.
const CACHED_MAX: usize = 8;
/// If the stored list of versions takes longer to read, the result has no version.
const VERSIONS_TIMEOUT: Duration = Duration::from_millis(250);

/// `is_found` means that a package or a person of this registry has the name, so the visitor needs no advice on where else to look.
pub(super) async fn find(
    visit: &Visit,
    name: &str,
    format: Option<Format>,
    is_found: bool,
) -> Result<UpstreamMatches, ApiError> {
    let wants = |wanted| format.is_none_or(|format| format == wanted);
    let named = visit.app.mirrors.all_public().filter_map(|it| named_in(&visit.app, it, name));
    let ids: Vec<PublicId> = named.filter(|id| wants(id.format())).collect();
    let mut found = UpstreamMatches::default();
    if !ids.is_empty() {
        let now_ms = visit.now_ms();
        found = visit.read(move |app, visibility| public(app, visibility, ids, now_ms)).await?;
    }
    for exact in &mut found.exact {
        exact.version = latest(visit, exact).await;
    }
    if is_found || !found.exact.is_empty() {
        found.maybe_public.clear();
        found.malware.clear();
    } else if wants(Format::Crate) {
        let upstream = mirror_for(visit, name)?;
        if upstream.is_some() && is_reported(&visit.app, name)? {
            found.malware_in = upstream;
        } else {
            found.original_index = upstream
                .as_ref()
                .and_then(|it| visit.app.mirrors.get(it.as_str())?.original_index());
            found.maybe_in = upstream;
        }
    }
    Ok(found)
}

/// Adds the public packages in use whose names contain the text, unless the page already has them.
pub(super) async fn add_cached(
    visit: &Visit,
    text: &str,
    format: Option<Format>,
    results: &PackageList,
    found: &mut UpstreamMatches,
) -> Result<(), ApiError> {
    // The search itself finds mirrored crates by their names.
    let is_wanted = |it: &Format| {
        format.is_none_or(|wanted| wanted == *it) && (text.is_empty() || *it != Format::Crate)
    };
    let formats = Vec::from_iter(Format::ALL.into_iter().filter(is_wanted));
    // The other results are useful without them.
    let Ok(cached) = used_last_in(visit, &formats, text, CACHED_MAX, false).await else {
        return Ok(());
    };
    if cached.rows.is_empty() {
        return Ok(());
    }
    if cached.has_more {
        found.all_used = Some(cached.address(&mirrors_address(None), false));
    }

    let now_ms = visit.now_ms();
    let reading = visit.read(move |app, visibility| {
        let mut packages = Vec::new();
        for row in &cached.rows {
            packages.extend(list_cached(app, visibility, row, now_ms)?);
        }
        Ok(packages)
    });
    for package in reading.await? {
        let mut shown = results.packages.iter().chain(&found.exact).chain(&found.used);
        if shown.all(|other| other.id != package.id) {
            found.used.push(package);
        }
    }
    Ok(())
}

/// Returns what the policy says about a cached package. `None` if the visitor cannot get it.
pub(crate) fn list_cached(
    app: &App,
    visibility: &Visibility,
    row: &CachedRow,
    now_ms: u64,
) -> Result<Option<ListedPackage>, ApiError> {
    let mirror = app.mirrors.public_named(&row.upstream);
    match mirror.and_then(|it| it.id(&row.name)) {
        Some(id) => list(app, visibility, &id, now_ms),
        None => list_mirrored(app, mirrored_crate(&row.upstream, &row.name)?),
    }
}

/// Returns the ID under which an upstream would serve a searched name.
fn named_in(app: &App, mirror: &PublicMirror, name: &str) -> Option<PublicId> {
    let format = mirror.upstream.format();
    if format == Format::Image {
        let prefix = format!("{}/", mirror.name);
        return mirror.typed_id(name.strip_prefix(&prefix).unwrap_or(name));
    }
    let (serving, id) = app.mirrors.public_id(format, name)?;
    (serving.name == mirror.name).then_some(id)
}

/// Returns whether an advisory reports malware in any version of the public crate with this name.
fn is_reported(app: &App, name: &str) -> Result<bool, ApiError> {
    let (name, policy) = (CrateName::parse(name)?.canonical(), app.cluster.read().policy()?);
    Ok(policy.advisories.about(name.as_str()).iter().any(|it| it.kind == AdvisoryKind::Malicious))
}

/// Returns the public packages with these names, and others whose names begin with them.
fn public(
    app: &App,
    visibility: &Visibility,
    ids: Vec<PublicId>,
    now_ms: u64,
) -> Result<UpstreamMatches, ApiError> {
    let mut found = UpstreamMatches::default();
    for id in ids {
        let known = app.cluster.read().public_packages_beginning(&id, PUBLIC_MAX)?;
        for other in known.iter().filter(|other| **other != id) {
            found.used.extend(list(app, visibility, other, now_ms)?);
        }
        match list(app, visibility, &id, now_ms)? {
            Some(it) if known.contains(&id) => found.exact.push(it),
            Some(it) if it.usability >= Usability::SomeMalware => found.malware.push(it),
            // The page of an image knows only what clients have pulled.
            Some(_) if id.format() != Format::Image => found.maybe_public.push(id),
            Some(_) | None => {}
        }
    }
    Ok(found)
}

/// Returns `None` if the visitor cannot get a public package with this name. Hidden packages make no difference, or this would reveal them.
fn list(
    app: &App,
    visibility: &Visibility,
    id: &PublicId,
    now_ms: u64,
) -> Result<Option<ListedPackage>, ApiError> {
    let (cluster, package) = (&app.cluster, id.package());
    // Strangers publish malware under the private names of others.
    let is_offered = visibility.shows_public(package)
        && (is_public(cluster, package)? || seems_public(app, visibility, package)?);
    if !is_offered {
        return Ok(None);
    }
    Ok(Some(ListedPackage {
        usability: usability(app.listings.public_verdicts(
            cluster,
            &app.mirrors.osv,
            id,
            now_ms,
        )?),
        ..ListedPackage::new(PackageOrigin::Public(id.clone()))
    }))
}

/// Returns the version that new builds get, according to the stored list. Without it, the result only leads to the page of the package.
async fn latest(visit: &Visit, package: &ListedPackage) -> Option<String> {
    let id = match &package.id {
        PackageOrigin::Public(id) if id.format() != Format::Image => id.clone(),
        _ => return None,
    };
    let now_ms = visit.now_ms();
    let versions =
        tokio::time::timeout(VERSIONS_TIMEOUT, stored_versions(&visit.app, &id)).await.ok()??;
    let choosing = visit.read(move |app, _| {
        let (cluster, osv) = (&app.cluster, &app.mirrors.osv);
        Ok(app.listings.public_latest(cluster, osv, &id, &versions, now_ms)?)
    });
    choosing.await.ok()?
}

/// Returns the mirror that may have a crate with this name, although no build has used it yet.
fn mirror_for(visit: &Visit, name: &str) -> Result<Option<UpstreamName>, ApiError> {
    let app = &visit.app;
    let visibility = visit.visibility();
    let Ok(own) = CrateName::parse(name) else {
        return Ok(None);
    };
    // A search does not find an own crate whose versions are all yanked.
    if !visibility.shows_all_crates()
        || is_reserved(app, &own.canonical())?
        || visible(app, &visibility, &own)?.is_some()
    {
        return Ok(None);
    }
    let policy = app.cluster.read().policy()?;
    let mut mirrors = app.mirrors.all().filter(|mirror| !mirror.is_offline());
    let mirror = mirrors.find(|mirror| {
        let krate = mirror.krate(&name.to_ascii_lowercase());
        krate.is_some_and(|krate| !policy.keeps_private(&krate, false, visit.now_ms()))
    });
    Ok(mirror.map(|mirror| mirror.name.clone()))
}
