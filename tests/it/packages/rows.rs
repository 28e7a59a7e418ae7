//! Nodes find packages in rows. That costs the same for every package, and also works with the data of a release without these rows.

use std::path::Path;

use bytes::Bytes;
use cratekeeper_tests::{
    Answer, Client, Cluster, MANAGED_FORMATS, Node, NpmPackage, Setup, TestPackage, Wheel,
    older_release, sample_paths, serving_all_formats, wait_until,
};
use reqwest::Method;

/// Feature level of release 0.3.0.
const LEVEL_WITHOUT_ROWS: i64 = 11;
/// Number of versions that make a package large.
const VERSIONS: usize = 12;
/// Number of measurements, of which at least one does not meet work in the background.
const ATTEMPTS: usize = 4;
const CAUGHT_UP: &str = "added missing rows of packages";

/// What a node has read since it started.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(super) struct Work {
    pub(super) events: u64,
    pub(super) rows: u64,
}

impl Work {
    pub(super) async fn of(node: &Node) -> Work {
        let metrics = node.metrics().await;
        let count = |name: &str| {
            let mut lines = metrics.lines();
            let found = lines.find_map(|line| line.strip_prefix(name)?.trim().parse().ok());
            found.expect("the node counts this")
        };
        Work {
            events: count("cratekeeper_events_folded_total"),
            rows: count("cratekeeper_package_rows_read_total"),
        }
    }

    /// Returns the least work of several attempts. Every five seconds, the node also reads rows to check the files of new events.
    pub(super) async fn least(node: &Node, mut action: impl AsyncFnMut()) -> Work {
        let mut least = Work { events: u64::MAX, rows: u64::MAX };
        for _ in 0..ATTEMPTS {
            let before = Work::of(node).await;
            action().await;
            let after = Work::of(node).await;
            least.events = least.events.min(after.events - before.events);
            least.rows = least.rows.min(after.rows - before.rows);
        }
        least
    }
}

async fn put(client: &Client, path: &str, content: impl Into<Bytes>) -> Answer {
    client.send(Method::PUT, path, Some(content.into())).await
}

/// Clients of some formats expect 200, and others 201.
fn assert_stored(answer: &Answer) {
    assert!([200, 201].contains(&answer.status), "{}", answer.text());
}

/// Adds a version to the packages of this name. Gems are left out, because their files are found like those of Go modules.
async fn add_version(client: &Client, name: &str, minor: usize) {
    let npm = NpmPackage::new(&format!("@acme/{name}"), &format!("1.{minor}.0"));
    assert_stored(&client.publish(&npm).await);
    let wheel = Wheel::new(&format!("acme-{name}"), &format!("1.{minor}"));
    assert_stored(&client.publish(&wheel).await);
    let notes = format!("/maven/com/acme/{name}/1.{minor}/{name}-1.{minor}.txt");
    assert_stored(&put(client, &notes, "notes").await);
    let module = TestPackage::new(&format!("go:example.com/acme/{name}"), &format!("1.{minor}.0"));
    assert_stored(&client.publish(&module.manifest("go 1.22\n")).await);
}

async fn create(client: &Client, name: &str) {
    for format in MANAGED_FORMATS {
        assert_stored(&client.publish_sample(format, name).await);
    }
}

/// Requests the first versions and the lists, as far as their paths fit. Returns all answers.
async fn read(client: &Client, name: &str, fits: fn(&str) -> bool) -> Vec<(String, Bytes)> {
    let mut answers = Vec::new();
    let all = MANAGED_FORMATS.into_iter().flat_map(|format| sample_paths(format, name));
    for path in all.filter(|path| fits(path)) {
        let answer = client.get(&path).await.expect_ok(&path);
        answers.push((path, answer.body));
    }
    answers
}

/// Returns whether the answer is what was published. Each release renders the others in its own way.
fn is_file(path: &str) -> bool {
    path.contains("1.0") && !path.contains(".gemspec")
}

/// Measures publishes that begin with this minor version, and requests for files and for documents in memory afterwards.
async fn measure(cluster: &Cluster, name: &str, mut minor: usize) -> [Work; 3] {
    let (node, admin) = (&cluster.nodes[0], cluster.admin());
    let publishing = Work::least(node, async || {
        add_version(&admin, name, minor).await;
        minor += 1;
    });
    let of_publish = publishing.await;
    let before = Work::of(node).await;
    read(&admin, name, is_file).await;
    assert_eq!(Work::of(node).await.events, before.events, "the first downloads");
    let downloading = Work::least(node, async || {
        // Otherwise, the node would find the files in memory.
        add_version(&admin, name, minor).await;
        minor += 1;
        read(&admin, name, is_file).await;
    });
    let of_files = downloading.await;
    let of_all = Work::least(node, async || drop(read(&admin, name, |_| true).await)).await;
    [of_publish, of_files, of_all]
}

#[tokio::test(flavor = "multi_thread")]
async fn publishes_delay_no_download() {
    // Enough for the account and the installation, but not for the packages.
    let setup = serving_all_formats(1).set("node.folded_crates_max", 4);
    let cluster = setup.start().await;
    let admin = cluster.admin();
    for (name, versions) in [("small", 2), ("large", VERSIONS)] {
        create(&admin, name).await;
        for minor in 1..versions {
            add_version(&admin, name, minor).await;
        }
    }
    let of_small = measure(&cluster, "small", 2).await;
    assert!(of_small.iter().all(|work| work.events == 0), "{of_small:?}");
    assert_eq!(measure(&cluster, "large", VERSIONS).await, of_small);
}

/// Returns a node that can be rolled back to release 0.3.0. It gets its formats later, because this level has no namespaces to claim for them.
pub(crate) fn before_a_rollback() -> Setup {
    Setup::nodes(1).set("cluster.feature_level_max", LEVEL_WITHOUT_ROWS)
}

async fn restart(node: &mut Node, binary: Option<&Path>) {
    node.stop().await;
    node.use_binary(binary);
    node.start_and_wait().await;
}

async fn wait_for_rows(node: &Node, times: usize) {
    let has_caught_up = async || node.said().matches(CAUGHT_UP).count() == times;
    wait_until("rows are added", has_caught_up).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn upgrades_and_rollbacks_keep_all_packages() {
    let Some(previous) = older_release("0.3.0") else {
        return;
    };
    let old = before_a_rollback().binary(&previous);
    let setup = old.set("packages.formats", MANAGED_FORMATS.to_vec());
    let mut cluster = setup.start().await;
    let admin = cluster.admin();
    create(&admin, "kit").await;
    let node = &mut cluster.nodes[0];
    for upgrade in 1..=2 {
        add_version(&admin, "kit", 2 * upgrade - 1).await;
        let before = read(&admin, "kit", is_file).await;
        restart(node, None).await;
        wait_for_rows(node, upgrade).await;
        assert_eq!(read(&admin, "kit", is_file).await, before);
        let listed = admin.get("/go/example.com/acme/kit/@v/list").await.text();
        let expected = (0..2 * upgrade).map(|minor| format!("v1.{minor}.0"));
        assert!(listed.lines().eq(expected), "{listed}");
        add_version(&admin, "kit", 2 * upgrade).await;
        node.stop().await;
        node.verify_derived_data("after an upgrade").await;
        node.use_binary(Some(&previous));
        node.start_and_wait().await;
    }
    add_version(&admin, "kit", 9).await;
    node.stop().await;
    node.verify_derived_data("before the next upgrade").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn nothing_is_decided_from_incomplete_rows() {
    let setup = before_a_rollback().faulty();
    let mut cluster = setup.start().await;
    files_keep_their_content_after_a_rollback(&mut cluster).await;
}

/// Release 0.3.0 stores a file, and the next upgrade does not get to add its row.
pub(crate) async fn files_keep_their_content_after_a_rollback(cluster: &mut Cluster) {
    let Some(previous) = older_release("0.3.0") else {
        return;
    };
    let admin = cluster.admin();
    let node = &mut cluster.nodes[0];
    node.set("packages.formats", MANAGED_FORMATS.to_vec());
    restart(node, None).await;
    let path = "/maven/com/acme/kit/1.0/kit-1.0.txt";
    assert_stored(&admin.publish_sample("maven", "kit").await);
    restart(node, Some(&previous)).await;
    assert_stored(&put(&admin, path, "first").await);
    node.stop().await;
    node.use_binary(None);
    node.hold_up("rows-before-catch-up=pause").await;
    node.start_and_wait().await;

    let replaced = put(&admin, path, "second").await;
    assert_eq!(replaced.status, 409, "a file got other content");
    assert_eq!(admin.get(path).await.text(), "first");
    add_version(&admin, "kit", 1).await;
    assert!(!node.said().contains(CAUGHT_UP));

    node.disarm().await;
    wait_for_rows(node, 1).await;
    assert_eq!(admin.get(path).await.text(), "first");
    let later = admin.get("/maven/com/acme/kit/1.1/kit-1.1.txt").await;
    assert_eq!(later.text(), "notes");
}
