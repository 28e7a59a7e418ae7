//! Lets people sign in and jobs publish, before a registry is frozen.

use cratekeeper_tests::{IdentityProvider, NO_TOKEN, Visitor, gitlab_job};
use serde_json::json;

use crate::frozen::script::Registry;

pub(super) fn settings(provider: &IdentityProvider) -> toml::Table {
    let sign_in = provider.sign_in_settings().into_iter();
    let issuer = ("issuer.gitlab".to_owned(), provider.issuer_settings().into());
    sign_in.map(|(key, value)| (format!("sign_in.{key}"), value)).chain([issuer]).collect()
}

/// Leaves one session that has ended, and one that has not.
pub(super) async fn sign_in(registry: &Registry, provider: &IdentityProvider) {
    let url = &registry.cluster().public_url;
    for login in ["erin", "frank"] {
        let person = json!({"sub": login, "preferred_username": login, "groups": ["rust"]});
        provider.set_person(&person);
        let visitor = Visitor::new(url);
        assert_eq!(visitor.sign_in().await.target(), "/me");
        if login == "frank" {
            visitor.submit("/logout", &[]).await;
        }
    }
    registry.client("admin").delete("/api/v1/accounts/frank/sessions").await.expect_success();
}

pub(super) async fn publish_as_job(registry: &Registry, gitlab: &IdentityProvider) {
    let admin = registry.client("admin");
    let trust = |project: &str| {
        json!({"login": format!("gitlab.acme.{project}"), "issuer": "gitlab", "crates": [project],
            "claims": {"project_path": format!("acme/{project}")}})
    };
    let ended = admin.trust(trust("ended")).await;
    admin.delete(&format!("/api/v1/trusts/{ended}")).await.expect_success();
    admin.must_publish("robots", "1.0.0").await;
    admin.trust(trust("robots")).await;
    let owner = json!({"users": ["gitlab.acme.robots"]});
    admin.put_json("/api/v1/crates/robots/owners", &owner).await.expect_success();

    let url = &registry.cluster().public_url;
    let request = json!({"jwt": gitlab.job_token(gitlab_job(gitlab, "acme/robots"), url)});
    let stranger = admin.with_token(NO_TOKEN);
    let answer = stranger.post("/api/v1/trusted_publishing/tokens", &request).await;
    let exchanged = answer.expect_ok("an exchange").json();
    let job = admin.with_token(exchanged["token"].as_str().expect("a token"));
    job.must_publish("robots", "1.1.0").await;
}
