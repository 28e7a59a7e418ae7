//! Certificates in real processes: what nodes and clients reject, and that replacing files under load fails no request.

use std::fs;
use std::net::{IpAddr, Ipv4Addr};
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::{Duration, Instant};

use cratekeeper_tests::{
    Authority, BEFORE_FALLBACK, CertificateFiles, Client, Cluster, Leaf, NO_TOKEN, Node, Package,
    Scratch, Setup, figure, wait_for, wait_until, wait_until_within,
};
use reqwest::{Method, Version};
use serde_json::json;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
use tokio::task::JoinHandle;

/// Cluster ID that the test harness gives every cluster.
const CLUSTER: &str = "tests";
const STEP_TIMEOUT: Duration = Duration::from_secs(20);

fn peer_ip(place: usize) -> IpAddr {
    let last = u8::try_from(place + 2).expect("few nodes");
    Ipv4Addr::new(127, 0, 0, last).into()
}

#[tokio::test(flavor = "multi_thread")]
async fn a_sole_member_opens_its_peer_port_only_with_a_certificate() {
    let mut cluster = Setup::nodes(1).spares(1).start().await;
    let (authority, at) = (Authority::new("nodes"), cluster.scratch.path().to_owned());
    peer_port_is_closed(&mut cluster.nodes[0]).await;
    let join = format!("cluster join {}", cluster.nodes[1].peer);
    let refused = cluster.cli(join.as_str()).fails().await;
    assert!(refused.contains("the peer port of this node is closed"), "{refused}");
    cluster.admin().publish(&Package::new("anvils", "1.0.0")).await.expect_ok("a publish");

    cluster.nodes[0].stop().await;
    for (place, node) in cluster.nodes.iter_mut().enumerate() {
        secure_peers(node, place, &authority, &at);
    }
    let founder = cluster.nodes[0].peer.to_string();
    cluster.nodes[1].set("cluster.peers", vec![founder]);
    for node in &mut cluster.nodes {
        node.start_and_wait().await;
    }
    cluster.admin_at(1).download("anvils", "1.0.0").await.expect_ok("a download");
}

#[tokio::test(flavor = "multi_thread")]
async fn members_refuse_plain_text_also_on_loopback() {
    let mut cluster = Setup::nodes(2).set("peer.insecure", true).start().await;
    cluster.admin().publish(&Package::new("anvils", "1.0.0")).await.expect_ok("a publish");

    // Only its data directory shows that the first node has peers.
    cluster.nodes[0].unset("cluster.peers");
    for node in &mut cluster.nodes {
        node.kill();
        node.set("peer.insecure", false);
        node.start();
        assert!(!node.ended(STEP_TIMEOUT).await.success());
        assert!(node.said().contains("missing peer certificates"), "{}", node.said());
        node.set("peer.insecure", true);
    }

    cluster.nodes.iter_mut().for_each(Node::start);
    cluster.nodes[0].wait_ready().await;
    cluster.admin().download("anvils", "1.0.0").await.expect_ok("a download");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_certificate_without_the_cluster_needs_an_explicit_setting() {
    let mut cluster = Setup::nodes(1).start().await;
    let (authority, at) = (Authority::new("company"), cluster.scratch.path().to_owned());
    let node = &mut cluster.nodes[0];
    node.stop().await;
    let files = CertificateFiles::in_directory(&at.join("company"));
    files.issue(&Leaf::of("127.0.0.1"), &authority);
    files.trust(&[&authority]);
    node.secure_peers(&files);

    node.start();
    assert!(!node.ended(STEP_TIMEOUT).await.success());
    for advice in ["names no cluster. Add the URI", "on all nodes first"] {
        assert!(node.said().contains(advice), "{}", node.said());
    }
    node.set("peer.require_cluster_in_certificate", false);
    node.start_and_wait().await;
}

/// Restarts a sole member with the default settings of its peer port.
pub(crate) async fn peer_port_is_closed(node: &mut Node) {
    node.stop().await;
    node.set("peer.insecure", false);
    node.start_and_wait().await;
    assert!(TcpStream::connect(node.peer).await.is_err(), "the peer port is open");
}

/// Gives a node its own address, with a certificate for it.
fn secure_peers(
    node: &mut Node,
    place: usize,
    authority: &Authority,
    at: &Path,
) -> CertificateFiles {
    let files = CertificateFiles::in_directory(&at.join(format!("{}-peer", node.name)));
    files.issue(&good(place), authority);
    files.trust(&[authority]);
    node.listen_to_peers_at(peer_ip(place));
    node.secure_peers(&files);
    files
}

fn good(place: usize) -> Leaf {
    Leaf::of(&peer_ip(place).to_string()).cluster(CLUSTER)
}

async fn publish_kept(client: &Client, version: &str) {
    client.publish(&Package::new("kept", version)).await.expect_ok(version);
}

async fn wait_said(node: &Node, sentence: &str) {
    let what = format!("{} says: {sentence}", node.name);
    wait_until_within(&what, BEFORE_FALLBACK, async || node.said().contains(sentence)).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_node_with_a_wrong_certificate_cannot_join() {
    let (ours, others) = (Authority::new("ours"), Authority::new("others"));
    let mut cluster = Setup::nodes(3)
        .start_with(|cluster| {
            let at = cluster.scratch.path().to_owned();
            for (place, node) in cluster.nodes.iter_mut().enumerate() {
                secure_peers(node, place, &ours, &at);
            }
        })
        .await;
    publish_kept(&cluster.admin(), "1.0.0").await;

    let at = cluster.scratch.path().to_owned();
    let node = cluster.add_node();
    let files = secure_peers(node, 3, &ours, &at);
    // Disable the checks of this node, so that the other nodes have to reject it.
    node.unset("cluster.id");
    node.set("peer.require_cluster_in_certificate", false);
    let wrong = [
        (good(3).valid(-2, -1), &ours, "shows a certificate that expired on"),
        (good(3).valid(1, 2), &ours, "shows a certificate that is not valid before"),
        (good(3), &others, "shows a certificate that is not signed by any CA in"),
        (
            Leaf::of("127.0.0.5").cluster("another"),
            &ours,
            "shows a certificate that is for the cluster `another`, not for `tests`",
        ),
        (Leaf::of("127.0.0.5"), &ours, "shows a certificate that names no cluster"),
        (
            Leaf::of("elsewhere.example.org").cluster(CLUSTER),
            &ours,
            "its certificate is for `elsewhere.example.org`, not for `127.0.0.5`",
        ),
        (
            good(3).only_for_servers(),
            &ours,
            "may not be used to call others: its extended key usage lacks clientAuth",
        ),
    ];
    for (leaf, signer, sentence) in wrong {
        files.issue(&leaf, signer);
        cluster.nodes[3].start();
        wait_said(&cluster.nodes[0], sentence).await;
        leave(&mut cluster.nodes[3]);
    }
    refused_without_certificate(&mut cluster, &files, &ours).await;
    refused_when_invited(&mut cluster, &files, &ours).await;
    cluster.nodes.truncate(3);
    cluster.wait_voters(3).await;
    publish_kept(&cluster.admin(), "1.1.0").await;
    cluster.one_history().await;
    cluster.assert_all_run();

    removed_for_good(&mut cluster).await;
}

fn leave(node: &mut Node) {
    node.kill();
    node.wipe();
}

/// Connects with TLS but without a certificate, then without TLS, both as a client and as a node.
async fn refused_without_certificate(
    cluster: &mut Cluster,
    files: &CertificateFiles,
    ours: &Authority,
) {
    let first = &cluster.nodes[0];
    let caller = Client::trusting(&format!("https://{}", first.peer), NO_TOKEN, &ours.pem);
    let called = caller.try_send(Method::GET, "/", None, &[]).await;
    assert!(called.is_err(), "{called:?}");
    wait_said(first, "shows no certificate").await;

    let node = &mut cluster.nodes[3];
    node.set("peer.insecure", true);
    for key in ["tls_certificate", "tls_key", "tls_ca"] {
        node.unset(&format!("peer.{key}"));
    }
    node.start();
    wait_said(&cluster.nodes[0], "uses plain text, but this node requires TLS").await;
    wait_said(&cluster.nodes[3], "uses plain text, but this node requires TLS").await;
    let node = &mut cluster.nodes[3];
    leave(node);
    node.secure_peers(files);
}

/// The existing nodes open the connection here, so they check the certificate of the new node.
async fn refused_when_invited(cluster: &mut Cluster, files: &CertificateFiles, ours: &Authority) {
    files.issue(&Leaf::of("127.0.0.9").cluster(CLUSTER), ours);
    let node = &mut cluster.nodes[3];
    node.set("cluster.peers", toml::Value::Array(Vec::new()));
    node.start();
    node.wait_alive().await;
    let body = json!({"address": node.peer.to_string()});
    let answer = cluster.admin().post("/api/v1/cluster/members", &body).await;
    let sentence = "shows a certificate that is for `127.0.0.9`, not for `127.0.0.5`";
    assert!(answer.text().contains(sentence), "{}", answer.text());
    leave(&mut cluster.nodes[3]);
}

/// A removed node stays out, although its certificate is still valid.
async fn removed_for_good(cluster: &mut Cluster) {
    let leader = cluster.leader().await;
    let place = (leader + 1) % 3;
    let state = cluster.admin_at(leader).cluster().await;
    let members = state["members"].as_array().expect("members");
    let name = cluster.nodes[place].name.clone();
    let id = members
        .iter()
        .find(|member| member["name"] == name.as_str())
        .and_then(|member| member["node"].as_u64())
        .expect("a member of that name");
    cluster.nodes[place].kill();
    let answer = cluster.admin_at(leader).delete(&format!("/api/v1/cluster/members/{id}")).await;
    answer.expect_success();
    cluster.nodes[place].start();
    let ended = wait_for("the removed node stops", async || cluster.nodes[place].exited());
    assert!(!ended.await.success());
    wait_said(&cluster.nodes[place], "this node was removed from its cluster").await;
    let refusal = format!("node {id} is no longer a member of this cluster");
    let refused = |node: &Node| node.said().contains(&refusal);
    let others = cluster.nodes.iter().filter(|node| node.name != name);
    assert!(others.clone().any(refused), "no node logs: {refusal}");
}

#[tokio::test(flavor = "multi_thread")]
async fn handshakes_that_fail_during_a_restart_cause_no_warning() {
    let ours = Authority::new("ours");
    let mut cluster = Setup::nodes(3)
        .start_with(|cluster| {
            let at = cluster.scratch.path().to_owned();
            for (place, node) in cluster.nodes.iter_mut().enumerate() {
                let files = secure_peers(node, place, &ours, &at);
                if place == 2 {
                    let mut leaf = Leaf::of("localhost").cluster(CLUSTER);
                    leaf.hosts.push("127.0.0.1".to_owned());
                    files.issue(&leaf, &ours);
                    node.listen_to_peers_at(Ipv4Addr::LOCALHOST.into());
                    node.set("peer.advertise", format!("localhost:{}", node.peer.port()));
                }
            }
        })
        .await;
    // A node that stops closes connections. Another program can get the address to which the name of a node still resolves.
    for (place, reply) in [(1, ""), (2, "HTTP/1.1 400 Bad Request\r\n\r\n")] {
        cluster.nodes[place].stop().await;
        break_off_handshake(&cluster.nodes[0]).await;
        answer_in_place_of(&cluster.nodes[place], reply).await;
        cluster.nodes[place].start_and_wait().await;
    }
    for node in &cluster.nodes {
        let said = node.said();
        let warning = said.lines().find(|line| line.contains("refused a connection"));
        assert_eq!(warning, None, "{}", node.name);
    }
}

/// Sends the first byte of a TLS handshake, and waits until the node has noticed that no more follow.
async fn break_off_handshake(node: &Node) {
    let mut stream = TcpStream::connect(node.peer).await.expect("it listens");
    stream.write_all(&[0x16]).await.expect("it is connected");
    stream.shutdown().await.expect("it is connected");
    let _closed = stream.read_to_end(&mut Vec::new()).await;
}

/// Accepts some connections at the peer address of a stopped node, sends `reply` and closes them.
async fn answer_in_place_of(node: &Node, reply: &str) {
    let listener = TcpListener::bind(node.peer).await.expect("a free port");
    for _ in 0..6 {
        let accepted = tokio::time::timeout(STEP_TIMEOUT, listener.accept()).await;
        let (mut stream, _) = accepted.expect("the leader retries").expect("a connection");
        // The caller may have given up already.
        let _ = stream.write_all(reply.as_bytes()).await;
        let _ = stream.shutdown().await;
        let mut rest = Vec::new();
        let _ = tokio::time::timeout(Duration::from_secs(1), stream.read_to_end(&mut rest)).await;
    }
}

/// Clients that send requests over TLS to every node. Each request must succeed at the first attempt.
struct Load {
    stop: Arc<AtomicBool>,
    requests: Arc<AtomicU64>,
    workers: Vec<JoinHandle<()>>,
}

impl Load {
    fn start(cluster: &Cluster, publisher: &str, trusted: &str) -> Load {
        let (stop, requests) = (Arc::<AtomicBool>::default(), Arc::<AtomicU64>::default());
        let mut workers = Vec::new();
        for (place, node) in cluster.nodes.iter().enumerate() {
            let reading = read(
                node.url(),
                cluster.admin_token.clone(),
                trusted.to_owned(),
                stop.clone(),
                requests.clone(),
            );
            workers.push(tokio::spawn(reading));
            let writer = node.client(publisher);
            let writing = publish(writer, place, stop.clone(), requests.clone());
            workers.push(tokio::spawn(writing));
        }
        Load { stop, requests, workers }
    }

    /// Waits for `more` further responses, so that requests are made between two changes.
    async fn progress(&self, more: u64) {
        let goal = self.requests.load(Ordering::Relaxed) + more;
        let what = format!("{more} further requests");
        wait_until(&what, async || {
            let failed = self.workers.iter().any(JoinHandle::is_finished);
            assert!(!failed, "a request failed");
            goal <= self.requests.load(Ordering::Relaxed)
        })
        .await;
    }

    async fn finish(self) -> u64 {
        self.stop.store(true, Ordering::Relaxed);
        for worker in self.workers {
            worker.await.expect("no request failed");
        }
        self.requests.load(Ordering::Relaxed)
    }
}

/// Opens a new connection from time to time, which uses the newest certificate.
async fn read(
    url: String,
    token: String,
    trusted: String,
    stop: Arc<AtomicBool>,
    requests: Arc<AtomicU64>,
) {
    let mut reader = Client::trusting(&url, &token, &trusted);
    for number in 1_u64.. {
        if stop.load(Ordering::Relaxed) {
            return;
        }
        if number.is_multiple_of(50) {
            reader = Client::trusting(&url, &token, &trusted);
        }
        let answer = reader.get("/index/ke/pt/kept").await;
        assert_eq!(answer.version, Version::HTTP_2);
        answer.expect_ok("an index file");
        requests.fetch_add(1, Ordering::Relaxed);
    }
}

async fn publish(writer: Client, place: usize, stop: Arc<AtomicBool>, requests: Arc<AtomicU64>) {
    for number in 0_u64.. {
        if stop.load(Ordering::Relaxed) {
            return;
        }
        let name = format!("load-{place}-{}", number / 20);
        let package = Package::new(&name, &format!("1.{}.0", number % 20));
        writer.publish(&package).await.expect_ok("a publish");
        requests.fetch_add(1, Ordering::Relaxed);
    }
}

/// Certificate files for both ports of every node.
struct Installed {
    public: Vec<CertificateFiles>,
    peers: Vec<CertificateFiles>,
}

impl Installed {
    fn issue_public(&self, authority: &Authority) {
        for files in &self.public {
            files.issue(&Leaf::of("127.0.0.1"), authority);
        }
    }

    fn issue_peers(&self, authority: &Authority) {
        for (place, files) in self.peers.iter().enumerate() {
            files.issue(&good(place), authority);
        }
    }

    fn trust(&self, authorities: &[&Authority]) {
        for files in &self.peers {
            files.trust(authorities);
        }
    }
}

async fn reloads(node: &Node, port: &str, outcome: &str) -> u64 {
    let name = format!("cratekeeper_tls_reloads_total{{port=\"{port}\",outcome=\"{outcome}\"}}");
    // The count is far below the largest integer that a float holds exactly.
    node.metric(&name).await.map_or(0, |count| count as u64)
}

/// Changes files and waits until every node has reloaded them, while the load continues.
async fn change(cluster: &Cluster, load: &Load, (port, outcome): (&str, &str), make: impl Fn()) {
    let mut before = Vec::new();
    for node in &cluster.nodes {
        before.push(reloads(node, port, outcome).await);
    }
    make();
    for (node, before) in cluster.nodes.iter().zip(before) {
        let what = format!("{} has {outcome} the changed files of {port}", node.name);
        wait_until(&what, async || before < reloads(node, port, outcome).await).await;
    }
    load.progress(150).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn replacing_certificates_under_load_fails_no_request() {
    let [public, public_next, old, new] =
        ["public", "next public", "old", "new"].map(Authority::new);
    let trusted = format!("{}{}", public.pem, public_next.pem);
    let mut installed = Installed { public: Vec::new(), peers: Vec::new() };
    let cluster = Setup::nodes(3)
        .start_with(|cluster| {
            let at = cluster.scratch.path().to_owned();
            for (place, node) in cluster.nodes.iter_mut().enumerate() {
                installed.peers.push(secure_peers(node, place, &old, &at));
                let files = CertificateFiles::in_directory(&at.join(format!("{}-http", node.name)));
                files.issue(&Leaf::of("127.0.0.1"), &public);
                node.secure(&files, &trusted);
                installed.public.push(files);
            }
        })
        .await;
    let publisher = cluster.admin().publisher("steady").await;
    publish_kept(&publisher, "1.0.0").await;
    let load = Load::start(&cluster, publisher.token(), &trusted);
    load.progress(100).await;
    let begun = Instant::now();

    let half = || {
        for files in &installed.public {
            let whole = fs::read(&files.certificate).expect("it is there");
            fs::write(&files.certificate, &whole[..whole.len() / 2]).expect("it can be written");
        }
    };
    change(&cluster, &load, ("http", "refused"), half).await;
    let shown = certificates(&cluster, &trusted).await;
    change(&cluster, &load, ("http", "loaded"), || {
        installed.issue_public(&public_next);
    })
    .await;
    let next = certificates(&cluster, &trusted).await;
    assert!(shown.iter().zip(&next).all(|(old, new)| old != new));

    let peers = ("peer", "loaded");
    change(&cluster, &load, peers, || installed.issue_peers(&old)).await;
    change(&cluster, &load, peers, || installed.trust(&[&old, &new])).await;
    change(&cluster, &load, peers, || installed.issue_peers(&new)).await;
    change(&cluster, &load, peers, || installed.trust(&[&new])).await;
    let requests = load.finish().await;
    figure("requests while certificate files changed six times", requests);
    figure("of them failed", 0);
    figure("seconds for all changes", begun.elapsed().as_secs());

    left_behind(&cluster, &installed, &old).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_chain_joined_without_a_line_break_keeps_its_intermediate() {
    let (scratch, root) = (Scratch::new(), Authority::new("root"));
    let files = CertificateFiles::in_directory(&scratch.path().join("http"));
    let issue = |name: &str| {
        let intermediate = root.intermediate(name);
        files.issue(&Leaf::of("127.0.0.1"), &intermediate);
        let leaf = fs::read_to_string(&files.certificate).expect("it is there");
        let chain = format!("{}{}", leaf.trim_end(), intermediate.pem.trim_end());
        fs::write(&files.certificate, chain).expect("it can be written");
    };

    issue("first");
    let cluster = Setup::nodes(1)
        .start_in_with(scratch, |cluster| cluster.nodes[0].secure(&files, &root.pem))
        .await;
    let first = certificates(&cluster, &root.pem).await.pop();

    issue("renewed");
    wait_until("a client that knows only the root accepts the renewed chain", async || {
        let client = Client::trusting(&cluster.nodes[0].url(), NO_TOKEN, &root.pem);
        let answer = client.try_send(Method::GET, "/index/config.json", None, &[]).await;
        answer.is_ok_and(|it| it.certificate != first)
    })
    .await;
}

/// Returns the certificate that each node presents to a new client.
async fn certificates(cluster: &Cluster, trusted: &str) -> Vec<Vec<u8>> {
    let mut shown = Vec::new();
    for node in &cluster.nodes {
        let client = Client::trusting(&node.url(), NO_TOKEN, trusted);
        let answer = client.get("/index/config.json").await;
        shown.push(answer.certificate.expect("a connection with TLS"));
    }
    shown
}

/// A node whose certificate only the old authority signed is cut off, even though its connections were already open.
async fn left_behind(cluster: &Cluster, installed: &Installed, old: &Authority) {
    let leader = cluster.leader().await;
    let place = (leader + 1) % 3;
    let (node, files) = (&cluster.nodes[place], &installed.peers[place]);
    files.issue(&good(place), old);
    files.trust(&[old]);
    wait_said(&cluster.nodes[leader], "is not signed by any CA in").await;
    let sequence = async |place: usize| cluster.admin_at(place).sequence().await;
    publish_kept(&cluster.admin_at(leader), "2.0.0").await;
    assert!(sequence(place).await < sequence(leader).await, "{} still hears", node.name);
}
