//! A full quota refuses new uploads with a reason, and lets publishers finish what they have begun.

use std::fs;

use bytes::Bytes;
use cratekeeper_tests::{
    Answer, Cargo, Cli, Client, ClientNetwork, Cluster, MavenRepository, PackageUser, Setup,
    Visitor, WebhookReceiver, Wheel, docs_archive, installed_plugins, serving_everything,
    small_image, small_index, wait_until,
};
use futures::future::join_all;
use reqwest::Method;
use serde_json::{Value, json};
use time::Duration;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;

use super::calendar::Calendar;
use crate::images::programs::{PROGRAMS, failed};

const NAMESPACES: [&str; 8] = [
    "anvil*",
    "image:web/*",
    "npm:@acme/*",
    "pypi:acme-*",
    "maven:com.acme:*",
    "go:example.com/acme/*",
    "gem:acme_*",
    "file:web/*",
];
const PACKAGES: [&str; 8] = [
    "anvils",
    "image:web/api",
    "npm:@acme/kit",
    "pypi:acme-kit",
    "maven:com.acme:kit",
    "go:example.com/acme/kit",
    "gem:acme_kit",
    "file:web/kit",
];
const WAY_OUT: &str = "see `cratekeeper usage --team web`, or ask an administrator";

async fn start(setup: Setup) -> (Calendar, WebhookReceiver) {
    let receiver = WebhookReceiver::start().await;
    (Calendar::start(setup.set("webhook.ci", receiver.settings())).await, receiver)
}

/// Returns a member of the team `web`, which has a namespace in each format.
async fn member(cluster: &Cluster) -> Client {
    let alice = cluster.admin().publisher_of_everything("alice").await;
    cluster.cli("team create web").ok().await;
    cluster.cli("team add web alice").ok().await;
    for pattern in NAMESPACES {
        cluster.cli(&format!("namespace claim {pattern} --team web")).ok().await;
    }
    alice
}

#[track_caller]
fn is_refused(answer: &Answer) {
    let text = answer.text();
    assert!(answer.status == 403 && text.contains(WAY_OUT), "{} {text}", answer.status);
}

async fn usage(cluster: &Cluster) -> u64 {
    let answer = cluster.admin().get("/api/v1/usage?team=web").await;
    answer.expect_ok("usage").json()["total"]["bytes"].as_u64().expect("a number")
}

#[tokio::test(flavor = "multi_thread")]
async fn quotas_name_the_way_out() {
    let (mut calendar, receiver) = start(serving_everything()).await;
    let cluster = &calendar.cluster;
    let programs = ["npm", "twine", "uv", "mvn", "gem"];
    let Some(network) = ClientNetwork::new(&cluster.scratch, &programs).await else {
        return;
    };
    let alice = member(cluster).await;
    alice.must_publish("npm:@acme/first", "1.0.0").await;
    cluster.cli("team quota web 10B").ok().await;
    wait_until("a warning", async || warnings(&receiver) == ["full"]).await;
    calendar.advance_and_share(Duration::minutes(65)).await;
    let cluster = &calendar.cluster;
    let before = usage(cluster).await;

    let plugins = MavenRepository::start(&[installed_plugins()]).await;
    let connected = network.with(&cluster.public_url).with(&plugins.url());
    let user =
        connected.user("alice").with("URL", &cluster.public_url).with("TOKEN", alice.token());
    let commands = prepare_clients(&user, &cluster.public_url, &plugins.url());
    let refusals = commands.iter().map(|it| user.refused(it, &["team:web uses", "--team"]));
    tokio::join!(
        join_all(refusals),
        cargo_is_refused(cluster, &alice),
        images_are_refused(cluster, &alice)
    );
    assert_eq!(usage(cluster).await, before);
}

#[tokio::test(flavor = "multi_thread")]
async fn the_docs_worker_reports_a_full_quota_and_continues() {
    // With tokens, the worker's cargo would need a domain for the registry.
    let (mut calendar, receiver) = start(serving_everything().public()).await;
    let alice = member(&calendar.cluster).await;
    let crates = ["anvils", "anvils2"];
    for name in crates {
        alice.must_publish(name, "1.0.0").await;
    }
    calendar.cluster.cli("team quota web 10B").ok().await;
    wait_until("a warning", async || warnings(&receiver) == ["full"]).await;
    calendar.advance_and_share(Duration::hours(3)).await;

    let cluster = &calendar.cluster;
    let (admin, cargo) = (cluster.admin(), cluster.cargo("worker"));
    admin.create_account("docs", "publisher").await;
    let scopes = json!({"name": "worker", "scopes": ["read", "docs"]});
    let (_, token) = admin.create_token("docs", &scopes).await;
    let follow = Cli::new("docs publish --follow").with_cargo(&cargo).current_dir(cargo.home());
    let mut command = follow.login(&cluster.public_url, &token).into_command();
    let _worker = command.spawn().expect("it starts");

    let owner = Visitor::new(&cluster.public_url).with_token(alice.token());
    for name in crates {
        wait_until("the reason", async || {
            let page = owner.get(&format!("/crates/{name}/1.0.0/docs")).await.text();
            page.contains(WAY_OUT) && page.contains("The worker tries again")
        })
        .await;
    }
}

/// Returns the commands with which each client publishes a new package.
fn prepare_clients(user: &PackageUser, url: &str, plugins: &str) -> [&'static str; 5] {
    let address = url.trim_start_matches("http:");
    user.write(".npmrc", format!("registry={url}/npm/\n{address}/npm/:_authToken=${{TOKEN}}\n"));
    user.write("npm/package.json", r#"{"name": "@acme/kit", "version": "1.0.0"}"#);

    let wheel = Wheel::new("acme-kit", "1.0.0");
    user.write(&format!("dist/{}", wheel.file_name()), wheel.bytes());

    user.write("gem/kit.gemspec", "Gem::Specification.new { |it| it.name = 'acme_kit'; it.version = '1.0.0'; it.summary = 'Kit'; it.authors = ['Alice'] }");

    user.write(
        "maven/settings.xml",
        format!(
            "<settings><servers><server><id>ours</id><username>alice</username><password>${{env.TOKEN}}</password></server></servers>\
             <mirrors><mirror><id>plugins</id><url>{plugins}</url><mirrorOf>*</mirrorOf></mirror></mirrors></settings>"
        ),
    );
    user.write(
        "maven/pom.xml",
        format!(
            "<project><modelVersion>4.0.0</modelVersion><groupId>com.acme</groupId><artifactId>kit</artifactId><version>1.0.0</version><packaging>pom</packaging>\
             <distributionManagement><repository><id>ours</id><url>{url}/maven/</url></repository></distributionManagement></project>"
        ),
    );
    [
        "cd npm; npm publish",
        "twine upload --non-interactive --disable-progress-bar --repository-url $URL/pypi/ -u alice -p $TOKEN dist/*.whl",
        "uv publish --publish-url $URL/pypi/ -u alice -p $TOKEN dist/*.whl",
        "cd gem; gem build kit.gemspec --output new.gem; GEM_HOST_API_KEY=$TOKEN gem push --host $URL/gems new.gem",
        "cd maven; JAVA_TOOL_OPTIONS=\"-Duser.home=$HOME -XX:TieredStopAtLevel=1\" mvn --batch-mode --quiet --settings settings.xml deploy",
    ]
}

async fn cargo_is_refused(cluster: &Cluster, alice: &Client) {
    let cargo = Cargo::new(&cluster.scratch, "alice", &cluster.index(), alice.token());
    let library = cargo.library("anvils", "1.0.0", "");
    let arguments = ["publish", "--registry", "mine", "--no-verify", "--allow-dirty"];
    cargo.refused(&library, &arguments).await.says(&[WAY_OUT]);
}

async fn images_are_refused(cluster: &Cluster, alice: &Client) {
    let layout = cluster.scratch.path().join("layout");
    fs::create_dir_all(&layout).expect("it is writable");
    small_index(1).write_layout(&layout, "all");
    let host = cluster.public_url.trim_start_matches("http://");
    for program in &PROGRAMS {
        if let Some(path) = program.path() {
            let user = program.user(&path, &cluster.scratch, "alice", host);
            user.login("alice", alice.token()).await;
            failed(program.name, &user.push(&layout, "web/api:1").await, WAY_OUT);
        }
    }
}

async fn put_maven(client: &Client, path: &str) -> Answer {
    let address = format!("/maven/com/acme/kit/{path}");
    client.send(Method::PUT, &address, Some(Bytes::from_static(b"text"))).await
}

/// Returns the status of a request whose body ends only with this beginning.
async fn status_before_the_end(
    cluster: &Cluster,
    client: &Client,
    path: &str,
    beginning: &str,
) -> String {
    let host = cluster.public_url.trim_start_matches("http://");
    let mut stream = TcpStream::connect(host).await.expect("it listens");
    let request = format!(
        "PUT {path} HTTP/1.1\r\nhost: {host}\r\nauthorization: Bearer {}\r\ncontent-length: 99999\r\n\r\n{beginning}",
        client.token()
    );
    stream.write_all(request.as_bytes()).await.expect("it reads");
    let mut status = [0; 12];
    stream.read_exact(&mut status).await.expect("it answers");
    String::from_utf8_lossy(&status).into_owned()
}

#[tokio::test(flavor = "multi_thread")]
async fn a_team_has_an_hour_to_finish_each_time_it_fills_its_quota() {
    let (mut calendar, receiver) = start(serving_everything().with_docs_host()).await;
    let cluster = &calendar.cluster;
    let (alice, bob) = (member(cluster).await, calendar.publisher("bob").await);
    for package in PACKAGES {
        alice.must_publish(package, "1.0.0").await;
    }
    cluster.cli(&format!("team quota web {}B", usage(cluster).await + 1)).ok().await;
    wait_until("a warning", async || warnings(&receiver) == ["warning"]).await;
    assert!(cluster.cli("team quota web").ok().await.contains("has a quota of"));
    assert!(cluster.cli("team list").ok().await.contains(" KiB"));
    assert!(alice.get("/api/v1/usage?team=web").await.text().contains("Only administrators"));

    // The first push fills the quota. Its signature and other packages follow.
    let shop = alice.image("web/shop");
    shop.push("latest", &small_index(10)).await;
    wait_until("a warning", async || warnings(&receiver).len() == 2).await;
    shop.push("latest.sig", &small_image(20)).await;
    calendar.advance_and_share(Duration::minutes(57)).await;
    for package in PACKAGES {
        alice.must_publish(&format!("{package}3"), "1.0.0").await;
    }

    // The end of the hour does not interrupt a release.
    calendar.advance_and_share(Duration::minutes(6)).await;
    put_maven(&alice, "1.0.0/kit-1.0.0.txt").await.expect_status(201);
    calendar.advance_and_share(Duration::minutes(12)).await;
    new_uploads_fail(&calendar.cluster, &alice, &bob).await;
    calendar.advance_and_share(Duration::minutes(50)).await;
    only_repetitions_work(&alice).await;

    let cluster = &calendar.cluster;
    let is_reported = async || {
        let events = cluster.admin().get("/api/v1/events?limit=1000").await.text();
        events.matches("used_bytes").count() == 3
    };
    cluster.cli(&format!("team quota web {}B", usage(cluster).await + 1)).ok().await;
    wait_until("the leader sees the free byte", is_reported).await;
    alice.must_publish("maven:com.acme:parent", "2.0.0").await;
    wait_until("a warning", async || warnings(&receiver) == ["warning", "full", "full"]).await;
    alice.must_publish("maven:com.acme:core", "2.0.0").await;

    calendar.advance_and_share(Duration::minutes(65)).await;
    is_refused(&alice.publish_version("npm:@acme/kit", "2.0.0").await);
    assert_eq!(
        calendar.cluster.cli("team quota web none").ok().await.trim(),
        "team:web has no quota"
    );
    alice.must_publish("npm:@acme/kit", "2.0.0").await;
}

/// After two hours, even a team that has just changed a package is refused.
async fn only_repetitions_work(alice: &Client) {
    for package in PACKAGES.into_iter().filter(|it| !it.starts_with("image:")) {
        alice.must_publish(package, "1.0.0").await;
    }
    put_maven(alice, "1.0.0/kit-1.0.0.txt").await.expect_status(201);
    alice.image("web/api").push_manifest("latest", &small_image(1)).await.expect_status(201);

    is_refused(&alice.publish(&Wheel::new("acme-kit", "1.0.0").tag("py38-none-any")).await);
    is_refused(&put_maven(alice, "1.0.0/kit-1.0.0.csv").await);
    is_refused(&alice.store_docs("anvils/1.0.0", docs_archive(&[])).await);
}

fn warnings(receiver: &WebhookReceiver) -> Vec<Value> {
    let messages = receiver.accepted().into_iter().filter(|it| it["type"] == "quota.warning");
    messages.map(|it| it["data"]["level"].clone()).collect()
}

async fn new_uploads_fail(cluster: &Cluster, alice: &Client, bob: &Client) {
    for package in PACKAGES {
        is_refused(&alice.publish_version(package, "1.1.0").await);
        is_refused(&alice.publish_version(&format!("{package}2"), "1.0.0").await);
        let to_stranger = bob.publish_version(package, "1.1.0").await;
        assert!(
            to_stranger.status == 403 && !to_stranger.text().contains(WAY_OUT),
            "{package}: {}",
            to_stranger.text()
        );
    }
    bob.must_publish("ballast", "1.0.0").await;

    let npm = r#"{"versions": {"1.1.0": {}}, "_attachments": {"kit-1.1.0.tgz": {"data": "AAAAAAAA"#;
    for (path, beginning) in [
        ("/npm/@acme%2fkit", npm),
        ("/maven/com/acme/kit/1.1.0/kit-1.1.0.jar", ""),
        ("/go/example.com/acme/kit/@v/v1.1.0.zip", ""),
        ("/files/web/kit/1.1.0/kit.bin", ""),
    ] {
        let status = status_before_the_end(cluster, alice, path, beginning).await;
        assert_eq!(status, "HTTP/1.1 403", "{path}");
    }
}
