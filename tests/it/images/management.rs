//! What people do with images on the command line: find them, choose owners and readers, and remove what is old.

use std::fs;

use cratekeeper_tests::{
    BEFORE_FALLBACK, Cli, Client, Cluster, IdentityProvider, Image, ImageContent, Package, Reply,
    ScriptedServer, Setup, avoid_midnight, gitlab_job, serving_images, small_image, small_index,
    wait_until_within,
};
use serde_json::{Value, json};

const ID: &str = "image:platform/api";

async fn start() -> (Cluster, Client, Image) {
    begin(serving_images(1)).await
}

async fn begin(setup: Setup) -> (Cluster, Client, Image) {
    let cluster = setup.start().await;
    let admin = cluster.admin();
    let image = admin.image("platform/api");
    (cluster, admin, image)
}

async fn overview(client: &Client) -> Value {
    let path = format!("/api/v1/package?id={ID}");
    client.get(&path).await.expect_ok("the image").json()
}

#[tokio::test(flavor = "multi_thread")]
async fn commands_about_owners_and_readers_accept_images() {
    let (cluster, admin, image) = start().await;
    admin.publisher("bob").await;
    image.push("1.0.0", &small_image(1)).await;

    let listed = cluster.cli("package list api").ok().await;
    assert!(listed.contains(ID) && listed.contains("1.0.0"), "{listed}");
    let shown = cluster.cli("package show").arg(ID).ok().await;
    assert!(shown.contains(&small_image(1).digest()), "{shown}");
    // An index can also name attestations, so not every manifest is a platform.
    assert!(shown.contains("MANIFESTS"), "{shown}");

    let added = cluster.cli(&["owner", "add", ID, "bob"]).ok().await;
    assert_eq!(added, "bob now owns the image `platform/api`\n");
    let owners = cluster.cli("owner list").arg(ID).ok().await;
    assert!(owners.contains("bob"), "{owners}");
    let refused = cluster.cli("trust require").arg(ID).fails().await;
    assert!(refused.contains("no pipeline can publish"), "{refused}");
    let refused = cluster.cli("owner list image:none").fails().await;
    assert!(refused.contains("there is no image `none`"), "{refused}");

    let limit = ["limit", "image:platform/*", "--to", "bob"];
    cluster.cli(&limit).ok().await;
    let limits = cluster.cli("limit list").ok().await;
    assert!(limits.contains("image:platform/*  bob"), "{limits}");
    let open = ["limit", "--open", "image:platform/*"];
    cluster.cli(&open).ok().await;
    assert_eq!(cluster.cli("limit list").ok().await, "PACKAGES  READERS\n");

    cluster.cli(&["token", "create", "bob", "--name", "ci", "--package", ID]).ok().await;
    let tokens = cluster.cli("token list bob").ok().await;
    assert_eq!(tokens.matches(ID).count(), 1, "{tokens}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_removal_takes_only_what_nothing_else_needs() {
    let (cluster, _, image) = start().await;
    let (old, other) = (small_index(1), small_image(3));
    let signature = ImageContent::about(&old, "application/vnd.example.signature", b"signed");
    // Older releases of cosign name the signed manifest only in the tag.
    let tag = format!("{}.sig", old.digest().replace(':', "-"));
    let tagged_signature = small_image(5);
    for (reference, content) in [
        ("1.0.0", &old),
        ("latest", &old),
        (&*signature.digest(), &signature),
        (&tag, &tagged_signature),
        ("arm", &old.parts[1]),
        ("2.0.0", &other),
    ] {
        image.push(reference, content).await;
    }
    let part = format!("manifests/{}", old.parts[0].digest());
    let refused = image.delete(&part).await;
    let reason = format!("{}, which has the tag `1.0.0`", old.digest());
    refused.expect_status(400);
    assert!(refused.text().contains(&reason), "{}", refused.text());
    cluster.cli(&["package", "remove", ID, "latest"]).ok().await;
    image.assert_has("1.0.0", &old).await;

    cluster.cli(&["package", "remove", ID, "1.0.0"]).ok().await;
    for gone in [&old, &signature, &tagged_signature, &old.parts[0]] {
        let path = format!("manifests/{}", gone.digest());
        image.get(&path).await.expect_status(404);
    }
    image.assert_has("arm", &old.parts[1]).await;
    image.assert_has("2.0.0", &other).await;
    assert_eq!(image.tags(None).await, ["2.0.0", "arm"]);
    let refused = ["package", "remove", ID, "1.0.0"];
    let refused = cluster.cli(&refused).fails().await;
    assert!(refused.contains("has no tag `1.0.0`"), "{refused}");
    cluster.assert_explained().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn pruning_spares_the_newest_tags() {
    let (cluster, admin, image) = start().await;
    for number in 1..=4 {
        let content = small_image(10 * number);
        image.push(&format!("git-{number}"), &content).await;
    }
    image.push("v1", &small_image(10)).await;
    let other = admin.image("other/api");
    other.push("git-1", &small_image(1)).await;
    let all = ["git-1", "git-2", "git-3", "git-4", "v1"];

    let prune = ["package", "prune", "image:platform/*", "--tags", "git-*"];
    let rule = ["--keep", "2", "--dry-run"];
    let planned = cluster.cli(&[&prune[..], &rule].concat()).ok().await;
    assert!(planned.contains("stays: is the highest version"), "{planned}");
    assert!(planned.contains("1 of 4 manifests would be removed"), "{planned}");
    let rule = ["--keep", "0", "--unpulled", "30d"];
    let planned = cluster.cli(&[&prune[..], &rule].concat()).ok().await;
    assert!(planned.contains("stays: was published on"), "{planned}");
    assert_eq!(image.tags(None).await, all);

    let rule = ["--keep", "2", "--output", "json"];
    let pruned = cluster.cli(&[&prune[..], &rule].concat()).ok().await;
    let pruned: Value = serde_json::from_str(&pruned).expect("JSON");
    assert_eq!(pruned["removed"][0], small_image(20).digest());
    assert_eq!(image.tags(None).await, ["git-1", "git-3", "git-4", "v1"]);
    assert_eq!(other.tags(None).await, ["git-1"]);

    // A kept signature would go with its image.
    let signature =
        ImageContent::about(&small_image(30), "application/vnd.example.signature", b"signed");
    let digest = signature.digest();
    image.push(&digest, &signature).await;
    cluster.cli(&["package", "keep", ID, digest.as_str(), "--reason", "evidence"]).ok().await;
    cluster.cli("package prune image:platform/api --keep 0 --force").ok().await;
    assert_eq!(image.tags(None).await, ["git-3"]);
    cluster.assert_explained().await;

    // This server has a signature of cosign that its list lacked.
    let listed = admin.get("/api/v1/package?id=image:other/api").await.expect_ok("a list").json();
    let plan =
        admin.get("/api/v1/package/prune-plan?id=image:other/api").await.expect_ok("a plan").json();
    assert_eq!(plan["packages"][0]["releases"][0]["stays"], Value::Null);
    let mut late = listed.clone();
    late["manifests"][0]["digest"] = json!(digest);
    let server = ScriptedServer::start(move |target| {
        let answer = if target.contains(".sig") { &late } else { &listed };
        Some(Reply::json(200, if target.contains("prune-plan") { &plan } else { answer }))
    })
    .await;
    Cli::new("package prune image:other/api --keep 0").login(&server.url(), "token").ok().await;
    assert!(server.tokens_for("/v2/").is_empty(), "it removed a signed image");
}

#[tokio::test(flavor = "multi_thread")]
async fn pulls_are_counted_and_survive_a_restart() {
    avoid_midnight().await;
    let gitlab = IdentityProvider::start().await;
    let setup = serving_images(1).set("issuer.gitlab", gitlab.issuer_settings());
    let (mut cluster, admin, image) = begin(setup).await;
    let content = small_image(1);
    image.push("1.0.0", &content).await;
    image.assert_has("1.0.0", &content).await;
    // A node that has the image only asks whether it still exists, which is not a pull.
    image.head("manifests/1.0.0").await.expect_status(200);
    let path = format!("manifests/{}", content.digest());
    image.head(&path).await.expect_status(200);
    let pipeline = json!({"login": "gitlab.acme.api", "issuer": "gitlab", "scopes": ["read"],
        "claims": {"project_path": "acme/api"}});
    admin.trust(pipeline).await;
    let job = gitlab.job_token(gitlab_job(&gitlab, "acme/api"), &cluster.public_url);
    admin.with_token(&job).image("platform/api").get(&path).await.expect_ok("the manifest");
    let anvils = Package::new("anvils", "1.0.0");
    admin.publish(&anvils).await.expect_ok("a crate");
    let path = "/api/v1/crates/anvils/1.0.0/download";
    admin.get(path).await.expect_ok("its tarball");

    let found = overview(&admin).await;
    let manifest = &found["manifests"][0];
    let pulls = [&manifest["downloads"], &manifest["pipeline_downloads"]];
    assert_eq!(pulls, [2, 1], "{found}");
    assert_eq!(manifest["downloaded_on"], found["downloads"]["today"]);
    // Counting began today, so there may have been pulls before.
    assert_eq!(found["downloads"]["complete_since"], Value::Null);

    cluster.nodes[0].stop().await;
    let records = cluster.scratch.path().join("tarballs/downloads");
    let records = fs::read_dir(records).expect("the records").flatten();
    let records = records.map(|file| fs::read(file.path()).expect("a record"));
    let texts = records.filter_map(|record| zstd::decode_all(&*record).ok());
    let text = String::from_utf8(texts.flatten().collect()).expect("a text");
    assert!(text.contains("\nanvils 1.0.0=1/0\n"), "{text}");
    cluster.nodes[0].start_and_wait().await;
    let known = "the node has read how often the image was pulled";
    wait_until_within(known, BEFORE_FALLBACK, async || {
        overview(&admin).await["manifests"][0]["downloads"] == 2
    })
    .await;
}
