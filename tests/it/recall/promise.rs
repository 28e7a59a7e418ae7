//! The promise of a recall, in generated companies: each release whose build had the bad version is named, or listed as unknown. Where the records
//! leave no doubt, the answer must be exact, so listing everything as unknown fails, too.

pub(crate) mod packages;
mod plan;
mod truth;

use std::collections::BTreeMap;

use cratekeeper_tests::{
    Client, NO_TOKEN, PUBLISHER_SCOPES, TokenServer, amount, figure, say, seed,
};
use serde_json::json;

use super::calendar::Calendar;
use super::unnamed::{accepting_old_tokens, download_with_old_token};
use super::{Company, PACKAGES, Services, recall_with_all_nodes};
use crate::old_addresses::tokens::accepting_valid;
use packages::{Dependency, FORMATS, Upstreams, publish, publish_libraries, release_name};
use plan::{BAD_MINORS, Credential, PEOPLE, Plan, Settings, Step};
use truth::{Checks, Trace, Truth};

#[tokio::test(flavor = "multi_thread")]
async fn every_release_with_a_bad_version_is_named_or_unknown() {
    let mut checks = Checks::default();
    for seed in (seed("the promise of a recall")..).take(amount(3, 60)) {
        let plan = Plan::new(seed);
        let mut diary = Diary(vec![format!(
            "CRATEKEEPER_SEED={seed}: {} nodes, {:?}",
            plan.nodes, plan.first_settings
        )]);
        let mut run = Run::start(&plan).await;

        for (number, step) in plan.steps.iter().enumerate() {
            diary.0.push(format!("{number}: {step:?}"));
            run.take(number, step, &mut checks).await;
        }
    }

    let counts = [checks.named, checks.named_or_unknown, checks.not_listed];
    assert!(!counts.contains(&0), "{checks:?}");
    figure("releases checked in recalls", format!("{checks:?}"));
}

/// The seed and the steps so far. Prints them if the test fails.
struct Diary(Vec<String>);

impl Drop for Diary {
    fn drop(&mut self) {
        if std::thread::panicking() {
            say(&self.0.join("\n"));
        }
    }
}

/// A company that follows a plan.
struct Run {
    company: Company,
    calendar: Calendar,
    day: i64,
    /// Of each node.
    settings: Vec<Settings>,
    /// Of people, by login.
    tokens: BTreeMap<&'static str, String>,
    truth: Truth,
    _servers: (Upstreams, TokenServer),
}

impl Run {
    async fn start(plan: &Plan) -> Run {
        let (services, upstreams) = (Services::start().await, Upstreams::start().await);
        let old = TokenServer::start(accepting_valid).await;
        for minor in [0].into_iter().chain(BAD_MINORS) {
            upstreams.add(&services.npm, minor);
        }

        let mirroring = upstreams.mirrored_by(services.setup(plan.nodes));
        let mut setup = accepting_old_tokens(mirroring, &old).set("node.drain_linger_seconds", 0);
        for (key, value) in configuration(plan.first_settings) {
            setup = setup.set(key, value);
        }
        let (company, calendar) = Calendar::start(setup, services).await;

        let admin = company.cluster.admin();
        admin.set_rules(json!([])).await;
        for minor in BAD_MINORS {
            publish_libraries(&admin, minor).await;
        }
        let mut tokens = BTreeMap::new();
        for login in PEOPLE {
            admin.create_account(login, "publisher").await;
            let token = json!({"name": "laptop", "scopes": PUBLISHER_SCOPES, "crates": PACKAGES});
            tokens.insert(login, admin.create_token(login, &token).await.1);
        }
        company.cluster.wait_converged().await;

        Run {
            company,
            calendar,
            day: 0,
            settings: vec![plan.first_settings; plan.nodes],
            tokens,
            truth: Truth::default(),
            _servers: (upstreams, old),
        }
    }

    async fn take(&mut self, number: usize, step: &Step, checks: &mut Checks) {
        match *step {
            Step::Build { by, node, ref downloads, publishes } => {
                let client = self.client(by, node);
                for &(dependency, credential) in downloads {
                    download(&client, dependency, credential).await;
                    let trace = self.trace(by, node, credential);
                    self.truth.download(by, dependency, trace);
                }
                if let Some(format) = publishes {
                    let name = by.rsplit('/').next().unwrap_or(by);
                    publish(&client, format, name, number).await;
                    self.truth.release(by, release_name(format, name, number));
                }
            }
            Step::Restart { node, is_crash, settings } => {
                self.restart(node, is_crash, settings).await
            }
            Step::NextDay => self.next_day().await,
            Step::Recall { node } => self.recall_everything(node, checks).await,
        }
    }

    fn client(&self, by: &str, node: usize) -> Client {
        let of_job = || self.company.job(by).token().to_owned();
        let token = self.tokens.get(by).cloned().unwrap_or_else(of_job);
        self.company.cluster.nodes[node].client(&token)
    }

    fn trace(&self, by: &str, node: usize, credential: Credential) -> Trace {
        let is_hidden = PEOPLE.contains(&by) && !self.settings[node].records_people;
        match credential {
            Credential::Own if is_hidden => Trace::Person,
            Credential::Own => Trace::Named,
            Credential::Old | Credential::Missing => Trace::Anonymous,
        }
    }

    async fn restart(&mut self, place: usize, is_crash: bool, settings: Settings) {
        let cluster = &mut self.company.cluster;
        let node = &mut cluster.nodes[place];
        if is_crash {
            node.kill();
        } else {
            node.stop().await;
        }

        for (key, value) in configuration(settings) {
            node.set(key, value);
        }
        node.start_and_wait().await;
        cluster.wait_voters(self.settings.len()).await;

        self.settings[place] = settings;
        self.truth.has_crashed |= is_crash;
    }

    async fn next_day(&mut self) {
        self.day += 1;
        self.calendar.go_to(&self.company, self.day).await;
        self.truth.next_day();

        // Otherwise, the next jump could leave this day without a record.
        self.calendar.wait_for_writes(&self.company, self.day).await;
    }

    async fn recall_everything(&self, node: usize, checks: &mut Checks) {
        let admin = self.company.cluster.admin_at(node);
        for format in FORMATS {
            for is_own in [true, false] {
                for minor in BAD_MINORS {
                    let bad = Dependency { format, is_own, minor };
                    let answer = recall_with_all_nodes(&admin, &bad.name()).await;
                    self.truth.check(bad, &answer, checks);
                }
            }
        }
    }
}

async fn download(client: &Client, dependency: Dependency, credential: Credential) {
    let path = dependency.path();
    let answer = match credential {
        Credential::Own => client.get(&path).await,
        Credential::Missing => client.with_token(NO_TOKEN).get(&path).await,
        Credential::Old => download_with_old_token(client, &path).await,
    };
    answer.expect_ok(&path);
}

fn configuration(settings: Settings) -> [(&'static str, toml::Value); 2] {
    let access = if settings.is_open { "public" } else { "authenticated" };
    [
        ("registry.read_access", access.into()),
        ("registry.record_people", settings.records_people.into()),
    ]
}
