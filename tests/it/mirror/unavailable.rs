//! Upstreams that answer late, not yet or not at all.

use std::time::{Duration, Instant};

use cratekeeper_tests::{
    Client, Package, Reply, Setup, Upstream, amount, figure, mirrored_index_path, mirroring_crates,
    wait_until, wait_until_within, within,
};
use time::OffsetDateTime;
use time::macros::format_description;

use super::cargo_with_mirror;

#[tokio::test(flavor = "multi_thread")]
async fn a_throttling_upstream_gets_no_early_request() {
    let [by_seconds, by_date] = [Upstream::start().await, Upstream::start().await];
    let setup = Setup::nodes(1)
        .set("upstream.by-seconds", by_seconds.settings())
        .set("upstream.by-date", by_date.settings());
    let cluster = setup.start().await;
    let client = cluster.admin();
    let format = format_description!(
        "[weekday repr:short], [day] [month repr:short] [year] [hour]:[minute]:[second] GMT"
    );
    let now = Instant::now();
    let date = OffsetDateTime::now_utc() + Duration::from_secs(4);
    let date = date.format(&format).expect("a time that can be written");
    // The date has lost a part of a second.
    let end = now + Duration::from_secs(3);
    tokio::join!(
        is_left_alone(&client, "by-seconds", &by_seconds, "3", end),
        is_left_alone(&client, "by-date", &by_date, &date, end),
    );
}

/// The node and its client wait until `end` at least.
async fn is_left_alone(
    client: &Client,
    mirror: &str,
    upstream: &Upstream,
    retry_after: &str,
    end: Instant,
) {
    upstream.add(&Package::new("late-crate", "1.0.0"));
    let reply = Reply::status(429).header("retry-after", retry_after);
    upstream.reply("/", reply);
    let path = format!("/upstream/{mirror}/index/la/te/late-crate");
    let recovering = async {
        let is_refused = async || !upstream.requests().is_empty();
        wait_until("a request gets 429", is_refused).await;
        upstream.recover();
    };
    let (answer, ()) = tokio::join!(client.get(&path), recovering);
    answer.expect_ok("a request during a short pause");
    let requests = upstream.requests();
    assert_eq!(requests.len(), 2, "{requests:?}");
    assert!(requests[1].at >= end, "{mirror} was asked too early");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_slow_upstream_delays_an_update_only_once() {
    let upstream = Upstream::start().await;
    let mut cluster = mirroring_crates(1, &upstream).start().await;
    let crates = amount(40, 500);
    let mut dependencies = String::new();
    for number in 0..crates {
        let name = format!("slow-crate-{number}");
        upstream.add(&Package::new(&name, "1.0.0"));
        dependencies.push_str(&format!("{name} = \"1\"\n"));
    }
    let cargo = cargo_with_mirror(&cluster, "patient", &cluster.public_url);
    let project = cargo.library("project", "0.1.0", &dependencies);
    cargo.ok(&project, &["generate-lockfile"]).await;

    // After a restart, all files must be checked again.
    cluster.nodes[0].kill();
    cluster.nodes[0].start_and_wait().await;
    upstream.reply("/", Reply::silence());
    let began = Instant::now();
    cargo.ok(&project, &["update"]).await;
    let seconds = began.elapsed().as_secs_f64();
    let what = format!("cargo update of {crates} crates, silent upstream, s");
    figure(&what, format!("{seconds:.1}"));
    // cargo waits for two files at a time, and for each of them the mirror could wait for two seconds.
    assert!(seconds < within(Duration::from_secs(5)).as_secs_f64());
}

#[tokio::test(flavor = "multi_thread")]
async fn a_new_crate_is_found_within_a_minute_of_a_404() {
    let upstream = Upstream::start().await;
    let cluster = mirroring_crates(1, &upstream).start().await;
    let (client, path) = (cluster.admin(), mirrored_index_path("brand-new-crate"));
    let missing = client.get(&path).await;
    missing.expect_status(404);
    assert_eq!(missing.header("x-cache"), Some("upstream-missing"));
    upstream.add(&Package::new("brand-new-crate", "1.0.0"));
    let minute = Duration::from_secs(70);
    wait_until_within("the new crate is found", minute, async || {
        client.get(&path).await.status == 200
    })
    .await;
    assert_eq!(upstream.file_requests("brand-new-crate"), 2);
}
