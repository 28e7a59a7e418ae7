//! The real cargo sends identity tokens unchanged. One token is enough for all commands of a job.

use std::fs;

use cratekeeper_tests::{Cargo, Cluster, IdentityProvider, NO_TOKEN, Package, gitlab_job};
use serde_json::{Value, json};

use super::accepting;

const JENKINS_JOB: &str = "https://jenkins.example.com/job/release/";

#[tokio::test(flavor = "multi_thread")]
async fn ci_tokens_publish_without_exchange() {
    let gitlab = IdentityProvider::start().await;
    let kubernetes = IdentityProvider::start().await;
    let jenkins = IdentityProvider::start().await;
    let setup = accepting(3, "gitlab", &gitlab)
        .set("issuer.kubernetes", kubernetes.issuer_settings())
        .set("issuer.jenkins", jenkins.issuer_settings());
    let cluster = setup.balanced().start().await;
    for name in ["anvils-core", "hammers", "tongs"] {
        let first = cluster.admin().publish(&Package::new(name, "0.1.0")).await;
        first.expect_ok(name);
    }
    let file = ["--file", ".gitlab-ci.yml", "--protected"];
    let crates = ["--package", "anvils-*"];
    let anvils = [&["trust", "gitlab", "acme/anvils"][..], &file, &crates].concat();
    let hammers = ["trust", "kubernetes", "ci/release", "--package", "hammers"];
    let tongs = ["trust", "jenkins", JENKINS_JOB, "--package", "tongs"];
    for command in [&anvils[..], &hammers, &tongs] {
        cluster.cli(command).ok().await;
    }

    let url = &cluster.public_url;
    let token = gitlab.job_token(gitlab_job(&gitlab, "acme/anvils"), url);
    let job = Cargo::new(&cluster.scratch, "gitlab", &cluster.index(), &token);
    publish_twice(&job, "anvils-core").await;
    let pod = pod(&cluster, &kubernetes.job_token(pod_claims(url), url));
    publish_twice(&pod, "hammers").await;
    let claims = json!({"sub": JENKINS_JOB, "build_number": 42});
    let without_scheme = url.trim_start_matches("http://");
    let token = jenkins.job_token(claims, without_scheme);
    let job = Cargo::new(&cluster.scratch, "jenkins", &cluster.index(), &token);
    publish_twice(&job, "tongs").await;

    let history = cluster.one_history().await;
    let subject = "system:serviceaccount:ci:release";
    assert_one_session(&history, "gitlab.acme.anvils", "acme/anvils", "302");
    assert_one_session(&history, "kubernetes.ci.release", subject, "release-7x2k");
    assert_one_session(&history, "jenkins.release", JENKINS_JOB, "42");
}

/// The claims that Kubernetes gives to the pod `release-7x2k`. It writes the audience as a list.
fn pod_claims(audience: &str) -> Value {
    json!({
        "sub": "system:serviceaccount:ci:release",
        "aud": [audience],
        "kubernetes.io": {
            "namespace": "ci",
            "pod": {"name": "release-7x2k", "uid": "8c5f9a34-53d2-4b42-8b1c-b1b0b9a5b8a1"},
            "serviceaccount": {"name": "release", "uid": "3c0f2a0e-6d5c-4f0c-9f0e-2c8f3d1f6a77"},
            "warnafter": 1_700_003_607,
        },
    })
}

/// Cargo in a pod. Kubernetes renews the token in a file, so cargo reads it for each command.
fn pod(cluster: &Cluster, token: &str) -> Cargo {
    let cargo = Cargo::new(&cluster.scratch, "pod", &cluster.index(), NO_TOKEN);
    let file = cargo.place("token");
    fs::write(&file, token).expect("the test's directory is writable");
    let provider = format!("cargo:token-from-stdout cat {}", file.display());
    let config = cargo.home().join("config.toml");
    let text = fs::read_to_string(&config).expect("cargo has a configuration");
    let section = "[registries.mine]\n";
    let with_provider = format!("{section}credential-provider = \"{provider}\"\n");
    let text = text.replace(section, &with_provider);
    fs::write(&config, text).expect("the test's directory is writable");
    cargo
}

async fn publish_twice(cargo: &Cargo, krate: &str) {
    for version in ["1.0.0", "1.1.0"] {
        let place = cargo.library(&format!("{version}/{krate}"), version, "");
        let publish = ["publish", "--no-verify", "--registry", "mine"];
        cargo.ok(&place, &publish).await;
    }
}

/// Checks that a pipeline published two versions in one session, which names the job.
fn assert_one_session(history: &[Value], login: &str, source: &str, run: &str) {
    let of_kind = |kind: &'static str| {
        let events = history.iter();
        let own = events.filter(move |event| event["actor"]["login"] == login);
        own.filter(move |event| event["type"] == kind)
    };
    let begun: Vec<&Value> = of_kind("session_begun").collect();
    let [begun] = &begun[..] else {
        panic!("{login} has other sessions than one: {begun:?}");
    };
    let job = &begun["content"]["job"];
    assert_eq!(job["source"], source);
    assert_eq!(job["run"], run);
    let sessions = of_kind("version_published").map(|event| &event["actor"]["session"]);
    let own = &begun["actor"]["session"];
    assert!(own.is_string(), "{begun}");
    assert_eq!(sessions.collect::<Vec<_>>(), [own, own]);
}
