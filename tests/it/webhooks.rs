//! Webhooks: receivers get each event, whatever fails, and learn nothing that they may not know.

use std::collections::BTreeMap;
use std::path::Path;
use std::time::{Duration, Instant};

use bytes::Bytes;
use cratekeeper_tests::{
    BEFORE_FALLBACK, Client, Cluster, NAMED_URL, Package, Reply, Scratch, Setup, WebhookMessage,
    WebhookReceiver, Wheel, Workload, docs_archive, figure, wait_until, wait_until_within,
};
use reqwest::Method;
use serde_json::{Value, json};

use crate::joint_publishes::release;

const SECRETS: [&str; 2] = [
    "whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw",
    "whsec_AAECAwQFBgcICQoLDA0ODxAREhMUFRYXGBkaGxwdHh8=",
];
/// A receiver that was down twice gets the next request after a minute.
const RETRIED_WITHIN: Duration = Duration::from_secs(90);
const FOUR_DAYS: i64 = 4 * 24 * 60 * 60;

#[tokio::test(flavor = "multi_thread")]
async fn a_position_from_before_the_founding_loses_no_event() {
    let mut receiver = WebhookReceiver::start().await;
    let mut cluster = Setup::nodes(1).set("webhook.ci", receiver.settings()).start().await;
    receiver.kill();
    cluster.admin().publish(&Package::new("anvils", "1.0.0")).await.expect_ok("a crate");
    cluster.nodes[0].kill();

    // Only release 0.5.0 stores such a position.
    let path = cluster.scratch.path().join("tarballs/webhooks/ci");
    let mut position: Value = serde_json::from_slice(&std::fs::read(&path).unwrap()).unwrap();
    assert_ne!(std::mem::replace(&mut position["history"], json!("")), "");
    std::fs::write(&path, position.to_string()).unwrap();

    receiver.restart().await;
    cluster.nodes[0].start_and_wait().await;
    wait_until("the event arrives", async || !receiver.accepted().is_empty()).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn the_leader_keeps_waiting_events_when_their_position_is_lost() {
    let mut receiver = WebhookReceiver::start().await;
    let cluster = Setup::nodes(1).set("webhook.ci", receiver.settings()).start().await;
    receiver.kill();
    publish(&cluster.admin(), "anvils", "1.0.0").await;

    let path = cluster.store().join("webhooks/ci");
    std::fs::remove_file(&path).unwrap();
    cluster.cli("webhook resend ci").ok().await;
    wait_until("the leader stores the position again", async || path.exists()).await;

    receiver.restart().await;
    cluster.cli("webhook resend ci").ok().await;
    wait_until("the event arrives", async || !receiver.accepted().is_empty()).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_restarted_leader_sends_what_a_lost_position_may_omit() {
    let mut receiver = WebhookReceiver::start().await;
    let mut cluster = Setup::nodes(1).start().await;
    let (admin, path) = (cluster.admin(), cluster.store().join("webhooks/ci"));
    publish(&admin, "anvils", "1.0.0").await;
    cluster.nodes[0].kill();
    cluster.nodes[0].set("webhook.ci", receiver.settings());
    cluster.nodes[0].start_and_wait().await;
    wait_until("the webhook begins", async || path.exists()).await;

    receiver.kill();
    publish(&admin, "anvils", "1.1.0").await;
    cluster.nodes[0].kill();
    std::fs::remove_file(&path).unwrap();
    receiver.restart().await;
    cluster.nodes[0].start_and_wait().await;

    assert_eq!(versions_until(&admin, &receiver, "1.2.0").await, ["1.1.0", "1.2.0"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_new_leader_sends_what_a_corrupt_position_may_omit() {
    let mut receiver = WebhookReceiver::start().await;
    let setup = Setup::nodes(3).quick_elections().set("webhook.ci", receiver.settings());
    let mut cluster = setup.start().await;
    wait_until("all nodes know the position", async || {
        cluster.nodes.iter().all(|node| node.directory.join("webhook-ci.json").exists())
    })
    .await;
    let leader = cluster.leader().await;
    let admin = cluster.admin_at((leader + 1) % 3);

    receiver.kill();
    publish(&admin, "anvils", "1.0.0").await;
    cluster.nodes[leader].kill();
    std::fs::write(cluster.store().join("webhooks/ci"), "corrupt").unwrap();
    receiver.restart().await;
    cluster.leader().await;

    assert_eq!(versions_until(&admin, &receiver, "1.1.0").await, ["1.0.0", "1.1.0"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_restore_keeps_the_events_that_were_waiting() {
    let mut receiver = WebhookReceiver::start().await;
    let mut cluster = Setup::nodes(1).set("webhook.ci", receiver.settings()).start().await;
    let (admin, backup) = (cluster.admin(), cluster.scratch.path().join("backup"));
    receiver.kill();
    publish(&admin, "anvils", "1.0.0").await;
    cluster.cli("backup create --to").arg(&backup).ok().await;
    cluster.nodes[0].kill();
    cluster.nodes[0].wipe();

    let restore = cluster.cli("restore --take-over-store --from").arg(&backup);
    restore.arg("--config").arg(cluster.nodes[0].config()).ok().await;
    receiver.restart().await;
    cluster.nodes[0].start_and_wait().await;

    assert_eq!(versions_until(&admin, &receiver, "1.1.0").await, ["1.0.0", "1.1.0"]);
}

/// Publishes another version once the leader has a position, and returns all that the receiver has got up to it.
async fn versions_until(admin: &Client, receiver: &WebhookReceiver, last: &str) -> Vec<String> {
    wait_until("a position", async || !listed(admin, "ci").await["sequence"].is_null()).await;
    publish(admin, "anvils", last).await;
    wait_until("it is announced", async || versions(receiver).iter().any(|it| it == last)).await;
    versions(receiver)
}

#[tokio::test(flavor = "multi_thread")]
async fn webhooks_lose_no_event() {
    let mut receiver = WebhookReceiver::start().await;
    let setup = Setup::nodes(3).balanced();
    let setup = setup.set("webhook.ci", receiver.settings());
    let mut cluster = setup.quick_elections().start().await;
    let publisher = cluster.admin().publisher("steady").await;
    let workload = Workload::start(&publisher, 2);
    for _ in 0..2 {
        workload.progress(20).await;
        let leader = cluster.leader().await;
        cluster.nodes[leader].kill();
        workload.progress(20).await;
        cluster.nodes[leader].start_and_wait().await;
        receiver.kill();
        workload.progress(20).await;
        receiver.restart().await;
    }
    workload.finish().await;

    let history = cluster.one_history().await;
    let published = history.iter().filter(|it| it["type"] == "version_published");
    let published: Vec<u64> = published.filter_map(|it| it["sequence"].as_u64()).collect();
    wait_until_within("the last event arrives", RETRIED_WITHIN, async || {
        let messages = receiver.accepted();
        let last = messages.last().and_then(|it| it["data"]["sequence"].as_u64());
        last == published.last().copied()
    })
    .await;
    let (mut bodies, mut arrived) = (BTreeMap::new(), Vec::new());
    let messages = receiver.messages();
    for message in messages.iter().filter(|message| message.accepted) {
        let sequence = message.json()["data"]["sequence"].as_u64();
        let known = bodies.insert(message.id().to_owned(), message.body.clone());
        match known {
            Some(body) => assert_eq!(body, message.body, "a repeated event has changed"),
            None => arrived.extend(sequence),
        }
    }
    assert_eq!(arrived, published, "events are missing, or in another order");
    figure("events that a webhook sent while nodes failed", arrived.len());
    figure("of these, sent again", messages.len() - arrived.len());
}

#[tokio::test(flavor = "multi_thread")]
async fn the_next_leader_repeats_an_unanswered_event() {
    let receiver = WebhookReceiver::start().await;
    let setup = Setup::nodes(1).set("webhook.ci", receiver.settings());
    let mut cluster = setup.with_docs_host().start().await;
    unanswered_events_arrive_later(&mut cluster, &receiver).await;

    cluster.admin().store_docs("anvils/1.0.0", docs_archive(&[])).await.expect_ok("documentation");
    wait_until("the documentation is reported", async || {
        let messages = receiver.accepted();
        messages.last().is_some_and(|it| it["type"] == "docs.stored")
    })
    .await;
    assert_eq!(versions(&receiver), ["1.0.0"; 2]);
    others_do_not_delay_a_resend(&cluster, &receiver).await;
}

/// Asks for earlier events while the registry records many that the receiver does not get.
async fn others_do_not_delay_a_resend(cluster: &Cluster, receiver: &WebhookReceiver) {
    let admin = cluster.admin();
    let newest = receiver.accepted().last().cloned().unwrap_or_default();
    wait_until("the position is stored", async || {
        listed(&admin, "ci").await["sequence"].as_u64() >= newest["data"]["sequence"].as_u64()
    })
    .await;
    let before = receiver.messages().len();
    cluster.cli("webhook resend ci --after 0").ok().await;
    let mut others = 0;
    wait_until_within("the events arrive again", Duration::from_secs(20), async || {
        others += 1;
        let login = format!("other-{others}");
        admin.create_account(&login, "publisher").await.expect_success();
        before < receiver.messages().len()
    })
    .await;
}

/// Kills the only node while the receiver has not answered yet.
pub(crate) async fn unanswered_events_arrive_later(
    cluster: &mut Cluster,
    receiver: &WebhookReceiver,
) {
    let admin = cluster.admin();
    receiver.reply(Some(Reply::silence()));
    publish(&admin, "anvils", "1.0.0").await;
    wait_until("a request arrives", async || !receiver.messages().is_empty()).await;
    cluster.nodes[0].kill();
    receiver.reply(None);
    cluster.nodes[0].start_and_wait().await;
    wait_until("the next leader sends it again", async || !receiver.accepted().is_empty()).await;
}

/// Receivers for all that can leak.
pub(crate) struct Receivers {
    signed: WebhookReceiver,
    chat: WebhookReceiver,
    moved: WebhookReceiver,
    /// To which `moved` redirects.
    elsewhere: WebhookReceiver,
}

impl Receivers {
    pub(crate) async fn start() -> Receivers {
        let elsewhere = WebhookReceiver::start().await;
        let moved = WebhookReceiver::start().await;
        moved.reply(Some(Reply::redirect(&elsewhere.url())));
        Receivers {
            signed: WebhookReceiver::start().await,
            chat: WebhookReceiver::start().await,
            moved,
            elsewhere,
        }
    }

    /// Configures them. The directory gets a file with secrets.
    pub(crate) fn configure(&self, setup: Setup, directory: &Path) -> Setup {
        let signed = self.signed.signed_settings(directory, &SECRETS);
        setup
            // Reading limits need this.
            .set("webhook.signed", signed)
            .set("webhook.chat", self.chat.chat_settings())
            .set("webhook.moved", self.moved.settings())
    }
}

pub(crate) async fn nothing_leaks(cluster: &Cluster, receivers: &Receivers) {
    let admin = cluster.admin();
    let readers = Some(Bytes::from_static(br#"{"readers": []}"#));
    admin.send(Method::PUT, "/api/v1/limits/secret-*", readers).await.expect_ok("a reading limit");
    publish(&admin, "secret-plan", "1.0.0").await;
    publish(&admin, "anvils", "1.0.0").await;
    for receiver in [&receivers.signed, &receivers.chat] {
        wait_until("a visible crate is reported", async || {
            let messages = receiver.accepted().into_iter();
            messages.map(|it| it.to_string()).any(|it| it.contains("anvils"))
        })
        .await;
    }
    let chat = receivers.chat.accepted();
    let line =
        format!("<{}/crates/anvils/1.0.0|anvils 1.0.0> published by admin", cluster.public_url);
    let texts: Vec<_> = chat.iter().map(|message| &message["text"]).collect();
    assert_eq!(texts, [&line], "a chat learns about a hidden crate");
    let signed = receivers.signed.messages();
    assert_eq!(signed[0].json()["data"]["name"], "anvils");
    let is_signed = SECRETS.map(|secret| signed[0].is_signed_with(secret));
    assert_eq!(is_signed, [true; 2], "a signature is wrong");

    wait_until("the redirect has an effect", async || {
        let moved = listed(&admin, "moved").await;
        !moved["problem"].is_null() || !receivers.elsewhere.messages().is_empty()
    })
    .await;
    let followed = receivers.elsewhere.messages();
    assert!(followed.is_empty(), "a redirect was followed");
}

#[tokio::test(flavor = "multi_thread")]
async fn chats_get_a_release_in_one_message_and_teams_their_crates() {
    let [chat, team, builder] = [
        WebhookReceiver::start().await,
        WebhookReceiver::start().await,
        WebhookReceiver::start().await,
    ];
    let mut of_team = team.settings();
    of_team.insert("owners".to_owned(), "team:smiths".into());
    let mut of_builder = builder.settings();
    let packages = vec!["maven:*", "pypi:*"];
    of_builder.insert("packages".to_owned(), packages.into());
    let setup = Setup::nodes(1)
        .set("packages.formats", vec!["maven", "pypi"])
        .set("webhook.chat", chat.chat_settings())
        .set("webhook.team", of_team)
        .set("webhook.builder", of_builder);
    let cluster = setup.with_docs_host().start().await;
    let admin = cluster.admin();
    let packages = ["anvils", "bolts"].map(|name| Package::new(name, "1.0.0"));
    release(&admin, &packages).await.expect_ok("a release");
    // The chat waits for more events at the moment, and must still get these only once.
    cluster.cli("webhook resend chat").ok().await;
    wait_until_within("the chat learns about it", BEFORE_FALLBACK, async || {
        !chat.accepted().is_empty()
    })
    .await;
    let link = |name| format!("<{NAMED_URL}/crates/{name}/1.0.0|{name} 1.0.0>");
    let line = format!("{}, {} published by admin", link("anvils"), link("bolts"));
    assert_eq!(chat.accepted()[0]["text"], line);

    for command in [
        ["team", "create", "smiths"].as_slice(),
        &["team", "add", "smiths", "admin"],
        &["owner", "add", "bolts", "team:smiths"],
    ] {
        cluster.cli(command).ok().await;
    }
    admin.store_docs("anvils/1.0.0", docs_archive(&[])).await.expect_ok("documentation");
    publish(&admin, "anvils", "1.1.0").await;
    publish(&admin, "bolts", "1.1.0").await;
    wait_until("the team learns about its crate", async || {
        versions(&team).contains(&"1.1.0".to_owned())
    })
    .await;
    let messages = team.accepted();
    let types: Vec<_> = messages.iter().map(|message| &message["type"]).collect();
    assert_eq!(types, ["owner.added", "version.published"], "{messages:?}");
    assert_eq!(messages[1]["data"]["name"], "bolts");
    let lines = |version: &str| {
        let messages = chat.messages().into_iter();
        let texts = messages.map(|message| message.json()["text"].to_string());
        texts.filter(|text| text.contains(version)).count()
    };
    wait_until_within("the chat learns about the updates", BEFORE_FALLBACK, async || {
        lines("anvils 1.1.0") == 1
    })
    .await;
    assert_eq!(lines("anvils 1.0.0"), 1, "a release is reported twice");
    assert_eq!(lines("documentation"), 0, "chats must ask for that");
    versions_are_announced_when_builds_can_choose_them(&admin, &builder).await;
    wait_until_within("the chat learns about the packages", BEFORE_FALLBACK, async || {
        lines("pypi:acme-kit 1.0") == 1
    })
    .await;
    let texts = chat.messages().into_iter();
    let texts: String = texts.map(|it| it.json()["text"].to_string()).collect();
    assert_eq!(texts.matches("kit 1.1-SNAPSHOT>").count(), 1, "{texts}");
}

/// Clients send the files of a version one by one.
async fn versions_are_announced_when_builds_can_choose_them(
    admin: &Client,
    builder: &WebhookReceiver,
) {
    let put = async |artifact: &str, version: &str, file: &str, packaging: &str| {
        let pom = format!(
            "<project><groupId>com.acme</groupId><artifactId>{artifact}</artifactId><version>{version}</version><packaging>{packaging}</packaging></project>"
        );
        let path = format!("/maven/com/acme/{artifact}/{version}/{artifact}-{file}");
        admin.send(Method::PUT, &path, Some(pom.into())).await.expect_success();
    };
    put("kit", "1.0", "1.0.pom", "jar").await;
    put("parent", "1.0", "1.0.pom", "pom").await;
    put("kit", "1.0", "1.0.jar", "jar").await;
    for build in ["20261222.101500-1", "20261222.111500-2"] {
        for ending in ["pom", "jar"] {
            let file = format!("1.1-{build}.{ending}");
            put("kit", "1.1-SNAPSHOT", &file, "jar").await;
        }
    }
    let begin = Instant::now();
    admin.publish(&Wheel::new("acme-kit", "1.0")).await.expect_success();
    wait_until_within("all versions are announced", BEFORE_FALLBACK, async || {
        builder.accepted().len() == 5
    })
    .await;
    // More wheels could follow.
    assert!(begin.elapsed() >= Duration::from_secs(5));
    let messages = builder.accepted().into_iter();
    let announced = messages.map(|message| {
        let text = |field: &str| message["data"][field].as_str().unwrap_or("-").to_owned();
        ["name", "version", "build"].map(text).join(" ")
    });
    let announced: Vec<String> = announced.collect();
    let expected = [
        "maven:com.acme:parent 1.0 -",
        "maven:com.acme:kit 1.0 -",
        "maven:com.acme:kit 1.1-SNAPSHOT 20261222.101500-1",
        "maven:com.acme:kit 1.1-SNAPSHOT 20261222.111500-2",
        "pypi:acme-kit 1.0 -",
    ];
    assert_eq!(announced, expected);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_failing_receiver_delays_only_itself() {
    let receivers = Receivers::start().await;
    let [slow, gone, picky] = [
        WebhookReceiver::start().await,
        WebhookReceiver::start().await,
        WebhookReceiver::start().await,
    ];
    slow.reply(Some(Reply::silence()));
    // Like many servers, it repeats the path, which can be a secret.
    gone.reply(Some(Reply::json(410, &json!({"path": "/hook"}))));
    picky.reply(Some(Reply::status(422).header("retry-after", "1")));
    let scratch = Scratch::new();
    let setup = receivers.configure(Setup::nodes(1), scratch.path());
    let setup = setup
        .set("webhook.slow", slow.settings())
        .set("webhook.gone", gone.settings())
        .set("webhook.picky", picky.settings());
    let cluster = setup.with_clocks().start_in(scratch).await;
    nothing_leaks(&cluster, &receivers).await;

    let admin = cluster.admin();
    refused_events_wait_for_a_later_one(&admin, &picky).await;

    let tested = cluster.cli("webhook test picky").ok().await;
    assert!(tested.contains("200 OK: ok"), "{tested}");
    let refused = cluster.cli("webhook test gone").fails().await;
    assert!(refused.contains("410 Gone"), "{refused}");
    assert!(!refused.contains("/hook"), "{refused}");
    wait_until("a timeout", async || {
        let problem = listed(&admin, "slow").await["problem"].to_string();
        problem.contains("nothing arrived within 15s")
    })
    .await;
    old_events_are_skipped(&cluster, &gone).await;
}

/// The receiver refuses everything at first, as if it was switched off, and then only one event.
async fn refused_events_wait_for_a_later_one(admin: &Client, picky: &WebhookReceiver) {
    publish(admin, "anvils", "1.1.0").await;
    wait_until("the receiver has refused both events", async || {
        let messages = picky.messages();
        let tried = |version: &str| {
            let of_version = |it: &&WebhookMessage| it.json()["data"]["version"] == version;
            messages.iter().filter(of_version).count()
        };
        tried("1.0.0") > 5 && tried("1.1.0") == 1
    })
    .await;
    assert!(listed(admin, "picky").await["skipped"].is_null());
    let refusal = Reply::status(422).header("retry-after", "1");
    picky.reply_to("\"1.0.0\"", refusal);
    publish(admin, "anvils", "1.2.0").await;
    wait_until("the others follow, except for one", async || versions(picky).len() == 2).await;
    assert_eq!(versions(picky), ["1.2.0", "1.1.0"]);
    wait_until("the list shows that event", async || {
        listed(admin, "picky").await["skipped"]["events"] == 1
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn refused_events_keep_their_order_and_stop_no_others() {
    let receiver = WebhookReceiver::start().await;
    let refusal = |seconds: &str| Reply::status(400).header("retry-after", seconds);
    receiver.reply(Some(refusal("1")));
    let setup = Setup::nodes(1).set("webhook.ci", receiver.settings());
    let cluster = setup.start().await;
    let admin = cluster.admin();
    publish(&admin, "anvils", "1.0.0").await;
    let attempts = || receiver.messages().len();
    wait_until("five attempts", async || attempts() >= 5).await;
    let before = attempts();
    receiver.reply(Some(refusal("3600")));
    wait_until("another one", async || attempts() > before).await;

    // Someone switches the receiver on, long before the next attempt.
    receiver.reply_to("yanked", refusal("1"));
    publish(&admin, "anvils", "1.1.0").await;
    wait_until("both events arrive", async || versions(&receiver).len() == 2).await;
    assert_eq!(versions(&receiver), ["1.0.0", "1.1.0"]);

    for _ in 0..55 {
        admin.delete("/api/v1/crates/anvils/1.0.0/yank").await.expect_ok("a yank");
        let path = "/api/v1/crates/anvils/1.0.0/unyank";
        admin.send(Method::PUT, path, None).await.expect_ok(path);
    }
    publish(&admin, "anvils", "1.2.0").await;
    wait_until_within("all yanks are skipped", RETRIED_WITHIN, async || {
        listed(&admin, "ci").await["skipped"]["events"] == 110
    })
    .await;
    assert_eq!(versions(&receiver), ["1.0.0", "1.1.0", "1.2.0"]);
}

/// The times of events never go back, so they stay ahead of the corrected clock.
#[tokio::test(flavor = "multi_thread")]
async fn a_clock_that_was_ahead_delays_no_event() {
    let receiver = WebhookReceiver::start().await;
    let setup = Setup::nodes(1)
        .set("packages.formats", vec!["pypi"])
        .set("webhook.ci", receiver.settings());
    let cluster = setup.with_clocks().start().await;
    let admin = cluster.admin();
    cluster.jump(60 * 60);
    publish(&admin, "anvils", "1.0.0").await;
    cluster.jump(0);
    admin.publish(&Wheel::new("acme-kit", "2.0")).await.expect_success();
    wait_until("both versions are announced", async || versions(&receiver) == ["1.0.0", "2.0"])
        .await;
}

/// Lets four days pass, and asks for the skipped events afterwards, on the page for administrators.
async fn old_events_are_skipped(cluster: &Cluster, gone: &WebhookReceiver) {
    cluster.jump(FOUR_DAYS);
    let skipped = "cratekeeper_webhook_deliveries_total{webhook=\"gone\",outcome=\"skipped\"}";
    wait_until_within("all events are skipped", BEFORE_FALLBACK, async || {
        cluster.nodes[0].metric(skipped).await == Some(3.0)
    })
    .await;
    let admin = cluster.admin();
    wait_until("the list shows them", async || {
        listed(&admin, "gone").await["skipped"]["events"] == 3
    })
    .await;
    let visitor = cluster.visitor();
    let press = async |button: &str| {
        let form = [("change", "webhook"), (button, "gone")];
        visitor.submit("/admin/webhooks", &form).await
    };
    let refused = press("test").await;
    refused.expect_status(400);
    assert!(refused.text().contains("410 Gone"), "{}", refused.text());
    gone.reply(None);
    press("resend").await.expect_status(303);
    wait_until_within("they are sent again", BEFORE_FALLBACK, async || gone.accepted().len() == 3)
        .await;
    assert_eq!(versions(gone), ["1.0.0", "1.1.0", "1.2.0"]);
    let list = cluster.cli("webhook list").ok().await;
    let row = list.lines().find(|line| line.starts_with("gone"));
    assert!(row.is_some_and(|row| row.ends_with('-')), "{list}");
}

async fn listed(admin: &Client, name: &str) -> Value {
    let list = admin.get("/api/v1/webhooks").await.expect_ok("the webhooks").json();
    let mut webhooks = list["webhooks"].as_array().into_iter().flatten();
    let found = webhooks.find(|webhook| webhook["name"] == name);
    found.expect("it is configured").clone()
}

/// Versions in all messages that the receiver has accepted, except for tests.
fn versions(receiver: &WebhookReceiver) -> Vec<String> {
    let messages = receiver.accepted().into_iter();
    let versions = messages.filter_map(|it| it["data"]["version"].as_str().map(str::to_owned));
    versions.collect()
}

async fn publish(client: &Client, name: &str, version: &str) {
    client.publish(&Package::new(name, version)).await.expect_ok(name);
}
