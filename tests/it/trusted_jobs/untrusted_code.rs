//! Jobs that look like the trusted one, but run the code of others.

use cratekeeper_tests::{IdentityProvider, Package, github_job};
use serde_json::json;

use super::{accepting, assert_refused, publish_anvils};

#[tokio::test(flavor = "multi_thread")]
async fn untrusted_code_cannot_publish() {
    let github = IdentityProvider::start().await;
    let (enterprise, unknown) = (IdentityProvider::start().await, IdentityProvider::start().await);
    let setup =
        accepting(1, "github", &github).set("issuer.enterprise", enterprise.issuer_settings());
    let cluster = setup.start().await;
    let admin = cluster.admin();
    let first = admin.publish(&Package::new("anvils", "1.0.0")).await;
    first.expect_ok("a crate");
    let workflow = "acme/anvils/.github/workflows/release.yml@*";
    let claims = json!({"repository": "acme/anvils", "workflow_ref": workflow});
    let release = json!({"login": "github.acme.anvils", "issuer": "github", "claims": claims,
        "crates": ["anvils"]});
    admin.trust(release).await;
    let job = github_job("acme/anvils");
    let published = publish_anvils(&cluster, &github, &job, "1.1.0").await;
    published.expect_ok("the trusted workflow");

    let pull_request = "acme/anvils/.github/workflows/ci.yml@refs/pull/7/merge";
    for (claim, value, reason) in [
        ("event_name", "pull_request_target", "may run the code of strangers"),
        ("event_name", "workflow_run", "may run the code of strangers"),
        ("workflow_ref", pull_request, "cannot act as github.acme.anvils: workflow_ref is"),
        // Someone else has registered the abandoned name.
        ("repository_id", "75", "another source with the same name"),
        ("repository_owner_id", "66", "another source with the same name"),
        ("repository", "acme/anvils-evil", "no trusted pipeline matches"),
    ] {
        let mut other = job.clone();
        other[claim] = value.into();
        let refused = publish_anvils(&cluster, &github, &other, "1.2.0").await;
        assert_refused(&refused, 401, reason);
    }
    for (issuer, reason) in [
        (&enterprise, "no trusted pipeline matches this job"),
        (&unknown, "this issuer is not configured"),
    ] {
        let refused = publish_anvils(&cluster, issuer, &job, "1.2.0").await;
        assert_refused(&refused, 401, reason);
    }
    assert_eq!(admin.index_lines("anvils").await.len(), 2);
}
