//! Plans one package by the stored rules.

use cratekeeper_domain::{Format, PackageId, RetentionRule};

use super::candidates::{Candidate, apply};
use super::manifests::ManifestGraph;
use super::outcome::{Fate, StayReason, Unit};
use super::release::ReleaseFacts;
use super::versions;

/// Rules that were applied together. They keep a say for some days after others have replaced them, so a stricter rule gives notice.
#[derive(Debug, Clone, Copy)]
pub struct RuleSet<'a> {
    pub rules: &'a [RetentionRule],
    /// First day on which they have no say. `None` for the rules in force.
    pub until: Option<u32>,
}

/// Puts each release of a package into one unit. Everything counts as used on the day `known_since`.
///
/// The units of an image are in the order of removal, and a part that several share is in the last of them. So whoever finds a newer download
/// must plan again, instead of skipping a unit.
pub fn plan<'a>(
    id: &PackageId,
    releases: &'a [ReleaseFacts],
    sets: &[RuleSet<'a>],
    known_since: u32,
) -> Vec<Unit<'a>> {
    let decide = |candidates: &[Candidate<'a>]| fates(id, candidates, sets, known_since);
    if id.format() == Format::Image {
        return ManifestGraph::new(releases).units(decide);
    }
    versions::units(id, releases, decide)
}

/// A candidate goes on the first day on which each set removes it, or has no say any more.
fn fates<'a>(
    id: &PackageId,
    candidates: &[Candidate<'a>],
    sets: &[RuleSet<'a>],
    known_since: u32,
) -> Vec<Fate<'a>> {
    let by_rules = |rules: &'a [RetentionRule]| {
        let mut fates = vec![None; candidates.len()];
        for rule in rules.iter().filter(|rule| rule.covers(id)) {
            apply(rule, candidates, known_since, &mut fates);
        }
        let or_stays = |fate: Option<Fate<'a>>| fate.unwrap_or(Fate::Stays(StayReason::NoRule));
        fates.into_iter().map(or_stays).collect::<Vec<_>>()
    };
    let in_force = sets.iter().find(|set| set.until.is_none());
    let mut fates = by_rules(in_force.map(|set| set.rules).unwrap_or_default());

    for set in sets {
        let Some(until) = set.until else { continue };
        if fates.iter().filter_map(|it| it.day()).all(|it| it >= until) {
            continue;
        }
        for (fate, earlier) in fates.iter_mut().zip(by_rules(set.rules)) {
            if let Fate::Goes { day, .. } = fate {
                *day = earlier.day().unwrap_or(until).min(until).max(*day);
            }
        }
    }
    fates
}
