//! Reads the first download of each mirrored version, and what was known about it. It never asks an upstream. These functions block.

use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::{Arc, LazyLock};
use std::time::Duration;

use cratekeeper_base::{SizedCache, memory};
use cratekeeper_cluster::{Cluster, ReadError};
use cratekeeper_domain::{
    Checksum, CrateHistory, Policy, PolicyHistory, PublicFacts, PublicFile, PublicHistory,
    PublicId, PublicPackage, RecordedEvent, Replay, StreamId, UpstreamCrateId, UpstreamName,
    Version, VersionOrigin,
};
use cratekeeper_formats::public::PublicVersions;
use cratekeeper_mirror::public::owner::is_public;
use cratekeeper_mirror::public::verdicts::PublicVerdicts;
use cratekeeper_services::app::App;
use futures::{StreamExt, stream};
use tokio::runtime::Handle;
use tokio::time::{Instant, timeout_at};

/// Time for reading documents. Load balancers only need to wait 35 s for a response, see `docs/install/load-balancer.md`.
const READING_MAX: Duration = Duration::from_secs(20);
/// Number of documents that are read at the same time.
const READS_MAX: usize = 16;
/// Number of events that are read in one call. One of them can have a whole index file.
const EVENTS_READ: usize = 32;
/// Sizes for [`LISTED`].
const LISTED_PACKAGE_BYTES: usize = 800;
const LISTED_VERSION_BYTES: usize = 100;

/// What a document says about the first download of each version: the time of publication, and other facts.
type Listed = BTreeMap<String, (Option<u64>, PublicFacts)>;

/// The past does not change. So people can try one rule after the other, and a run that has run out of time continues with the next one.
static LISTED: LazyLock<SizedCache<PublicId, Arc<Listed>>> =
    LazyLock::new(|| SizedCache::new(memory::REPLAY_FACTS));

/// The packages with a first download in a period.
pub(super) struct FirstDownloads<'a> {
    app: &'a App,
    period: Range<u64>,
    /// Time of the first download from each upstream.
    began: BTreeMap<UpstreamName, u64>,
    /// All crates in use. The fix of one can need new versions of others.
    crates: Vec<(UpstreamCrateId, BTreeMap<Version, u64>)>,
    /// Each with its versions that were first downloaded in the period.
    pub(super) packages: Vec<(PublicId, Vec<String>)>,
}

impl<'a> FirstDownloads<'a> {
    pub(super) fn find(app: &'a App, period: Range<u64>) -> Result<FirstDownloads<'a>, ReadError> {
        let mut found = FirstDownloads {
            app,
            period,
            began: BTreeMap::new(),
            crates: Vec::new(),
            packages: Vec::new(),
        };
        for krate in app.cluster.read().used_crates()? {
            let mut first = BTreeMap::new();
            for used in app.cluster.read().uses(&krate)? {
                let time_ms = first.entry(used.version).or_insert(used.time_ms);
                *time_ms = used.time_ms.min(*time_ms);
            }
            first.retain(|_, time_ms| found.note(krate.upstream(), *time_ms));
            found.crates.push((krate, first));
        }
        let mut packages = Vec::new();
        for id in app.cluster.read().public_packages()? {
            let recorded = app.cluster.read().public_package(&id)?.package;
            let mut first = first_files(&recorded);
            first.retain(|_, file| found.note(id.upstream(), file.first_used_ms));
            if !first.is_empty() {
                // If time runs out, all attacks and a random sample of the updates are read.
                let order = (!has_news(&recorded), Checksum::of(id.name().as_bytes()).0);
                let versions: Vec<String> = first.into_keys().map(str::to_owned).collect();
                packages.push((order, id, versions));
            }
        }
        packages.sort_unstable_by_key(|(order, ..)| *order);
        found.packages = packages.into_iter().map(|it| (it.1, it.2)).collect();
        Ok(found)
    }

    /// Returns whether a first download is in the period.
    fn note(&mut self, upstream: &UpstreamName, time_ms: u64) -> bool {
        let began_ms = self.began.entry(upstream.clone()).or_insert(time_ms);
        *began_ms = time_ms.min(*began_ms);
        self.period.start <= time_ms
    }

    /// Returns the time of the first download from any mirror.
    pub(super) fn began_ms(&self) -> Option<u64> {
        self.began.values().copied().min()
    }

    pub(super) fn has_crates(&self) -> bool {
        self.crates.iter().any(|(_, first)| !first.is_empty())
    }

    fn origin(&self, upstream: &UpstreamName, used_ms: u64) -> VersionOrigin {
        VersionOrigin {
            used_ms,
            mirror_began_ms: self.began.get(upstream).copied().unwrap_or(used_ms),
        }
    }

    /// Versions that are older than `age_ms_max` are old enough for all rules.
    pub(super) fn add_crates(
        &self,
        replay: &mut Replay<'_>,
        age_ms_max: u64,
    ) -> Result<(), ReadError> {
        let cluster = &self.app.cluster;
        let mut policy = PolicyHistory::default();
        fold(cluster, &StreamId::Policy, |it| policy.fold(it))?;
        let young_since_ms = self.period.start.saturating_sub(age_ms_max);
        for (krate, _) in &self.crates {
            policy.find_parts_of_fixes(krate, young_since_ms, |it| {
                cluster.read().upstream_crate(it)
            })?;
        }
        for (krate, first) in self.crates.iter().filter(|(_, first)| !first.is_empty()) {
            let recorded = cluster.read().upstream_crate(krate)?.unwrap_or_default();
            let mut history = CrateHistory::default();
            if policy.has_imports || recorded.versions.values().any(|it| it.gone) {
                let stream = StreamId::Upstream(krate.clone());
                fold(cluster, &stream, |it| history.fold(it))?;
            }
            for (version, used_ms) in first {
                let origin = self.origin(krate.upstream(), *used_ms);
                match recorded.versions.get(version) {
                    Some(known) => replay.add_crate(krate, known, origin, (&policy, &history)),
                    None => replay.without_time += 1,
                }
            }
        }
        Ok(())
    }

    /// Returns the number of versions whose documents could not be read.
    pub(super) fn add_packages(
        &self,
        replay: &mut Replay<'_>,
        policy: &Arc<Policy>,
    ) -> Result<usize, ReadError> {
        let (mut missing, mut unread) = (Vec::new(), 0);
        for package in &self.packages {
            let (id, versions) = package;
            let kept = LISTED.get(id);
            match kept.filter(|kept| versions.iter().all(|it| kept.contains_key(it))) {
                Some(kept) => self.add_package(replay, policy, package, None, &kept)?,
                None => missing.push(package),
            }
        }
        let deadline = Instant::now() + READING_MAX;
        let reading = stream::iter(missing).map(async |package| {
            if deadline <= Instant::now() {
                return (package, None);
            }
            let read = timeout_at(deadline, self.document(&package.0)).await;
            (package, read.ok().flatten())
        });
        let (mut documents, none) = (reading.buffer_unordered(READS_MAX), Listed::new());
        while let Some((package, read)) = Handle::current().block_on(documents.next()) {
            match read {
                Some(it) => self.add_package(replay, policy, package, it.as_deref(), &none)?,
                None => unread += package.1.len(),
            }
        }
        Ok(unread)
    }

    /// Returns `None` after a failure, which the log explains. A package has no document if its name is ours now, or its upstream is gone.
    async fn document(&self, id: &PublicId) -> Option<Option<Arc<PublicVersions>>> {
        match self.app.mirrors.public_named(id.upstream().as_str()) {
            Some(mirror) if is_public(&self.app.cluster, id.package()).ok()? => {
                mirror.documents.stored_versions(id).await.ok()
            }
            Some(_) | None => Some(None),
        }
    }

    /// Takes the facts from the document, or from what an earlier run has kept of it.
    fn add_package(
        &self,
        replay: &mut Replay<'_>,
        policy: &Arc<Policy>,
        (id, versions): &(PublicId, Vec<String>),
        document: Option<&PublicVersions>,
        kept: &Listed,
    ) -> Result<(), ReadError> {
        let (cluster, osv) = (&self.app.cluster, &self.app.mirrors.osv);
        let mut verdicts = PublicVerdicts::under(Arc::clone(policy), cluster, osv, id)?;
        let recorded = verdicts.recorded.clone();
        let first = first_files(&recorded);
        let used = first.values().map(|it| (it.version.clone(), it.first_used_ms));
        let mut history = PublicHistory::new(used.collect(), self.period.end);
        if has_news(&recorded) {
            fold(cluster, &StreamId::Public(id.clone()), |it| history.fold(it))?;
        }
        let mut listed = Listed::new();
        for file in versions.iter().filter_map(|it| first.get(it.as_str())) {
            // The age of a package depends on which of its versions are removed.
            verdicts.recorded.removed = history.removed_at(file.first_used_ms);
            let mut facts = verdicts.at(document, 0).file_facts(&file.version, &file.name);
            if let Some(earlier) = kept.get(&file.version) {
                (facts.published_ms, facts.public) = *earlier;
            }
            listed.insert(file.version.clone(), (facts.published_ms, facts.public));
            let origin = self.origin(id.upstream(), file.first_used_ms);
            replay.add_public(id, facts, &verdicts.advisories, origin, &history);
        }
        if document.is_some() {
            let bytes = LISTED_PACKAGE_BYTES + listed.len() * LISTED_VERSION_BYTES;
            LISTED.insert(id.clone(), Arc::new(listed), bytes);
        }
        Ok(())
    }
}

/// Returns the file of each version that was downloaded first.
fn first_files(recorded: &PublicPackage) -> BTreeMap<&str, &PublicFile> {
    let mut first = BTreeMap::new();
    for file in recorded.files.values() {
        let known: &mut &PublicFile = first.entry(file.version.as_str()).or_insert(file);
        if file.first_used_ms < known.first_used_ms {
            *known = file;
        }
    }
    first
}

/// Returns whether the history has removals or advisories about the package.
fn has_news(recorded: &PublicPackage) -> bool {
    !(recorded.removed.is_empty() && recorded.reported.is_empty())
}

/// Calls `add` with each event of a stream, the oldest first.
fn fold(
    cluster: &Cluster,
    stream: &StreamId,
    mut add: impl FnMut(&RecordedEvent),
) -> Result<(), ReadError> {
    let mut next = 1;
    loop {
        let end = next + EVENTS_READ as u64;
        let mut events = cluster.stream_events(stream, Some(end), EVENTS_READ)?;
        events.retain(|recorded| next <= recorded.position);
        events.iter().rev().for_each(&mut add);
        if events.len() < EVENTS_READ {
            return Ok(());
        }
        next = end;
    }
}
