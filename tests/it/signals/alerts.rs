//! The alerts, evaluated with the metrics of a real node. `faults_hangs` does the same for all that can hang.

use std::collections::BTreeMap;
use std::fmt::Write;
use std::time::{SystemTime, UNIX_EPOCH};

use cratekeeper_tests::lab::{self, SmallDisk};
use cratekeeper_tests::{Scrape, Setup, promtool, serving_images, wait_until, workspace};

/// When the rules are evaluated for the last time. Some alerts need three days and two hours.
const HOURS: u64 = 75;
const STEP_MINUTES: u64 = 5;

/// Its only voter never needs an answer from others.
#[tokio::test(flavor = "multi_thread")]
async fn no_alert_fires_for_an_idle_node() {
    let cluster = serving_images(1).start().await;
    let node = &cluster.nodes[0];
    wait_until("the first garbage collection", async || {
        node.metric("cratekeeper_image_last_sweep_timestamp_seconds").await > Some(0.0)
    })
    .await;
    let (before, now) = (samples(&node.metrics().await), samples(&node.metrics().await));
    let rules = workspace().join("deploy/helm/cratekeeper/files/alerts.yaml");
    let mut test = format!(
        "rule_files: [{rules:?}]\nevaluation_interval: {STEP_MINUTES}m\ntests:\n  - interval: {STEP_MINUTES}m\n    input_series:\n      - {{series: 'up{{{TARGET}}}', values: '1x{}'}}\n",
        steps()
    );
    for (series, value) in &now {
        let (name, labels) = series.split_once('{').unwrap_or((series, "}"));
        // How full the disk is depends on the machine that runs the test.
        if name.starts_with("cratekeeper_data_disk_") {
            continue;
        }
        let earlier = before.get(series).copied().unwrap_or(*value);
        let values = values(name, earlier, *value);
        let comma = if labels == "}" { "" } else { "," };
        let labels = labels.replace('\'', "''");
        let _ = writeln!(
            test,
            "      - {{series: '{name}{{{TARGET}{comma}{labels}', values: '{values}'}}"
        );
    }
    let _ = write!(
        test,
        "    promql_expr_test:\n      - {{expr: 'count by (alertname) (ALERTS{{alertstate=\"firing\"}})', eval_time: {HOURS}h, exp_samples: []}}\n"
    );
    let directory = cluster.scratch.path();
    std::fs::write(directory.join("idle.yaml"), test).expect("the test's directory is writable");
    promtool(&["test", "rules", "idle.yaml"], directory, "");
}

#[tokio::test(flavor = "multi_thread")]
async fn alerts_fire_for_restarts_elections_and_a_full_disk() {
    if !lab::is_available() {
        return;
    }
    let mut mounted = None;
    let mut cluster = Setup::nodes(3)
        .start_with(|cluster| mounted = Some(SmallDisk::mount(&cluster.nodes[2].directory, 1024)))
        .await;
    let disk = mounted.unwrap();
    let before = Scrape::of(&cluster, &[]).await;

    cluster.transfer_leader(1).await;
    cluster.nodes[0].stop().await;
    cluster.nodes[0].start_and_wait().await;
    disk.fill(80 * 1024);

    let firing = Scrape::of(&cluster, &[]).await.alerts_if_it_lasts(&before, &cluster.scratch);
    for alert in ["Restarting", "FrequentLeaderChanges", "DiskAlmostFull"] {
        assert!(firing.contains(&format!("Cratekeeper{alert}")), "{alert}: {firing:?}");
    }
}

const TARGET: &str =
    r#"namespace="registry",job="cratekeeper",instance="10.0.0.1:9090",pod="cratekeeper-0""#;

fn steps() -> u64 {
    HOURS * 60 / STEP_MINUTES
}

fn samples(text: &str) -> BTreeMap<String, f64> {
    let lines = text.lines().filter(|line| !line.starts_with('#'));
    let samples = lines.filter_map(|line| line.rsplit_once(' '));
    let samples = samples.map(|(series, value)| {
        let value = value.parse().expect("a value is a number");
        (series.to_owned(), value)
    });
    samples.collect()
}

/// Continues a series. promtool begins in 1970, so times are moved. An age that grows continues to grow; all else stays as it is.
fn values(name: &str, earlier: f64, now: f64) -> String {
    let steps = steps();
    if name.ends_with("_age_seconds") && earlier < now {
        return format!("{now}+{}x{steps}", STEP_MINUTES * 60);
    }
    if name.ends_with("_timestamp_seconds") && now > 0.0 {
        let today = SystemTime::now().duration_since(UNIX_EPOCH);
        let today = today.expect("the clock is right").as_secs_f64();
        let end = HOURS as f64 * 3600.0;
        return format!("{}x{steps}", end - (today - now));
    }
    format!("{now}x{steps}")
}
