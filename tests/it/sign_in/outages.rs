//! The provider is unavailable, or changes its keys.

use std::collections::BTreeSet;

use cratekeeper_tests::{
    Client, IdentityProvider, NO_TOKEN, Package, Reply, Visitor, signing_in, wait_until,
};
use futures::StreamExt;
use serde_json::json;

use super::sign_out::report_sign_out;
use super::{assert_refused, assert_signed_in};

const UNKNOWN_KEYS: usize = 1000;
const CONCURRENT_REQUESTS: usize = 20;

#[tokio::test(flavor = "multi_thread")]
async fn provider_outages_are_harmless() {
    let provider = IdentityProvider::start().await;
    provider.set_person(&json!({"sub": "1", "preferred_username": "alice"}));
    provider.reply("/", Reply::status(503));
    let cluster = signing_in(2, &provider).start().await;
    let bob = cluster.admin().publisher("bob").await;
    bob.publish(&Package::new("anvils", "1.0.0")).await.expect_ok("a publish during the outage");
    let device = Visitor::new(&cluster.public_url);
    let start = "/login?to=/me";
    let refused = device.get(start).await;
    let reason = format!("cannot sign in: the keys of issuer {} are unavailable", provider.url());
    assert_refused(&refused, 503, &reason);
    let token_form = "action=\"/login/token\"";
    assert!(refused.text().contains(token_form), "{}", refused.text());

    provider.recover();
    wait_until("people can sign in again", async || device.get(start).await.status == 302).await;
    assert_signed_in(&device.sign_in().await);
    provider.rotate_key();
    assert_signed_in(&device.sign_in().await);
    assert_eq!(provider.requests("/keys"), 2);
    let [first, second] = [0, 1].map(|node: usize| cluster.nodes[node].client(NO_TOKEN));
    send_unknown_keys(&first, &provider).await;
    assert_eq!(provider.requests("/keys"), 2, "within a minute");
    old_keys_outlast_an_empty_answer(&second, &provider).await;
}

/// Anyone can invent tokens, which must not overload the provider.
async fn send_unknown_keys(client: &Client, provider: &IdentityProvider) {
    let tokens: Vec<String> = (0..UNKNOWN_KEYS).map(|_| unknown_key(provider)).collect();
    let sent = futures::stream::iter(&tokens)
        .map(|token| report_sign_out(client, token))
        .buffer_unordered(CONCURRENT_REQUESTS);
    let statuses: BTreeSet<u16> = sent.map(|answer| answer.status).collect().await;
    assert_eq!(statuses, BTreeSet::from([400]));
}

async fn old_keys_outlast_an_empty_answer(client: &Client, provider: &IdentityProvider) {
    let accepted = async || {
        let token = provider.logout_token("1");
        report_sign_out(client, &token).await.status == 200
    };
    assert!(accepted().await, "the node does not know the keys");
    let (before, unknown) = (provider.requests("/keys"), unknown_key(provider));
    provider.reply("/keys", Reply::json(200, &json!({"keys": []})));
    report_sign_out(client, &unknown).await.expect_status(503);
    assert_eq!(provider.requests("/keys"), before + 1);
    assert!(accepted().await, "an empty answer has replaced the keys");
}

/// Returns a token that names a key which the provider does not have.
fn unknown_key(provider: &IdentityProvider) -> String {
    provider.forge(|token| token.header["kid"] = json!(fastrand::u64(..).to_string()));
    let token = provider.logout_token("1");
    provider.recover();
    token
}
