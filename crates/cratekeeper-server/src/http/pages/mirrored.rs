//! `/upstream/{upstream}/{name}`: a mirrored crate, as far as it is recorded and stored. Sends no request to the upstream.

mod dependents;
pub(super) mod diff;

use std::sync::Arc;

use axum::extract::{Extension, Path};
use axum::response::Response;
use cratekeeper_cluster::FirstUse;
use cratekeeper_domain::{
    CRATES_IO, Checksum, CrateName, CrateVerdicts, UpstreamCrateId, Verdict, Version,
    VersionVerdict,
};
use cratekeeper_pages::{
    MirroredCratePage, MirroredPackage, MirroredRow, MirroredTab, Neighbors, VersionUrl,
};
use http::Uri;

use super::contents::{Contents, Inspector, Tarball};
use super::diff::previous;
use super::list_parts::part_of;
use super::public_package;
use super::search::suggest_similar;
use super::visit::Visit;
use crate::app::App;
use crate::http::api::upstreams::{mirrored_crate, sees_logins};
use crate::http::error::ApiError;
use crate::http::request::look_through::look_through;
use crate::http::request::query::parameter;
use crate::mirror::{Mirror, MirroredTarball};

/// Number of versions whose tarball is looked for. In most cases, the newest one is stored.
const LOOKED_FOR_MAX: usize = 3;

/// What is recorded about a crate.
struct Recorded {
    name: String,
    is_private: bool,
    newest: Option<Version>,
    published_at_ms: Option<u64>,
    previous: Option<Version>,
    held_back: Option<MirroredRow>,
    versions: usize,
    /// Versions that new builds can use, newest first. Those that builds have used come before the others.
    usable: Vec<Usable>,
    rows: Vec<MirroredRow>,
    neighbors: Neighbors,
}

#[derive(Clone)]
struct Usable {
    version: Version,
    checksum: Checksum,
    license: Option<String>,
}

pub(crate) async fn krate(
    visit: Visit,
    Extension(inspector): Extension<Arc<Inspector>>,
    Path((upstream, name)): Path<(String, String)>,
    uri: Uri,
) -> Response {
    if visit.app.mirrors.public_named(&upstream).is_some() {
        return public_package::show(&visit, &upstream, &name, uri).await;
    }
    let page = page(&visit, &inspector, &upstream, &name, uri).await;
    if page.as_ref().is_err_and(ApiError::is_missing) {
        suggest_similar(&visit, &name).await;
    }
    visit.answer(page)
}

async fn page(
    visit: &Visit,
    inspector: &Arc<Inspector>,
    upstream: &str,
    name: &str,
    uri: Uri,
) -> Result<String, ApiError> {
    let krate = requested(visit, upstream, name)?;
    let lists_dependents = parameter(uri.query(), "tab").as_deref() == Some("dependents");
    let lists_versions = parameter(uri.query(), "page").is_some() && !lists_dependents;
    let (app, id, now_ms) = (Arc::clone(&visit.app), krate.clone(), visit.now_ms());
    let recorded = look_through(move || read(&app, &id, &uri, now_ms)).await?;
    let mirror = visit.app.mirrors.get(upstream);
    let is_on_crates_io = mirror.is_some_and(|it| it.lock_source().ends_with(CRATES_IO));
    let mut stored = None;
    if let Some(mirror) = mirror.filter(|_| is_on_crates_io)
        && !lists_versions
        && !lists_dependents
        && !recorded.is_private
    {
        stored = stored_package(&visit.app, inspector, mirror, &krate, &recorded).await;
    }
    let tab = if lists_dependents {
        let versions: Vec<Version> = recorded.usable.into_iter().map(|it| it.version).collect();
        dependents::list(visit, &krate, recorded.newest.as_ref(), versions).await?
    } else if lists_versions {
        MirroredTab::Versions {
            rows: recorded.rows,
            neighbors: recorded.neighbors,
            shows_logins: visit.signed_in().is_some_and(sees_logins),
        }
    } else {
        let package = stored.as_ref();
        MirroredTab::Overview(package.map(|(usable, contents)| MirroredPackage {
            version: usable.version.clone(),
            readme: &contents.readme,
            repository: contents.about.repository.as_deref(),
            documentation: contents.about.documentation.as_deref(),
            description: contents.description.as_deref(),
            license: usable.license.as_deref(),
        }))
    };
    let page = MirroredCratePage {
        krate,
        name: recorded.name,
        is_private: recorded.is_private,
        is_on_crates_io,
        newest: recorded.newest,
        published_at_ms: recorded.published_at_ms,
        previous: recorded.previous,
        held_back: recorded.held_back,
        versions: recorded.versions,
        tab,
    };
    Ok(page.render(&visit.frame()))
}

/// Returns the crate that an address names. A visitor who can only read some packages sees no mirrored crates.
fn requested(visit: &Visit, upstream: &str, name: &str) -> Result<UpstreamCrateId, ApiError> {
    let krate = mirrored_crate(upstream, name)?;
    if visit.app.visibility(visit.signed_in()).shows_all_crates() {
        Ok(krate)
    } else {
        Err(not_used_yet(&visit.app, &krate))
    }
}

/// Returns the newest package that the mirror has stored. A private tarball does not count, even if the index of the upstream names its checksum.
async fn stored_package(
    app: &Arc<App>,
    inspector: &Arc<Inspector>,
    mirror: &Mirror,
    krate: &UpstreamCrateId,
    recorded: &Recorded,
) -> Option<(Usable, Arc<Contents>)> {
    let name = CrateName::parse(&recorded.name).ok()?;
    for usable in recorded.usable.iter().take(LOOKED_FOR_MAX) {
        // If the store does not answer, the page has no readme.
        let tarball = MirroredTarball {
            krate: krate.clone(),
            name: recorded.name.clone(),
            version: usable.version.clone(),
            checksum: usable.checksum,
        };
        if let Ok(true) = app.store.contains(&usable.checksum).await
            && let Ok(true) = mirror.fetches.is_verified(&tarball).await
        {
            let tarball = Tarball {
                url: VersionUrl::on_docs_rs(&name, &usable.version),
                name,
                checksum: usable.checksum,
            };
            return Some((usable.clone(), inspector.contents(app, tarball).await));
        }
    }
    None
}

fn not_used_yet(app: &App, krate: &UpstreamCrateId) -> ApiError {
    let upstream = krate.upstream();
    if app.mirrors.get(upstream.as_str()).is_none() {
        return ApiError::missing(format!("this registry has no mirror `{upstream}`"));
    }
    ApiError::missing(format!(
        "no build has used a crate `{}` of {} through this registry yet. It appears here when one does",
        krate.lower_name(),
        upstream,
    ))
}

fn read(app: &App, krate: &UpstreamCrateId, uri: &Uri, now_ms: u64) -> Result<Recorded, ApiError> {
    let recorded = app.cluster.upstream_crate(krate)?;
    let recorded = recorded.ok_or_else(|| not_used_yet(app, krate))?;
    let policy = app.cluster.policy()?;
    let verdicts = CrateVerdicts::new(krate, &recorded, &policy, now_ms);
    let uses = app.cluster.uses(krate)?;
    let newest = verdicts.newest_usable();
    let published_at_ms = newest.and_then(|newest| newest.recorded.published_ms);
    let newest = newest.map(|newest| newest.recorded.line.version.clone());
    let mut versions = verdicts.versions;
    versions.sort_by(|one, other| other.recorded.line.version.cmp(&one.recorded.line.version));
    let highest = versions
        .iter()
        .max_by_key(|it| it.recorded.line.version.rank());
    let held_back = highest.filter(|it| Some(&it.recorded.line.version) != newest.as_ref());
    let offered = versions
        .iter()
        .filter(|it| !matches!(it.verdict, Verdict::Denied { .. }));
    let offered = offered.map(|it| (&it.recorded.line.version, it.recorded.line.yanked));
    let before = |version: &Version| previous(offered.clone(), version);
    let held_back = held_back.map(|version| row(version, &uses, None));
    let is_used = |version: &Version| uses.iter().any(|first| first.version == *version);
    let mut usable: Vec<Usable> = versions
        .iter()
        .filter(|it| it.is_usable())
        .map(Usable::new)
        .collect();
    usable.sort_by_key(|usable| !is_used(&usable.version));
    let of_newest = newest.as_ref().and_then(|newest| {
        let used = offered.clone().filter(|(version, _)| is_used(version));
        previous(used, newest).or_else(|| before(newest))
    });
    let count = versions.len();
    let all = versions.iter().collect();
    let (shown, neighbors) = part_of(all, uri);
    let rows = shown.into_iter().map(|version: &VersionVerdict<'_>| {
        let is_denied = matches!(version.verdict, Verdict::Denied { .. });
        let before = before(&version.recorded.line.version);
        row(version, &uses, before.filter(|_| !is_denied))
    });
    Ok(Recorded {
        name: recorded.name().unwrap_or_default().to_owned(),
        is_private: verdicts.is_private,
        previous: of_newest,
        newest,
        published_at_ms,
        held_back,
        versions: count,
        usable,
        rows: rows.collect(),
        neighbors,
    })
}

impl Usable {
    fn new(version: &VersionVerdict<'_>) -> Usable {
        Usable {
            version: version.recorded.line.version.clone(),
            checksum: version.recorded.line.checksum,
            license: version.recorded.license.clone().filter(|it| !it.is_empty()),
        }
    }
}

fn row(version: &VersionVerdict<'_>, uses: &[FirstUse], previous: Option<Version>) -> MirroredRow {
    let recorded = version.recorded;
    let line = &recorded.line;
    let users = uses.iter().filter(|first| first.version == line.version);
    let mut logins: Vec<_> = users
        .clone()
        .filter_map(|first| first.login.clone())
        .collect();
    // An account can have used two tarballs of the same version.
    logins.dedup();
    MirroredRow {
        version: line.version.clone(),
        published_at_ms: recorded.published_ms,
        license: recorded.license.clone(),
        yanked: line.yanked,
        verdict: version.verdict.clone(),
        previous,
        logins,
        anonymous: users.clone().any(|first| first.login.is_none()),
    }
}
