//! GitHub's identity tokens expire within minutes, so the official action `rust-lang/crates-io-auth-action` exchanges them. These are the
//! calls of its version 1.

use cratekeeper_tests::{
    Answer, Client, Cluster, IdentityProvider, NO_TOKEN, Package, Setup, github_job, gitlab_job,
};
use reqwest::Method;
use serde_json::json;
use time::OffsetDateTime;
use time::format_description::well_known::Rfc3339;

use super::accepting;

const TOKENS: &str = "/api/v1/trusted_publishing/tokens";
const AGENT: (&str, &str) = ("user-agent", "crates-io-auth-action/1.0.0");

#[tokio::test(flavor = "multi_thread")]
async fn the_exchange_fits_the_official_action() {
    let github = IdentityProvider::start().await;
    let mut cluster = accepting(1, "github", &github).not_started();
    // Only a reverse proxy, which this test leaves out, would need the path.
    let registry = format!("{}/rust/crates", cluster.public_url);
    cluster.nodes[0].set("http.public_url", format!("{registry}/"));
    cluster.nodes[0].start_and_wait().await;
    let admin = cluster.admin();
    let publish = async |client: &Client, version: &str| {
        let package = Package::new("anvils", version);
        client.publish(&package).await
    };
    publish(&admin, "1.0.0").await.expect_ok("a crate");
    let workflow = ["--workflow", "release.yml", "--package", "anvils"];
    let trust = [&["trust", "github", "acme/anvils"][..], &workflow].concat();
    cluster.cli(&trust).ok().await;

    let anonymous = admin.with_token(NO_TOKEN);
    let job = github_job("acme/anvils");
    let audience = registry.trim_start_matches("http://");
    let elsewhere = github.job_token(&job, "crates.io");
    exchange(&anonymous, &elsewhere).await.expect_status(401);
    // The clocks of the issuer and the node can differ by a minute.
    let mut late = job.clone();
    late["exp"] = (OffsetDateTime::now_utc().unix_timestamp() - 20).into();
    // GitLab can add the paths of 200 groups, so its tokens are long.
    late["groups_direct"] = json!(vec!["acme/tools/".repeat(8); 200]);
    let late = admin.with_token(&github.job_token(&late, audience));
    late.get("/api/v1/teams").await.expect_ok("a token that has just expired");
    let exchanged = exchange(&anonymous, &github.job_token(&job, audience)).await;
    let exchanged = exchanged.expect_ok("the exchange").json();
    let token = exchanged["token"].as_str().expect("a token");
    let expires_at = exchanged["expires_at"].as_str().expect("a time");
    let expires_at = OffsetDateTime::parse(expires_at, &Rfc3339).expect("a time");
    let minutes = (expires_at - OffsetDateTime::now_utc()).whole_minutes();
    assert!((55..=60).contains(&minutes), "{minutes} minutes");

    // cargo sends the token without a scheme.
    let job = admin.with_token(token);
    publish(&job, "1.1.0").await.expect_ok("a publish");
    // The action fails unless the status is 2xx, even if a step of the workflow has already revoked the token.
    for _ in 0..2 {
        revoke(&anonymous, token).await.expect_status(204);
    }
    publish(&job, "1.2.0").await.expect_status(401);
}

#[tokio::test(flavor = "multi_thread")]
async fn exchanged_tokens_work_on_all_nodes_without_an_event() {
    let github = IdentityProvider::start().await;
    let cluster = closed_with_github(3, &github).start().await;
    reading_jobs_add_no_event(&cluster, &github).await;
}

pub(crate) fn closed_with_github(nodes: usize, github: &IdentityProvider) -> Setup {
    accepting(nodes, "github", github)
}

/// Thousands of builds a day must not fill the history. The cluster has three nodes.
pub(crate) async fn reading_jobs_add_no_event(cluster: &Cluster, github: &IdentityProvider) {
    let admin = cluster.admin();
    let package = |version| Package::new("anvils", version);
    admin.publish(&package("1.0.0")).await.expect_ok("a crate");
    let workflow = ["--workflow", "release.yml", "--package", "anvils"];
    let trust = [&["trust", "github", "acme/anvils"][..], &workflow].concat();
    cluster.cli(&trust).ok().await;
    let builds = "trust claims --issuer github --claim repository=forge/* --scope read --as builds";
    cluster.cli(builds).ok().await;
    let anonymous = admin.with_token(NO_TOKEN);
    let identity = |issued_ago| identity(github, cluster, "acme/anvils", issued_ago);

    // The first job of each pipeline pins the IDs of its repository.
    for repository in ["acme/anvils", "forge/tools"] {
        let first = self::identity(github, cluster, repository, 20);
        exchanged(&anonymous, &first).await;
    }
    let before = admin.sequence().await;
    let first = identity(10);
    let publishing = exchanged(&anonymous, &first).await;
    let reading = exchanged(&anonymous, &identity(10)).await;
    let later = exchanged(&anonymous, &identity(10)).await;
    assert_eq!(admin.sequence().await, before, "an exchange is an event");
    assert_reads(cluster, &publishing, 200).await;
    assert_reads(cluster, &reading, 200).await;
    exchange(&anonymous, &reading).await.expect_status(401);
    // It still works when the identity token has expired, but not much longer than an hour.
    let prefix = publishing.strip_suffix(&first).expect("it contains the identity token");
    assert_reads(cluster, &identity(3000), 401).await;
    assert_reads(cluster, &format!("{prefix}{}", identity(3000)), 200).await;
    assert_reads(cluster, &format!("{prefix}{}", identity(3700)), 401).await;
    builds_can_revoke_their_token(cluster, github).await;
    assert_eq!(admin.sequence().await, before);

    let job = cluster.admin_at(1).with_token(&publishing);
    job.publish(&package("1.1.0")).await.expect_ok("a version");
    for token in [&publishing, &reading] {
        revoke(&cluster.admin_at(2).with_token(NO_TOKEN), token).await.expect_status(204);
        assert_reads(cluster, token, 401).await;
    }
    job.publish(&package("1.2.0")).await.expect_status(401);
    exchange(&anonymous, &first).await.expect_status(401);

    assert_reads(cluster, &later, 200).await;
    administrators_stop_jobs(cluster, github, &later).await;
}

/// Anyone can register the name of an organization that was renamed or deleted.
#[tokio::test(flavor = "multi_thread")]
async fn the_next_owner_of_a_name_cannot_read() {
    let github = IdentityProvider::start().await;
    let cluster = accepting(1, "github", &github).start().await;
    let admin = cluster.admin();
    let builds = json!({"login": "builds", "issuer": "github", "scopes": ["read"],
        "claims": {"repository": "acme/*"}});
    admin.trust(builds).await;
    let anonymous = admin.with_token(NO_TOKEN);
    let mut job = github_job("acme/anvils");
    exchanged(&anonymous, &github.job_token(&job, &cluster.public_url)).await;
    job["repository_owner_id"] = "66".into();
    let refused = exchange(&anonymous, &github.job_token(&job, &cluster.public_url)).await;
    refused.expect_status(401);
    assert!(refused.text().contains("same name"), "{}", refused.text());
}

/// On other systems than GitHub, people choose when a token expires.
#[tokio::test(flavor = "multi_thread")]
async fn an_expired_token_of_gitlab_never_works_again() {
    let gitlab = IdentityProvider::start().await;
    let cluster = accepting(1, "gitlab", &gitlab).start().await;
    let admin = cluster.admin();
    let builds = json!({"login": "builds", "issuer": "gitlab", "scopes": ["read"],
        "claims": {"project_path": "acme/*"}});
    admin.trust(builds).await;
    let mut job = gitlab_job(&gitlab, "acme/anvils");
    let running = gitlab.job_token(&job, &cluster.public_url);
    let token = exchanged(&admin.with_token(NO_TOKEN), &running).await;
    admin.with_token(&token).get("/api/v1/teams").await.expect_ok("an exchanged token");
    let now_s = OffsetDateTime::now_utc().unix_timestamp();
    job["iat"] = (now_s - 1200).into();
    job["exp"] = (now_s - 600).into();
    let expired = format!("ck_job_{}", gitlab.job_token(&job, &cluster.public_url));
    admin.with_token(&expired).get("/api/v1/teams").await.expect_status(401);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_revoked_token_works_with_no_other_signature() {
    let github = IdentityProvider::start().await;
    // The same claims have many valid signatures for ES256.
    github.rotate_key();
    let cluster = accepting(1, "github", &github).start().await;
    let admin = cluster.admin();
    let release =
        json!({"login": "release", "issuer": "github", "claims": {"repository": "acme/anvils"}});
    admin.trust(release).await;
    let mut job = github_job("acme/anvils");
    let now_s = OffsetDateTime::now_utc().unix_timestamp();
    for (claim, value) in [("iat", now_s), ("nbf", now_s), ("exp", now_s + 300)] {
        job[claim] = value.into();
    }
    job["jti"] = "1".into();
    let [first, second] = [(); 2].map(|()| github.job_token(&job, &cluster.public_url));
    assert_ne!(first, second);
    let anonymous = admin.with_token(NO_TOKEN);
    revoke(&anonymous, &exchanged(&anonymous, &first).await).await.expect_status(204);
    exchange(&anonymous, &second).await.expect_status(401);
}

/// The official action revokes the token at the end of each job. If the pipeline can only read, the token works until it expires.
async fn builds_can_revoke_their_token(cluster: &Cluster, github: &IdentityProvider) {
    let anonymous = cluster.admin().with_token(NO_TOKEN);
    let identity = identity(github, cluster, "forge/tools", 10);
    let token = exchanged(&anonymous, &identity).await;
    for _ in 0..2 {
        assert_reads(cluster, &token, 200).await;
        revoke(&anonymous, &token).await.expect_status(204);
    }
}

/// `running` is the token of a job.
async fn administrators_stop_jobs(cluster: &Cluster, github: &IdentityProvider, running: &str) {
    const LOGIN: &str = "github.acme.anvils";
    let admin = cluster.admin();
    let sessions = format!("/api/v1/accounts/{LOGIN}/sessions");
    admin.delete(&sessions).await.expect_ok("the end of all jobs");
    assert_reads(cluster, running, 401).await;
    let next = identity(github, cluster, "acme/anvils", -1);
    let next = exchanged(&admin.with_token(NO_TOKEN), &next).await;
    assert_reads(cluster, &next, 200).await;

    let trusts = admin.get("/api/v1/trusts").await.json();
    let mut trusts = trusts["trusts"].as_array().expect("a list").iter();
    let trust = trusts.find(|trust| trust["login"] == LOGIN);
    let trust = trust.and_then(|trust| trust["id"].as_str());
    let trust = trust.expect("the pipeline has an ID");
    admin.delete(&format!("/api/v1/trusts/{trust}")).await.expect_ok("the removal of the pipeline");
    assert_reads(cluster, &next, 401).await;
}

/// Returns an identity token of GitHub, which has issued it some seconds ago. It is valid for 5 minutes.
fn identity(
    github: &IdentityProvider,
    cluster: &Cluster,
    repository: &str,
    issued_ago: i64,
) -> String {
    let mut job = github_job(repository);
    let issued_at = OffsetDateTime::now_utc().unix_timestamp() - issued_ago;
    job["iat"] = issued_at.into();
    job["exp"] = (issued_at + 300).into();
    github.job_token(&job, &cluster.public_url)
}

async fn exchanged(client: &Client, identity_token: &str) -> String {
    let exchanged = exchange(client, identity_token).await;
    let exchanged = exchanged.expect_ok("the exchange").json();
    exchanged["token"].as_str().expect("a token").to_owned()
}

/// Reads a crate from each node.
async fn assert_reads(cluster: &Cluster, token: &str, status: u16) {
    for node in 0..cluster.nodes.len() {
        let job = cluster.admin_at(node).with_token(token);
        let read = job.get("/api/v1/crates/anvils").await;
        assert_eq!(read.status, status, "node {node}: {}", read.text());
    }
}

async fn exchange(client: &Client, identity_token: &str) -> Answer {
    let headers = [("content-type", "application/json"), AGENT];
    let body = json!({ "jwt": identity_token }).to_string().into();
    let sent = client.try_send(Method::POST, TOKENS, Some(body), &headers);
    sent.await.expect("the node answers")
}

async fn revoke(client: &Client, token: &str) -> Answer {
    let authorization = format!("Bearer {token}");
    let headers = [("authorization", authorization.as_str()), AGENT];
    let sent = client.try_send(Method::DELETE, TOKENS, None, &headers);
    sent.await.expect("the node answers")
}
