//! Each artifact and each list of plugins has one owner, and the upstream sees no path of the company.

use cratekeeper_tests::{Cluster, MavenUpstream, mirroring_maven};

use super::{deploy, get, listed};

#[tokio::test(flavor = "multi_thread")]
async fn no_private_maven_name_reaches_the_upstream() {
    let upstream = MavenUpstream::start().await;
    let setup = mirroring_maven(1, &upstream).set("packages.maven_fallback", upstream.files.url());
    let cluster = setup.start().await;
    own_groups_stay_here(&cluster, &upstream).await;

    let admin = cluster.admin();
    deploy(&admin, "com.acme:kit:1.0", &[]).await;
    for artifact in ["com.acme:kit:99.0", "com.acme.shop:next:1.0"] {
        upstream.publish(artifact, &[]);
        get(&admin, artifact, ".pom").await.expect_status(404);
    }
    assert_eq!(listed(&admin, "com/acme/kit", "version").await, ["1.0"]);
    upstream.publish("org.example:lib:1.0-SNAPSHOT", &[]);
    for address in [
        "com/acme/kit/2.0-SNAPSHOT/maven-metadata.xml",
        "com/acme/new/maven-metadata.xml",
        "org/example/lib/1.0-SNAPSHOT/maven-metadata.xml",
        "org/example/lib/1.0-SNAPSHOT/lib-1.0-SNAPSHOT.pom",
        "snapshots/org/example/lib/maven-metadata.xml",
        "org/example/lib/1.0/lib-1.0%23.jar",
        "org/example/lib/..%2F..%2Fadmin/lib-1.0.jar",
        "org/example/lib/",
        ".meta/prefixes.txt",
        "archetype-catalog.xml",
    ] {
        admin.get(&format!("/maven/{address}")).await.expect_status(404);
    }
    for text in ["acme", "example", "prefixes", "archetype"] {
        assert!(!upstream.files.has_seen(text), "{text}");
    }

    // The company's fork takes no prefix from the plugins of Maven.
    deploy(&admin, "org.codehaus.mojo:fork-maven-plugin:1.0", &[]).await;
    offer_plugin(&upstream, "org/codehaus/mojo");
    assert_eq!(listed(&admin, "org/codehaus/mojo", "prefix").await, ["run"]);
    deploy(&admin, "org.shop:own-maven-plugin:1.0", &[]).await;
    offer_plugin(&upstream, "org/shop");
    assert_eq!(listed(&admin, "org/shop", "prefix").await, ["own"]);
    admin.get("/maven/org/shop/own-maven-plugin/1.0/maven-metadata.xml").await.expect_status(404);
    assert!(!upstream.files.has_seen("shop"));
}

/// The plugins of `com.acme` have the path of the artifact `com:acme`, which no namespace contains.
pub(crate) async fn own_groups_stay_here(cluster: &Cluster, upstream: &MavenUpstream) {
    let admin = cluster.admin();
    offer_plugin(upstream, "com/acme");
    let answer = admin.get("/maven/com/acme/maven-metadata.xml").await;
    assert_eq!(answer.status, 404, "a stranger's plugin is in our group");
    deploy(&admin, "com.acme:kit-maven-plugin:1.0", &[]).await;
    assert_eq!(listed(&admin, "com/acme", "prefix").await, ["kit"]);
}

fn offer_plugin(upstream: &MavenUpstream, folder: &str) {
    let plugin = "<plugin><prefix>run</prefix><artifactId>runner</artifactId></plugin>";
    let list = format!("<metadata><plugins>{plugin}</plugins></metadata>");
    let path = format!("/{folder}/maven-metadata.xml");
    upstream.files.write_document(&path, list);
}
