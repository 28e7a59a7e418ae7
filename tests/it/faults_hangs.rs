//! Lets everything hang that a node waits for. The table "If something hangs" in `docs/reference/guarantees.md` is the expected result.

mod clients;
mod dns;
mod hang;
mod node_fault;
mod site;

use std::collections::BTreeSet;
use std::fs;
use std::time::Duration;

use cratekeeper_tests::{Scrape, lab, workspace};
use tokio::time::timeout;

use self::clients::{COLUMNS, Clients};
use self::hang::Hang;
use self::node_fault::wait_for_no_faults;
use self::site::Site;

/// Time limit from the start of a hang until its row holds.
const SETTLED_WITHIN: Duration = Duration::from_secs(90);

/// Declares one test for each cluster, and lists the rows of all.
macro_rules! tests {
    ($($test:ident: $($hang:ident),+;)+) => {
        const TESTED: &[Hang] = &[$($(Hang::$hang),+),+];
        $(#[tokio::test(flavor = "multi_thread")]
        async fn $test() {
            check(&[$(Hang::$hang),+]).await;
        })+
    };
}

tests! {
    the_table_holds_for_short_hangs: Log, Traces, CacheDisk, Leader;
    long_hangs_of_other_services_match_the_table: Provider, Webhook, Upstream;
    long_hangs_of_peers_match_the_table: Follower, BothFollowers, LeaderAndFollower;
    long_hangs_of_data_disks_match_the_table: FollowerDisk, LeaderDisk;
    long_hangs_of_the_package_directory_match_the_table: PackageDisk;
    long_hangs_of_the_bucket_match_the_table: Bucket;
    long_hangs_of_dns_match_the_table: Dns;
    long_bucket_faults_of_one_node_match_the_table: LeaderBucket, FollowerBucket;
    long_packet_losses_of_one_node_match_the_table: FollowerPackets, LeaderPackets;
    long_read_errors_of_one_node_match_the_table: LeaderReads, FollowerReads;
}

#[test]
fn every_row_of_the_table_is_tested() {
    let rows = table();
    let documented: BTreeSet<&str> = rows.iter().map(|row| row.title.as_str()).collect();
    assert_eq!(documented, TESTED.iter().map(|hang| hang.title()).collect());
}

struct Row {
    title: String,
    /// `yes` or `no` for each of [`COLUMNS`].
    works: Vec<String>,
    alerts: BTreeSet<String>,
}

fn table() -> Vec<Row> {
    let page = fs::read_to_string(workspace().join("docs/reference/guarantees.md"))
        .expect("the page exists");
    let head = format!("| what hangs | {} | alerts |", COLUMNS.join(" | "));
    let lines = page.lines().skip_while(|line| *line != head).skip(2);
    let row = |line: &str| {
        let cells: Vec<String> = line.split('|').map(|cell| cell.trim().to_owned()).collect();
        let [_, title, works @ .., alerts, _] = &cells[..] else { panic!("not a row: {line}") };
        let names = alerts.split('`').skip(1).step_by(2);
        Row {
            title: title.clone(),
            works: works.to_vec(),
            alerts: names.map(|name| format!("Cratekeeper{name}")).collect(),
        }
    };
    lines.take_while(|line| line.starts_with('|')).map(row).collect()
}

async fn check(hangs: &[Hang]) {
    if !(lab::is_available() && lab::isolate()) {
        return;
    }
    let rows = table();
    let all_alerts: BTreeSet<String> = rows.iter().flat_map(|row| row.alerts.clone()).collect();
    let mut site = Site::start(hangs).await;
    let clients = Clients::prepare(&site).await;

    for hang in hangs {
        let row = rows.iter().find(|row| row.title == hang.title()).expect("a row");
        let (results, firing) = observe(*hang, &site, &clients).await;
        let works = results.each_ref().map(|it| if it.is_ok() { "yes" } else { "no" });
        assert_eq!(row.works, works, "{hang:?}: {results:#?}");
        assert!(row.alerts.is_subset(&firing), "{hang:?}: only {firing:?} fire");
        assert!(!row.alerts.is_empty() || firing.is_disjoint(&all_alerts), "{hang:?}: {firing:?}");

        site.cluster.wait_voters(3).await;
        wait_for_no_faults(&site.cluster).await;
        clients.wait_for_recovery(&site).await;
    }
    site.cluster.one_history().await;
}

/// Returns what the clients get during a hang, and which alerts fire if it lasts.
async fn observe(
    hang: Hang,
    site: &Site,
    clients: &Clients,
) -> ([Result<(), String>; COLUMNS.len()], BTreeSet<String>) {
    site.cluster.transfer_leader(0).await;
    let uncached = [clients.new_crate().await, clients.new_crate().await];
    let before = Scrape::of(&site.cluster, &[]).await;

    let _hanging = hang.begin(site).await;
    tokio::select! {
        () = clients.keep_working() => {}
        settled = timeout(SETTLED_WITHIN, hang.settle(site, &uncached[0])) => {
            assert!(settled.is_ok(), "{hang:?} has not taken effect");
        }
    }

    let results = clients.try_all(site, &uncached[1]).await;
    for node in site.nodes_except(hang.frozen_nodes()) {
        assert!(node.probe("/livez").await, "{hang:?}: {} would be restarted", node.name);
    }
    if let Some((_, place)) = hang.node_fault() {
        assert!(!site.cluster.nodes[place].ready().await, "{hang:?}: it is ready again");
    }
    let after = Scrape::of(&site.cluster, hang.frozen_nodes()).await;
    (results, after.alerts_if_it_lasts(&before, &site.cluster.scratch))
}
