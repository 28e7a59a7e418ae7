//! npm releases that consist of several packages. Clients silently leave out an optional package that a rule refuses, so a security fix is only
//! useful with its parts. All of this follows from documents and advisories, so neither the node nor the order of requests matters.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use cratekeeper_domain::limits::{PROJECT_AGE_MS_MIN, RELEASE_LASTS_MS, RELEASE_PARTS_MAX};
use cratekeeper_domain::{Format, PolicyVerdict, PublicAdvisory, PublicId};
use cratekeeper_formats::public::{PublicVersion, PublicVersions};
use futures::future::{BoxFuture, join_all};

use super::{ExplainedVerdict, PublicVerdicts};
use crate::Osv;
use crate::failure::{FailureKind, MirrorFailure};
use crate::public::PublicMirror;
use crate::public::documents::Need;

/// What other packages mean for the versions of one.
#[derive(Default)]
pub struct Relations {
    /// Versions that belong to the fix of another package.
    pub(super) parts_of_fixes: BTreeSet<String>,
    /// For each fix, the names of the packages that it needs, and that rules refuse.
    pub(super) refused_parts: BTreeMap<String, Vec<String>>,
    /// Whether other documents matter. They change without any sign in this package.
    pub is_volatile: bool,
    /// Why the document of a fix is unknown. Its parts are then not exempt.
    pub failure: Option<MirrorFailure>,
}

#[derive(Clone, Copy)]
pub struct Releases<'a> {
    mirror: &'a PublicMirror,
    osv: &'a Osv,
    now_ms: u64,
}

/// A package of a release.
struct Part {
    id: PublicId,
    versions: Arc<PublicVersions>,
}

/// Decides whether the second package counts as a part of the first one in this version.
type Bond = fn(&Part, &Part, &str) -> bool;

impl<'a> Releases<'a> {
    pub fn new(mirror: &'a PublicMirror, osv: &'a Osv) -> Releases<'a> {
        let now_ms = mirror.prober.cluster.time_ms();
        Releases { mirror, osv, now_ms }
    }

    /// Returns what the verdicts on a package need. Reads other documents only if a young version has the number of a related fix.
    pub fn exemptions(
        self,
        id: &'a PublicId,
        versions: &'a PublicVersions,
    ) -> BoxFuture<'a, Relations> {
        Box::pin(async move {
            let (young, mut relations) = (self.young(id, versions), Relations::default());
            if young.is_empty() {
                return relations;
            }

            let mut fixes = BTreeSet::new();
            for (name, advisory) in self.related_advisories(id.name()) {
                for version in young.iter().filter(|it| advisory.is_fixed_by(it)) {
                    fixes.insert((name.clone(), *version));
                }
            }

            for (name, version) in fixes {
                relations.is_volatile = true;
                match self.is_part_of_fix(id, &name, version).await {
                    Ok(true) => relations.parts_of_fixes.extend([version.to_owned()]),
                    Ok(false) => {}
                    Err(failure) => relations.failure = Some(failure),
                }
            }
            relations
        })
    }

    /// Like [`Releases::exemptions`], with what a list needs to warn of incomplete fixes.
    pub fn relations(
        self,
        id: &'a PublicId,
        versions: &'a Arc<PublicVersions>,
    ) -> BoxFuture<'a, Relations> {
        Box::pin(async move {
            let mut relations = self.exemptions(id, versions).await;
            let mut fixes = self.young(id, versions);
            if !fixes.is_empty() {
                let advisories = self.osv.about(id);
                fixes.retain(|version| advisories.iter().any(|it| it.is_fixed_by(version)));
            }

            for fix in fixes {
                relations.is_volatile = true;
                for (part, _) in self.refused_parts(id, versions, fix).await {
                    let names = relations.refused_parts.entry(fix.to_owned()).or_default();
                    names.push(part.name().to_owned());
                }
            }
            relations
        })
    }

    /// Returns the packages that a young version needs with its own number, and that no one can download.
    pub fn refused_parts(
        self,
        id: &'a PublicId,
        versions: &'a Arc<PublicVersions>,
        version: &'a str,
    ) -> BoxFuture<'a, Vec<(PublicId, ExplainedVerdict)>> {
        Box::pin(async move {
            if !self.young(id, versions).contains(&version) {
                return Vec::new();
            }
            let whole = Part { id: id.clone(), versions: Arc::clone(versions) };
            let parts = self.parts(whole, version, |_, _, _| true).await;

            let mut judging = Vec::new();
            for part in parts {
                judging.push(self.refusal(part, version));
            }
            join_all(judging).await.into_iter().flatten().collect()
        })
    }

    async fn refusal(self, part: Part, version: &str) -> Option<(PublicId, ExplainedVerdict)> {
        let relations = self.exemptions(&part.id, &part.versions).await;
        let judged = self.judge(&part, version, relations).ok()?;
        judged.is_refused().then_some((part.id, judged))
    }

    /// Returns the versions of whose release a package can be too young for a rule.
    fn young<'v>(self, id: &PublicId, versions: &'v PublicVersions) -> Vec<&'v str> {
        let policy = self.mirror.prober.cluster.read().policy().ok();
        let (Format::Npm, Some(age_ms)) = (id.format(), policy.and_then(|it| it.age_ms_max()))
        else {
            return Vec::new();
        };

        let since_ms = self.now_ms.saturating_sub(age_ms.saturating_add(RELEASE_LASTS_MS));
        let all = versions.versions.iter();
        let young = all.filter(|it| it.published_ms > Some(since_ms));
        young.map(|it| it.version.as_str()).collect()
    }

    /// Returns the advisories about the packages of which this one can be a part. For `@img/sharp-linux`, these are `@img/*`, `img`, `sharp` and
    /// `sharp-linux`.
    fn related_advisories(self, name: &str) -> Vec<(String, PublicAdvisory)> {
        let (scope, short) = name.split_once('/').unwrap_or(("", name));
        let mut stems = Vec::from_iter(short.match_indices('-').map(|(at, _)| &short[..at]));
        let mut related = Vec::new();
        if let Some(owner) = scope.strip_prefix('@') {
            stems.extend([owner, short]);
            related = self.osv.with_prefix(Format::Npm, &format!("{scope}/"));
            related.retain(|(other, _)| other != name);
        }

        for stem in stems {
            let advisories = self.osv.about_name(Format::Npm, stem);
            related.extend(advisories.into_iter().map(|it| (stem.to_owned(), it)));
        }
        related
    }

    async fn is_part_of_fix(
        self,
        id: &PublicId,
        fixed: &str,
        version: &str,
    ) -> Result<bool, MirrorFailure> {
        let Some(fix) = self.read(fixed, version).await? else {
            return Ok(false);
        };
        let judged = self.judge(&fix, version, Relations::default())?;
        let is_denied = matches!(judged.verdict, PolicyVerdict::Denied { .. });
        if judged.malicious || is_denied || !self.young(&fix.id, &fix.versions).contains(&version) {
            return Ok(false);
        }

        let parts = self.parts(fix, version, is_same_project).await;
        Ok(parts.iter().any(|part| part.id == *id))
    }

    /// Returns what a package needs in its own version, also indirectly. One unreadable document must not spoil the other platforms.
    async fn parts(self, whole: Part, version: &str, belongs: Bond) -> Vec<Part> {
        let mut seen = BTreeSet::from([whole.id.name().to_owned()]);
        let (mut found, mut next) = (vec![whole], 0);
        while let Some(needing) = found.get(next) {
            let names = needing.versions.get(version).map_or("", |it| &it.parts);
            let mut reading = Vec::new();
            for name in names.split_whitespace() {
                if seen.len() <= RELEASE_PARTS_MAX && seen.insert(name.to_owned()) {
                    reading.push(self.read(name, version));
                }
            }

            let read = join_all(reading).await.into_iter().flatten().flatten();
            let parts = Vec::from_iter(read.filter(|part| belongs(needing, part, version)));
            found.extend(parts);
            next += 1;
        }
        found.split_off(1)
    }

    /// Returns `None` if the name is private, or if the upstream lacks the version.
    async fn read(self, name: &str, version: &str) -> Result<Option<Part>, MirrorFailure> {
        let (Some(id), documents) = (self.mirror.id(name), &self.mirror.documents) else {
            return Ok(None);
        };
        let has_version = |versions: &Arc<PublicVersions>| versions.get(version).is_some();

        let mut found = documents.stored_versions(&id).await;
        let is_missing = matches!(&found, Ok(known) if !known.as_ref().is_some_and(has_version));
        if is_missing && !self.mirror.upstream.health().is_outage() {
            let asking = documents.versions(&id, Need::Version(version));
            found = asking.await.map(Some);
        }

        match found {
            Err(failure) if failure.kind == FailureKind::Missing => Ok(None),
            other => Ok(other?.filter(has_version).map(|versions| Part { id, versions })),
        }
    }

    fn judge(
        self,
        part: &Part,
        version: &str,
        relations: Relations,
    ) -> Result<ExplainedVerdict, MirrorFailure> {
        let mut verdicts = PublicVerdicts::read(&self.mirror.prober.cluster, self.osv, &part.id)?;
        verdicts.relations = relations;
        Ok(verdicts.at(Some(&part.versions), self.now_ms).explain(version))
    }
}

/// Returns whether two packages were published together in this version, and also long before by one owner. Otherwise, an attacker could report a
/// vulnerability in a package of their own, and let its fix need the bad version of a popular one. Anyone can imitate names and times, and a stolen
/// token can publish both today.
fn is_same_project(whole: &Part, part: &Part, version: &str) -> bool {
    let of_part = part.versions.versions.iter();
    let by_number = BTreeMap::from_iter(of_part.map(|it| (it.version.as_str(), it)));
    let counterpart = |release: &PublicVersion| {
        let other = *by_number.get(release.version.as_str())?;
        (release.published_ms?.abs_diff(other.published_ms?) <= RELEASE_LASTS_MS).then_some(other)
    };
    let Some(release) = whole.versions.get(version).and_then(counterpart) else {
        return false;
    };

    let scope = whole.id.package().npm_scope();
    let shares_scope = scope.is_some() && scope == part.id.package().npm_scope();
    let have_one_owner = |one: &PublicVersion, other: &PublicVersion| {
        shares_scope || (one.publisher.is_some() && one.publisher == other.publisher)
    };

    let until_ms = release.published_ms.map(|at| at.saturating_sub(PROJECT_AGE_MS_MIN));
    whole.versions.versions.iter().rev().any(|older| {
        older.published_ms <= until_ms
            && older.parts.split(' ').any(|it| it == part.id.name())
            && counterpart(older).is_some_and(|other| have_one_owner(older, other))
    })
}
