//! Which manifests of an image belong together, and in which order they can go.

use std::collections::{BTreeSet, HashMap};

use cratekeeper_domain::RetentionRule;
use cratekeeper_domain::limits::TAGS_PER_REMOVAL_MAX;

use super::candidates::{Candidate, Kind, Pulls};
use super::outcome::{RetentionOutcome, StayReason, Unit};
use super::release::{ReleaseFacts, ReleaseTag};
use super::tags::highest_version_tags;
use crate::image::attached::{subject_of, tags_about};

/// The manifests of an image, by their positions in the list. A manifest belongs to the indexes that name it, and to what it describes.
pub struct ManifestGraph<'a> {
    manifests: &'a [ReleaseFacts],
    links: Vec<Links<'a>>,
}

#[derive(Clone, Default)]
struct Links<'a> {
    parts: Vec<usize>,
    indexes: Vec<usize>,
    /// What it describes, as a referrer or by a tag of cosign.
    subjects: Vec<usize>,
    /// Its tags, except for those that only attach it to a subject here.
    own_tags: Vec<&'a ReleaseTag>,
    /// The manifests whose index or subject it is.
    belongings: Vec<usize>,
}

impl Links<'_> {
    fn holders(&self) -> impl Iterator<Item = usize> {
        self.indexes.iter().chain(&self.subjects).copied()
    }

    /// Returns whether it is only there for other manifests. It then shares their fate.
    fn is_attached(&self) -> bool {
        self.own_tags.is_empty() && self.holders().next().is_some()
    }
}

impl<'a> ManifestGraph<'a> {
    pub fn new(manifests: &'a [ReleaseFacts]) -> ManifestGraph<'a> {
        let names = manifests.iter().map(|manifest| manifest.name.as_str());
        let positions: HashMap<&str, usize> = names.zip(0..).collect();
        let find = |digest: &str| positions.get(digest).copied();

        let mut links = vec![Links::default(); manifests.len()];
        for (at, manifest) in manifests.iter().enumerate() {
            for part in manifest.parts.iter().filter_map(|digest| find(digest)) {
                links[at].parts.push(part);
                links[at].belongings.push(part);
                links[part].indexes.push(at);
            }
            let mut subjects = Vec::from_iter(manifest.subject.as_deref().and_then(find));
            for tag in &manifest.tags {
                match subject_of(&tag.name).as_deref().and_then(find) {
                    Some(subject) => subjects.push(subject),
                    None => links[at].own_tags.push(tag),
                }
            }
            for subject in &subjects {
                links[*subject].belongings.push(at);
            }
            links[at].subjects = subjects;
        }
        ManifestGraph { manifests, links }
    }

    /// Returns whether a manifest is a part or a signature of another one.
    pub fn belongs(&self, manifest: usize) -> bool {
        self.links[manifest].holders().next().is_some()
    }

    /// Returns the parts and signatures of a removed manifest that nothing needs without those that are `gone`.
    pub fn left_over(&self, removed: usize, gone: &BTreeSet<usize>) -> BTreeSet<usize> {
        let digest = &self.manifests[removed].name;
        let is_left_over = |at: &usize| {
            let (manifest, links) = (&self.manifests[*at], &self.links[*at]);
            // A tag such as `sha256-….backup` is not one of cosign.
            let has_belonged = links.indexes.contains(&removed)
                || manifest.subject.as_ref() == Some(digest)
                || tags_about(digest).any(|(tag, _)| manifest.tags.iter().any(|it| it.name == tag));
            let has_own_tag = links.own_tags.iter().any(|tag| subject_of(&tag.name).is_none());
            let is_needed = has_own_tag || links.holders().any(|it| !gone.contains(&it));
            has_belonged && !is_needed && !gone.contains(at)
        };
        self.links[removed].belongings.iter().copied().filter(is_left_over).collect()
    }

    /// Returns the tagged images that compete for the places of `keep`, each after the time of its tag. The newest comes first.
    pub fn contenders(&self, rule: &RetentionRule) -> Vec<(u64, usize)> {
        let contender = |at| {
            let image = self.candidate(at, false);
            let competes = image.counts && image.kind == Kind::Tagged;
            image.matched_at_ms(rule).zip(competes.then_some(at))
        };
        let mut found = Vec::from_iter((0..self.manifests.len()).filter_map(contender));
        found.sort_unstable_by(|one, other| other.cmp(one));
        found
    }

    /// Returns a manifest and all that can go with it: its parts, and what describes any of them.
    pub fn with_belongings(&self, manifest: usize) -> Vec<&'a ReleaseFacts> {
        let (mut found, mut left) = (BTreeSet::new(), vec![manifest]);
        while let Some(next) = left.pop() {
            if found.insert(next) {
                left.extend(&self.links[next].belongings);
            }
        }
        let all = self.manifests;
        found.into_iter().map(|at| &all[at]).collect()
    }

    /// Returns the manifests as units, in the order of removal.
    pub(super) fn units(
        &self,
        decide: impl FnOnce(&[Candidate<'a>]) -> Vec<RetentionOutcome<'a>>,
    ) -> Vec<Unit<'a>> {
        let (upward, circular) = self.belongings_first();
        let candidates = self.candidates(&upward);
        let fates = decide(&candidates);

        let mut units: Vec<Unit> = Vec::new();
        // For each manifest, the position of its unit.
        let mut homes = vec![0; fates.len()];
        for at in circular {
            homes[at] = units.len();
            units.push(Unit {
                releases: vec![at],
                used_on: self.manifests[at].used_on(),
                fate: RetentionOutcome::Stays(StayReason::Circular),
            });
        }

        for at in upward.into_iter().rev() {
            let links = &self.links[at];
            let last_holder = (links.holders())
                .max_by_key(|holder| (units[homes[*holder]].fate.lateness(), homes[*holder]));
            if let Some(holder) = last_holder.filter(|_| links.is_attached()) {
                homes[at] = homes[holder];
                units[homes[at]].releases.push(at);
            } else {
                let held = last_holder.map(|holder| match units[homes[holder]].fate {
                    RetentionOutcome::Stays(_) => {
                        RetentionOutcome::Stays(StayReason::BelongsTo(&self.manifests[holder].name))
                    }
                    goes => goes,
                });
                homes[at] = units.len();
                units.push(Unit {
                    releases: vec![at],
                    used_on: candidates[at].used_on,
                    fate: fates[at].or_later(held.unwrap_or(fates[at])),
                });
            }
        }
        // The sort is stable, so holders still come before what belongs to them.
        units.sort_by_key(|unit| unit.fate.lateness());
        units
    }

    /// Sorts manifests so that each comes after all that belong to it. Also returns those for which a circle prevents that.
    fn belongings_first(&self) -> (Vec<usize>, Vec<usize>) {
        let mut waiting: Vec<usize> =
            self.links.iter().map(|links| links.belongings.len()).collect();
        let mut order: Vec<usize> = (0..waiting.len()).filter(|at| waiting[*at] == 0).collect();
        let mut done = 0;
        while let Some(&next) = order.get(done) {
            done += 1;
            for holder in self.links[next].holders() {
                waiting[holder] -= 1;
                if waiting[holder] == 0 {
                    order.push(holder);
                }
            }
        }
        let circular = (0..waiting.len()).filter(|at| waiting[*at] > 0);
        (order, circular.collect())
    }

    /// Describes each manifest. Some clients pull only the part for their platform, so what keeps a part or a signature also keeps its image.
    fn candidates(&self, upward: &[usize]) -> Vec<Candidate<'a>> {
        let highest = highest_version_tags(self.manifests);
        let positions = 0..self.manifests.len();
        let alone = positions.map(|at| self.candidate(at, highest.contains(&at)));
        let mut all: Vec<Candidate> = alone.collect();

        for &at in upward {
            let Candidate { used_on, pulls, single_pulls, .. } = all[at];
            let kept = (all[at].protection).filter(|it| matches!(it, StayReason::Kept(_)));
            for holder in self.links[at].holders() {
                let whole = &mut all[holder];
                whole.used_on = whole.used_on.max(used_on);
                whole.protection = kept.or(whole.protection);
                let is_exclusive = self.links[at].indexes == [holder];
                whole.pulls.add(pulls, is_exclusive);
                whole.single_pulls.add(single_pulls, is_exclusive);
            }
        }
        all
    }

    fn candidate(&self, at: usize, is_highest: bool) -> Candidate<'a> {
        let (manifest, links) = (&self.manifests[at], &self.links[at]);
        let tags = links.own_tags.clone();
        let describes_unknown = tags.iter().any(|tag| subject_of(&tag.name).is_some())
            || (manifest.subject.is_some() && tags.is_empty());
        let is_image = !self.belongs(at) && manifest.subject.is_none();
        // containerd sends only `HEAD` for an image that it has pulled before.
        let pulls = |certain: Option<u32>| {
            let checked_on = certain.and(manifest.downloaded_on).filter(|_| is_image);
            Pulls { certain, possible: certain.max(checked_on) }
        };

        Candidate {
            kind: if tags.is_empty() { Kind::Untagged } else { Kind::Tagged },
            tags,
            published_at_ms: manifest.published_at_ms,
            built_at_ms: manifest.built_at_ms,
            used_on: manifest.used_on(),
            pulls: pulls(manifest.pulled_on),
            single_pulls: pulls(manifest.pulled_alone_on),
            is_expendable: manifest.is_expendable,
            counts: is_image && !describes_unknown && !manifest.is_withdrawn,
            protection:
                (manifest.kept.as_deref().map(StayReason::Kept))
                    .or((is_highest && !manifest.is_expendable).then_some(StayReason::Highest))
                    .or((describes_unknown && !manifest.is_expendable)
                        .then_some(StayReason::UnknownSubject))
                    .or((manifest.tags.len() > TAGS_PER_REMOVAL_MAX)
                        .then_some(StayReason::TooManyTags)),
        }
    }
}
