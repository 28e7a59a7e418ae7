//! The daily run removes only what no one needs, whatever happens to nodes and clocks.

use cratekeeper_tests::{Client, Setup, kit_address, prerelease, wait_until};
use reqwest::Method;
use serde_json::json;

use super::calendar::{Calendar, WAITING_DAYS};

const KIT: &str = "npm:@acme/kit";

fn rules(keep: u8) -> String {
    format!(
        r#"ignore_downloads_by = ["scanner"]
rule = [
  {{ name = "nightlies", packages = ["npm:*"], versions = "prereleases", keep = {keep}, unused = "7d" }},
  {{ name = "wheels", packages = ["pypi:*"], keep = 1, unused = "30d" }},
]"#
    )
}

fn nightly(number: u8) -> String {
    prerelease("npm", number)
}

async fn publish_nightlies(client: &Client, count: u8) {
    for number in 1..=count {
        client.must_publish(KIT, &nightly(number)).await;
    }
}

async fn download(client: &Client, number: u8) {
    let path = kit_address("npm", &nightly(number));
    client.get(&path).await.expect_ok(&path);
}

#[track_caller]
fn assert_left(versions: &[String], numbers: &[u8]) {
    let expected: Vec<String> = numbers.iter().copied().map(nightly).collect();
    assert_eq!(versions, expected);
}

async fn count_events(admin: &Client, kind: &str) -> usize {
    let history = admin.history().await;
    let is_meant = |event: &&serde_json::Value| event.to_string().contains(kind);
    history.iter().filter(is_meant).count()
}

#[tokio::test(flavor = "multi_thread")]
async fn rules_give_notice_and_spare_what_is_used_or_kept() {
    let mut calendar = Calendar::start(Setup::nodes(1)).await;
    let alice = calendar.publisher("alice").await;
    let scanner = calendar.publisher("scanner").await;
    publish_nightlies(&alice, 6).await;
    let keep = format!("/api/v1/package/keep?id={KIT}&version={}", nightly(1));
    for (client, status) in [(&scanner, 403), (&alice, 200)] {
        let reason = json!({"reason": "runs at a customer"}).to_string();
        client.send(Method::PUT, &keep, Some(reason.into())).await.expect_status(status);
    }

    // All are unused for long enough before there are rules.
    calendar.pass_days(10).await;
    assert_eq!(calendar.runs_today(), 0);
    calendar.apply(&rules(2)).await;
    calendar.run_after(7).await;
    assert_left(&calendar.marked(KIT).await, &[]);
    calendar.run_after(1).await;
    assert_left(&calendar.marked(KIT).await, &[2, 3, 4]);

    // No run sees this download before the version is due again. A change of another rule delays nothing.
    download(&alice, 2).await;
    download(&scanner, 3).await;
    assert_left(&calendar.marked(KIT).await, &[3, 4]);
    calendar.apply(&rules(2).replace("30d", "60d")).await;
    calendar.run_after(WAITING_DAYS).await;
    assert_left(&calendar.versions(KIT).await, &[1, 2, 5, 6]);
    assert_left(&calendar.marked(KIT).await, &[2]);

    // A stricter rule starts all over.
    calendar.cluster.cli(&["package", "keep", KIT, &nightly(1), "--undo"]).ok().await;
    calendar.apply(&rules(1)).await;
    calendar.run_after(WAITING_DAYS).await;
    assert_left(&calendar.marked(KIT).await, &[1, 2, 5]);

    calendar.apply("ignore_downloads_by = ['scanner']\nrule = []").await;
    calendar.run_after(WAITING_DAYS).await;
    assert_left(&calendar.versions(KIT).await, &[1, 2, 5, 6]);
    let shown = calendar.cluster.admin().get("/api/v1/retention").await.json();
    assert_eq!(shown["last_run"]["restored"], 3, "{shown}");

    calendar.apply(&rules(1)).await;
    calendar.run_after(8).await;
    a_clock_that_is_a_year_ahead_takes_nothing(&mut calendar).await;
}

/// A single node has no other clock to compare with. In a year, the day of each mark would have come.
async fn a_clock_that_is_a_year_ahead_takes_nothing(calendar: &mut Calendar) {
    let admin = calendar.cluster.admin();
    let sequence = admin.sequence().await;

    calendar.jump(365);
    calendar.wait_for_run().await;
    assert_eq!(admin.sequence().await, sequence, "an event has a wrong date");

    calendar.jump(-365);
    assert_left(&calendar.versions(KIT).await, &[1, 2, 5, 6]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_run_needs_the_downloads_of_all_nodes_and_the_time_of_most() {
    let mut calendar = Calendar::start(Setup::nodes(3)).await;
    let admin = calendar.cluster.admin();
    publish_nightlies(&admin, 3).await;
    calendar.apply(&rules(1)).await;
    calendar.run_after(8).await;
    calendar.pass_days(WAITING_DAYS - 1).await;
    let leader = calendar.cluster.leader().await;
    let [away, other] = [1, 2].map(|step| (leader + step) % 3);

    // No one knows what else a node has served before its crash.
    download(&calendar.cluster.admin_at(away), 1).await;
    calendar.advance_and_share(time::Duration::minutes(2)).await;
    calendar.cluster.nodes[away].kill();
    calendar.pass_days(1).await;
    wait_until("the reason is shown", async || {
        let shown = calendar.cluster.admin_at(leader).get("/api/v1/retention").await;
        shown.text().contains("has not shared its downloads")
    })
    .await;
    assert_left(&calendar.versions(KIT).await, &[1, 2, 3]);
    assert_eq!(calendar.runs_today(), 0);

    // By the clock of the leader, all versions are unused.
    let wrong = calendar.ahead + time::Duration::days(365);
    calendar.cluster.jump_at(leader, wrong.whole_seconds());
    calendar.cluster.nodes[away].start_and_wait().await;
    calendar.wait_for_run().await;
    assert_left(&calendar.versions(KIT).await, &[1, 3]);

    // The next leader continues on the next day, and repeats nothing.
    let runs = count_events(&admin, "run_completed").await;
    calendar.cluster.transfer_leader(other).await;
    calendar.run_after(1).await;
    assert_eq!(count_events(&admin, "run_completed").await, runs + 1);
}
