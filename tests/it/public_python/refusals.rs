//! Clients avoid hidden versions unless a lock file names them, and print the rule that refuses one.

use std::time::Duration;

use cratekeeper_tests::Lists::Python;
use cratekeeper_tests::{Cluster, PypiUpstream, Wheel, ago, amount, mirroring_python};

use super::clients::{Office, PROGRAMS, Program, UV, installed};
use super::{file_path, use_file, yanked};

const CONTACT: &str = "Ask #platform.";
const YOUNG: &str = r#"{ name = "a week old", hide = { younger_than = "7d" } }"#;
const BANNED: &str = r#"{ name = "no padding", deny = { package = "pypi:left-pad" } }"#;
/// The rule that a registry has from the start allows this age.
const TWO_DAYS: Duration = Duration::from_secs(2 * 24 * 3600);

#[tokio::test(flavor = "multi_thread")]
async fn hidden_versions_in_use_look_yanked() {
    // The last one is Poetry, which starts slowly.
    let programs = &PROGRAMS[..amount(2, 3)];
    let Some(company) = Company::start(programs).await else {
        return;
    };
    company.hide_a_version_in_use(programs).await;
    company.refuse_a_pinned_version(programs).await;
    company.allow_the_pinned_version().await;
    company.deny_a_locked_version(programs).await;
}

pub(super) struct Company {
    upstream: PypiUpstream,
    cluster: Cluster,
    office: Office,
}

impl Company {
    /// Starts three nodes, and kills one after each client has locked and installed `left-pad` 1.1.
    pub(super) async fn start(programs: &[Program]) -> Option<Company> {
        let upstream = PypiUpstream::start().await;
        upstream.add(&Wheel::new("left-pad", "1.0"));
        upstream.add_published(&in_use(), &ago(TWO_DAYS));
        upstream.add_published(&unused(), &ago(Duration::from_secs(60)));
        let mut cluster = mirroring_python(3, &upstream).balanced().start().await;
        let office = Office::open(&cluster, programs).await?;
        for program in programs {
            let user = office.user(program.name, &["left-pad"]);
            user.ok(&program.resolve()).await;
            assert_eq!(installed(&user).await, ["left_pad-1.1"], "{}", program.name);
        }
        use_file(&cluster, &in_use()).await;
        let follower = (cluster.leader().await + 1) % 3;
        cluster.nodes[follower].kill();
        Some(Company { upstream, cluster, office })
    }

    async fn set_policy(&self, rules: &[&str]) {
        let policy = format!("contact = \"{CONTACT}\"\nrule = [{}]\n", rules.join(", "));
        self.cluster.apply_policy(&policy, &[]).await;
        self.cluster.wait_converged().await;
    }

    pub(super) async fn hide_a_version_in_use(&self, programs: &[Program]) {
        self.set_policy(&[YOUNG]).await;
        for node in self.cluster.admins() {
            let listed = Python.list(&node, "left-pad").await;
            assert_eq!(yanked(&listed, &Wheel::new("left-pad", "1.0")), None);
            for (wheel, status) in [(in_use(), 200), (unused(), 403)] {
                let reason = yanked(&listed, &wheel).expect("it looks yanked");
                assert!(reason.contains("a week old"), "{reason}");
                let answer = node.get(&file_path(&node, &wheel).await).await;
                assert_eq!(answer.status, status, "{}", wheel.version);
            }
        }
        for program in programs {
            let name = program.name;
            let locked = self.office.user(name, &["left-pad"]);
            locked.ok(&program.install_locked()).await;
            assert_eq!(installed(&locked).await, ["left_pad-1.1"], "{name}");
            let new = self.office.user(&format!("new-{name}"), &["left-pad"]);
            new.ok(&program.resolve()).await;
            assert_eq!(installed(&new).await, ["left_pad-1.0"], "{name}");
        }
    }

    pub(super) async fn refuse_a_pinned_version(&self, programs: &[Program]) {
        let allow = "cratekeeper policy allow pypi/left-pad@1.2 --rule 'a week old'";
        for program in programs {
            let name = format!("pinned-{}", program.name);
            let user = self.office.user(&name, &["left-pad==1.2"]);
            user.refused(&program.resolve(), &[allow, CONTACT]).await;
        }
        assert!(!self.upstream.has_seen("-1.2-"), "a refused file is fetched");
    }

    async fn allow_the_pinned_version(&self) {
        let command = ["policy", "allow", "pypi/left-pad@1.2"];
        let exception = ["--rule", "a week old", "--reason", "SEC-12", "--for", "7d"];
        let arguments = [&command[..], &exception].concat();
        self.cluster.cli(&arguments).ok().await;
        self.cluster.wait_converged().await;
        let user = self.office.user("allowed", &["left-pad"]);
        user.ok(&UV.resolve()).await;
        assert_eq!(installed(&user).await, ["left_pad-1.2"]);
    }

    /// The version is in use and stored when a rule begins to deny it.
    pub(super) async fn deny_a_locked_version(&self, programs: &[Program]) {
        self.set_policy(&[BANNED]).await;
        let allow = "cratekeeper policy allow pypi/left-pad@1.1 --rule 'no padding'";
        for program in programs {
            let user = self.office.user(program.name, &["left-pad"]);
            let install = program.install_locked();
            user.refused(&install, &[allow, CONTACT]).await;
        }
    }
}

fn in_use() -> Wheel {
    Wheel::new("left-pad", "1.1")
}

fn unused() -> Wheel {
    Wheel::new("left-pad", "1.2")
}
