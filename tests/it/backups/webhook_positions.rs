//! Backups contain the positions of webhooks.

use std::fs;

use cratekeeper_tests::{Cli, Setup, WebhookReceiver, wait_until};
use serde_json::Value;

use super::{lose_everything, publish};

#[tokio::test(flavor = "multi_thread")]
async fn waiting_events_survive_the_loss_of_volumes_and_blob_storage() {
    let mut receiver = WebhookReceiver::start().await;
    let mut cluster = Setup::nodes(1).start().await;
    let (admin, store) = (cluster.admin(), cluster.store());
    let backup = cluster.scratch.path().join("backup");
    publish(&admin, "too-early", 1).await;
    cluster.nodes[0].kill();
    cluster.nodes[0].set("webhook.ci", receiver.settings());
    cluster.nodes[0].start_and_wait().await;
    wait_until("the webhook begins", async || store.join("webhooks/ci").exists()).await;

    receiver.kill();
    publish(&admin, "waiting", 1).await;
    cluster.cli("backup create --to").arg(&backup).ok().await;
    lose_everything(&mut cluster);
    fs::remove_dir_all(&store).unwrap();
    fs::create_dir(&store).unwrap();

    let restore = cluster.cli("restore --from").arg(&backup);
    restore.arg("--config").arg(cluster.nodes[0].config()).ok().await;
    receiver.restart().await;
    cluster.nodes[0].start_and_wait().await;

    wait_until("an event arrives", async || !receiver.accepted().is_empty()).await;
    let first = receiver.accepted()[0].to_string();
    assert!(first.contains("\"waiting\""), "{first}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_refill_does_not_make_a_webhook_repeat_events() {
    let receiver = WebhookReceiver::start().await;
    let mut cluster = Setup::nodes(1).set("webhook.ci", receiver.settings()).start().await;
    let (admin, position) = (cluster.admin(), cluster.store().join("webhooks/ci"));
    let backup = cluster.scratch.path().join("backup");
    wait_until("the webhook begins", async || position.exists()).await;
    cluster.cli("backup create --to").arg(&backup).ok().await;

    let before = admin.sequence().await;
    publish(&admin, "delivered", 1).await;
    wait_until("the delivery is recorded", async || {
        let stored: Value = serde_json::from_slice(&fs::read(&position).unwrap()).unwrap();
        stored["sequence"].as_u64() > Some(before) && !receiver.accepted().is_empty()
    })
    .await;
    cluster.nodes[0].stop().await;
    fs::remove_file(&position).unwrap();

    let refill = Cli::new("restore --packages-only --from").arg(&backup);
    refill.arg("--config").arg(cluster.nodes[0].config()).ok().await;
    cluster.nodes[0].start_and_wait().await;
    publish(&admin, "later", 1).await;

    let count =
        |name: &str| receiver.accepted().iter().filter(|it| it.to_string().contains(name)).count();
    wait_until("the later event arrives", async || count("\"later\"") > 0).await;
    assert_eq!(count("\"delivered\""), 1);
}
