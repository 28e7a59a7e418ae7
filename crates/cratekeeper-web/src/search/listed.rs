//! Reads what lists show of one package.

use cratekeeper_domain::{
    CanonicalName, CrateName, Format, Mark, Package, PackageId, PackagePart, UpstreamCrateId,
    Visibility,
};
use cratekeeper_http::api::package::attachments::newest_tag;
use cratekeeper_http::api::package::versions::{newest_version, visible_for_newest};
use cratekeeper_http::cargo::crates::max_version;
use cratekeeper_http::error::ApiError;
use cratekeeper_http::request::lookup::crates::visible_listed;
use cratekeeper_http::request::read_blocking::not_prepared;
use cratekeeper_pages::{ListedPackage, PackageOrigin, Usability};
use cratekeeper_services::app::App;
use cratekeeper_services::listings::VerdictSummary;

use crate::downloads::recent_of_package;

/// Returns `None` if the package has changed since a search has returned its name, and no longer belongs into the list.
pub(super) fn list_found(
    app: &App,
    visibility: &Visibility,
    name: &str,
) -> Result<Option<ListedPackage>, ApiError> {
    // IDs of other formats can contain a slash, too, but they always contain a colon.
    match UpstreamCrateId::parse(name) {
        Ok(krate) if !name.contains(':') => list_mirrored(app, krate),
        _ => list_own(app, visibility, &PackageId::parse(name)?),
    }
}

/// Returns `None` if the package is hidden, or a crate without a usable version.
pub(crate) fn list_own(
    app: &App,
    visibility: &Visibility,
    id: &PackageId,
) -> Result<Option<ListedPackage>, ApiError> {
    if id.format() == Format::Crate {
        return list_crate(app, visibility, &CrateName::parse(id.name())?);
    }
    let Some(package) = visible_for_newest(app, visibility, id)? else {
        return Ok(None);
    };
    let mut listed = ListedPackage {
        owners: package.ownership.owners.iter().cloned().collect(),
        downloads: recent_of_package(app, id),
        ..ListedPackage::new(PackageOrigin::Own(id.clone()))
    };
    if let Some(image) = id.image() {
        if let Some((tag, stored)) = newest_tag(&app.cluster, &image)? {
            let manifest = app.cluster.read().image_manifest(&image, &stored.digest)?;
            listed.artifact_type = manifest.and_then(|it| it.manifest.artifact_type);
            listed.version = Some(tag.to_string());
            listed.time_ms = Some(stored.set_at_ms);
        }
    } else if let Some(newest) = newest_version(&app.cluster, id, &package)? {
        listed.version = Some(newest.version.clone());
        listed.time_ms = Some(newest.published_ms);
        listed.description = newest.description;
        if let Some((version, time_ms)) = tagged_instead(app, id, &package, &newest.version)? {
            (listed.version, listed.time_ms) = (Some(version), time_ms);
        }
    }
    Ok(Some(listed))
}

/// Returns the version with the tag `latest` and its time, unless it is the newest one. npm installs it, also after a later prerelease or a fix for
/// an old version.
fn tagged_instead(
    app: &App,
    id: &PackageId,
    package: &Package,
    newest: &str,
) -> Result<Option<(String, Option<u64>)>, ApiError> {
    let Some(tagged) = package.dist_tags.get("latest").filter(|it| *it != newest) else {
        return Ok(None);
    };
    let read = app.cluster.read().package_parts(id, &[PackagePart::Version(tagged)])?;
    let known = read.as_ref().and_then(|it| it.versions.get(tagged));
    Ok(known.filter(|it| it.mark == Mark::Usable).map(|known| {
        let times = known.files.values().map(|it| it.published_at_ms);
        (tagged.clone(), times.min())
    }))
}

fn list_crate(
    app: &App,
    visibility: &Visibility,
    name: &CrateName,
) -> Result<Option<ListedPackage>, ApiError> {
    let Some(listed) = visible_listed(app, visibility, name)? else {
        return Ok(None);
    };
    let krate = &listed.summary;
    let Some(newest) = max_version(&krate.versions) else {
        return Ok(None);
    };
    let (id, canonical) = (krate.name.id(), name.canonical());
    let facts = app.cluster.read().version(&canonical, &newest.version)?;
    let (description, keywords) =
        facts.map(|(_, facts)| (facts.description, facts.keywords)).unwrap_or_default();
    let dependents = app.cluster.read().count_dependents(&canonical, visibility)?;
    Ok(Some(ListedPackage {
        version: Some(newest.version.to_string()),
        time_ms: Some(newest.published_at_ms),
        description: description.unwrap_or_default(),
        keywords,
        owners: krate.owners.clone(),
        dependents: dependents.ok_or_else(not_prepared)?,
        downloads: recent_of_package(app, &id),
        ..ListedPackage::new(PackageOrigin::Own(id))
    }))
}

/// Returns `None` if no one can use the crate, because its name is private here.
pub(super) fn list_mirrored(
    app: &App,
    krate: UpstreamCrateId,
) -> Result<Option<ListedPackage>, ApiError> {
    let Some(listed) = app.listings.mirrored_crate(&app.cluster, &krate)? else {
        return Ok(None);
    };
    let is_unchecked = app.mirrors.osv.rustsec.is_awaited();
    // Without a version, the result has no command.
    let newest = match krate.own_name() {
        Some(name) if is_reserved(app, &name)? => None,
        _ => listed.newest.clone().filter(|_| !is_unchecked),
    };
    Ok(Some(ListedPackage {
        name: listed.name.clone(),
        time_ms: newest.as_ref().and_then(|(_, time_ms)| *time_ms),
        version: newest.map(|(version, _)| version),
        usability: usability(listed.verdicts),
        ..ListedPackage::new(PackageOrigin::Mirrored(krate))
    }))
}

pub(super) fn usability(verdicts: VerdictSummary) -> Usability {
    match (verdicts.has_malware, verdicts.has_denied, verdicts.has_usable) {
        (true, _, false) => Usability::Malware,
        (true, _, true) => Usability::SomeMalware,
        (false, true, false) => Usability::Refused,
        (false, true, true) => Usability::SomeRefused,
        (false, false, _) => Usability::Usable,
    }
}

/// Returns whether a namespace of the company or of a team contains the name of a crate.
pub(super) fn is_reserved(app: &App, name: &CanonicalName) -> Result<bool, ApiError> {
    let (access, policy) = (app.cluster.access(), app.cluster.read().policy()?);
    Ok(!access.leaves_to_public(&name.id(), &policy, false, false))
}
