//! Several trusted pipelines can match a job. The one with the most claims applies.

use cratekeeper_tests::{IdentityProvider, Package, gitlab_job};
use serde_json::{Value, json};

use super::{accepting, assert_refused, publish_anvils};

#[tokio::test(flavor = "multi_thread")]
async fn the_most_specific_pipeline_decides() {
    let gitlab = IdentityProvider::start().await;
    let setup = accepting(1, "gitlab", &gitlab);
    let cluster = setup.start().await;
    let admin = cluster.admin();
    let first = admin.publish(&Package::new("anvils", "1.0.0")).await;
    first.expect_ok("a crate");
    let create = async |login: &str, scope: &str, claims: &[(&str, &str)]| {
        let claims: Value = claims.iter().copied().collect();
        let new = json!({"login": login, "issuer": "gitlab", "claims": claims, "scopes": [scope],
            "crates": ["anvils"]});
        admin.trust(new).await
    };
    let release = gitlab_job(&gitlab, "acme/anvils");
    let mut test = release.clone();
    test["ref_protected"] = "false".into();

    let project = ("project_path", "acme/anvils");
    let protected = ("ref_protected", "true");
    create("releases", "publish-update", &[project, protected]).await;
    let published = publish_anvils(&cluster, &gitlab, &release, "1.1.0").await;
    published.expect_ok("a release");
    let refused = publish_anvils(&cluster, &gitlab, &test, "1.2.0").await;
    let other_claim =
        r#"cannot act as releases: ref_protected is "false", but the trusted pipeline"#;
    assert_refused(&refused, 401, other_claim);

    // A wider pipeline lets the test read, but it takes no rights from the release.
    let group = create("builds", "read", &[("namespace_path", "acme")]).await;
    let refused = publish_anvils(&cluster, &gitlab, &test, "1.2.0").await;
    assert_refused(&refused, 403, "`publish-update`");
    let published = publish_anvils(&cluster, &gitlab, &release, "1.2.0").await;
    published.expect_ok("a release that matches two pipelines");

    let mut equal = [group, create("others", "read", &[project]).await];
    equal.sort();
    let [one, other] = equal;
    let refused = publish_anvils(&cluster, &gitlab, &test, "1.3.0").await;
    let both = format!("the trusted pipelines `{one}` and `{other}` match this job equally well");
    assert_refused(&refused, 401, &both);
    let published = publish_anvils(&cluster, &gitlab, &release, "1.3.0").await;
    published.expect_ok("a release that matches three pipelines");
}
