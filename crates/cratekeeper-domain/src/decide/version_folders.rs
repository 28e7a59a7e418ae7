//! Folders inside the versions of plain files. A node chooses one reading of a path, and the leader ensures that no URL gets two files.

use super::{Caller, Decision, packages};
use crate::command::PackageCommand;
use crate::event::Event;
use crate::format::plain::OwnPath;
use crate::rejection::{Rejection, conflict, invalid};
use crate::state::{ReadingLimit, View};

/// Decides a command about any file package. The caller's rights come first, because the package that has a URL may be hidden.
pub(super) fn decide(
    command: &PackageCommand,
    caller: &Caller<'_>,
    view: &View,
) -> Decision<Event> {
    let events = packages::decide(command, caller, view)?;
    if let Some(path) = command.plain_path().filter(|_| !events.is_empty()) {
        must_be_free(&path, view)?;
    }
    Ok(events)
}

/// Rejects a new file whose URL belongs to another package.
fn must_be_free(path: &OwnPath, view: &View) -> Result<(), Rejection> {
    let usual = OwnPath::parse(&path.to_string())?;
    let is_taken = if usual == *path {
        let joins = view.package(&path.package).is_some_and(|it| path.joins_folders(it));
        let mut inner = path.inner_packages().into_iter().filter_map(|it| view.package(&it));
        inner.any(|it| !(joins && it.has_only_dotted_versions()))
            || view.access().separates(path, view.private_names())
    } else if path.has_folders() {
        return invalid(format!(
            "invalid file name `{}`: in `{path}`, the version is `{}`",
            path.name, usual.version
        ));
    } else {
        view.package(&usual.package).is_some_and(|it| usual.file_in(it).is_some())
    };

    if is_taken {
        return conflict(format!(
            "the path `{path}` belongs to another package than `{}`; try again, or publish another version",
            path.package
        ));
    }
    Ok(())
}

/// Rejects a reading limit after which stored folders would seem to have fewer readers than their package.
pub(super) fn must_not_expose(limit: ReadingLimit, view: &View) -> Result<(), Rejection> {
    let (pattern, before) = (limit.crates.clone(), &view.access().limits);
    let mut after = before.clone();
    after.insert(limit);

    for id in &view.neighbors.around_limit {
        let versions = view.package(id).into_iter().flat_map(|it| &it.versions);
        for (version, known) in versions.filter(|(_, it)| !it.is_gone()) {
            let in_folders = known.files.keys().filter(|name| name.contains('/'));
            // A pattern can also name the last folder or the file, which are never packages.
            let names = in_folders.flat_map(|name| [name.clone(), format!("{name}/x/x")]);
            let mut paths = names.map(|name| OwnPath::new(id, version, &name));
            if paths.any(|it| after.expose(&it) && !before.expose(&it)) {
                return invalid(format!(
                    "cannot limit `{pattern}`: the folders in version {version} of `{id}` must have the readers of their package. Limit `{id}` itself. If `{id}/*` has a limit, too, add new readers there before, and remove old ones there afterward"
                ));
            }
        }
    }
    Ok(())
}
