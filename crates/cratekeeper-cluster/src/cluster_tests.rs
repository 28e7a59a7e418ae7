//! Tests with several nodes in one process. They use real databases and the real peer service on loopback.

use std::collections::BTreeSet;
use std::io::Read;
use std::net::TcpListener;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU32, Ordering};
use std::time::Duration;

use cratekeeper_domain::{
    AccountCommand, Actor, Advisory, AdvisoryKind, Checksum, Command, CrateName, Event,
    InstallationEvent, Login, PackedLines, PolicyCommand, PolicyVerdict, RecordUses, RequestId,
    Requirement, Role, SearchQuery, Settings, TokenHash, TokenId, UpstreamCommand, UpstreamCrateId,
    UsedVersion, Version, Visibility, parse_upstream_file,
};
use cratekeeper_state::{Database, Family, StagedWrites};
use cratekeeper_wire::pb::state::TokenRow;
use futures::future::BoxFuture;
use prost::Message;
use rcgen::{BasicConstraints, CertificateParams, IsCa, Issuer, KeyPair};
use tempfile::TempDir;
use tokio::time::Instant;

use crate::{
    CheckFuture, Claim, Cluster, ExecuteError, Lineage, MembershipError, NodeOptions, PeerTls,
    RaftOptions, ReadError, RecordFuture, Request, Start, StartError, StoreOwner, StoreOwnership,
    StoreProblem, StoreUse, UpstreamFile, rebuild,
};

const TIMEOUT: Duration = Duration::from_secs(30);

/// The kernel itself chooses only higher ports, so no other test gets this one before the node starts. Other runs of these tests start at
/// different offsets.
fn free_address(host: &str) -> String {
    static TAKEN: AtomicU32 = AtomicU32::new(0);
    loop {
        let taken = TAKEN.fetch_add(1, Ordering::Relaxed);
        let offset = std::process::id().wrapping_mul(97).wrapping_add(taken) % 10_000;
        let port = u16::try_from(10_000 + offset).expect("a port");
        if TcpListener::bind((host, port)).is_ok() {
            return format!("{host}:{port}");
        }
    }
}

pub(crate) struct Place {
    pub(crate) directory: TempDir,
    pub(crate) addresses: Vec<String>,
}

impl Place {
    pub(crate) fn for_nodes(nodes: usize) -> Place {
        Place::at(&vec!["127.0.0.1"; nodes])
    }

    /// Prepares one node for each of these loopback addresses.
    pub(crate) fn at(hosts: &[&str]) -> Place {
        Place {
            directory: tempfile::tempdir().expect("a directory"),
            addresses: hosts.iter().map(|host| free_address(host)).collect(),
        }
    }

    pub(crate) fn data_dir(&self, node: usize) -> PathBuf {
        self.directory.path().join(format!("node-{node}"))
    }

    /// Creates a certificate authority, and a certificate for loopback that it has signed.
    fn certificates(&self) -> PeerTls {
        let authority_key = KeyPair::generate().expect("a key");
        let mut authority = CertificateParams::new(Vec::new()).expect("parameters");
        authority.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
        let authority_certificate = authority.self_signed(&authority_key).expect("signs");
        let issuer = Issuer::new(authority, authority_key);
        let key = KeyPair::generate().expect("a key");
        let names = vec!["127.0.0.1".to_owned(), "localhost".to_owned()];
        let parameters = CertificateParams::new(names).expect("parameters");
        let certificate = parameters.signed_by(&key, &issuer).expect("signs");
        let write = |name: &str, text: String| {
            let path = self.directory.path().join(name);
            std::fs::write(&path, text).expect("writes");
            path
        };
        PeerTls {
            certificate: write("peer.crt", certificate.pem()),
            key: write("peer.key", key.serialize_pem()),
            ca: write("ca.crt", authority_certificate.pem()),
            require_cluster: false,
        }
    }

    pub(crate) fn options(&self, node: usize) -> NodeOptions {
        let start = if node == 0 {
            Start::Found {
                cluster: "of-tests".to_owned(),
                peers: Vec::new(),
                admin: login("admin"),
                admin_token: TokenId::from_random([7; 8]),
                admin_token_hash: TokenHash([7; 32]),
            }
        } else {
            Start::Join { cluster: None, peers: vec![self.addresses[0].clone()] }
        };
        NodeOptions {
            config_hash: String::new(),
            data_dir: self.data_dir(node),
            expects_peers: true,
            peer_listen: self.addresses[node].parse().expect("an address"),
            peer_address: self.addresses[node].clone(),
            name: format!("node-{node}"),
            role: crate::NodeRole::Voter,
            feature_level_max: None,
            snapshot_bytes_per_second: None,
            tls: None,
            start,
            tarball_store: Arc::new(NoStore),
            records: crate::Records::in_memory(),
            restore: None,
            settings: Settings::default(),
            raft: RaftOptions {
                heartbeat: Duration::from_millis(100),
                // A stall of a busy machine must not change the leader.
                election_min: Duration::from_millis(1000),
                election_max: Duration::from_millis(2000),
                snapshot_entries: 1_000,
                keep_entries: 100,
            },
            disk_reserve_bytes: 0,
            token_trust: Duration::from_secs(3),
            reads_without_quorum: Duration::ZERO,
            request_timeout: Duration::from_secs(25),
            reads_need_tokens: false,
            folded_crates_max: 100,
            index_cache_bytes: 1 << 20,
        }
    }

    pub(crate) async fn start(&self, node: usize) -> Cluster {
        let cluster = Cluster::start(self.options(node)).await.expect("starts");
        until(|| cluster.readiness().ready).await;
        cluster
    }

    async fn start_all(&self) -> Vec<Cluster> {
        let mut nodes = Vec::new();
        for node in 0..self.addresses.len() {
            nodes.push(self.start(node).await);
        }
        nodes
    }
}

/// These tests need no tarballs.
struct NoStore;

impl StoreOwnership for NoStore {
    fn review_claim(&self, _: Lineage, _: bool) -> RecordFuture<Claim> {
        Box::pin(async { Err("this test has no blob storage".to_owned()) })
    }

    fn test_uploads(&self, _: bool) -> BoxFuture<'_, ()> {
        Box::pin(async {})
    }

    fn upload_problem(&self) -> Option<String> {
        None
    }

    fn claim(&self, _: StoreOwner) -> CheckFuture<'_> {
        Box::pin(async { Ok(()) })
    }

    fn check(&self, _: StoreOwner) -> CheckFuture<'_> {
        Box::pin(async { Ok(()) })
    }

    fn confirm(&self, _: StoreOwner) -> CheckFuture<'_> {
        Box::pin(async { Ok(()) })
    }

    fn restrict(&self, _: &StoreUse) {}
}

pub(crate) async fn until(mut condition: impl FnMut() -> bool) {
    let deadline = Instant::now() + TIMEOUT;
    while !condition() {
        assert!(Instant::now() < deadline, "not within {TIMEOUT:?}");
        tokio::time::sleep(Duration::from_millis(10)).await;
    }
}

pub(crate) fn login(text: &str) -> Login {
    Login::parse(text).expect("a login")
}

/// The first administrator, with the token from the founding.
pub(crate) fn administrator() -> Actor {
    Actor { login: Some(login("admin")), token: Some(TokenId::from_random([7; 8])), session: None }
}

pub(crate) async fn create_account(cluster: &Cluster, name: &str) -> Result<u64, ExecuteError> {
    let command =
        AccountCommand::CreateAccount { login: login(name), name: None, role: Role::Publisher };
    let request =
        Request { actor: administrator(), request: RequestId([1; 16]), command: command.into() };
    Ok(cluster.execute(request, Instant::now() + TIMEOUT).await?.sequence)
}

fn chain(cluster: &Cluster) -> (u64, Option<String>) {
    let sequence = *cluster.sequence().borrow();
    (sequence, cluster.chain_at(sequence).expect("reads"))
}

fn tamper(data_dir: &Path, sequence: u64) {
    let current = std::fs::read_to_string(data_dir.join("state/CURRENT")).expect("reads");
    let database = Database::open(&data_dir.join("state").join(current.trim())).expect("opens");
    let mut staged = StagedWrites::new(&database);
    staged.put(Family::Chain, &sequence.to_be_bytes(), vec![0; 64]);
    staged.write().expect("writes");
    database.flush().expect("flushes");
}

#[tokio::test(flavor = "multi_thread")]
async fn nodes_agree_on_one_history_and_detect_a_changed_one() {
    let place = Place::for_nodes(3);
    let mut nodes = place.start_all().await;
    for (number, node) in nodes.iter().cycle().take(30).enumerate() {
        create_account(node, &format!("account-{number}")).await.expect("created");
    }
    // Each request passes this check, because the leader waits only briefly for a slow follower.
    for node in &nodes {
        node.wait_current().await.expect("it catches up");
    }
    let histories: Vec<_> = nodes.iter().map(chain).collect();
    assert_eq!(histories[0], histories[1], "acknowledged is visible everywhere");
    assert_eq!(histories[0], histories[2]);

    // Change the history of one node while it is stopped.
    let changed = nodes.pop().expect("a node");
    changed.shutdown().await;
    drop(changed);
    let sequence = histories[0].0;
    until(|| {
        let state = place.data_dir(2).join("state/gen-000001");
        Database::open(&state).is_ok()
    })
    .await;
    tamper(&place.data_dir(2), sequence);
    let changed = Cluster::start(place.options(2)).await.expect("starts");
    let why = tokio::time::timeout(TIMEOUT, changed.failed()).await.expect("is found out");
    assert!(why.to_string().contains("the history on this node is not the cluster's"), "{why}");
    assert!(!changed.readiness().ready);

    let rebuilt = rebuild(&place.data_dir(2), false, &mut |_, _| ());
    assert!(matches!(rebuilt, Err(StartError::Storage { .. })), "the node still has it open");
}

#[tokio::test(flavor = "multi_thread")]
async fn two_concurrent_removals_both_succeed() {
    let place = Place::for_nodes(4);
    let nodes = place.start_all().await;
    let deadline = Instant::now() + TIMEOUT;
    let (root, no_one) = (administrator(), Actor::default());
    for node in &nodes[..2] {
        let refused = node.remove(&no_one, 3, deadline).await;
        assert!(matches!(refused, Err(MembershipError::Rejected(_))), "{refused:?}");
        let refused = node.transfer_leader(&no_one, Some(2), deadline).await;
        assert!(refused.is_err(), "{refused:?}");
    }
    let removed =
        tokio::join!(nodes[0].remove(&root, 3, deadline), nodes[1].remove(&root, 4, deadline));
    removed.0.expect("the third is removed");
    removed.1.expect("the fourth is removed");
    // The answer was lost, and the request is repeated.
    let again = nodes[1].remove(&root, 3, deadline).await;
    again.expect("it is no member any more");
    let unknown = nodes[1].remove(&root, 9, deadline).await;
    assert!(
        matches!(&unknown, Err(MembershipError::Refused(why)) if why.contains("no node 9")),
        "{unknown:?}"
    );
    let status = nodes[0].status().await.expect("two nodes have a quorum");
    let left: Vec<u64> = status.members.iter().map(|member| member.node).collect();
    assert_eq!(left, [1, 2]);
    let events =
        nodes[0].events(0, 100).expect("reads").into_iter().filter_map(|it| match it.event {
            Event::Installation(InstallationEvent::NodeRemoved { node }) => {
                Some((node, it.actor.login))
            }
            _ => None,
        });
    let mut recorded: Vec<_> = events.collect();
    recorded.sort();
    assert_eq!(recorded, [(3, root.login.clone()), (4, root.login)]);
}

#[tokio::test(flavor = "multi_thread")]
async fn concurrent_removals_never_lose_the_quorum() {
    let place = Place::for_nodes(4);
    let nodes = place.start_all().await;
    nodes[3].shutdown().await;
    let deadline = Instant::now() + TIMEOUT;
    let is_connected = async || {
        let members = nodes[0].status().await.expect("status").members;
        members.iter().any(|it| it.node == 4 && it.release.is_some())
    };
    while is_connected().await {
        tokio::time::sleep(Duration::from_millis(10)).await;
    }
    let root = administrator();
    let transferred = nodes[0].transfer_leader(&root, Some(4), deadline).await;
    assert!(
        matches!(&transferred, Err(MembershipError::Refused(why)) if why.contains("does not respond")),
        "{transferred:?}"
    );
    let removed =
        tokio::join!(nodes[0].remove(&root, 2, deadline), nodes[0].remove(&root, 3, deadline));
    let removed = [removed.0, removed.1];
    let made = removed.iter().filter(|removed| removed.is_ok()).count();
    assert_eq!(made, 1, "{removed:?}");
    create_account(&nodes[0], "alice").await.expect("two of three still agree");
}

/// A store that answers only from a certain moment on.
#[derive(Default)]
struct LateStore {
    answers: AtomicBool,
    has_a_bug: bool,
}

impl StoreOwnership for LateStore {
    fn review_claim(&self, _: Lineage, _: bool) -> RecordFuture<Claim> {
        Box::pin(async { Err("this test has no blob storage".to_owned()) })
    }

    fn test_uploads(&self, _: bool) -> BoxFuture<'_, ()> {
        Box::pin(async {})
    }

    fn upload_problem(&self) -> Option<String> {
        None
    }

    fn claim(&self, _: StoreOwner) -> CheckFuture<'_> {
        assert!(!self.has_a_bug, "a bug");
        let answers = self.answers.load(Ordering::Relaxed);
        Box::pin(async move {
            if answers {
                Ok(())
            } else {
                Err(StoreProblem::Unavailable("the bucket is away".to_owned()))
            }
        })
    }

    fn check(&self, owner: StoreOwner) -> CheckFuture<'_> {
        self.claim(owner)
    }

    fn confirm(&self, owner: StoreOwner) -> CheckFuture<'_> {
        self.claim(owner)
    }

    fn restrict(&self, _: &StoreUse) {}
}

#[tokio::test(flavor = "multi_thread")]
async fn a_founder_waits_for_its_store_and_fails_with_its_tasks() {
    let place = Place::for_nodes(1);
    let mut options = place.options(0);
    let store = Arc::new(LateStore::default());
    options.tarball_store = store.clone();
    let node = Cluster::start(options).await.expect("starts");
    until(|| node.readiness().reason.contains("the bucket is away")).await;
    store.answers.store(true, Ordering::Relaxed);
    until(|| node.readiness().ready).await;

    node.node.keep_running("look around", async { panic!("a bug") });
    fails_with(&node, "look around").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_node_that_cannot_enter_its_cluster_because_of_a_bug_fails() {
    let place = Place::for_nodes(1);
    let mut options = place.options(0);
    options.tarball_store = Arc::new(LateStore { has_a_bug: true, ..LateStore::default() });
    let node = Cluster::start(options).await.expect("starts");
    fails_with(&node, "enter the cluster").await;
}

async fn fails_with(node: &Cluster, task: &str) {
    let why = tokio::time::timeout(TIMEOUT, node.failed())
        .await
        .expect("the node does not continue without the task");
    let expected = format!("`{task}` panicked");
    assert!(why.to_string().contains(&expected), "{why}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_node_that_has_not_caught_up_returns_no_incomplete_lists() {
    let place = Place::for_nodes(2);
    let nodes = place.start_all().await;
    let everyone = Visibility::new(nodes[0].access(), None);
    let all =
        |node: &Cluster| node.read().search(&SearchQuery::parse(""), 0, 10, &everyone).map(drop);
    all(&nodes[0]).expect("it has caught up");
    for node in nodes {
        node.shutdown().await;
    }
    until(|| Database::open(&place.data_dir(0).join("state/gen-000001")).is_ok()).await;
    // It needs the other voter for that.
    let node = Cluster::start(place.options(0)).await.expect("starts");
    assert!(matches!(all(&node), Err(ReadError::NotReady)));
    let accounts = node.read().accounts(None, 10);
    assert!(matches!(accounts, Err(ReadError::NotReady)));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_founder_rebuilds_its_lost_state_from_the_log() {
    let place = Place::for_nodes(1);
    let node = place.start(0).await;
    create_account(&node, "alice").await.expect("created");
    let before = chain(&node);
    node.shutdown().await;
    drop(node);
    let state = place.data_dir(0).join("state/gen-000001");
    until(|| Database::open(&state).is_ok()).await;
    std::fs::remove_dir_all(&state).expect("removes");
    drop(Database::open(&state).expect("an empty one"));
    let node = place.start(0).await;
    assert_eq!(chain(&node), before);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_secret_is_unknown_until_its_account_or_session_is_known() {
    let place = Place::for_nodes(1);
    let node = place.start(0).await;
    create_account(&node, "alice").await.expect("created");
    let alice = node.read().account(&login("alice")).expect("reads");
    assert!(alice.is_some_and(|alice| alice.tokens.is_empty()));

    // This is the state after apply has written the row, and before it reports that the account or the session has changed.
    let id = TokenId::from_random([3; 8]).to_string();
    for (token, session) in [(&*id, ""), ("", &*id)] {
        let hash = TokenHash([3; 32]);
        let row = TokenRow {
            login: "alice".to_owned(),
            token: token.to_owned(),
            session: session.to_owned(),
        };
        let live = node.node.state().live();
        let mut staged = StagedWrites::new(&live);
        staged.put(Family::Tokens, &hash.0, row.encode_to_vec());
        staged.write().expect("writes");
        assert!(node.read().token(&hash).expect("reads").is_none());
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_rebuild_equals_the_live_state_and_names_what_differs() {
    let place = Place::for_nodes(1);
    let node = place.start(0).await;
    for number in 0..20 {
        create_account(&node, &format!("account-{number}")).await.expect("created");
    }
    let (sequence, live) = chain(&node);
    node.shutdown().await;
    drop(node);
    until(|| Database::open(&place.data_dir(0).join("state/gen-000001")).is_ok()).await;

    let rebuilt = rebuild(&place.data_dir(0), false, &mut |_, _| ()).expect("folds");
    assert_eq!((rebuilt.events, Some(rebuilt.chain)), (sequence, live));
    assert_eq!(rebuilt.differences, Vec::<String>::new());

    tamper(&place.data_dir(0), sequence);
    let rebuilt = rebuild(&place.data_dir(0), true, &mut |_, _| ()).expect("folds");
    assert_eq!(rebuilt.differences.len(), 1);
    assert!(rebuilt.differences[0].starts_with("chain/"), "{:?}", rebuilt.differences);
    let mended = rebuild(&place.data_dir(0), false, &mut |_, _| ()).expect("folds");
    assert_eq!(mended.differences, Vec::<String>::new());
}

#[tokio::test(flavor = "multi_thread")]
async fn a_node_without_a_certificate_cannot_join() {
    let place = Place::for_nodes(3);
    let tls = place.certificates();
    let mut nodes = Vec::new();
    for node in 0..2 {
        let options = NodeOptions { tls: Some(tls.clone()), ..place.options(node) };
        let node = Cluster::start(options).await.expect("starts");
        until(|| node.readiness().ready).await;
        nodes.push(node);
    }
    create_account(&nodes[1], "alice").await.expect("created");
    until(|| chain(&nodes[0]) == chain(&nodes[1])).await;

    // Each member reports its resources to the leader, and the others ask there.
    let all_reported = async || {
        let members = nodes[1].status().await.expect("status").members;
        members.iter().all(|member| {
            member.free_disk_bytes.is_some() && member.certificate_expires_at_ms.is_some()
        })
    };
    let reported = async {
        while !all_reported().await {
            tokio::time::sleep(Duration::from_millis(10)).await;
        }
    };
    let reported = tokio::time::timeout(Duration::from_secs(30), reported).await;
    reported.expect("every node knows the disks and certificates of all members");

    let stranger = Cluster::start(place.options(2)).await.expect("starts");
    let members = || async { nodes[0].status().await.expect("status").members.len() };
    create_account(&nodes[0], "bob").await.expect("created");
    assert_eq!(members().await, 2);
    let reason = stranger.readiness().reason;
    assert!(reason.starts_with("this node is not in a cluster yet"), "{reason}");
    stranger.shutdown().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_node_accepts_tokens_only_while_it_reaches_a_quorum() {
    let place = Place::for_nodes(3);
    let mut nodes = Vec::new();
    for node in 0..3 {
        let options = NodeOptions { reads_need_tokens: true, ..place.options(node) };
        let node = Cluster::start(options).await.expect("starts");
        until(|| node.readiness().ready).await;
        nodes.push(node);
    }
    assert!(nodes[0].knows_tokens(Instant::now() + TIMEOUT).await);
    for node in nodes.drain(1..) {
        node.shutdown().await;
    }
    let left = &nodes[0];
    until(|| {
        let readiness = left.readiness();
        !readiness.ready && readiness.reason.contains("no contact with a quorum")
    })
    .await;
    assert!(!left.knows_tokens(Instant::now()).await);
    until(|| {
        let state = place.data_dir(1).join("state/gen-000001");
        Database::open(&state).is_ok()
    })
    .await;
    let _again = place.start(1).await;
    assert!(left.knows_tokens(Instant::now() + TIMEOUT).await);
    until(|| left.readiness().ready).await;
}

fn mirrored() -> UpstreamCrateId {
    UpstreamCrateId::parse("crates-io/foo").expect("a crate")
}

/// Records an index file of the crate `foo`, and returns the sequence of the event.
async fn record(cluster: &Cluster, file: &str, number: u8) -> Result<u64, ExecuteError> {
    record_index(cluster, &mirrored(), file, number).await
}

async fn record_index(
    cluster: &Cluster,
    krate: &UpstreamCrateId,
    file: &str,
    number: u8,
) -> Result<u64, ExecuteError> {
    let lines = parse_upstream_file(file.as_bytes(), krate.lower_name()).expect("an index file");
    let command = UpstreamCommand::RecordIndex {
        krate: krate.clone(),
        lines: PackedLines::pack(&lines).expect("small lines"),
        etag: Some(number.to_string()),
        confirmed: BTreeSet::new(),
    };
    execute(cluster, command, number).await
}

/// Executes a command of the cluster itself.
async fn execute(
    cluster: &Cluster,
    command: impl Into<Command>,
    number: u8,
) -> Result<u64, ExecuteError> {
    let request = Request {
        actor: Actor::default(),
        request: RequestId([number; 16]),
        command: command.into(),
    };
    let executed = cluster.execute(request, Instant::now() + TIMEOUT).await?;
    Ok(executed.sequence)
}

#[tokio::test(flavor = "multi_thread")]
async fn every_node_has_the_same_file_of_a_mirrored_crate() {
    let place = Place::for_nodes(3);
    let nodes = place.start_all().await;
    let unknown = nodes[1].upstream_file(&mirrored(), None).await;
    assert_eq!(unknown.expect("reads"), None);

    // After 64 events, a fold no longer begins with the first one.
    let (mut file, mut sequence) = (String::new(), 0);
    for (number, node) in (0..70).zip(nodes.iter().cycle()) {
        let checksum = "ab".repeat(32);
        let line = format!(r#"{{"name":"foo","vers":"{number}.0.0","cksum":"{checksum}""#);
        file = file + &line + ",\"pubtime\":\"2020-01-01T00:00:00Z\"}\n";
        sequence = record(node, &file, number).await.expect("recorded");
    }
    for node in &nodes {
        let read = node
            .upstream_file(&mirrored(), Some(sequence))
            .await
            .expect("reads")
            .expect("it is recorded");
        let mut text = String::new();
        let mut unpacked = flate2::read::GzDecoder::new(&read.bytes[..]);
        unpacked.read_to_string(&mut text).expect("gzip");
        assert_eq!(text, file);
        assert_eq!((read.position, read.tarballs.len()), (sequence, 70));
        assert_eq!(read.upstream_etag.as_deref(), Some("69"));
        let at_once = node.node.upstream_file_at_once(&mirrored(), Some(sequence + 1));
        assert_eq!(at_once, None, "the client has seen something newer");
    }
    let again = record(&nodes[2], &file, 100).await;
    assert_eq!(again.expect("nothing to do"), sequence);
    an_advisory_changes_the_file_of_every_node(&nodes).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_license_that_no_rule_needs_keeps_the_file_in_memory() {
    let place = Place::for_nodes(1);
    let node = place.start(0).await;
    let checksum = Checksum([7; 32]);
    let file = format!(r#"{{"name":"foo","vers":"1.0.0","cksum":"{checksum}"}}"#);
    let recorded = record(&node, &file, 1).await.expect("recorded");
    let position = async || {
        let file = node.upstream_file(&mirrored(), None).await;
        file.expect("reads").map(|file| file.position)
    };
    assert_eq!(position().await, Some(recorded));
    let command = UpstreamCommand::RecordLicense {
        krate: mirrored(),
        version: Version::parse("1.0.0").expect("a version"),
        checksum,
        license: "MIT".to_owned(),
    };
    let licensed = execute(&node, command, 2).await.expect("recorded");
    assert!(recorded < licensed);
    assert_eq!(position().await, Some(recorded));
}

#[tokio::test(flavor = "multi_thread")]
async fn only_parts_of_security_fixes_change_the_files_of_other_crates() {
    let place = Place::for_nodes(1);
    let node = place.start(0).await;
    let krate = |name: &str| UpstreamCrateId::parse(&format!("crates-io/{name}")).expect("a crate");
    let line = |name: &str, version: &str, time: &str, needs: &str| {
        let checksum = "ab".repeat(32);
        let needs = format!(r#"{{"name":"{needs}","req":"={version}"}}"#);
        let start = format!(r#"{{"name":"{name}","vers":"{version}","cksum":"{checksum}""#);
        format!("{start},\"deps\":[{needs}],\"pubtime\":\"{time}\"}}\n")
    };
    let old = |name: &str, needs: &str| line(name, "1.0.0", "2020-01-01T00:00:00Z", needs);
    // The mirror replaces a time in the future by the current one.
    let both = |name: &str, needs: &str| {
        old(name, needs) + &line(name, "1.0.1", "2099-01-01T00:00:00Z", needs)
    };
    let record = async |name: &str, file: &str, number: u8| {
        let recorded = record_index(&node, &krate(name), file, number).await;
        recorded.expect("recorded")
    };
    record("engine", &both("engine", "engine-core"), 1).await;
    record("engine-core", &old("engine-core", "engine-macros"), 2).await;
    record("engine-macros", &both("engine-macros", "quote"), 3).await;
    let advisory = Advisory {
        id: "RUSTSEC-2026-0001".to_owned(),
        package: CrateName::parse("engine").expect("a name").canonical(),
        kind: AdvisoryKind::Vulnerable,
        patched: vec![Requirement::parse(">= 1.0.1").expect("a requirement")],
        unaffected: Vec::new(),
        severity: None,
        reported_s: 0,
        aliases: Vec::new(),
    };
    let command = PolicyCommand::RecordAdvisories { changed: vec![advisory], gone: Vec::new() };
    execute(&node, command, 4).await.expect("recorded");

    let macros = async || {
        let file = node.upstream_file(&krate("engine-macros"), None).await;
        file.expect("reads").expect("it is recorded")
    };
    let verdict = |file: &UpstreamFile| {
        let young = Version::parse("1.0.1").expect("a version");
        file.tarballs[&young].rules().verdict.clone()
    };
    let hidden = macros().await;
    assert!(matches!(verdict(&hidden), PolicyVerdict::Hidden { .. }));
    record("foo", &both("foo", "quote"), 5).await;
    assert!(Arc::ptr_eq(&hidden, &macros().await), "the file was rendered again");
    // Now the fix needs the young version.
    record("engine-core", &both("engine-core", "engine-macros"), 6).await;
    let shown = macros().await;
    assert_eq!(verdict(&shown), PolicyVerdict::Free);
}

/// Records an advisory about all versions of the crate `foo`.
async fn record_advisory(cluster: &Cluster, id: String, number: u8) -> Result<u64, ExecuteError> {
    let name = CrateName::parse("foo").expect("a name");
    let advisory = Advisory {
        id,
        package: name.canonical(),
        kind: AdvisoryKind::Malicious,
        patched: Vec::new(),
        unaffected: Vec::new(),
        severity: None,
        reported_s: 0,
        aliases: Vec::new(),
    };
    let command = PolicyCommand::RecordAdvisories { changed: vec![advisory], gone: Vec::new() };
    execute(cluster, command, number).await
}

async fn an_advisory_changes_the_file_of_every_node(nodes: &[Cluster]) {
    let id = "RUSTSEC-2026-0001".to_owned();
    let sequence = record_advisory(&nodes[0], id, 101).await.expect("recorded");
    for node in nodes {
        let file = node
            .upstream_file(&mirrored(), Some(sequence))
            .await
            .expect("reads")
            .expect("it is recorded");
        assert_eq!(file.position, sequence);
        let tarballs = file.tarballs.values();
        let mut verdicts = tarballs.map(|tarball| &tarball.rules().verdict);
        assert!(verdicts.all(|verdict| matches!(verdict, PolicyVerdict::Denied { .. })));
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_change_that_cannot_be_replicated_is_refused() {
    let place = Place::for_nodes(1);
    let node = place.start(0).await;
    let refused = record_advisory(&node, "x".repeat(16 << 20), 1)
        .await
        .expect_err("no message has space for it");
    assert!(refused.to_string().contains("the change is too large"), "{refused}");
    let next = record_advisory(&node, "A-1".to_owned(), 2).await;
    next.expect("recorded");
}

#[tokio::test(flavor = "multi_thread")]
async fn each_mirrored_crate_has_its_own_uses() {
    let place = Place::for_nodes(1);
    let node = place.start(0).await;
    let used = ["crates-io/foo-bar", "crates-io/foo"].map(|krate| UsedVersion {
        krate: UpstreamCrateId::parse(krate).expect("a crate"),
        version: Version::parse("1.0.0").expect("a version"),
        checksum: Checksum([1; 32]),
    });
    let command = RecordUses(used.to_vec());
    execute(&node, command, 1).await.expect("recorded");
    assert_eq!(node.read().uses(&mirrored()).expect("reads").len(), 1);
    let crates = node.read().used_crates().expect("reads");
    assert_eq!(crates, used.map(|used| used.krate));
}
