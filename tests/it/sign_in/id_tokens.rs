//! The provider, or someone who pretends to be the provider, sends a wrong ID token.

use cratekeeper_tests::{CLIENT_ID, IdentityProvider, Jwt, JwtKey, Reply, Visitor, signing_in};
use serde_json::{Value, json};

use super::{assert_refused, assert_signed_in};

/// A change of a token, and the beginning of the reason why nodes reject it.
type Forgery = (fn(&mut Jwt), &'static str);

#[rustfmt::skip]
const FORGERIES: [Forgery; 16] = [
    (|it| it.claims["iss"] = json!("https://example.com"), "its issuer is"),
    (|it| it.claims["aud"] = json!("another-client"), "its audience is"),
    (|it| it.claims["aud"] = json!([CLIENT_ID, "another-client"]), "its audience is"),
    (|it| it.claims["nonce"] = json!("another"), "it belongs to another sign-in"),
    (|it| it.claims["nonce"] = Value::Null, "it belongs to another sign-in"),
    (|it| it.claims["exp"] = json!(1_700_000_000), "it expired"),
    (|it| it.claims["exp"] = json!("tomorrow"), "the claim `exp` is not a time in seconds"),
    (|it| it.claims["exp"] = Value::Null, "it has no claim `exp`"),
    (|it| it.claims["iat"] = json!(4_000_000_000_u64), "it is not valid for another"),
    (|it| it.header["typ"] = json!("logout+jwt"), "it is a logout token"),
    (|it| it.header["alg"] = json!("none"), "its header is invalid, or names an unsupported algorithm"),
    (|it| it.header["alg"] = json!("HS256"), "issuer http"),
    (|it| it.header["kid"] = json!("unknown"), "issuer http"),
    (|it| it.key = JwtKey::rs256(), "issuer http"),
    (|it| it.claims["sub"] = Value::Null, "the OIDC token is for"),
    (|it| it.claims["hd"] = json!("example.org"), "the claim `hd` is"),
];

#[tokio::test(flavor = "multi_thread")]
async fn invalid_id_tokens_are_rejected() {
    let provider = IdentityProvider::start().await;
    let person =
        json!({"sub": "1", "preferred_username": "alice", "hd": "example.com", "groups": []});
    provider.set_person(&person);
    let setup = signing_in(1, &provider).set("sign_in.required_claims", vec!["hd=example.com"]);
    let cluster = setup.start().await;
    let (url, sequence) = (&cluster.public_url, cluster.admin().sequence().await);
    for (forge, cause) in FORGERIES {
        provider.forge(forge);
        let device = Visitor::new(url);
        let is_about_the_person = ["the OIDC token", "the claim `hd`"];
        let action = if is_about_the_person.iter().any(|it| cause.starts_with(it)) {
            "sign in"
        } else {
            "verify the OIDC token"
        };
        let reason = format!("cannot {action}: {cause}");
        assert_refused(&device.sign_in().await, 401, &reason);
        assert_eq!(device.login_at(url).await, None, "{cause}");
    }
    provider.recover();

    // The token contains no groups, so the node requests them, and gets those of someone else.
    let without_groups = json!({"sub": "1", "preferred_username": "alice", "hd": "example.com"});
    provider.set_person(&without_groups);
    let someone_else = json!({"sub": "2", "groups": ["platform-admins"]});
    provider.reply("/userinfo", Reply::json(200, &someone_else));
    let device = Visitor::new(url);
    let reason = "cannot sign in: the OIDC token is for";
    assert_refused(&device.sign_in().await, 401, reason);
    assert_eq!(cluster.admin().sequence().await, sequence);
    provider.recover();
    assert_signed_in(&device.sign_in().await);
}
