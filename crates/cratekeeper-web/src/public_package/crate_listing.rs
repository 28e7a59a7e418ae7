//! Reads a mirrored crate for its pages, as far as it is recorded and stored. Sends no request to the upstream.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use cratekeeper_api::exception_command::exception_command;
use cratekeeper_domain::{
    AdvisoryKind, CRATES_IO, CrateName, CrateVerdicts, Login, PRIVATE_NAMES, Policy, PolicyVerdict,
    UpstreamCrateId, Version, VersionVerdict, Visibility,
};
use cratekeeper_http::api::upstreams::mirrored_crate;
use cratekeeper_http::error::ApiError;
use cratekeeper_http::mirror::lookup::shows_as_withheld;
use cratekeeper_mirror::{Mirror, MirroredTarball};
use cratekeeper_pages::{MirroredAnswer, MirroredId, MirroredRow, Obstacle, VersionUrl};
use cratekeeper_services::app::App;

use super::listing::{self, Listing};
use crate::contents_cache::{Contents, Tarball};
use crate::visit::Visit;

/// Number of versions whose tarball is looked for. In most cases, the first one is stored.
const LOOKED_FOR_MAX: usize = 3;

pub(super) async fn listing(
    visit: &Visit,
    upstream: &str,
    name: &str,
    asked: Option<String>,
) -> Result<Listing, ApiError> {
    let krate = requested(visit, upstream, name)?;
    let now_ms = visit.app.cluster.time_ms();
    let mirror = visit.app.mirrors.get(krate.upstream().as_str());
    let reading =
        visit.read(move |app, visibility| read(app, visibility, krate, asked.as_deref(), now_ms));
    let mut listing = reading.await?;
    listing.answer.obstacle = obstacle(&visit.app, mirror, &listing).await?;
    Ok(listing)
}

/// Checks what a download checks in addition to the rules.
async fn obstacle(
    app: &App,
    mirror: Option<&Arc<Mirror>>,
    listing: &Listing,
) -> Result<Option<Obstacle>, ApiError> {
    let Some(mirror) = mirror else {
        return Ok(Some(Obstacle::NoMirror));
    };
    if app.mirrors.osv.rustsec.is_awaited() {
        return Ok(Some(Obstacle::UnreadAdvisories));
    }
    let mut all = listing.rows.iter().zip(&listing.tarballs);
    let shown = all.find(|(row, _)| listing.is_about(row));
    let Some((_, (_, checksum))) = shown.filter(|_| mirror.is_offline()) else {
        return Ok(None);
    };
    let is_missing = matches!(app.store.contains(checksum).await, Ok(false));
    Ok(is_missing.then_some(Obstacle::Offline))
}

/// Returns the crate that an address names. A visitor who can only read some packages sees no mirrored crates.
pub(super) fn requested(
    visit: &Visit,
    upstream: &str,
    name: &str,
) -> Result<UpstreamCrateId, ApiError> {
    let krate = mirrored_crate(upstream, name)?;
    if visit.visibility().shows_all_crates() {
        Ok(krate)
    } else {
        Err(not_used_yet(&visit.app, &krate))
    }
}

/// Returns the mirror of a crate if builds take its crates for those of crates.io.
pub(super) fn mirror_of_crates_io<'a>(app: &'a App, id: &MirroredId) -> Option<&'a Arc<Mirror>> {
    let MirroredId::Crate(krate) = id else {
        return None;
    };
    let mirror = app.mirrors.get(krate.upstream().as_str());
    mirror.filter(|it| it.lock_source().ends_with(CRATES_IO))
}

/// Returns a usable version that the mirror has stored, if possible that of the page. A private tarball does not count, even if the index of the
/// upstream names its checksum.
pub(super) async fn stored_package(
    visit: &Visit,
    listing: &Listing,
) -> Option<(Version, Arc<Contents>)> {
    let app = &visit.app;
    let mirror = mirror_of_crates_io(app, &listing.id)?;
    let krate = mirror.krate(&listing.name.to_ascii_lowercase())?;
    let name = CrateName::parse(&listing.name).ok()?;
    let all = listing.rows.iter().zip(&listing.tarballs);
    let mut usable: Vec<_> = all.filter(|(row, _)| row.is_usable()).collect();
    usable.sort_by_key(|(row, _)| (!row.in_use, !listing.is_about(row)));
    usable.truncate(LOOKED_FOR_MAX);
    for (_, (version, checksum)) in usable {
        let tarball = MirroredTarball {
            krate: krate.clone(),
            name: listing.name.clone(),
            version: version.clone(),
            checksum: *checksum,
        };
        // If the store does not answer, the page has no readme.
        let is_cached = app.cached_store.cached_bytes((*checksum).into()).is_some();
        if (is_cached || matches!(app.store.contains(checksum).await, Ok(true)))
            && let Ok(true) = mirror.fetches.is_verified(&tarball).await
        {
            let tarball =
                Tarball { url: VersionUrl::on_docs_rs(&name, version), name, checksum: *checksum };
            return Some((version.clone(), visit.pages.inspector.contents(app, tarball).await));
        }
    }
    None
}

pub(super) fn not_used_yet(app: &App, krate: &UpstreamCrateId) -> ApiError {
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

fn read(
    app: &App,
    visibility: &Visibility,
    krate: UpstreamCrateId,
    asked: Option<&str>,
    now_ms: u64,
) -> Result<Listing, ApiError> {
    let recorded = app.cluster.read().upstream_crate(&krate)?;
    let recorded = recorded.ok_or_else(|| not_used_yet(app, &krate))?;
    let policy = app.cluster.read().policy()?;
    let verdicts = CrateVerdicts::new(&krate, &recorded, &policy, now_ms);
    let default = verdicts.newest_usable().map(|it| number(it).to_string());
    let mut versions = verdicts.versions.clone();
    versions.sort_by(|one, other| number(other).cmp(number(one)));
    let is_private = verdicts.is_private || shows_as_withheld(app, visibility, &krate)?;
    if is_private {
        for version in &mut versions {
            let (rule, until_ms) = (PRIVATE_NAMES.to_owned(), None);
            version.verdict = PolicyVerdict::Denied { rule, until_ms };
        }
    }
    let mut all = versions.iter();
    let shown = match asked.map(Version::parse) {
        Some(Ok(asked)) => all.find(|it| *number(it) == asked),
        Some(Err(_)) => None,
        None => all.max_by_key(|it| (!it.recorded.line.yanked, number(it).rank())),
    };
    let answer = shown.map(|it| answer(&krate, &policy, it, is_private, now_ms));
    let uses = app.cluster.read().uses(&krate)?;
    let mut users: BTreeMap<&Version, BTreeSet<&Login>> = BTreeMap::new();
    for first in &uses {
        users.entry(&first.version).or_default().extend(&first.login);
    }
    let about = policy.about(&krate);
    let row = |version: &VersionVerdict<'_>| MirroredRow {
        version: number(version).to_string(),
        published_ms: version.recorded.published_ms,
        license: version.recorded.license.clone(),
        verdict: version.verdict.clone(),
        is_malware: about.is_malicious(number(version)),
        is_vulnerable: about
            .affecting(number(version))
            .any(|it| it.has_kind(AdvisoryKind::Vulnerable)),
        // cargo does not see a yank that could drive it to a young version.
        is_yanked: version.recorded.line.yanked && !verdicts.is_lure(version.recorded),
        in_use: users.contains_key(number(version)),
        accounts: users.get(number(version)).map_or(0, BTreeSet::len),
        previous: None,
    };
    let lines = versions.iter().map(|it| &it.recorded.line);
    Ok(Listing {
        tags: Vec::new(),
        name: recorded.name().unwrap_or_default().to_owned(),
        rows: versions.iter().map(row).collect(),
        shown: shown.map(row),
        answer: answer.unwrap_or_default(),
        default,
        tarballs: lines.map(|it| (it.version.clone(), it.checksum)).collect(),
        id: MirroredId::Crate(krate),
        uses,
        advisories: Vec::new(),
        files: Vec::new(),
    })
}

fn number<'a>(version: &VersionVerdict<'a>) -> &'a Version {
    &version.recorded.line.version
}

fn answer(
    krate: &UpstreamCrateId,
    policy: &Policy,
    shown: &VersionVerdict<'_>,
    is_private: bool,
    now_ms: u64,
) -> MirroredAnswer {
    let (about, version) = (policy.about(krate), number(shown));
    let refused_by = about.refused_by(&shown.recorded.facts(), now_ms);
    // No one should allow malware by copying a command.
    let can_be_allowed = !is_private && !refused_by.is_empty() && !about.is_malicious(version);
    let rules = refused_by.iter().map(String::as_str);
    let command = exception_command(&format!("{krate}@{version}"), rules);
    let mut problems = Vec::from_iter(about.affecting(version).cloned());
    problems.sort_by_key(|it| AdvisoryKind::ALL.iter().position(|kind| *kind == it.kind));
    MirroredAnswer {
        is_private,
        problems,
        needs_license: shown.needs_license && !is_private,
        allow_command: can_be_allowed.then_some(command),
        ..listing::answer(policy, &shown.verdict, refused_by)
    }
}
