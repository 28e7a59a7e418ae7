//! Decides whether a name is ours or public. Each name has one owner, and an upstream never sees one of ours.

use std::time::Duration;

use cratekeeper_base::with_causes;
use cratekeeper_cluster::{Cluster, ReadError};
use cratekeeper_domain::{Format, NameOwner, PackageId, PublicId, UpstreamName};
use tokio::time::Instant;

use crate::failure::MirrorFailure;

const BARRIER_TIMEOUT: Duration = Duration::from_secs(3);
const NO_MAJORITY: &str =
    "this registry has no quorum, so this node cannot tell whether the name is private";

/// Returns whether a name belongs to a public registry, as far as this node knows. Hidden packages count, too.
pub fn is_public(cluster: &Cluster, id: &PackageId) -> Result<bool, ReadError> {
    is_public_among(cluster, id, |_| Ok(true))
}

/// Returns the ID that decides whether a name is ours. For npm, that is the one in `lower_case`, unless an import has brought this spelling.
pub fn deciding_id(
    cluster: &Cluster,
    name: &str,
    lower_case: &PackageId,
) -> Result<PackageId, ReadError> {
    if lower_case.format() == Format::Npm
        && name != lower_case.name()
        && let Ok(spelled) = PackageId::new(Format::Npm, name)
        && spelled.needs_import()
        && cluster.read().package_parts(&spelled, &[])?.is_some()
    {
        return Ok(spelled);
    }
    Ok(lower_case.clone())
}

/// Like [`is_public`], but as if there were only the packages for which `counts` returns true.
pub fn is_public_among(
    cluster: &Cluster,
    id: &PackageId,
    counts: impl Fn(&PackageId) -> Result<bool, ReadError>,
) -> Result<bool, ReadError> {
    if id.format().facts().mirrors_paths {
        return Ok(id.is_upstream_path());
    }
    if id.format() == Format::Image {
        return is_public_image(cluster, id, counts);
    }
    if !is_left_to_public(cluster, id, &counts)? {
        return Ok(false);
    }
    let (access, policy) = (cluster.access(), cluster.read().policy()?);
    let owner_of = |id: &PackageId| access.namespace_of(id, &policy).map(|(_, owner)| owner);
    // A package makes the names around it ours, unless its own name was given back.
    let is_ours = |it: &PackageId| Ok(owner_of(it) != Some(&NameOwner::Public) && counts(it)?);
    match id.npm_scope() {
        _ if owner_of(id).is_some() => Ok(true),
        Some(scope) => Ok(!cluster.read().has_package_below(scope, is_ours)?),
        None if id.format() == Format::Go => {
            let below = format!("{id}/");
            let claimed = access.namespaces.values().filter(|it| it.owner != NameOwner::Public);
            let mut patterns = claimed.map(|it| &it.pattern).chain(&policy.private_names);
            let is_above_ours = patterns.any(|it| it.begins_with(&below))
                || cluster.read().has_package_below(&below, is_ours)?;
            Ok(!is_above_ours && !is_below_own_module(cluster, id, &counts)?)
        }
        None => Ok(true),
    }
}

/// Returns whether one of two IDs or patterns of Go modules is a path below the other.
pub fn share_a_path(one: &str, other: &str) -> bool {
    let is_below =
        |low: &str, high: &str| low.strip_prefix(high).is_some_and(|it| it.starts_with('/'));
    is_below(one, other) || is_below(other, one)
}

/// To find the module of a package, `go` asks for its path and for all above it.
fn is_below_own_module(
    cluster: &Cluster,
    id: &PackageId,
    counts: &impl Fn(&PackageId) -> Result<bool, ReadError>,
) -> Result<bool, ReadError> {
    let name = id.name();
    let above = name.match_indices('/').map(|(end, _)| &name[..end]);
    for module in above.filter_map(|path| PackageId::new(Format::Go, path).ok()) {
        if !is_left_to_public(cluster, &module, counts)? {
            return Ok(true);
        }
    }
    Ok(false)
}

/// An upstream is like a public namespace for the first part of the name. So only a namespace inside of it, or an image there, makes names ours.
fn is_public_image(
    cluster: &Cluster,
    id: &PackageId,
    counts: impl Fn(&PackageId) -> Result<bool, ReadError>,
) -> Result<bool, ReadError> {
    let Some((upstream, _)) = id.name().split_once('/') else {
        return Ok(false);
    };
    let (access, policy) = (cluster.access(), cluster.read().policy()?);
    let inside = format!("image:{upstream}/");
    let is_claimed = access.namespace_of(id, &policy).is_some_and(|(pattern, owner)| {
        *owner != NameOwner::Public && pattern.as_str().starts_with(&inside)
    });
    Ok(!is_claimed && !cluster.read().has_image_below(upstream, counts)?)
}

/// Returns whether own images begin with the name of an upstream, so that clients get none of its images.
pub fn is_shadowed(cluster: &Cluster, upstream: &UpstreamName) -> Result<bool, ReadError> {
    cluster.read().has_image_below(upstream.as_str(), |_| Ok(true))
}

/// Looks only at the namespace of this name, and at the package that has it.
fn is_left_to_public(
    cluster: &Cluster,
    id: &PackageId,
    counts: &impl Fn(&PackageId) -> Result<bool, ReadError>,
) -> Result<bool, ReadError> {
    let (access, policy) = (cluster.access(), cluster.read().policy()?);
    let package = cluster.read().package_parts(id, &[])?;
    let is_published = package.is_some() && counts(id)?;
    let is_available = is_published && package.is_some_and(|it| it.available_versions() > 0);
    Ok(access.leaves_to_public(id, &policy, is_published, is_available))
}

/// Fails unless clients can get this package from its upstream. For a private name, the failure is that for a name which the upstream does not
/// have.
pub fn must_be_public(cluster: &Cluster, id: &PublicId) -> Result<(), MirrorFailure> {
    let deciding = deciding_id(cluster, id.name(), id.package());
    match deciding.and_then(|it| is_public(cluster, &it)) {
        Ok(true) => Ok(()),
        Ok(false) => Err(MirrorFailure::missing(id.name(), id.upstream())),
        Err(error) => Err(unread(id, &error)),
    }
}

/// Like [`must_be_public`], for a name that the upstream may never have seen. Someone may just have claimed or published it through another
/// node, so this one first makes sure that it has missed nothing.
pub(crate) async fn confirm_public(cluster: &Cluster, id: &PublicId) -> Result<(), MirrorFailure> {
    if !id.package().is_upstream_path() {
        pass_barrier(cluster, id).await?;
    }
    must_be_public(cluster, id)
}

/// Waits until this node knows all packages, namespaces and rules that were acknowledged before.
pub async fn pass_barrier(cluster: &Cluster, id: &PublicId) -> Result<(), MirrorFailure> {
    let passed = cluster.barrier(Instant::now() + BARRIER_TIMEOUT).await;
    passed.map_err(|_| MirrorFailure::here(&NO_MAJORITY, id.name(), id.upstream()))
}

pub(super) fn unread(id: &PublicId, error: &ReadError) -> MirrorFailure {
    MirrorFailure::here(&with_causes(error), id.name(), id.upstream())
}
