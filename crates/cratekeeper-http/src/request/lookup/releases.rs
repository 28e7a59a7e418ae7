//! Finds the releases that a version, a tag or a digest stands for. An index stands for its platforms.

use cratekeeper_domain::{Format, Mark, PackageId, PackagePart, Visibility, shown};
use cratekeeper_formats::image::path::Reference;
use cratekeeper_services::app::App;
use cratekeeper_services::releases::platforms::{ResolvedRelease, platforms};
use futures::future::BoxFuture;

use super::{catch_up, crates, images, visible_parts};
use crate::error::ApiError;

/// Returns at least one release. `platform` chooses among those of an index, and has no effect on other releases.
pub fn resolve<'a>(
    app: &'a App,
    visibility: &'a Visibility,
    id: &'a PackageId,
    version: &'a str,
    platform: Option<&'a str>,
) -> BoxFuture<'a, Result<Vec<ResolvedRelease>, ApiError>> {
    Box::pin(async move {
        let mut found = find(app, visibility, id, version).await?;
        if found.is_empty() {
            catch_up(app).await?;
            found = find(app, visibility, id, version).await?;
        }
        let name = format!("{id}@{}", shown(version));
        if found.is_empty() {
            let sentence = format!(
                "there is no release `{name}` in this registry. Only your own releases have SBOMs, not mirrored ones"
            );
            return Err(ApiError::missing(sentence));
        }

        let Some(wanted) = platform else {
            return Ok(found);
        };
        let known = Vec::from_iter(found.iter().filter_map(|it| it.platform.clone())).join(", ");
        // `linux/arm64` also means `linux/arm64/v8`.
        let fits = |own: &String| format!("{own}/").starts_with(&format!("{wanted}/"));
        found.retain(|it| it.platform.as_ref().is_none_or(fits));
        if found.is_empty() {
            let asked = shown(wanted);
            let sentence = format!("`{name}` has no platform `{asked}`, only {known}");
            return Err(ApiError::missing(sentence));
        }
        Ok(found)
    })
}

async fn find(
    app: &App,
    visibility: &Visibility,
    id: &PackageId,
    version: &str,
) -> Result<Vec<ResolvedRelease>, ApiError> {
    let Some(image) = id.image() else {
        let published = find_version(app, visibility, id, version)?;
        return Ok(Vec::from_iter(published.map(|release| ResolvedRelease {
            release,
            platform: None,
            is_present: true,
            is_container: false,
        })));
    };

    let reference = Reference::parse(version)?;
    let found = images::find_now(app, visibility, &image, |cluster| {
        let digest = match &reference {
            Reference::Digest(digest) => Some(*digest),
            Reference::Tag(tag) => cluster.read().image_tag(&image, tag)?.map(|it| it.digest),
        };
        digest.map_or(Ok(None), |it| cluster.read().image_manifest(&image, &it))
    })?;
    match found {
        Some(stored) => platforms(&app.cluster, &app.store, &image, stored.manifest.digest).await,
        None => Ok(Vec::new()),
    }
}

fn find_version(
    app: &App,
    visibility: &Visibility,
    id: &PackageId,
    version: &str,
) -> Result<Option<String>, ApiError> {
    if id.format() == Format::Crate {
        return match crates::published(app, visibility, id.name(), version) {
            Ok((known, _)) => Ok((!known.removed).then(|| known.version.to_string())),
            Err(error) if error.is_missing() => Ok(None),
            Err(error) => Err(error),
        };
    }

    let parts = [PackagePart::Mark(version)];
    let package = visible_parts(app, visibility, id, &parts)?.unwrap_or_default();
    let mut equal = package.equal_versions(id.format(), version).into_iter();
    let available = equal.find(|(_, known)| known.mark != Mark::Removed);
    Ok(available.map(|(published, _)| published.to_owned()))
}
