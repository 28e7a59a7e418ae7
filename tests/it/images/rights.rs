//! An image replaces what runs in production, and cargo keeps tokens in plain files. So a credential can only change images if its patterns name
//! them.

use cratekeeper_tests::{
    Client, IdentityProvider, NO_TOKEN, PUBLISHER_SCOPES, digest_of, gitlab_job, serving_images,
    small_image,
};
use reqwest::Method;
use serde_json::json;

/// Patterns of credentials, and whether these can change the image `platform/api`.
const PATTERNS: [(&[&str], bool); 8] = [
    (&[], false),
    (&["*"], false),
    (&["platform*"], false),
    (&["image:others/*", "api"], false),
    (&["image:platform/ap"], false),
    (&["image:platform/api"], true),
    (&["image:platform/*"], true),
    (&["anvils", "image:*"], true),
];

#[tokio::test(flavor = "multi_thread")]
async fn tokens_for_crates_change_no_images() {
    let gitlab = IdentityProvider::start().await;
    let setup = serving_images(1).set("issuer.gitlab", gitlab.issuer_settings());
    let cluster = setup.start().await;
    let admin = cluster.admin();
    let owner = admin.publisher_of("alice", &["image:platform/api"]).await;
    let image = owner.image("platform/api");
    image.push("1.0.0", &small_image(1)).await;

    for (number, (patterns, can_change)) in PATTERNS.into_iter().enumerate() {
        let token = admin.token_for("alice", patterns).await;
        assert_changes(&admin, &token, patterns, can_change).await;

        let project = format!("acme/project-{number}");
        let pipeline = json!({"login": "alice", "issuer": "gitlab", "crates": patterns,
            "scopes": PUBLISHER_SCOPES, "claims": {"project_path": project}});
        admin.trust(pipeline).await;
        let job = gitlab.job_token(gitlab_job(&gitlab, &project), &cluster.public_url);
        assert_changes(&admin, &admin.with_token(&job), patterns, can_change).await;
    }
    // Administrators can create any token.
    let token = json!({"name": "all", "scopes": ["admin"]});
    admin.create_account("root2", "admin").await.expect_ok("an account");
    let (_, token) = admin.create_token("root2", &token).await;
    assert_changes(&admin, &admin.with_token(&token), &[], true).await;
    image.assert_has("1.0.0", &small_image(1)).await;
    cluster.assert_explained().await;
}

/// In a container network, the public URL may lead nowhere.
#[tokio::test(flavor = "multi_thread")]
async fn clients_of_images_sign_in_where_they_have_asked() {
    let setup = serving_images(1).set("http.other_urls", vec!["http://registry:8080"]);
    let cluster = setup.start().await;
    let client = cluster.admin().with_token(NO_TOKEN);
    let public = cluster.public_url.trim_start_matches("http://");
    for (host, expected) in [("registry:8080", "registry:8080"), ("other.example", public)] {
        let headers = [("host", host)];
        let sent = client.try_send(Method::GET, "/v2/", None, &headers).await;
        let answer = sent.expect("an answer");
        let challenge = format!("Bearer realm=\"http://{expected}/v2/token\"");
        assert_eq!(answer.header("www-authenticate"), Some(&*challenge));
        let advice = answer.text();
        assert!(advice.contains(&format!("`docker login {expected}`")), "{advice}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_pipeline_owns_the_images_that_it_may_change() {
    let gitlab = IdentityProvider::start().await;
    let setup = serving_images(1).set("issuer.gitlab", gitlab.issuer_settings());
    let cluster = setup.start().await;
    let admin = cluster.admin();
    let alice = admin.publisher_of("alice", &["image:*"]).await;
    for name in ["other", "platform", "platform-old/api", "platform/api"] {
        alice.image(name).push("1.0.0", &small_image(1)).await;
    }
    let expected: [(&[&str], &[&str], &[&str]); 3] = [
        (&["image:platform/*"], &["image:platform/api"], &[]),
        (
            &["image:platform*"],
            &["image:platform", "image:platform-old/api", "image:platform/api"],
            &[],
        ),
        (&["image:missing", "image:other"], &["image:other"], &["image:missing"]),
    ];
    for (number, (patterns, owned, unknown)) in expected.into_iter().enumerate() {
        let login = format!("gitlab.acme.project-{number}");
        let pipeline = json!({"login": login, "issuer": "gitlab", "crates": patterns,
            "scopes": ["publish-update"], "claims": {"project_path": format!("acme/project-{number}")}});
        let created = alice.post("/api/v1/trusts", &pipeline).await;
        let created = created.expect_ok("a trusted pipeline").json();
        assert_eq!(created["owned_crates"], json!(owned), "{patterns:?}");
        assert_eq!(created["unknown_crates"], json!(unknown), "{patterns:?}");
    }
    let job = gitlab.job_token(gitlab_job(&gitlab, "acme/project-0"), &cluster.public_url);
    let job = admin.with_token(&job).image("platform/api");
    job.push("2.0.0", &small_image(2)).await;
    cluster.assert_explained().await;
}

/// Tries every kind of change.
async fn assert_changes(admin: &Client, client: &Client, patterns: &[&str], can_change: bool) {
    let image = client.image("platform/api");
    let (known, new) = (small_image(1), small_image(2));
    // All can read, because patterns only limit changes.
    image.assert_has("1.0.0", &known).await;
    let before = admin.sequence().await;
    let layer = digest_of(&known.blobs[1]);
    let mut statuses = vec![
        image.mount(&layer, None).await.status,
        image.push_manifest("1.0.0", &known).await.status,
    ];
    for path in ["blobs/uploads/".to_owned(), format!("blobs/uploads/?digest={layer}")] {
        let body = Some(known.blobs[1].clone());
        statuses.push(image.send(Method::POST, &path, body, &[]).await.status);
    }
    let pushed = image.try_push("2.0.0", &new).await;
    assert_eq!(pushed.is_ok(), can_change, "{patterns:?}: {pushed:?}");
    for path in [
        "manifests/2.0.0".to_owned(),
        format!("manifests/{}", new.digest()),
        format!("blobs/{}", digest_of(&new.blobs[1])),
    ] {
        statuses.push(image.delete(&path).await.status);
    }
    let expected = if can_change { [201, 201, 202, 201, 202, 202, 202] } else { [403; 7] };
    assert_eq!(statuses, expected, "{patterns:?}");
    if !can_change {
        // The session of a job begins with its first attempt to change something.
        let events = admin.get(&format!("/api/v1/events?after={before}")).await;
        let events = events.expect_ok("events").json();
        let kinds = events["events"].as_array().expect("a list").iter();
        let kinds: Vec<_> = kinds.map(|event| event["type"].clone()).collect();
        let only_sessions =
            kinds.iter().all(|kind| kind == "session_begun" || kind == "ids_pinned");
        assert!(only_sessions, "{patterns:?}: {kinds:?}");
    }
}
