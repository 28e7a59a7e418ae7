//! Records of downloads and denials of the previous release count during a rolling upgrade, and after it.

use cratekeeper_domain::NEWEST_LEVEL;
use cratekeeper_tests::{
    Client, NpmPackage, npm_tarball_path, previous_release, small_image, wait_until,
};
use serde_json::{Value, json};

use super::change;
use crate::recall::calendar::Calendar;
use crate::recall::{Company, Services, listed, recall_with_all_nodes};

/// Only downloaded before the upgrade, and then denied.
const DEBUG: &str = "npm/debug@4.4.2";
/// Downloaded through each node at each stage.
const CHALK: &str = "npm/chalk@5.6.1";
const API: &str = "gitlab:shop/api";

/// What all nodes must answer.
struct Expected {
    recall: Value,
    refusal: String,
    /// The projects that have `CHALK`.
    projects: Vec<String>,
}

#[tokio::test(flavor = "multi_thread")]
async fn an_upgrade_changes_no_recall_and_no_denial() {
    let Some(previous) = previous_release() else { return };
    let services = Services::start().await;
    let setup = services.setup(3).set("node.drain_linger_seconds", 0);
    let (mut company, calendar) = Calendar::start(setup.binary(previous), services).await;
    let mut expected = use_and_deny(&company, &calendar).await;

    for (place, binary) in [(0, None), (1, None), (0, Some(previous)), (2, None)] {
        change(&mut company.cluster, place, binary).await;
        check_all_nodes(&company, &mut expected).await;
    }

    change(&mut company.cluster, 0, None).await;
    wait_until("the feature level rises", async || {
        company.cluster.admin().cluster().await["feature_level"] == NEWEST_LEVEL
    })
    .await;
    check_all_nodes(&company, &mut expected).await;

    // Now all nodes write what they have in memory.
    calendar.go_to(&company, 2).await;
    calendar.wait_for_writes(&company, 2).await;
    check_all_nodes(&company, &mut expected).await;

    let (cluster, path) = (&company.cluster, denied_path());
    cluster.cli(&["policy", "deny", DEBUG, "--undo"]).ok().await;
    cluster.admin().get(&path).await.expect_ok(&path);
}

/// Lets the previous release record two days, with a release for each kind of answer.
async fn use_and_deny(company: &Company, calendar: &Calendar) -> Expected {
    let [debug, _, other] = [("debug", "4.4.2"), ("chalk", "5.6.1"), ("ms", "2.1.3")]
        .map(|(name, version)| company.public(name, version));
    let admin = company.cluster.admin();
    let push = async |project: &str, seed: u64| {
        let (_, name) = project.split_once(':').expect("a project has an issuer");
        let image = company.job(project).image(name);
        image.push(&seed.to_string(), &small_image(seed)).await;
    };

    company.download(&company.job(API), &debug).await;
    company.download(&admin, &debug).await;
    let web = "github:shop/web";
    company.download(&company.job(web), &other).await;
    push(API, 1).await;

    calendar.go_to(company, 1).await;
    calendar.wait_for_writes(company, 1).await;
    for (project, seed) in [(API, 2), (web, 3), ("gitlab:shop/batch", 4)] {
        push(project, seed).await;
    }
    let deny = ["policy", "deny", DEBUG, "--reason", "SEC-77"];
    company.cluster.cli(&deny).ok().await;

    let answer = recall_with_all_nodes(&admin, DEBUG).await;
    let named = ["image:shop/api 1 same_day", "image:shop/api 2 earlier"];
    assert_eq!(listed(&answer, "releases"), named, "{answer}");
    let unknown = ["image:shop/batch 4 no_downloads"];
    assert_eq!(listed(&answer, "unknown"), unknown, "{answer}");
    Expected { recall: answer, refusal: refusal(&admin).await, projects: Vec::new() }
}

async fn check_all_nodes(company: &Company, expected: &mut Expected) {
    let clients = company.cluster.admins();
    let path = npm_tarball_path(&NpmPackage::new("chalk", "5.6.1"));
    for client in &clients {
        let project = format!("gitlab:shop/late-{:02}", expected.projects.len());
        let job = client.with_token(company.job(&project).token());
        job.get(&path).await.expect_ok(&path);
        expected.projects.push(project);
    }

    for (place, client) in clients.iter().enumerate() {
        let late = recall_with_all_nodes(client, CHALK).await;
        assert_eq!(late["projects"], json!(expected.projects), "node {place}");

        let answer = recall_with_all_nodes(client, DEBUG).await;
        // Later releases may add fields.
        for (field, value) in expected.recall.as_object().expect("an object") {
            assert_eq!(&answer[field], value, "{field} at node {place}");
        }
        assert_eq!(refusal(client).await, expected.refusal, "node {place}");
    }
}

/// Returns the command in the refusal, which names the version and the rule. The sentences around it differ between releases.
async fn refusal(client: &Client) -> String {
    let answer = client.get(&denied_path()).await;
    let text = answer.text();
    assert_eq!(answer.status, 403, "{text}");

    let (_, rest) = text.split_once("policy allow ").expect(&text);
    rest.split_once(" --reason").expect(&text).0.to_owned()
}

fn denied_path() -> String {
    npm_tarball_path(&NpmPackage::new("debug", "4.4.2"))
}
