//! A client that is refused a version prints the rule, and the command that allows the version.

use std::time::Duration;

use cratekeeper_tests::Lists::Npm;
use cratekeeper_tests::{Cluster, NpmPackage, NpmUpstream, ago, mirroring_npm, npm_tarball_path};
use serde_json::json;

use super::clients::{NPM, Office, PNPM, YARN_4, copy_app, installed, write_app};

const CONTACT: &str = "Ask #platform.";
const YOUNG: &str = r#"{ name = "a day old", hide = { younger_than = "1d" } }"#;
const BANNED: &str = r#"{ name = "no padding", deny = { package = "npm:left-pad" } }"#;

#[tokio::test(flavor = "multi_thread")]
async fn refusals_name_their_rule() {
    let upstream = NpmUpstream::start().await;
    let setup = mirroring_npm(3, &upstream).balanced();
    let mut cluster = setup.start().await;
    let Some(office) = Office::open(&cluster).await else {
        return;
    };
    set_policy(&cluster, &[YOUNG]).await;
    let follower = (cluster.leader().await + 1) % 3;
    cluster.nodes[follower].kill();
    young_versions_need_an_exception(&cluster, &upstream, &office).await;
    lock_files_bypass_no_rule(&cluster, &upstream, &office).await;
}

async fn set_policy(cluster: &Cluster, rules: &[&str]) {
    let policy = format!("contact = \"{CONTACT}\"\nrule = [{}]\n", rules.join(", "));
    cluster.apply_policy(&policy, &[]).await;
    cluster.wait_converged().await;
}

async fn young_versions_need_an_exception(
    cluster: &Cluster,
    upstream: &NpmUpstream,
    office: &Office,
) {
    let young = NpmPackage::new("axios", "1.14.1");
    upstream.add(&NpmPackage::new("axios", "1.14.0"));
    upstream.add_published(&young, &ago(Duration::from_secs(60)));
    let allow = "cratekeeper policy allow npm/axios@1.14.1 --rule 'a day old'";
    let user = office.user("bot", &cluster.admin_token);

    // A bot has written this with the public registry, so the mirror has never seen the package.
    let dependencies = json!({"axios": "1.14.1"});
    let lock = json!({"name": "app", "lockfileVersion": 3, "packages": {
        "": {"dependencies": dependencies},
        "node_modules/axios": {
            "version": "1.14.1",
            "resolved": format!("https://npm.example.net{}", young.tarball_path()),
            "integrity": upstream.document("axios")["versions"]["1.14.1"]["dist"]["integrity"],
        },
    }});
    write_app(&user, &dependencies);
    user.write("app/package-lock.json", lock.to_string());
    let locked = "cd app && npm ci --replace-registry-host npm.example.net";
    let printed = user.refused(locked, &["403", allow, CONTACT]).await.stderr;
    assert_eq!(printed.matches(CONTACT).count(), 1, "{printed}");
    let unlocked = "cd app && npm install --no-package-lock";
    user.refused(unlocked, &["rule \"a day old\"", CONTACT]).await;
    for node in cluster.admins() {
        let listed = Npm.list(&node, "axios").await;
        assert_eq!(Npm.versions(&listed), ["1.14.0"]);
        assert_eq!(listed["dist-tags"]["latest"], "1.14.0");
        node.get(&npm_tarball_path(&young)).await.expect_status(403);
    }
    assert_eq!(upstream.tarball_requests(), 0, "a refused file is fetched");

    let exception = ["--rule", "a day old", "--reason", "SEC-12", "--for", "7d"];
    let command = ["policy", "allow", "npm/axios@1.14.1"];
    cluster.cli(&[&command[..], &exception].concat()).ok().await;
    cluster.wait_converged().await;
    user.ok(locked).await;
    assert_eq!(installed(&user, "axios"), "1.14.1");
    for node in cluster.admins() {
        assert_eq!(Npm.versions(&Npm.list(&node, "axios").await), ["1.14.0", "1.14.1"]);
    }
}

/// The version is in use and stored when a rule begins to deny it.
async fn lock_files_bypass_no_rule(cluster: &Cluster, upstream: &NpmUpstream, office: &Office) {
    upstream.add(&NpmPackage::new("left-pad", "1.0.0"));
    let allow = "cratekeeper policy allow npm/left-pad@1.0.0 --rule 'no padding'";
    let explained: &[&str] = &["403", "rule \"no padding\"", allow, CONTACT];
    let mut jobs = Vec::new();
    // pnpm 12 prints only the status.
    for (program, output) in [(NPM, explained), (PNPM, &["403"]), (YARN_4, explained)] {
        let user = office.user(program.name, &cluster.admin_token);
        write_app(&user, &json!({"left-pad": "^1"}));
        user.ok(&format!("cd app && {}", program.resolve)).await;
        let job = office.user(&format!("{}-job", program.name), &cluster.admin_token);
        copy_app(&user, &job).await;
        jobs.push((job, format!("cd app && {}", program.install_locked), output));
    }
    set_policy(cluster, &[YOUNG, BANNED]).await;
    for (job, install, output) in jobs {
        job.refused(&install, output).await;
    }
}
