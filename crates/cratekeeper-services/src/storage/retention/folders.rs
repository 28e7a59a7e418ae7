//! Lets a version of plain files stay whole, although some of its folders are packages of their own.

use std::collections::HashMap;

use cratekeeper_domain::format::plain::is_prerelease;
use cratekeeper_domain::{Format, Mark, PackageId, PackagePart};
use cratekeeper_formats::retention::ReleaseFacts;

use crate::app::App;
use crate::releases::nested::{is_numbered, packages_below};

/// Adds the uses and keeps of the packages below each version. `read` returns their releases.
pub(super) fn add_inner(
    app: &App,
    id: &PackageId,
    releases: &mut [ReleaseFacts],
    read: impl Fn(&PackageId) -> anyhow::Result<Vec<ReleaseFacts>>,
) -> anyhow::Result<()> {
    let below = packages_below(&app.cluster, id)?;
    if below.is_empty() {
        return Ok(());
    }

    let mut versions: HashMap<_, _> = releases.iter_mut().map(|it| (it.name.clone(), it)).collect();
    for (folder, inner) in below {
        let Some(version) = versions.get_mut(&folder) else { continue };
        for part in read(&inner)? {
            version.restored_on = version.restored_on.max(Some(part.used_on()));
            // The reason could reveal a hidden package.
            version.kept =
                version.kept.take().or(part.kept.map(|_| "one of its folders is kept".to_owned()));
        }
    }
    Ok(())
}

/// Marks the releases that are folders of an enclosing version. Once that is removed, the rules of their own package decide.
pub(super) fn add_outer(
    app: &App,
    id: &PackageId,
    releases: &mut [ReleaseFacts],
) -> anyhow::Result<()> {
    if id.format() != Format::File {
        return Ok(());
    }
    let parts = Vec::from_iter(id.name().split('/'));
    let (mut numbered, mut is_removed) = (None, false);
    for (at, &folder) in parts.iter().enumerate().skip(1) {
        let Ok(outer) = PackageId::new(Format::File, &parts[..at].join("/")) else { continue };
        let package = app
            .cluster
            .read()
            .package_parts(&outer, &[PackagePart::Mark(folder), PackagePart::Keeps])?;
        let path = Some(parts[..=at].join("/"));
        let is_kept = package.as_ref().is_some_and(|it| it.keeps.contains_key(folder));
        match package.as_ref().and_then(|it| it.versions.get(folder)).map(|it| it.mark) {
            Some(Mark::Removed) => is_removed |= numbered.is_some() || is_numbered(folder),
            Some(_) if is_kept => {
                for release in releases.iter_mut() {
                    release.kept.get_or_insert("the version around it is kept".to_owned());
                }
            }
            // `fw/pump/readme.txt` makes `pump` a version, but must not keep `fw/pump/2.1.0` forever.
            Some(_) => {
                let is_stray =
                    at + 1 == parts.len() && is_word(folder) && !folder.contains(char::is_numeric);
                for release in releases.iter_mut().filter(|it| !is_stray || is_word(&it.name)) {
                    release.folder_of.clone_from(&path);
                }
            }
            None if is_numbered(folder) => numbered = path,
            None => {}
        }
    }

    // `linux` is not an older version of `windows`.
    for release in releases.iter_mut().filter(|it| !is_removed && is_word(&it.name)) {
        release.folder_of = release.folder_of.take().or(numbered.clone());
    }
    Ok(())
}

fn is_word(version: &str) -> bool {
    version.starts_with(char::is_alphabetic) && !is_numbered(version) && !is_prerelease(version)
}
