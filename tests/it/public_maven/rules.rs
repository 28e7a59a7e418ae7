//! Rules about the age of versions, which Maven mostly requests without reading a list.

use cratekeeper_tests::{Client, Cluster, MavenUpstream, mirroring_maven, wait_until};
use reqwest::Method;
use serde_json::json;
use time::{Duration, OffsetDateTime};

use super::{get, listed, path};

const FOLDER: &str = "org/example/lib";

#[tokio::test(flavor = "multi_thread")]
async fn young_versions_need_an_earlier_use() {
    let upstream = MavenUpstream::start().await;
    let cluster = mirroring_maven(1, &upstream).start().await;
    Box::pin(young_versions_are_refused(&cluster, &upstream)).await;
}

pub(crate) async fn young_versions_are_refused(cluster: &Cluster, upstream: &MavenUpstream) {
    let [old, used, unused, young] =
        ["1.0", "1.1", "1.2", "1.3"].map(|it| format!("org.example:lib:{it}"));
    let now = OffsetDateTime::now_utc();
    upstream.publish(&old, &[]);
    upstream.publish_at(&used, &[], now - Duration::days(3));
    upstream.publish_at(&unused, &[], now - Duration::days(2));
    upstream.publish_at(&young, &[], now - Duration::minutes(5));
    let admin = cluster.admin();

    // The list has no times, and no client has requested a POM yet.
    let versions = listed(&admin, FOLDER, "version").await;
    assert_eq!(versions, ["1.0", "1.1", "1.2"]);
    assert_eq!(listed(&admin, FOLDER, "release").await, ["1.2"]);
    assert_refused(&admin, &young, "a day old").await;
    get(&admin, &used, ".pom").await.expect_ok("a POM");
    let looked = path(&unused, ".jar");
    admin.send(Method::HEAD, &looked, None).await.expect_status(200);
    get(&admin, &unused, ".jar.sha1").await.expect_ok("a hash");
    let uses = admin.recorded("public_file_used", 1).await;
    assert!(uses[0].to_string().contains("\"MIT\""), "{uses:?}");

    let rule = json!({"name": "a week old", "hide": {"younger_than": "7d"}});
    admin.set_rules(json!([rule])).await;
    assert_refused(&admin, &unused, "a week old").await;
    get(&admin, &used, ".jar").await.expect_ok("a used version");
    assert_eq!(listed(&admin, FOLDER, "version").await, ["1.0", "1.1"]);

    let allow = ["policy", "allow", "maven/org.example:lib@1.3"];
    let why = ["--rule", "a week old", "--reason", "SEC-12"];
    cluster.cli(&[&allow[..], &why].concat()).ok().await;
    get(&admin, &young, ".jar").await.expect_ok("an exception");
    assert_eq!(listed(&admin, FOLDER, "release").await, ["1.3"]);

    without_times_the_first_list_is_old(&admin, upstream).await;
}

/// Many caches send no `last-modified`.
async fn without_times_the_first_list_is_old(admin: &Client, upstream: &MavenUpstream) {
    let publish = |artifact: &str| {
        upstream.publish(artifact, &[]);
        for ending in [".pom", ".jar"] {
            let address = MavenUpstream::path(artifact, ending);
            let bytes = upstream.files.read(&address).expect("it was published");
            upstream.files.write_document(&address, bytes);
        }
    };
    let [first, second, later] = ["1", "2", "3"].map(|it| format!("org.example:cached:{it}"));
    publish(&first);
    publish(&second);
    get(admin, &first, ".pom").await.expect_ok(&first);

    // The node reads the first list in the background. A client's request for it waits until that is done.
    wait_until("the node asks for the list", async || {
        (upstream.files).count(|path| path.ends_with("/cached/maven-metadata.xml")) > 0
    })
    .await;
    let versions = listed(admin, "org/example/cached", "version").await;
    assert_eq!(versions, ["1", "2"]);

    publish(&later);
    get(admin, &second, ".pom").await.expect_ok(&second);
    assert_refused(admin, &later, "a week old").await;
}

async fn assert_refused(client: &Client, artifact: &str, rule: &str) {
    for ending in [".pom", ".jar", ".jar.sha1"] {
        let answer = get(client, artifact, ending).await;
        assert_eq!(answer.status, 403, "{artifact}{ending}: {}", answer.text());
        assert!(answer.text().contains(rule), "{}", answer.text());
    }
}
