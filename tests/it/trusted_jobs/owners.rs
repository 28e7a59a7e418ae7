//! Owners set up pipelines for their crates themselves. Neither they nor the jobs get more rights than before.

use cratekeeper_domain::Login;
use cratekeeper_tests::{Answer, Client, IdentityProvider, Package, gitlab_job};
use serde_json::{Value, json};

use super::{accepting, assert_refused};

#[tokio::test(flavor = "multi_thread")]
async fn owners_gain_no_rights_from_pipelines() {
    let gitlab = IdentityProvider::start().await;
    let setup = accepting(1, "gitlab", &gitlab);
    let cluster = setup.start().await;
    let admin = cluster.admin();
    let alice = admin.publisher("alice").await;
    let bob = admin.publisher("bob").await;
    for (owner, name) in [(&alice, "anvils"), (&alice, "hammers"), (&bob, "tongs")] {
        owner.publish(&Package::new(name, "1.0.0")).await.expect_ok(name);
    }
    let narrow = json!({"name": "narrow", "scopes": ["change-owners", "publish-update", "read"],
        "crates": ["hammers"]});
    let narrow = alice.with_token(&admin.create_token("alice", &narrow).await.1);

    let login = "gitlab.acme.anvils";
    let pipeline = json!({"login": login, "issuer": "gitlab", "crates": ["anvils"],
        "claims": {"project_path": "acme/anvils"}});
    let with = |field: &str, value: Value| {
        let mut changed = pipeline.clone();
        changed[field] = value;
        changed
    };
    assert_limits(&alice, &narrow, &pipeline).await;
    let first = alice.trust(pipeline.clone()).await;
    let owners = alice.get("/api/v1/crates/anvils/owners").await.json();
    let shown = |owner: &Value| owner["login"] == login && owner["name"] == "pipeline";
    assert!(owners["users"].as_array().is_some_and(|it| it.iter().any(shown)), "{owners}");
    // Otherwise, bob's repository could publish alice's crate.
    let bobs = with("claims", json!({"project_path": "bob/anvils"}));
    let refused = bob.post("/api/v1/trusts", &bobs).await;
    assert_refused(&refused, 403, "it is not yours alone");

    let token = gitlab.job_token(gitlab_job(&gitlab, "acme/anvils"), &cluster.public_url);
    let job = admin.with_token(&token);
    let publish = async |name: &str| -> Answer { job.publish(&Package::new(name, "1.1.0")).await };
    publish("anvils").await.expect_ok("the crate of the pipeline");
    for name in ["anvils-new", "hammers", "tongs"] {
        let refused = publish(name).await;
        assert_eq!(refused.status, 403, "{name}: {}", refused.text());
    }
    let tokens = format!("/api/v1/accounts/{login}/tokens");
    let new_token = json!({"name": "for later", "scopes": ["read"]});
    let refused = job.post(&tokens, &new_token).await;
    assert_refused(&refused, 403, "pipelines cannot issue tokens");
    let refused = job.post("/api/v1/trusts", &bobs).await;
    assert_refused(&refused, 403, "pipelines cannot trust other pipelines");
    // Otherwise, a job that may only read could stop the releases of others.
    let refused = job.delete(&format!("/api/v1/accounts/{login}/sessions")).await;
    assert_refused(&refused, 403, "pipelines cannot change the account");
    let refused = job.get(&tokens).await;
    assert_refused(&refused, 403, "neither see nor revoke");

    // Another crate from the same repository. If it were another trusted pipeline, jobs would match both.
    let next = with("crates", json!(["hammers"]));
    assert_eq!(alice.trust(next).await, first);
    a_new_scope_must_name_all_packages(&alice, with("crates", json!(["hammers"]))).await;
    publish("hammers").await.expect_ok("the next crate");
    let again = job.publish(&Package::new("anvils", "1.2.0")).await;
    again.expect_ok("the first crate");

    owners_share_repositories(&alice, &bob, &pipeline, &first).await;
    publish("tongs").await.expect_ok("the crate of another owner");
    // GitLab has only one project with this name, in any spelling.
    let other = gitlab.job_token(gitlab_job(&gitlab, "Acme/Anvils"), &cluster.public_url);
    let (other, next) = (admin.with_token(&other), Package::new("anvils", "1.2.1"));
    let again = other.publish(&next).await;
    again.expect_ok("another spelling");

    // The job has begun its session before the trusted pipeline is replaced. It also publishes bob's crate.
    let path = format!("/api/v1/trusts/{first}");
    assert_refused(&alice.delete(&path).await, 403, "you do not own all packages");
    admin.delete(&path).await.expect_ok("the removal of a pipeline");
    let refused = job.publish(&Package::new("anvils", "1.3.0")).await;
    assert_refused(&refused, 401, "no trusted pipeline matches this job");
    let second = alice.trust(pipeline.clone()).await;
    let again = job.publish(&Package::new("anvils", "1.3.0")).await;
    again.expect_ok("a publish by the new pipeline");
    let removed = alice.delete(&format!("/api/v1/trusts/{second}")).await;
    removed.expect_ok("the removal by the owner of all its packages");
}

/// The pipeline is for `anvils` and `hammers`. Its jobs could otherwise yank versions of both.
async fn a_new_scope_must_name_all_packages(alice: &Client, mut for_hammers: Value) {
    for_hammers["scopes"] = json!(["yank"]);
    let refused = alice.post("/api/v1/trusts", &for_hammers).await;
    let advice = "`--package 'anvils,hammers' --scope read,publish-update,yank`";
    assert_refused(&refused, 409, advice);
}

#[tokio::test(flavor = "multi_thread")]
async fn pipelines_keep_the_login_from_an_older_release() {
    let gitlab = IdentityProvider::start().await;
    let setup = accepting(1, "gitlab", &gitlab);
    let cluster = setup.start().await;
    let admin = cluster.admin();
    let pipeline = |login: &str, krate: &str| {
        json!({"login": login, "issuer": "gitlab", "crates": [krate],
            "claims": {"project_path": "acme/anvils.rs"}})
    };
    let older = "gitlab.acme.anvils.rs";
    let first = admin.trust(pipeline(older, "anvils")).await;
    let claims = [("project_path".to_owned(), "acme/anvils.rs".to_owned())];
    let usual = Login::of_jobs("gitlab", &claims.into()).expect("a login");
    assert_ne!(usual.as_str(), older);
    let next = pipeline(usual.as_str(), "hammers");
    let next = admin.post("/api/v1/trusts", &next).await;
    let next = next.expect_ok("another crate").json();
    assert_eq!((&next["id"], &next["login"]), (&json!(first), &json!(older)));
    let removed = admin.delete(&format!("/api/v1/trusts/{first}")).await;
    removed.expect_ok("the removal of a pipeline");
    let again = pipeline(usual.as_str(), "anvils");
    let again = admin.post("/api/v1/trusts", &again).await;
    assert_eq!(again.expect_ok("a new pipeline").json()["login"], older);
}

/// Sets up pipelines of repositories that contain crates of two owners. Alice trusts `pipeline`, and its ID is `first`.
async fn owners_share_repositories(alice: &Client, bob: &Client, pipeline: &Value, first: &str) {
    let mut bobs = pipeline.clone();
    bobs["crates"] = json!(["tongs"]);
    assert_eq!(bob.trust(bobs).await, first);
    // A repository in which each owner has a pipeline.
    for (owner, name, branch) in [(alice, "anvils", "a"), (bob, "tongs", "b")] {
        let own = json!({"login": "gitlab.acme.tools", "issuer": "gitlab", "crates": [name],
            "claims": {"project_path": "acme/tools", "ref": branch}});
        let created = owner.post("/api/v1/trusts", &own).await;
        let created = created.expect_ok(name).json();
        assert_eq!(created["owned_crates"], json!([name]));
    }
}

/// Checks which pipelines an owner cannot set up. `narrow` is a client with a token for another crate.
async fn assert_limits(owner: &Client, narrow: &Client, pipeline: &Value) {
    let with = |field: &str, value: Value| {
        let mut changed = pipeline.clone();
        changed[field] = value;
        changed
    };
    let whole_group = json!({"namespace_path": "acme"});
    for (creator, new, reason) in [
        (owner, with("scopes", json!(["admin"])), "does not have the scope `admin`"),
        (owner, with("claims", whole_group), "only administrators can trust a whole group"),
        (owner, with("crates", json!([])), "name the crates that the jobs may change"),
        (owner, with("login", json!("bob")), "it is not yours alone"),
        (owner, with("login", json!("dave")), "let these jobs act as `gitlab.acme.anvils`"),
        (narrow, pipeline.clone(), "not valid for all packages"),
    ] {
        let refused = creator.post("/api/v1/trusts", &new).await;
        assert_refused(&refused, 403, reason);
    }
}
