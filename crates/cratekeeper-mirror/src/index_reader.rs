//! Reads the index file of a crate from its upstream, and records what has changed.

use std::collections::BTreeSet;
use std::fmt::Display;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use cratekeeper_base::spawn_blocking;
use cratekeeper_base::with_causes;
use cratekeeper_cluster::{Cluster, CommandOutcome, ExecuteError, ReadError, UpstreamFile};
use cratekeeper_domain::{
    Actor, Event, PackedLines, RejectionKind, UpstreamCommand, UpstreamCrateId, UpstreamEvent,
    Version, index_path, parse_upstream_file,
};
use cratekeeper_upstream::{IndexAnswer, Upstream};
use tokio::sync::Semaphore;
use tokio::time::Instant;

use super::failure::MirrorFailure;
use super::measures::{Anomaly, Measures, What};
use super::open_retractions::OpenRetractions;

const RECORD_TIMEOUT: Duration = Duration::from_secs(15);
const BARRIER_TIMEOUT: Duration = Duration::from_secs(3);
/// Maximum number of files that are compared at the same time. The largest ones need more than 100 MiB each.
const COMPARED_MAX: usize = 4;
/// Larger files of new crates are compared on another thread, so that they do not delay other requests.
const INLINE_BYTES_MAX: usize = 64 << 10;
const NO_MAJORITY: &str = "this registry has no quorum, and this mirror has no copy";

pub(super) struct IndexReader {
    pub(super) upstream: Upstream,
    pub(super) retractions: OpenRetractions,
    cluster: Cluster,
    measures: Arc<Measures>,
    /// Name of this registry in cargo's configuration.
    registry: String,
    names: Names,
    /// Permits for comparisons.
    comparing: Semaphore,
}

/// What the upstream may see of the crates that clients ask for.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Names {
    Sent,
    /// No name. The reader only finds out whether the upstream answers. Then every crate is missing there.
    Hidden,
}

/// An index file that the upstream has now, as far as it is recorded.
#[derive(Debug, Clone)]
pub(super) struct CheckedFile {
    /// Sequence that a node must have applied to return it.
    pub(super) sequence: u64,
    /// ETag of the upstream's file, if everything in it is recorded.
    pub(super) etag: Option<String>,
}

/// How the upstream's file differs from what is recorded.
struct Comparison {
    /// Records the differences, if there are any that count.
    command: Option<UpstreamCommand>,
    /// Versions that the command removes.
    removed: Vec<String>,
    /// Removed versions that the command makes available again.
    returned: Vec<String>,
    /// After the command, nothing in the file is missing in the record.
    is_complete: bool,
}

impl IndexReader {
    pub(super) fn new(
        upstream: Upstream,
        cluster: Cluster,
        measures: Arc<Measures>,
        registry: String,
        names: Names,
    ) -> IndexReader {
        IndexReader {
            upstream,
            retractions: OpenRetractions::new(cluster.clone(), Arc::clone(&measures)),
            cluster,
            measures,
            registry,
            names,
            comparing: Semaphore::new(COMPARED_MAX),
        }
    }

    /// `last` is the last file that this node has read.
    pub(super) async fn read(
        self: &Arc<IndexReader>,
        krate: &UpstreamCrateId,
        last: Option<CheckedFile>,
    ) -> Result<CheckedFile, MirrorFailure> {
        // No answer could be recorded, so every client would wait for the same file again.
        if self.cluster.grace_period_left().is_some() {
            return Err(MirrorFailure::here(&NO_MAJORITY, krate.lower_name(), krate.upstream()));
        }

        let recorded = self.recorded(krate).await?;
        if self.names == Names::Hidden {
            self.ask(krate, "config.json", None).await?;
            return Err(MirrorFailure::missing(krate.lower_name(), krate.upstream()));
        }
        self.refuse_private(krate, recorded.as_deref())?;
        // Without a recorded file, the request must have no condition.
        let etag = recorded.as_ref().and_then(|file| {
            // Another node may have recorded a newer file since then.
            let last = last.filter(|last| file.position <= last.sequence);
            let etag = last.and_then(|last| last.etag);
            etag.or_else(|| file.upstream_etag.clone())
        });
        let path = index_path(krate.lower_name());
        let answer = self.ask(krate, &path, etag.as_deref()).await?;
        let (file, new_etag) = match answer {
            IndexAnswer::NotModified => {
                self.retractions.confirm(krate, &BTreeSet::new(), |_| false);
                let sequence = recorded.map_or(0, |file| file.position);
                return Ok(CheckedFile { sequence, etag });
            }
            IndexAnswer::Missing if recorded.is_none() => {
                return Err(MirrorFailure::missing(krate.lower_name(), krate.upstream()));
            }
            IndexAnswer::Missing => (None, None),
            IndexAnswer::File { bytes, etag } => (Some(bytes), etag),
        };
        let is_new = recorded.is_none();
        let mut comparison = self.compare(krate, file, new_etag.clone(), is_new).await?;
        let sequence = match comparison.command.take() {
            Some(command) => {
                let executed = self.record(krate, command).await?;
                // Another node may have recorded the same before.
                if !executed.events.is_empty() {
                    self.report(krate, &comparison, &executed.events);
                }
                executed.sequence
            }
            None => recorded.map_or(0, |file| file.position),
        };
        Ok(CheckedFile { sequence, etag: new_etag.filter(|_| comparison.is_complete) })
    }

    async fn ask(
        &self,
        krate: &UpstreamCrateId,
        path: &str,
        etag: Option<&str>,
    ) -> Result<IndexAnswer, MirrorFailure> {
        let answer = self.upstream.index(path, etag);
        let answer = self.measures.request(What::Index, path, answer).await;
        let (name, upstream) = (krate.lower_name(), krate.upstream());
        answer.map_err(|fault| MirrorFailure::of_fault(&fault, name, upstream))
    }

    /// Returns what is recorded about the crate. If it is nothing, the upstream has never seen the name, and a private crate may just have got
    /// it through another node. So this node first makes sure that it has missed nothing.
    async fn recorded(
        &self,
        krate: &UpstreamCrateId,
    ) -> Result<Option<Arc<UpstreamFile>>, MirrorFailure> {
        let read = || self.cluster.upstream_file(krate, None);
        let unread = |error: ReadError| failed(krate, &with_causes(&error));
        if let Some(file) = read().await.map_err(unread)? {
            return Ok(Some(file));
        }
        let confirmed = self.cluster.barrier(Instant::now() + BARRIER_TIMEOUT).await;
        confirmed.map_err(|_| failed(krate, &NO_MAJORITY))?;
        read().await.map_err(unread)
    }

    /// Fails if the crate is private.
    pub(super) fn refuse_private(
        &self,
        krate: &UpstreamCrateId,
        recorded: Option<&UpstreamFile>,
    ) -> Result<(), MirrorFailure> {
        let is_private = match recorded {
            _ if self.names == Names::Hidden => Ok(false),
            // If clients have used the upstream's crate before, it stays available even if the name is published here.
            Some(file) => Ok(file.is_private),
            None => is_private(&self.cluster, krate),
        };
        match is_private {
            Ok(false) => Ok(()),
            Ok(true) => Err(MirrorFailure::private(krate, &self.registry)),
            Err(error) => Err(failed(krate, &with_causes(&error))),
        }
    }

    /// Without a file, the upstream does not have the crate any more. `is_new` is true if nothing is recorded about the crate.
    async fn compare(
        self: &Arc<IndexReader>,
        krate: &UpstreamCrateId,
        file: Option<Bytes>,
        etag: Option<String>,
        is_new: bool,
    ) -> Result<Comparison, MirrorFailure> {
        let is_small = |file: &Bytes| file.len() <= INLINE_BYTES_MAX;
        // The recorded lines of other crates can be much larger than the file.
        if is_new && file.as_ref().is_some_and(is_small) {
            return self.compare_now(krate, file, etag);
        }
        let _permit = self.comparing.acquire().await;
        let (reader, compared) = (Arc::clone(self), krate.clone());
        // Large files take a while.
        let comparing = spawn_blocking(move || reader.compare_now(&compared, file, etag));
        let comparison = comparing.await;
        comparison.unwrap_or_else(|error| Err(failed(krate, &error)))
    }

    fn compare_now(
        &self,
        krate: &UpstreamCrateId,
        file: Option<Bytes>,
        etag: Option<String>,
    ) -> Result<Comparison, MirrorFailure> {
        let lines = match file {
            Some(file) => parse_upstream_file(&file, krate.lower_name()),
            None => Ok(Vec::new()),
        };
        let lines = lines.map_err(|rejection| unusable(&self.measures, krate, &rejection))?;
        let known = self.cluster.read().upstream_crate(krate);
        let known = known.map_err(|error| failed(krate, &with_causes(&error)))?;
        let known = known.unwrap_or_default();
        let changes = known.changes(&lines, &BTreeSet::new());
        let present: BTreeSet<&Version> = lines.iter().map(|line| &line.version).collect();
        let is_gone = |version: &Version| !present.contains(version);
        let confirmed = self.retractions.confirm(krate, &changes.retracted, is_gone);
        let was_gone = |version: &Version| known.versions.get(version).is_some_and(|it| it.gone);
        let named = |chosen: &dyn Fn(&Version) -> bool| {
            let chosen = confirmed.iter().filter(|version| chosen(version));
            chosen.map(Version::to_string).collect()
        };
        let (removed, returned) = (named(&is_gone), named(&was_gone));
        let is_complete = changes.retracted.len() == confirmed.len();
        let command = if changes.lines.is_empty() && confirmed.is_empty() {
            None
        } else {
            let lines = PackedLines::pack(&lines);
            Some(UpstreamCommand::RecordIndex {
                krate: krate.clone(),
                lines: lines.map_err(|rejection| unusable(&self.measures, krate, &rejection))?,
                etag,
                confirmed,
            })
        };
        Ok(Comparison { command, removed, returned, is_complete })
    }

    async fn record(
        &self,
        krate: &UpstreamCrateId,
        command: UpstreamCommand,
    ) -> Result<CommandOutcome, MirrorFailure> {
        let (by, command) = (Actor::default(), command.into());
        let executed = self.cluster.execute_within(by, command, RECORD_TIMEOUT).await;
        executed.map_err(|error| match error {
            // The crate was published here while the upstream was asked for the name.
            ExecuteError::Rejected(rejection) if rejection.kind == RejectionKind::Forbidden => {
                MirrorFailure::private(krate, &self.registry)
            }
            ExecuteError::Rejected(rejection) => unusable(&self.measures, krate, &rejection),
            ExecuteError::NoLeader => failed(krate, &NO_MAJORITY),
            error => failed(krate, &with_causes(&error)),
        })
    }

    /// Logs and counts unexpected changes.
    fn report(&self, krate: &UpstreamCrateId, comparison: &Comparison, events: &[Event]) {
        let listed = |versions: &[String]| format!("{:.500}", versions.join(", "));
        if !comparison.removed.is_empty() {
            let versions = listed(&comparison.removed);
            self.measures.anomalies(Anomaly::Removed, comparison.removed.len());
            tracing::warn!(%krate, versions, "an upstream has removed versions; they are refused from now on");
        }
        if !comparison.returned.is_empty() {
            let versions = listed(&comparison.returned);
            tracing::warn!(%krate, versions, "an upstream has restored versions that it had removed; they can be used from now on");
        }
        for event in events {
            self.report_changed_checksum(krate, event);
        }
    }

    fn report_changed_checksum(&self, krate: &UpstreamCrateId, event: &Event) {
        if let Event::Upstream(UpstreamEvent::ChecksumChanged { version, kept, received }) = event {
            self.measures.anomalies(Anomaly::Changed, 1);
            tracing::warn!(%krate, %version, %kept, %received, "an upstream has changed the checksum of a version; the old one stays in use until you accept the new one with `cratekeeper upstream accept`");
        }
    }
}

/// Returns whether the upstream must not see the name of a crate about which nothing is recorded: the policy calls it private, or it is
/// claimed or published here. Reading limits do not matter, because hidden names stay private, too.
pub fn is_private(cluster: &Cluster, krate: &UpstreamCrateId) -> Result<bool, ReadError> {
    let is_published = match krate.own_name() {
        Some(name) => cluster.read().has_versions(&name)?,
        None => false,
    };
    let policy = cluster.read().policy()?;
    Ok(policy.keeps_private(krate, is_published, cluster.time_ms()) || is_reserved(cluster, krate)?)
}

/// Returns whether a name is ours without a version: a namespace contains it, or its crate was removed and the name not given back.
pub fn is_reserved(cluster: &Cluster, krate: &UpstreamCrateId) -> Result<bool, ReadError> {
    let (access, policy, now_ms) = (cluster.access(), cluster.read().policy()?, cluster.time_ms());
    if access.reserves_crate(krate, &policy, now_ms) {
        return Ok(true);
    }
    let Some(name) = krate.own_name() else {
        return Ok(false);
    };
    Ok(cluster.read().has_crate(&name)?
        && !cluster.read().has_versions(&name)?
        && !access.leaves_to_public(&name.id(), &policy, true, false)
        && policy.keeps_private(krate, true, now_ms))
}

/// Returns whether no client gets the tarballs of a recorded crate, because its name is reserved and no build has used it. Its index file stays,
/// because a lock file also names the crates of other platforms. This can block for a moment.
pub fn is_withheld(cluster: &Cluster, krate: &UpstreamCrateId) -> Result<bool, ReadError> {
    Ok(is_reserved(cluster, krate)? && cluster.read().uses(krate)?.is_empty())
}

/// The upstream has answered, but its answer breaks a rule.
fn unusable(measures: &Measures, krate: &UpstreamCrateId, reason: &dyn Display) -> MirrorFailure {
    tracing::error!(%krate, %reason, "an upstream has returned an invalid index file; the recorded one stays in use");
    measures.note_unusable(krate.lower_name(), &format!("invalid index file: {reason}"));
    MirrorFailure::unusable(krate.lower_name(), krate.upstream())
}

/// A part of this registry has failed.
fn failed(krate: &UpstreamCrateId, why: &dyn Display) -> MirrorFailure {
    tracing::warn!(%krate, %why, "cannot record an index file of an upstream");
    MirrorFailure::here(why, krate.lower_name(), krate.upstream())
}
