//! Which components are the company's own. Reports about public packages of the same name do not concern them.

use cratekeeper_cluster::{Cluster, ReadError};
use cratekeeper_domain::{Format, Mark, PackageId, PackagePart, Visibility};
use cratekeeper_formats::sbom::Component;

/// Returns whether this registry has a component in exactly its version. The name is not enough: a build can have got a stranger's package with
/// a higher version. Ignores reading limits.
pub fn is_own(cluster: &Cluster, component: &Component) -> Result<bool, ReadError> {
    let Some(id) = component.package_id().filter(|_| !component.is_public) else {
        return Ok(false);
    };
    let package = cluster.read().package_parts(&id, &[PackagePart::Mark(&component.version)])?;
    Ok(package.is_some_and(|package| {
        let equal = package.equal_versions(id.format(), &component.version);
        equal.iter().any(|(_, known)| known.mark != Mark::Removed)
    }))
}

/// Returns whether a component has the name of a package that the client may not read, in any version.
pub fn is_hidden(
    cluster: &Cluster,
    visibility: &Visibility,
    component: &Component,
) -> Result<bool, ReadError> {
    if component.is_public || component.is_file() || !visibility.can_hide() {
        return Ok(false);
    }

    // Without a package URL, it can have any format.
    let fits = |format: &Format| component.kind.is_empty() || component.format() == Some(*format);
    for format in Format::ALL.into_iter().filter(fits) {
        if let Ok(id) = PackageId::new(format, &component.name)
            && !cluster.can_see_package(visibility, &id)?
        {
            return Ok(true);
        }
    }
    Ok(false)
}
