//! Uploads in pieces. No node keeps anything about them in memory, so every other node can continue them.

use std::path::Path;
use std::time::Duration;

use bytes::Bytes;
use cratekeeper_tests::{
    Image, Node, bytes_below, digest_of, serving_images, small_image, wait_for, wait_until,
};
use futures::stream::{FuturesUnordered, StreamExt};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::time::timeout;

#[tokio::test(flavor = "multi_thread")]
async fn an_upload_continues_on_any_node() {
    let mut cluster = serving_images(3).quick_elections().start().await;
    let admin = cluster.admin();
    let alice = admin.publisher_of("alice", &["image:platform/*"]).await;
    for pieces in [1, 3] {
        let leader = cluster.leader().await;
        let nodes = [leader, (leader + 1) % 3, (leader + 2) % 3];
        let images = nodes.map(|node| {
            let client = cluster.nodes[node].client(alice.token());
            client.image("platform/api")
        });
        let pieces: Vec<Bytes> = (0..pieces).map(|_| random_bytes(300_000)).collect();
        let digest = digest_of(&pieces.concat());

        let mut address = images[1].begin_upload().await.expect("an upload");
        for (place, piece) in pieces.iter().rev().enumerate().rev() {
            // The last piece goes to the leader, which then loses power.
            address = append(&images[place], &address, piece).await;
        }
        cluster.nodes[leader].kill();

        let finished = wait_for("the upload ends", async || {
            let finished = images[1].finish_upload(&address, &digest, Bytes::new());
            finished.await.ok()
        });
        let finished = finished.await;
        assert_eq!(finished.header("docker-content-digest"), Some(&*digest));
        cluster.nodes[leader].start_and_wait().await;
        for image in &images {
            let blob = image.get(&format!("blobs/{digest}")).await;
            assert!(blob.expect_ok("the blob").body == pieces.concat());
        }
    }
}

async fn append(image: &Image, address: &str, piece: &Bytes) -> String {
    let sent = image.append(address, piece.clone()).await;
    sent.unwrap_or_else(|failure| panic!("{failure}"))
}

#[tokio::test(flavor = "multi_thread")]
async fn a_wrong_piece_or_digest_ends_no_upload_on_one_node() {
    let cluster = serving_images(1).start().await;
    let admin = cluster.admin();
    let image = admin.image("platform/api");
    let [first, second] = [random_bytes(1000), random_bytes(500)];
    let whole = Bytes::from([&first[..], &second].concat());
    let [digest, other] = [&whole[..], b"other"].map(digest_of);
    let begun = image.begin_upload().await.expect("an upload");
    let address = image.append(&begun, first.clone()).await.expect("a piece");

    let state = admin.get(&address).await;
    assert_eq!((state.status, state.header("range")), (204, Some("0-999")));
    let range = [("content-range", "5-504")];
    let elsewhere = admin.try_send(reqwest::Method::PATCH, &address, Some(second.clone()), &range);
    elsewhere.await.expect("an answer").expect_status(416);
    let wrong = image.finish_upload(&address, &other, second.clone());
    let wrong = wrong.await.expect_err("a wrong digest");
    assert!(wrong.contains("400") && wrong.contains("DIGEST_INVALID"), "{wrong}");
    image.head(&format!("blobs/{digest}")).await.expect_status(404);

    let range = [("content-range", "1000-1499")];
    let next = admin.try_send(reqwest::Method::PATCH, &address, Some(second), &range);
    let next = next.await.expect("an answer");
    assert_eq!((next.status, next.header("range")), (202, Some("0-1499")));
    let address = next.header("location").expect("the next address");
    let finished = image.finish_upload(address, &digest, Bytes::new());
    finished.await.expect("the whole blob");
    let blob = image.get(&format!("blobs/{digest}")).await;
    assert!(blob.expect_ok("the blob").body == whole);
    joining_outlasts_the_client(&image, &cluster.store()).await;
}

/// Some balancers give up before the node has joined the pieces of a large layer. The client then finds the layer when it tries again.
async fn joining_outlasts_the_client(image: &Image, store: &Path) {
    let piece = random_bytes(8_000_000);
    let mut address = image.begin_upload().await.expect("an upload");
    for _ in 0..2 {
        address = append(image, &address, &piece).await;
    }
    for last in [Bytes::new(), random_bytes(1000)] {
        let whole = [&piece[..], &piece[..], &last[..]].concat();
        let digest = digest_of(&whole);
        let finish = || image.finish_upload(&address, &digest, last.clone());
        let before = bytes_below(store);
        let has_begun = async || bytes_below(store) > before + 100_000;
        tokio::select! {
            finished = finish() => drop(finished.expect("the whole blob")),
            () = wait_until("the node joins the pieces", has_begun) => {}
        }
        let path = format!("blobs/{digest}");
        let is_there = async || image.head(&path).await.status == 200;
        wait_until("the pieces are joined", is_there).await;
        finish().await.expect("the same request again");
        assert!(image.get(&path).await.expect_ok("the blob").body == whole);
    }
}

fn random_bytes(length: usize) -> Bytes {
    let mut bytes = vec![0; length];
    fastrand::fill(&mut bytes);
    Bytes::from(bytes)
}

#[tokio::test(flavor = "multi_thread")]
async fn slow_uploads_of_one_account_do_not_block_others_on_one_node() {
    /// What a node can receive at the same time.
    const UPLOADS_MAX: usize = 64;
    let cluster = serving_images(1).start().await;
    let admin = cluster.admin();
    let alice = admin.publisher_of("alice", &["image:*"]).await;
    let image = alice.image("platform/api");
    let address = image.begin_upload().await.expect("an upload");
    let node = &cluster.nodes[0];
    let begin = || slow_upload(node, alice.token(), &address);
    let mut slow: FuturesUnordered<_> = (0..UPLOADS_MAX).map(|_| begin()).collect();
    let mut received = Vec::new();
    while received.len() < UPLOADS_MAX / 2 {
        received.push(slow.next().await.expect("half of them are received"));
    }
    let content = small_image(1);
    let other = admin.image("forge/server");
    let pushed = timeout(Duration::from_secs(20), other.push("latest", &content));
    pushed.await.expect("the others can push");
    drop(received);
}

/// Begins an upload whose body never arrives. Returns when the node wants to read it.
async fn slow_upload(node: &Node, token: &str, address: &str) -> TcpStream {
    let head = format!(
        "PATCH {address} HTTP/1.1\r\nHost: x\r\nAuthorization: {token}\r\nExpect: 100-continue\r\nContent-Length: 1000\r\n\r\n"
    );
    let mut stream = TcpStream::connect(node.http).await.expect("a connection");
    let sent = stream.write_all(head.as_bytes());
    sent.await.expect("the request is sent");
    let mut answer = [0; 12];
    let read = stream.read_exact(&mut answer);
    read.await.expect("the node answers");
    assert_eq!(&answer, b"HTTP/1.1 100");
    stream
}
