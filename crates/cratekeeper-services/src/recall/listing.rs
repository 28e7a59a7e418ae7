//! Turns findings into the answer, and leaves out what the asker may not see.

use std::collections::{BTreeMap, BTreeSet, HashSet};
use std::ops::Range;
use std::sync::Arc;

use cratekeeper_api::{Recall, RecalledRelease, RecalledVersion, VersionUser};
use cratekeeper_cluster::ReadError;
use cratekeeper_domain::limits::DAY_MS;
use cratekeeper_domain::{
    ContentDigest, Day, Finding, Mark, PackageId, PackagePart, Publisher, Reason, Release,
    Releases, StreamId, Timestamp, UsePeriod, Version,
};
use cratekeeper_downloads::is_project;
use cratekeeper_formats::image::attached::subject_of;

use super::evidence::Evidence;
use super::targets::Targets;
use super::{RecallScope, sentences};
use crate::app::App;
use crate::releases::retired_tags::restorable_tags;

/// Maximum number of tags of a release.
const TAGS_MAX: usize = 20;

/// Maximum numbers of releases in the lists of an answer. It only counts the older ones.
#[derive(Clone, Copy)]
pub struct Limits {
    pub named: usize,
    pub unknown: usize,
}

impl Limits {
    pub const DEFAULT: Limits = Limits { named: 10_000, unknown: 5_000 };
}

pub(super) struct Listing {
    pub(super) app: Arc<App>,
    pub(super) asker: RecallScope,
    pub(super) targets: Targets,
    pub(super) evidence: Evidence,
    /// Clients that only audits show.
    audited: BTreeSet<String>,
    /// Only those that the answer names.
    releases: Releases,
    /// In the order of the answer.
    chosen: Vec<Found>,
}

/// A finding, and the place of its release.
type Found = (Finding, usize);

impl Listing {
    pub(super) fn new(
        app: Arc<App>,
        asker: RecallScope,
        targets: Targets,
        evidence: Evidence,
    ) -> Listing {
        let audited = evidence.downloads.holders().filter(|it| !it.1.downloaded);
        Listing {
            audited: audited.filter_map(|it| it.0.map(str::to_owned)).collect(),
            app,
            asker,
            targets,
            releases: Releases::default(),
            evidence,
            chosen: Vec::new(),
        }
    }

    /// Chooses the releases to list. Returns the answer without them, and without its summary and warnings.
    pub(super) fn choose(
        &mut self,
        releases: &Releases,
        findings: &[Option<Finding>],
        limits: Limits,
    ) -> Result<Recall, ReadError> {
        let [mut named, mut unknown] = self.listed(releases, findings)?;
        let mut recall = Recall::default();
        self.add_versions(&mut recall);
        let listed = named.iter().chain(&unknown);
        self.add_users(&mut recall, listed.map(|place| releases.get(*place).publisher));
        self.add_coverage(&mut recall);

        recall.more_releases = keep_newest(&mut named, limits.named);
        recall.more_unknown = keep_newest(&mut unknown, limits.unknown);
        let places = named.into_iter().chain(unknown);
        self.chosen = Vec::from_iter(places.filter_map(|place| Some((findings[place]?, place))));
        self.keep_chosen(releases);
        Ok(recall)
    }

    /// Copies the chosen releases and the images that their findings name. So a slow client does not keep the whole table in memory.
    fn keep_chosen(&mut self, releases: &Releases) {
        let mut places = Vec::from_iter(self.chosen.iter_mut().flat_map(places_in).map(|it| *it));
        places.sort_unstable();
        places.dedup();

        self.releases = releases.only(&places);
        for place in self.chosen.iter_mut().flat_map(places_in) {
            *place = places.partition_point(|other| other < place);
        }
    }

    /// Returns the time before which no release can be affected. A list can be about a release of any age.
    pub(super) fn since_ms(&self) -> u64 {
        if self.evidence.lists.releases.is_empty() { self.targets.exists_since_ms() } else { 0 }
    }

    /// Returns the number of releases that were chosen.
    pub(super) fn count(&self) -> usize {
        self.chosen.len()
    }

    fn add_coverage(&self, recall: &mut Recall) {
        let evidence = &self.evidence;
        let since = evidence.coverage.since;
        recall.recorded_since = since.map(|time| time.date().into());
        let firsts = self.targets.0.iter().filter_map(|it| it.first);
        let from_ms = firsts.fold(evidence.recorded_since_ms(), |ms, it| ms.min(it.time_ms));
        let gaps = evidence.coverage.gaps.iter().map(|(day, _)| *day);
        let days: BTreeSet<_> =
            gaps.filter(|it| Timestamp(from_ms).day() <= Day::from(*it)).collect();
        recall.missing_days = days.iter().map(ToString::to_string).collect();
    }

    /// Returns the places of the named releases and of the unknown ones, sorted by ID and time. Of the uploads of a version, the one with the
    /// strongest finding stands for it.
    fn listed(
        &self,
        releases: &Releases,
        findings: &[Option<Finding>],
    ) -> Result<[Vec<usize>; 2], ReadError> {
        let mut packages = BTreeMap::new();
        for (id, places) in releases.by_package() {
            let with_finding = |place: usize| Some((findings[place]?, place));
            let mut found = Vec::from_iter(places.into_iter().filter_map(with_finding));
            if found.is_empty() || !self.asker.lists(&self.app.cluster, id)? {
                continue;
            }
            found.sort_unstable();
            let mut seen = HashSet::with_capacity(found.len());
            let all = found.iter().map(|(_, place)| *place);
            let mut strongest =
                Vec::from_iter(all.filter(|it| seen.insert(releases.get(*it).version)));
            strongest.sort_unstable();
            packages.insert(id.as_str(), strongest);
        }
        let is_named = |place: &usize| findings[*place].is_some_and(|it| !it.is_unknown);
        let (named, unknown) = packages.into_values().flatten().partition(is_named);
        Ok([named, unknown])
    }

    fn add_versions(&self, recall: &mut Recall) {
        let mut firsts_ms = Vec::new();
        for (place, target) in self.targets.0.iter().enumerate() {
            let first_ms = target.first.filter(|_| !target.is_own).map(|it| it.time_ms);
            let used = first_ms.is_some() || self.evidence.downloads.first_day(place).is_some();
            let mut about = RecalledVersion {
                known: target.about.known || used || !target.components.is_empty(),
                used,
                first_download: first_ms.map(Timestamp),
                refused_since: target.refused_since_ms.map(Timestamp),
                ..target.about.clone()
            };
            about.text = sentences::about_version(&about, target, first_ms);
            recall.versions.push(about);
            firsts_ms.extend(first_ms);
        }
        recall.versions.sort_by_key(|it| !it.used);
        recall.first_download = firsts_ms.into_iter().min().map(Timestamp);
        if let [only] = &*recall.versions {
            recall.version = Some(only.name());
        }
    }

    fn add_users<'a>(&self, recall: &mut Recall, listed: impl Iterator<Item = &'a Publisher>) {
        let mut own = BTreeSet::new();
        if self.asker.is_owner() {
            own.extend(listed.filter_map(Publisher::name));
        }
        for (name, possession) in self.evidence.downloads.holders() {
            let user = user_to_api(name, possession);
            let is_project = user.kind == "project";
            let is_own = !self.asker.is_owner() || name.is_some_and(|it| own.contains(it));
            if is_project && is_own {
                recall.projects.extend(user.name.clone());
            } else if !is_project && self.asker.sees_people() {
                recall.people.extend(user.name.clone());
            } else {
                continue;
            }
            recall.users.push(user);
        }
    }

    /// Returns an answer with only these of the chosen releases, without their pulls.
    pub(super) fn described(&self, range: Range<usize>) -> Result<Recall, ReadError> {
        let mut part = Recall::default();
        for (finding, place) in self.chosen[range].iter().copied() {
            let release = self.explained(self.releases.get(place), finding)?;
            // Older releases of cosign store signatures as images.
            let tags = &release.tags;
            if !tags.is_empty() && tags.iter().all(|tag| subject_of(tag).is_some()) {
                continue;
            }
            if finding.is_unknown {
                part.unknown.push(release);
            } else {
                part.releases.push(release);
            }
        }
        Ok(part)
    }

    fn explained(
        &self,
        release: Release<'_>,
        finding: Finding,
    ) -> Result<RecalledRelease, ReadError> {
        let listed = self.evidence.lists.of(&release).filter(|_| finding.reason == Reason::Listed);
        let through = match (finding.reason, release.publisher) {
            (Reason::BuiltOn(place) | Reason::Index(place), _) => self.named(place)?,
            (Reason::Listed, _) => listed.map(|it| it.component.clone()),
            (_, Publisher::Login(_)) if !self.asker.sees_people() => None,
            (_, publisher) => publisher.name().map(str::to_owned),
        };
        let target = &self.targets.0[finding.suspect];
        let name = release.publisher.name();
        let is_audited = name.is_some_and(|name| self.audited.contains(name));
        let (reason, mut why) = sentences::reason(finding, through.as_deref(), target, is_audited);
        if let Some(entry) = listed.filter(|it| it.is_dependency) {
            why = format!("it depends on {}", entry.component);
        }
        let is_program = self.evidence.lists.of(&release).is_some_and(|it| it.is_program);
        let described = self.current(release)?;
        Ok(RecalledRelease {
            reason: reason.to_owned(),
            through,
            why,
            cause: Some(target.about.name()),
            library: described.digest.is_none()
                && !is_program
                && finding.reason != Reason::Recalled,
            ..described
        })
    }

    /// Returns the name of another image, unless it is hidden.
    fn named(&self, place: usize) -> Result<Option<String>, ReadError> {
        let image = self.releases.get(place);
        if !self.asker.sees(&self.app.cluster, image.package)? {
            return Ok(None);
        }
        let RecalledRelease { id, version, .. } = self.current(image)?;
        Ok(Some(format!("{id}@{version}")))
    }

    /// Returns the names and the state that a release has now.
    fn current(&self, release: Release<'_>) -> Result<RecalledRelease, ReadError> {
        let cluster = &self.app.cluster;
        let mut current = RecalledRelease {
            id: release.package.to_string(),
            version: release.version.to_owned(),
            published_at: Timestamp(release.published_ms),
            ..RecalledRelease::default()
        };
        let digest = ContentDigest::parse(release.version).ok();
        let Some((image, digest)) = release.package.image().zip(digest) else {
            let (mark, is_retired) = self.mark(release.package, release.version)?;
            (current.yanked, current.restorable) = (mark == Mark::Yanked, is_retired);
            current.removed = is_retired || mark == Mark::Removed;
            return Ok(current);
        };
        let mut tags = cluster.read().image_tags_of(&image, &digest, TAGS_MAX)?;
        tags.sort_by_key(|(tag, known)| (tag.as_str() == "latest", known.set_at_ms));
        current.tags = tags.iter().map(|(tag, _)| tag.to_string()).collect();
        current.removed = tags.is_empty() && !cluster.read().has_image_manifest(&image, &digest)?;
        if current.removed
            && let Some(retired) =
                cluster.read().retired_manifest(&image, &digest)?.filter(|it| !it.is_expired)
        {
            current.restorable = true;
            let restorable = restorable_tags(cluster, &image, &retired)?;
            current.tags = restorable.into_iter().take(TAGS_MAX).collect();
        }
        current.version = current.tags.first().unwrap_or(&current.version).clone();
        current.digest = Some(release.version.to_owned());
        current.blocked = cluster.image_block(&image, &digest)?.is_some();
        Ok(current)
    }

    /// Returns the mark of a version, and whether it is retired. The mark is then the one that a restore brings back.
    fn mark(&self, id: &PackageId, version: &str) -> Result<(Mark, bool), ReadError> {
        let cluster = &self.app.cluster;
        if let (StreamId::Crate(name), Ok(parsed)) = (id.stream(), Version::parse(version)) {
            let mark = match cluster.read().version(&name, &parsed)? {
                Some((known, _)) if !known.removed && known.yanked => Mark::Yanked,
                Some((known, _)) if !known.removed => Mark::Usable,
                _ => Mark::Removed,
            };
            return Ok((mark, false));
        }
        let package = cluster.read().package_parts(id, &[PackagePart::Mark(version)])?;
        let known = package.as_ref().and_then(|it| it.versions.get(version));
        Ok(known.map_or((Mark::Removed, false), |known| match &known.retirement {
            Some(retirement) => (retirement.mark, true),
            None => (known.mark, false),
        }))
    }
}

/// Returns the place of a release, and that of the image which its finding names.
fn places_in((finding, place): &mut Found) -> impl Iterator<Item = &mut usize> {
    let image = match &mut finding.reason {
        Reason::BuiltOn(image) | Reason::Index(image) => Some(image),
        _ => None,
    };
    image.into_iter().chain([place])
}

/// Removes all but the newest places, and returns how many that were.
fn keep_newest(places: &mut Vec<usize>, limit: usize) -> u64 {
    let older = places.len().saturating_sub(limit);
    if older > 0 {
        let last = *places.clone().select_nth_unstable(older - 1).1;
        places.retain(|place| last < *place);
    }
    older as u64
}

pub(super) fn user_to_api(name: Option<&str>, possession: UsePeriod) -> VersionUser {
    let kind = match name {
        Some(name) if is_project(name) => "project",
        Some(_) => "person",
        None => "unnamed",
    };
    VersionUser {
        kind: kind.to_owned(),
        name: name.map(str::to_owned),
        first_day: Timestamp(possession.first_day * DAY_MS).day(),
        last_day: Timestamp(possession.last_day * DAY_MS).day(),
        downloaded: possession.downloaded,
    }
}
