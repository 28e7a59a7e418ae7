//! [`Cluster`]: the handle the server holds.

mod access;
mod downloads;
mod images;
mod packages;
mod public;
mod releases;
mod retention;
mod sboms;
mod usage;
mod version_changes;
mod version_log;

use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use access::limited;
use bytes::Bytes;
use cratekeeper_domain::{
    Account, Actor, CanonicalName, Command, CrateName, Login, Policy, PublicAdvisories,
    RecordedEvent, SearchQuery, StoredDocs, StreamId, StreamState, TokenHash, TokenId,
    UpstreamCrate, UpstreamCrateId, Version, VersionFacts, Visibility,
};
use futures::FutureExt;
use futures::future::BoxFuture;
use tokio::sync::{mpsc, watch};
use tokio::time::Instant;

use crate::api::{
    ClusterStatus, CommandOutcome, CrateSummary, Delay, Dependent, DryRunEvents, ExecuteError,
    Failure, FirstUse, FoundCrates, HistoryHead, IndexFile, MembershipError, NodeOptions,
    PresentedCredential, ReadError, Readiness, RebuildOutcome, Request, StartError, TarballEntry,
    UpstreamFile, VersionSummary,
};
use crate::node::gauges::Gauges;
use crate::node::removal_notice::RemovalNotice;
use crate::node::{Node, storage};
use crate::peer::Change;
use crate::store::{self, Generation, history, queries, search};

/// Size of the records that [`Cluster::events_in`] holds in memory, unless a single one is larger.
const EVENT_BATCH_BYTES: usize = 256 << 10;

/// One node of a cluster. Cheap to clone.
///
/// The methods return boxed futures. Otherwise each crate that awaits one would have to compile everything inside it, including Raft.
#[derive(Clone)]
pub struct Cluster {
    pub(crate) node: Arc<Node>,
}

impl Cluster {
    /// Opens the data directory, starts the peer service and Raft, and founds or joins a cluster as `options.start` defines. Returns as
    /// soon as the node is running. It may still be joining or catching up; see `readiness`.
    pub fn start(options: NodeOptions) -> BoxFuture<'static, Result<Cluster, StartError>> {
        async move { Ok(Cluster { node: Node::start(options).await? }) }.boxed()
    }

    /// Executes a command on the leader. While there is no leader, the command waits until `deadline`. After success, the events are
    /// committed and applied on this node. They are also applied on every ready node, except those that took too long, and except for what a
    /// mirror has read from its upstream. `OutcomeUnknown` does not mean that the command has failed.
    pub fn execute(
        &self,
        request: Request,
        deadline: Instant,
    ) -> BoxFuture<'_, Result<CommandOutcome, ExecuteError>> {
        self.node.execute(request, deadline).boxed()
    }

    /// Executes a command that no client has sent. If it is sent again, the leader decides again.
    pub fn execute_within(
        &self,
        actor: Actor,
        command: Command,
        limit: Duration,
    ) -> BoxFuture<'_, Result<CommandOutcome, ExecuteError>> {
        self.execute(Request::new(actor, command), Instant::now() + limit)
    }

    /// Returns the rejection that `execute` would return, as far as this node can confirm it. Use this to reject a request before anything
    /// is stored for it. Otherwise, returns the events that this node expects. Only `execute` makes the decision. Nothing is written.
    pub fn dry_run<'a>(
        &'a self,
        request: &'a Request,
        deadline: Instant,
    ) -> BoxFuture<'a, Result<DryRunEvents, ExecuteError>> {
        self.node.dry_run(request, deadline).boxed()
    }

    /// Returns the index file of the crate with the lower-case name `lower_name`. `known_position` is the position in the client's
    /// `If-None-Match`. If this node has an older file, it waits or asks the leader. It never returns an older file.
    pub fn index_file<'a>(
        &'a self,
        lower_name: &'a str,
        known_position: Option<u64>,
    ) -> BoxFuture<'a, Result<Option<Arc<IndexFile>>, ReadError>> {
        self.node.index_file(lower_name, known_position).boxed()
    }

    /// Like `index_file`, but never waits. `None` only means that there is no immediate answer: the crate may still exist.
    pub fn index_file_at_once(
        &self,
        lower_name: &str,
        known_position: Option<u64>,
    ) -> Option<Arc<IndexFile>> {
        self.node.index_file_at_once(lower_name, known_position)
    }

    /// Returns the index file as it was at this time. Versions that were removed since are missing. Empty if there is no such crate. Reads all
    /// later events of the crate, so it blocks for a moment.
    pub fn past_index_file(&self, lower_name: &str, time_ms: u64) -> Result<Vec<u8>, ReadError> {
        self.must_have_caught_up()?;
        let live = self.node.state().live();
        Ok(store::past_index_file(&live, lower_name, time_ms)?)
    }

    /// Returns the index file of a mirrored crate, or `None` if it was never recorded. `known_position` is the position in the client's
    /// `If-None-Match`. If this node is behind it, this waits or asks the leader. Never returns an older file.
    pub fn upstream_file<'a>(
        &'a self,
        krate: &'a UpstreamCrateId,
        known_position: Option<u64>,
    ) -> BoxFuture<'a, Result<Option<Arc<UpstreamFile>>, ReadError>> {
        self.node.upstream_file(krate, known_position).boxed()
    }

    /// Like `upstream_file`, but never waits. `None` only means that there is no immediate answer: the crate may still be recorded.
    pub fn upstream_file_at_once(
        &self,
        krate: &UpstreamCrateId,
        known_position: Option<u64>,
    ) -> Option<Arc<UpstreamFile>> {
        self.node.upstream_file_at_once(krate, known_position)
    }

    /// Returns everything that is recorded about a mirrored crate, to compare it with a new answer of its upstream. This reads the
    /// crate's events each time, so it blocks for a moment.
    pub fn upstream_crate(
        &self,
        krate: &UpstreamCrateId,
    ) -> Result<Option<UpstreamCrate>, ReadError> {
        let stream = StreamId::Upstream(krate.clone());
        let folded = self.node.state().folded(&stream)?;
        match Arc::unwrap_or_clone(folded.state) {
            StreamState::Upstream(krate) => self.found(krate),
            _ => self.found(None),
        }
    }

    /// Returns which accounts have used which versions of a mirrored crate, in order of login. Blocks for a moment if there are thousands.
    pub fn uses(&self, krate: &UpstreamCrateId) -> Result<Vec<FirstUse>, ReadError> {
        self.must_have_caught_up()?;
        Ok(queries::uses(&self.node.state().live(), krate)?)
    }

    /// Returns all mirrored crates that clients have used, in order. Blocks for a moment, too.
    pub fn used_crates(&self) -> Result<Vec<UpstreamCrateId>, ReadError> {
        self.must_have_caught_up()?;
        Ok(queries::used_crates(&self.node.state().live())?)
    }

    /// Returns the policy for mirrored crates, as applied on this node.
    pub fn policy(&self) -> Result<Arc<Policy>, ReadError> {
        self.must_have_caught_up()?;
        Ok(self.node.state().policy()?.policy)
    }

    /// Adds OSV's advisories about crates to [`Cluster::policy`] and to the index files of this node, unless it has later ones.
    pub fn set_osv_advisories(&self, list: &PublicAdvisories) {
        self.node.state().set_osv_advisories(list);
    }

    /// Returns the sequence of the newest event about the policy, as applied on this node.
    pub fn policy_sequence(&self) -> Result<u64, ReadError> {
        self.must_have_caught_up()?;
        Ok(self.node.state().policy()?.sequence)
    }

    /// Whether this node may answer from its own data. If not, call `wait_current` first.
    pub fn is_current(&self) -> bool {
        self.node.contact().is_current()
    }

    /// Returns when this node has everything that was acknowledged before the call, or when no leader has answered for 1.6 seconds. Fails
    /// if the node still lacks something then. While the node catches up after its start, this returns immediately, because each query
    /// checks that.
    pub fn wait_current(&self) -> BoxFuture<'_, Result<(), ReadError>> {
        self.node.wait_current().boxed()
    }

    /// Why the cluster is slow, if it is. During that time, `wait_current`, `knows_tokens` and `barrier` wait beyond their limits. A delay
    /// lasts at most a minute.
    pub fn delay(&self) -> Option<Delay> {
        self.node.delay()
    }

    /// Whether a majority has confirmed the state of this node in the last seconds. False while the node catches up after its start.
    pub fn has_majority(&self) -> bool {
        self.node.health().has_majority()
    }

    /// Like [`Cluster::knows_tokens`], but never waits.
    pub fn knows_tokens_now(&self) -> bool {
        self.node.health().knows_tokens_now()
    }

    /// Whether this node knows which tokens were revoked. It does not know if it had no contact with a majority for longer than
    /// `NodeOptions::token_trust`. In that case, this waits for contact until `deadline`. Changes do not need this check, because the
    /// leader validates their tokens.
    pub fn knows_tokens(&self, deadline: Instant) -> BoxFuture<'_, bool> {
        self.node.knows_tokens(deadline).boxed()
    }

    /// Finds the token or session with this hash, and its account. Also finds revoked and expired tokens, and sessions that have ended.
    pub fn token(&self, hash: &TokenHash) -> Result<Option<PresentedCredential>, ReadError> {
        self.found(self.node.state().presented(hash)?)
    }

    pub fn token_owner(&self, token: &TokenId) -> Result<Option<Arc<Account>>, ReadError> {
        let state = self.node.state();
        match queries::token_owner(&state.live(), token)? {
            Some(login) => Ok(state.account(&login)?),
            None => self.found(None),
        }
    }

    pub fn account(&self, login: &Login) -> Result<Option<Arc<Account>>, ReadError> {
        self.found(self.node.state().account(login)?)
    }

    /// Returns accounts in order of login.
    pub fn accounts(
        &self,
        after: Option<&Login>,
        limit: usize,
    ) -> Result<Vec<Arc<Account>>, ReadError> {
        self.must_have_caught_up()?;
        let state = self.node.state();
        let logins = queries::logins(&state.live(), after, limit)?;
        let mut accounts = Vec::with_capacity(logins.len());
        for login in logins {
            accounts.extend(state.account(&login)?);
        }
        Ok(accounts)
    }

    pub fn has_crate(&self, name: &CanonicalName) -> Result<bool, ReadError> {
        Ok(self.crate_name(name)?.is_some())
    }

    /// Returns whether a crate has a version that was not removed.
    pub fn has_versions(&self, name: &CanonicalName) -> Result<bool, ReadError> {
        Ok(self.has_crate(name)? && queries::has_versions(&self.node.state().live(), name)?)
    }

    /// Returns whether a version exists and was not removed.
    pub fn has_version(&self, name: &CanonicalName, version: &Version) -> Result<bool, ReadError> {
        let found = queries::version_row(&self.node.state().live(), name, version)?;
        Ok(self.found(found)?.is_some_and(|row| !row.removed))
    }

    /// Returns the name of a crate as it was published.
    pub fn crate_name(&self, name: &CanonicalName) -> Result<Option<CrateName>, ReadError> {
        self.found(queries::crate_name(&self.node.state().live(), name)?)
    }

    pub fn krate(&self, name: &CanonicalName) -> Result<Option<CrateSummary>, ReadError> {
        let folded = self.node.state().folded(&StreamId::Crate(name.clone()))?;
        let live = self.node.state().live();
        self.found(queries::krate(&live, name, &folded.state)?)
    }

    /// Returns the versions of a crate in order of publication, also those that were removed. Empty if there is no such crate. For thousands of
    /// crates, this is faster than `krate`, which also reads their events.
    pub fn versions(&self, name: &CanonicalName) -> Result<Vec<VersionSummary>, ReadError> {
        self.must_have_caught_up()?;
        Ok(queries::versions(&self.node.state().live(), name)?)
    }

    /// Returns the position of the newest event in a stream, as applied on this node. 0 if there is none.
    pub fn position(&self, stream: &StreamId) -> Result<u64, ReadError> {
        self.must_have_caught_up()?;
        Ok(queries::position(&self.node.state().live(), stream)?)
    }

    /// Returns crates that the client can see, in order of canonical name.
    pub fn crates(
        &self,
        after: Option<&CanonicalName>,
        limit: usize,
        visibility: &Visibility,
    ) -> Result<Vec<CrateName>, ReadError> {
        self.must_have_caught_up()?;
        let state = self.node.state();
        let is_visible = |name: &CanonicalName| state.can_see(visibility, name);
        Ok(queries::crates(&state.live(), after, limit, is_visible)?)
    }

    /// Returns the database for a query that reads the rows of search. `None` while this node still prepares them.
    fn searchable(&self) -> Result<Option<Arc<Generation>>, ReadError> {
        self.must_have_caught_up()?;
        let live = self.node.state().live();
        Ok(search::is_prepared(&live)?.then_some(live))
    }

    /// False while this node still prepares search. Until then, it can miss the newest versions of packages.
    pub fn can_search(&self) -> Result<bool, ReadError> {
        Ok(self.searchable()?.is_some())
    }

    /// Finds packages that the client can see, in the order of the query. Skips the first `skip`. This looks at all packages of the format,
    /// so it blocks for a while. `None` while this node still prepares search, which it does once after an upgrade.
    pub fn search(
        &self,
        query: &SearchQuery,
        skip: usize,
        limit: usize,
        visibility: &Visibility,
    ) -> Result<Option<FoundCrates>, ReadError> {
        let Some(live) = self.searchable()? else {
            return Ok(None);
        };
        let state = self.node.state();
        let texts = state.search_texts.current(&live)?;
        let found = search::find(&live, &texts, query, skip, limit, limited(visibility))?;
        Ok(Some(found))
    }

    /// Crates that the client can see, and whose newest version depends on `name`, the most used first. With a `limit`, the others are left out.
    /// `None` while this node still prepares search.
    pub fn dependents(
        &self,
        name: &CanonicalName,
        limit: Option<usize>,
        visibility: &Visibility,
    ) -> Result<Option<Vec<Dependent>>, ReadError> {
        let Some(live) = self.searchable()? else {
            return Ok(None);
        };
        let state = self.node.state();
        let texts = state.search_texts.current(&live)?;
        let (limit, limited) = (limit.unwrap_or(usize::MAX), limited(visibility));
        let found = search::dependents(&live, &texts, name, limit, limited)?;
        Ok(Some(found))
    }

    /// Number of such crates that depend on `name` not only for development. `None` while this node still prepares search.
    pub fn count_dependents(
        &self,
        name: &CanonicalName,
        visibility: &Visibility,
    ) -> Result<Option<usize>, ReadError> {
        let Some(live) = self.searchable()? else {
            return Ok(None);
        };
        let state = self.node.state();
        let texts = state.search_texts.current(&live)?;
        let count = search::count_dependents(&live, &texts, name, limited(visibility))?;
        Ok(Some(count))
    }

    /// Also returns removed versions. The summary shows that they are removed.
    pub fn version(
        &self,
        name: &CanonicalName,
        version: &Version,
    ) -> Result<Option<(VersionSummary, VersionFacts)>, ReadError> {
        self.found(queries::version(&self.node.state().live(), name, version)?)
    }

    /// What a download needs. `None` for a removed version.
    pub fn tarball(
        &self,
        name: &CanonicalName,
        version: &Version,
    ) -> Result<Option<TarballEntry>, ReadError> {
        self.found(queries::tarball(&self.node.state().live(), name, version)?)
    }

    /// Returns the documentation of a version. `None` if there is none, or no such version.
    pub fn docs(
        &self,
        name: &CanonicalName,
        version: &Version,
    ) -> Result<Option<StoredDocs>, ReadError> {
        self.found(queries::docs(&self.node.state().live(), name, version)?)
    }

    /// Returns the event with this sequence, if the history here reaches it.
    pub fn event(&self, sequence: u64) -> Result<Option<RecordedEvent>, ReadError> {
        Ok(history::find_event(&self.node.state().live(), sequence)?)
    }

    /// Returns the events after sequence `after` up to `until`, in order. They are read when needed, in batches of a limited size. The iterator
    /// also ends at the newest event, and after an error.
    pub fn events_in(
        &self,
        after: u64,
        until: u64,
    ) -> impl Iterator<Item = Result<RecordedEvent, ReadError>> + Send + '_ {
        let state = self.node.state();
        let read_batch =
            move |after| history::records(&state.live(), after, until, EVENT_BATCH_BYTES);
        history::in_batches(after, read_batch).map(|event| Ok(event?))
    }

    /// Returns up to `limit` events after sequence `after`, in order.
    pub fn events(&self, after: u64, limit: usize) -> Result<Vec<RecordedEvent>, ReadError> {
        Ok(history::events(&self.node.state().live(), after, limit)?)
    }

    /// Returns up to `limit` events of one stream, newest first: those before position `before` in the stream, or all.
    pub fn stream_events(
        &self,
        stream: &StreamId,
        before: Option<u64>,
        limit: usize,
    ) -> Result<Vec<RecordedEvent>, ReadError> {
        let live = self.node.state().live();
        Ok(history::stream_events(&live, stream, before, limit)?)
    }

    /// Sequence of the newest applied event. The receiver is notified when it grows.
    pub fn sequence(&self) -> watch::Receiver<u64> {
        self.node.state().sequence()
    }

    /// The chain hash at a sequence, if the history here reaches it.
    pub fn chain_hash_at(&self, sequence: u64) -> Result<Option<[u8; 32]>, ReadError> {
        Ok(store::chain_hash_at(&self.node.state().live(), sequence)?)
    }

    /// Hex chain hash at a sequence, if the history here reaches it.
    pub fn chain_at(&self, sequence: u64) -> Result<Option<String>, ReadError> {
        Ok(history::chain_at(&self.node.state().live(), sequence)?)
    }

    /// The history of this node, up to the newest event applied here.
    pub fn history(&self) -> Result<HistoryHead, ReadError> {
        self.node.history_here()
    }

    /// Returns stored records after sequence `after` up to `until`, in order and byte for byte. Returns at least one if there is any, then
    /// as many as fit into `bytes_max`.
    pub fn records(
        &self,
        after: u64,
        until: u64,
        bytes_max: usize,
    ) -> Result<Vec<Bytes>, ReadError> {
        let live = self.node.state().live();
        Ok(history::records(&live, after, until, bytes_max)?)
    }

    /// Whether the disk has enough free space. Without it, a node accepts no changes, and no uploads that belong to a change.
    pub fn has_room(&self) -> bool {
        self.node.health().has_room()
    }

    pub fn readiness(&self) -> Readiness {
        self.node.readiness()
    }

    /// Like `readiness`, but `write_ready` is only true if a majority confirms the leader now. This takes at most a second.
    pub fn readiness_for_writes(&self) -> BoxFuture<'_, Readiness> {
        self.node.readiness_for_writes().boxed()
    }

    /// When this succeeds, everything acknowledged before the call is applied on this node. Concurrent calls share one question to the leader, so
    /// that clients cannot overload it, for example with invented tokens.
    pub fn barrier(&self, deadline: Instant) -> BoxFuture<'_, Result<(), ReadError>> {
        self.node.shared_barrier(deadline).boxed()
    }

    /// When this succeeds, clients of all nodes see what this leader has applied. Fails on other nodes.
    pub fn shown_everywhere(&self, deadline: Instant) -> BoxFuture<'_, Result<(), ExecuteError>> {
        self.node.show_applied(deadline).boxed()
    }

    /// Checks that the Raft core is running and the storage answers. The quorum, the leader and other nodes do not matter.
    pub fn alive(&self) -> BoxFuture<'_, Result<(), String>> {
        self.node.alive().boxed()
    }

    /// Status of the cluster. If the leader can be reached, the members are as the leader sees them. Everything else is as this node sees
    /// it.
    pub fn status(&self) -> BoxFuture<'_, Result<ClusterStatus, ReadError>> {
        self.node.status().boxed()
    }

    /// Why this node has no contact with a majority, as a message for the operator. `None` while it has, and in the first seconds without.
    pub fn missing_voters(&self) -> Option<String> {
        self.node.missing_voters().map(|missing| missing.to_string())
    }

    /// Current measurements of this node. This reads several directories, so do not call it for every request.
    pub fn gauges(&self) -> BoxFuture<'_, Gauges> {
        self.node.gauges().boxed()
    }

    /// Invites the node that listens at `address` and waits with an empty data directory. Returns its id once it is a voter, or a reader.
    /// `by` is the administrator who asks for it, as in `remove` and `transfer_leader`.
    pub fn invite<'a>(
        &'a self,
        by: &'a Actor,
        address: &'a str,
        deadline: Instant,
    ) -> BoxFuture<'a, Result<u64, MembershipError>> {
        self.node.invite(by, address, deadline).boxed()
    }

    /// Permanently removes a node, even one that is down. Its id is never used again. Refused if the remaining nodes would have no
    /// majority. A running node first gets time to release its clients; see `removal_notices`.
    pub fn remove<'a>(
        &'a self,
        by: &'a Actor,
        node: u64,
        deadline: Instant,
    ) -> BoxFuture<'a, Result<(), MembershipError>> {
        let change = self.node.change(Change::Remove(node), by, deadline);
        change.map(|changed| changed.map(drop)).boxed()
    }

    /// Returns the announcements that this node will be removed, one at a time. Only the last caller gets them. Without a caller, removals
    /// do not wait.
    pub fn removal_notices(&self) -> mpsc::UnboundedReceiver<RemovalNotice> {
        self.node.subscribe_to_removal()
    }

    /// True if this node was removed, and the leader has notified it before. Its storage still works, so running downloads can finish.
    pub fn has_left(&self) -> bool {
        self.node.has_left()
    }

    /// Transfers the leadership to `to`, or to the voter that is most caught up. Returns the new leader.
    pub fn transfer_leader<'a>(
        &'a self,
        by: &'a Actor,
        to: Option<u64>,
        deadline: Instant,
    ) -> BoxFuture<'a, Result<u64, MembershipError>> {
        self.node.change(Change::HandOver(to), by, deadline).boxed()
    }

    /// Makes this node report not ready until it stops. It still serves requests, and keeps its leadership until `step_aside`.
    pub fn begin_drain(&self) {
        self.node.begin_drain();
    }

    pub fn is_draining(&self) -> bool {
        self.node.health().is_draining()
    }

    /// The time by which this node decides, in milliseconds since the Unix epoch. It is that of a majority, unless this node has had no
    /// leader for a minute.
    pub fn time_ms(&self) -> u64 {
        self.node.decision_time_ms()
    }

    /// Like [`Cluster::time_ms`], but `None` while this node has only its own clock.
    pub fn agreed_time_ms(&self) -> Option<u64> {
        self.node.agreed_time_ms()
    }

    /// The time of the newest event that this node has applied.
    pub fn newest_event_time_ms(&self) -> Result<u64, ReadError> {
        Ok(self.node.state().live().head()?.time_ms)
    }

    /// The time by which the leader deletes data, because it is old enough. `None` on other nodes, and until a majority has reported its
    /// clocks. It is never earlier than the newest event: otherwise, everything would look old after a clock that was behind is corrected.
    pub fn deletion_time_ms(&self) -> Option<u64> {
        self.node.deletion_time_ms()
    }

    /// Whether this node is the leader, as far as it knows.
    pub fn is_leader(&self) -> bool {
        self.node.is_leader()
    }

    /// True if there is no other member that could serve instead.
    pub fn is_alone(&self) -> bool {
        self.node.member().is_none_or(|member| member.members().len() < 2)
    }

    /// Returns when the other voters have a majority without this node, or if they can never have one. The error describes what was missing
    /// at `deadline`.
    pub fn wait_dispensable(&self, deadline: Instant) -> BoxFuture<'_, Result<(), String>> {
        self.node.wait_dispensable(deadline).boxed()
    }

    /// If this node leads and there are other voters, transfers the leadership to one of them.
    pub fn step_aside(&self, deadline: Instant) -> BoxFuture<'_, Result<(), MembershipError>> {
        self.node.step_aside(deadline).boxed()
    }

    /// Feature level in force, as applied on this node. 0 before this node knows its cluster.
    pub fn feature_level(&self) -> Result<u32, ReadError> {
        Ok(self.node.feature_level()?)
    }

    /// Builds a snapshot now, and returns the last log index in it. The log up to that index is purged as soon as no follower is receiving
    /// it.
    pub fn snapshot(&self) -> BoxFuture<'_, Result<u64, MembershipError>> {
        self.node.snapshot().boxed()
    }

    /// Resolves when the node can no longer work, for example because Raft has stopped or the node was removed. The process must then exit.
    pub fn failed(&self) -> BoxFuture<'_, Failure> {
        self.node.failed().boxed()
    }

    /// Stops Raft and the peer service and flushes the state.
    pub fn shutdown(&self) -> BoxFuture<'_, ()> {
        self.node.shutdown().boxed()
    }

    #[cfg(feature = "simulation")]
    pub(crate) fn node(&self) -> &Arc<Node> {
        &self.node
    }

    #[cfg(feature = "simulation")]
    pub(crate) fn of(node: Arc<Node>) -> Cluster {
        Cluster { node }
    }

    /// Returns what was found on this node. Before the node has caught up once, something that is missing may exist on others, so this is
    /// an error.
    fn found<T>(&self, found: Option<T>) -> Result<Option<T>, ReadError> {
        if found.is_some() || self.node.health().has_caught_up() {
            Ok(found)
        } else {
            Err(ReadError::NotReady)
        }
    }

    /// For lists, which could be incomplete before. After the loss of a majority, no node has a longer one.
    fn must_have_caught_up(&self) -> Result<(), ReadError> {
        if self.node.health().has_caught_up() || self.node.is_left_behind() {
            Ok(())
        } else {
            Err(ReadError::NotReady)
        }
    }
}

/// Rebuilds the projections of a stopped node from its events, and compares them with the live ones. With `replace`, the new ones become
/// live. `progress` is called with the number of events done and of all events.
pub fn rebuild(
    data_dir: &Path,
    replace: bool,
    progress: &mut dyn FnMut(u64, u64),
) -> Result<RebuildOutcome, StartError> {
    if !data_dir.join("state").is_dir() {
        return Err(StartError::Refused(format!(
            "`{}` is not the data directory of a node: it has no folder `state`",
            data_dir.display()
        )));
    }
    store::rebuild(&data_dir.join("state"), replace, progress)
        .map_err(|error| storage("rebuild the projections", error))
}
