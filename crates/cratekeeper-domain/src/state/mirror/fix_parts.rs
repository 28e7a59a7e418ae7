//! Parts of security fixes. The first version that fixes an advisory is never too young. If its project consists of several crates, builds
//! need their new versions, too, so these are not too young either.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use crate::krate::Version;
use crate::limits::{FIX_CRATES_MAX, PROJECT_AGE_MS_MIN, RELEASE_LASTS_MS};
use crate::mirror::Need;
use crate::name::UpstreamCrateId;
use crate::state::mirror::policy::Policy;
use crate::state::mirror::upstream::{UpstreamCrate, UpstreamVersion};

#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct FixParts {
    pub versions: BTreeMap<UpstreamCrateId, BTreeSet<Version>>,
    /// Crates with a new version that fixes an advisory.
    pub fixed: BTreeSet<UpstreamCrateId>,
    /// Crates that fixes need. If something new is recorded about one of them, other versions can be parts.
    pub needed: BTreeSet<UpstreamCrateId>,
}

impl FixParts {
    /// Examines the crates `candidates`, and what their fixes need. Versions that were published before `since_ms` do not matter. `load`
    /// returns `None` for a crate without later versions.
    pub fn find<E>(
        policy: &Policy,
        candidates: BTreeSet<UpstreamCrateId>,
        since_ms: u64,
        mut load: impl FnMut(&UpstreamCrateId) -> Result<Option<UpstreamCrate>, E>,
    ) -> Result<FixParts, E> {
        let mut parts = FixParts::default();
        let mut open = Vec::new();
        for krate in candidates {
            let recorded = load(&krate)?.unwrap_or_default();
            let fixes = new_fixes(&krate, &recorded, policy, since_ms);
            if !fixes.is_empty() {
                parts.fixed.insert(krate.clone());
            }
            open.extend(fixes.into_iter().map(|version| (krate.clone(), version)));
        }
        let mut loaded = BTreeMap::new();
        let mut get = |krate: &UpstreamCrateId| -> Result<Option<Arc<UpstreamCrate>>, E> {
            if !loaded.contains_key(krate) && loaded.len() < FIX_CRATES_MAX {
                loaded.insert(krate.clone(), load(krate)?.map(Arc::new));
            }
            Ok(loaded.get(krate).cloned().flatten())
        };
        while let Some((krate, version)) = open.pop() {
            let whole = get(&krate)?.unwrap_or_default();
            let Some(fix) = whole.versions.get(&version) else {
                continue;
            };
            for need in fix.line.needs() {
                let Some(needed) = krate.other(&need.name) else {
                    continue;
                };
                parts.needed.insert(needed.clone());
                let part = get(&needed)?.unwrap_or_default();
                let new = released_with(fix, &need, &part).filter(|new| {
                    is_usable(&needed, new, policy) && is_project(&whole, fix, &need, &part)
                });
                let Some(version) = new.map(|new| new.line.version.clone()) else {
                    continue;
                };
                let versions = parts.versions.entry(needed.clone()).or_default();
                if versions.insert(version.clone()) {
                    open.push((needed, version));
                }
            }
        }
        Ok(parts)
    }
}

/// Returns the new versions of a crate that fix advisories.
fn new_fixes(
    krate: &UpstreamCrateId,
    recorded: &UpstreamCrate,
    policy: &Policy,
    since_ms: u64,
) -> Vec<Version> {
    let about = policy.about(krate);
    let fixes = recorded.versions.values().filter(|it| {
        it.published_ms.is_some_and(|at| since_ms <= at)
            && about.is_fix(&it.line.version)
            && is_usable(krate, it, policy)
    });
    fixes.map(|it| it.line.version.clone()).collect()
}

fn is_usable(krate: &UpstreamCrateId, version: &UpstreamVersion, policy: &Policy) -> bool {
    let is_malicious = || policy.about(krate).is_malicious(&version.line.version);
    !version.gone && !version.line.yanked && !is_malicious()
}

/// Returns the version of a part that the requirement names, if both were published at about the same time.
fn released_with<'a>(
    whole: &UpstreamVersion,
    need: &Need,
    part: &'a UpstreamCrate,
) -> Option<&'a UpstreamVersion> {
    let named = part.versions.values().find(|it| need.names(&it.line.version))?;
    let (one, other) = whole.published_ms.zip(named.published_ms)?;
    (one.abs_diff(other) <= RELEASE_LASTS_MS).then_some(named)
}

/// Returns whether both crates were published together long before the fix. Otherwise, an attacker could report a vulnerability in a crate of
/// their own, and let its fix need the bad version of a popular crate. Builds would then use that immediately.
fn is_project(
    whole: &UpstreamCrate,
    fix: &UpstreamVersion,
    need: &Need,
    part: &UpstreamCrate,
) -> bool {
    let until_ms = fix.published_ms.map(|at| at.saturating_sub(PROJECT_AGE_MS_MIN));
    let is_old = |it: &&UpstreamVersion| it.published_ms.is_some() && it.published_ms <= until_ms;
    let mut older = whole.versions.values().rev().filter(is_old);
    older.any(|older| {
        let mut same = older.line.needs().into_iter().filter(|other| other.name == need.name);
        same.any(|need| released_with(older, &need, part).is_some())
    })
}

#[cfg(test)]
mod tests {
    use std::convert::Infallible;

    use super::*;
    use crate::limits::DAY_MS;
    use crate::{
        Advisory, AdvisoryKind, CrateVerdicts, PackedLines, PolicyVerdict, Requirement,
        UpstreamEvent, parse_upstream_file,
    };

    const NOW_MS: u64 = 20_000 * DAY_MS;
    const HOUR_MS: u64 = DAY_MS / 24;

    /// Index files, by crate.
    type Files = BTreeMap<UpstreamCrateId, UpstreamCrate>;
    /// A version, its age in hours, and the names and requirements of what it needs.
    type Release<'a> = (&'a str, u64, &'a [(&'a str, &'a str)]);

    fn id(name: &str) -> UpstreamCrateId {
        UpstreamCrateId::parse(&format!("crates-io/{name}")).unwrap()
    }

    fn add(files: &mut Files, name: &str, versions: &[Release<'_>]) {
        let mut file = String::new();
        for (version, hours, needs) in versions {
            let time = crate::Timestamp(NOW_MS - hours * HOUR_MS).whole_seconds();
            let deps = needs
                .iter()
                .map(|(name, req)| format!(r#"{{"name":"{name}","req":"{req}"}}"#))
                .collect::<Vec<_>>()
                .join(",");
            let cksum = "ab".repeat(32);
            file += &format!(
                r#"{{"name":"{name}","vers":"{version}","cksum":"{cksum}","deps":[{deps}],"pubtime":"{time}"}}"#
            );
            file += "\n";
        }
        let lines = parse_upstream_file(file.as_bytes(), name).unwrap();
        let read = UpstreamEvent::IndexRead {
            lines: PackedLines::pack(&lines).unwrap(),
            all: true,
            gone: Vec::new(),
            etag: None,
            seen: Vec::new(),
        };
        let mut krate = None;
        UpstreamCrate::fold(&mut krate, &read);
        files.insert(id(name), krate.unwrap());
    }

    fn advisory(package: &str, kind: AdvisoryKind, patched: &str) -> Advisory {
        Advisory {
            id: format!("A-{package}"),
            package: crate::test_registry::krate(package).canonical(),
            kind,
            patched: vec![Requirement::parse(patched).unwrap()],
            unaffected: Vec::new(),
            severity: None,
            reported_s: 0,
            aliases: Vec::new(),
        }
    }

    fn policy(advisories: &[Advisory]) -> Policy {
        let mut policy = Policy::default();
        policy.advisories.record(advisories, &[]);
        policy
    }

    /// Returns the versions that are free although they are less than a day old.
    fn free(files: &Files, mut policy: Policy) -> Vec<String> {
        let load = |krate: &UpstreamCrateId| Ok::<_, Infallible>(files.get(krate).cloned());
        let candidates = files.keys().cloned().collect();
        let found = FixParts::find(&policy, candidates, NOW_MS - DAY_MS, load).unwrap();
        policy.parts_of_fixes = found.versions;
        let mut free = Vec::new();
        for (krate, recorded) in files {
            let verdicts = CrateVerdicts::new(krate, recorded, &policy, NOW_MS);
            let young = verdicts.versions.iter().filter(|it| {
                it.verdict == PolicyVerdict::Free
                    && Some(NOW_MS - DAY_MS) < it.recorded.published_ms
            });
            free.extend(young.map(|it| format!("{krate}@{}", it.recorded.line.version)));
        }
        free
    }

    fn engine() -> Files {
        let mut files = Files::new();
        add(
            &mut files,
            "engine",
            &[
                ("1.0.0", 900, &[("engine-core", "=1.0.0"), ("units", "^0.5.2")]),
                ("1.0.1", 2, &[("engine-core", "=1.0.1"), ("units", "^0.5.3")]),
            ],
        );
        add(
            &mut files,
            "engine-core",
            &[
                ("1.0.0", 900, &[("engine-macros", "=1.0.0")]),
                ("1.0.1", 2, &[("engine-macros", "=1.0.1")]),
            ],
        );
        add(&mut files, "engine-macros", &[("1.0.0", 900, &[]), ("1.0.1", 2, &[])]);
        add(
            &mut files,
            "units",
            &[("0.4.9", 100, &[]), ("0.5.2", 900, &[]), ("0.5.3", 2, &[]), ("0.5.4", 1, &[])],
        );
        files
    }

    #[test]
    fn all_crates_of_a_security_fix_can_be_used_immediately() {
        let files = engine();
        assert_eq!(free(&files, policy(&[])), [""; 0]);
        let fixed = advisory("engine", AdvisoryKind::Vulnerable, ">= 1.0.1");
        let expected = [
            "crates-io/engine@1.0.1",
            "crates-io/engine-core@1.0.1",
            "crates-io/engine-macros@1.0.1",
            "crates-io/units@0.5.3",
        ];
        assert_eq!(free(&files, policy(std::slice::from_ref(&fixed))), expected);
        let malware = advisory("engine-core", AdvisoryKind::Malicious, ">= 1.0.2");
        let expected = ["crates-io/engine@1.0.1", "crates-io/units@0.5.3"];
        assert_eq!(free(&files, policy(&[fixed, malware])), expected);
    }

    #[test]
    fn the_fix_of_another_project_frees_no_young_version() {
        let fixed = policy(&[advisory("lure", AdvisoryKind::Vulnerable, ">= 1.0.1")]);
        let lure = |first: Release<'_>| {
            let mut files = engine();
            let second = ("1.0.1", 1, &[("units", "=0.5.4")][..]);
            add(&mut files, "lure", &[first, second]);
            free(&files, fixed.clone())
        };
        let only_itself = ["crates-io/lure@1.0.1"];
        // It never needed the other crate, was published at another time, or only a few days ago.
        assert_eq!(lure(("1.0.0", 900, &[])), only_itself);
        assert_eq!(lure(("1.0.0", 890, &[("units", "=0.5.2")])), only_itself);
        assert_eq!(lure(("1.0.0", 100, &[("units", "=0.4.9")])), only_itself);
        let both = ["crates-io/lure@1.0.1", "crates-io/units@0.5.4"];
        assert_eq!(lure(("1.0.0", 900, &[("units", "=0.5.2")])), both);
    }
}
