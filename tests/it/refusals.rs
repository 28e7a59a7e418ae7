//! Every node shows which public versions the policy has refused, and to whom, as far as the caller may know.

use cratekeeper_tests::Lists::Npm;
use cratekeeper_tests::{
    Client, Cluster, NO_TOKEN, NpmPackage, Package, gitlab_job, wait_for, wait_until,
};
use serde_json::{Value, json};

use crate::recall::Services;
use crate::recall::promise::packages::{Dependency, FORMATS, Upstreams};

const NPM_FILE: &str = "/npm/pad/-/pad-1.0.0.tgz";

async fn refusals(client: &Client, query: &str) -> Vec<Value> {
    let path = format!("/api/v1/refusals?{query}");
    let answer = client.get(&path).await.expect_ok(&path).json();
    answer["refusals"].as_array().expect("a list").clone()
}

/// Returns the clients to which `npm/pad@1.0.0` was refused, each as kind, name and count.
async fn clients(client: &Client) -> Vec<String> {
    let rows = refusals(client, "upstream=npm").await;
    let of_file = rows.iter().filter(|row| row["version"] == "1.0.0");
    let all = of_file.flat_map(|row| row["clients"].as_array().expect("clients"));
    let words = |it: &Value| format!("{} {} {}", it["kind"], it["name"], it["count"]);
    let mut lines: Vec<String> = all.map(|it| words(it).replace('"', "")).collect();
    lines.sort();
    lines
}

async fn wait_for_clients(client: &Client, expected: &[&str]) {
    let what = format!("the refusals to {expected:?} are shown");
    wait_until(&what, async || clients(client).await == expected).await;
}

async fn refused(client: &Client, path: &str) -> String {
    let answer = wait_for("the node has its advisories", async || {
        Some(client.get(path).await).filter(|it| it.status != 503)
    })
    .await;
    answer.expect_status(403);
    answer.text()
}

#[tokio::test(flavor = "multi_thread")]
async fn refusals_show_on_every_node() {
    let (services, upstreams) = (Services::start().await, Upstreams::start().await);
    upstreams.add(&services.npm, 0);
    let mut cluster = upstreams.mirrored_by(services.setup(3)).start().await;
    let (admin, gitlab) = (cluster.admin(), &services.gitlab);
    let pipeline = json!({"login": "builds", "issuer": "gitlab", "scopes": ["read"], "claims": {"namespace_path": "shop"}});
    admin.trust(pipeline).await;
    let job = gitlab.job_token(gitlab_job(gitlab, "shop/api"), &cluster.public_url);
    let alice = admin.publisher("alice").await;
    let rule = |name| json!({"name": format!("no {name}"), "deny": {"upstream": name}});
    let names = ["crates-io", "npm", "pypi", "maven", "go", "gems", "hub"];
    admin.set_rules(Value::from_iter(names.map(rule))).await;
    cluster.wait_converged().await;

    each_format_leads_to_its_page(&cluster).await;
    refused(&cluster.nodes[1].client(&job), NPM_FILE).await;
    for node in &cluster.nodes {
        refused(&node.client(alice.token()), NPM_FILE).await;
    }
    let named = ["person admin 1", "person alice 3", "project gitlab:shop/api 1"];
    for node in cluster.admins() {
        wait_for_clients(&node, &named).await;
    }
    wait_for_clients(&alice, &["person null 4", "project null 1"]).await;

    callers_see_only_what_they_can_get(&cluster, &alice).await;
    a_restart_keeps_counts_and_can_drop_names(&mut cluster, &alice).await;
    a_list_without_a_denied_version_is_marked(&cluster, &services).await;
}

/// The node that refuses needs no time to show it.
async fn each_format_leads_to_its_page(cluster: &Cluster) {
    let admin = cluster.admin_at(0);
    for format in FORMATS {
        let pad = Dependency { format, is_own: false, minor: 0 };
        let message = refused(&admin, &pad.path()).await;

        let name = pad.name();
        let (upstream, _) = name.split_once('/').expect("an upstream");
        let rows = refusals(&admin, &format!("upstream={upstream}")).await;
        assert_eq!(rows.len(), 1, "{format}: {message}");
        assert_eq!(rows[0]["rule"], format!("no {upstream}"));
        let page = rows[0]["page"].as_str().expect("a page");
        let ending = format!(". See {}{page}", cluster.public_url);
        assert!(message.trim_end_matches(['"', '}', ']']).ends_with(&ending), "{message}");
        let command = rows[0]["allow_command"].as_str().expect("a command");
        assert!(message.contains(command), "{command}: {message}");
    }
    assert_eq!(refusals(&admin, "limit=2").await.len(), 2);
}

async fn callers_see_only_what_they_can_get(cluster: &Cluster, alice: &Client) {
    let admin = &cluster.admin();
    let stranger = admin.with_token(NO_TOKEN);
    stranger.get("/api/v1/refusals").await.expect_status(401);
    let token = json!({"name": "python", "scopes": ["read"], "crates": ["pypi:*"]});
    let (_, secret) = admin.create_token("alice", &token).await;
    let python = admin.with_token(&secret);
    wait_until("a token for Python sees only its upstream", async || {
        let rows = refusals(&python, "").await;
        rows.len() == 1 && rows[0]["upstream"] == "pypi"
    })
    .await;

    // A hidden crate with the same name must not change what Alice sees.
    let sees_crate = async |client| !refusals(client, "upstream=crates-io").await.is_empty();
    cluster.cli("limit pad --to admin").ok().await;
    let own = Package::new("pad", "9.0.0");
    admin.publish(&own).await.expect_ok("a crate");
    cluster.wait_converged().await;
    assert!(sees_crate(alice).await);
    cluster.cli("limit --open pad").ok().await;
    cluster.wait_converged().await;
    assert_eq!([sees_crate(alice).await, sees_crate(admin).await], [false, true]);
}

async fn a_restart_keeps_counts_and_can_drop_names(cluster: &mut Cluster, alice: &Client) {
    let node = &mut cluster.nodes[2];
    refused(&node.client(alice.token()), NPM_FILE).await;
    node.stop().await;
    node.set("registry.record_people", false);
    node.start_and_wait().await;
    cluster.wait_converged().await;

    let bob = cluster.admin().publisher("bob").await;
    refused(&cluster.nodes[2].client(bob.token()), NPM_FILE).await;
    let job = "project gitlab:shop/api 1";
    wait_for_clients(&cluster.admin_at(2), &["person null 6", job]).await;
    let recorded = ["person admin 1", "person alice 4", "person null 1", job];
    wait_for_clients(&cluster.admin_at(0), &recorded).await;
}

/// `npm install is-odd@2.0.1` requests nothing but this list.
async fn a_list_without_a_denied_version_is_marked(cluster: &Cluster, services: &Services) {
    let admin = cluster.admin_at(0);
    for version in ["2.0.0", "2.0.1"] {
        services.npm.add(&NpmPackage::new("is-odd", version));
    }
    admin.set_rules(json!([])).await;
    let deny = ["policy", "deny", "npm/is-odd@2.0.1", "--reason", "a test"];
    cluster.cli(&deny).ok().await;
    cluster.wait_converged().await;

    let page = format!("See {}/upstream/npm/is-odd?version=2.0.1", cluster.public_url);
    let listed = Npm.list(&admin, "is-odd").await;
    let message = listed["policyRestrictions"]["message"].as_str().expect("a message");
    assert!(
        message.starts_with("2.0.1: the policy denies npm/is-odd@2.0.1.")
            && message.ends_with(&page),
        "{message}"
    );
    let answer = refused(&admin, "/npm/is-odd/2.0.1").await;
    assert_eq!(answer.matches(&page).count(), 1, "{answer}");

    let rows = refusals(&admin, "upstream=npm").await;
    let denied = rows.iter().filter(|row| row["name"] == "is-odd");
    let mut marks: Vec<String> =
        denied.map(|row| format!("{} {}", row["version"], row["withheld"])).collect();
    marks.sort();
    assert_eq!(marks, [r#""2.0.1" false"#, r#""2.0.1" true"#]);
}
