//! Plans one package by the stored rules.

use std::ops::Range;

use cratekeeper_domain::{Format, PackageId, RetentionRule};

use super::candidates::{Candidate, apply};
use super::manifests::ManifestGraph;
use super::outcome::{RetentionOutcome, StayReason, Unit};
use super::release::ReleaseFacts;
use super::versions;
use crate::wildcard::fits;

/// Puts each release of a package into one unit. Everything counts as used on the day `known_since`.
///
/// The units of an image are in the order of removal, and a part that several share is in the last of them. So whoever finds a newer download
/// must plan again, instead of skipping a unit.
pub fn plan<'a>(
    id: &PackageId,
    releases: &'a [ReleaseFacts],
    rules: &'a [RetentionRule],
    known_since: u32,
    pauses: &[Range<u32>],
) -> Vec<Unit<'a>> {
    let decide = |candidates: &[Candidate<'a>]| -> Vec<RetentionOutcome<'a>> {
        let mut fates = vec![None; candidates.len()];
        for rule in rules.iter().filter(|rule| rule.covers(id)) {
            apply(rule, candidates, known_since, pauses, &mut fates);
        }
        fates
            .into_iter()
            .map(|fate| fate.unwrap_or(RetentionOutcome::Stays(StayReason::NoRule)))
            .collect()
    };

    if id.format() == Format::Image {
        return ManifestGraph::new(releases).units(decide);
    }
    versions::units(id, releases, decide)
}

/// Returns whether `mild` keeps releases that `strict` alone would remove. Of two patterns, one must include the other.
pub fn overrules(mild: &RetentionRule, strict: &RetentionRule) -> bool {
    let is_shared = |tag: &String| strict.tags.iter().any(|it| fits(it, tag) || fits(tag, it));
    let shares_images = (mild.untagged && strict.untagged) || mild.tags.iter().any(is_shared);
    let mut patterns =
        mild.packages.iter().filter(|it| shares_images || it.format() != Format::Image);

    (strict.keep < mild.keep || strict.unused_days < mild.unused_days)
        && patterns.any(|own| strict.packages.iter().any(|it| it.covers(own) || own.covers(it)))
}
