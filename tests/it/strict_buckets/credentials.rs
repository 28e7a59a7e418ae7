//! Credentials from the environment, and the connections to their providers.

use std::time::Instant;

use cratekeeper_tests::{
    Authority, CertificateFiles, Leaf, Reply, ScriptedServer, TlsFront, wait_until,
};
use serde_json::{Value, json};
use time::format_description::well_known::Rfc3339;
use time::{Duration, OffsetDateTime};

use super::{Site, assert_fails_with, cli};

const AGENT_URL: &str = "AWS_CONTAINER_CREDENTIALS_FULL_URI";

async fn site_without_keys() -> Site {
    let mut site = Site::prepare(&[]).await;
    let node = &mut site.cluster.nodes[0];
    node.unset("tarballs.access_key_id");
    node.unset("tarballs.secret_access_key");
    node.write_config();
    site
}

/// Credentials that are due for renewal. Providers differ in the name of the token's field.
fn expiring_credentials(site: &Site, token_field: &str) -> Value {
    let expiry = OffsetDateTime::now_utc() + Duration::minutes(4);
    json!({
        "Version": 1,
        "AccessKeyId": site.s3.key_id(),
        "SecretAccessKey": site.s3.secret(),
        token_field: "session\n",
        "Expiration": expiry.format(&Rfc3339).expect("a time of these days"),
    })
}

/// Stands for the agent of Pod Identity.
async fn start_agent(site: &Site) -> ScriptedServer {
    let credentials = expiring_credentials(site, "Token");
    ScriptedServer::start(move |_| Some(Reply::json(200, &credentials))).await
}

#[tokio::test(flavor = "multi_thread")]
async fn a_line_break_in_a_key_never_causes_a_panic() {
    let site = site_without_keys().await;
    let (id, secret) = (format!("{}\n", site.s3.key_id()), format!("{}\r\n", site.s3.secret()));
    let check = |id: &str, token: &str| {
        let variables = [
            ("AWS_ACCESS_KEY_ID", id),
            ("AWS_SECRET_ACCESS_KEY", secret.as_str()),
            ("AWS_SESSION_TOKEN", token),
        ];
        site.check(&[], &variables)
    };

    check(&id, "session\n").ok().await;
    assert_fails_with(check("two\nlines", ""), &["key ID contains a line break"]).await;
    assert_fails_with(check(&id, "two\nlines"), &["token contains a line break"]).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_local_provider_is_reached_without_the_proxy() {
    let site = site_without_keys().await;
    let (agent, proxy) = (start_agent(&site).await, ScriptedServer::start(|_| None).await);

    let (agent_url, proxy_url) = (format!("{}/credentials", agent.url()), proxy.url());
    let variables = [(AGENT_URL, agent_url.as_str()), ("HTTP_PROXY", proxy_url.as_str())];
    site.check(&[], &variables).ok().await;
    assert!(proxy.tokens_for("").is_empty());
}

#[tokio::test(flavor = "multi_thread")]
async fn one_ca_file_serves_the_bucket_backups_and_providers() {
    let site = site_without_keys().await;
    let agent = start_agent(&site).await;

    let (authority, files) =
        (Authority::new("Acme"), CertificateFiles::in_directory(site.scratch.path()));
    files.issue(&Leaf::of("127.0.0.1"), &authority);
    let ca_file = site.write("company.pem", &authority.pem);
    let bucket = TlsFront::start(&site.s3.endpoint(), &files).await;
    let provider = TlsFront::start(&agent.url(), &files).await;

    let endpoint = format!("tarballs.endpoint={}", bucket.url);
    let settings = [endpoint.as_str(), "backup.to=s3://crates/backup"];
    let urls = [agent.url(), provider.url.clone()].map(|url| format!("{url}/credentials"));
    let (plain, secure) = ((AGENT_URL, urls[0].as_str()), (AGENT_URL, urls[1].as_str()));

    assert_fails_with(site.check(&settings, &[plain]), &["certificate", "node.ca_file"]).await;
    assert_fails_with(site.check(&[], &[secure]), &["get credentials", "node.ca_file"]).await;
    for variable in ["CRATEKEEPER_NODE__CA_FILE", "AWS_CA_BUNDLE"] {
        site.check(&settings, &[secure, (variable, ca_file.as_str())]).ok().await;
    }

    let pem = "-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n";
    let corrupt = site.write("corrupt.pem", pem);
    let check = site.check(&settings, &[plain, ("AWS_CA_BUNDLE", corrupt.as_str())]);
    assert_fails_with(check, &["AWS_CA_BUNDLE is ignored"]).await;

    let show = || {
        cli("backup show s3://crates/backup --path-style --endpoint", &[secure]).arg(&bucket.url)
    };
    assert_fails_with(show(), &["--ca-file"]).await;
    assert_fails_with(show().arg("--ca-file").arg(&ca_file), &["no backup found"]).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_profile_with_single_sign_on_gets_a_command_that_works() {
    let site = site_without_keys().await;
    let profile = site.write(
        "profile",
        "[default]\nsso_start_url = https://127.0.0.1\nsso_region = test\nsso_account_id = 1\nsso_role_name = admin\n",
    );

    let verify =
        site.cli("backup verify s3://crates/backup", &[("AWS_CONFIG_FILE", profile.as_str())]);
    assert_fails_with(verify, &["aws configure export-credentials"]).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn credentials_are_renewed_minutes_early_but_not_for_each_request() {
    let mut site = site_without_keys().await;
    let answer =
        site.write("answer", &format!("{}\n", expiring_credentials(&site, "SessionToken")));
    let log = site.write("calls", "");
    let text = format!("[default]\ncredential_process = tee -a '{log}' < '{answer}'\n");
    let profile = site.write("profile", &text);
    let calls = || std::fs::read_to_string(&log).unwrap().lines().count() as u64;

    let began = Instant::now();
    let node = &mut site.cluster.nodes[0];
    node.env("AWS_ACCESS_KEY_ID", "");
    node.env("AWS_CONFIG_FILE", &profile);
    node.start_and_wait().await;

    let at_start = calls();
    wait_until("the node asks for new credentials", async || calls() > at_start).await;
    assert!(calls() <= 2 + began.elapsed().as_secs() / 10, "{} calls", calls());
}
