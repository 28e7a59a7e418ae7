//! Newcomers choose their login, and cannot get an account of someone else whose login is their name.

use cratekeeper_tests::{Cluster, IdentityProvider, PUBLISHER_SCOPES, Visitor, signing_in};
use serde_json::json;

use super::{assert_refused, assert_signed_in, link_to_provider};

const TAKEN: &str = "the login `bob` is already taken; choose another one, or link the account with one of its tokens";
/// Someone signs in to the account already.
const LINKED: &str = "the login `bob` is already taken; choose another one, or ask an administrator to link the account";

#[tokio::test(flavor = "multi_thread")]
async fn logins_never_link_accounts() {
    let provider = IdentityProvider::start().await;
    let cluster = signing_in(1, &provider).start().await;
    let (url, admin) = (&cluster.public_url, cluster.admin());
    let [bob, dan] = [admin.publisher("bob").await, admin.publisher("dan").await];

    let stranger = named_bob(&provider, url, "1", TAKEN).await;
    choose(&stranger, "login", "bob2").await;
    assert_eq!(stranger.login_at(url).await.as_deref(), Some("bob2"));

    expiring_tokens_link_nothing(&cluster, &provider).await;

    let owner = named_bob(&provider, url, "2", TAKEN).await;
    let guessed = owner.submit("/login/as", &answered("ck_guessed")).await;
    assert!(guessed.status >= 400, "{}", guessed.text());
    choose(&owner, "token", bob.token()).await;
    assert_eq!(owner.login_at(url).await.as_deref(), Some("bob"));

    // Someone has copied his token. It must not lock him out.
    let thief = named_bob(&provider, url, "6", LINKED).await;
    let refused = thief.submit("/login/as", &answered(bob.token())).await;
    let reason = "someone already signs in to the account `bob`";
    assert_refused(&refused, 403, reason);
    assert_eq!(thief.login_at(url).await, None);
    assert_eq!(owner.login_at(url).await.as_deref(), Some("bob"));

    // The provider has lost its data, so it knows the same person under another ID.
    let owner = named_bob(&provider, url, "3", LINKED).await;
    let page = owner.sign_in().await.text();
    let (_, identity) =
        page.split_once("cratekeeper account link bob ").expect("a command for an administrator");
    let link = ["account", "link", "bob", &identity[..64]];
    cluster.cli(&link).ok().await;
    assert_signed_in(&owner.sign_in().await);
    assert_eq!(owner.login_at(url).await.as_deref(), Some("bob"));
    named_bob(&provider, url, "2", LINKED).await;

    // Dan proves that the account is his, but Carol continues at his computer.
    let shared = named_bob(&provider, url, "4", LINKED).await;
    let link = answer(&shared, "token", dan.token()).await;
    provider.set_person(&json!({"sub": "5", "preferred_username": "carol"}));
    confirm(&shared, &link).await;
    assert_eq!(shared.login_at(url).await.as_deref(), Some("carol"));
}

/// A stranger has got a token of `bob` that expires soon. It must not give permanent access to the account.
pub(crate) async fn expiring_tokens_link_nothing(cluster: &Cluster, provider: &IdentityProvider) {
    let soon = time::OffsetDateTime::now_utc() + time::Duration::hours(1);
    let soon = soon.format(&time::format_description::well_known::Rfc3339);
    let short =
        json!({"name": "short", "scopes": PUBLISHER_SCOPES, "expires_at": soon.expect("a time")});
    let (_, short) = cluster.admin().create_token("bob", &short).await;
    let stranger = named_bob(provider, &cluster.public_url, "7", TAKEN).await;
    let refused = stranger.submit("/login/as", &answered(&short)).await;
    assert_refused(&refused, 403, "use one that does not expire");
}

#[tokio::test(flavor = "multi_thread")]
async fn newcomers_choose_their_login() {
    let provider = IdentityProvider::start().await;
    provider.set_person(&json!({"sub": "1", "preferred_username": "alice"}));
    let cluster = signing_in(1, &provider).start().await;
    let url = &cluster.public_url;
    let device = Visitor::new(url);
    let form = [("login", "not a login"), ("next", "/me")];
    let refused = device.submit("/login/as", &form).await;
    assert_refused(&refused, 400, "invalid login `not a login`");
    assert!(refused.text().contains("value=\"not-a-login\""));
    choose(&device, "login", "Fox-1").await;
    assert_eq!(device.login_at(url).await.as_deref(), Some("fox-1"));
    // The account exists now.
    choose(&device, "login", "fox-2").await;
    assert_eq!(device.login_at(url).await.as_deref(), Some("fox-1"));

    // Someone chooses a login, but Bob signs in at this computer.
    provider.set_person(&json!({"sub": "2", "preferred_username": "bob"}));
    let device = Visitor::new(url);
    answer(&device, "login", "fox-3").await;
    assert_signed_in(&device.sign_in().await);
    assert_eq!(device.login_at(url).await.as_deref(), Some("bob"));

    // A login is permanent, so the page asks before letters are replaced.
    provider.set_person(&json!({"sub": "3", "preferred_username": "Jürgen.Müller"}));
    let device = Visitor::new(url);
    let question = device.sign_in().await;
    let reason = "`jürgen.müller` is not a valid login";
    assert_refused(&question, 400, reason);
    assert!(question.text().contains("value=\"jurgen.muller\""));
    choose(&device, "login", "juergen.mueller").await;
    let login = device.login_at(url).await;
    assert_eq!(login.as_deref(), Some("juergen.mueller"));

    // No page has asked for a token.
    let form = [("token", cluster.admin_token.as_str()), ("next", "/me")];
    let refused = Visitor::new(url).submit("/login/as", &form).await;
    assert_refused(&refused, 401, "this sign-in has expired; sign in again");
}

/// Someone else with the name `bob` tries to sign in.
async fn named_bob(
    provider: &IdentityProvider,
    url: &str,
    subject: &str,
    refusal: &str,
) -> Visitor {
    provider.set_person(&json!({"sub": subject, "preferred_username": "bob"}));
    let device = Visitor::new(url);
    assert_refused(&device.sign_in().await, 409, refusal);
    assert_eq!(device.login_at(url).await, None);
    device
}

/// The form with which someone proves that an account is theirs.
fn answered(token: &str) -> [(&str, &str); 2] {
    [("token", token), ("next", "/me")]
}

/// Answers which account to use, and confirms it with a sign-in.
async fn choose(device: &Visitor, field: &str, text: &str) {
    let link = answer(device, field, text).await;
    confirm(device, &link).await;
}

/// Signs in with the link to the provider.
async fn confirm(device: &Visitor, link: &str) {
    let approved = device.get(link).await;
    assert_signed_in(&device.get(approved.target()).await);
}

/// Answers which account to use. Returns the link to the provider.
async fn answer(device: &Visitor, field: &str, text: &str) -> String {
    let form = [(field, text), ("next", "/me")];
    let page = device.submit("/login/as", &form).await;
    link_to_provider(&page.expect_ok("an answer").text())
}
