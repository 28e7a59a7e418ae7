//! Which versions of a file package belong together, and which must stay.

use cratekeeper_domain::format::order::{VersionOrder, is_version};
use cratekeeper_domain::format::plain::PlainOrder;
use cratekeeper_domain::format::prerelease::{Prerelease, is_stable};
use cratekeeper_domain::format::without_platform;
use cratekeeper_domain::{Format, PackageId};

use super::candidates::{Candidate, Kind, Pulls};
use super::outcome::{RetentionOutcome, StayReason, Unit};
use super::release::ReleaseFacts;

/// The spellings and platforms of a version.
struct VersionGroup {
    /// Positions in the list of releases, in ascending order.
    members: Vec<usize>,
    is_prerelease: bool,
    is_valid: bool,
}

impl VersionGroup {
    /// Groups all versions of a package. The lowest comes first.
    fn all(id: &PackageId, releases: &[ReleaseFacts]) -> Vec<VersionGroup> {
        let format = id.format();
        // Any text is a version of plain files, such as `v2` or a commit, and has no other spelling.
        let is_free = format.facts().is_opaque;
        let key = |version| {
            (
                VersionOrder::of(format, version),
                Prerelease::of(id, version),
                is_free.then_some(version),
            )
        };
        let keys: Vec<_> = releases.iter().map(|it| key(&*it.name)).collect();
        let mut order: Vec<usize> = (0..releases.len()).collect();
        order.sort_by_key(|at| &keys[*at]);

        let groups = order.chunk_by(|one, other| keys[*one].cmp(&keys[*other]).is_eq());
        let group = |members: &[usize]| {
            let is_prerelease = keys[members[0]].1.is_some();
            let mut names = members.iter().map(|at| &releases[*at].name);
            VersionGroup {
                members: members.to_vec(),
                is_prerelease,
                is_valid: is_free || is_prerelease || names.all(|name| is_version(format, name)),
            }
        };
        groups.map(group).collect()
    }

    fn releases<'a>(
        &self,
        all: &'a [ReleaseFacts],
    ) -> impl Iterator<Item = &'a ReleaseFacts> + Clone {
        self.members.iter().map(move |at| &all[*at])
    }

    fn is_usable(&self, all: &[ReleaseFacts]) -> bool {
        self.releases(all).any(|release| !release.is_withdrawn)
    }

    /// Returns why an owner keeps one of the versions.
    fn kept<'a>(&self, all: &'a [ReleaseFacts]) -> Option<&'a str> {
        self.releases(all).find_map(|it| it.kept.as_deref())
    }

    /// Returns the first tag in the alphabet that names one of the versions.
    fn tag<'a>(&self, all: &'a [ReleaseFacts]) -> Option<&'a str> {
        let tags = self.releases(all).flat_map(|release| &release.tags);
        tags.map(|tag| tag.name.as_str()).min()
    }

    /// Returns the key that finds the highest version of plain files. Names such as commit IDs have no order, so the newest counts.
    fn plain_rank(&self, all: &[ReleaseFacts]) -> (Option<PlainOrder>, u64) {
        let release = &all[self.members[0]];
        (PlainOrder::of(&release.name), release.published_at_ms)
    }

    fn candidate<'a>(&self, all: &'a [ReleaseFacts], is_highest: bool) -> Candidate<'a> {
        let times = self.releases(all).map(|release| release.published_at_ms);
        let uses = self.releases(all).map(ReleaseFacts::used_on);
        let first = &all[self.members[0]];
        let protection = (self.kept(all).map(StayReason::Kept))
            .or(first.folder_of.as_deref().map(StayReason::FolderOf))
            .or((!self.is_valid).then_some(StayReason::InvalidVersion))
            .or((is_highest && !first.is_expendable).then_some(StayReason::Highest))
            .or(self.tag(all).map(StayReason::Tag));
        Candidate {
            kind: if self.is_prerelease { Kind::Prerelease } else { Kind::Final },
            tags: Vec::new(),
            published_at_ms: times.max().unwrap_or_default(),
            built_at_ms: None,
            used_on: uses.max().unwrap_or_default(),
            pulls: Pulls::default(),
            single_pulls: Pulls::default(),
            is_expendable: first.is_expendable,
            counts: self.is_valid && self.is_usable(all),
            protection,
        }
    }
}

/// Returns the versions of a package as units, the lowest first.
pub(super) fn units<'a>(
    id: &PackageId,
    releases: &'a [ReleaseFacts],
    decide: impl FnOnce(&[Candidate<'a>]) -> Vec<RetentionOutcome<'a>>,
) -> Vec<Unit<'a>> {
    let groups = VersionGroup::all(id, releases);
    let highest = highest(id.format(), &groups, releases);
    let candidates: Vec<Candidate> = (groups.iter().enumerate())
        .map(|(at, group)| group.candidate(releases, highest.contains(&at)))
        .collect();

    let fates = decide(&candidates);
    let decided = groups.into_iter().zip(candidates).zip(fates);
    let units = decided.map(|((group, candidate), fate)| Unit {
        releases: group.members,
        used_on: candidate.used_on,
        fate,
    });
    units.collect()
}

/// Returns the positions of all groups that some client can regard as the highest. Usually, that is only one.
fn highest(format: Format, groups: &[VersionGroup], releases: &[ReleaseFacts]) -> Vec<usize> {
    // Clients can prefer a lower version to Maven's `2.0-rc1`, to Go's `v2.0.0+incompatible`, or to a gem for another platform.
    let is_ordinary = |version: &str| {
        is_stable(format, version)
            && !version.contains('+')
            && without_platform(format, version) == version
    };
    let is_free = format.facts().is_opaque;

    let mut found = Vec::new();
    for accepts_withdrawn in [true, false] {
        let last = |accepts_prerelease: bool, accepts: &dyn Fn(&str) -> bool| {
            let mut accepted = groups.iter().enumerate().filter(|(_, group)| {
                let mut members = group.releases(releases);
                group.is_valid
                    && (accepts_prerelease || !group.is_prerelease)
                    && members
                        .any(|it| (accepts_withdrawn || !it.is_withdrawn) && accepts(&it.name))
            });
            let best = if is_free {
                accepted.max_by_key(|(at, group)| (group.plain_rank(releases), *at))
            } else {
                accepted.next_back()
            };
            best.map(|(at, _)| at)
        };
        found.extend(last(false, &|_| true).or_else(|| last(true, &|_| true)));
        found.extend(last(false, &|version| is_stable(format, version)));
        found.extend(last(false, &is_ordinary));
    }
    found
}
