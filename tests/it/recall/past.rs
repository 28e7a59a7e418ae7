//! A dry run shows what new rules would have done in the past.

mod output;

use std::collections::{BTreeMap, BTreeSet};

use cratekeeper_tests::lab::{DAY, HOUR};
use cratekeeper_tests::{
    NpmPackage, OsvReport, Package, PypiUpstream, Upstream, Wheel, mirrored_crate_path,
    npm_tarball_path, seed, wait_for, wait_until,
};
use serde_json::{Value, json};

use super::calendar::Calendar;
use super::{Company, Services};
pub(crate) use output::later_advisories_stop_nothing;

const PROJECTS: [&str; 3] = ["gitlab:shop/api", "gitlab:shop/web", "github:shop/jobs"];
const VERSIONS: usize = 36;
const WAITING_DAYS: i64 = 3;
/// The day on which OSV reports all attacks, and the day on which the last delay ends.
const REPORT_DAY: i64 = 2;
const LAST_DAY: i64 = 4;

/// A package with one version. Versions appear at midnight, and jobs run at noon.
struct Planned {
    upstream: &'static str,
    name: String,
    published: i64,
    /// The day of the first download of each project. The earliest comes first.
    uses: Vec<(i64, &'static str)>,
    is_attack: bool,
}

/// A registry, and the upstreams that only it uses.
struct World {
    company: Company,
    calendar: Calendar,
    crates: Upstream,
    pypi: PypiUpstream,
}

/// What jobs have experienced with the new rules.
#[derive(Default)]
struct Experience {
    /// The day on which each version was first available.
    available: BTreeMap<String, i64>,
    /// The packages that each project has asked for, and whether it had to wait.
    asked: BTreeMap<&'static str, Vec<(String, bool)>>,
}

fn plan(random: &mut fastrand::Rng) -> Vec<Planned> {
    let version = |number: usize| {
        let upstream = ["npm", "crates-io", "npm", "pypi"][number % 4];
        let is_banned = number % 12 == 2;
        let first = random.i64(0..REPORT_DAY);
        let published = first - if is_banned { 5 } else { random.i64(0..5) };
        let mut projects = PROJECTS;
        random.shuffle(&mut projects);
        let mut uses = vec![(first, projects[0])];
        let others = projects[1..].iter().take(random.usize(..3));
        uses.extend(others.map(|project| (random.i64(first..LAST_DAY), *project)));
        // Jobs only run at noon, so they would miss a version that is free from midnight until the report.
        let is_attack = number.is_multiple_of(4) && published + WAITING_DAYS != REPORT_DAY;
        uses.retain(|(day, _)| !is_attack || *day < REPORT_DAY);
        Planned {
            upstream,
            name: format!("{}-{number}", if is_banned { "banned" } else { "part" }),
            published,
            uses,
            is_attack,
        }
    };
    (0..VERSIONS).map(version).collect()
}

fn rules(are_new: bool) -> Value {
    let mut rules = vec![json!({"name": "malware", "deny": {"advisory": "malicious"}})];
    if are_new {
        rules.push(json!({"name": "a wait", "deny": {"younger_than": format!("{WAITING_DAYS}d")}}));
        rules.push(json!({"name": "banned", "deny": {"package": "npm:banned-*"}}));
    }
    rules.into()
}

impl Planned {
    fn path(&self) -> String {
        let name = &self.name;
        match self.upstream {
            "npm" => npm_tarball_path(&NpmPackage::new(name, "1.0.0")),
            "pypi" => format!("/pypi/files/{name}/{}", Wheel::new(name, "1.0.0").file_name()),
            _ => mirrored_crate_path(name, "1.0.0"),
        }
    }
}

impl World {
    async fn start(nodes: usize, has_new_rules: bool) -> World {
        let services = Services::start().await;
        let (crates, pypi) = (Upstream::start().await, PypiUpstream::start().await);
        let setup = services
            .setup(nodes)
            .set("upstream.crates-io", crates.settings())
            .set("upstream.pypi", pypi.settings());
        let (company, calendar) = Calendar::start(setup, services).await;
        company.cluster.admin().set_rules(rules(has_new_rules)).await;
        World { company, calendar, crates, pypi }
    }

    /// Returns when events have the time of that day, and the history has what OSV reports on it.
    async fn begin(&self, day: i64, plan: &[Planned]) {
        let attacks = plan.iter().filter(|it| it.is_attack && day == REPORT_DAY);
        for attack in attacks.clone() {
            let id = format!("MAL-2026-{}", attack.name);
            self.company.services.osv.add(OsvReport::malware(&id, &attack.name, &["1.0.0"]));
        }
        self.calendar.go_to(&self.company, day).await;
        let (admin, mut attempts) = (self.company.cluster.admin(), 0..);
        wait_until("events have the new time", async || {
            let login = format!("day-{day}-{}", attempts.next().unwrap_or_default());
            admin.create_account(&login, "reader").await.expect_ok(&login);
            let time = admin.history().await.pop().map(|event| event["time"].to_string());
            time.is_some_and(|time| time.contains(&self.calendar.date(day)))
        })
        .await;
        for attack in attacks {
            wait_until("the malware is refused", async || {
                admin.get(&attack.path()).await.text().contains("MAL-2026-")
            })
            .await;
        }
    }

    fn publish(&self, planned: &Planned) {
        let (name, date) = (&planned.name, self.calendar.date(planned.published));
        let time = format!("{date}T00:00:00Z");
        match planned.upstream {
            "npm" => {
                self.company.services.npm.add_published(&NpmPackage::new(name, "1.0.0"), &time)
            }
            "pypi" => self.pypi.add_published(&Wheel::new(name, "1.0.0"), &time),
            _ => self.crates.add_published(&Package::new(name, "1.0.0"), &time),
        };
    }

    /// Returns whether a job gets the version.
    async fn download(&self, planned: &Planned, project: &str, node: usize) -> bool {
        let job = self.company.job(project);
        let client = self.company.cluster.nodes[node].client(job.token());
        let answer = client.get(&planned.path()).await;
        assert!([200, 403].contains(&answer.status), "{}", answer.text());
        answer.status == 200
    }

    /// Waits until the history has this many first uses, and these reports.
    async fn wait_for_history(&self, uses: usize, reports: usize) {
        let admin = self.company.cluster.admin();
        wait_until("the uses are recorded", async || {
            let mut events = admin.history().await;
            events.retain(|it| it["type"] == "version_used" || it["type"] == "public_file_used");
            events.len() >= uses
        })
        .await;
        admin.recorded("public_version_reported", reports).await;
    }
}

impl Experience {
    /// Jobs ask for what they need today, and try again what they have not got.
    async fn add_day(&mut self, day: i64, plan: &[Planned], strict: &World) {
        for planned in plan.iter().filter(|it| it.uses[0].0 <= day) {
            let is_there = strict.download(planned, planned.uses[0].1, 0).await;
            if is_there {
                self.available.entry(planned.name.clone()).or_insert(day);
            }
            let today = planned.uses.iter().filter(|it| it.0 == day && !planned.is_attack);
            for (_, project) in today {
                let asked = self.asked.entry(project).or_default();
                asked.push((planned.name.clone(), !is_there));
            }
        }
    }

    /// Returns the projects that have waited for packages with this prefix, in the form of the API.
    fn projects(&self, prefix: &str) -> BTreeSet<String> {
        let costs = self.asked.iter().filter_map(|(project, asked)| {
            let waited = asked.iter().filter(|it| it.1 && it.0.starts_with(prefix)).count();
            let cost = json!({"name": project, "updates": asked.len(), "affected": waited});
            (waited > 0).then(|| cost.to_string())
        });
        costs.collect()
    }

    fn assert_equals(&self, past: &Value, plan: &[Planned]) {
        let (attacks, updates): (Vec<_>, Vec<_>) = plan.iter().partition(|it| it.is_attack);
        assert_eq!(
            [&past["attacks"], &past["updates"]],
            [attacks.len(), updates.len()],
            "{past:#}"
        );
        let (wait, banned) = (&past["rules"][0], &past["rules"][1]);
        for attack in attacks {
            let expected = match self.available.get(&attack.name) {
                None => "stopped",
                Some(day) if *day == attack.uses[0].0 => "missed",
                Some(_) => "delayed",
            };
            let mut listed = wait["attacks"].as_array().into_iter().flatten();
            let found =
                listed.find(|it| it["name"] == attack.name).expect("all attacks are listed");
            assert_eq!(found["outcome"], expected, "{found:#}");
            assert!(found["first_used_by"].to_string().contains(attack.uses[0].1), "{found:#}");
        }
        let waits =
            updates.iter().filter_map(|it| Some(self.available.get(&it.name)? - it.uses[0].0));
        let mut days: Vec<i64> = waits.clone().filter(|days| *days > 0).collect();
        days.sort_unstable();
        assert_eq!([&wait["delayed"], &wait["refused"]], [days.len(), 0], "{wait:#}");
        // Jobs notice at noon that a delay has ended at midnight.
        let median = (days[(days.len() - 1) / 2] + days[days.len() / 2] - 1) * DAY / 2;
        let replayed = wait["median_delay_seconds"].as_i64().expect("a median");
        assert!((replayed - median).abs() < HOUR, "{median}: {wait:#}");
        let never = updates.len() - waits.count();
        let counts = [&banned["refused"], &banned["delayed"], &banned["stopped"]];
        assert_eq!(counts, [never, 0, 0], "{banned:#}");
    }
}

fn projects(rule: &Value) -> BTreeSet<String> {
    let listed = rule["projects"].as_array().into_iter().flatten();
    listed.map(ToString::to_string).collect()
}

#[tokio::test(flavor = "multi_thread")]
async fn a_replay_equals_what_the_rule_would_have_done() {
    let mut random = fastrand::Rng::with_seed(seed("replay"));
    let plan = plan(&mut random);
    let (real, strict) = tokio::join!(World::start(3, false), World::start(1, true));
    let mut experience = Experience::default();
    for day in 0..=LAST_DAY {
        tokio::join!(real.begin(day, &plan), strict.begin(day, &plan));
        for planned in &plan {
            if planned.uses[0].0 == day {
                real.publish(planned);
                strict.publish(planned);
            }
            for (_, project) in planned.uses.iter().filter(|it| it.0 == day) {
                assert!(real.download(planned, project, random.usize(..3)).await);
            }
        }
        let uses = plan.iter().filter(|it| it.uses[0].0 <= day).count();
        let reports = plan.iter().filter(|it| it.is_attack && REPORT_DAY <= day).count();
        tokio::join!(real.wait_for_history(uses, reports), experience.add_day(day, &plan, &strict));
    }

    let path = format!("/api/v1/policy/replay?since={}", real.calendar.date(0));
    let expected = ["part-", "banned-"].map(|prefix| experience.projects(prefix));
    for node in real.company.cluster.admins() {
        let past = wait_for(&format!("the projects are {expected:?}"), async || {
            let answer = node.post(&path, &json!({"rule": rules(true)})).await;
            let past = answer.expect_ok(&path).json()["past"].take();
            ([0, 1].map(|rule| projects(&past["rules"][rule])) == expected).then_some(past)
        })
        .await;
        experience.assert_equals(&past, &plan);
    }
}
