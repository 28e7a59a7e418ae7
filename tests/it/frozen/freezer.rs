//! Lets this release write a small registry with all that it can store, records its answers, and kills it.

mod mirrors;
mod people;

use std::collections::{BTreeMap, VecDeque};
use std::net::Ipv4Addr;
use std::path::Path;

use cratekeeper_domain::NEWEST_LEVEL;
use cratekeeper_tests::{
    FORMATS, IdentityProvider, NO_TOKEN, Package, Reply, Scratch, Setup, WebhookReceiver,
    small_image, wait_until, wait_until_within, workspace,
};
use cratekeeper_wire::EventKind;
use reqwest::Method;
use serde_json::Value;
use time::{Duration, OffsetDateTime};

use self::mirrors::Upstreams;
use super::answers::RecordedAnswer;
use super::folder::{BACKUP, BUNDLE, Description, FrozenData, SAVED_EVENTS};
use super::opening::assert_opens_whole;
use super::script::{Registry, get};
use crate::imported_versions::Old;
use crate::storage::calendar::Calendar;

const RELEASE: &str = env!("CARGO_PKG_VERSION");
/// The days that pass in tests/frozen/first-weeks.txt.
const FIRST_DAYS: i64 = 19;
const SAVED_WITHIN: std::time::Duration = std::time::Duration::from_secs(120);

/// `scripts/release freeze` sets `CRATEKEEPER_FREEZE`, to keep the data.
#[tokio::test(flavor = "multi_thread")]
async fn this_release_freezes_every_kind_of_event() {
    let scratch = Scratch::new();
    let folder = match std::env::var_os("CRATEKEEPER_FREEZE") {
        Some(_) => workspace().join("tests/frozen").join(RELEASE),
        None => scratch.path().join(RELEASE),
    };
    assert!(
        !folder.exists(),
        "{RELEASE} is frozen already. If that run has failed, delete its folder"
    );

    Box::pin(freeze(&folder)).await;
    assert_opens_whole(&FrozenData::read(&folder)).await;
}

async fn freeze(folder: &Path) {
    let description = describe();
    let _reserved = description.reserve_address().await;
    let mut registry = found(description).await;
    registry.run("first-weeks.txt").await;
    restore(&mut registry).await;

    let (upstreams, provider, receiver) =
        tokio::join!(Upstreams::start(), IdentityProvider::start(), WebhookReceiver::start());
    let mut settings = upstreams.settings(&mut registry);
    settings.extend(people::settings(&provider));
    settings.insert("registry.read_access".to_owned(), "authenticated".into());
    settings.insert("webhook.ci".to_owned(), receiver.settings().into());
    grow(&mut registry, &settings).await;

    publish_samples(&registry).await;
    registry.run("changes.txt").await;
    provider.shift_clock(registry.calendar.ahead.whole_seconds());
    people::sign_in(&registry, &provider).await;
    people::publish_as_job(&registry, &provider).await;
    upstreams.import_bundle(&registry).await;
    upstreams.change_crate(&registry).await;
    upstreams.change_npm_package(&mut registry).await;
    registry.run("mirroring.txt").await;
    // The first downloads add events.
    ask(&registry).await;

    take_snapshots(&registry).await;
    remove_replica(&mut registry).await;
    leave_a_webhook_unsent(&mut registry, &receiver).await;
    finish(registry, folder).await;
}

fn describe() -> Description {
    let formats = [&FORMATS[..], &["image"]].concat();
    let byte = || fastrand::u8(1..255);
    Description {
        release: RELEASE.to_owned(),
        level: NEWEST_LEVEL,
        killed_at_seconds: 0,
        peer_address: Ipv4Addr::new(127, byte(), byte(), byte()),
        settings: toml::Table::from_iter([("packages.formats".to_owned(), formats.into())]),
        tokens: BTreeMap::from([("stranger".to_owned(), NO_TOKEN.to_owned())]),
        variables: BTreeMap::new(),
    }
}

/// Starts one node, early on a day in the past. Its last day is today.
async fn found(mut description: Description) -> Registry {
    let now = OffsetDateTime::now_utc();
    let begin = now.date().midnight().assume_utc() + Duration::HOUR - Duration::days(FIRST_DAYS);
    let ahead = Duration::seconds((begin - now).whole_seconds());

    let setup = Setup::nodes(1).set("cluster.keep_entries", 0).set("node.drain_linger_seconds", 0);
    let setup =
        description.settings.iter().fold(setup, |it, (key, value)| it.set(key, value.clone()));
    // A public registry shows documentation without a host name for it.
    let starting = setup.public().with_clocks_ahead(ahead.whole_seconds()).start_with(|cluster| {
        description.give_address(&mut cluster.nodes[0], 0);
    });
    let cluster = starting.await;

    description.tokens.insert("admin".to_owned(), cluster.admin_token.clone());
    let next_month = (begin.date() + Duration::days(60)).to_string() + "T00:00:00Z";
    let variables = [("image", small_image(1).digest()), ("next_month", next_month)];
    description.variables.extend(variables.map(|(name, value)| (name.to_owned(), value)));
    Registry { calendar: Calendar { cluster, ahead }, description, failures: Vec::new() }
}

/// Loses the data directory, so that the history continues a restored one.
async fn restore(registry: &mut Registry) {
    let backup = registry.path("first-backup");
    registry.cli("backup create --to").arg(&backup).ok().await;
    let node = &mut registry.calendar.cluster.nodes[0];
    node.stop().await;
    node.wipe();

    let restore = registry.cli("restore --take-over-store --from").arg(&backup);
    restore.arg("--config").arg(registry.cluster().nodes[0].config()).ok().await;
    registry.calendar.cluster.nodes[0].start_and_wait().await;
}

/// Restarts the node with more settings, and adds two voters and a read replica.
async fn grow(registry: &mut Registry, settings: &toml::Table) {
    let Calendar { cluster, ahead } = &mut registry.calendar;
    cluster.nodes[0].stop().await;
    for place in 0..4 {
        if place > 0 {
            let node = if place == 3 { cluster.add_reader() } else { cluster.add_node() };
            registry.description.give_address(node, place);
            cluster.add_clock(place, ahead.whole_seconds());
        }
        let node = &mut cluster.nodes[place];
        for (key, value) in settings {
            node.set(key, value.clone());
        }
        node.start_and_wait().await;
    }
    cluster.wait_members(3, 1).await;
}

async fn publish_samples(registry: &Registry) {
    let alice = registry.client("alice");
    let anvils = Package::new("anvils", "0.9.0").description("Heavy tools");
    let hammers = Package::new("hammers", "1.0.0")
        .package_lines("readme = 'README.md'\nkeywords = ['forge']\nrust-version = '1.70'\n")
        .file("README.md", b"# Hammers\n")
        .tables("[features]\ndefault = ['steel']\nsteel = []\n")
        .depends_on("anvils", "0.9", &registry.cluster().index());
    for package in [anvils, hammers] {
        alice.publish(&package).await.expect_success();
    }

    for format in FORMATS {
        alice.publish_sample(format, "sample").await.expect_success();
    }
    Old::npm("@acme/imported", "1.0.0").import(&registry.client("admin")).await;
}

/// Every node gets a snapshot, and loses the log before it.
async fn take_snapshots(registry: &Registry) {
    registry.cluster().wait_converged().await;
    for admin in registry.cluster().admins() {
        wait_until("the log is purged", async || {
            admin.send(Method::POST, "/api/v1/cluster/snapshot", None).await.expect_success();
            admin.cluster().await["purged"].as_u64() > Some(20)
        })
        .await;
    }
}

async fn remove_replica(registry: &mut Registry) {
    let cluster = &mut registry.calendar.cluster;
    let id = cluster.admin_at(3).cluster().await["node"].clone();
    cluster.admin().delete(&format!("/api/v1/cluster/members/{id}")).await.expect_success();
    cluster.nodes[3].kill();
    cluster.wait_voters(3).await;
}

async fn leave_a_webhook_unsent(registry: &mut Registry, receiver: &WebhookReceiver) {
    let admin = registry.client("admin");
    admin.must_publish("delivered-crate", "1.0.0").await;
    let sequence = admin.sequence().await;
    wait_until("the position of the webhook is stored", async || {
        let list = admin.get("/api/v1/webhooks").await.json();
        list["webhooks"][0]["sequence"].as_u64() >= Some(sequence)
    })
    .await;

    receiver.reply(Some(Reply::status(503)));
    // The nodes store what they have counted.
    registry.calendar.pass_days(0).await;
    admin.must_publish("unsent-crate", "1.0.0").await;
}

/// Returns the answers to all questions, and a complaint about each unexpected one.
async fn ask(registry: &Registry) -> (Vec<RecordedAnswer>, Vec<String>) {
    let (mut answers, mut complaints) = (Vec::new(), Vec::new());
    for line in registry.lines("questions.txt") {
        let client = registry.client(&line.caller);
        let mut paths = VecDeque::from([registry.expand(&line.target)]);
        while let Some(path) = paths.pop_front() {
            let answer = get(&client, &path).await;
            if !line.accepts(&answer) {
                complaints.push(line.complaint(&answer));
            } else if let (Some((image, _)), 200) = (path.split_once("/manifests/"), answer.status)
            {
                paths.extend(parts_of(&answer.json()).map(|part| format!("{image}/{part}")));
            }
            let url = &registry.cluster().public_url;
            answers.push(RecordedAnswer::new(&line.caller, &path, &answer, url));
        }
    }
    (answers, complaints)
}

/// Returns the paths of what a manifest names, below its image.
fn parts_of(manifest: &Value) -> impl Iterator<Item = String> {
    let listed = |field: &str| manifest[field].as_array().into_iter().flatten();
    let manifests = listed("manifests").map(|it| ("manifests", it));
    let blobs = listed("layers").chain(manifest.get("config")).map(|it| ("blobs", it));
    manifests
        .chain(blobs)
        .filter_map(|(kind, it)| Some(format!("{kind}/{}", it["digest"].as_str()?)))
}

/// Records the answers, takes a backup and a bundle, and kills the nodes.
async fn finish(mut registry: Registry, folder: &Path) {
    let (sequence, chain) = registry.cluster().wait_converged().await;
    let variables = [("sequence".to_owned(), sequence.to_string()), ("chain".to_owned(), chain)];
    registry.description.variables.extend(variables);
    let (answers, complaints) = ask(&registry).await;
    registry.failures.extend(complaints);
    let events = registry.client("admin").history().await;

    wait_until_within("the events are saved", SAVED_WITHIN, async || {
        let shown = registry.cli("backup show --output json").arg(registry.path(SAVED_EVENTS));
        shown.ok().await.contains(&format!("\"last_sequence\": {sequence},"))
    })
    .await;
    registry.cli("backup create --to").arg(registry.path(BACKUP)).ok().await;
    registry.cli("upstream export --to").arg(registry.path(BUNDLE)).ok().await;
    for node in &mut registry.calendar.cluster.nodes {
        node.kill();
    }

    let kinds = EventKind::ALL.iter().map(|kind| kind.name());
    let missing = Vec::from_iter(kinds.filter(|name| events.iter().all(|it| it["type"] != *name)));
    assert!(registry.failures.is_empty(), "{}", registry.failures.join("\n"));
    assert!(missing.is_empty(), "the scripts in tests/frozen must also cause {missing:?}");

    let Registry { calendar, mut description, .. } = registry;
    description.killed_at_seconds = calendar.now().unix_timestamp();
    let frozen = FrozenData { folder: folder.to_owned(), description, answers, events };
    frozen.write(calendar.cluster.scratch.path());
}
