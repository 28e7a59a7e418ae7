//! Retires, restores and expires versions of file packages.

use std::collections::{BTreeMap, BTreeSet};

use super::Target;
use crate::decide::packages::{must_fit, removed};
use crate::decide::{Decision, missing};
use crate::event::PackageEvent;
use crate::package::Mark;
use crate::rejection::{Rejection, shown};

pub(super) fn retire(
    target: &Target<'_>,
    due: &BTreeMap<&str, &str>,
    restorable_until_ms: u64,
) -> Decision<PackageEvent> {
    let retired = due.iter().map(|(&version, &rule)| {
        must_exist(target, version)?;
        Ok(PackageEvent::VersionRetired {
            version: version.to_owned(),
            rule: rule.to_owned(),
            restorable_until_ms,
        })
    });
    retired.collect()
}

pub(super) fn expire(target: &Target<'_>, versions: &BTreeSet<&str>) -> Decision<PackageEvent> {
    let expired = versions.iter().map(|&name| {
        let known = target.package.versions.get(name);
        target.must_be_overdue(name, known.and_then(|it| it.retirement.as_deref()))?;
        let version = name.to_owned();
        Ok(PackageEvent::VersionExpired { version })
    });
    expired.collect()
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
