//! Versions that an upstream takes back. That counts only if it lasts, because some answers are old.

use cratekeeper_tests::lab::MINUTE;
use cratekeeper_tests::{
    Client, Cluster, Package, Reply, Upstream, mirrored_crate_path, mirroring_crates,
};
use futures::future::join_all;

use super::{anomalies, cargo_with_mirror, checked_file, locked_project};
use crate::audit::findings::audit_file;

const NAME: &str = "removed-crate";
/// A working upstream removes at most 20 crates in an hour.
const FLOOD: usize = 25;

#[tokio::test(flavor = "multi_thread")]
async fn only_a_lasting_removal_counts() {
    let upstream = Upstream::start().await;
    let cluster = mirroring_crates(1, &upstream).with_clocks().start().await;
    let client = cluster.admin();
    let (complete, reduced) = one_answer_removes_nothing(&client, &upstream).await;

    // Another server of the upstream still has the complete file, so the time begins again.
    cluster.jump(10 * MINUTE);
    upstream.write_file(NAME, &complete);
    assert_eq!(checked_file(&client, NAME).await, complete);
    cluster.jump(20 * MINUTE);
    upstream.write_file(NAME, &reduced);
    assert_eq!(checked_file(&client, NAME).await, complete);
    cluster.jump(36 * MINUTE);
    let line = complete.lines().last().expect("a line");
    let removed = line.replace("false", "true");
    let expected = format!("{reduced}{removed}\n");
    assert_eq!(checked_file(&client, NAME).await, expected);
    assert_eq!(anomalies(&cluster, "removed").await, 1.0);
    // An older answer does not make the removed version available again.
    upstream.write_file(NAME, &format!("{reduced}{line}\n"));
    assert_eq!(checked_file(&client, NAME).await, expected);
    upstream.write_file(NAME, &reduced);

    for (version, is_finding) in [("1.0.0", false), ("1.1.0", true)] {
        let report = audit_file(&client, "", &[&format!("pkg:cargo/{NAME}@{version}")]).await;
        assert_eq!(report["upgrades"].to_string().contains("REMOVED-"), is_finding, "{report}");
    }
    cargo_explains_the_removal(&cluster).await;
    a_flood_of_removals_is_ignored(&cluster, &upstream).await;
}

/// The upstream loses a version and the yank of another one. Returns its index file before and after.
pub(crate) async fn one_answer_removes_nothing(
    client: &Client,
    upstream: &Upstream,
) -> (String, String) {
    upstream.add(&Package::new(NAME, "1.0.0"));
    let reduced = upstream.file(NAME);
    upstream.add(&Package::new(NAME, "1.1.0"));
    let complete = upstream.file(NAME).replacen("false", "true", 1);
    upstream.write_file(NAME, &complete);
    assert_eq!(checked_file(client, NAME).await, complete);
    upstream.write_file(NAME, &reduced);
    let file = checked_file(client, NAME).await;
    assert_eq!(file, complete, "one answer is enough for a removal");
    (complete, reduced)
}

async fn cargo_explains_the_removal(cluster: &Cluster) {
    let refused = cluster.admin().get(&mirrored_crate_path(NAME, "1.1.0")).await;
    refused.expect_status(403);
    assert_eq!(refused.header("x-cache"), Some("denied"));
    let message = r#"cannot download removed-crate 1.1.0: rule "removed" refuses it. Run cargo update -p removed-crate. To allow it, run cratekeeper policy allow crates-io/removed-crate@1.1.0 --rule removed --reason TICKET"#;
    let page = format!("{}/upstream/crates-io/{NAME}", cluster.public_url);
    assert_eq!(refused.detail(), format!("{message}. See {page}?version=1.1.0"));

    let cargo = cargo_with_mirror(cluster, "late", &cluster.public_url);
    let project = locked_project(&cargo, &Package::new(NAME, "1.1.0"));
    let fetch = ["fetch", "--locked"];
    let refused = cargo.refused(&project, &fetch).await;
    // cargo prints the JSON as it is, so there are backslashes before the quotes.
    refused.says(&["got 403", &message.replace('"', r#"\""#)]);
    // The advice works, unlike an exception for another reason.
    let version = "crates-io/removed-crate@1.1.0";
    let allow = ["policy", "allow", version, "--reason", "its license is fine"];
    cluster.cli(&allow).ok().await;
    cargo.refused(&project, &fetch).await;
    let (_, command) = message.split_once("run cratekeeper ").expect("there is a command");
    cluster.cli(command).ok().await;
    cargo.ok(&project, &fetch).await;
    cluster.cli("policy disallow").arg(version).ok().await;
    cargo.ok(&project, &["update", "-p", NAME]).await;
    cargo.ok(&project, &fetch).await;
}

async fn a_flood_of_removals_is_ignored(cluster: &Cluster, upstream: &Upstream) {
    let client = cluster.admin();
    let names: Vec<String> = (0..FLOOD).map(|number| format!("flood-{number}")).collect();
    for name in &names {
        upstream.add(&Package::new(name, "1.0.0"));
    }
    let files = async || join_all(names.iter().map(|name| checked_file(&client, name))).await;
    let before = files().await;
    for name in &names {
        upstream.reply_with_file(name, Reply::status(404));
    }
    assert_eq!(files().await, before);
    cluster.jump(60 * MINUTE);
    assert_eq!(files().await, before);
    assert!(anomalies(cluster, "ignored").await > 0.0);
    assert_eq!(anomalies(cluster, "removed").await, 1.0);
}
