//! The promise of retention, over generated days with restarts, changed rules and a replica that comes and goes: nothing is deleted that was
//! requested within its `unused` time, that a remaining version needs, or that was not announced. The rest goes.
//! Neither the scopes of a token nor a scan of all images deletes more, and a version of plain files stays whole.

use std::collections::BTreeMap;

use cratekeeper_tests::{Client, ImageContent, NpmPackage, Scratch, Setup, figure, seed};
use fastrand::Rng;
use reqwest::Method;
use serde_json::json;
use time::{Date, Duration};

use super::calendar::{Calendar, WAITING_DAYS};

/// Enough for each incident. A round lasts about a week.
pub(crate) const FEW_ROUNDS: usize = 7;
const PACKAGES: [&str; 6] =
    ["npm:base", "npm:lib", "npm:app", "image:api", "image:api", "file:cli"];
const FILES: [&str; 3] = ["notes.txt", "sdk/1.0-rc1/cli", "sdk/2.0-rc1/cli"];
const RELEASES_PER_ROUND: usize = 18;
const UNUSED_DAYS_MAX: i64 = 20;
const REPLICA: usize = 1;

/// A package, and a version or tag.
type Name = (&'static str, String);

struct Release {
    path: String,
    used_on: Date,
    needs: Option<Name>,
    announced_on: Option<Date>,
}

struct Rule {
    format: &'static str,
    keep: u8,
    unused_days: i64,
    changed_on: Date,
}

#[derive(Clone, Copy)]
enum Incident {
    Restart,
    Crash,
    ScaleReplica,
    ChangeRule,
    Scan,
}

/// A registry, and what its users know about it.
struct Company {
    calendar: Calendar,
    random: Rng,
    rules: [Rule; 3],
    remaining: BTreeMap<Name, Release>,
    published: usize,
    /// Has the scope `sbom` among others.
    job: Client,
    /// The image that was last pulled on a day without a scan.
    running: Option<Name>,
}

impl Company {
    async fn start(setup: Setup, scratch: Scratch) -> Company {
        let mut calendar = Calendar::start_in(setup, scratch).await;
        let cluster = &mut calendar.cluster;
        cluster.add_reader();
        cluster.add_clock(REPLICA, 0);
        calendar.jump(0);
        calendar.cluster.nodes[REPLICA].start_and_wait().await;

        let rule = |format| Rule { format, keep: 1, unused_days: 7, changed_on: calendar.today() };
        let (rules, random) =
            (["npm", "image", "file"].map(rule), Rng::with_seed(seed("retention")));
        let admin = calendar.cluster.admin();
        admin.create_account("ci", "publisher").await;
        let token = json!({"name": "job", "scopes": ["read", "publish-update", "sbom"]});
        let job = admin.with_token(&admin.create_token("ci", &token).await.1);
        Company {
            calendar,
            random,
            rules,
            remaining: BTreeMap::new(),
            published: 0,
            job,
            running: None,
        }
    }

    async fn apply_rules(&self) {
        let texts = self.rules.iter().map(|Rule { format, keep, unused_days, .. }| {
            let tags = if *format == "image" { "tags = 'git-*'" } else { "" };
            format!("[[rule]]\nname = '{format}'\npackages = ['{format}:*']\nkeep = {keep}\nunused = '{unused_days}d'\n{tags}\n")
        });
        self.calendar.apply(&String::from_iter(texts)).await;
    }

    /// Half of the versions need an earlier one, which may be marked.
    async fn publish(&mut self) {
        self.published += 1;
        let (id, admin) =
            (PACKAGES[self.random.usize(..PACKAGES.len())], self.calendar.cluster.admin());
        let (version, path, needs) = if let Some(name) = id.strip_prefix("npm:") {
            let others = self.remaining.keys().filter(|it| it.0 != id && it.0.starts_with("npm:"));
            let needs =
                self.random.choice(Vec::from_iter(others.cloned())).filter(|_| self.random.bool());
            let named =
                needs.iter().map(|(other, exact)| (other.trim_start_matches("npm:"), exact));

            let version = format!("1.0.0-rc.{}", self.published);
            let package = NpmPackage::new(name, &version)
                .field("dependencies", json!(BTreeMap::from_iter(named)));
            admin.publish(&package).await.expect_ok("a publish");
            (version, format!("/npm{}", package.tarball_path()), needs)
        } else if id == "file:cli" {
            // The folders are versions of a nested package, which the rule matches, too.
            let version = format!("1.0.0-rc.{}", self.published);
            for file in FILES {
                let path = format!("/files/cli/{version}/{file}");
                admin.send(Method::PUT, &path, Some("content".into())).await.expect_status(201);
            }
            (version.clone(), format!("/files/cli/{version}/{}", FILES[1]), None)
        } else {
            let tag = format!("git-{}", self.published);
            let content = ImageContent::with(vec![json!({"tag": tag}).to_string().into()]);
            admin.image("api").push(&tag, &content).await;
            (tag, format!("/v2/api/manifests/{}", content.digest()), None)
        };
        self.remaining.insert(
            (id, version),
            Release { path, used_on: self.calendar.today(), needs, announced_on: None },
        );
    }

    async fn request_some(&mut self) {
        let cluster = &self.calendar.cluster;
        cluster.wait_converged().await;
        for (name, release) in &mut self.remaining {
            if self.random.f64() < 0.15 {
                let has_replica = cluster.nodes[REPLICA].running();
                let node = if self.random.bool() && has_replica { REPLICA } else { 0 };
                let job = cluster.nodes[node].client(self.job.token());
                job.get(&release.path).await.expect_ok(&release.path);
                release.used_on = self.calendar.today();
                self.running =
                    (name.0 == "image:api").then(|| name.clone()).or(self.running.take());
            }
        }
    }

    /// Pulls all images on the next day, as a copy to another site does.
    async fn scan(&mut self) {
        self.calendar.run_after(1).await;
        self.check_deletions().await;
        for (_, release) in self.remaining.iter_mut().filter(|(name, _)| name.0 == "image:api") {
            self.job.get(&release.path).await.expect_ok(&release.path);
            release.used_on = self.calendar.today();
        }
    }

    async fn live_through(&mut self, incident: Incident) {
        let nodes = &mut self.calendar.cluster.nodes;
        match incident {
            Incident::Restart => {
                nodes[0].stop().await;
                nodes[0].start_and_wait().await;
            }
            Incident::Crash => {
                // A crash may forget the downloads of its last minute.
                self.calendar.advance_and_share(Duration::minutes(2)).await;
                self.calendar.cluster.nodes[0].kill();
                self.calendar.cluster.nodes[0].start_and_wait().await;
            }
            Incident::ScaleReplica if nodes[REPLICA].running() => {
                nodes[REPLICA].stop().await;
            }
            Incident::ScaleReplica => nodes[REPLICA].start_and_wait().await,
            Incident::Scan => self.scan().await,
            Incident::ChangeRule => {
                let rule = &mut self.rules[self.random.usize(..3)];
                (rule.keep, rule.unused_days) =
                    (rule.keep % 3 + 1, self.random.i64(7..=UNUSED_DAYS_MAX));
                rule.changed_on = self.calendar.today();
                self.apply_rules().await;
            }
        }
    }

    async fn check_deletions(&mut self) {
        let days_since = |day: Date| (self.calendar.today() - day).whole_days();
        for id in PACKAGES {
            if !self.remaining.keys().any(|name| name.0 == id) {
                continue;
            }
            let rule = self.rules.iter().find(|it| id.starts_with(it.format)).expect("a rule");
            let listed = self.calendar.versions(id).await;
            let is_deleted =
                |name: &Name, _: &mut Release| name.0 == id && !listed.contains(&name.1);
            for (name, release) in self.remaining.extract_if(.., is_deleted) {
                let (idle, notice) = (days_since(release.used_on), days_since(rule.changed_on));
                assert!(
                    rule.unused_days + WAITING_DAYS < idle,
                    "a requested version is deleted: {name:?}, after {idle} days"
                );
                assert!(15 < notice, "a rule deletes {name:?} only {notice} days after its change");
                let warning = release.announced_on.map_or(0, days_since);
                assert!(WAITING_DAYS <= warning, "{name:?} was announced for only {warning} days");
            }

            let marked = self.calendar.marked(id).await;
            for (name, release) in self.remaining.iter_mut().filter(|(name, _)| name.0 == id) {
                let is_marked = marked.iter().any(|it| *it == name.1 || release.path.ends_with(it));
                let since = release.announced_on.unwrap_or(self.calendar.today());
                release.announced_on = is_marked.then_some(since);
            }
        }

        for (name, release) in &self.remaining {
            let missing = release.needs.as_ref().filter(|it| !self.remaining.contains_key(*it));
            assert_eq!(missing, None, "a needed version is deleted, but {name:?} remains");
            if name.0 == "file:cli" {
                let folders = self.calendar.versions(&format!("file:cli/{}/sdk", name.1)).await;
                assert_eq!(folders.len(), 2, "{name:?} has lost a folder");
            }
        }
        let running = self.running.as_ref();
        assert!(running.is_none_or(|it| self.remaining.contains_key(it)), "{running:?} still runs");
    }

    /// Without requests, only the newest versions remain, and what they need.
    async fn check_that_the_rest_goes(&mut self) {
        for days in [UNUSED_DAYS_MAX + 1, WAITING_DAYS] {
            self.calendar.run_after(days).await;
            self.check_deletions().await;
        }

        let needed = Vec::from_iter(self.remaining.values().filter_map(|it| it.needs.as_ref()));
        for id in PACKAGES.into_iter().filter(|id| id.starts_with("npm:")) {
            let left = Vec::from_iter(
                self.remaining.keys().filter(|it| it.0 == id && !needed.contains(it)),
            );
            assert!(left.len() <= usize::from(self.rules[0].keep), "these never go: {left:?}");
        }
    }
}

/// `setup` has one node.
pub(crate) async fn check_promise(setup: Setup, scratch: Scratch, rounds: usize) {
    let mut company = Company::start(setup, scratch).await;
    company.apply_rules().await;

    let (first_day, mut incidents) = (company.calendar.today(), Vec::new());
    for round in 0..rounds {
        for _ in 0..RELEASES_PER_ROUND {
            company.publish().await;
        }
        company.request_some().await;

        if incidents.is_empty() {
            incidents = vec![
                Incident::Restart,
                Incident::Crash,
                Incident::ScaleReplica,
                Incident::ChangeRule,
                Incident::Scan,
            ];
            company.random.shuffle(&mut incidents);
        }
        // The first two rounds lead to the first deletions.
        let mut days = WAITING_DAYS;
        if let Some(incident) = incidents.pop_if(|_| round >= 2) {
            company.live_through(incident).await;
            days = company.random.i64(1..=13);
        }
        company.calendar.run_after(days).await;
        company.check_deletions().await;
    }

    let deleted = company.published - company.remaining.len();
    figure("generated days of retention", (company.calendar.today() - first_day).whole_days());
    figure("deletions checked", deleted);
    assert!(rounds <= deleted, "the rules have deleted only {deleted} releases");
    company.check_that_the_rest_goes().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn nothing_requested_or_needed_is_deleted() {
    check_promise(Setup::nodes(1), Scratch::new(), FEW_ROUNDS).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn long_years_delete_nothing_requested_or_needed() {
    check_promise(Setup::nodes(1), Scratch::new(), 120).await;
}
