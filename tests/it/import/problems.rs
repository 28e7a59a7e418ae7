//! What cannot be copied is named, with its reason, and everything else is copied.

use cratekeeper_tests::{Cluster, Package, Reply, Setup, Tar, Upstream};
use serde_json::{Value, json};

use super::{add, change, import};

const GIT_INDEX: &str = "registry+https://git.example.com/index";

#[tokio::test(flavor = "multi_thread")]
async fn an_import_reports_what_it_cannot_copy() {
    let upstream = Upstream::start().await;
    let cluster = Setup::nodes(1).start().await;
    let admin = cluster.admin();
    let ours = Package::new("changed", "1.0.0").source("//! Ours\n");
    admin.publish(&ours).await.expect_ok("another one");
    admin.publish(&Package::new("Similar-Name", "1.0.0")).await.expect_ok("its name");

    let alice = admin.publisher("alice").await;
    alice.publish(&Package::new("utils", "1.0.0")).await.expect_ok("a crate of someone else");

    add_problems(&upstream);
    let before = admin.index_lines("changed").await;
    let lock_file = lock_file_of_another_registry(&cluster);
    let index = upstream.index();
    let outcome = import(&cluster, &[&index, &lock_file, "--output", "json"]).await;
    assert!(!outcome.success, "{}", outcome.stdout);
    let report: Value = serde_json::from_str(&outcome.stdout).expect("JSON");
    assert_eq!(report["versions"], 10);
    assert_eq!(report["same"], 1);
    assert_eq!(report["owners_without_account"][0], "bob");
    assert_eq!(report["lost_owners"]["bob"][0], "fine");
    // For crates without owners, this registry returns 403.
    assert_eq!(report["unread_owners"][0], "app");
    assert_eq!(report["without_date"], 1);
    assert_eq!(report["other_sources"], json!([GIT_INDEX]));
    // Both have their index at the same path.
    assert_eq!(report["answers_at_old_url"], true);
    let problems = report["problems"].as_array().expect("a list");
    let text = |problem: &Value, key: &str| problem[key].as_str().unwrap_or_default().to_owned();
    let found = problems.iter().map(|it| text(it, "kind") + " " + &text(it, "crate"));
    let found: Vec<String> = found.collect();
    let expected = [
        "refused app",
        "changed changed",
        "refused double",
        "refused lost",
        "refused needy",
        "refused similar_name",
        "refused two-bolts",
        "refused two_bolts",
        "refused utils",
        "unread broken",
        "unread ghost",
        "unread nowhere",
    ];
    assert_eq!(found, expected);
    let reasons = problems.iter().map(|it| text(it, "reason"));
    let parts = [
        "`utils`",
        "nothing was changed",
        "src/lib.rs",
        "does not have this file",
        "`nowhere`",
        "`Similar-Name`",
        "only one of two-bolts, two_bolts",
        "--names FILE",
        "belongs to alice",
        "invalid index file",
        "no versions",
        "400 Bad Request",
    ];
    for (reason, part) in reasons.zip(parts) {
        assert!(reason.contains(part), "{part} is missing: {reason}");
    }
    assert_eq!(admin.index_lines("changed").await, before);

    let text = import(&cluster, &[&upstream.index(), "--check"]).await;
    assert!(!text.success);
    text.says(&[
        "10 crates, 10 versions: 1 here with the same checksum, 8 missing, 1 changed, 3 unread\nchanged  changed 1.0.0",
        "missing  needy 1.0.0   it is not here\n",
    ]);

    a_common_owner_shows_that_a_crate_is_the_same(&cluster, &upstream).await;
}

fn lock_file_of_another_registry(cluster: &Cluster) -> String {
    let file = cluster.scratch.path().join("Cargo.lock");
    let package = format!("name = \"rivets\"\nversion = \"1.0.0\"\nsource = \"{GIT_INDEX}\"");
    std::fs::write(&file, format!("version = 4\n[[package]]\n{package}\n"))
        .expect("the test's directory is writable");
    file.display().to_string()
}

/// Adds crates that cannot be copied, and a fine one.
fn add_problems(upstream: &Upstream) {
    add(upstream, "utils", "1.1.0", &[]);
    add(upstream, "app", "1.0.0", &[("utils", "normal")]);
    upstream.write_file("broken", "<html>");
    add(upstream, "changed", "1.0.0", &[]);
    add(upstream, "similar_name", "1.0.0", &[]);
    add(upstream, "needy", "1.0.0", &[("nowhere", "normal")]);
    add(upstream, "lost", "1.0.0", &[]);
    upstream.reply("/crates/lost/", Reply::status(404));
    add(upstream, "fine", "1.0.0", &[]);
    upstream.own("fine", &["bob"]);
    change(upstream, "fine", "1.0.0", |line| {
        line.replace(",\"pubtime\":\"2020-01-02T03:04:05Z\"", "")
    });
    for twin in ["two-bolts", "two_bolts"] {
        add(upstream, twin, "1.0.0", &[]);
    }
    // The search finds a crate that the index does not have.
    add(upstream, "ghost", "1.0.0", &[]);
    upstream.reply_with_file("ghost", Reply::status(404));
    // This is how Artifactory answered until 7.90 if a crate does not exist.
    upstream.reply_with_file("nowhere", Reply::status(400));
    let double = Package::new("double", "1.0.0");
    let source = double.path("src/lib.rs");
    let tarball: Tar = double.tar().file(&source, b"//! Twice\n");
    upstream.add_packed(&double, tarball.tarball(), "2020-01-01T00:00:00Z");
}

/// Also imports only some crates.
async fn a_common_owner_shows_that_a_crate_is_the_same(cluster: &Cluster, upstream: &Upstream) {
    let names = cluster.scratch.path().join("names");
    std::fs::write(&names, "App\r\natlantis\r\n").expect("the test's directory is writable");
    let names = names.to_str().expect("a test's path is UTF-8");
    let index = upstream.index();
    let arguments = [&*index, "--names", names, "--owner", "alice"];
    let some = import(cluster, &arguments).await;
    some.says(&[
        "2 crates, 2 versions: 2 here with the same checksum, 1 unread\n",
        "unread   atlantis   the old registry has no versions of this crate\n",
    ]);
    assert_eq!(cluster.admin().index_lines("utils").await.len(), 2);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_wrong_source_is_explained() {
    let upstream = Upstream::start().await;
    let cluster = Setup::nodes(1).start().await;
    let config = r#"{"dl":"http://a.test","auth-required":true}"#;
    let nowhere = cluster.scratch.path().join("nowhere").display().to_string();
    let empty = cluster.scratch.path().join("logs").display().to_string();
    upstream.reply("/index/config.json", Reply::body(config));
    let crates_io = ["sparse+https://index", "crates.io/"].join(".");
    for (source, reason) in [
        (&*upstream.index(), "Add `--from-token-file`"),
        (&*crates_io, "mirror"),
        (&*cluster.index(), "already leads to"),
        ("https://git.example.com/index", "the clone of a Git index"),
        (&*nowhere, "invalid source"),
        (&*empty, "`.crate` files"),
    ] {
        let refused = import(&cluster, &[source]).await;
        assert!(!refused.success, "{source}");
        refused.says(&[reason]);
    }
    upstream.recover();
    add(&upstream, "fine", "1.0.0", &[]);
    let owner = ["--owner", "team:platform"];
    let refused = import(&cluster, &[&[&*upstream.index()][..], &owner].concat()).await;
    refused.says(&["there is no `team:platform` here"]);
    for public in ["is-odd", "left-pad"] {
        add(&upstream, public, "1.0.0", &[]);
    }
    let refused = import(&cluster, &[&upstream.index()]).await;
    refused.says(&["this registry also has the crates of crates.io"]);
    assert!(cluster.admin().index_lines("fine").await.is_empty());

    // Only administrators decide about dates and owners.
    let publisher = cluster.admin().publisher("alice").await;
    let fine = Package::new("fine", "1.0.0");
    let json = serde_json::json!({
        "name": "fine", "vers": "1.0.0", "import": {"published_at": "2020-01-01T00:00:00Z"},
    });
    let frame = cratekeeper_tests::frame(json.to_string().as_bytes(), &fine.tarball());
    publisher.publish_frame(frame.clone()).await.expect_status(403);
    cluster.admin().publish_frame(frame).await.expect_ok("an import");
}
