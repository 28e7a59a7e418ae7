//! What lies between a mirror and its upstreams: company proxies, their certificates, CDNs and buckets.

use std::fs;

use cratekeeper_tests::Lists::Python;
use cratekeeper_tests::lab::MINUTE;
use cratekeeper_tests::{
    Cluster, FileUpstream, MavenUpstream, PypiUpstream, Reply, Setup, UpstreamFault, Wheel,
    checked_list, digest_of, mirroring_maven, mirroring_python, serving_images, small_image,
    wait_until,
};

use crate::public_maven::{get, listed};

/// The server is both the upstream and the proxy. It answers for all hosts, and forwards nothing.
pub(crate) fn behind_proxy(proxy: &FileUpstream) -> Setup {
    let mut settings = proxy.settings("image");
    settings.insert("proxy".to_owned(), proxy.url().into());
    serving_images(1).set("upstream.hub", settings)
}

pub(crate) async fn layers_come_from_public_hosts(cluster: &Cluster, proxy: &FileUpstream) {
    let content = small_image(1);
    let manifest = Reply::body(content.manifest.clone()).header("content-type", content.media_type);
    for reference in ["1", &content.digest()] {
        let path = format!("/v2/library/web/manifests/{reference}");
        proxy.reply(&path, manifest.clone());
    }
    let image = cluster.admin().image("hub/library/web");
    image.get("manifests/1").await.expect_ok("the manifest");

    let download = async |number: usize, host: &str| {
        let blob = &content.blobs[number];
        let (path, moved) = (format!("blobs/{}", digest_of(blob)), format!("/cdn/{number}"));
        proxy.write_file(&moved, blob.clone());
        let redirect = Reply::redirect(&format!("http://{host}{moved}"));
        proxy.reply(&format!("/v2/library/web/{path}"), redirect.with_status(307));
        image.get(&path).await.status
    };
    let public = download(0, "cdn.example.test").await;
    assert_eq!(public, 200, "a redirect was not followed through the proxy");
    assert_eq!(download(1, "wiki.internal").await, 502);
    assert!(!proxy.has_seen("/cdn/1"));
}

#[tokio::test(flavor = "multi_thread")]
async fn redirects_to_public_hosts_work_through_a_proxy() {
    let proxy = FileUpstream::start().await;
    let cluster = behind_proxy(&proxy).start().await;
    layers_come_from_public_hosts(&cluster, &proxy).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn single_refusals_fail_no_maven_download() {
    let upstream = MavenUpstream::start().await;
    let cluster = mirroring_maven(1, &upstream).start().await;
    let admin = cluster.admin();
    for (path, status) in [("/kit403/", 403), (".jar", 429)] {
        let artifact = format!("org.example:kit{status}:1.0");
        upstream.publish(&artifact, &[]);
        upstream.files.fail(UpstreamFault::Rationing { path, status });
        get(&admin, &artifact, ".jar").await.expect_ok(&artifact);
        let folder = format!("org/example/kit{status}");
        assert_eq!(listed(&admin, &folder, "version").await, ["1.0"]);
    }
    assert!(cluster.nodes[0].said().contains("Rate exceeded"));

    upstream.files.fail(UpstreamFault::Throttling { seconds: 3600 });
    let refused = get(&admin, "org.example:late:1.0", ".pom").await;
    refused.expect_status(503);
    assert!(refused.text().contains("the upstream's rate limit"));
}

#[tokio::test(flavor = "multi_thread")]
async fn the_403_of_a_bucket_is_a_404_that_removes_nothing() {
    let upstream = PypiUpstream::start().await;
    upstream.add(&Wheel::new("known", "1.0"));
    let cluster = mirroring_python(1, &upstream).with_clocks().start().await;
    let admin = cluster.admin();
    let before = Python.list(&admin, "known").await;

    let bucket = "<?xml version=\"1.0\"?>\n<Error><Code>AccessDenied</Code></Error>";
    for (name, text, status) in [
        ("unknown", bucket, 404),
        ("blocked", "<h1>Access denied</h1>", 502),
        ("known", bucket, 200),
    ] {
        upstream.reply_with_document(name, Reply::body(text).with_status(403));
        assert_eq!(Python.get(&admin, name).await.status, status, "{name}");
    }

    assert_eq!(checked_list(&admin, &upstream, "known").await, before);
    cluster.jump(16 * MINUTE);
    assert_eq!(checked_list(&admin, &upstream, "known").await, before);
}

/// The node itself is the host with the unknown certificate. Its 404 shows that the connection has worked.
#[tokio::test(flavor = "multi_thread")]
async fn sources_of_advisories_can_have_a_private_ca() {
    let mut cluster = Setup::nodes(1).start().await;
    let pair = rcgen::generate_simple_self_signed(["localhost".to_owned()]).expect("a certificate");
    let write = |name: &str, text: String| {
        let file = cluster.scratch.path().join(name);
        fs::write(&file, text).expect("the test's directory is writable");
        file.display().to_string()
    };
    let certificate = write("certificate.pem", pair.cert.pem());
    let key = write("key.pem", pair.signing_key.serialize_pem());

    let node = &mut cluster.nodes[0];
    let url = format!("https://localhost:{}/nothing", node.http.port());
    node.kill();
    node.set("http.tls_certificate", certificate.clone());
    node.set("http.tls_key", key);
    node.set("policy.ca_file", certificate);
    node.set("policy.osv", url.clone());
    node.set("policy.advisories", url);
    node.start_and_wait().await;
    for text in ["all.zip returned 404", "nothing returned 404"] {
        wait_until(text, async || node.said().contains(text)).await;
    }
}
