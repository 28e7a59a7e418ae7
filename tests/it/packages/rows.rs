//! Nodes find packages in rows. That costs the same for every package.

use bytes::Bytes;
use cratekeeper_tests::{
    Answer, Client, Cluster, MANAGED_FORMATS, Node, NpmPackage, TestPackage, Wheel, sample_paths,
    serving_all_formats,
};
use reqwest::Method;

/// Number of versions that make a package large.
const VERSIONS: usize = 12;
/// Number of measurements, of which at least one does not meet work in the background.
const ATTEMPTS: usize = 4;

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

/// Requests the first versions and the lists, as far as their paths fit.
async fn read(client: &Client, name: &str, fits: fn(&str) -> bool) {
    let all = MANAGED_FORMATS.into_iter().flat_map(|format| sample_paths(format, name));
    for path in all.filter(|path| fits(path)) {
        client.get(&path).await.expect_ok(&path);
    }
}

/// Returns whether the answer is what was published.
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
    let of_all = Work::least(node, async || read(&admin, name, |_| true).await).await;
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
