//! Decides what `package prune` removes. It can remove only prereleases and images, and has fewer safeguards than stored rules, because
//! someone reads its plan.

use std::cmp::Reverse;
use std::collections::BTreeSet;

use cratekeeper_domain::{Day, Format, PackageId, day_of};

use super::candidates::among_highest;
use super::manifests::ManifestGraph;
use super::outcome::StayReason;
use super::release::{ReleaseFacts, ReleaseTag};
use super::versions::VersionGroup;
use crate::image::attached::subject_of;

/// A push of an image for several platforms begins with manifests that have no tag.
const PUSH_DAYS: u32 = 2;

/// The options of the command, and what the registry knows about downloads.
#[derive(Debug, Clone, Copy)]
pub struct PruneRule<'a> {
    /// Empty for all tags.
    pub tags: &'a [String],
    pub untagged: bool,
    pub keep: Option<usize>,
    /// First day of `--unpulled`.
    pub used_since: Option<u32>,
    pub today: u32,
    /// First day from which all downloads are known.
    pub known_since: Option<u32>,
}

/// What happens to a release.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PruneDecision {
    /// Position in the list of releases.
    pub release: usize,
    /// Positions of itself and of all whose downloads count for it: its parts, or its other spellings and platforms.
    pub together: Vec<usize>,
    /// Why it stays. `None` if it is removed.
    pub stays: Option<String>,
}

impl PruneRule<'_> {
    /// Versions must begin with the one that got a file last. The verdicts have the order of the releases.
    pub fn plan(&self, id: &PackageId, releases: &[ReleaseFacts]) -> Vec<PruneDecision> {
        match id.format() {
            Format::Image => self.manifests(releases),
            _ => self.versions(id, releases),
        }
    }

    /// Decides about every manifest of an image, except for parts and signatures, which go with the manifest to which they belong.
    fn manifests(&self, manifests: &[ReleaseFacts]) -> Vec<PruneDecision> {
        let graph = ManifestGraph::new(manifests);
        let newest = self.newest_tags(manifests);
        let mut verdicts = Vec::new();
        for (at, (manifest, links)) in manifests.iter().zip(&graph.links).enumerate() {
            let (is_part, subject) = (!links.indexes.is_empty(), links.subjects.first());
            if manifest.tags.is_empty() && (is_part || subject.is_some()) {
                continue;
            }

            let together = Vec::from_iter(graph.with_parts(at));
            let last_pull = together.iter().filter_map(|part| manifests[*part].downloaded_on).max();
            let kept = graph.with_belongings(at).into_iter().find_map(|it| it.kept.as_deref());
            let reason = (subject.map(|it| StayReason::BelongsTo(&manifests[*it].name)))
                .or(kept.map(StayReason::Kept));
            let uses = [
                ("pushed", Some(day_of(manifest.changed_at_ms())), ""),
                ("pulled", last_pull, ""),
                ("restored", manifest.restored_on, ""),
            ];
            let stays = (reason.map(|it| it.to_string()))
                .or_else(|| is_part.then(|| "is part of another image".to_owned()))
                .or_else(|| self.stays_for_its_tags(manifest, &newest))
                .or_else(|| self.stays_for_its_use(&uses, "pulls"));
            verdicts.push(PruneDecision { release: at, together, stays });
        }
        verdicts
    }

    /// Decides about every version of a file package.
    fn versions(&self, id: &PackageId, versions: &[ReleaseFacts]) -> Vec<PruneDecision> {
        let groups = VersionGroup::all(id, versions);
        let usable = groups.iter().filter(|group| group.is_usable(versions));
        let (prereleases, finals): (Vec<_>, Vec<_>) = usable.partition(|it| it.is_prerelease);
        let newness = |group: &VersionGroup| Reverse(group.members[0]);
        // Only `--keep 0` can leave a package without a usable version.
        let keep = self.keep.unwrap_or(usize::from(finals.is_empty()));
        let is_newest = among_highest(prereleases.into_iter().map(newness).collect(), keep);

        let mut verdicts = Vec::new();
        for group in &groups {
            let last = |day_in: fn(&ReleaseFacts) -> Option<u32>| {
                group.releases(versions).filter_map(day_in).max()
            };
            let uses = [
                ("published", last(|it| Some(day_of(it.published_at_ms))), ""),
                ("downloaded", last(|it| it.downloaded_on), ""),
                ("restored", last(|it| it.restored_on), ""),
                ("imported", last(|it| it.imported_on), " without its last download"),
            ];
            let stays = ((!group.is_prerelease).then(|| is_final(id.format()).to_owned()))
                .or_else(|| Some(StayReason::Kept(group.kept(versions)?).to_string()))
                .or_else(|| Some(format!("`{}` names it", group.tag(versions)?)))
                .or_else(|| is_newest(newness(group)).then(|| "is one of the newest".to_owned()))
                .or_else(|| self.stays_for_its_use(&uses, "downloads"));
            verdicts.extend(group.members.iter().map(|at| PruneDecision {
                release: *at,
                together: group.members.clone(),
                stays: stays.clone(),
            }));
        }
        verdicts.sort_by_key(|verdict| verdict.release);
        verdicts
    }

    fn may_remove(&self, tag: &ReleaseTag) -> bool {
        let matches = |wanted: &String| match wanted.strip_suffix('*') {
            Some(start) => tag.name.starts_with(start),
            None => tag.name == *wanted,
        };
        self.tags.is_empty() || self.tags.iter().any(matches)
    }

    fn newest_tags<'a>(&self, manifests: &'a [ReleaseFacts]) -> BTreeSet<&'a str> {
        let all = manifests.iter().flat_map(|manifest| &manifest.tags);
        let counts = |tag: &&ReleaseTag| self.may_remove(tag) && subject_of(&tag.name).is_none();
        let mut tags: Vec<&ReleaseTag> = all.filter(counts).collect();
        tags.sort_by_key(|tag| Reverse(tag.set_at_ms));
        let newest = tags.into_iter().take(self.keep.unwrap_or_default());
        newest.map(|tag| tag.name.as_str()).collect()
    }

    fn stays_for_its_tags(
        &self,
        manifest: &ReleaseFacts,
        newest: &BTreeSet<&str>,
    ) -> Option<String> {
        if manifest.tags.is_empty() {
            if !self.untagged {
                return Some("has no tag (see --untagged)".to_owned());
            }
            let is_new = day_of(manifest.published_at_ms) >= self.today.saturating_sub(PUSH_DAYS);
            return is_new.then(|| "was just pushed".to_owned());
        }
        if let Some(other) = manifest.tags.iter().find(|tag| !self.may_remove(tag)) {
            return Some(format!("`{}` does not match --tags", other.name));
        }
        let new = manifest.tags.iter().find(|tag| newest.contains(&*tag.name));
        new.map(|tag| format!("`{}` is one of the newest tags", tag.name))
    }

    /// Each use has a verb, its last day, and the end of its sentence. `noun` is what the format calls downloads.
    fn stays_for_its_use(&self, uses: &[(&str, Option<u32>, &str)], noun: &str) -> Option<String> {
        let since = self.used_since?;
        for (verb, last, ending) in uses {
            if let Some(day) = last.filter(|day| *day >= since) {
                return Some(format!("was {verb} on {}{ending}", Day(day)));
            }
        }
        match self.known_since {
            Some(known) if known <= since => None,
            Some(known) => Some(format!("{noun} before {} are not known", Day(known))),
            None => Some(format!("its last {noun} are not known at the moment")),
        }
    }
}

fn is_final(format: Format) -> &'static str {
    match format {
        Format::Maven => "is not a snapshot",
        Format::Go => "has a tag",
        _ => "is not a prerelease",
    }
}
