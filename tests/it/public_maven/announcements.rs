//! What a repository announces about a file: its size, and its date.

use cratekeeper_tests::{MavenUpstream, Reply, mirroring_maven};
use reqwest::Method;
use time::macros::datetime;

use super::{get, path};

const KIT: &str = "org.example:kit:1.0";

#[tokio::test(flavor = "multi_thread")]
async fn a_file_without_a_checksum_needs_its_announced_size() {
    let upstream = MavenUpstream::start().await;
    let (place, jar) = (MavenUpstream::path(KIT, ".jar"), vec![7; 200_100]);
    upstream.files.write_file(&place, jar.clone());
    let cluster = mirroring_maven(1, &upstream).start().await;
    let admin = cluster.admin();
    let head = admin.send(Method::HEAD, &path(KIT, ".jar"), None).await;
    head.expect_ok("the probe");

    for wrong in [&jar[..50_000], b"", b"try again later", &jar.repeat(2)] {
        upstream.files.reply(&place, Reply::body(wrong.to_vec()));
        let refused = get(&admin, KIT, ".jar").await;
        assert_eq!(refused.status, 502, "{} bytes", wrong.len());
        assert!(refused.text().contains("upstream accept"));
    }
    upstream.files.recover();
    assert!(get(&admin, KIT, ".jar").await.expect_ok("the JAR").body == jar);
}

#[tokio::test(flavor = "multi_thread")]
async fn public_maven_files_have_the_date_of_their_version() {
    let upstream = MavenUpstream::start().await;
    upstream.publish_at(KIT, &[], datetime!(2024-03-05 10:00 UTC));
    let mut cluster = mirroring_maven(1, &upstream).start().await;
    let admin = cluster.admin();
    let assert_dates = async || {
        for ending in [".pom", ".jar"] {
            for method in [Method::HEAD, Method::GET] {
                let answer = admin.send(method, &path(KIT, ending), None).await;
                let date = answer.header("last-modified");
                assert_eq!(date, Some("Tue, 05 Mar 2024 10:00:00 GMT"), "{ending}");
            }
        }
    };
    assert_dates().await;

    admin.recorded("public_file_used", 2).await;
    drop(upstream);
    cluster.nodes[0].kill();
    cluster.nodes[0].start_and_wait().await;
    assert_dates().await;
}
