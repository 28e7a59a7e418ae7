//! `/api/v1/package/version?id=&version=`: yanks and removes versions of packages, and what the API shows of them.

use std::cmp::Reverse;
use std::sync::Arc;

use axum::Json;
use cratekeeper_api::{self as api, Acknowledgment, Removal, VersionSettings};
use cratekeeper_cluster::{Cluster, NewestVersion, ReadError};
use cratekeeper_domain::{
    Command, CrateCommand, CrateName, Day, Format, Mark, Package, PackageChange, PackageId,
    PackageVersion, PublishedFile, Retirement, Scope, Timestamp, Version, VersionMark, Visibility,
};
use cratekeeper_downloads::{Count, PackageDownloads};
use cratekeeper_formats::maven::completion::is_completion;
use cratekeeper_services::app::App;
use cratekeeper_services::listings::recommended;
use http::Uri;

use crate::api::package::{PackageParameter, VersionParameter};
use crate::error::ApiError;
use crate::limits::PACKAGE_FILES_READ_MAX;
use crate::request::body::IncomingBody;
use crate::request::caller::Caller;
use crate::request::extractors::Admin;
use crate::request::lookup::{visible_listed, visible_parts};
use crate::request::query::{limit, parameter};

/// Yank a version of a package, or undo that.
///
/// Builds that have already chosen a yanked version still get it, except those of Ruby gems. Images have tags instead of versions, and crates
/// cannot keep a message. Needs the scope `yank` and ownership.
#[utoipa::path(
    patch, path = "/api/v1/package/version", operation_id = "change_package_version", tag = "packages",
    params(PackageParameter, VersionParameter), request_body = VersionSettings,
    responses(
        (status = 200, description = "The version has these settings. It may have had them before.", body = Acknowledgment),
        (status = 400, description = "A parameter or the body is invalid."),
        (status = 403, description = "The token's scopes or patterns do not allow this, or the account does not own the package."),
        (status = 404, description = "There is no such package or version."),
    ),
    security(("token" = [])),
)]
pub async fn change(
    caller: Caller,
    uri: Uri,
    body: IncomingBody,
) -> Result<Json<Acknowledgment>, ApiError> {
    caller.authenticate()?;
    let (id, version) = asked_for(&uri)?;
    caller.require(Scope::Yank, Some(&id))?;
    let wanted: VersionSettings = body.json().await?;
    let mark = if wanted.yanked { Mark::Yanked } else { Mark::Usable };
    caller.execute(marking(id, version, mark, wanted.message)?).await?;
    Ok(Json(Acknowledgment::DONE))
}

/// Remove a version of a package.
///
/// Its files can no longer be downloaded. Except for snapshots of Maven, the version can never be published again. Needs the scope `admin`.
#[utoipa::path(
    delete, path = "/api/v1/package/version", operation_id = "remove_package_version", tag = "packages",
    params(
        PackageParameter, VersionParameter,
        ("position" = Option<u64>, Query, description = "Removes the version of a file package only if the package still has this `position`."),
    ),
    request_body = Removal,
    responses(
        (status = 200, description = "The version is removed. It may have been removed before.", body = Acknowledgment),
        (status = 400, description = "A parameter or the body is invalid."),
        (status = 403, description = "The token does not have the scope `admin`."),
        (status = 404, description = "There is no such package or version."),
        (status = 412, description = "The package has another position."),
    ),
    security(("token" = [])),
)]
pub(crate) async fn remove(
    Admin(caller): Admin,
    uri: Uri,
    body: IncomingBody,
) -> Result<Json<Acknowledgment>, ApiError> {
    let (id, version) = asked_for(&uri)?;
    let removal: Removal = body.json().await?;
    let command = match expected_position(&id, &uri)? {
        Some(seen) => file_marking(id, version, Mark::Removed, removal.reason, Some(seen)),
        None => marking(id, version, Mark::Removed, removal.reason)?,
    };
    caller.execute(command).await?;
    Ok(Json(Acknowledgment::DONE))
}

fn expected_position(id: &PackageId, uri: &Uri) -> Result<Option<u64>, ApiError> {
    match parameter(uri.query(), "position").map(|text| text.parse()) {
        None => Ok(None),
        Some(Ok(position)) if id.format() != Format::Crate => Ok(Some(position)),
        Some(_) => Err(ApiError::invalid(
            "invalid parameter `position`: expected the position of a file package",
        )),
    }
}

pub(super) fn asked_for(uri: &Uri) -> Result<(PackageId, String), ApiError> {
    let id = PackageParameter::read(uri)?;
    if id.image().is_some() {
        return Err(ApiError::invalid(format!(
            "{} has tags instead of versions; use `cratekeeper package remove {id}` with a tag",
            id.in_words()
        )));
    }
    let wanted = parameter(uri.query(), "version").filter(|version| !version.is_empty());
    let version = wanted.ok_or_else(|| {
        ApiError::invalid("the parameter `version` is missing: expected a version such as `1.0.0`")
    })?;
    Ok((id, version))
}

/// Returns the command that yanks, unyanks or removes a version.
pub fn marking(
    id: PackageId,
    version: String,
    mark: Mark,
    message: String,
) -> Result<Command, ApiError> {
    if id.format() == Format::Crate {
        return Ok(marking_of_crate(&id, &version, mark, message)?.into());
    }
    Ok(file_marking(id, version, mark, message, None))
}

/// With `seen`, the leader refuses if the package has another position.
fn file_marking(
    id: PackageId,
    version: String,
    mark: Mark,
    message: String,
    seen: Option<u64>,
) -> Command {
    let marks = vec![VersionMark { version, mark, message }];
    PackageChange::Mark { marks, seen }.of(id).into()
}

fn marking_of_crate(
    id: &PackageId,
    number: &str,
    mark: Mark,
    reason: String,
) -> Result<CrateCommand, ApiError> {
    let (krate, version) = (CrateName::parse(id.as_str())?, Version::parse(number)?);
    match mark {
        Mark::Removed => Ok(CrateCommand::RemoveVersion { krate, version, reason }),
        _ if !reason.is_empty() => Err(ApiError::invalid(format!(
            "{} cannot keep a message about a version, because cargo shows none; repeat this without the message",
            id.in_words()
        ))),
        Mark::Yanked => Ok(CrateCommand::Yank { krate, version }),
        Mark::Usable => Ok(CrateCommand::Unyank { krate, version }),
    }
}

/// Returns the versions that a request about a package wants, the newest first, and the version after which the next page begins. A page ends early if
/// its versions have very many files.
pub(super) fn read_page(
    id: &PackageId,
    package: &Package,
    query: Option<&str>,
    downloads: &PackageDownloads,
) -> Result<(Vec<api::PackageVersion>, Option<String>), ApiError> {
    let limit = limit(query)?;
    if let Some(wanted) = parameter(query, "reference") {
        let known = package.equal_versions(id.format(), &wanted);
        let Some((version, known)) = known.first() else {
            return Err(ApiError::missing(format!("the package has no version `{wanted}`")));
        };
        return Ok((vec![version_to_api(version, known, downloads)], None));
    }
    let mut versions = newest_first(package);
    if let Some(after) = parameter(query, "after") {
        let place = versions.iter().position(|(version, _)| *version == after);
        versions.drain(..place.map_or(versions.len(), |place| place + 1));
    }
    let (mut page, mut files) = (Vec::new(), 0);
    for (version, known) in versions {
        let is_full = page.len() == limit || files > PACKAGE_FILES_READ_MAX;
        if let Some(last) = page.last().filter(|_| is_full) {
            let last: &api::PackageVersion = last;
            let next = last.version.clone();
            return Ok((page, Some(next)));
        }
        files += known.files.len();
        page.push(version_to_api(version, known, downloads));
    }
    Ok((page, None))
}

/// Returns all versions, starting with the one that was created last.
fn newest_first(package: &Package) -> Vec<(&str, &PackageVersion)> {
    let mut versions: Vec<_> =
        package.versions.iter().map(|(it, known)| (it.as_str(), known)).collect();
    versions.sort_by_key(|(_, known)| Reverse(known.order()));
    versions
}

/// Returns a package with what [`newest_version`] needs, if the client can see it. Most formats recommend the newest version, which search knows.
pub fn visible_for_newest(
    app: &App,
    visibility: &Visibility,
    id: &PackageId,
) -> Result<Option<Arc<Package>>, ReadError> {
    if matches!(id.format(), Format::Go | Format::Maven | Format::File) {
        return visible_listed(app, visibility, id);
    }
    visible_parts(app, visibility, id, &[])
}

/// Like `ReadView::newest_version`, but describes the [`recommended`] one.
pub fn newest_version(
    cluster: &Cluster,
    id: &PackageId,
    package: &Package,
) -> Result<Option<NewestVersion>, ReadError> {
    let Some(newest) = cluster.read().newest_version(id)? else {
        return Ok(None);
    };
    let recommended = recommended(cluster, id, package)?;
    let other = recommended.filter(|version| *version != newest.version);
    let with_first_file = other.zip(other.and_then(|it| first_file(package.versions.get(it)?)));
    Ok(Some(match with_first_file {
        Some((version, first)) => NewestVersion {
            version: version.to_owned(),
            published_ms: first.published_at_ms,
            ..newest
        },
        None => newest,
    }))
}

/// Returns the file that says when and by whom a version was published.
pub fn first_file(version: &PackageVersion) -> Option<&PublishedFile> {
    version.files.values().min_by_key(|file| (file.published_at_ms, file.sequence))
}

fn version_to_api(
    version: &str,
    known: &PackageVersion,
    downloads: &PackageDownloads,
) -> api::PackageVersion {
    let first = first_file(known);
    let updated_ms = known.files.values().map(|file| file.published_at_ms).max();
    let mut total = Count::default();
    let days = downloads.versions.get(version);
    for count in days.into_iter().flat_map(|days| days.values()) {
        total.add(*count);
    }
    let uploaded = known.files.values().filter(|it| !is_completion(&it.file.name));
    let files = uploaded
        .map(|it| api::PackageFile::new(&it.file, it.imported.as_ref().map(|it| &it.origin)));
    let imports = known.files.values().filter_map(|it| it.imported.as_deref());
    let used_there =
        imports.clone().filter_map(|it| it.origin.used_on_ms).max().map(|ms| Timestamp(ms).day());
    let used_here = downloads.used_on.get(version).copied().map(Day::from);
    api::PackageVersion {
        version: version.to_owned(),
        state: known.mark.as_str().to_owned(),
        message: known.message.clone(),
        published_by: first.and_then(|it| it.published_by.as_ref().map(ToString::to_string)),
        published_at: Timestamp(first.map_or(0, |it| it.published_at_ms)),
        updated_at: Some(Timestamp(updated_ms.unwrap_or_default())),
        imported_at: imports.map(|it| it.imported_at_ms).max().map(Timestamp),
        restored_at: known.restored_at_ms.map(Timestamp),
        files: files.collect(),
        downloads: total.all,
        pipeline_downloads: total.by_jobs,
        downloaded_on: used_here.max(used_there),
        removed_by_rule: known.retirement.as_deref().map(removal_to_api),
    }
}

pub(super) fn removal_to_api(retirement: &Retirement) -> api::RuleRemoval {
    api::RuleRemoval {
        rule: retirement.rule.clone(),
        removed_at: Timestamp(retirement.retired_at_ms),
        restorable_until: Timestamp(retirement.restorable_until_ms),
    }
}
