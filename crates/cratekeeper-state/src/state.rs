//! The state that apply and readers share: the live generation and its caches in memory.

use std::collections::BTreeSet;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use cratekeeper_domain::{
    Access, Account, Audit, CanonicalName, Login, PackageId, PackagePart, PublicAdvisories,
    Session, SessionId, Storage, StreamId, StreamState, UpstreamCrate, UpstreamCrateId, Visibility,
};
use parking_lot::Mutex;
use tokio::sync::watch;

use super::current_policy::{CompletePolicy, CurrentPolicy};
use super::current_stream::CurrentStream;
use super::database::Database;
use super::error::StorageError;
use super::families::{Family, removed_node};
use super::folded::{FoldedStream, FoldedStreams, lines_bytes};
use super::generation::{Generation, Generations};
use super::hot_rows::HotRows;
use super::index_files::IndexFiles;
use super::package_queries;
use super::presented_cache::PresentedCache;
use super::public_queries;
use super::search;
use super::search_texts::SearchTexts;
use super::tarball_entries::TarballEntries;
use super::upstream_files::UpstreamFiles;
use super::version_log::VersionLog;

use crate::clock::QuorumClock;
use crate::log_index::LogIndex;
use crate::results::{IndexFile, UpstreamFile};

/// What is applied here. It is published after it is written and visible.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct Progress {
    /// Raft index of the newest applied entry.
    pub applied: LogIndex,
    pub sequence: u64,
}

pub struct State {
    pub generations: Generations,
    pub(crate) index_files: IndexFiles,
    pub(super) tarball_entries: TarballEntries,
    pub upstream_files: UpstreamFiles,
    /// The time for verdicts.
    pub clock: QuorumClock,
    pub search_texts: SearchTexts,
    pub version_log: Mutex<VersionLog>,
    pub(crate) presented: PresentedCache,
    /// By the hashes of identity tokens.
    pub(crate) jobs: PresentedCache,
    /// Held while a batch is staged and written, by apply or by the node's catch-up of missing rows.
    pub writing: Mutex<()>,
    pub hot_rows: HotRows,
    folded: FoldedStreams,
    /// Only the policy for mirrored crates, so that it always stays in memory.
    policy: FoldedStreams,
    complete_policy: CurrentPolicy,
    access: CurrentStream,
    storage: CurrentStream,
    audit: CurrentStream,
    /// Number of writes that have changed packages, namespaces, reading limits or teams.
    package_writes: AtomicU64,
    progress: watch::Sender<Progress>,
    sequence: watch::Sender<u64>,
}

impl State {
    /// Raft index of the newest applied entry.
    pub fn applied(&self) -> LogIndex {
        self.progress.borrow().applied
    }

    pub fn open(
        directory: &Path,
        folded_streams_max: usize,
        index_cache_bytes: usize,
    ) -> Result<State, StorageError> {
        let generations = Generations::open(directory)?;
        let live = generations.live();
        let progress = progress_of(&live)?;
        Ok(State {
            access: CurrentStream::load(&live, StreamId::Access)?,
            storage: CurrentStream::load(&live, StreamId::Storage)?,
            audit: CurrentStream::load(&live, StreamId::Audit)?,
            generations,
            index_files: IndexFiles::new(index_cache_bytes),
            tarball_entries: TarballEntries::default(),
            upstream_files: UpstreamFiles::default(),
            clock: QuorumClock::default(),
            search_texts: SearchTexts::default(),
            version_log: Mutex::default(),
            presented: PresentedCache::default(),
            jobs: PresentedCache::default(),
            writing: Mutex::default(),
            hot_rows: HotRows::default(),
            folded: FoldedStreams::new(folded_streams_max),
            policy: FoldedStreams::new(1),
            complete_policy: CurrentPolicy::default(),
            package_writes: AtomicU64::default(),
            progress: watch::Sender::new(progress),
            sequence: watch::Sender::new(progress.sequence),
        })
    }

    pub fn live(&self) -> Arc<Generation> {
        self.generations.live()
    }

    pub fn index_file(&self, lower_name: &str) -> Result<Option<Arc<IndexFile>>, StorageError> {
        self.index_files.get(&self.generations, lower_name)
    }

    pub fn upstream_file(
        &self,
        krate: &UpstreamCrateId,
    ) -> Result<Option<Arc<UpstreamFile>>, StorageError> {
        let _rendering = self.upstream_files.lock(krate);
        self.small_upstream_file(krate)
    }

    /// Like `upstream_file`, but without waiting for others. Only for small files, because all clients that need a new one render it.
    pub fn small_upstream_file(
        &self,
        krate: &UpstreamCrateId,
    ) -> Result<Option<Arc<UpstreamFile>>, StorageError> {
        // This comes first. If no part of a security fix has changed, the file in memory can be used again.
        let policy = self.policy()?;
        if let Some(file) = self.upstream_file_at_once(krate) {
            return Ok(Some(file));
        }
        self.upstream_files.render(
            &self.generations,
            krate,
            &policy,
            &self.complete_policy,
            self.clock.now_ms(),
        )
    }

    /// Returns the policy for mirrored crates, as all verdicts need it.
    pub fn policy(&self) -> Result<CompletePolicy, StorageError> {
        let load = || self.folded(&StreamId::Policy);
        self.complete_policy.get(&self.generations, load, self.clock.now_ms())
    }

    pub fn set_osv_advisories(&self, list: &PublicAdvisories) {
        if self.complete_policy.set_osv(list) {
            self.upstream_files.forget_all();
        }
    }

    /// Returns whether `policy` returns without reading many crates.
    pub fn has_policy(&self) -> bool {
        self.complete_policy.is_ready()
    }

    /// Feature level in force, as applied on this node. 0 before the founding.
    pub fn feature_level(&self) -> Result<u32, StorageError> {
        let folded = self.folded(&StreamId::Installation)?;
        Ok(match &*folded.state {
            StreamState::Installation(Some(installation)) => installation.feature_level,
            _ => 0,
        })
    }

    /// Like `upstream_file`, but never reads the disk. `None` only means that the file is not in memory.
    pub fn upstream_file_at_once(&self, krate: &UpstreamCrateId) -> Option<Arc<UpstreamFile>> {
        let parts_search = self.complete_policy.parts_search();
        self.upstream_files.cached(krate, parts_search, &self.clock)
    }

    /// Returns the size of the index lines that `upstream_file` unpacks, which takes far less time. `None` if the crate was never recorded.
    pub fn upstream_lines_bytes(
        &self,
        krate: &UpstreamCrateId,
    ) -> Result<Option<usize>, StorageError> {
        lines_bytes(&self.live(), krate)
    }

    /// Returns everything that is recorded about a mirrored crate. Reads its events each time.
    pub fn upstream_crate(
        &self,
        krate: &UpstreamCrateId,
    ) -> Result<Option<UpstreamCrate>, StorageError> {
        let folded = self.folded(&StreamId::Upstream(krate.clone()))?;
        match Arc::unwrap_or_clone(folded.state) {
            StreamState::Upstream(krate) => Ok(krate),
            _ => Ok(None),
        }
    }

    /// Returns the state of a stream. A package that is not a crate may lack its versions; see [`State::package`].
    pub fn folded(&self, stream: &StreamId) -> Result<FoldedStream, StorageError> {
        let streams = match stream {
            // A mirrored crate is rarely needed, but it can be large. A thousand of them would fill the memory. Uses are small, but there
            // are too many of them to keep. An identity is only needed for a sign-in. Of an image or its lists, this is only the position.
            StreamId::Upstream(_)
            | StreamId::Use(..)
            | StreamId::Identity(_)
            | StreamId::Sbom(_)
            | StreamId::Image(_) => return FoldedStream::load(&self.live(), stream),
            StreamId::Access => return Ok(self.access.folded()),
            StreamId::Storage => return Ok(self.storage.folded()),
            StreamId::Audit => return Ok(self.audit.folded()),
            StreamId::Package(id) => return self.package(id, &[]),
            StreamId::Public(id) => return public_queries::package(&self.live(), id),
            StreamId::Policy => &self.policy,
            StreamId::Crate(_)
            | StreamId::Account(_)
            | StreamId::Installation
            | StreamId::Findings
            | StreamId::Session(..) => &self.folded,
        };
        let written = streams.written(stream);
        streams.load(&self.live(), stream, written)
    }

    /// Returns the stream of a package with at least these parts. Crates are folded, and so are packages whose rows still lack events.
    pub fn package(
        &self,
        id: &PackageId,
        parts: &[PackagePart<'_>],
    ) -> Result<FoldedStream, StorageError> {
        let stream = id.stream();
        if !stream.is_folded()
            && let Some(read) = package_queries::read(&self.live(), id, parts)?
        {
            return Ok(read);
        }
        let written = self.folded.written(&stream);
        self.folded.load(&self.live(), &stream, written)
    }

    /// Teams, trusted pipelines and reading limits.
    pub fn access(&self) -> Arc<Access> {
        self.access.access()
    }

    /// Retention rules, and warnings about quotas.
    pub fn storage(&self) -> Arc<Storage> {
        self.storage.storage()
    }

    /// Dismissals, and the ecosystems that lists have named.
    pub fn audit(&self) -> Arc<Audit> {
        self.audit.audit()
    }

    pub fn account(&self, login: &Login) -> Result<Option<Arc<Account>>, StorageError> {
        let folded = self.folded(&StreamId::Account(login.clone()))?;
        match &*folded.state {
            StreamState::Account(account) => Ok(account.clone()),
            _ => Ok(None),
        }
    }

    pub fn session(
        &self,
        login: &Login,
        session: &SessionId,
    ) -> Result<Option<Arc<Session>>, StorageError> {
        let folded = self.folded(&StreamId::Session(login.clone(), session.clone()))?;
        match &*folded.state {
            StreamState::Session(session) => Ok(session.clone()),
            _ => Ok(None),
        }
    }

    /// Returns false if a reading limit hides the crate.
    pub fn can_see(
        &self,
        visibility: &Visibility,
        name: &CanonicalName,
    ) -> Result<bool, StorageError> {
        self.shows(visibility, &name.id())
    }

    /// Returns false if a reading limit hides the package.
    pub fn can_see_package(
        &self,
        visibility: &Visibility,
        id: &PackageId,
    ) -> Result<bool, StorageError> {
        match id.stream() {
            // The ID may have another spelling.
            StreamId::Crate(name) => self.can_see(visibility, &name),
            _ => self.shows(visibility, id),
        }
    }

    /// `id` is in canonical form. Only if there is a limit does it matter who owns the package.
    fn shows(&self, visibility: &Visibility, id: &PackageId) -> Result<bool, StorageError> {
        if !visibility.is_limited(id.as_str()) {
            return Ok(true);
        }
        // To fold a large crate takes so long that clients would notice that it exists.
        if let Some(is_hidden) = search::is_hidden(&self.live(), id.as_str(), visibility)? {
            return Ok(!is_hidden);
        }
        let folded = self.folded(&id.stream())?;
        let owners = match &*folded.state {
            StreamState::Crate(Some(krate)) => &krate.ownership.owners,
            StreamState::Package(Some(package)) => &package.ownership.owners,
            _ => return Ok(true),
        };
        Ok(!visibility.hides(id, owners))
    }

    /// True if the node was removed, as applied here. Older releases did not record removals.
    pub fn was_removed(&self, node: u64) -> Result<bool, StorageError> {
        Ok(self.live().get(Family::Meta, &removed_node(node))?.is_some())
    }

    /// Records corruption that apply or an installation has found.
    pub fn note(&self, error: &StorageError) {
        self.live().failures().note(error);
    }

    /// Returns the corruption that was found while the live generation was used, if any.
    pub fn damage(&self) -> Option<String> {
        self.live().failures().corruption()
    }

    /// Apply calls this after the write that changed these streams, and before the change is reported to anyone.
    pub fn wrote(&self, streams: &BTreeSet<StreamId>) -> Result<(), StorageError> {
        if streams.contains(&StreamId::Access) {
            self.access.refresh(&self.live())?;
        }
        if streams.contains(&StreamId::Storage) {
            self.storage.refresh(&self.live())?;
        }
        if streams.contains(&StreamId::Audit) {
            self.audit.refresh(&self.live())?;
        }
        self.folded.wrote(streams);

        let mut crates = Vec::new();
        let mut mirrored = Vec::new();
        let mut is_about_packages = false;
        for stream in streams {
            match stream {
                StreamId::Crate(name) => {
                    crates.push(name);
                    is_about_packages = true;
                }
                StreamId::Package(_) | StreamId::Image(_) | StreamId::Access => {
                    is_about_packages = true
                }
                StreamId::Upstream(krate) => mirrored.push(krate),
                StreamId::Account(_)
                | StreamId::Installation
                | StreamId::Policy
                | StreamId::Use(..)
                | StreamId::Identity(_)
                | StreamId::Session(..)
                | StreamId::Public(_)
                | StreamId::Storage
                | StreamId::Sbom(_)
                | StreamId::Audit
                | StreamId::Findings => {}
            }
        }

        self.search_texts.forget(streams);
        self.index_files.forget(&crates);
        if streams.contains(&StreamId::Policy) {
            self.policy.wrote([&StreamId::Policy]);
            self.complete_policy.wrote_all();
            self.upstream_files.forget_all();
        }
        if !mirrored.is_empty() {
            self.complete_policy.wrote(mirrored.iter().copied());
            self.upstream_files.forget(mirrored);
        }

        // Last, so that those who read the new number also read the new limits.
        if is_about_packages {
            self.package_writes.fetch_add(1, Ordering::Release);
        }
        Ok(())
    }

    /// Returns a number that changes with each change of a package or namespace, or of who can see packages. Read it before you read the packages.
    pub fn package_writes(&self) -> u64 {
        self.package_writes.load(Ordering::Acquire)
    }

    /// Like `package_writes`, for the events of one stream. Streams share these numbers.
    pub fn writes(&self, stream: &StreamId) -> u64 {
        self.folded.written(stream)
    }

    /// Apply calls this after the write, and after the caches are up to date.
    pub fn advance(&self, progress: Progress) {
        self.progress.send_replace(progress);
        self.sequence.send_if_modified(|sequence| {
            std::mem::replace(sequence, progress.sequence) != progress.sequence
        });
    }

    pub fn progress(&self) -> watch::Receiver<Progress> {
        self.progress.subscribe()
    }

    /// Sequence of the newest applied event.
    pub fn newest(&self) -> u64 {
        *self.sequence.borrow()
    }

    pub fn sequence(&self) -> watch::Receiver<u64> {
        self.sequence.subscribe()
    }

    /// Makes a prepared and checked database the live one.
    pub fn switch(&self, number: u64, database: Database) -> Result<(), StorageError> {
        // First, so that no one can read a new crate before its reading limit is known.
        self.access.refresh(&database)?;
        self.storage.refresh(&database)?;
        self.audit.refresh(&database)?;
        self.generations.switch(number, database)?;
        self.folded.wrote_all();
        self.policy.wrote_all();
        // After that, because it reads the policy from there.
        self.complete_policy.wrote_all();
        self.index_files.forget_all();
        self.upstream_files.forget_all();
        self.package_writes.fetch_add(1, Ordering::Release);
        self.advance(progress_of(&self.live())?);
        Ok(())
    }
}

fn progress_of(generation: &Generation) -> Result<Progress, StorageError> {
    let applied = LogIndex(generation.applied_id()?.map_or(0, |id| id.index));
    Ok(Progress { applied, sequence: generation.head()?.sequence })
}
