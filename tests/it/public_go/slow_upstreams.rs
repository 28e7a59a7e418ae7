//! Upstreams whose first byte is late. All formats share one test, so that they wait at the same time.

use std::time::Duration;

use cratekeeper_tests::{
    Client, GoUpstream, MavenUpstream, Package, Reply, Upstream, mirrored_crate_path, mirroring_go,
    wait_until,
};
use reqwest::Method;
use serde_json::json;

use super::Office;

/// Longer than a node retries a request for metadata, and than a response may stay silent.
const DELAY: Duration = Duration::from_secs(27);
const KIT: &str = "example.net/kit";

#[tokio::test(flavor = "multi_thread")]
async fn a_late_first_byte_fails_no_build() {
    let (go, maven, crates) =
        tokio::join!(GoUpstream::start(), MavenUpstream::start(), Upstream::start());
    // The upstream is also the company's proxy. It answers for all hosts, and forwards nothing.
    let mut proxied = go.settings();
    proxied.insert("proxy".to_owned(), go.files.url().into());
    let setup = mirroring_go(1, &go)
        .set("packages.formats", vec!["go", "maven"])
        .set("upstream.go", proxied)
        .set("upstream.maven", maven.settings())
        .set("upstream.crates-io", crates.settings());
    let cluster = setup.start().await;
    let Some(mut office) = Office::open(&cluster, &go).await else {
        return;
    };
    office.network = office.network.with(&go.files.url());
    let admin = cluster.admin();
    admin.set_rules(json!([])).await;

    tokio::join!(
        Box::pin(go_gets_the_same_as_directly(&office, &go)),
        Box::pin(a_late_jar_arrives(&admin, &maven)),
        Box::pin(a_late_crate_arrives(&admin, &crates)),
    );
}

/// A path that is not a module is slow, and the archive is on another host.
async fn go_gets_the_same_as_directly(office: &Office, upstream: &GoUpstream) {
    upstream.publish(KIT, "v1.0.0", &[]);
    let (files, archive) = (&upstream.files, format!("/{KIT}/@v/v1.0.0.zip"));
    files.write_file("/moved", files.read(&archive).expect("it was published"));
    files.reply(&archive, Reply::redirect("http://cdn.example.test/moved"));
    files.reply(&format!("/{KIT}/lib/@v/list"), Reply::status(404).delayed(DELAY));

    let (url, build) = (files.url(), format!("cd app; go get {KIT}/lib; cat go.sum"));
    let mirrored = office.user("mirrored", &[KIT]);
    let direct = office.user("direct", &[KIT]).with("GOPROXY", &url).with("HTTP_PROXY", &url);
    let (ours, theirs) = tokio::join!(mirrored.ok(&build), direct.ok(&build));
    assert_eq!(ours.stdout, theirs.stdout);
}

/// As with Nexus, only the first request for the file is slow.
async fn a_late_jar_arrives(client: &Client, upstream: &MavenUpstream) {
    let artifact = "org.example:kit:1.0";
    upstream.publish(artifact, &[]);
    let (files, path) = (&upstream.files, MavenUpstream::path(artifact, ".jar"));
    let jar = Reply::body(files.read(&path).expect("it was published"));
    files.reply(&path, jar.delayed(DELAY));

    let caching = async {
        let is_asked = async || files.count(|it| it == path) > 0;
        wait_until("the JAR is requested", is_asked).await;
        files.recover();
    };
    let address = format!("/maven{path}");
    tokio::join!(download_as(client, "Apache-Maven/3.9", &address), caching);
}

async fn a_late_crate_arrives(client: &Client, upstream: &Upstream) {
    let tarball = upstream.add(&Package::new("late-crate", "1.0.0"));
    upstream.reply("/crates/late-crate/", Reply::body(tarball).delayed(DELAY));
    let path = mirrored_crate_path("late-crate", "1.0.0");
    download_as(client, "cargo/1.95", &path).await;
}

async fn download_as(client: &Client, agent: &str, path: &str) {
    let answer = client.try_send(Method::GET, path, None, &[("user-agent", agent)]).await;
    answer.expect("an answer").expect_ok(path);
}
