//! A registry for which days pass in a moment. Its nodes keep running while their clocks jump.

use std::fs;
use std::path::PathBuf;

use cratekeeper_tests::{Client, Cluster, FORMATS, LAST_SWEEP, Scratch, Setup, wait_until};
use time::{Date, Duration, OffsetDateTime};

/// The 90 records of downloads are used again, so the leader must fold them in between.
const DAYS_PER_JUMP_MAX: i64 = 80;
/// From a mark to its deletion.
pub(crate) const WAITING_DAYS: i64 = 8;

pub(crate) struct Calendar {
    pub(crate) cluster: Cluster,
    /// How far the clocks are ahead.
    pub(crate) ahead: Duration,
}

impl Calendar {
    /// Serves all formats. The clocks begin early in a day, so no test reaches midnight.
    pub(crate) async fn start(setup: Setup) -> Calendar {
        Calendar::start_in(setup, Scratch::new()).await
    }

    pub(crate) async fn start_in(setup: Setup, scratch: Scratch) -> Calendar {
        let now = OffsetDateTime::now_utc();
        let begin = now.date().midnight().assume_utc() + Duration::DAY + Duration::HOUR;
        let ahead = Duration::seconds((begin - now).whole_seconds());

        let formats = [&FORMATS[..], &["image"]].concat();
        let setup = setup.set("packages.formats", formats).with_clocks_ahead(ahead.whole_seconds());
        Calendar { cluster: setup.start_in(scratch).await, ahead }
    }

    pub(crate) fn now(&self) -> OffsetDateTime {
        OffsetDateTime::now_utc() + self.ahead
    }

    pub(crate) fn today(&self) -> Date {
        self.now().date()
    }

    /// Creates an account that can publish in all formats.
    pub(crate) async fn publisher(&self, login: &str) -> Client {
        self.cluster.admin().publisher_of_everything(login).await
    }

    /// Applies a file with retention rules, and returns what the command prints.
    pub(crate) async fn apply(&self, rules: &str) -> String {
        let file = self.cluster.scratch.path().join("rules.toml");
        fs::write(&file, rules).expect("it is writable");
        let path = file.to_str().expect("a text");
        self.cluster.cli("retention apply").arg(path).ok().await
    }

    /// Changes only the clocks, so the downloads of the days between are not known.
    pub(crate) fn jump(&mut self, days: i64) {
        self.advance(Duration::days(days));
    }

    /// Lets days without downloads pass. Earlier downloads count for the day on which they happened.
    pub(crate) async fn pass_days(&mut self, days: i64) {
        // A jump of the time makes the nodes share what they have counted.
        self.advance_and_share(Duration::minutes(2)).await;
        let mut left = days;
        while left > 0 {
            let step = left.min(DAYS_PER_JUMP_MAX);
            for day in 1..step {
                self.write_record(self.now() + Duration::days(day));
            }
            self.advance_and_share(Duration::days(step)).await;
            self.wait_for_uses().await;
            left -= step;
        }
    }

    /// Lets days pass, and waits for the run of the last one.
    pub(crate) async fn run_after(&mut self, days: i64) {
        self.pass_days(days).await;
        self.wait_for_run().await;
    }

    /// Lets days pass, and then more until what the run of the last one has marked is deleted.
    pub(crate) async fn delete_after(&mut self, days: i64) {
        self.run_after(days).await;
        self.run_after(WAITING_DAYS).await;
    }

    /// Lets days pass, and waits for the sweep of the last one.
    pub(crate) async fn sweep_after(&mut self, days: i64) {
        self.pass_days(days).await;
        let midnight = self.today().midnight().assume_utc().unix_timestamp();
        wait_until("a sweep", async || {
            let leader = &self.cluster.nodes[self.cluster.leader().await];
            leader.metric(LAST_SWEEP).await >= Some(midnight as f64)
        })
        .await;
    }

    /// Waits until all running nodes have the results of today's run.
    pub(crate) async fn wait_for_run(&self) {
        wait_until("the run of today", async || self.runs_today() > 0).await;
        if self.cluster.nodes.len() > 1 {
            self.cluster.wait_converged().await;
        }
    }

    pub(crate) fn runs_today(&self) -> usize {
        let line = format!("finished the retention run of {}", self.today());
        let nodes = self.cluster.nodes.iter();
        nodes.map(|node| node.said().matches(&line).count()).sum()
    }

    /// Returns the versions that are not removed, or the tags of an image, in the order of their texts.
    pub(crate) async fn versions(&self, id: &str) -> Vec<String> {
        let admin = self.any_node();
        if let Some(name) = id.strip_prefix("image:") {
            return admin.image(name).tags(None).await;
        }
        let answer = admin.get(&format!("/api/v1/package?id={id}&limit=1000")).await;
        let package = answer.expect_ok(id).json();
        let all = package["versions"].as_array().expect("versions").iter();
        let left = all.filter(|it| it["state"] != "removed");
        let texts = left.filter_map(|it| it["version"].as_str().map(str::to_owned));
        let mut versions = Vec::from_iter(texts);
        versions.sort();
        versions
    }

    /// Returns the versions or digests whose deletion the API announces, in the same order.
    pub(crate) async fn marked(&self, id: &str) -> Vec<String> {
        let answer = self.any_node().get(&format!("/api/v1/package?id={id}&deletions=true")).await;
        let package = answer.expect_ok(id).json();
        let all = package["deletions"].as_array().into_iter().flatten();
        all.filter_map(|it| it["release"].as_str().map(str::to_owned)).collect()
    }

    fn any_node(&self) -> Client {
        let place = self.cluster.nodes.iter().position(|node| node.running());
        self.cluster.admin_at(place.expect("a node runs"))
    }

    fn advance(&mut self, time: Duration) {
        self.ahead += time;
        self.cluster.jump(self.ahead.whole_seconds());
    }

    pub(super) async fn advance_and_share(&mut self, time: Duration) {
        // The time of a majority can differ from these clocks by some seconds.
        let since_ms = (self.now() + time - Duration::MINUTE).unix_timestamp() * 1000;
        self.advance(time);
        let running = self.cluster.nodes.iter().filter(|it| it.running()).count();
        wait_until("all nodes share their downloads", async || {
            let stored = fs::read(self.record_of(self.today())).unwrap_or_default();
            let bytes = zstd::decode_all(&stored[..]).unwrap_or_default();
            let text = String::from_utf8_lossy(&bytes);
            let words = text.lines().next().unwrap_or_default().split(' ');
            let times = words.filter_map(|word| word.split_once('=')?.1.parse::<i64>().ok());
            times.filter(|at_ms| since_ms <= *at_ms).count() >= running
        })
        .await;
    }

    /// Only the answers about a package show what a node knows. While one is down, none knows all downloads.
    async fn wait_for_uses(&self) {
        let listed = self.any_node().get("/api/v1/packages").await.json();
        let all_run = self.cluster.nodes.iter().all(|node| node.running());
        let Some(id) = listed["packages"][0]["id"].as_str().filter(|_| all_run) else {
            return;
        };
        let (path, today) = (format!("/api/v1/package?id={id}"), self.today().to_string());
        for place in 0..self.cluster.nodes.len() {
            wait_until("all nodes know all downloads", async || {
                let package = self.cluster.admin_at(place).get(&path).await.json();
                let downloads = &package["downloads"];
                downloads["today"] == today && downloads["complete_since"].is_string()
            })
            .await;
        }
    }

    fn record_of(&self, day: Date) -> PathBuf {
        let records = self.cluster.scratch.path().join("tarballs/downloads");
        records.join(format!("{:02}", day.to_julian_day() % 90))
    }

    /// Writes the record of a day without downloads.
    pub(super) fn write_record(&self, time: OffsetDateTime) {
        let mut text = time.date().to_string();
        for node in 1..=self.cluster.nodes.len() {
            text.push_str(&format!(" {node}={}000", time.unix_timestamp()));
        }
        let record = zstd::encode_all(text.as_bytes(), 1).expect("it is compressed");
        fs::write(self.record_of(time.date()), record).expect("it is writable");
    }
}
