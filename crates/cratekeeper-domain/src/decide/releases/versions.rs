//! Deletes and restores versions of file packages.

use std::collections::{BTreeMap, BTreeSet};

use super::{Target, marking};
use crate::decide::Decision;
use crate::decide::new_names::must_be_ours;
use crate::decide::packages::{must_fit, removed};
use crate::event::PackageEvent;
use crate::package::Mark;
use crate::rejection::{Rejection, missing, shown};

pub(super) fn delete(target: &Target<'_>, due: &BTreeMap<&str, &str>) -> Vec<PackageEvent> {
    let deleted = due.iter().flat_map(|(&version, &rule)| {
        let retired = PackageEvent::VersionRetired {
            version: version.to_owned(),
            rule: rule.to_owned(),
            restorable_until_ms: target.now_ms,
        };
        [retired, PackageEvent::VersionExpired { version: version.to_owned() }]
    });
    deleted.collect()
}

/// Ignores the limits of a package, because a version that stays hidden would never be deleted.
pub(super) fn unhide(target: &Target<'_>, versions: &BTreeSet<&str>) -> Vec<PackageEvent> {
    let hidden = versions.iter().filter_map(|&name| {
        let retirement = target.package.versions.get(name)?.retirement.as_ref()?;
        Some((name.to_owned(), retirement.scheduled_deletion()))
    });

    // Builds get the public package with this name by now. A version that comes back would replace it.
    if target.package.available_versions() == 0 && must_be_ours(target.id, target.view).is_err() {
        return Vec::new();
    }

    let mut events = marking(hidden.clone());
    events.extend(hidden.map(|(version, _)| PackageEvent::VersionRestored { version }));
    events
}

pub(super) fn restore_marked(
    target: &Target<'_>,
    versions: &BTreeSet<&str>,
) -> Decision<PackageEvent> {
    let restored = versions.iter().map(|&version| {
        must_exist(target, version)?;
        Ok(PackageEvent::VersionRestored { version: version.to_owned() })
    });
    restored.collect()
}

pub(super) fn restore(target: &Target<'_>, versions: &BTreeSet<&str>) -> Decision<PackageEvent> {
    let (mut events, mut facts_bytes) = (Vec::new(), 0);
    for &name in versions {
        match target.package.versions.get(name) {
            Some(known) if known.retirement.is_some() => {
                facts_bytes += known.facts_bytes;
                let version = name.to_owned();
                events.push(PackageEvent::VersionRestored { version });
            }
            _ => must_exist(target, name)?,
        }
    }
    must_fit(target.id, Some(target.package), facts_bytes, events.len())?;
    Ok(events)
}

pub(super) fn must_exist(target: &Target<'_>, version: &str) -> Result<(), Rejection> {
    match target.package.versions.get(version) {
        Some(known) if known.mark == Mark::Removed => missing(removed(target.id, version, known)),
        Some(_) => Ok(()),
        None => missing(format!(
            "{} has no version {}; check which versions exist",
            target.id.in_words(),
            shown(version)
        )),
    }
}
