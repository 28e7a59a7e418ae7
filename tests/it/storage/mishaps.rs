//! Nothing is lost if a node hangs, or if the clock of the leader is wrong. The mutation tests also use these scenarios.

use cratekeeper_tests::{Client, Scratch, Setup, kit_address, prerelease, wait_until};

use super::calendar::{Calendar, WAITING_DAYS};

const KIT: &str = "npm:@acme/kit";
const RULES: &str =
    r#"rule = [{ name = "nightlies", packages = ["npm:*"], keep = 1, unused = "7d" }]"#;

/// Returns a registry whose rule has marked the first three of four versions, and deletes them in this many days.
pub(crate) async fn before_deletions(setup: Setup, scratch: Scratch, days: i64) -> Calendar {
    // The wait is never shorter than a week.
    let mut calendar = Calendar::start_in(setup.set("images.restorable_days", 0), scratch).await;
    for number in 1..=4 {
        calendar.cluster.admin().must_publish(KIT, &prerelease("npm", number)).await;
    }
    calendar.apply(RULES).await;
    calendar.run_after(8).await;
    calendar.run_after(WAITING_DAYS - days).await;
    calendar
}

async fn can_download(client: &Client, number: u8) -> bool {
    let path = kit_address("npm", &prerelease("npm", number));
    client.get(&path).await.status == 200
}

/// Begins on the eve of the deletions, and ends on their day.
pub(crate) async fn the_run_waits_for_a_frozen_node(calendar: &mut Calendar) {
    let leader = calendar.cluster.leader().await;
    let (admin, frozen) = (calendar.cluster.admin_at(leader), (leader + 1) % 3);
    assert!(can_download(&calendar.cluster.admin_at(frozen), 1).await);
    calendar.cluster.nodes[frozen].process().signal("STOP");

    calendar.jump(1);
    wait_until("a run, or the reason why there is none", async || {
        let shown = admin.get("/api/v1/retention").await.text();
        shown.contains("has not shared its downloads") || calendar.runs_today() > 0
    })
    .await;

    calendar.cluster.nodes[frozen].process().signal("CONT");
    calendar.wait_for_run().await;
    assert!(can_download(&admin, 1).await, "a version in use is removed");
    assert!(!can_download(&admin, 2).await, "the rule deletes the others");
}

/// Begins two days before the deletions, and ends a day later.
pub(crate) async fn a_wrong_clock_ends_no_deadline(calendar: &mut Calendar) {
    let leader = calendar.cluster.leader().await;
    let runs = || {
        let logs = calendar.cluster.nodes.iter().map(|node| node.said());
        logs.map(|it| it.matches("finished the retention run").count()).sum::<usize>()
    };
    let before = runs();
    // A day without a record would count as a use of everything, and save the versions whatever the clock shows.
    calendar.write_record(calendar.now() + time::Duration::DAY);
    for (step, days) in [(0, 2), (1, 1), (2, 1)] {
        let ahead = calendar.ahead + time::Duration::days(days);
        calendar.cluster.jump_at((leader + step) % 3, ahead.whole_seconds());
    }
    wait_until("the next run", async || runs() > before).await;

    calendar.cluster.wait_converged().await;
    assert_eq!(calendar.versions(KIT).await.len(), 4, "a version is gone before its deadline");
    calendar.jump(1);
}

#[tokio::test(flavor = "multi_thread")]
async fn frozen_nodes_and_wrong_clocks_lose_no_version() {
    let mut calendar = before_deletions(Setup::nodes(3), Scratch::new(), 2).await;
    a_wrong_clock_ends_no_deadline(&mut calendar).await;
    the_run_waits_for_a_frozen_node(&mut calendar).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_weekend_without_nodes_adds_only_its_length() {
    let mut calendar = before_deletions(Setup::nodes(1), Scratch::new(), 2).await;
    start_again_after(&mut calendar, 3).await;
    assert_eq!(calendar.versions(KIT).await.len(), 4, "owners have lost days to object");
    calendar.run_after(1).await;
    assert_eq!(calendar.versions(KIT).await.len(), 1);

    // A longer pause may be a wrong clock.
    start_again_after(&mut calendar, 8).await;
    let shown = calendar.cluster.cli("retention show").ok().await;
    assert!(shown.contains("The registry was off until"), "{shown}");
}

async fn start_again_after(calendar: &mut Calendar, days: i64) {
    calendar.cluster.nodes[0].stop().await;
    calendar.jump(days);
    calendar.cluster.nodes[0].start_and_wait().await;
    calendar.wait_for_run().await;
}
