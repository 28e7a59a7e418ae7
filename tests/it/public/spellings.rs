//! A rule means what it seems to say, and commands find it under every spelling of its name.

use std::fs;

use cratekeeper_tests::{NpmUpstream, Upstream, mirroring_npm};
use reqwest::Method;
use serde_json::json;

#[tokio::test(flavor = "multi_thread")]
async fn no_rule_is_wider_than_it_reads() {
    let upstream = NpmUpstream::start().await;
    let cluster = mirroring_npm(1, &upstream).start().await;
    let (admin, file) = (cluster.admin(), cluster.scratch.path().join("wide.toml"));
    for (conditions, advice) in [
        ("package = 'npm:a', version = '4.4.1'", "`=4.4.1`"),
        ("package = 'npm:a', version = '<9, 4.4'", "`^4.4`"),
        ("package = 'npm:a', version = '1.0.0-rc.1'", "`=1.0.0-rc.1`"),
        ("package = 'gem:a', version = '4.4.1'", "`=1.2.3`"),
        ("package = 'npm:*', install_scripts = false", "only be `true`"),
        ("package = 'pypi:*', provenance_dropped = false", "only be `true`"),
        ("crate = '*', removed_upstream = false", "only be `true`"),
    ] {
        let text = format!("rule = [{{ name = 'wide', allow = {{ {conditions} }} }}]");
        fs::write(&file, &text).unwrap();
        let command = ["policy", "apply", &file.display().to_string()];
        let refused = cluster.cli(&command).fails().await;
        assert!(refused.contains(advice), "{refused}");

        let body = json!(toml::from_str::<toml::Table>(&text).unwrap()).to_string();
        let answer = admin.send(Method::PUT, "/api/v1/policy", Some(body.into()));
        assert_eq!(answer.await.status, 400, "{conditions}");
    }

    // Earlier releases have stored `4.4.1` for npm as they do for a crate.
    let policy = "rule = [
        { name = 'a', allow = { crate = 'a', version = '4.4.1' } },
        { name = 'b', deny = { package = 'npm:a', version = '^4.4.1', install_scripts = true } },
        { name = 'c', hide = { package = 'npm:a', version = '4.4.x' } },
        { name = 'd', deny = { package = 'npm:a', version = '5.0.1', install_scripts = false } },
        { name = 'e', hide = { version = '0.1.2', removed_upstream = false } },
        { name = 'f', allow = { package = 'npm:a', version = '=1.0.0', removed_upstream = false } },
        { name = 'g', allow = { package = 'npm:a', version = '0.4' } },
        { name = 'h', allow = { crate = 'a', install_scripts = false } },
    ]";
    cluster.apply_policy(policy, &[]).await;
    let shown = cluster.cli("policy show").ok().await;
    assert_eq!(shown.matches("^4.4.1").count(), 2, "{shown}");
    cluster.apply_policy(&shown, &[]).await;
    assert_eq!(cluster.cli("policy show").ok().await, shown);
}

#[tokio::test(flavor = "multi_thread")]
async fn denials_and_exceptions_end_under_any_spelling() {
    let (npm, crates) = (NpmUpstream::start().await, Upstream::start().await);
    let setup = mirroring_npm(1, &npm).set("upstream.crates-io", crates.settings());
    let cluster = setup.start().await;
    let initial = cluster.cli("policy show").ok().await;
    let policy = async |words: &[&str]| cluster.cli(&[&["policy"], words].concat()).ok().await;

    for (added, ended, other) in [
        ("crates-io/a_b@1.0.0", "crates-io/A-b@1.0.0", "crates-io/A-b@1.0.1"),
        ("npm/a-b@1.0.0", "npm/A-b@1.0.0", "npm/a_b@1.0.0"),
    ] {
        policy(&["deny", added, "--reason", "A-1"]).await;
        cluster.cli(&["policy", "deny", other, "--undo"]).fails().await;
        policy(&["deny", ended, "--undo"]).await;

        policy(&["allow", added, "--reason", "A-1"]).await;
        policy(&["disallow", ended]).await;
    }
    assert_eq!(policy(&["show"]).await, initial);
}
