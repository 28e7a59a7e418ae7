//! `PUT` and `GET /api/v1/package/sbom?id=&version=`: stores and returns the list of contents of a release.

use std::collections::BTreeSet;
use std::io::Read;
use std::sync::Arc;

use axum::Json;
use axum::extract::{Extension, Request, State};
use axum::response::{IntoResponse, Response};
use cratekeeper_api::{ReplacedSbom, SbomRelease, SbomUpload};
use cratekeeper_base::compute;
use cratekeeper_domain::{
    AuditCommand, Checksum, Login, PackageId, SbomChange, SbomCommand, SbomObject, SbomOrigin,
    StoredSbom, Timestamp, Visibility,
};
use cratekeeper_formats::krate::packaged_lock::PackagedLock;
use cratekeeper_formats::sbom::{self, SBOM_BYTES_MAX, Sbom};
use cratekeeper_services::app::App;
use cratekeeper_services::audit::own::is_hidden;
use cratekeeper_services::audit::sboms::lock_files::load_lock;
use cratekeeper_services::audit::sboms::objects::load;
use cratekeeper_services::releases::platforms::ResolvedRelease;
use cratekeeper_store::spool::SpooledFile;
use cratekeeper_store::{StoreError, new_object_id};
use futures::future::BoxFuture;
use http::Uri;
use http::header::{CACHE_CONTROL, CONTENT_TYPE};
use tokio::sync::Semaphore;

use crate::api::package::{PackageParameter, ReleaseParameter};
use crate::error::ApiError;
use crate::limits::{AUDITED_PACKAGES_MAX, SBOM_READERS_MAX, SBOMS_PARSED_MAX};
use crate::request::body::IncomingBody;
use crate::request::caller::{Caller, visibility_for};
use crate::request::downloader::note_locked;
use crate::request::extractors::KnownReader;
use crate::request::lookup::as_published;
use crate::request::lookup::releases::resolve;
use crate::request::query::parameter;
use crate::request::read_blocking::read_blocking;
use crate::uploads::{Publication, UploadSpace, Uploads, receive_file, validate_file};

const CYCLONEDX: &str = "application/vnd.cyclonedx+json";

static PARSING: Semaphore = Semaphore::const_new(SBOMS_PARSED_MAX);
/// A small request, even one without a token, can unpack large lists.
pub(crate) static READING: Semaphore = Semaphore::const_new(SBOM_READERS_MAX);

#[derive(utoipa::IntoParams)]
#[into_params(parameter_in = Query)]
#[expect(dead_code, reason = "only its description is used")]
pub(crate) struct PlatformParameter {
    /// One platform of an index, such as `linux/arm64`. Default: all of them.
    platform: Option<String>,
}

/// Store the SBOM of a release.
///
/// Replaces the publisher's earlier list, but never that of the worker. Only package URLs, source packages and licenses are kept. Needs the right to
/// publish the release.
#[utoipa::path(
    put, path = "/api/v1/package/sbom", operation_id = "store_sbom", tag = "packages",
    params(PackageParameter, ReleaseParameter, PlatformParameter),
    request_body(content_type = "application/octet-stream", description = "CycloneDX as JSON or XML, or SPDX 2 as JSON. Its content type does not matter."),
    responses(
        (status = 200, description = "The release has this list.", body = SbomUpload),
        (status = 400, description = "A parameter is invalid, or the body is not an SBOM. `detail` gives the reason."),
        (status = 403, description = "The caller may not publish this release."),
        (status = 404, description = "There is no such release or platform."),
        (status = 413, description = "The SBOM has more than 32 MiB or 50,000 packages."),
    ),
    security(("token" = [])),
)]
pub(crate) async fn upload(
    State(app): State<Arc<App>>,
    Extension(uploads): Extension<Uploads>,
    caller: Caller,
    request: Request,
) -> Result<Json<SbomUpload>, ApiError> {
    let (asked, version, platform) = parameters(request.uri())?;
    let visibility = visibility_for(&app, Some(&caller));
    let mut found = resolve(&app, &visibility, &asked, &version, platform.as_deref()).await?;
    let id = as_published(&app, asked)?;
    found.retain(|it| it.is_present);
    if found.is_empty() {
        return Err(ApiError::missing("no one has pushed this platform yet"));
    }

    // Callers without the right must not cause the work of reading a large file.
    let target = ListTarget {
        package: &id,
        releases: found.iter().map(|it| it.release.clone()).collect(),
        origin: SbomOrigin::Publisher,
    };
    let nothing = SpooledFile::in_memory(Vec::new());
    caller.dry_run(target.command(&nothing, 0)).await?;

    let list = note_listed(&app, caller.clone(), receive(&app, &caller, request).await?).await?;
    let packages = list.packages();
    let doubtful = list.components().filter(|it| !it.is_file() && it.unchecked().is_some());
    let unchecked = doubtful.fold(list.nameless(), |count, _| count + 1);
    let earlier = found.iter().map(|it| app.cluster.read().sboms(&id, &it.release));
    let before = earlier.collect::<Result<Vec<_>, _>>()?;
    let checksum = store(&app, &uploads, &caller, target, list).await?;

    let changes = found.into_iter().zip(before);
    let outcomes = changes.map(|(release, lists)| outcome(release, lists.publisher, checksum));
    Ok(Json(SbomUpload { packages, unchecked, releases: outcomes.collect() }))
}

/// Get the SBOM of a release.
///
/// Joins the lists of the worker and the publisher, and those of all platforms of an index. Leaves out packages that the caller may not read.
/// Without an upload, a crate with a program has the list of its `Cargo.lock`.
#[utoipa::path(
    get, path = "/api/v1/package/sbom", operation_id = "get_sbom", tag = "packages",
    params(PackageParameter, ReleaseParameter, PlatformParameter),
    responses(
        (status = 200, description = "CycloneDX 1.6.", content_type = "application/vnd.cyclonedx+json"),
        (status = 400, description = "A parameter is missing or invalid."),
        (status = 403, description = "The token does not allow reading."),
        (status = 404, description = "There is no such release, or it or one of its platforms has no list."),
    ),
    security((), ("token" = [])),
)]
pub(crate) async fn download(
    State(app): State<Arc<App>>,
    KnownReader(caller): KnownReader,
    uri: Uri,
) -> Result<Response, ApiError> {
    let (id, version, platform) = parameters(&uri)?;
    let visibility = visibility_for(&app, caller.as_ref());
    let document = cyclonedx_of(&app, &visibility, &id, &version, platform.as_deref()).await?;
    let headers = [(CONTENT_TYPE, CYCLONEDX), (CACHE_CONTROL, "no-store")];
    Ok((headers, document).into_response())
}

/// Returns all lists of a release as one document, without the packages that the client may not read.
pub fn cyclonedx_of<'a>(
    app: &'a Arc<App>,
    visibility: &'a Visibility,
    id: &'a PackageId,
    version: &'a str,
    platform: Option<&'a str>,
) -> BoxFuture<'a, Result<Vec<u8>, ApiError>> {
    Box::pin(async move {
        let releases = resolve(app, visibility, id, version, platform).await?;
        let _turn = READING.acquire().await;

        let mut all = Sbom::default();
        let mut seen = BTreeSet::new();
        let (mut packages, mut stored_at_ms) = (0, 0);
        for release in releases {
            let lists = app.cluster.read().sboms(id, &release.release)?;
            if lists.uses_packaged_lock(id) {
                (all, stored_at_ms) = load_packaged(app, id, &release.release).await?;
                continue;
            }
            // Without this platform, the document would still look complete.
            if lists.worker.is_none() && lists.publisher.is_none() {
                let which = release.platform.map(|it| format!(" for {it}"));
                return Err(ApiError::missing(format!(
                    "`{id}@{version}` has no SBOM{}. `cratekeeper sbom upload` stores one",
                    which.unwrap_or_default()
                )));
            }
            for stored in [lists.worker, lists.publisher].into_iter().flatten() {
                stored_at_ms = stored_at_ms.max(stored.stored_at_ms);
                if seen.insert(stored.list.checksum.0) {
                    packages += stored.list.packages;
                    all.merge(load(&app.cached_store, stored.list).await?);
                }
            }
            if packages > AUDITED_PACKAGES_MAX {
                let sentence =
                    "the platforms have too many packages for one list. Name one of them";
                return Err(ApiError::invalid(sentence));
            }
        }

        let visibility = visibility.clone();
        let subject = [id.to_string(), version.to_owned(), Timestamp(stored_at_ms).to_string()];
        app.compute(move |app| {
            let mut hidden = BTreeSet::new();
            for component in all.components().chain(all.local_crates()) {
                if is_hidden(&app.cluster, &visibility, component)? {
                    hidden.insert(component.clone());
                }
            }
            all.retain(|component| !hidden.contains(component));
            Ok(all.to_cyclonedx(Some(subject.each_ref().map(String::as_str))))
        })
        .await
    })
}

/// Returns the list in the tarball of a crate, and its time.
async fn load_packaged(app: &App, id: &PackageId, version: &str) -> Result<(Sbom, u64), ApiError> {
    let loaded = load_lock(app, id, version).await.map_err(|error| {
        error.downcast().unwrap_or_else(|other| StoreError::Unavailable(other.into()))
    });
    let reason = match loaded? {
        (PackagedLock::List(list), published_at_ms) => return Ok((list, published_at_ms)),
        (PackagedLock::Library, _) => {
            "the users of a library choose the versions of its dependencies"
        }
        (PackagedLock::Missing | PackagedLock::Invalid, _) => "it contains no usable `Cargo.lock`",
    };
    Err(ApiError::missing(format!(
        "`{id}@{version}` has no SBOM, because {reason}. `cratekeeper sbom upload` stores one"
    )))
}

/// Returns the package, the version and the platform in the query.
fn parameters(uri: &Uri) -> Result<(PackageId, String, Option<String>), ApiError> {
    let version = parameter(uri.query(), "version")
        .ok_or_else(|| ApiError::invalid("the parameter `version` is missing"))?;
    let platform = parameter(uri.query(), "platform");
    Ok((PackageParameter::read(uri)?, version, platform))
}

fn outcome(found: ResolvedRelease, before: Option<StoredSbom>, checksum: Checksum) -> SbomRelease {
    let unchanged = before.as_ref().is_some_and(|it| it.list.checksum == checksum);
    SbomRelease {
        release: found.release,
        platform: found.platform,
        unchanged,
        replaced: before.filter(|_| !unchanged).map(|stored| ReplacedSbom {
            packages: stored.list.packages,
            stored_at: Timestamp(stored.stored_at_ms),
            stored_by: stored.stored_by.as_ref().map(Login::to_string),
        }),
    }
}

/// Reads the SBOM in the body of a request.
pub(crate) async fn receive(
    app: &App,
    caller: &Caller,
    request: Request,
) -> Result<Sbom, ApiError> {
    let (parts, body) = request.into_parts();
    let incoming = IncomingBody::new(&parts.headers, body, app.settings.body_idle_timeout);
    let expected = incoming.claimed_bytes.unwrap_or(SBOM_BYTES_MAX as u64);
    if expected > SBOM_BYTES_MAX as u64 {
        return Err(sbom::too_large().into());
    }
    let space = parts.extensions.get::<UploadSpace>().cloned().unwrap_or_default();
    let mib = u32::try_from(expected.div_ceil(1 << 20)).unwrap_or(u32::MAX);
    let taken = space.take(&caller.account.login, mib).await?;

    let mut received = 0;
    let file = receive_file(app, incoming, |piece| {
        received += piece.len();
        if received > SBOM_BYTES_MAX {
            return Err(sbom::too_large());
        }
        Ok(piece)
    })
    .await?;

    let turn = PARSING.acquire().await;
    let reading = validate_file(file, move |reader, _| {
        let mut bytes = Vec::new();
        // `validate_file` reports a failure of the disk, whatever this returns.
        let _read = reader.read_to_end(&mut bytes);
        // Both are in use until the list is parsed, even if the client disconnects.
        Ok((bytes, turn, taken))
    });
    let (_, content) = reading.await?;
    compute(move || {
        let (bytes, _turn, _taken) = content;
        Ok(sbom::read(&bytes)?)
    })
    .await?
}

/// Notes the use of the private versions in a list. A build with a warm cache does not download them.
pub(crate) async fn note_listed(
    app: &Arc<App>,
    caller: Caller,
    list: Sbom,
) -> Result<Sbom, ApiError> {
    let noting = read_blocking(app, move |app| {
        let visibility = visibility_for(app, Some(&caller));
        for component in list.components() {
            if let Some(id) = component.package_id() {
                note_locked(app, Some(&caller), &visibility, &id, &component.version)?;
            }
        }
        Ok(list)
    });
    noting.await
}

/// Lets the nodes maintain the advisories of all ecosystems in a list.
pub(crate) async fn name_ecosystems(
    app: &App,
    caller: &Caller,
    list: &Sbom,
) -> Result<(), ApiError> {
    let new = Vec::from_iter(&list.ecosystems() - &app.cluster.audit().ecosystems);
    if !new.is_empty() {
        caller.execute_another(AuditCommand::NameEcosystems(new)).await?;
    }
    Ok(())
}

/// Stores a list for releases of a package. Returns the checksum of its stored form.
pub(crate) async fn store(
    app: &Arc<App>,
    uploads: &Uploads,
    caller: &Caller,
    target: ListTarget<'_>,
    list: Sbom,
) -> Result<Checksum, ApiError> {
    name_ecosystems(app, caller, &list).await?;

    let packages = list.packages();
    let file = compute(move || list.into_stored().map(SpooledFile::in_memory))
        .await?
        .map_err(|error| ApiError::broken("cannot encode the SBOM", error))?;

    let checksum = file.checksum;
    let publication = Publication {
        command: target.command(&file, packages).into(),
        deletable: vec![file],
        permanent: Vec::new(),
    };
    uploads.publish(app, caller, publication, ()).await?;
    Ok(checksum)
}

/// The releases that get a list, and who has made it.
pub(crate) struct ListTarget<'a> {
    pub(crate) package: &'a PackageId,
    pub(crate) releases: Vec<String>,
    pub(crate) origin: SbomOrigin,
}

impl ListTarget<'_> {
    fn command(&self, file: &SpooledFile, packages: u32) -> SbomCommand {
        let list = SbomObject {
            object: new_object_id(),
            checksum: file.checksum,
            bytes: file.bytes,
            packages,
        };
        SbomCommand {
            package: self.package.clone(),
            releases: self.releases.clone(),
            change: SbomChange::Store { origin: self.origin, list },
        }
    }
}
