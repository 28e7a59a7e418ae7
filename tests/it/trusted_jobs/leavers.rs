//! People who leave the company or a team keep no access through their pipelines.

use cratekeeper_tests::{IdentityProvider, Package, Visitor, gitlab_job};
use serde_json::{Value, json};

use super::{accepting, assert_refused};

fn pipeline(project: &str, scopes: &[&str], krate: &str) -> Value {
    json!({"login": format!("gitlab.{}", project.replace('/', ".")), "issuer": "gitlab",
        "claims": {"project_path": project}, "scopes": scopes, "crates": [krate]})
}

#[tokio::test(flavor = "multi_thread")]
async fn only_repositories_of_the_company_outlive_their_creator() {
    let gitlab = IdentityProvider::start().await;
    let required = vec!["project_path=tools/*|Acme/*"];
    let setup = accepting(1, "gitlab", &gitlab).set("issuer.gitlab.required_claims", required);
    let cluster = setup.set("registry.read_access", "authenticated").start().await;
    let admin = cluster.admin();
    admin.publish(&Package::new("anvils", "1.0.0")).await.expect_ok("a crate");
    let bob = admin.publisher("bob").await;
    let personal = bob.trust(pipeline("bob/notes", &["read"], "notes")).await;
    let of_team = bob.trust(pipeline("acme/shop", &["read"], "shop")).await;

    let printed = cluster.cli("account disable bob").succeeds().await.stderr;
    let visitor = Visitor::new(&cluster.public_url).with_token(&cluster.admin_token);
    let page = visitor.get("/admin/accounts/bob").await.expect_ok("the page").text();
    for (id, login) in [(personal, "gitlab.bob.notes"), (of_team, "gitlab.acme.shop")] {
        assert!(printed.contains(&format!("{id} acts as {login}")), "{printed}");
        assert!(page.contains(login), "{page}");
    }

    let download = async |project: &str| {
        let token = gitlab.job_token(gitlab_job(&gitlab, project), &cluster.public_url);
        admin.with_token(&token).download("anvils", "1.0.0").await
    };
    download("acme/shop").await.expect_ok("the pipeline of a team");
    assert_refused(&download("bob/notes").await, 401, "`required_claims` do not allow");
}
