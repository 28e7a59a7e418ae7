//! Links that complete a sign-in work only once, and only in the browser that has begun it. Otherwise, people could be signed in to the account
//! of someone else.

use cratekeeper_tests::{IdentityProvider, Visitor, signing_in};
use serde_json::json;

use super::{assert_refused, assert_signed_in};

#[tokio::test(flavor = "multi_thread")]
async fn forged_sign_in_links_are_rejected() {
    let provider = IdentityProvider::start().await;
    provider.set_person(&json!({"sub": "2", "preferred_username": "bob"}));
    let cluster = signing_in(1, &provider).start().await;
    let url = &cluster.public_url;
    let start = "/login?to=/me";
    // Bob sends Alice the link with which the provider has led him back.
    let bob = Visitor::new(url);
    let link = bob.visit_provider(start).await;
    let (without_state, _) = link.split_once("&state=").expect("a state");
    let alice = Visitor::new(url);
    let reason = "this sign-in has expired, or it was begun in another browser; sign in again";
    assert_refused(&alice.get(&link).await, 400, reason);
    // She is about to sign in herself.
    let own = alice.visit_provider(start).await;
    for link in [link.as_str(), without_state] {
        assert_refused(&alice.get(link).await, 400, reason);
    }
    assert_eq!(alice.login_at(url).await, None);
    assert_eq!(provider.requests("/token"), 0);
    assert_signed_in(&alice.get(&own).await);
    // She goes back in the history of her browser.
    assert_signed_in(&alice.get(&own).await);
    let first_tab = alice.visit_provider(start).await;
    let second_tab = alice.visit_provider("/login?to=/search").await;
    assert_signed_in(&alice.get(&first_tab).await);
    assert_eq!(alice.get(&second_tab).await.target(), "/search");

    let copy = bob.copy();
    assert_signed_in(&bob.get(&link).await);
    let again = copy.get(&link).await;
    let reason = "cannot sign in: the provider does not accept the code, which works only once";
    assert_refused(&again, 401, reason);
    assert_eq!(copy.login_at(url).await, None);

    let elsewhere = "/login?to=https://example.com/";
    let back = copy.visit_provider(elsewhere).await;
    assert_eq!(copy.get(&back).await.target(), "/");
}
