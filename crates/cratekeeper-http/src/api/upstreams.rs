//! `/api/v1/upstreams`: the registries that this one mirrors, and what is recorded about their versions.

use std::sync::Arc;
use std::time::UNIX_EPOCH;

use axum::Json;
use axum::extract::{Path, State};
use cratekeeper_api::{
    self as api, AcceptedChecksum, Acknowledgment, MirroredVersion, Upstream, UpstreamList,
};
use cratekeeper_base::spawn_blocking;
use cratekeeper_cluster::FirstUse;
use cratekeeper_domain::{
    Checksum, CratePolicy, Format, PRIVATE_NAMES, PolicyVerdict, Scope, Timestamp, UpstreamCommand,
    UpstreamCrateId, UpstreamName, UpstreamVersion, Version,
};
use cratekeeper_mirror::public::PublicMirror;
use cratekeeper_mirror::{Mirror, MirrorFailure, Space, is_private};
use cratekeeper_services::app::App;
use cratekeeper_upstream::Health;

use crate::api::public_checksum;
use crate::api::public_version;
use crate::api::refused_parts::refused_parts;
use crate::error::ApiError;
use crate::mirror::lookup::{hides_own, shows_as_withheld};
use crate::request::body::IncomingBody;
use crate::request::caller::{Caller, visibility_for};
use crate::request::extractors::{Admin, KnownReader, ReaderOrEditor};
use crate::schema::MirroredVersionPath;

/// List the mirrored registries.
#[utoipa::path(
    get, path = "/api/v1/upstreams", operation_id = "list_upstreams", tag = "mirrors",
    responses(
        (status = 200, description = "The mirrored registries, by name.", body = UpstreamList),
        (status = 403, description = "The token does not allow reading, and does not have the scope `policy`."),
    ),
    security((), ("token" = [])),
)]
pub async fn list(
    State(app): State<Arc<App>>,
    ReaderOrEditor(caller): ReaderOrEditor,
) -> Json<UpstreamList> {
    let upstreams = all(&app, caller.as_ref().is_some_and(sees_logins));
    Json(UpstreamList { upstreams })
}

/// Returns the state of all upstreams, by name. `sees_details` is true for the scope `policy`.
pub fn all(app: &App, sees_details: bool) -> Vec<Upstream> {
    let of_crates = app.mirrors.all().map(|it| crates_to_api(it, app));
    let of_others = app.mirrors.all_public().map(|it| public_to_api(it, app));
    let mut upstreams: Vec<Upstream> = of_crates.chain(of_others).collect();
    upstreams.sort_by(|one, other| one.name.cmp(&other.name));
    if !sees_details {
        upstreams.iter_mut().for_each(hide_details);
    }
    upstreams
}

/// A failure can name internal hosts and files, and whatever another client has asked for.
fn hide_details(upstream: &mut Upstream) {
    upstream.replaced_files.clear();
    let of_advisories = upstream.advisories.as_mut().and_then(|it| it.failure.as_mut());
    for failure in upstream.last_failure.iter_mut().chain(of_advisories) {
        failure.subject = None;
        failure.reason = "a request got no usable answer".to_owned();
        failure.remedy =
            "Administrators, and tokens with the scope `policy`, see the reason and the remedy."
                .to_owned();
    }
}

/// Returns the time of the last usable answer.
fn last_contact_ms(health: &Health) -> Option<u64> {
    let since_epoch = health.last_contact?.duration_since(UNIX_EPOCH).ok()?;
    u64::try_from(since_epoch.as_millis()).ok()
}

fn crates_to_api(mirror: &Mirror, app: &App) -> Upstream {
    let public_url = &app.settings.public_url;
    Upstream {
        index: format!("sparse+{public_url}/upstream/{}/index/", mirror.name),
        source: mirror.lock_source(),
        full: mirror.is_full(),
        last_failure: mirror.measures.last_failure(),
        advisories: app.mirrors.osv.status(Format::Crate),
        ..state_to_api(&mirror.name, mirror.is_offline(), &mirror.health(), mirror.space())
    }
}

fn public_to_api(mirror: &PublicMirror, app: &App) -> Upstream {
    let (upstream, public_url) = (&mirror.upstream, &app.settings.public_url);
    let facts = upstream.format().facts();
    let index = if upstream.format() == Format::Image {
        // The name of an image begins with the host alone.
        let host = public_url.split('/').nth(2).unwrap_or_default();
        format!("{host}/{}/", mirror.name)
    } else if facts.mirrors_paths {
        format!("{public_url}/upstream/{}/", mirror.name)
    } else {
        format!("{public_url}{}{}", facts.root, facts.index_suffix)
    };

    Upstream {
        format: Some(facts.prefix.to_owned()),
        has_advisories: facts.is_in_osv.then(|| app.mirrors.osv.has_source()),
        free_bytes: Some(mirror.files.free_bytes()),
        full: mirror.files.is_full(),
        replaced_files: mirror.replaced_files(),
        index,
        last_failure: mirror.measures.last_failure(),
        advisories: app.mirrors.osv.status(upstream.format()),
        ..state_to_api(
            &mirror.name,
            upstream.is_offline(),
            &upstream.health(),
            mirror.files.space(),
        )
    }
}

/// Returns what upstreams of all formats have.
fn state_to_api(name: &UpstreamName, offline: bool, health: &Health, space: Space) -> Upstream {
    Upstream {
        name: name.to_string(),
        format: None,
        has_advisories: None,
        free_bytes: None,
        full: false,
        index: String::new(),
        source: String::new(),
        offline,
        last_contact: last_contact_ms(health).map(Timestamp),
        failures: health.failures,
        paused_seconds: health.pause().as_secs_f64().ceil() as u64,
        last_failure: None,
        replaced_files: Vec::new(),
        advisories: None,
        stored_bytes: Some(space.stored_bytes),
        stored_bytes_limit: Some(space.limit_bytes),
    }
}

/// Get a mirrored version.
///
/// Explains which rules decide about it, and shows who uses it. Sends no request to the mirrored registry. The name can also be that of a public
/// package, such as `@types%2Fnode`.
#[utoipa::path(
    get, path = "/api/v1/upstreams/{upstream}/crates/{name}/{version}", operation_id = "get_mirrored_version", tag = "mirrors",
    params(MirroredVersionPath),
    responses(
        (status = 200, description = "The version.", body = MirroredVersion),
        (status = 403, description = "The token does not allow reading, or the crate is private here. `detail` gives the reason."),
        (status = 404, description = "There is no such version in the records."),
    ),
    security((), ("token" = [])),
)]
pub async fn version(
    State(app): State<Arc<App>>,
    KnownReader(caller): KnownReader,
    Path(path): Path<MirroredVersionPath>,
) -> Result<Json<MirroredVersion>, ApiError> {
    if let Some(mirror) = app.mirrors.public_named(&path.upstream) {
        let explained = public_version::explain(&app, caller.as_ref(), mirror, &path);
        return Ok(Json(explained.await?));
    }
    let (krate, version) = requested(&path)?;
    let visibility = visibility_for(&app, caller.as_ref());
    if !visibility.shows_all_crates() {
        return Err(not_recorded());
    }
    let sees_logins = caller.as_ref().is_some_and(sees_logins);
    spawn_blocking(move || {
        let known_crate = app.cluster.read().upstream_crate(&krate)?;
        let recorded = known_crate.and_then(|mut recorded| recorded.versions.remove(&version));
        let Some(recorded) = recorded else {
            // A crate that the caller may not see makes no difference.
            let is_private =
                is_private(&app.cluster, &krate)? && !hides_own(&app, caller.as_ref(), &krate)?;
            return Err(if is_private {
                MirrorFailure::private(&krate, &app.settings.registry_name).into()
            } else {
                not_recorded()
            });
        };
        let policy = app.cluster.read().policy()?;
        let now_ms = app.cluster.time_ms();
        let mut answer = version_to_api(&recorded, &policy.about(&krate), now_ms);
        if policy.keeps_private(&krate, false, now_ms)
            || shows_as_withheld(&app, &visibility, &krate)?
        {
            answer.verdict = "denied".to_owned();
            answer.rule = Some(PRIVATE_NAMES.to_owned());
            answer.refused_by = vec![PRIVATE_NAMES.to_owned()];
            answer.until = None;
        }
        if sees_logins {
            let line = &recorded.line;
            answer.refused_parts = refused_parts(&app.cluster, &policy, &krate, line, now_ms)?;
        }
        let uses =
            app.cluster.read().uses(&krate)?.into_iter().filter(|first| first.version == version);
        answer.first_uses = uses.map(|first| first_use_to_api(&first, sees_logins)).collect();
        Ok(Json(answer))
    })
    .await?
}

/// Returns whether the caller may know which accounts use a mirrored crate.
pub fn sees_logins(caller: &Caller) -> bool {
    caller.require(Scope::Policy, None).is_ok()
}

fn first_use_to_api(first: &FirstUse, sees_logins: bool) -> api::FirstUse {
    let login = first.login.as_ref().filter(|_| sees_logins);
    api::FirstUse { login: login.map(ToString::to_string), time: Timestamp(first.time_ms) }
}

/// Returns the name of a verdict, its rule and its end.
pub(super) fn verdict_to_api(
    verdict: PolicyVerdict,
) -> (String, Option<String>, Option<Timestamp>) {
    let (name, rule, until_ms) = match verdict {
        PolicyVerdict::Free => ("free", None, None),
        PolicyVerdict::Hidden { rule, until_ms } => ("hidden", Some(rule), until_ms),
        PolicyVerdict::Denied { rule, until_ms } => ("denied", Some(rule), until_ms),
    };
    (name.to_owned(), rule, until_ms.map(Timestamp))
}

fn version_to_api(
    recorded: &UpstreamVersion,
    policy: &CratePolicy<'_>,
    now_ms: u64,
) -> MirroredVersion {
    let (line, facts) = (&recorded.line, recorded.facts());
    let (verdict, rule, until) = verdict_to_api(policy.verdict(&facts, now_ms));
    let received = recorded.refused.as_ref();
    let matching = policy.matching(&facts, now_ms);
    let advisories = policy.advisories(&line.version);
    MirroredVersion {
        name: line.name.clone(),
        version: line.version.to_string(),
        checksum: line.checksum.to_string(),
        received_checksum: received.map(|line| line.checksum.to_string()),
        yanked: line.yanked,
        published_at: recorded.published_ms.map(Timestamp),
        license: recorded.license.clone(),
        verdict,
        rule,
        until,
        refused_by: policy.refused_by(&facts, now_ms),
        malicious: policy.is_malicious(&line.version),
        refused_parts: Vec::new(),
        matching_rules: matching.map(|rule| rule.name.clone()).collect(),
        advisories: advisories.map(str::to_owned).collect(),
        in_use: None,
        first_uses: Vec::new(),
        files: Vec::new(),
    }
}

/// Accept a changed checksum.
///
/// From then on, clients get the tarball with this checksum. Needs the scope `admin`.
#[utoipa::path(
    put, path = "/api/v1/upstreams/{upstream}/crates/{name}/{version}/checksum", operation_id = "accept_checksum", tag = "mirrors",
    params(MirroredVersionPath),
    request_body = AcceptedChecksum,
    responses(
        (status = 200, description = "The checksum is in use. It may have been before.", body = Acknowledgment),
        (status = 400, description = "The body is not valid JSON, or the checksum is invalid."),
        (status = 403, description = "The token does not have the scope `admin`."),
        (status = 404, description = "There is no such version in the records."),
        (status = 409, description = "The mirrored registry has another checksum now."),
        (status = 502, description = "Only for public packages: the new tarball cannot be fetched, or does not have the hash that the mirrored registry lists."),
    ),
    security(("token" = [])),
)]
pub(crate) async fn accept(
    State(app): State<Arc<App>>,
    Admin(caller): Admin,
    Path(path): Path<MirroredVersionPath>,
    body: IncomingBody,
) -> Result<Json<Acknowledgment>, ApiError> {
    let reading = body.json::<AcceptedChecksum>();
    if let Some(mirror) = app.mirrors.public_named(&path.upstream) {
        let expected = reading.await?.checksum;
        Box::pin(public_checksum::accept(&app, &caller, mirror, &path, &expected)).await?;
        return Ok(Json(Acknowledgment::DONE));
    }
    let (krate, version) = requested(&path)?;
    let accepted = reading.await?;
    let command = UpstreamCommand::AcceptChecksum {
        krate,
        version,
        checksum: Checksum::parse(&accepted.checksum)?,
    };
    caller.execute(command).await?;
    Ok(Json(Acknowledgment::DONE))
}

/// Parses a path. If a part of it is invalid, there is no such version.
pub(super) fn requested(
    path: &MirroredVersionPath,
) -> Result<(UpstreamCrateId, Version), ApiError> {
    let krate = mirrored_crate(&path.upstream, &path.name)?;
    let version = Version::parse(&path.version).map_err(|_| not_recorded())?;
    Ok((krate, version))
}

/// Returns the ID of a crate. The case of its name does not matter.
pub fn mirrored_crate(upstream: &str, name: &str) -> Result<UpstreamCrateId, ApiError> {
    let upstream = UpstreamName::parse(upstream).map_err(|_| not_recorded())?;
    UpstreamCrateId::new(upstream, &name.to_ascii_lowercase()).map_err(|_| not_recorded())
}

pub(crate) fn not_recorded() -> ApiError {
    ApiError::missing("this registry has not mirrored such a crate or version; check the spelling")
}
