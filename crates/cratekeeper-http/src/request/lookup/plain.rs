//! Finds the package to which the path of a plain file belongs. Hidden packages do not count, so the choice reveals none.

use cratekeeper_domain::format::plain::OwnPath;
use cratekeeper_domain::{PackageFile, PackageId, PackagePart, Visibility};
use cratekeeper_services::app::App;

use super::{visible, visible_parts};
use crate::error::ApiError;

/// Returns the file with this reading, also if it was removed.
pub(crate) fn stored_file(
    app: &App,
    visibility: &Visibility,
    path: &OwnPath,
) -> Result<Option<PackageFile>, ApiError> {
    let package = visible_parts(app, visibility, &path.package, &[path.part()])?;
    Ok(package.and_then(|it| Some(path.file_in(&it)?.file.clone())))
}

/// Returns whether a new file belongs into a folder of this version. Otherwise, its last folder is the version. The leader checks this again.
pub(crate) fn is_in_folder(
    app: &App,
    visibility: &Visibility,
    usual: &OwnPath,
) -> Result<bool, ApiError> {
    for inner in usual.inner_packages() {
        if visible_parts(app, visibility, &inner, &[])?.is_none() {
            continue;
        }
        let outer = visible_parts(
            app,
            visibility,
            &usual.package,
            &[PackagePart::Version(&usual.version)],
        )?;
        let joins = outer.is_some_and(|it| usual.joins_folders(&it));
        if !(joins
            && visible(app, visibility, &inner)?.is_some_and(|it| it.has_only_dotted_versions()))
        {
            return Ok(false);
        }
    }
    Ok(usual.has_folders()
        && !app.cluster.access().separates(usual, &app.cluster.read().policy()?.private_names))
}

/// Returns whether a package has folders, but a later limit or namespace for `PACKAGE/*` makes each new one a package of its own.
pub(crate) fn has_lost_its_folders(
    app: &App,
    visibility: &Visibility,
    package: &PackageId,
) -> Result<bool, ApiError> {
    let any_folder = OwnPath::new(package, "0.0", "folder/file");
    Ok(app.cluster.access().separates(&any_folder, &app.cluster.read().policy()?.private_names)
        && visible(app, visibility, package)?.is_some_and(|it| it.has_folders()))
}
