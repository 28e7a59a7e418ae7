//! What one rule makes of the versions or images of a package.

use std::cmp::Reverse;
use std::ops::Range;

use cratekeeper_domain::{RetentionRule, VersionSelection, day_of};

use super::outcome::{RetentionOutcome, StayReason};
use super::release::ReleaseTag;
use super::tags::matches;

/// Fewer images can all be running, and are then pulled on the same day when a Kubernetes node is replaced.
const SCANNED_IMAGES_MIN: usize = 10;

/// Releases that a rule sees as one.
pub(super) struct Candidate<'a> {
    pub(super) kind: Kind,
    /// Only those of an image.
    pub(super) tags: Vec<&'a ReleaseTag>,
    pub(super) published_at_ms: u64,
    pub(super) built_at_ms: Option<u64>,
    pub(super) used_on: u32,
    pub(super) pulls: Pulls,
    /// Without days on which many manifests were pulled. So a scan leaves these as they are.
    pub(super) single_pulls: Pulls,
    /// Rules can match its tag `latest`.
    pub(super) is_expendable: bool,
    /// Whether it takes one of the places that `keep` offers. What new builds cannot use must not displace what they can.
    pub(super) counts: bool,
    /// Why it stays, whatever the rules are.
    pub(super) protection: Option<StayReason<'a>>,
}

/// `keep` holds for each kind, so that nightly builds cannot displace releases.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Kind {
    Prerelease,
    Final,
    Tagged,
    Untagged,
}

/// Days on which an image was last pulled.
#[derive(Clone, Copy, Default)]
pub(super) struct Pulls {
    /// Of itself, or of a part that only it has.
    pub(super) certain: Option<u32>,
    /// Also of shared parts and signatures, and other uses after a pull. That can keep this image, but displaces no other.
    pub(super) possible: Option<u32>,
}

impl Pulls {
    /// Adds the pulls of a part or a signature. `is_exclusive` means that no other index names it.
    pub(super) fn add(&mut self, part: Pulls, is_exclusive: bool) {
        self.possible = self.possible.max(part.possible);
        self.certain = self.certain.max(part.certain.filter(|_| is_exclusive));
    }
}

impl Candidate<'_> {
    /// Clients pull `latest` if they name no tag.
    fn matches(&self, rule: &RetentionRule, tag: &ReleaseTag) -> bool {
        matches(rule, &tag.name) && (self.is_expendable || tag.name != "latest")
    }

    /// Returns since when the rule matches it, if it does.
    pub(super) fn matched_at_ms(&self, rule: &RetentionRule) -> Option<u64> {
        match self.kind {
            Kind::Prerelease => Some(self.published_at_ms),
            Kind::Final => (rule.versions == VersionSelection::All).then_some(self.published_at_ms),
            Kind::Untagged => rule.untagged.then_some(self.published_at_ms),
            Kind::Tagged => {
                let matching = self.tags.iter().filter(|tag| self.matches(rule, tag));
                matching.map(|tag| (tag.name != "latest", tag.set_at_ms)).max().map(|it| it.1)
            }
        }
    }

    /// `latest` never displaces another image, even if it can be removed.
    fn counts_for(&self, rule: &RetentionRule) -> bool {
        let is_named = |tag: &&ReleaseTag| tag.name != "latest" && matches(rule, &tag.name);
        self.counts && (self.kind != Kind::Tagged || self.tags.iter().any(is_named))
    }
}

/// Adds the verdict of a rule to those of the rules before it. A fate is `None` until a rule matches.
pub(super) fn apply<'a>(
    rule: &'a RetentionRule,
    candidates: &[Candidate<'a>],
    known_since: u32,
    pauses: &[Range<u32>],
    fates: &mut [Option<RetentionOutcome<'a>>],
) {
    let keep = rule.keep as usize;
    let build = |&(time_ms, at): &(u64, usize)| Some((candidates[at].built_at_ms?, time_ms, at));
    for kind in [Kind::Prerelease, Kind::Final, Kind::Tagged, Kind::Untagged] {
        // Of versions that were published at the same time, the higher one comes later, and so counts as newer.
        let matched: Vec<(u64, usize)> = (candidates.iter().enumerate())
            .filter(|(_, candidate)| candidate.kind == kind)
            .filter_map(|(at, candidate)| Some((candidate.matched_at_ms(rule)?, at)))
            .collect();
        let counted = matched.iter().filter(|(_, at)| candidates[*at].counts_for(rule));
        let is_newest = among_highest(counted.clone().copied().collect(), keep);
        let is_built_last = among_highest(counted.clone().filter_map(build).collect(), keep);

        let was_pulled_last =
            among_pulled_last(&Vec::from_iter(counted.map(|(_, at)| &candidates[*at])), keep);

        for (time_ms, at) in matched {
            let candidate = &candidates[at];
            let other_tag = candidate.tags.iter().find(|tag| !candidate.matches(rule, tag));
            let is_new =
                is_newest((time_ms, at)) || build(&(time_ms, at)).is_some_and(&is_built_last);
            let reason = (candidate.protection)
                .or(other_tag.copied().map(|tag| StayReason::Tag(&tag.name)))
                .or(is_new.then_some(StayReason::Newest(&rule.name)))
                .or(was_pulled_last(candidate).then_some(StayReason::PulledLast(&rule.name)));
            let goes = RetentionOutcome::Goes {
                day: first_day_unused(candidate.used_on.max(known_since), rule, pauses),
                rule: &rule.name,
            };

            let fate = reason.map_or(goes, RetentionOutcome::Stays);
            fates[at] = Some(fates[at].map_or(fate, |earlier| earlier.or_later(fate)));
        }
    }
}

/// Returns the first day on which a rule can mark what was last used on this one. That may have been in the morning, and the next use may be in the
/// evening of the last day.
pub fn first_day_unused(used_on: u32, rule: &RetentionRule, pauses: &[Range<u32>]) -> u32 {
    after_pauses(used_on, used_on.saturating_add(rule.unused_days).saturating_add(1), pauses)
}

/// Returns the end of a wait that would end on `day`. `pauses` are the days on which the registry was off, in ascending order. They do not count.
pub fn after_pauses(began_on: u32, mut day: u32, pauses: &[Range<u32>]) -> u32 {
    for pause in pauses {
        if began_on < pause.start && pause.start <= day {
            day = day.saturating_add(pause.end - pause.start);
        }
    }
    day
}

/// Returns a test whether an image is one of the `keep` that were pulled last, either on any day, or on a day without a scan.
///
/// Single pulls keep a scan from displacing what runs. [`day_of_scan`] keeps it from protecting every image forever, because all tie.
fn among_pulled_last(rivals: &[&Candidate], keep: usize) -> impl Fn(&Candidate) -> bool + use<> {
    let scanned_on = day_of_scan(rivals, keep);
    // Of a scan, only the newest stay. They can be running, because a busy day looks the same once older images are gone.
    let rank = move |image: &Candidate, day: Option<u32>| {
        Some((day?, (day == scanned_on).then_some(image.published_at_ms)))
    };
    let is_last =
        among_highest(rivals.iter().filter_map(|it| rank(it, it.pulls.certain)).collect(), keep);
    let is_last_single =
        among_highest(rivals.iter().filter_map(|it| it.single_pulls.certain).collect(), keep);

    move |image: &Candidate| {
        rank(image, image.pulls.possible).is_some_and(&is_last)
            || image.single_pulls.possible.is_some_and(&is_last_single)
    }
}

/// Returns the day on which all images were pulled that existed then. Such a day does not show which of them run.
fn day_of_scan(images: &[&Candidate], keep: usize) -> Option<u32> {
    let day = images.iter().filter_map(|it| it.pulls.certain).min()?;
    let scanned = images.iter().filter(|it| it.pulls.certain == Some(day));

    let is_complete =
        images.iter().all(|it| it.pulls.certain.is_some() || day <= day_of(it.published_at_ms));
    (is_complete && SCANNED_IMAGES_MIN.max(keep.saturating_add(1)) <= scanned.count())
        .then_some(day)
}

/// Returns a test whether a key is at least as high as the lowest of the `count` highest `keys`. If there are fewer, every key is.
fn among_highest<K: Ord + Copy>(mut keys: Vec<K>, count: usize) -> impl Fn(K) -> bool {
    keys.sort_unstable_by_key(|key| Reverse(*key));
    let lowest = count.checked_sub(1).map(|last| keys.get(last).copied());
    move |key| lowest.is_some_and(|lowest| Some(key) >= lowest)
}
