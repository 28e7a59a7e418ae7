//! Opens frozen data with today's program, and compares its answers with those of the release.

use std::fs;
use std::time::Instant;

use cratekeeper_domain::NEWEST_LEVEL;
use cratekeeper_tests::{
    BEFORE_FALLBACK, Client, Scratch, Setup, WebhookReceiver, path_text, wait_for, wait_until,
    workspace,
};
use futures::FutureExt;
use futures::future::join_all;
use time::{Duration, OffsetDateTime};

use super::answers::{IntendedDifferences, RecordedAnswer, differences};
use super::folder::{ADVISORIES, BACKUP, BUNDLE, FrozenData, SAVED_EVENTS};
use super::script::{Registry, get};
use crate::closed_registries::offline;
use crate::storage::calendar::Calendar;

/// The caller who asks for what a bundle contains.
const MIRROR_USER: &str = "builder";
// The lowest feature level with each of these.
const BACKUP_LEVEL: u32 = 2;
const BUNDLE_LEVEL: u32 = 4;
const WEBHOOK_LEVEL: u32 = 11;
const BACKED_UP_PACKAGES_LEVEL: u32 = 17;
const SAVED_EVENTS_LEVEL: u32 = 26;

pub(super) async fn assert_opens_whole(frozen: &FrozenData) {
    let _reserved = frozen.description.reserve_address().await;
    let openings = [
        (1, start_nodes(frozen).boxed_local()),
        (BACKUP_LEVEL, restore_backup(frozen).boxed_local()),
        (BUNDLE_LEVEL, import_bundle(frozen).boxed_local()),
        (SAVED_EVENTS_LEVEL, restore_saved_events(frozen).boxed_local()),
    ];
    let possible = openings.into_iter().filter(|(level, _)| *level <= frozen.description.level);
    let registries = join_all(possible.map(|(_, opening)| opening)).await;

    let failures = Vec::from_iter(registries.iter().flat_map(|it| it.failures.clone()));
    assert!(failures.is_empty(), "{} failures:\n{}", failures.len(), failures.join("\n"));
}

pub(crate) async fn files_of_0_3_0_keep_their_content(setup: Setup, scratch: Scratch) {
    let frozen = FrozenData::read(&workspace().join("tests/frozen/0.3.0"));
    let _reserved = frozen.description.reserve_address().await;
    let registry = start_before_migrations(&frozen, setup, scratch).await;
    assert!(registry.failures.is_empty(), "{}", registry.failures.join("\n"));
}

/// Lays out nodes with all frozen files. Their clocks continue from the moment of the kill, so nothing ever expires.
fn unpack(frozen: &FrozenData, mut setup: Setup, scratch: Scratch) -> Registry {
    let description = frozen.description.clone();
    for (key, value) in description.settings.clone() {
        setup = match value {
            // The upstreams are gone, and other tests may have their ports.
            toml::Value::Table(upstream) => setup.set(&key, offline(upstream)),
            other => setup.set(&key, other),
        };
    }
    let ahead = description.killed_at_seconds + 60 - OffsetDateTime::now_utc().unix_timestamp();
    let setup = setup.set("node.drain_linger_seconds", 0).with_clocks_ahead(ahead);
    let mut cluster = setup.prepare_in(scratch, |cluster| {
        // Only the frozen cluster needs its old addresses.
        if cluster.nodes.len() > 1 {
            for (place, node) in cluster.nodes.iter_mut().enumerate() {
                description.give_address(node, place);
            }
        }
    });

    for node in &mut cluster.nodes {
        // Reading the clock's file only once a second saves much processor time.
        node.env("FAKETIME_NO_CACHE", "0");
        node.env("FAKETIME_CACHE_DURATION", "1");
    }

    frozen.unpack(cluster.scratch.path());
    cluster.admin_token.clone_from(&description.tokens["admin"]);
    let token_file = cluster.scratch.path().join("admin-token");
    fs::write(token_file, &cluster.admin_token).expect("the test's directory is writable");
    let calendar = Calendar { cluster, ahead: Duration::seconds(ahead) };
    Registry { calendar, description, failures: Vec::new() }
}

/// Starts the three killed nodes. A fourth one joins, and needs their snapshot.
async fn start_nodes(frozen: &FrozenData) -> Registry {
    let receiver = WebhookReceiver::start().await;
    let setup = Setup::nodes(3).spares(1).faulty().set("webhook.ci", receiver.settings());
    let mut registry = start_before_migrations(frozen, setup, Scratch::new()).await;
    for node in &registry.cluster().nodes[..3] {
        node.disarm().await;
    }
    start(&mut registry, 4).await;

    let admins = registry.cluster().admins();
    let compared =
        [&admins[0], &admins[3]].map(|admin| compare_all(frozen, &registry, admin, "nodes"));
    let mut found = join_all(compared).await.concat();
    found.sort();
    found.dedup();
    registry.failures.extend(found);

    if frozen.description.level >= WEBHOOK_LEVEL {
        let has = |name: &str| receiver.accepted().iter().any(|it| it.to_string().contains(name));
        wait_until("the unsent webhook arrives", async || has("unsent-crate")).await;
        assert!(!has("delivered-crate"), "a webhook is sent again");
    }
    registry.run("afterward.txt").await;
    registry.cluster().one_history().await;
    verify(&mut registry).await;
    registry
}

/// Starts the three killed nodes, but keeps them from adding the rows that their release lacked.
async fn start_before_migrations(frozen: &FrozenData, setup: Setup, scratch: Scratch) -> Registry {
    let mut registry = unpack(frozen, setup, scratch);
    use_advisories(&mut registry);
    for node in &registry.cluster().nodes[..3] {
        node.hold_up("rows-before-catch-up=pause").await;
    }
    start(&mut registry, 3).await;
    registry.run("before-migrations.txt").await;
    registry
}

async fn restore_backup(frozen: &FrozenData) -> Registry {
    let mut registry = unpack(frozen, Setup::nodes(1), Scratch::new());
    let backup = registry.path(BACKUP);
    if frozen.description.level >= BACKED_UP_PACKAGES_LEVEL {
        fs::remove_dir_all(registry.cluster().store()).expect("the test's directory is writable");
    }
    restore(frozen, &mut registry, BACKUP, "backup").await;
    registry.cli("backup create --take-over-place --to").arg(&backup).ok().await;
    registry.cli("backup verify").arg(&backup).ok().await;
    verify(&mut registry).await;

    // Only a public registry shows documentation without a host name for it.
    registry.calendar.cluster.nodes[0].set("registry.read_access", "public");
    start(&mut registry, 1).await;
    registry.run("in-public.txt").await;
    registry
}

async fn restore_saved_events(frozen: &FrozenData) -> Registry {
    let mut registry = unpack(frozen, Setup::nodes(1), Scratch::new());
    restore(frozen, &mut registry, SAVED_EVENTS, "saved events").await;
    verify(&mut registry).await;
    registry
}

/// Starts a single node from the backup in `folder`, and compares its answers.
async fn restore(frozen: &FrozenData, registry: &mut Registry, folder: &str, source: &str) {
    let node = &mut registry.calendar.cluster.nodes[0];
    node.wipe();
    node.write_config();
    let restore = registry.cli("restore --take-over-store --from").arg(registry.path(folder));
    restore.arg("--config").arg(registry.cluster().nodes[0].config()).ok().await;
    use_advisories(registry);
    start(registry, 1).await;

    let found = compare_all(frozen, registry, &registry.client("admin"), source).await;
    registry.failures.extend(found);
    registry.run("afterward.txt").await;
}

async fn import_bundle(frozen: &FrozenData) -> Registry {
    let mut registry = unpack(frozen, Setup::nodes(1), Scratch::new());
    let bundle = registry.path(BUNDLE);
    registry.calendar.cluster.nodes[0].wipe();
    fs::remove_dir_all(registry.cluster().store()).expect("the test's directory is writable");
    start(&mut registry, 1).await;
    registry.cli("upstream import").arg(bundle).ok().await;

    let admin = registry.client("admin");
    registry.description.tokens.insert(MIRROR_USER.to_owned(), admin.token().to_owned());
    let answers = frozen.answers.iter().filter(|it| it.caller == MIRROR_USER).collect();
    let found = compare_answers(answers, &registry, &admin, "bundle").await;
    registry.failures.extend(found);
    verify(&mut registry).await;
    registry
}

fn use_advisories(registry: &mut Registry) {
    let advisories = registry.path(ADVISORIES);
    for node in registry.calendar.cluster.nodes.iter_mut().filter(|_| advisories.exists()) {
        node.set("policy.advisories", path_text(&advisories));
    }
}

/// Starts the first nodes, and waits until they are voters at the newest level.
async fn start(registry: &mut Registry, count: usize) {
    let cluster = &mut registry.calendar.cluster;
    for node in cluster.nodes[..count].iter_mut().filter(|node| !node.running()) {
        node.start();
    }
    cluster.wait_voters(count).await;
    for admin in cluster.admins() {
        let is_newest = async || admin.cluster().await["feature_level"] == NEWEST_LEVEL;
        wait_until("the feature level rises", is_newest).await;
    }
}

/// Kills the nodes, and checks that their derived data matches their history.
async fn verify(registry: &mut Registry) {
    let nodes = &mut registry.calendar.cluster.nodes;
    for node in nodes.iter_mut() {
        node.kill();
    }
    join_all(nodes.iter().map(|node| node.verify_derived_data(&node.name))).await;
}

/// Returns the unintended differences in the history and the answers of one node.
async fn compare_all(
    frozen: &FrozenData,
    registry: &Registry,
    admin: &Client,
    source: &str,
) -> Vec<String> {
    let history = admin.history().await;
    assert!(history.len() >= frozen.events.len(), "the history of the {source} is too short");
    let events = frozen.events.iter().zip(&history).flat_map(|(old, today)| {
        differences(&format!("event {} {} ", old["sequence"], old["type"]), old, today)
    });

    let mut found = unintended(registry, source, events.collect(), &IntendedDifferences::read());
    found.extend(compare_answers(frozen.answers.iter().collect(), registry, admin, source).await);
    found
}

/// Repeats a question while a node may still add missing rows. What the release has refused must never be allowed, even at first.
async fn compare_answers(
    mut answers: Vec<&RecordedAnswer>,
    registry: &Registry,
    node: &Client,
    source: &str,
) -> Vec<String> {
    let (intended, began) = (IntendedDifferences::read(), Instant::now());
    wait_for("the answers are compared", async || {
        let (mut found, mut is_final) = (Vec::new(), began.elapsed() > BEFORE_FALLBACK);
        for old in std::mem::take(&mut answers) {
            let client = node.with_token(&registry.description.tokens[&old.caller]);
            let (answer, url) = (get(&client, &old.path).await, &registry.cluster().public_url);
            let today = RecordedAnswer::new(&old.caller, &old.path, &answer, url);
            let differing = unintended(registry, source, old.differences(&today), &intended);
            if !differing.is_empty() {
                is_final |= old.status != 200 && today.status == 200;
                answers.push(old);
                found.extend(differing);
            }
        }
        (found.is_empty() || is_final).then_some(found)
    })
    .await
}

fn unintended(
    registry: &Registry,
    source: &str,
    differences: Vec<String>,
    intended: &IntendedDifferences,
) -> Vec<String> {
    let release = &registry.description.release;
    let lines = differences.into_iter().map(|it| format!("{release} {source} {it}"));
    lines.filter(|line| !intended.contains(line)).collect()
}
