//! Pushes and pulls through a balancer, while the nodes are restarted one after the other, as in an upgrade.

use std::sync::atomic::AtomicBool;
use std::sync::atomic::Ordering::Relaxed;

use cratekeeper_tests::{Image, ImageContent, amount, figure, serving_images, small_image};
use futures::future::join_all;

const CLIENTS: u64 = 3;

#[tokio::test(flavor = "multi_thread")]
async fn pushes_and_pulls_continue_while_nodes_restart() {
    let mut cluster = serving_images(3).balanced().start().await;
    let image = cluster.admin().image("platform/api");
    let ended = AtomicBool::new(false);
    let restarts = async {
        for node in &mut cluster.nodes[..amount(1, 3)] {
            node.stop().await;
            node.start_and_wait().await;
        }
        ended.store(true, Relaxed);
    };
    let clients = (0..CLIENTS).map(|client| push_and_pull(&image, client, &ended));
    let ((), pushed) = tokio::join!(restarts, join_all(clients));

    for (client, pushed) in (0..).zip(&pushed) {
        // Each client has pushed at least once after the restarts.
        assert!(*pushed > 1, "client {client} pushed {pushed}");
        for number in 0..*pushed {
            let (tag, content) = content_of(client, number);
            image.assert_has(&tag, &content).await;
        }
    }
    figure("images pushed while nodes restart", pushed.iter().sum::<u64>());
}

/// Returns the number of images that the client has pushed.
async fn push_and_pull(image: &Image, client: u64, ended: &AtomicBool) -> u64 {
    let mut number = 0;
    loop {
        let was_ended = ended.load(Relaxed);
        let (tag, content) = content_of(client, number);
        image.push(&tag, &content).await;
        image.assert_has(&tag, &content).await;
        number += 1;
        if was_ended {
            return number;
        }
    }
}

fn content_of(client: u64, number: u64) -> (String, ImageContent) {
    (format!("{client}.{number}"), small_image(client + CLIENTS * number))
}
