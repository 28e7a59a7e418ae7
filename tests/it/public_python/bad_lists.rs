//! Upstreams whose lists are missing, outdated or unusable.

use cratekeeper_domain::limits::RETRACTED_CRATES_MAX;
use cratekeeper_tests::Lists::Python;
use cratekeeper_tests::lab::{DAY, HOUR, MINUTE};
use cratekeeper_tests::{
    Client, Cluster, PypiFeatures, PypiUpstream, Reply, UpstreamFault, Wheel, checked_list,
    mirroring_python, wait_until,
};
use futures::future::join_all;
use serde_json::json;

use super::files::path;
use super::{file_path, use_file, yanked};

const JSON: &str = "application/vnd.pypi.simple.v1+json";

/// Each answer has its own package, so that all of them are checked at the same time.
#[tokio::test(flavor = "multi_thread")]
async fn unusable_answers_leave_the_last_list() {
    let upstream = PypiUpstream::start().await;
    let setup = mirroring_python(1, &upstream);
    let mut cluster = setup.start().await;
    let client = cluster.admin();
    upstream.add(&Wheel::new("another", "9.0"));
    let another = upstream.document("another").to_string();
    let as_json = |text: &str| Reply::body(text.to_owned()).header("content-type", JSON);
    let as_html = |text: &'static str| Reply::body(text).header("content-type", "text/html");
    let answers = [
        ("forgetful", Reply::status(404)),
        ("silent", Reply::silence()),
        ("login", as_html("<title>Sign in</title><a href=\"/login\">Sign in</a>")),
        ("half", as_json(&another[..another.len() / 2])),
        ("other-package", as_json(&another)),
        ("no-list", as_json(&json!({"error": "later"}).to_string())),
        ("endless", Reply::endless().header("content-type", JSON)),
    ];
    let mut lists = Vec::new();
    for (name, reply) in &answers {
        upstream.add(&Wheel::new(name, "1.0"));
        lists.push((*name, Python.list(&client, name).await));
        upstream.reply_with_document(name, reply.clone());
    }
    let checks = lists.iter().map(async |(name, last)| {
        assert_eq!(checked_list(&client, &upstream, name).await, *last);
    });
    join_all(checks).await;
    for (name, _) in &answers[2..] {
        wait_until(&format!("the log names {name}"), async || {
            let log = cluster.nodes[0].said();
            let mut warnings = log.lines().filter(|line| line.contains("WARN"));
            warnings.any(|line| line.contains(&format!("pypi/{name}")))
        })
        .await;
    }

    // The records are intact, too.
    cluster.nodes[0].kill();
    upstream.recover();
    upstream.fail(UpstreamFault::Down);
    cluster.nodes[0].start_and_wait().await;
    for (name, last) in lists {
        assert_eq!(Python.list(&client, name).await, last);
    }
}

/// A login page is HTML, like the lists of this upstream, but must not look like a package without files.
#[tokio::test(flavor = "multi_thread")]
async fn a_first_list_outlasts_a_login_page_and_a_pause() {
    let upstream = PypiUpstream::start_with(PypiFeatures::NONE).await;
    let cluster = mirroring_python(1, &upstream).start().await;
    let client = cluster.admin();
    let faults = [
        ("left-pad", UpstreamFault::LoginPage),
        ("frame", UpstreamFault::Throttling { seconds: 1 }),
    ];
    for (name, fault) in faults {
        upstream.add(&Wheel::new(name, "1.0"));
        upstream.fail(fault);
        let recovering = async {
            let has_failed = async || upstream.document_requests(name) > 0;
            wait_until("a request fails", has_failed).await;
            upstream.recover();
        };
        let (answer, ()) = tokio::join!(Python.get(&client, name), recovering);
        if fault != UpstreamFault::LoginPage || answer.status < 500 {
            assert_eq!(Python.versions(&answer.expect_ok(name).json()), ["1.0"]);
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn outdated_answers_hide_nothing_and_removals_take_15_minutes() {
    let upstream = PypiUpstream::start().await;
    let setup = mirroring_python(1, &upstream);
    let cluster = setup.with_clocks().start().await;
    let client = cluster.admin();
    let removed = Wheel::new("left-pad", "1.1");
    upstream.add(&Wheel::new("left-pad", "1.0"));
    upstream.add(&removed);
    use_file(&cluster, &removed).await;
    let path = file_path(&client, &removed).await;

    // So far, this could be an older list.
    upstream.remove("left-pad", "1.1");
    let checked = checked_list(&client, &upstream, "left-pad").await;
    assert_eq!(yanked(&checked, &removed), None);
    client.get(&path).await.expect_ok("a missing version");
    cluster.jump(16 * MINUTE);
    wait_until("the version is refused", async || {
        let checked = checked_list(&client, &upstream, "left-pad").await;
        yanked(&checked, &removed).is_some()
    })
    .await;
    let refused = client.get(&path).await;
    refused.expect_status(403);
    let allow = "policy allow pypi/left-pad@1.1 --rule removed";
    assert!(refused.text().contains(allow), "{}", refused.text());

    a_constant_304_hides_no_version(&client, &upstream, &cluster).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn an_upstream_that_loses_files_of_many_packages_removes_none() {
    let upstream = PypiUpstream::start().await;
    let setup = mirroring_python(1, &upstream);
    let cluster = setup.with_clocks().start().await;
    let client = cluster.admin();
    let mut lost = Vec::new();
    for number in 0..RETRACTED_CRATES_MAX + 2 {
        let wheel = Wheel::new(&format!("part{number}"), "1.0");
        let source = wheel.source_archive();
        upstream.add(&wheel);
        upstream.add(&source);
        Python.list(&client, &source.package).await;
        upstream.remove_file(&source);
        lost.push(source);
    }
    let count_listed = async || {
        let checks = lost.iter().map(async |file| {
            let checked = checked_list(&client, &upstream, &file.package).await;
            checked.to_string().contains(&file.name)
        });
        join_all(checks).await.into_iter().filter(|it| *it).count()
    };
    count_listed().await;
    cluster.jump(16 * MINUTE);
    assert_eq!(count_listed().await, lost.len());

    // The time of the file that stays deleted begins when the upstream has recovered.
    for file in &lost[1..] {
        upstream.add(file);
    }
    count_listed().await;
    assert_eq!(count_listed().await, lost.len());
    cluster.jump(32 * MINUTE);
    wait_until("one file is left out", async || count_listed().await == lost.len() - 1).await;
    client.get(&path(&lost[0])).await.expect_status(403);
    let log = cluster.nodes[0].said();
    assert!(log.contains("an upstream has removed files"), "{log}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_quarantined_package_is_refused_immediately() {
    let upstream = PypiUpstream::start().await;
    let setup = mirroring_python(1, &upstream);
    let cluster = setup.start().await;
    let (client, wheel) = (cluster.admin(), Wheel::new("left-pad", "1.0"));
    upstream.add(&wheel);
    use_file(&cluster, &wheel).await;
    let sound = upstream.document("left-pad");
    upstream.edit("left-pad", |document| {
        document["project-status"] = json!({"status": "quarantined"});
        document["files"] = json!([]);
    });
    let checked = checked_list(&client, &upstream, "left-pad").await;
    assert!(yanked(&checked, &wheel).is_some(), "{checked}");
    let address = file_path(&client, &wheel).await;
    client.get(&address).await.expect_status(403);

    upstream.write_document("left-pad", sound);
    checked_list(&client, &upstream, "left-pad").await;
    client.get(&address).await.expect_ok("after the quarantine");
}

async fn a_constant_304_hides_no_version(
    client: &Client,
    upstream: &PypiUpstream,
    cluster: &Cluster,
) {
    upstream.add(&Wheel::new("frame", "1.0"));
    Python.list(client, "frame").await;
    upstream.fail(UpstreamFault::AlwaysUnchanged);
    let locked = Wheel::new("frame", "1.1");
    let bytes = upstream.add(&locked);
    let path = format!("/pypi/files/frame/{}", locked.file_name());
    wait_until("the file of a lock file is found", async || client.get(&path).await.body == bytes)
        .await;

    upstream.add(&Wheel::new("frame", "1.2"));
    cluster.jump(DAY + HOUR);
    Python.list_with(client, "frame", &["1.0", "1.1", "1.2"]).await;
}
