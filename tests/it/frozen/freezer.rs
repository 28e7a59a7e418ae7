//! Lets a release write a small registry with all that it can store, records its answers, and kills it.

mod mirrors;
mod people;

use std::collections::{BTreeMap, VecDeque};
use std::net::Ipv4Addr;
use std::panic::AssertUnwindSafe;
use std::path::{Path, PathBuf};

use cratekeeper_domain::NEWEST_LEVEL;
use cratekeeper_tests::{
    FORMATS, IdentityProvider, MANAGED_FORMATS, NO_TOKEN, Package, Reply, Scratch, Setup,
    TestPackage, WebhookReceiver, cratekeeper, older_release, say, small_image, wait_until,
    workspace,
};
use cratekeeper_wire::EventKind;
use futures::FutureExt;
use reqwest::Method;
use serde_json::Value;
use time::{Duration, OffsetDateTime};

use self::mirrors::Upstreams;
use super::answers::RecordedAnswer;
use super::folder::{BACKUP, BUNDLE, Description, FrozenData};
use super::opening::{WEBHOOK_LEVEL, assert_opens_whole};
use super::script::{Registry, get};
use crate::imported_versions::Old;
use crate::storage::calendar::Calendar;

const LEVELS: [(&str, u32); 8] = [
    ("0.1.0", 1),
    ("60882bd", 2),
    ("0.2.0", 4),
    ("0.3.0", 11),
    ("0.4.0", 17),
    ("0.5.0", 21),
    ("0.6.0", 23),
    ("0.7.0", 26),
];
/// The days that pass in tests/frozen/first-weeks.txt.
const FIRST_DAYS: i64 = 19;

/// Runs a step, and continues after its failure, so that one run shows all that a release does not support.
macro_rules! attempt {
    ($registry:ident, $step:expr) => {
        if AssertUnwindSafe(Box::pin($step)).catch_unwind().await.is_err() {
            $registry.failures.push(stringify!($step).to_owned());
        }
    };
}

/// `CRATEKEEPER_FREEZE` names a release in tests/previous-release to freeze instead.
#[tokio::test(flavor = "multi_thread")]
async fn what_this_release_would_freeze_opens_whole() {
    if let Ok(release) = std::env::var("CRATEKEEPER_FREEZE") {
        let (_, level) = LEVELS.into_iter().find(|it| it.0 == release).expect("a known release");
        let folder = workspace().join("tests/frozen").join(&release);
        Box::pin(freeze(&release, level, older_release(&release), &folder)).await;
        return;
    }
    let scratch = Scratch::new();
    Box::pin(freeze(env!("CARGO_PKG_VERSION"), NEWEST_LEVEL, None, scratch.path())).await;
    assert_opens_whole(&FrozenData::read(scratch.path())).await;
}

async fn freeze(release: &str, level: u32, binary: Option<PathBuf>, folder: &Path) {
    let description = describe(release, level);
    let _reserved = description.reserve_address().await;
    let mut registry = found(description, binary.as_deref()).await;
    registry.run("first-weeks.txt").await;
    if level >= 2 {
        attempt!(registry, restore(&mut registry));
    }

    let (upstreams, provider, receiver) =
        tokio::join!(Upstreams::start(), IdentityProvider::start(), WebhookReceiver::start());
    let mut settings = upstreams.settings(&mut registry);
    settings.insert("registry.read_access".to_owned(), "authenticated".into());
    if level >= 4 {
        settings.extend(people::settings(&provider));
    }
    if level >= WEBHOOK_LEVEL {
        settings.insert("webhook.ci".to_owned(), receiver.settings().into());
    }
    grow(&mut registry, binary.as_deref(), &settings).await;

    attempt!(registry, publish_samples(&registry));
    attempt!(registry, registry.run("changes.txt"));
    if level >= 4 {
        provider.shift_clock(registry.calendar.ahead.whole_seconds());
        attempt!(registry, people::sign_in(&registry, &provider));
        attempt!(registry, people::publish_as_job(&mut registry, &provider));
        attempt!(registry, upstreams.import_bundle(&registry, binary.as_deref()));
        attempt!(registry, upstreams.change_crate(&registry));
    }
    if level >= 17 {
        attempt!(registry, upstreams.change_npm_package(&mut registry));
    }
    attempt!(registry, registry.run("mirroring.txt"));
    // The first downloads add events.
    ask(&registry).await;
    say(&format!("so far: {}", registry.failures.join("\n")));
    attempt!(registry, take_snapshots(&registry));
    attempt!(registry, remove_fourth_node(&mut registry));
    attempt!(registry, leave_a_webhook_unsent(&mut registry, &receiver));
    finish(registry, folder).await;
}

fn describe(release: &str, level: u32) -> Description {
    let formats = match level {
        21.. => [&FORMATS[..], &["image"]].concat(),
        11.. => [&MANAGED_FORMATS[..], &["image"]].concat(),
        _ => Vec::new(),
    };
    let mut settings = toml::Table::new();
    if !formats.is_empty() {
        settings.insert("packages.formats".to_owned(), formats.into());
    }
    let byte = || fastrand::u8(1..255);
    Description {
        release: release.to_owned(),
        level,
        killed_at_seconds: 0,
        peer_address: Ipv4Addr::new(127, byte(), byte(), byte()),
        settings,
        tokens: BTreeMap::from([("stranger".to_owned(), NO_TOKEN.to_owned())]),
        variables: BTreeMap::new(),
    }
}

/// Starts one node, early on a day in the past. Its last day is today.
async fn found(mut description: Description, binary: Option<&Path>) -> Registry {
    let now = OffsetDateTime::now_utc();
    let days = if description.level >= 21 { FIRST_DAYS } else { 0 };
    let begin = now.date().midnight().assume_utc() + Duration::HOUR - Duration::days(days);
    let ahead = Duration::seconds((begin - now).whole_seconds());

    let setup = Setup::nodes(1).set("cluster.keep_entries", 0).set("node.drain_linger_seconds", 0);
    let setup =
        description.settings.iter().fold(setup, |it, (key, value)| it.set(key, value.clone()));
    // A public registry shows documentation without a host name for it.
    let starting = setup.public().with_clocks_ahead(ahead.whole_seconds()).start_with(|cluster| {
        description.give_address(&mut cluster.nodes[0], 0);
        cluster.nodes[0].use_binary(binary);
    });
    let cluster = starting.await;
    let (admin, level) = (cluster.admin(), description.level);
    let is_raised = async || level == 1 || admin.cluster().await["feature_level"] == level;
    wait_until("the feature level rises", is_raised).await;

    description.tokens.insert("admin".to_owned(), cluster.admin_token.clone());
    let next_month = (begin.date() + Duration::days(60)).to_string() + "T00:00:00Z";
    let variables = [("image", small_image(1).digest()), ("next_month", next_month)];
    description.variables.extend(variables.map(|(name, value)| (name.to_owned(), value)));
    let program = binary.map_or_else(cratekeeper, Path::to_owned);
    Registry { calendar: Calendar { cluster, ahead }, description, program, failures: Vec::new() }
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
async fn grow(registry: &mut Registry, binary: Option<&Path>, settings: &toml::Table) {
    let has_readers = registry.description.level >= 2;
    let Calendar { cluster, ahead } = &mut registry.calendar;
    cluster.nodes[0].stop().await;
    for place in 0..4 {
        if place > 0 {
            registry.description.give_address(cluster.add_node(), place);
            cluster.add_clock(place, ahead.whole_seconds());
        }
        let node = &mut cluster.nodes[place];
        node.use_binary(binary);
        for (key, value) in settings {
            node.set(key, value.clone());
        }
        if place == 3 && has_readers {
            node.env("CRATEKEEPER_NODE__ROLE", "reader");
        }
        node.start_and_wait().await;
    }
    cluster.wait_members(4 - usize::from(has_readers), has_readers.into()).await;
}

async fn publish_samples(registry: &Registry) {
    let (alice, level) = (registry.client("alice"), registry.description.level);
    let anvils = Package::new("anvils", "0.9.0").description("Heavy tools");
    let hammers = Package::new("hammers", "1.0.0")
        .package_lines("readme = 'README.md'\nkeywords = ['forge']\nrust-version = '1.70'\n")
        .file("README.md", b"# Hammers\n")
        .tables("[features]\ndefault = ['steel']\nsteel = []\n")
        .depends_on("anvils", "0.9", &registry.cluster().index());
    for package in [anvils, hammers] {
        alice.publish(&package).await.expect_success();
    }

    let formats = match level {
        21.. => &FORMATS[..],
        11.. => &MANAGED_FORMATS[..],
        _ => &[],
    };
    for format in formats {
        alice.publish(&TestPackage::sample(format, "sample")).await.expect_success();
    }
    if level >= 17 {
        Old::npm("@acme/imported", "1.0.0").import(&registry.client("admin")).await;
    }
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

async fn remove_fourth_node(registry: &mut Registry) {
    let cluster = &mut registry.calendar.cluster;
    let id = cluster.admin_at(3).cluster().await["node"].clone();
    cluster.transfer_leader(0).await;
    cluster.admin().delete(&format!("/api/v1/cluster/members/{id}")).await.expect_success();
    cluster.nodes[3].kill();
    cluster.wait_voters(3).await;
}

async fn leave_a_webhook_unsent(registry: &mut Registry, receiver: &WebhookReceiver) {
    let admin = registry.client("admin");
    admin.must_publish("delivered-crate", "1.0.0").await;
    if registry.description.level >= WEBHOOK_LEVEL {
        let sequence = admin.sequence().await;
        wait_until("the position of the webhook is stored", async || {
            let list = admin.get("/api/v1/webhooks").await.json();
            list["webhooks"][0]["sequence"].as_u64() >= Some(sequence)
        })
        .await;
        receiver.reply(Some(Reply::status(503)));
        // The nodes store what they have counted.
        registry.calendar.pass_days(0).await;
    }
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

    if registry.description.level >= 2 {
        attempt!(registry, registry.cli("backup create --to").arg(registry.path(BACKUP)).ok());
    }
    if registry.description.level >= 4 {
        attempt!(registry, registry.cli("upstream export --to").arg(registry.path(BUNDLE)).ok());
    }
    for node in &mut registry.calendar.cluster.nodes {
        node.kill();
    }

    let kinds = EventKind::ALL.iter().map(|kind| kind.name());
    let missing = Vec::from_iter(kinds.filter(|name| events.iter().all(|it| it["type"] != *name)));
    say(&format!("missing events: {}", missing.join(" ")));
    let Registry { calendar, mut description, failures, .. } = registry;
    description.killed_at_seconds = calendar.now().unix_timestamp();
    let frozen = FrozenData { folder: folder.to_owned(), description, answers, events };
    say(&failures.join("\n"));
    frozen.write(calendar.cluster.scratch.path());
    assert!(failures.is_empty(), "the frozen data is incomplete");
}
