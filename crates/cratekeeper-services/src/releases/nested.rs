//! Packages of plain files that lie in a version of another one, as `app/512` does in version `512` of `app`. Nothing here hides packages.

use std::sync::Arc;

use cratekeeper_cluster::{Cluster, ReadError};
use cratekeeper_domain::format::plain::{PlainOrder, is_like_version};
use cratekeeper_domain::{Format, PackageId, Visibility};

/// Length of a short commit ID.
const COMMIT_CHARS_MIN: usize = 7;

/// Returns the packages below a package of plain files, each after the folder that would be its version there.
pub(crate) fn packages_below(
    cluster: &Cluster,
    id: &PackageId,
) -> Result<Vec<(String, PackageId)>, ReadError> {
    if id.format() != Format::File {
        return Ok(Vec::new());
    }
    let prefix = format!("{}/", id.as_str());
    let found = cluster.read().packages_below(&prefix, &Visibility::new(Arc::default(), None))?;
    let with_folder = |inner: PackageId| {
        let folder = inner.as_str().strip_prefix(&prefix)?.split('/').next()?.to_owned();
        Some((folder, inner))
    };
    Ok(found.ok_or(ReadError::NotReady)?.into_iter().filter_map(with_folder).collect())
}

/// Returns whether a folder is named like a version, a build or a commit.
pub(crate) fn is_numbered(folder: &str) -> bool {
    let is_commit =
        folder.len() >= COMMIT_CHARS_MIN && folder.bytes().all(|it| it.is_ascii_hexdigit());
    is_commit || is_like_version(folder) || PlainOrder::of(folder).is_some()
}
