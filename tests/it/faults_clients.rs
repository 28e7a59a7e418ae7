//! Clients that disconnect during an upload, send headers and bodies one byte at a time, or send nothing at all. Other clients are not
//! affected, and the node frees all resources of the bad clients within half a minute.

use std::fs;
use std::net::SocketAddr;
use std::time::{Duration, Instant};

use cratekeeper_tests::lab::Coverage;
use cratekeeper_tests::{Client, Ground, Node, Package, Setup, figure, wait_until_within, within};
use tokio::io::AsyncWriteExt;
use tokio::net::TcpStream;
use tokio::task::JoinSet;

const CLIENTS_OF_EACH_KIND: usize = 100;
/// Fewer than the upload slots of a node, so that other clients can still upload.
const UPLOADS: usize = 24;
const RELEASE_TIMEOUT: Duration = Duration::from_secs(35);
/// Number of files that may remain open, because connections from peers and the balancer come and go.
const EXTRA_FILES_MAX: usize = 20;
const EXTRA_MEMORY_BYTES_MAX: u64 = 96 * 1024 * 1024;

#[tokio::test(flavor = "multi_thread")]
async fn slow_and_vanished_clients_do_not_affect_others() {
    let name = "bad_clients";
    let Some(mut ground) = Ground::prepare(name, Setup::nodes(3)).await else {
        return;
    };
    let kinds =
        ["clients vanished in mid-upload", "slow heads", "slow bodies", "silent connections"];
    let mut coverage = Coverage::demanding(&kinds).noted_in(ground.recorder());
    let package = Package::new("read-meanwhile", "1.0.0");
    ground.publisher.publish(&package).await.expect_ok("a publish");
    let node = &ground.cluster.nodes[0];
    let client = node.client(ground.publisher.token());
    // Another node serves as the reference: it shows the current speed of the machine, and the memory growth that all nodes have.
    let other = &ground.cluster.nodes[1];
    let elsewhere = other.client(ground.publisher.token());
    let (files, memory) = (open_files(node), memory_of(node));
    let memory_elsewhere = memory_of(other);

    let mut bad = JoinSet::new();
    let token = ground.publisher.token().to_owned();
    for number in 0..CLIENTS_OF_EACH_KIND {
        let (to, token) = (node.http, token.clone());
        bad.spawn(async move { vanish(to, &token).await });
        bad.spawn(async move { trickle(to, b"GET / HTTP/1.1\r\nHost: x\r\nX-Slow: ").await });
        bad.spawn(async move { trickle(to, b"").await });
        if number < UPLOADS {
            let head = upload_head(&ground.publisher, 100_000);
            bad.spawn(async move { trickle(to, head.as_bytes()).await });
        }
    }
    wait_until_within("they are connected", Duration::from_secs(20), async || {
        files + 2 * CLIENTS_OF_EACH_KIND <= open_files(node)
    })
    .await;
    for kind in kinds {
        coverage.injected(kind);
    }
    let began = Instant::now();
    reads_take_as_long_as_elsewhere(&client, &elsewhere).await;
    let publishing = Instant::now();
    let among = Package::new("published-among", "1.0.0");
    client.publish(&among).await.expect_ok("a publish among them");
    figure("a publish among bad clients, ms", publishing.elapsed().as_millis());
    wait_until_within("all that they held is free", RELEASE_TIMEOUT, async || {
        open_files(node) <= files + EXTRA_FILES_MAX
    })
    .await;
    figure("bad clients are gone after, s", began.elapsed().as_secs());
    let grown_elsewhere = memory_of(other).saturating_sub(memory_elsewhere);
    let grown = memory_of(node).saturating_sub(memory + grown_elsewhere);
    figure("memory grown by bad clients, MiB", grown / 1024 / 1024);
    assert!(grown < EXTRA_MEMORY_BYTES_MAX, "{grown} bytes more");
    assert!(declines_huge_pages(node), "it would keep more elsewhere");
    let left = fs::read_dir(node.directory.join("uploads")).map_or(0, Iterator::count);
    assert_eq!(left, 0, "uploads are left over");
    bad.shutdown().await;
    ground.heals(3).await;
    ground.sound().await;
    coverage.finish();
}

fn upload_head(publisher: &Client, length: usize) -> String {
    format!(
        "PUT /api/v1/crates/new HTTP/1.1\r\nHost: x\r\nAuthorization: {}\r\nContent-Length: {length}\r\n\r\n",
        publisher.token()
    )
}

/// Sends half an upload, then disconnects.
async fn vanish(to: SocketAddr, token: &str) {
    // Half of it is more than the node keeps in memory.
    let frame = Package::new("never-whole", "1.0.0").noise(4_000).frame();
    let head = format!(
        "PUT /api/v1/crates/new HTTP/1.1\r\nHost: x\r\nAuthorization: {token}\r\nContent-Length: {}\r\n\r\n",
        frame.len()
    );
    let Ok(mut stream) = TcpStream::connect(to).await else {
        return;
    };
    let _ = stream.write_all(head.as_bytes()).await;
    let _ = stream.write_all(&frame[..frame.len() / 2]).await;
    let _ = stream.flush().await;
    // Without lingering, closing the connection sends a reset.
    let _ = stream.set_zero_linger();
}

/// Sends `beginning`, then one byte per second until the node closes the connection.
async fn trickle(to: SocketAddr, beginning: &[u8]) {
    let Ok(mut stream) = TcpStream::connect(to).await else {
        return;
    };
    let _ = stream.write_all(beginning).await;
    let mut ticks = tokio::time::interval(Duration::from_secs(1));
    loop {
        ticks.tick().await;
        // A client that sends nothing keeps waiting, but notices when the connection ends.
        let sent = match beginning {
            [] => stream.readable().await.and_then(|()| match stream.try_read(&mut [0]) {
                Ok(0) => Err(std::io::ErrorKind::UnexpectedEof.into()),
                _ => Ok(()),
            }),
            _ => stream.write_all(b"x").await,
        };
        if sent.is_err() {
            return;
        }
    }
}

async fn reads_take_as_long_as_elsewhere(client: &Client, elsewhere: &Client) {
    let [here, there] = p99_of_reads([client, elsewhere]).await;
    figure("index read p99 without bad clients, µs", there.as_micros());
    figure("index read p99 among bad clients, µs", here.as_micros());
    assert!(
        here < there * 3 + within(Duration::from_millis(100)),
        "reads took {here:?} instead of {there:?}"
    );
}

/// Returns the 99th percentile of the read latency of two clients. They take turns, so that other load on the machine affects both
/// equally.
async fn p99_of_reads(clients: [&Client; 2]) -> [Duration; 2] {
    let mut times = [Vec::new(), Vec::new()];
    for _ in 0..300 {
        for (client, times) in clients.iter().zip(&mut times) {
            let began = Instant::now();
            assert_eq!(client.index_lines("read-meanwhile").await.len(), 1);
            times.push(began.elapsed());
        }
    }
    times.map(|mut times| {
        times.sort_unstable();
        times[times.len() * 99 / 100]
    })
}

fn open_files(node: &Node) -> usize {
    let files = fs::read_dir(format!("/proc/{}/fd", node.process().pid()));
    files.expect("the node runs").count()
}

/// Reports whether the node opted out of huge pages. Some systems hand them out by default, which raises the memory use.
fn declines_huge_pages(node: &Node) -> bool {
    let status = fs::read_to_string(format!("/proc/{}/status", node.process().pid()));
    status.expect("the node runs").contains("THP_enabled:\t0\n")
}

fn memory_of(node: &Node) -> u64 {
    node.process().memory()
}
