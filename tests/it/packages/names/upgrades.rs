//! Packages, owners, tokens and pipelines from before there were namespaces.

use cratekeeper_tests::{Client, Cluster, IdentityProvider, MANAGED_FORMATS, Setup};

use super::versions::refused;
use super::{claim, in_each_format, owners, team_of_alice, trusted_job};

fn in_older_formats(name: &str) -> Vec<String> {
    let mut ids = in_each_format(name);
    ids.retain(|id| !id.starts_with("file:"));
    ids
}

/// Returns `None` if the previous release cannot be built.
async fn without_namespaces(gitlab: &IdentityProvider) -> Option<Cluster> {
    let setup = Setup::nodes(1).set("issuer.gitlab", gitlab.issuer_settings()).at_old_level(11)?;
    // With this setting for the whole cluster, its start would claim namespaces.
    let serve = |cluster: &mut Cluster| {
        cluster.nodes[0].set("packages.formats", [&MANAGED_FORMATS[..], &["image"]].concat());
    };
    Some(setup.start_with(serve).await)
}

async fn publisher(admin: &Client, login: &str) -> Client {
    let patterns = ["*", "image:*", "npm:*", "pypi:*", "maven:*", "go:*", "gem:*"];
    admin.publisher(login).await;
    admin.token_for(login, &patterns).await
}

async fn upgrade(cluster: &mut Cluster) {
    cluster.nodes[0].stop().await;
    cluster.nodes[0].verify_derived_data("data of the previous release").await;
    cluster.nodes[0].use_this_release();
    cluster.nodes[0].start_and_wait().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn released_packages_keep_their_owners() {
    let gitlab = IdentityProvider::start().await;
    let Some(mut cluster) = without_namespaces(&gitlab).await else {
        return;
    };
    let admin = cluster.admin();
    let alice = publisher(&admin, "alice").await;
    let bob = publisher(&admin, "bob").await;
    let packages = in_older_formats("kit");
    for id in &packages {
        alice.must_publish(id, "1.0.0").await;
    }
    upgrade(&mut cluster).await;

    for id in &packages {
        alice.must_publish(id, "1.1.0").await;
        refused(&bob, id, 403, "owned by alice").await;
        assert_eq!(owners(&alice, id).await, "alice", "{id}");
    }
    cluster.assert_explained().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn an_upgraded_registry_requires_namespaces_and_lists_the_missing_ones() {
    let gitlab = IdentityProvider::start().await;
    let Some(mut cluster) = without_namespaces(&gitlab).await else {
        return;
    };
    let admin = cluster.admin();
    let bob = publisher(&admin, "bob").await;
    for id in in_older_formats("kit") {
        bob.must_publish(&id, "1.0.0").await;
    }
    let others = ["npm:@shop/ui", "go:example.com/acme/kit/tools"].map(str::to_owned);
    for id in in_older_formats("new").into_iter().chain(others) {
        bob.must_publish(&id, "1.0.0").await;
    }
    upgrade(&mut cluster).await;

    let output = cluster.faulty_cli("namespace require --dry-run").run().await;
    let claims = output.stdout;
    let namespaces: Vec<&str> = claims.split('\'').skip(1).step_by(2).collect();
    let expected = "gem:acme_* go:example.com/acme maven:com.acme npm:@acme npm:@shop pypi:acme-*";
    assert_eq!(namespaces.join(" "), expected, "{claims}");
    let notes = output.stderr;
    assert!(notes.contains("pypi:acme-new") && notes.contains("npm:@shop/ui"), "{notes}");
    // Packages that existed have allowed these.
    assert!(!notes.contains("@acme/new") && !notes.contains("kit/tools"), "{notes}");

    let is_open = |id: &String| !id.contains(':') || id.starts_with("image:") || id.contains('@');
    let (open, closed): (Vec<_>, Vec<_>) = in_older_formats("later").into_iter().partition(is_open);
    for id in open {
        bob.must_publish(&id, "1.0.0").await;
    }
    for id in closed.iter().map(String::as_str).chain(["npm:@types/node"]) {
        refused(&bob, id, 403, "no namespace contains").await;
    }
    cluster.cli(&[&["namespace", "claim"], &namespaces[..]].concat()).ok().await;
    for id in closed {
        bob.must_publish(&id, "1.0.0").await;
    }
    cluster.assert_explained().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn an_upgrade_lets_no_job_create_packages_of_a_team() {
    let gitlab = IdentityProvider::start().await;
    let Some(mut cluster) = without_namespaces(&gitlab).await else {
        return;
    };
    let admin = cluster.admin();
    let alice = publisher(&admin, "alice").await;
    team_of_alice(&cluster, "acme").await;
    let job = trusted_job(&cluster, &gitlab, &alice, &in_older_formats("*")).await;
    job.must_publish("pypi:acme-kit", "1.0.0").await;
    upgrade(&mut cluster).await;

    job.must_publish("pypi:acme-kit", "1.1.0").await;
    refused(&job, "pypi:acme-new", 403, "no namespace contains").await;
    for (namespace, id) in [("image:acme/*", "image:acme/api"), ("npm:@acme/*", "npm:@acme/ui")] {
        let advice = format!("namespace claim '{namespace}' --team acme");
        refused(&job, id, 403, &advice).await;
        claim(&admin, namespace, "team:acme").await;
        job.must_publish(id, "1.0.0").await;
    }
    cluster.assert_explained().await;
}
