//! Connections between nodes that stop passing on data, without ending. No node returns old data because of that, and changes go on.

use std::net::{SocketAddr, TcpListener as StdListener};
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::{Duration, Instant};

use cratekeeper_tests::{
    Client, Cluster, NO_TOKEN, Package, Setup, wait_until, wait_until_within, within,
};
use serde_json::json;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::tcp::{OwnedReadHalf, OwnedWriteHalf};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::watch;

/// The connections to a gate that are stalled.
#[derive(Debug, Clone, Copy)]
enum Stalled {
    Nothing,
    One(usize),
    /// Also those that are opened later.
    All,
}

impl Stalled {
    fn contains(self, connection: usize) -> bool {
        match self {
            Stalled::Nothing => false,
            Stalled::One(stalled) => stalled == connection,
            Stalled::All => true,
        }
    }
}

/// All calls of the other nodes to one node pass through its gate. Its own calls do not.
struct Gate {
    stalled: watch::Sender<Stalled>,
    connections: Arc<AtomicUsize>,
}

impl Gate {
    /// Returns the gate and its address.
    fn before(node: SocketAddr) -> (Gate, SocketAddr) {
        let listener = StdListener::bind("127.0.0.1:0").expect("a free port");
        listener.set_nonblocking(true).expect("a socket");
        let address = listener.local_addr().expect("it is bound");
        let listener = TcpListener::from_std(listener).expect("there is a runtime");
        let gate =
            Gate { stalled: watch::Sender::new(Stalled::Nothing), connections: Arc::default() };
        let (stalled, connections) = (gate.stalled.clone(), gate.connections.clone());
        tokio::spawn(async move {
            while let Ok((near, _)) = listener.accept().await {
                let connection = connections.fetch_add(1, Ordering::Relaxed);
                let stalled = stalled.clone();
                tokio::spawn(async move {
                    let Ok(far) = TcpStream::connect(node).await else {
                        return;
                    };
                    let (near, far) = (near.into_split(), far.into_split());
                    tokio::select! {
                        () = relay(near.0, far.1, connection, stalled.subscribe()) => {}
                        () = relay(far.0, near.1, connection, stalled.subscribe()) => {}
                    }
                });
            }
        });
        (gate, address)
    }

    fn stall(&self, stalled: Stalled) {
        self.stalled.send_replace(stalled);
    }
}

async fn relay(
    mut from: OwnedReadHalf,
    mut to: OwnedWriteHalf,
    connection: usize,
    mut stalled: watch::Receiver<Stalled>,
) {
    let mut buffer = vec![0; 16 * 1024];
    while let Ok(bytes @ 1..) = from.read(&mut buffer).await {
        let passes = stalled.wait_for(|stalled| !stalled.contains(connection));
        if passes.await.is_err() || to.write_all(&buffer[..bytes]).await.is_err() {
            return;
        }
    }
}

/// Three nodes. The first one is behind a gate, and leads if `leads`.
async fn gated(leads: bool) -> (Cluster, Gate) {
    gated_with(Setup::nodes(3), leads).await
}

async fn gated_with(setup: Setup, leads: bool) -> (Cluster, Gate) {
    let mut gate = None;
    let prepared = |cluster: &mut Cluster| {
        let node = &mut cluster.nodes[0];
        let (before, address) = Gate::before(node.peer);
        node.set("peer.advertise", address.to_string());
        gate = Some(before);
    };
    let cluster = setup.quick_elections().start_with(prepared).await;
    let to = if leads { "node-1" } else { "node-2" };
    cluster.cli("cluster transfer-leader").arg(to).ok().await;
    (cluster, gate.expect("it was prepared"))
}

/// Publishes through one node. The gated one must not answer that the crate does not exist.
async fn publish_and_read(cluster: &Cluster, through: usize, name: &str) {
    let package = Package::new(name, "1.0.0");
    cluster.admin_at(through).publish(&package).await.expect_ok(name);
    let path = format!("/index/{}/{}/{name}", &name[..2], &name[2..4]);
    let read = cluster.admin_at(0).get(&path).await;
    assert!([200, 503].contains(&read.status), "{name}: {}", read.text());
}

/// Returns the ID of a new token, and a client that has already used it at the gated node.
async fn used_token(cluster: &Cluster, name: &str) -> (String, Client) {
    let token = json!({"name": name, "scopes": ["admin"]});
    let (id, token) = cluster.admin_at(1).create_token("admin", &token).await;
    let client = cluster.nodes[0].client(&token);
    client.get("/api/v1/limits").await.expect_ok(name);
    (id, client)
}

/// Revokes the token through another node. The gated one must not accept it any more.
async fn revoke_and_use(cluster: &Cluster, id: &str, stolen: &Client) {
    let path = format!("/api/v1/tokens/{id}");
    cluster.admin_at(1).delete(&path).await.expect_ok("the revocation");
    let read = stolen.get("/api/v1/limits").await;
    assert!([401, 503].contains(&read.status), "{}", read.text());
}

#[tokio::test(flavor = "multi_thread")]
async fn a_single_stalled_connection_makes_no_node_return_old_data() {
    let (mut cluster, gate) = gated(false).await;
    for connection in 0..gate.connections.load(Ordering::Relaxed) {
        let (id, stolen) = used_token(&cluster, &format!("stolen-{connection}")).await;
        gate.stall(Stalled::One(connection));
        revoke_and_use(&cluster, &id, &stolen).await;
        for number in 0..3 {
            publish_and_read(&cluster, 1, &format!("stalled-{connection}-{number}")).await;
        }
        gate.stall(Stalled::Nothing);
        cluster.wait_voters(3).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_node_that_cannot_be_called_neither_leads_nor_returns_old_data() {
    // If reads needed tokens, the node would also be unready because it cannot check them.
    let (mut cluster, gate) = gated_with(Setup::nodes(3).public(), true).await;
    // After the first round, another node leads.
    for round in ["leader", "follower"] {
        gate.stall(Stalled::All);
        for through in [1, 2] {
            let began = Instant::now();
            publish_and_read(&cluster, through, &format!("unseen-{round}-{through}")).await;
            let took = began.elapsed();
            assert!(took < within(Duration::from_secs(15)), "{round}: {took:?}");
        }
        let limit = Duration::from_secs(10);
        wait_until_within("it is not ready", limit, async || !cluster.nodes[0].ready().await).await;
        gate.stall(Stalled::Nothing);
        cluster.wait_voters(3).await;
        assert_ne!(cluster.leader().await, 0);
    }
}

/// Restarts the gated node, and returns when it has caught up through its own calls. It must not be ready while it follows.
async fn restart_out_of_reach(cluster: &mut Cluster, gate: &Gate) {
    // If the log grows while the node is away, for example after an election, it cannot catch up. Then this begins again.
    wait_until("it catches up", async || {
        gate.stall(Stalled::Nothing);
        cluster.transfer_leader(1).await;
        cluster.wait_voters(3).await;
        cluster.wait_converged().await;
        let node = &mut cluster.nodes[0];
        node.stop().await;
        gate.stall(Stalled::All);
        node.start();
        node.wait_alive().await;
        let (mut caught_up, began) = (false, Instant::now());
        wait_until("an attempt ends", async || {
            let checks = node.ops_client().get("/readyz?verbose").await;
            // On a busy machine, it can win an election. A leader does not wait, so this attempt shows nothing.
            let elections = node.metric("cratekeeper_raft_elections_total").await;
            if elections.is_some_and(|count| count > 0.0) {
                return true;
            }
            checks.expect_status(503);
            caught_up = checks.text().contains("[+]caught-up");
            caught_up || began.elapsed() > Duration::from_secs(10)
        })
        .await;
        caught_up
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_restarted_node_is_ready_only_when_the_leader_reaches_it() {
    let (mut cluster, gate) = gated(false).await;
    restart_out_of_reach(&mut cluster, &gate).await;
    let reason = cluster.nodes[0].ops_client().get("/readyz").await.text();
    let cause = "the leader has not reached this node since it started";
    assert!(reason.contains(cause), "{reason}");

    gate.stall(Stalled::Nothing);
    cluster.nodes[0].wait_ready().await;
    publish_and_read(&cluster, 1, "reached").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_restarted_node_does_not_wait_for_a_leader_that_is_gone() {
    // Without a quorum, only reads that need no token continue.
    let (mut cluster, gate) = gated_with(Setup::nodes(3).public(), false).await;
    publish_and_read(&cluster, 1, "kept").await;
    restart_out_of_reach(&mut cluster, &gate).await;
    cluster.nodes[1].kill();
    cluster.nodes[2].kill();
    cluster.nodes[0].wait_ready().await;
    let anonymous = cluster.nodes[0].client(NO_TOKEN);
    anonymous.get("/index/ke/pt/kept").await.expect_ok("a read");
}
