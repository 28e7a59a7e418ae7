//! Files of public artifacts and their checksums, from repositories that are old, broken or down.

use std::fs;
use std::sync::Arc;

use cratekeeper_formats::maven::hash;
use cratekeeper_formats::public::Algorithm;
use cratekeeper_tests::{
    BEFORE_FALLBACK, Client, Cluster, MavenUpstream, Reply, S3Server, Scratch, UpstreamFault,
    mirroring_maven, wait_until, wait_until_within,
};
use reqwest::Method;
use tokio::sync::Notify;

use super::{get, listed, path};
use crate::images::missing_objects::bucket;

const FOLDER: &str = "org/example/Lib";
const LIB: &str = "org.example:Lib:1.0";
/// Its main file has the name that `LIB` has for the classifier `jre`.
const TWIN: &str = "org.example:Lib:1.0-jre";
/// Endings of the files that a build uses.
const ENDINGS: [&str; 5] = [".pom", ".jar", "-jre.jar", ".module", ".jar.asc"];

#[tokio::test(flavor = "multi_thread")]
async fn maven_files_are_verified_and_outlast_the_upstream() {
    let upstream = MavenUpstream::start().await;
    add_files(&upstream);
    let mut cluster = mirroring_maven(1, &upstream).start().await;
    let admin = cluster.admin();
    for fault in [UpstreamFault::LoginPage, UpstreamFault::WrongFiles] {
        upstream.files.fail(fault);
        assert_eq!(get(&admin, TWIN, ".jar").await.status, 502, "{fault:?}");
    }
    upstream.files.recover();
    build(&admin, &upstream).await;
    let jar = MavenUpstream::path(LIB, ".jar");
    assert_eq!(upstream.files.count(|it| it.starts_with(&format!("{jar}.sha"))), 1);
    assert_eq!(upstream.files.count(|it| it == jar), 1);
    admin.recorded("public_file_used", ENDINGS.len() + 1).await;

    // No build has downloaded this version, so a range must not choose it during the outage.
    upstream.publish("org.example:Lib:1.1", &[]);
    restart(&mut cluster).await;
    let is_complete = async || listed(&admin, FOLDER, "release").await == ["1.1"];
    wait_until("the list has the new version", is_complete).await;
    upstream.files.fail(UpstreamFault::Down);
    restart(&mut cluster).await;
    build(&admin, &upstream).await;
    assert_eq!(listed(&admin, FOLDER, "release").await, ["1.0-jre"]);
    upstream.files.recover();
    wait_until_within("the list is complete again", BEFORE_FALLBACK, is_complete).await;

    restart(&mut cluster).await;
    Box::pin(one_failure_shortens_no_list(&admin, &upstream)).await;
    // Maven keeps the first list that it gets, so that one must be right.
    upstream.files.fail(UpstreamFault::Silent);
    restart(&mut cluster).await;
    assert_eq!(listed(&admin, FOLDER, "release").await, ["1.0-jre"]);
    let pause = UpstreamFault::Throttling { seconds: 3600 };
    for fault in [UpstreamFault::LoginPage, pause] {
        upstream.files.fail(fault);
        restart(&mut cluster).await;
        let is_short = async || listed(&admin, FOLDER, "release").await == ["1.0-jre"];
        wait_until(&format!("{fault:?} is an outage"), is_short).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn prefetch_repairs_lost_files_that_builds_get_from_the_cache() {
    let (upstream, scratch) = (MavenUpstream::start().await, Scratch::new());
    let s3 = S3Server::start(&scratch).await;
    upstream.publish(LIB, &[]);
    let mut cluster = mirroring_maven(1, &upstream).store(s3.store()).start_in(scratch).await;
    let jars = [("-small.jar", vec![1; 3_000]), ("-large.jar", vec![2; 600_000])];
    let lines = jars.each_ref().map(|(ending, bytes)| {
        let file = MavenUpstream::path(LIB, ending);
        upstream.files.write_file(&file, bytes.clone());
        format!("{}  {}\n", Algorithm::Sha256.hex(bytes), &file[1..])
    });
    let lock = cluster.scratch.path().join("checksums-central.sha256");
    fs::write(&lock, lines.concat()).expect("the directory is writable");
    let (admin, store) = (cluster.admin(), bucket(&s3).await);
    let download = async || {
        for (ending, bytes) in &jars {
            assert!(get(&admin, LIB, ending).await.body == *bytes, "{ending}");
        }
    };
    download().await;
    admin.recorded("public_file_used", jars.len()).await;
    restart(&mut cluster).await;
    download().await;

    let stored = async || store.list_objects(None).await.expect("the bucket answers");
    let objects = stored().await;
    assert_eq!(objects.len(), jars.len());
    for object in &objects {
        store.delete_object(object).await.expect("a deletion");
    }
    let requests = || upstream.files.count(|it| it.ends_with(".jar"));
    let before = requests();
    download().await;
    assert_eq!(requests(), before);
    cluster.cli("upstream prefetch").arg(&lock).ok().await;
    let are_back = async || {
        let now = stored().await;
        objects.iter().all(|object| now.contains(object))
    };
    wait_until("the lost objects are back", are_back).await;
}

/// The node has not checked the list since its start.
async fn one_failure_shortens_no_list(client: &Client, upstream: &MavenUpstream) {
    let (files, list) = (&upstream.files, format!("/{FOLDER}/maven-metadata.xml"));
    let requests = || files.count(|it| it == list);
    let (before, ready) = (requests(), Arc::new(Notify::new()));
    files.reply(&list, Reply::status(503).after(&ready));
    let recovering = async {
        wait_until("a check of the list", async || requests() > before).await;
        files.recover();
        ready.notify_one();
    };
    let (release, ()) = tokio::join!(listed(client, FOLDER, "release"), recovering);
    assert_eq!(release, ["1.1"]);
}

async fn restart(cluster: &mut Cluster) {
    cluster.nodes[0].kill();
    cluster.nodes[0].start_and_wait().await;
    cluster.wait_converged().await;
}

fn add_files(upstream: &MavenUpstream) {
    upstream.publish(LIB, &[]);
    upstream.publish(TWIN, &[]);
    let [classifier, module, signature] =
        ["-jre.jar", ".module", ".jar.asc"].map(|it| MavenUpstream::path(LIB, it));
    let files = &upstream.files;
    files.write_file(&classifier, "classes");
    let sha1 = Algorithm::Sha1.hex(b"classes").to_uppercase();
    let line = format!("SHA1(/home/build/Lib.jar)= {sha1}\n");
    files.write_document(&format!("{classifier}.sha1"), line);
    files.write_file(&module, "{}");
    files.write_document(&format!("{module}.sha256"), Algorithm::Sha256.hex(b"{}"));
    // Signatures often have no checksum.
    files.write_file(&signature, "signature");
}

/// Requests what Maven, Gradle and sbt do.
async fn build(client: &Client, upstream: &MavenUpstream) {
    let files = ENDINGS.map(|ending| (LIB, ending)).into_iter();
    for (artifact, ending) in files.chain([(TWIN, ".jar")]) {
        let expected = upstream.files.read(&MavenUpstream::path(artifact, ending));
        let address = path(artifact, ending);
        let file = client.get(&address).await.expect_ok(&address);
        assert_eq!(Some(&file.body), expected.as_ref(), "{address}");
        assert_checksums(client, &address, &file.body).await;
    }
    let head = client.send(Method::HEAD, &path(LIB, ".jar"), None).await;
    let jar = get(client, LIB, ".jar").await;
    assert_eq!(head.header("content-length"), jar.header("content-length"));
    let sha1 = Algorithm::Sha1.hex(&jar.body);
    assert_eq!(jar.header("x-checksum-sha1"), Some(sha1.as_str()));
    // A browser would run scripts in XML.
    let pom = get(client, LIB, ".pom").await;
    let content_type = pom.header("content-type").unwrap_or_default();
    assert!(!content_type.contains("xml"), "{content_type}");

    let versions = listed(client, "releases/org/example/Lib", "version").await;
    assert_eq!(versions, ["1.0", "1.0-jre"]);
    let address = "/maven/org/example/Lib/maven-metadata.xml";
    let list = client.get(address).await;
    assert_checksums(client, address, &list.body).await;
    let of_list = Algorithm::Sha1.hex(&list.body);
    assert_eq!(list.header("x-checksum-sha1"), Some(of_list.as_str()));
    for (artifact, ending) in [(LIB, "-sources.jar"), ("org.example:nothing:1", ".pom")] {
        let answer = get(client, artifact, ending).await;
        assert_eq!(answer.status, 404, "{artifact}: {}", answer.text());
    }
}

async fn assert_checksums(client: &Client, address: &str, content: &[u8]) {
    for ending in ["sha1", "md5", "sha256", "sha512"] {
        let name = format!("{address}.{ending}");
        let function = hash::split(&name).1.expect("a known ending");
        let checksum = client.get(&name).await.expect_ok(&name).text();
        assert_eq!(checksum, function.hex(content), "{name}");
    }
}
