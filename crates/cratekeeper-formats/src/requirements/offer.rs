//! The versions of a package that some client chooses for a requirement.
//!
//! Clients differ in what they can use, such as a platform, and in what they avoid, such as prereleases. Each combination is a view of the versions, and
//! has its own best match. Several requirements together can lead to a lower version, but one of them then rejects the next higher one. So it is enough
//! to keep the highest of each run of versions that a requirement accepts.

use std::collections::BTreeMap;

use cratekeeper_domain::format::order::{VersionOrder, is_version};
use cratekeeper_domain::format::ranges::{AcceptedVersions, RankedVersion};
use cratekeeper_domain::{Format, PackageId};

use super::extract::Extract;
use super::outline::{DISCOURAGED, Outline, PRERELEASE, YANKED};
use super::statements::Role;
use crate::maven::requirements::{folder_of, is_plain_version, is_range, pinned_version};

/// Maximum number of comparisons for all requirements on a package. Further ranges are unclear.
const TESTS_MAX: usize = 4_000_000;

pub struct Offer<'a> {
    format: Format,
    package: &'a Outline,
    /// The highest first, each with the hashes of its variant and its drawbacks.
    ranked: Vec<(RankedVersion, String, u8)>,
    /// Versions whose place in the order is unknown, so that any range may choose them.
    unranked: Vec<&'a str>,
    /// Whether a view includes yanked versions, and its indexes of `ranked`.
    views: Vec<(bool, Vec<usize>)>,
    tests_left: usize,
}

impl<'a> Offer<'a> {
    pub fn new(id: &PackageId, package: &'a Outline, extract: &Extract) -> Offer<'a> {
        let format = id.format();
        let (mut ranked, mut unranked) = (Vec::new(), Vec::new());
        // Go has no ranges, so it needs no order.
        for (text, known) in package.versions().take_while(|_| format != Format::Go) {
            let Some(version) = RankedVersion::parse(format, text) else {
                unranked.push(text);
                continue;
            };
            let own = extract.of(text).into_iter();
            let variant = own.flat_map(|own| own.find(Role::Variant, ""));
            let bits = known.drawbacks
                | (u8::from(version.is_prerelease()) * PRERELEASE)
                | (u8::from(id.is_snapshot(version.as_str())) * DISCOURAGED);
            ranked.push((version, variant.map(|(hash, _)| hash).collect(), bits));
        }
        ranked.sort_by(|(one, ..), (other, ..)| other.rank().cmp(one.rank()));

        Offer { format, package, views: views(&ranked), ranked, unranked, tests_left: TESTS_MAX }
    }

    /// Returns `None` if the requirement is unclear.
    pub fn choose(&mut self, requirement: &str) -> Option<Vec<&'a str>> {
        let text = requirement.trim();
        if let Some(tagged) = self.package.tags.get(text) {
            return Some(Vec::from_iter(self.package.find(tagged)));
        }
        let names_one = match self.format {
            Format::Maven if is_range(text) => false,
            Format::Maven if !is_plain_version(text) => return None,
            Format::Go if !is_version(Format::Go, text) => return None,
            format => format.facts().requires_one_version,
        };
        if names_one {
            let incompatible = format!("{text}+incompatible");
            let spellings =
                [text, &*folder_of(text), &*incompatible].map(|it| self.package.find(it));
            return Some(spellings.into_iter().flatten().collect());
        }

        let accepted = AcceptedVersions::parse(self.format, text)?;
        let mut chosen: Vec<usize> = match self.pinned(text) {
            Some(equal) => equal.filter(|at| self.fits(&accepted, *at)).collect(),
            None => self.best(&accepted, has_gaps(text))?,
        };
        chosen.sort_unstable();
        chosen.dedup();

        // npm takes `latest` if it fits, even if there are higher versions.
        let tagged = self.package.tags.get("latest");
        let latest = tagged.and_then(|it| RankedVersion::parse(self.format, it));
        let preferred = latest.iter().filter(|it| accepted.contain(it));
        let all = chosen.iter().map(|at| &self.ranked[*at].0).chain(preferred);
        let pin = pinned_version(text).filter(|_| self.format == Format::Maven);
        let folder = pin.map(folder_of);
        let names = all.map(RankedVersion::as_str).chain(pin).chain(folder.as_deref());
        let existing = names.filter_map(|name| self.package.find(name));
        let versions = Vec::from_iter(existing.chain(self.unranked.iter().copied()));
        self.tests_left = self.tests_left.checked_sub(versions.len())?;
        Some(versions)
    }

    fn fits(&self, accepted: &AcceptedVersions, at: usize) -> bool {
        accepted.contain(&self.ranked[at].0)
    }

    /// Returns the versions that equal the only one that a requirement allows: its spellings, platforms and builds, even yanked ones.
    fn pinned(&self, requirement: &str) -> Option<std::ops::Range<usize>> {
        let text = requirement.trim_start_matches(['=', ' ']);
        let is_one = !text.contains([',', ' ', '*', '|', '+']);
        let pin = RankedVersion::parse(self.format, text).filter(|_| is_one)?;
        let first = self.ranked.partition_point(|it| it.0.rank() > pin.rank());
        Some(first..self.ranked.partition_point(|it| it.0.rank() >= pin.rank()))
    }

    fn best(&mut self, accepted: &AcceptedVersions, has_gaps: bool) -> Option<Vec<usize>> {
        let mut chosen = Vec::new();
        // Views with yanked versions come last. They count if nothing else fits, because lock files still get these.
        let mut has_usable = false;
        for (with_yanked, view) in &self.views {
            if *with_yanked && has_usable {
                break;
            }
            let mut top_of_run: Option<&VersionOrder> = None;
            for at in view {
                self.tests_left = self.tests_left.checked_sub(1)?;
                let (version, ..) = &self.ranked[*at];
                let is_below_top = top_of_run.is_some_and(|top| top != version.rank());
                if is_below_top && !has_gaps {
                    break;
                } else if !accepted.contain(version) {
                    top_of_run = top_of_run.filter(|_| !is_below_top);
                } else if !is_below_top {
                    top_of_run = Some(version.rank());
                    has_usable |= !with_yanked;
                    chosen.push(*at);
                }
            }
        }
        Some(chosen)
    }
}

/// Returns whether a requirement can reject a version between two that it accepts.
fn has_gaps(requirement: &str) -> bool {
    requirement.contains(['!', '|']) || requirement.matches(['[', '(']).count() > 1
}

/// Returns a view for each variant and each set of drawbacks that a client may tolerate.
fn views(ranked: &[(RankedVersion, String, u8)]) -> Vec<(bool, Vec<usize>)> {
    let mut variants = BTreeMap::<&str, Vec<usize>>::new();
    for (at, (_, variant, _)) in ranked.iter().enumerate() {
        variants.entry(variant).or_default().push(at);
    }

    let mut views = Vec::new();
    for members in variants.values() {
        let present = members.iter().fold(0, |all, at| all | ranked[*at].2);
        for tolerated in (0..=present).filter(|bits| bits & !present == 0) {
            let mut view = members.clone();
            view.retain(|at| ranked[*at].2 & !tolerated == 0);
            views.push((tolerated & YANKED != 0, view));
        }
    }
    views.sort_by_key(|(with_yanked, _)| *with_yanked);
    views
}
