//! Tests of sign-ins with a provider on this machine.

use std::fs;

use cratekeeper_base::now_ms;
use insta::assert_snapshot;
use jsonwebtoken::Algorithm;
use serde_json::{Value, json};
use url::Url;

use crate::published::Metadata;
use crate::test_provider::{TestKey, TestProvider, changed, sign_in_options};
use crate::{PendingSignIn, Person, Provider, SignInOptions};

/// A person who signs in, as seen by the provider.
struct Visit {
    server: TestProvider,
    key: TestKey,
    provider: Provider,
    pending: PendingSignIn,
    /// Parameters of the URL to which the person was sent.
    sent: Vec<(String, String)>,
}

impl Visit {
    async fn begin(change: impl FnOnce(&mut SignInOptions)) -> Visit {
        let key = TestKey::new("a", Algorithm::ES256);
        let server = TestProvider::start(&key).await;
        let mut options = sign_in_options(&server.url());
        change(&mut options);
        let provider = Provider::new(&options).unwrap();
        let (url, pending) = provider.begin(now_ms()).await.unwrap();
        assert!(url.starts_with(&format!("{}/authorize?", server.url())));
        let url = Url::parse(&url).unwrap();
        let sent = url.query_pairs().into_owned().collect();
        Visit { server, key, provider, pending, sent }
    }

    fn sent(&self, name: &str) -> &str {
        let mut sent = self.sent.iter().filter(|(sent, _)| sent == name);
        let (_, value) = sent.next().unwrap();
        assert!(sent.next().is_none(), "{name} is sent twice");
        value
    }

    /// Exchanges the code. The ID token has these changes.
    async fn finish(&self, changes: Value) -> Result<Person, String> {
        let claims = self.server.claims(json!({
            "aud": "crates",
            "nonce": self.sent("nonce"),
            "preferred_username": "alice",
            "groups": ["staff"],
        }));
        let tokens = json!({
            "access_token": "hidden-access",
            "token_type": "Bearer",
            "id_token": self.key.sign(&changed(claims, changes)),
        });
        self.server.answer("/token", 200, &tokens);
        self.exchange().await
    }

    async fn exchange(&self) -> Result<Person, String> {
        let person = self.provider.finish(&self.pending, "hidden-code", now_ms()).await;
        person.map_err(|fault| {
            let text = fault.to_string();
            assert!(!text.contains("hidden"), "{text}");
            text.replace(&self.server.url(), "http://a.test")
        })
    }
}

#[tokio::test]
async fn a_sign_in_uses_pkce_and_hides_its_nonce() {
    let visit = Visit::begin(|_| {}).await;
    let PendingSignIn { state, nonce, verifier } = &visit.pending;
    assert_eq!(visit.sent("state"), state);
    assert_eq!(visit.sent("response_type"), "code");
    assert_eq!(visit.sent("client_id"), "crates");
    assert_eq!(visit.sent("redirect_uri"), "https://crates.test/login/done");
    assert_eq!(visit.sent("scope"), "openid profile");
    assert_eq!(visit.sent("code_challenge_method"), "S256");
    for secret in [nonce, verifier] {
        assert!(secret.len() >= 43);
        assert!(visit.sent.iter().all(|(_, value)| value != secret));
    }
    let person = visit.finish(json!({})).await.unwrap();
    let expected = Person {
        issuer: visit.server.url(),
        subject: "1".to_owned(),
        login: Some("alice".to_owned()),
        groups: Some(vec!["staff".to_owned()]),
        has_more_groups: false,
    };
    assert_eq!(person, expected);
    let request = &visit.server.requests("/token")[0];
    for sent in [
        "grant_type=authorization_code",
        "code=hidden-code",
        "redirect_uri=https%3A%2F%2Fcrates.test%2Flogin%2Fdone",
        &format!("code_verifier={verifier}"),
    ] {
        assert!(request.contains(sent), "{sent} is missing in {request}");
    }
    // The ID token contained all claims.
    assert!(visit.server.requests("/userinfo").is_empty());
}

#[tokio::test]
async fn id_tokens_of_other_sign_ins_are_rejected() {
    let visit = Visit::begin(|_| {}).await;
    let refused = async |changes: Value| visit.finish(changes).await.unwrap_err();
    assert_snapshot!(refused(json!({"nonce": visit.pending.nonce})).await, @"cannot verify the OIDC token: it belongs to another sign-in. Sign in again");
    assert_snapshot!(refused(json!({"nonce": null})).await, @"cannot verify the OIDC token: it belongs to another sign-in. Sign in again");
    assert_snapshot!(refused(json!({"aud": "other"})).await, @r#"cannot verify the OIDC token: its audience is "other" and its `azp` is missing, but "crates" is expected"#);
    assert!(refused(json!({"exp": 1})).await.contains("the OIDC token: it expired"));
}

#[tokio::test]
async fn the_current_client_secret_is_sent_as_the_provider_expects() {
    let scratch = tempfile::tempdir().unwrap();
    let file = scratch.path().join("secret");
    let visit = Visit::begin(|options| options.client_secret_file = Some(file.clone())).await;
    fs::write(&file, "old\n").unwrap();
    visit.finish(json!({})).await.unwrap();
    fs::write(&file, "new\n").unwrap();
    visit.finish(json!({})).await.unwrap();
    let requests = visit.server.requests("/token");
    // "crates:old" and "crates:new"
    assert!(requests[0].contains("authorization: Basic Y3JhdGVzOm9sZA==\r\n"));
    assert!(requests[1].contains("authorization: Basic Y3JhdGVzOm5ldw==\r\n"));

    let methods = json!({"token_endpoint_auth_methods_supported": ["client_secret_post"]});
    visit.server.configure(methods);
    visit.provider.check().await.unwrap();
    visit.finish(json!({})).await.unwrap();
    let request = &visit.server.requests("/token")[2];
    assert!(request.contains("client_id=crates&client_secret=new"));
    assert!(!request.contains("authorization: "));
}

#[tokio::test]
async fn refused_codes_are_explained_without_the_code() {
    let visit = Visit::begin(|_| {}).await;
    let answer = |status: u16, error: &str| {
        let answer = json!({"error": error, "error_description": "hidden-code"});
        visit.server.answer("/token", status, &answer);
    };
    answer(400, "invalid_grant");
    assert_snapshot!(visit.exchange().await.unwrap_err(), @"cannot sign in: the provider does not accept the code, which works only once. Sign in again");
    for error in ["invalid_client", "unauthorized_client"] {
        answer(401, error);
        assert_eq!(
            visit.exchange().await.unwrap_err(),
            "cannot sign in: the provider does not accept the client. Check `client_id` and `client_secret_file`"
        );
    }
    answer(502, "");
    assert_snapshot!(visit.exchange().await.unwrap_err(), @"cannot sign in: no usable answer from http://a.test/token: it returned 502 Bad Gateway");
    visit.server.answer("/token", 200, &json!(["hidden-code"]));
    assert_snapshot!(visit.exchange().await.unwrap_err(), @"cannot sign in: the provider's answer to the code is invalid");
    let without = json!({"access_token": "hidden-access", "token_type": "Bearer"});
    visit.server.answer("/token", 200, &without);
    assert_snapshot!(visit.exchange().await.unwrap_err(), @"cannot verify the OIDC token: the provider has not returned one");
}

#[tokio::test]
async fn userinfo_adds_missing_claims_of_the_same_person() {
    let visit = Visit::begin(|_| {}).await;
    let userinfo = json!({"sub": "1", "preferred_username": "bob", "groups": ["a", "b"]});
    visit.server.answer("/userinfo", 200, &userinfo);
    let person = visit.finish(json!({"groups": null})).await.unwrap();
    assert_eq!(person.groups, Some(vec!["a".to_owned(), "b".to_owned()]));
    assert_eq!(person.login.as_deref(), Some("alice"));
    let request = &visit.server.requests("/userinfo")[0];
    assert!(request.contains("authorization: Bearer hidden-access\r\n"));

    visit.server.answer("/userinfo", 200, &json!({"sub": "2"}));
    let refused = visit.finish(json!({"groups": null})).await.unwrap_err();
    assert_snapshot!(refused, @r#"cannot sign in: the OIDC token is for "1", but the provider's userinfo is for "2""#);

    // Only the groups can stay unknown. All other claims are necessary.
    visit.server.answer("/userinfo", 403, &json!({}));
    let person = visit.finish(json!({"groups": null})).await.unwrap();
    assert_eq!(person.groups, None);
    let refused = visit.finish(json!({"preferred_username": null})).await;
    assert_snapshot!(refused.unwrap_err(), @"cannot sign in: no usable answer from http://a.test/userinfo: it returned 403 Forbidden");

    visit.server.configure(json!({"userinfo_endpoint": null}));
    visit.provider.check().await.unwrap();
    let person = visit.finish(json!({"groups": null})).await.unwrap();
    assert_eq!(person.groups, Some(Vec::new()));
}

#[tokio::test]
async fn logout_tokens_name_the_person_who_has_signed_out() {
    let visit = Visit::begin(|options| options.subject_claim = "oid".to_owned()).await;
    let issuer = visit.server.url();
    let signed_out = async |changes: Value| {
        let token = visit.key.sign(&visit.server.claims(changes));
        let ended = visit.provider.signed_out(&token, now_ms()).await;
        ended.map_err(|fault| fault.to_string())
    };
    let events = json!({"http://schemas.openid.net/event/backchannel-logout": {}});
    let ended = signed_out(json!({"events": events, "oid": "2"})).await;
    assert_eq!(ended, Ok((issuer, "2".to_owned())));

    let refused = async |changes: Value| signed_out(changes).await.unwrap_err();
    assert_snapshot!(refused(json!({"nonce": "x"})).await, @"cannot verify the logout token: it is not a logout token");
    // `sub` is the ID of another person.
    for lacking in [json!({"events": events}), json!({"events": events, "oid": ""})] {
        assert_eq!(
            refused(lacking).await,
            "cannot verify the logout token: it names no person, because the claim `oid` is missing"
        );
    }
    assert_snapshot!(refused(json!({"events": events, "aud": "other"})).await, @r#"cannot verify the logout token: its audience is "other" and its `azp` is missing, but "crates" is expected"#);
}

#[tokio::test]
async fn people_can_also_sign_out_at_the_provider() {
    let visit = Visit::begin(|_| {}).await;
    let (url, pending) = visit.provider.begin_sign_out(now_ms()).await.unwrap();
    assert!(url.contains("/authorize?") && url.ends_with("&prompt=none"));
    let tokens = json!({"access_token": "a", "token_type": "Bearer", "id_token": "i.d.t"});
    visit.server.answer("/token", 200, &tokens);
    let url = async |code: Option<&str>| {
        visit.provider.sign_out_url(&pending, code, now_ms()).await.unwrap()
    };
    let plain = format!("{}/logout?client_id=crates", visit.server.url());
    assert_eq!(url(Some("code")).await, format!("{plain}&id_token_hint=i.d.t"));
    assert_eq!(url(None).await, plain);
    let changes = json!({"end_session_endpoint": null});
    visit.server.configure(changes);
    visit.provider.check().await.unwrap();
    assert!(visit.provider.begin_sign_out(now_ms()).await.is_none());
}

#[test]
fn a_check_finds_providers_that_do_not_fit() {
    let check = |issuer: &str, change: fn(&mut SignInOptions)| {
        let mut options = sign_in_options(issuer);
        change(&mut options);
        let metadata: Metadata = serde_json::from_value(json!({
            "authorization_endpoint": "https://login.test/authorize",
            "token_endpoint": "https://login.test/token",
            "claims_supported": ["sub", "email"],
        }))
        .unwrap();
        Provider::new(&options).unwrap().compare(&metadata)
    };
    let with_email = |options: &mut SignInOptions| options.login_claim = "email".to_owned();
    assert_eq!(check("https://login.test", with_email), Ok(()));
    let with_own = |options: &mut SignInOptions| options.login_claim = "employee".to_owned();
    assert_eq!(check("https://login.test", with_own), Ok(()));
    assert_snapshot!(check("https://login.test", |_| {}).unwrap_err(), @"issuer https://login.test does not support the claim `preferred_username`. Choose another `login_claim`");
}

#[test]
fn invalid_options_are_explained() {
    let refused = |change: fn(&mut SignInOptions)| {
        let mut options = sign_in_options("https://login.test");
        change(&mut options);
        Provider::new(&options).err().unwrap().to_string()
    };
    assert_snapshot!(refused(|options| options.scopes.clear()), @r#"the scopes must contain "openid""#);
    assert_snapshot!(refused(|options| options.redirect_url.clear()), @r#"invalid URL "": relative URL without a base"#);
}
