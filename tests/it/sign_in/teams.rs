//! Teams own crates.

use cratekeeper_tests::{Cargo, Client, Cluster, Package, Setup};
use futures::future::join_all;
use reqwest::Method;
use serde_json::{Value, json};

const REGISTRY: [&str; 2] = ["--registry", "mine"];
const ROUNDS: usize = 18;
const CLIENTS: usize = 4;

#[tokio::test(flavor = "multi_thread")]
async fn teams_own_crates_through_cargo() {
    let cluster = Setup::nodes(1).faulty().start().await;
    let admin = cluster.admin();
    let cargo = |who: &str, client: &Client| {
        Cargo::new(&cluster.scratch, who, &cluster.index(), client.token())
    };
    let alice = cargo("alice", &admin.publisher("alice").await);
    let bob = cargo("bob", &admin.publisher("bob").await);
    let publish = [&["publish", "--no-verify"][..], &REGISTRY].concat();
    let first = alice.library("anvils", "1.0.0", "");
    alice.ok(&first, &publish).await;
    let second = bob.library("anvils", "1.1.0", "");
    let refused = bob.refused(&second, &publish).await;
    refused.says(&["the crate `anvils` is owned by alice"]);

    let owner = |option: &'static str| {
        [&["owner", option, "team:platform", "anvils"][..], &REGISTRY].concat()
    };
    let missing = alice.refused(&first, &owner("--add")).await;
    missing.says(&["there is no team `platform`"]);
    cluster.cli("team create platform").ok().await;
    cluster.cli("team add platform bob").ok().await;
    alice.ok(&first, &owner("--add")).await;
    let list = [&["owner", "--list", "anvils"][..], &REGISTRY].concat();
    let owners = alice.ok(&first, &list).await;
    owners.says(&["alice", "team:platform"]);
    bob.ok(&second, &publish).await;

    alice.ok(&first, &owner("--remove")).await;
    let owners = alice.ok(&first, &list).await.stdout;
    assert!(!owners.contains("team:platform"), "{owners}");
    let third = bob.library("later/anvils", "1.2.0", "");
    bob.refused(&third, &publish).await;
    crates_keep_an_owner_who_can_act(&admin).await;
    former_members_publish_nothing(&cluster).await;
}

/// The crate `anvils` belongs to alice, and bob is in the team `platform`.
async fn crates_keep_an_owner_who_can_act(admin: &Client) {
    let change = async |method, owner: &str| {
        let body = json!({"users": [owner]}).to_string();
        let path = "/api/v1/crates/anvils/owners";
        admin.send(method, path, Some(body.into())).await
    };
    let (add, remove) = (Method::PUT, Method::DELETE);
    change(add.clone(), "team:platform").await.expect_ok("a team as owner");
    let removed = change(remove.clone(), "alice").await;
    removed.expect_ok("the team stays an owner");
    let team = "/api/v1/teams/platform";
    let refused = admin.delete(team).await;
    refused.expect_status(409);
    let reason = "no other owner could manage anvils";
    assert!(refused.detail().contains(reason), "{}", refused.text());

    for owner in ["Alice", "@bob"] {
        change(add.clone(), owner).await.expect_ok(owner);
    }
    for path in [team, team, "/api/v1/accounts/bob"] {
        let removed = admin.delete(path).await.expect_ok(path).json();
        assert!(removed["crates_without_owner"][0].is_null(), "{removed}");
    }
    change(remove, "alice").await.expect_status(400);
    let disabled = admin.delete("/api/v1/accounts/alice").await;
    let disabled = disabled.expect_ok("the last owner").json();
    assert_eq!(disabled["crates_without_owner"], json!(["anvils"]));
}

/// Removes a member during a publish, several times. The history must not contain a version that was published after the removal.
pub(crate) async fn former_members_publish_nothing(cluster: &Cluster) {
    let admin = cluster.admin();
    admin.create_account("carol", "publisher").await;
    let scopes = json!({"name": "load", "scopes": ["publish-update"]});
    let (_, token) = admin.create_token("carol", &scopes).await;
    let carol = admin.with_token(&token);
    cluster.cli("team create smiths").ok().await;
    let crates: Vec<String> = (0..CLIENTS).map(|number| format!("hammer-{number}")).collect();
    for name in &crates {
        admin.publish(&Package::new(name, "0.1.0")).await.expect_ok(name);
        let path = format!("/api/v1/crates/{name}/owners");
        let owners = json!({"users": ["team:smiths"]}).to_string();
        admin.send(Method::PUT, &path, Some(owners.into())).await.expect_ok("a team as owner");
    }
    // Without this delay, a removal rarely comes between a decision and its append.
    cluster.nodes[0].hold_up("decided=sleep(10)").await;
    for round in 0..ROUNDS {
        cluster.cli("team add smiths carol").ok().await;
        let publishing = crates.iter().map(|name| publish_until_refused(&carol, name, round));
        let removing = cluster.cli("team remove smiths carol").ok();
        tokio::join!(join_all(publishing), removing);
    }
    cluster.nodes[0].disarm().await;
    assert_only_members_publish(&cluster.one_history().await);
}

async fn publish_until_refused(client: &Client, name: &str, round: usize) {
    for patch in 0..500 {
        let package = Package::new(name, &format!("1.{round}.{patch}"));
        let answer = client.publish(&package).await;
        match answer.status {
            200 | 503 => {}
            403 => return,
            status => panic!("{status}: {}", answer.text()),
        }
    }
    panic!("a former member can still publish");
}

fn assert_only_members_publish(history: &[Value]) {
    let (mut is_member, mut published) = (false, 0);
    for event in history {
        let is_carol = |value: &Value| value["login"] == "carol";
        match event["type"].as_str() {
            Some("member_added") if is_carol(&event["content"]) => is_member = true,
            Some("member_removed") if is_carol(&event["content"]) => is_member = false,
            Some("version_published") if is_carol(&event["actor"]) => {
                assert!(is_member, "published by a former member: {event}");
                published += 1;
            }
            _ => {}
        }
    }
    assert!(published > 0, "no member has published anything");
}
