//! Prefetches public packages and images.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use cratekeeper_api::Upstream;
use cratekeeper_domain::Format;
use cratekeeper_formats::lock_file::{LockFile, LockedVersion};
use futures::{StreamExt, stream};
use reqwest::Url;

use super::REQUESTS_MAX;
use super::requests::{MissingFile, Requests};
use crate::client::Unreachable;
use crate::lock_file::read_by_name;
use crate::print::note;

/// Returns `None` for all other names, because a `Cargo.lock` can have any.
pub(super) fn read(path: &Path) -> anyhow::Result<Option<LockFile>> {
    let Some(file) = read_by_name(path)? else {
        return Ok(None);
    };
    let shown = path.display();
    if !file.from_elsewhere.is_empty() {
        let names = Vec::from_iter(file.from_elsewhere.iter().cloned()).join(", ");
        note(format!("skipped packages in {shown} that come from no mirrored registry: {names}"));
    } else if file.packages.is_empty() {
        note(format!("{shown} contains no packages from a registry"));
    }
    Ok(Some(file))
}

pub(super) struct Outcome {
    pub(super) versions: usize,
    pub(super) fetched: usize,
    /// A mirror whose free space was less than the size of its files. It delivers them even if it cannot store them.
    pub(super) full_mirror: Option<String>,
}

/// Returns the index of a missing Python package if builds get it from there, next to what they get from the mirror. An upstream can have any
/// URL, so only the results show that: nothing of this index was fetched, or the version is a build such as `2.0+cpu`, which PyPI never has.
fn unmirrored_index<'a>(
    needed: &'a LockFile,
    missing: &LockedVersion,
    fetched: &[(&LockedVersion, u64)],
) -> Option<&'a Url> {
    let index_of = |it: &LockedVersion| needed.indexes.get(&(it.name.clone(), it.version.clone()));
    let index = index_of(missing).filter(|_| missing.format == Format::Pypi)?;

    let python = fetched.iter().filter(|(it, _)| it.format == Format::Pypi);
    let mut mirrored = BTreeSet::from_iter(python.map(|(it, _)| index_of(it)));
    let is_other = !mirrored.remove(&Some(index)) || missing.version.contains('+');
    (is_other && !mirrored.is_empty()).then_some(index)
}

/// Has the registry fetch these packages, and reports why it could not. `upstreams` is their state before that.
pub(super) async fn fetch(
    needed: &LockFile,
    upstreams: &[Upstream],
    requests: &Requests<'_>,
) -> anyhow::Result<Outcome> {
    let has_upstream = |package: &&LockedVersion| {
        let format = Some(package.format.as_str());
        upstreams.iter().any(|it| it.format.as_deref() == format)
    };
    let (mirrored, others): (Vec<_>, Vec<_>) = needed.packages.iter().partition(has_upstream);
    for format in BTreeSet::from_iter(others.iter().map(|it| it.format.as_str())) {
        note(format!(
            "this registry has no upstream with `format = \"{format}\"`, so it cannot fetch such packages"
        ));
    }

    // Some lock files have a line for each file of a version.
    let mut versions = BTreeMap::from_iter(others.iter().map(|it| (it.to_string(), false)));
    let fetching = mirrored.into_iter().map(async |it| (it, requests.fetch(it).await));
    let mut results = stream::iter(fetching).buffer_unordered(REQUESTS_MAX);
    let (mut sizes, mut failures) = (Vec::new(), Vec::new());
    while let Some((package, result)) = results.next().await {
        match result {
            Ok(bytes) => sizes.push((package, bytes)),
            Err(error) if error.is::<Unreachable>() => return Err(error),
            Err(error) => failures.push((package, error)),
        }
    }

    versions.extend(sizes.iter().map(|(package, _)| (package.to_string(), true)));
    for (package, error) in failures {
        let other_index = unmirrored_index(needed, package, &sizes)
            .filter(|url| error.is::<MissingFile>() && url.authority() != requests.api.authority());
        if let Some(url) = other_index {
            note(format!("skipped {package}, because {url} is not mirrored"));
        } else if versions.insert(package.to_string(), false) != Some(false) {
            note(format!("{package}: {error:#}"));
        }
    }

    let fetched = versions.values().filter(|is_fetched| **is_fetched).count();
    let is_full = |upstream: &&Upstream| {
        let its = sizes.iter().filter(|it| requests.can_reach(it.0, upstream));
        let needed: u64 = its.map(|(_, bytes)| bytes).sum();
        !upstream.offline && upstream.free_bytes.is_some_and(|free| free < needed)
    };
    Ok(Outcome {
        versions: versions.len(),
        fetched,
        full_mirror: upstreams.iter().find(is_full).map(|it| it.name.clone()),
    })
}
