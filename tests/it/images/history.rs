//! The history of an image says when each tag moved, to what, and who did that. It is also the source of all that nodes know about images.

use cratekeeper_tests::{IdentityProvider, gitlab_job, serving_images, small_image, small_index};
use serde_json::{Value, json};

#[tokio::test(flavor = "multi_thread")]
async fn the_history_names_every_move_of_a_tag() {
    let gitlab = IdentityProvider::start().await;
    let setup = serving_images(1).set("issuer.gitlab", gitlab.issuer_settings());
    let mut cluster = setup.start().await;
    let admin = cluster.admin();
    let alice = admin.publisher_of("alice", &["image:platform/*"]).await;
    let image = alice.image("platform/api");
    let (first, second) = (small_index(1), small_image(3));
    image.push("latest", &first).await;
    image.push("1.0.0", &first).await;

    let pipeline = json!({"login": "gitlab.acme.api", "issuer": "gitlab",
        "scopes": ["read", "publish-update"], "crates": ["image:platform/api"],
        "claims": {"project_path": "acme/api"}});
    alice.trust(pipeline).await;
    let claims = gitlab_job(&gitlab, "acme/api");
    let job = gitlab.job_token(&claims, &cluster.public_url);
    let job = admin.with_token(&job).image("platform/api");
    job.push("latest", &second).await;
    // A tag that stays where it is does not move.
    job.push("latest", &second).await;
    image.push("latest", &first).await;
    image.delete("manifests/latest").await.expect_status(202);

    let path = "/api/v1/package/history?id=image:platform/api&tag=latest";
    let history = alice.get(path).await.expect_ok("the history").json();
    let events = history["events"].as_array().expect("a list").iter().rev();
    let moves: Vec<Value> = events
        .map(|event| json!([event["type"], event["content"]["digest"], event["job"]["commit"]]))
        .collect();
    let (first, second) = (first.digest(), second.digest());
    let expected = json!([
        ["tag_set", first, null],
        ["tag_set", second, claims["sha"]],
        ["tag_set", first, null],
        ["tag_removed", first, null],
    ]);
    assert_eq!(json!(moves), expected, "{history}");
    let printed = ["package", "history", "image:platform/api", "latest"];
    let printed = cluster.cli(&printed).ok().await;
    let commit = claims["sha"].as_str().expect("a commit");
    assert!(printed.contains(&commit[..7]) && printed.contains("acme/api"), "{printed}");

    cluster.nodes[0].stop().await;
    cluster.nodes[0].verify_derived_data("a rebuild").await;
}
