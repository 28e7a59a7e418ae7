//! What the policy says about all versions of a mirrored crate or a public package, as far as lists show it.

use std::hash::{DefaultHasher, Hash, Hasher};
use std::sync::{Arc, Weak};

use cratekeeper_cluster::{Cluster, ReadError};
use cratekeeper_domain::{
    AdvisoryKind, CrateVerdicts, Event, FetchedFile, Policy, PolicyVerdict, PublicEvent, PublicId,
    StreamId, UpstreamCrateId,
};
use cratekeeper_formats::public::{Availability, PublicVersions};
use cratekeeper_mirror::Osv;
use cratekeeper_mirror::public::verdicts::PublicVerdicts;

use super::{Listings, events_between, remember};

/// Whether any version is malware, is denied, or can be used.
#[derive(Debug, Clone, Copy, Default)]
pub struct VerdictSummary {
    pub has_malware: bool,
    pub has_denied: bool,
    pub has_usable: bool,
}

pub struct ListedMirroredCrate {
    /// As its upstream spells it.
    pub name: String,
    pub verdicts: VerdictSummary,
    /// The version that cargo chooses, and when it was published. `None` if that is malware: a policy may have no rule against it.
    pub newest: Option<(String, Option<u64>)>,
    basis: Basis,
}

pub(super) struct PublicSummary {
    verdicts: VerdictSummary,
    /// One of the denied versions in use.
    denied: Option<String>,
    /// Includes the advisories that only the history still has.
    advisory_count: usize,
    basis: Basis,
}

pub(super) struct PublicLatest {
    version: Option<String>,
    among: Weak<PublicVersions>,
    basis: Basis,
}

/// What verdicts depend on. It is read before them, so that the next request notices a change in between.
struct Basis {
    position: u64,
    policy: Weak<Policy>,
    /// Hash of the advisories about a public package. Those about crates are in the policy.
    advisories: u64,
    /// The next time at which a verdict can change without an event.
    until_ms: Option<u64>,
}

impl Basis {
    fn read(
        cluster: &Cluster,
        stream: &StreamId,
        policy: &Arc<Policy>,
    ) -> Result<Basis, ReadError> {
        Ok(Basis {
            position: cluster.read().position(stream)?,
            policy: Arc::downgrade(policy),
            advisories: 0,
            until_ms: None,
        })
    }

    fn of_public(
        cluster: &Cluster,
        osv: &Osv,
        id: &PublicId,
        policy: &Arc<Policy>,
    ) -> Result<Basis, ReadError> {
        let mut hasher = DefaultHasher::new();
        osv.has_list(id.format()).hash(&mut hasher);
        for advisory in osv.about(id) {
            // A twin, or a later release that reads the same report again, does not always change the time.
            let (kind, rating) = (advisory.kind.as_str(), advisory.rating().as_str());
            (advisory.id, advisory.changed_s, kind, rating, advisory.ranges.len())
                .hash(&mut hasher);
        }
        Ok(Basis {
            advisories: hasher.finish(),
            ..Basis::read(cluster, &StreamId::Public(id.clone()), policy)?
        })
    }

    /// Returns whether only events of the package can have changed a verdict.
    fn has_rules_of(&self, current: &Basis, now_ms: u64) -> bool {
        self.policy.ptr_eq(&current.policy)
            && self.advisories == current.advisories
            && self.until_ms.is_none_or(|end| now_ms < end)
    }

    fn holds(&self, current: &Basis, now_ms: u64) -> bool {
        self.position == current.position && self.has_rules_of(current, now_ms)
    }
}

impl Listings {
    /// Returns `None` if the crate was never recorded, or its name is private here.
    pub fn mirrored_crate(
        &self,
        cluster: &Cluster,
        krate: &UpstreamCrateId,
    ) -> Result<Option<Arc<ListedMirroredCrate>>, ReadError> {
        let (policy, now_ms) = (cluster.read().policy()?, cluster.time_ms());
        if policy.keeps_private(krate, false, now_ms) {
            return Ok(None);
        }
        let mut basis = Basis::read(cluster, &StreamId::Upstream(krate.clone()), &policy)?;
        let known = self.mirrored_crates.get(krate);
        if known.as_ref().is_some_and(|it| it.basis.holds(&basis, now_ms)) {
            return Ok(known);
        }

        let Some(recorded) = cluster.read().upstream_crate(krate)? else {
            return Ok(None);
        };
        let all = CrateVerdicts::new(krate, &recorded, &policy, now_ms);
        let (about, mut verdicts) = (policy.about(krate), VerdictSummary::default());
        for version in &all.versions {
            let is_malware = about.is_malicious(&version.recorded.line.version);
            verdicts.has_malware |= is_malware;
            verdicts.has_denied |= matches!(version.verdict, PolicyVerdict::Denied { .. });
            verdicts.has_usable |= version.is_usable() && !is_malware;
        }

        let chosen = all.newest_usable().map(|it| it.recorded);
        let harmless = chosen.filter(|it| !about.is_malicious(&it.line.version));
        basis.until_ms = all.next_change_ms;
        let listed = ListedMirroredCrate {
            name: recorded.name().unwrap_or(krate.lower_name()).to_owned(),
            verdicts,
            newest: harmless.map(|it| (it.line.version.to_string(), it.published_ms)),
            basis,
        };
        Ok(Some(remember(&self.mirrored_crates, krate, listed)))
    }

    /// Knows only the advisories and the versions in use, so this needs neither the upstream nor blob storage.
    pub fn public_verdicts(
        &self,
        cluster: &Cluster,
        osv: &Osv,
        id: &PublicId,
        now_ms: u64,
    ) -> Result<VerdictSummary, ReadError> {
        let policy = cluster.read().policy()?;
        let mut basis = Basis::of_public(cluster, osv, id, &policy)?;
        basis.until_ms = policy.next_end_ms(now_ms);
        let known = self.public_verdicts.get(id);
        if let Some(kept) = known.filter(|it| it.basis.has_rules_of(&basis, now_ms)) {
            if kept.basis.position == basis.position {
                return Ok(kept.verdicts);
            }
            let only =
                |file| PublicVerdicts::with_only(Arc::clone(&policy), osv, id, Some(file), now_ms);
            if kept.lasts_until(cluster, id, basis.position, only, now_ms)? {
                let followed = PublicSummary { denied: kept.denied.clone(), basis, ..*kept };
                return Ok(remember(&self.public_verdicts, id, followed).verdicts);
            }
        }

        let all = PublicVerdicts::under(policy, cluster, osv, id)?;
        let summary = PublicSummary::of(&all, basis, now_ms);
        Ok(remember(&self.public_verdicts, id, summary).verdicts)
    }

    /// Returns the version that new builds get among those of a document, unless it is restricted or malware.
    pub fn public_latest(
        &self,
        cluster: &Cluster,
        osv: &Osv,
        id: &PublicId,
        versions: &Arc<PublicVersions>,
        now_ms: u64,
    ) -> Result<Option<String>, ReadError> {
        let (policy, among) = (cluster.read().policy()?, Arc::downgrade(versions));
        let mut basis = Basis::of_public(cluster, osv, id, &policy)?;
        if let Some(known) = self.public_latest.get(id)
            && known.among.ptr_eq(&among)
            && known.basis.holds(&basis, now_ms)
        {
            return Ok(known.version.clone());
        }

        let verdicts = PublicVerdicts::under(policy, cluster, osv, id)?;
        let (standings, until_ms) = verdicts.standings(versions, now_ms);
        let chosen = versions.latest(id.format(), &standings);
        let free = chosen.filter(|version| *standings.of(version) == Availability::Free);
        // A policy may have no rule against malware.
        let harmless = free.filter(|version| !is_malware(&verdicts, version));
        basis.until_ms = until_ms;
        let latest = PublicLatest { version: harmless.map(str::to_owned), among, basis };
        Ok(remember(&self.public_latest, id, latest).version.clone())
    }
}

impl PublicSummary {
    fn of(all: &PublicVerdicts, basis: Basis, now_ms: u64) -> PublicSummary {
        let denied = all.denied(None, now_ms).into_keys().next();
        let mut kinds = all.advisories.iter().map(|it| it.kind);
        PublicSummary {
            verdicts: VerdictSummary {
                has_malware: kinds.any(|kind| kind == AdvisoryKind::Malicious),
                has_denied: denied.is_some(),
                // A text that is not a version is affected only if all versions are.
                has_usable: !is_malware(all, ""),
            },
            denied: denied.map(str::to_owned),
            advisory_count: all.advisories.len(),
            basis,
        }
    }

    /// Returns whether the events up to this position leave the summary as it is. A version has the license of one of its files, so a file that
    /// would be allowed by itself cannot get its version denied.
    fn lasts_until(
        &self,
        cluster: &Cluster,
        id: &PublicId,
        position: u64,
        with_only: impl Fn(FetchedFile) -> PublicVerdicts,
        now_ms: u64,
    ) -> Result<bool, ReadError> {
        let stream = StreamId::Public(id.clone());
        let Some(events) = events_between(cluster, &stream, self.basis.position, position)? else {
            return Ok(false);
        };

        for recorded in events {
            let Event::Public(
                PublicEvent::PublicFileUsed { file } | PublicEvent::PublicFileStored { file },
            ) = recorded.event
            else {
                return Ok(false);
            };
            let lasts = match &self.denied {
                Some(version) => *version != file.version,
                None if cluster.read().is_public_version_removed(id, &file.version)? => false,
                None => {
                    let only = with_only(file);
                    only.advisories.len() == self.advisory_count
                        && only.denied(None, now_ms).is_empty()
                }
            };
            if !lasts {
                return Ok(false);
            }
        }
        Ok(true)
    }
}

fn is_malware(verdicts: &PublicVerdicts, version: &str) -> bool {
    let mut advisories = verdicts.advisories.iter();
    advisories.any(|it| it.kind == AdvisoryKind::Malicious && it.affects(version))
}
