//! Since when the registry has known advisories, removals and security fixes, folded from the events of the history.

use std::collections::{BTreeMap, BTreeSet};

use crate::event::{Event, PolicyEvent, PublicEvent, RecordedEvent, UpstreamEvent};
use crate::krate::Version;
use crate::mirror::{Advisory, CrateAdvisories, PublicAdvisory};
use crate::name::UpstreamCrateId;
use crate::name::crate_name::canonicalize;
use crate::state::mirror::fix_parts::FixParts;
use crate::state::mirror::policy::Policy;
use crate::state::mirror::upstream::{UpstreamCrate, UpstreamVersion};

/// Maximum time until nodes have a change of OSV, and until the history has an advisory that was known before the first use of its version.
const ADVISORY_LAG_MS: u64 = 10 * 60 * 1000;
/// OSV exports its reports this often (`exporter.yaml` in google/osv.dev). No node can read a change before that.
const EXPORT_INTERVAL_MS: u64 = 15 * 60 * 1000;

/// Something that the registry has known for a period.
pub(super) struct TimedFact<T> {
    pub(super) value: T,
    pub(super) from_ms: u64,
    /// `None` if it still holds.
    pub(super) until_ms: Option<u64>,
}

impl<T> TimedFact<T> {
    pub(super) fn holds_at(&self, at_ms: u64) -> bool {
        self.from_ms <= at_ms && self.until_ms.is_none_or(|end_ms| at_ms < end_ms)
    }
}

/// All states of the advisories about crates.
#[derive(Default)]
pub struct PolicyHistory {
    /// By the canonical name of the crate.
    advisories: BTreeMap<String, Vec<TimedFact<(Advisory, PublicAdvisory)>>>,
    parts_of_fixes: BTreeMap<UpstreamCrateId, BTreeMap<Version, u64>>,
    /// True if a bundle was imported.
    pub has_imports: bool,
}

impl PolicyHistory {
    /// Adds the next event of the policy.
    pub fn fold(&mut self, recorded: &RecordedEvent) {
        match &recorded.event {
            Event::Policy(PolicyEvent::AdvisoriesRead { changed, gone }) => {
                let ended = BTreeSet::from_iter(gone.iter().chain(changed.iter().map(|it| &it.id)));
                let all = self.advisories.values_mut().flatten();
                for state in all.filter(|it| ended.contains(&it.value.0.id)) {
                    state.until_ms.get_or_insert(recorded.time_ms);
                }
                for advisory in changed {
                    let name = advisory.package.as_str().to_owned();
                    self.advisories.entry(name).or_default().push(TimedFact {
                        value: (advisory.clone(), advisory.into()),
                        from_ms: recorded.time_ms,
                        until_ms: None,
                    });
                }
            }
            Event::Policy(PolicyEvent::BundleImported { .. }) => self.has_imports = true,
            _ => {}
        }
    }

    /// Finds the versions of other crates that the fixes of this one have needed since a time. Call it after the last event.
    pub fn find_parts_of_fixes<E>(
        &mut self,
        krate: &UpstreamCrateId,
        since_ms: u64,
        mut load: impl FnMut(&UpstreamCrateId) -> Result<Option<UpstreamCrate>, E>,
    ) -> Result<(), E> {
        let states = self.advisories.get(&canonicalize(krate.lower_name()));
        let all = states.into_iter().flatten();
        for known in all.filter(|it| !it.value.0.patched.is_empty()) {
            let mut policy = Policy::default();
            policy.advisories.record(std::slice::from_ref(&known.value.0), &[]);
            let parts = FixParts::find(&policy, [krate.clone()].into(), since_ms, &mut load)?;
            for (part, versions) in parts.versions {
                let times = self.parts_of_fixes.entry(part).or_default();
                for version in versions {
                    // The oldest state comes first.
                    times.entry(version).or_insert(known.from_ms);
                }
            }
        }
        Ok(())
    }

    /// The history lacks what OSV reports about crates. That counts from its last change, and never precedes RustSec's own report.
    pub(super) fn advisories_about<'a>(
        &'a self,
        krate: &UpstreamCrateId,
        today: &'a CrateAdvisories,
    ) -> Vec<TimedFact<&'a PublicAdvisory>> {
        let states = self.advisories.get(&canonicalize(krate.lower_name()));
        let borrowed = states.into_iter().flatten().map(|known| TimedFact {
            value: &known.value.1,
            from_ms: known.from_ms,
            until_ms: known.until_ms,
        });
        let mut all = Vec::from_iter(borrowed);

        for value in today.about(krate.lower_name()).iter().filter(|it| it.changed_s > 0) {
            let recorded_ms =
                all.iter().find(|it| it.value.id == value.id).map_or(0, |it| it.from_ms);
            // The revision of a list is the time at which it was read.
            let from_ms = latest_read_ms(value).min(today.osv_revision()).max(recorded_ms);
            all.push(TimedFact { value, from_ms, until_ms: None });
        }
        all
    }

    pub(super) fn part_of_fix_ms(&self, krate: &UpstreamCrateId, version: &Version) -> Option<u64> {
        self.parts_of_fixes.get(krate)?.get(version).copied()
    }
}

/// The removals and imports of a mirrored crate. It can stay empty if there are none.
#[derive(Default)]
pub struct CrateHistory {
    removed: BTreeMap<Version, u64>,
    /// Time of the last import.
    imported_ms: Option<u64>,
}

impl CrateHistory {
    /// Adds the next event of the crate.
    pub fn fold(&mut self, recorded: &RecordedEvent) {
        let Event::Upstream(UpstreamEvent::IndexRead { lines, gone, .. }) = &recorded.event else {
            return;
        };
        if !self.removed.is_empty() {
            let listed = lines.lines().into_iter().map(|line| line.version);
            let gone = BTreeSet::from_iter(gone);
            for returned in listed.filter(|version| !gone.contains(version)) {
                self.removed.remove(&returned);
            }
        }
        for version in gone {
            self.removed.entry(version.clone()).or_insert(recorded.time_ms);
        }
        // The registry itself is the author of what it has read from an upstream.
        if recorded.actor.login.is_some() {
            self.imported_ms = Some(recorded.time_ms);
        }
    }

    pub(super) fn removed_ms(&self, recorded: &UpstreamVersion) -> Option<u64> {
        let removed_ms = self.removed.get(&recorded.line.version).copied();
        removed_ms.filter(|_| recorded.gone)
    }

    pub(super) fn has_imported(&self, recorded: &UpstreamVersion) -> bool {
        self.imported_ms.is_some() && recorded.published_ms <= self.imported_ms
    }
}

/// The removals of a public package, and the advisories about its versions in use. It needs no events if there are none.
pub struct PublicHistory {
    removed: BTreeMap<String, u64>,
    used: BTreeMap<String, u64>,
    /// By the ID of an advisory and a version: when the history learned that it affects the version.
    reported: BTreeMap<String, BTreeMap<String, u64>>,
    now_ms: u64,
}

impl PublicHistory {
    /// `used` has the time of the first download of each version.
    pub fn new(used: BTreeMap<String, u64>, now_ms: u64) -> PublicHistory {
        PublicHistory { removed: BTreeMap::new(), used, reported: BTreeMap::new(), now_ms }
    }

    /// Adds the next event of the package.
    pub fn fold(&mut self, recorded: &RecordedEvent) {
        match &recorded.event {
            Event::Public(PublicEvent::PublicVersionRemoved { version }) => {
                self.removed.insert(version.clone(), recorded.time_ms);
            }
            Event::Public(PublicEvent::PublicVersionRestored { version }) => {
                self.removed.remove(version);
            }
            Event::Public(PublicEvent::PublicVersionReported { version, advisories, .. }) => {
                for id in advisories {
                    let times = self.reported.entry(id.clone()).or_default();
                    times.entry(version.clone()).or_insert(recorded.time_ms);
                }
            }
            _ => {}
        }
    }

    /// Returns the versions that were removed until this time, and still are.
    pub fn removed_at(&self, at_ms: u64) -> BTreeSet<String> {
        let earlier = self.removed.iter().filter(|(_, time_ms)| **time_ms <= at_ms);
        earlier.map(|(version, _)| version.clone()).collect()
    }

    pub(super) fn removed_ms(&self, version: &str) -> Option<u64> {
        self.removed.get(version).copied()
    }

    /// Returns the advisories that affect or fix a version.
    pub(super) fn known<'a>(
        &self,
        advisories: &'a [PublicAdvisory],
        version: &str,
    ) -> Vec<TimedFact<&'a PublicAdvisory>> {
        let known = advisories.iter().filter_map(|advisory| {
            Some(TimedFact {
                value: advisory,
                from_ms: self.known_since_ms(advisory, version)?,
                until_ms: None,
            })
        });
        known.collect()
    }

    /// The history has only advisories about versions in use. For others, the time of their last change is the earliest that is certain.
    fn known_since_ms(&self, advisory: &PublicAdvisory, version: &str) -> Option<u64> {
        let read_ms = latest_read_ms(advisory).min(self.now_ms);
        let since_ms = |version: &str, reported_ms: u64| {
            let used_ms = self.used.get(version).copied().unwrap_or_default();
            // An advisory that was known at the first download is recorded soon after it.
            if reported_ms <= used_ms + ADVISORY_LAG_MS {
                reported_ms.min(read_ms)
            } else {
                reported_ms
            }
        };
        let reports = self.reported.get(&advisory.id);
        if advisory.affects(version) {
            let reported_ms = reports.and_then(|times| times.get(version).copied());
            return Some(since_ms(version, reported_ms.unwrap_or(self.now_ms)));
        }
        let others = reports.into_iter().flatten();
        let first_ms = others.map(|(other, at_ms)| since_ms(other, *at_ms)).min();
        advisory.is_fixed_by(version).then_some(first_ms.unwrap_or(read_ms))
    }
}

/// Returns the time by which all nodes have the last change of a report.
fn latest_read_ms(advisory: &PublicAdvisory) -> u64 {
    advisory.changed_s.saturating_mul(1000).saturating_add(EXPORT_INTERVAL_MS + ADVISORY_LAG_MS)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{AffectedRange, Format};

    #[test]
    fn a_fix_is_known_only_after_the_next_export_was_read() {
        let advisory = PublicAdvisory {
            ranges: vec![AffectedRange::parse_stored(Format::Npm, "!1.0.1").unwrap()],
            ..PublicAdvisory::reconstruct(Format::Npm, "GHSA-1", "", None)
        };
        let history = PublicHistory::new(BTreeMap::new(), u64::MAX);
        let since_ms = history.known_since_ms(&advisory, "1.0.1");
        assert_eq!(since_ms, Some(25 * 60 * 1000));
    }
}
