//! People sign out here or at the provider.

use cratekeeper_tests::{
    Answer, CLIENT_ID, Client, Cluster, IdentityProvider, NO_TOKEN, Visitor, signing_in,
};
use reqwest::Method;
use serde_json::json;

use super::{assert_signed_in, link_to_provider, wait_for_login};

const COOKIE: &str = "cratekeeper-session";

#[tokio::test(flavor = "multi_thread")]
async fn sign_out_ends_sessions_on_all_nodes() {
    let provider = IdentityProvider::start().await;
    let mut cluster = signing_in(3, &provider).start().await;
    sessions_end_on_all_nodes(&cluster, &provider).await;
    only_logout_tokens_end_sessions(&cluster, &provider).await;
    another_sign_in_ends_the_session(&cluster).await;
    browsers_sign_out_without_a_majority(&mut cluster).await;
}

/// The browser forgets the secret of the earlier session, so no one could end it any more.
async fn another_sign_in_ends_the_session(cluster: &Cluster) {
    let device = Visitor::new(&cluster.public_url);
    assert_signed_in(&device.sign_in().await);
    let first = device.copy();
    wait_for_login(cluster, &first, Some("alice")).await;
    assert_signed_in(&device.sign_in().await);
    wait_for_login(cluster, &first, None).await;
    let second = device.copy();
    wait_for_login(cluster, &second, Some("alice")).await;
    let form = [("token", cluster.admin_token.as_str()), ("next", "/me")];
    assert_signed_in(&device.submit("/login/token", &form).await);
    wait_for_login(cluster, &second, None).await;
}

/// Someone else may use the browser next.
async fn browsers_sign_out_without_a_majority(cluster: &mut Cluster) {
    let device = Visitor::new(&cluster.public_url);
    assert_signed_in(&device.sign_in().await);
    wait_for_login(cluster, &device, Some("alice")).await;
    for node in &mut cluster.nodes[1..] {
        node.kill();
    }
    assert!(device.cookie(COOKIE).is_some());
    let page = device.submit("/logout", &[]).await.expect_ok("a sign-out");
    assert_eq!(device.cookie(COOKIE), None);
    let page = page.text();
    assert!(page.contains("your session only ends"), "{page}");
}

/// Someone has copied the cookies of a device. After the person has signed out, they must be useless.
pub(crate) async fn sessions_end_on_all_nodes(cluster: &Cluster, provider: &IdentityProvider) {
    provider.set_person(&json!({"sub": "1", "preferred_username": "alice"}));
    let device = Visitor::new(&cluster.public_url);
    assert_signed_in(&device.sign_in().await);
    let copy = device.copy();
    wait_for_login(cluster, &copy, Some("alice")).await;
    let page = device.submit("/logout", &[]).await.expect_ok("a sign-out");
    wait_for_login(cluster, &copy, None).await;
    // The person also signs out at the provider.
    let approved = device.get(&link_to_provider(&page.text())).await;
    let elsewhere = device.get(approved.target()).await;
    device.get(elsewhere.target()).await.expect_ok("a sign-out at the provider");
}

async fn only_logout_tokens_end_sessions(cluster: &Cluster, provider: &IdentityProvider) {
    let (phone, laptop) = (Visitor::new(&cluster.public_url), Visitor::new(&cluster.public_url));
    for device in [&phone, &laptop] {
        assert_signed_in(&device.sign_in().await);
        wait_for_login(cluster, device, Some("alice")).await;
    }
    let client = cluster.nodes[1].client(NO_TOKEN);
    let id_token = provider.job_token(json!({"sub": "1", "nonce": "n"}), CLIENT_ID);
    provider.forge(|token| token.claims["nonce"] = json!("n"));
    let with_nonce = provider.logout_token("1");
    provider.recover();
    for token in [id_token, with_nonce] {
        report_sign_out(&client, &token).await.expect_status(400);
    }
    wait_for_login(cluster, &phone, Some("alice")).await;

    report_sign_out(&client, &provider.logout_token("1")).await.expect_ok("a logout token");
    for device in [&phone, &laptop] {
        wait_for_login(cluster, device, None).await;
    }
}

/// Sends a token like a provider where someone has signed out.
pub(super) async fn report_sign_out(client: &Client, token: &str) -> Answer {
    let headers = [("content-type", "application/x-www-form-urlencoded")];
    let form = format!("logout_token={token}").into();
    let sent = client.try_send(Method::POST, "/login/ended", Some(form), &headers);
    sent.await.expect("the node answers")
}
