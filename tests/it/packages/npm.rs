//! npm packages: real clients publish, install and change them, and outdated requests change nothing.

mod other_clients;
mod requests;

use cratekeeper_domain::limits::MARKS_PER_REQUEST_MAX;
use cratekeeper_tests::{
    Client, ClientNetwork, Cluster, NpmPackage, NpmUpstream, PackageUser, mirroring_npm, pages,
    serving_npm,
};
use futures::{StreamExt, stream};
use reqwest::Method;
use serde_json::json;

const GUIDE: &str = "docs/formats/npm.md";
/// The reason why the tests of the documentation do not run a block.
const RUN_HERE: &str = "the tests of npm run this";

/// Logs in as a person would: npm asks for a name, and then for the password. `COMMAND` is that of the guide.
pub(crate) const LOG_IN: &str = r#"
mkfifo answers
COMMAND < answers > prompts &
exec 3> answers
until grep -q Username prompts; do sleep 0.1; done
echo alice >&3
until grep -q Password prompts; do sleep 0.1; done
echo "$TOKEN" >&3
wait $!
"#;

/// Returns the blocks of commands in the guide that the tests of the documentation do not run for this reason.
fn commands_of_guide(cluster: &Cluster, reason: &str) -> Vec<String> {
    let page = pages().into_iter().find(|page| page.path == GUIDE);
    let blocks = page.expect("there is a page").blocks.into_iter();
    let chosen = blocks.filter(|block| block.not_run.as_deref() == Some(reason));
    chosen.map(|block| for_cluster(cluster, &block.commands)).collect()
}

/// Replaces the address of the registry in a part of the guide.
fn for_cluster(cluster: &Cluster, text: &str) -> String {
    let url = &cluster.public_url;
    text.replace("https://crates.example.com", url)
        .replace("//crates.example.com", url.trim_start_matches("http:"))
}

/// Adds someone whose npm finds packages of `@acme` in the registry, and asks no other one.
fn user(network: &ClientNetwork, cluster: &Cluster, client: &Client, name: &str) -> PackageUser {
    let registry = format!("{}/npm/", cluster.public_url);
    let (_, address) = registry.split_once(':').expect("a URL has a scheme");
    let user = network.user(name);
    let token = client.token();
    let settings = format!(
        "registry={registry}\n@acme:registry={registry}\n{address}:_authToken={token}\naudit=false\n"
    );
    user.write(".npmrc", settings);
    user
}

#[tokio::test(flavor = "multi_thread")]
async fn the_npm_guide_leads_to_one_url() {
    let public = NpmUpstream::start().await;
    public.add(&is_odd());
    let cluster = mirroring_npm(1, &public).start().await;
    let network = ClientNetwork::new(&cluster.scratch, &["npm"]).await;
    let Some(network) = network else { return };
    let token = cluster.admin().publisher_of("alice", &["npm:@acme/*"]).await;
    let only_registry = network.with(&cluster.public_url);
    let alice = only_registry.user("alice").with("TOKEN", token.token());
    let reason = "the tests of public packages log in with this";
    let log_in = commands_of_guide(&cluster, reason).concat();
    alice.ok(&LOG_IN.replace("COMMAND", &log_in)).await;
    let first = &commands_of_guide(&cluster, RUN_HERE)[0];
    alice.ok(first).await.says(&["Hello from ui: true"]);
}

fn is_odd() -> NpmPackage {
    NpmPackage::new("is-odd", "3.0.1")
        .field("main", "odd.js")
        .file("odd.js", "module.exports = number => number % 2 == 1")
}

#[tokio::test(flavor = "multi_thread")]
async fn npm_clients_publish_and_install() {
    let cluster = serving_npm(1).start().await;
    let network = ClientNetwork::new(&cluster.scratch, &["npm"]).await;
    let Some(network) = network else { return };
    let public = NpmUpstream::start().await;
    public.add(&is_odd());
    let network = network.with(&cluster.public_url).with(&public.url());
    let registry = format!("{}/npm/", cluster.public_url);
    let alice = cluster.admin().publisher_of("alice", &["npm:@acme/*"]).await;
    let alice = network
        .user("alice")
        .with("REGISTRY", &registry)
        .with("TOKEN", alice.token())
        .with("npm_config_registry", &public.url());
    let log_in = commands_of_guide(&cluster, "npm asks for the password").concat();
    alice.ok(&LOG_IN.replace("COMMAND", &log_in)).await;
    let who = alice.ok(r#"npm whoami --registry "$REGISTRY""#).await;
    assert_eq!(who.stdout.trim(), "alice");
    let blocks = commands_of_guide(&cluster, RUN_HERE);
    let [first, old_name, changes] = &blocks[..] else {
        panic!("{} blocks", blocks.len());
    };
    alice.ok(first).await.says(&["Hello from ui: true"]);
    let import = r#"node -e 'console.log(require("acme-ui"))'"#;
    let renamed = alice.ok(&format!("cd app\n{old_name}\n{import}")).await;
    renamed.says(&["Hello from ui"]);

    let bob = cluster.admin().publisher_of("bob", &["npm:@acme/*"]).await;
    let bob = user(&network, &cluster, &bob, "bob");
    // A job in which the variable with the token is not set.
    let settings = format!(
        "registry={registry}\n{}:_authToken=${{NPM_TOKEN}}\n",
        registry.trim_start_matches("http:")
    );
    let job = network.user("job");
    job.write(".npmrc", settings);
    job.refused("npm view @acme/ui", &["the variable `${NPM_TOKEN}` is not set"]).await;
    bob.write("ui/package.json", r#"{"name":"@acme/ui","version":"1.0.1"}"#);
    bob.write("kit/package.json", r#"{"name":"@acme/kit","version":"1.0.0"}"#);
    let advice = "cratekeeper owner add npm:@acme/ui bob";
    bob.refused("cd ui && npm publish", &[advice]).await;
    let owner = r#"npm owner add bob @acme/ui --registry "$REGISTRY""#;
    alice.refused(owner, &[advice]).await;
    cluster.cli("owner add npm:@acme/ui bob").ok().await;
    bob.ok("cd ui && npm publish && cd ../kit && npm publish").await;
    let other = "cd ui && echo other > other && npm publish";
    let conflict = "ui-1.0.1.tgz exists with different content";
    bob.refused(other, &[conflict]).await;

    alice.ok(changes).await;
    let document = cluster.admin().get("/npm/@acme%2fui").await.json();
    let versions = document["versions"].as_object().expect("versions");
    assert_eq!(versions.keys().collect::<Vec<_>>(), ["1.0.1"]);
    assert_eq!(document["dist-tags"], json!({"latest": "1.0.1"}));
    let yanked = "cratekeeper package unyank npm:@acme/ui 1.0.0";
    alice.refused("cd ui && npm publish", &[yanked]).await;
    let found = alice.ok(r#"npm search kit --registry "$REGISTRY""#).await;
    found.says(&["@acme/kit"]);
    alice.ok("npm logout --scope @acme").await;
    let refused = alice.refused("cd ui && npm publish", &[]).await;
    refused.says(&["need auth"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn lock_files_survive_a_yank() {
    let cluster = serving_npm(1).start().await;
    let network = ClientNetwork::new(&cluster.scratch, &["npm"]).await;
    let Some(network) = network else { return };
    let network = network.with(&cluster.public_url);
    let client = cluster.admin().publisher_of("alice", &["npm:@acme/*"]).await;
    for version in ["1.0.0", "1.1.0"] {
        let published = client.publish(&NpmPackage::new("@acme/ui", version)).await;
        published.expect_ok(version);
    }
    let alice = user(&network, &cluster, &client, "alice");
    alice.write("app/package.json", r#"{"name":"app"}"#);
    alice.ok("cd app && npm install @acme/ui@1.0.0").await;
    alice.ok("npm unpublish @acme/ui@1.0.0").await;
    let lock = alice.ok("cat app/package-lock.json").await.stdout;
    let manifest = alice.ok("cat app/package.json").await.stdout;

    // Someone with an empty cache.
    let bob = user(&network, &cluster, &client, "bob");
    bob.write("app/package-lock.json", lock);
    bob.write("app/package.json", manifest);
    bob.ok("cd app && npm ci && node -e 'require(\"@acme/ui\")'").await;
    bob.refused("cd app && npm install @acme/ui@1.0.0 --no-package-lock", &["1.0.0"]).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn outdated_documents_yank_nothing() {
    let cluster = serving_npm(3).start().await;
    outdated_documents_change_nothing(&cluster).await;
}

pub(crate) async fn outdated_documents_change_nothing(cluster: &Cluster) {
    const UI: &str = "/npm/@acme%2fui";
    let alice = cluster.admin().publisher_of("alice", &["npm:@acme/*"]).await;
    // Each request goes to another node.
    let mut nodes = cluster.nodes.iter().cycle().skip(1);
    let mut next = || nodes.next().expect("a node").client(alice.token());
    let versions = async |client: Client| {
        let document = client.get(UI).await.expect_ok("the document").json();
        let versions = document["versions"].as_object().expect("versions");
        versions.keys().cloned().collect::<Vec<_>>().join(" ")
    };
    for version in ["1.0.0", "1.1.0"] {
        let package = NpmPackage::new("@acme/ui", version);
        next().publish(&package).await.expect_ok(version);
    }
    let read = next().get(&format!("{UI}?write=true")).await;
    let mut outdated = read.expect_ok("the document").json();
    let revision = outdated["_rev"].as_str().expect("a revision").to_owned();
    let package = NpmPackage::new("@acme/ui", "1.2.0");
    next().publish(&package).await.expect_ok("1.2.0");

    outdated["versions"]["1.1.0"]["deprecated"] = "use 1.2".into();
    let warned = next().put_json(UI, &outdated).await;
    let removed = outdated["versions"].as_object_mut().expect("versions");
    removed.remove("1.0.0");
    let path = format!("{UI}/-rev/{revision}");
    let yanked = next().put_json(&path, &outdated).await;
    let all_yanked = next().delete(&path).await;
    for refused in [warned, yanked, all_yanked] {
        let text = refused.text();
        assert_eq!(refused.status, 412, "an outdated document: {text}");
        assert!(text.contains("run the command again"), "{text}");
    }

    let current = next().get(&format!("{UI}?write=true")).await.json();
    let revision = current["_rev"].as_str().expect("a revision");
    let path = format!("{UI}/-rev/{revision}");
    let owners = json!({"_id": "@acme/ui", "_rev": revision, "maintainers": [{"name": "bob"}]});
    for path in [UI, &path] {
        let refused = next().put_json(path, &owners).await;
        let text = refused.text();
        assert_eq!(refused.status, 403, "a change of owners: {text}");
        let advice = "cratekeeper owner add npm:@acme/ui bob";
        assert!(text.contains(advice), "{text}");
    }
    for node in &cluster.nodes {
        let client = node.client(alice.token());
        assert_eq!(versions(client).await, "1.0.0 1.1.0 1.2.0");
    }

    outdated["versions"]["1.2.0"] = json!({});
    let yanked = next().put_json(&path, &outdated).await;
    yanked.expect_ok("a current document");
    assert_eq!(versions(next()).await, "1.1.0 1.2.0");
    let tarball = format!("{UI}/-/ui-1.0.0.tgz");
    let kept = next().send(Method::GET, &tarball, None).await;
    assert_eq!(
        kept.expect_ok("a yanked version").body,
        NpmPackage::new("@acme/ui", "1.0.0").tarball()
    );
}

/// The server needs two commands for this. The second one must expect the changes of the first.
#[tokio::test(flavor = "multi_thread")]
async fn one_request_can_yank_more_versions_than_one_command() {
    const UI: &str = "/npm/@acme%2fui";
    let cluster = serving_npm(1).start().await;
    let alice = cluster.admin().publisher_of("alice", &["npm:@acme/*"]).await;
    let versions = 0..=MARKS_PER_REQUEST_MAX;
    let publishes = versions.map(async |patch| {
        let package = NpmPackage::new("@acme/ui", &format!("1.0.{patch}"));
        alice.publish(&package).await.expect_ok("a publish");
    });
    let mut publishes = stream::iter(publishes).buffer_unordered(16);
    while publishes.next().await.is_some() {}
    let document = alice.get(&format!("{UI}?write=true")).await.json();
    let versions = document["versions"].as_object().expect("versions");
    assert_eq!(versions.len(), MARKS_PER_REQUEST_MAX + 1);
    let revision = document["_rev"].as_str().expect("a revision");
    let yanked = alice.delete(&format!("{UI}/-rev/{revision}")).await;
    yanked.expect_ok("a yank of all versions");
    let left = alice.get(&format!("{UI}?write=true")).await.json();
    assert_eq!(left["versions"], json!({}));
}
