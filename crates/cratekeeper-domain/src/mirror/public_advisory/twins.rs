//! Joins reports about the same vulnerability. For Python and Go, most have two: one of GitHub with a rating, and one of the language's own database
//! without. Alone, the second would count as severe, and an exception for the first would not cover it.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use super::{PublicAdvisory, cve_in, is_cve};
use crate::mirror::advisory::AdvisoryKind;

/// The report of the first of these databases names a joined advisory, because exceptions and the history already have its ID.
const NAMING_PREFIXES: [&str; 2] = ["RUSTSEC-", "GHSA-"];

/// Joins what one exception may accept. Two reports of one database can be about different flaws, and each report about malware can later
/// name more versions. So these stay apart.
pub(super) fn join(advisories: Vec<PublicAdvisory>) -> Vec<PublicAdvisory> {
    join_if(advisories, |first, twin| {
        !twin.is_malware() && first.id.split('-').next() != twin.id.split('-').next()
    })
}

/// Also joins those, so that an audit has one finding for each CVE.
pub(super) fn join_all(advisories: Vec<PublicAdvisory>) -> Vec<PublicAdvisory> {
    // RustSec gives one alias to different flaws, and the dismissal of one must not cover the others.
    join_if(advisories, |first, twin| !(first.is_only_in_rustsec() && twin.is_only_in_rustsec()))
}

/// Joins reports that share an ID. The versions of all count, and the highest rating.
fn join_if(
    mut advisories: Vec<PublicAdvisory>,
    may_join: fn(&PublicAdvisory, &PublicAdvisory) -> bool,
) -> Vec<PublicAdvisory> {
    advisories.sort_by_key(|report| {
        let is_from_osv = report.changed_s > 0;
        (
            is_from_osv,
            NAMING_PREFIXES.map(|it| !report.id.starts_with(it)),
            Reverse(report.severity),
        )
    });

    let mut joined: Vec<PublicAdvisory> = Vec::new();
    let mut originals: BTreeMap<String, usize> = BTreeMap::new();
    let mut places: BTreeMap<(bool, String), usize> = BTreeMap::new();
    for twin in advisories {
        // Malware stays apart from vulnerabilities, so that accepting one never accepts more than its report says.
        let keys = Vec::from_iter(twin.ids().map(|id| (twin.is_malware(), id.clone())));
        let sharing = keys.iter().filter_map(|key| places.get(key).copied());
        let candidates = sharing.filter(|place| may_join(&joined[*place], &twin));
        // Versions that only the twin names must not get the lower of two ratings.
        let shared = candidates.min_by_key(|place| Reverse(joined[*place].rating()));
        let original = originals.get(&twin.id).copied();
        let place = original.or(shared).unwrap_or(joined.len());
        match joined.get_mut(place) {
            Some(first) => merge(first, &twin),
            None => {
                originals.insert(twin.id.clone(), place);
                joined.push(twin);
            }
        }
        for (_, id) in keys {
            places.entry((joined[place].is_malware(), id)).or_insert(place);
        }
    }
    joined
}

/// Returns one advisory for each CVE in the reports of a distribution. The report about a CVE has its rating and its exact fix, so a notice
/// that bundles CVEs only adds its ID to that. It stands in for the reports that are missing.
pub(super) fn join_by_cve(mut reports: Vec<PublicAdvisory>) -> Vec<PublicAdvisory> {
    // Reports without the prefix of their distribution are no longer updated.
    reports.sort_by_key(|it| (cve_in(&it.id).is_none(), is_cve(&it.id)));
    let mut by_cve: BTreeMap<String, PublicAdvisory> = BTreeMap::new();
    let mut stand_ins: BTreeMap<String, PublicAdvisory> = BTreeMap::new();
    for mut report in reports {
        if let Some(cve) = cve_in(&report.id).map(str::to_owned) {
            let severity = report.severity;
            let first = by_cve.entry(cve).or_insert(report);
            first.severity = first.severity.or(severity);
        } else if report.aliases.is_empty() {
            by_cve.insert(report.id.clone(), report);
        } else {
            for cve in std::mem::take(&mut report.aliases) {
                if let Some(known) = by_cve.get_mut(&cve) {
                    known.aliases.push(report.id.clone());
                    continue;
                }
                let stand_in = stand_ins
                    .entry(cve.clone())
                    .or_insert_with(|| PublicAdvisory { id: cve, ..report.clone() });
                absorb(stand_in, &report);
            }
        }
    }
    by_cve.into_values().chain(stand_ins.into_values()).collect()
}

fn merge(first: &mut PublicAdvisory, twin: &PublicAdvisory) {
    if twin.is_malware() {
        first.kind = AdvisoryKind::Malicious;
    }
    if first.summary.is_empty() {
        first.summary.clone_from(&twin.summary);
    }
    first.severity = first.severity.max(twin.severity);
    first.changed_s = first.changed_s.max(twin.changed_s);
    first.is_unimportant &= twin.is_unimportant;
    absorb(first, twin);
}

fn absorb(rated: &mut PublicAdvisory, twin: &PublicAdvisory) {
    for id in twin.ids() {
        if !rated.is_named(id) {
            rated.aliases.push(id.clone());
        }
    }
    // Single versions can be thousands, so they are not compared one by one.
    if rated.ranges != twin.ranges {
        rated.ranges.extend_from_slice(&twin.ranges);
    }
}
