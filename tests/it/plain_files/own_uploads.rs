//! Uploads of a company's own files: a file never changes, and a failed upload stores nothing.

use bytes::Bytes;
use cratekeeper_domain::Checksum;
use cratekeeper_tests::lab::{SmallDisk, is_available};
use cratekeeper_tests::{
    Answer, Client, Cluster, NO_TOKEN, objects_in, raw_exchange, serving_files, wait_until,
};
use reqwest::Method;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;

const PUMP: &str = "/files/firmware/pump/2.1.0/pump.bin";
const BYTES_MAX: usize = 1000;
/// The hashes of `abc`.
const SHA1: &str = "a9993e364706816aba3e25717850c26c9cd0d89d";
const MD5: &str = "900150983cd24fb0d6963f7d28e17f72";

pub(super) async fn put(
    client: &Client,
    path: &str,
    content: &str,
    headers: &[(&str, &str)],
) -> Answer {
    let body = Some(Bytes::from(content.to_owned()));
    let answer = client.try_send(Method::PUT, path, body, headers).await;
    answer.unwrap_or_else(|error| panic!("{path}: {error:?}"))
}

pub(super) async fn upload(client: &Client, path: &str, content: &str) {
    assert_answer(&put(client, path, content, &[]).await, 201, "published");
}

#[track_caller]
pub(super) fn assert_answer(answer: &Answer, status: u16, part: &str) {
    let text = answer.text();
    assert!(answer.status == status && text.contains(part), "{} {text}", answer.status);
}

/// Returns the head of a request.
pub(super) fn head(client: &Client, path: &str, headers: &str) -> String {
    let token = client.token();
    format!(
        "PUT {path} HTTP/1.1\r\nhost: x\r\nauthorization: {token}\r\nconnection: close\r\n{headers}\r\n\r\n"
    )
}

#[tokio::test(flavor = "multi_thread")]
async fn only_complete_and_allowed_uploads_are_stored() {
    let setup = serving_files(1).set("packages.plain_file_bytes_max", BYTES_MAX as i64);
    let cluster = setup.set("packages.file_bytes_max", 1).start().await;
    let admin = cluster.admin();
    let (alice, bob) =
        (admin.publisher_of_everything("alice").await, admin.publisher_of_everything("bob").await);

    let before = admin.sequence().await;
    wrong_checksums_are_refused(&alice).await;
    odd_addresses_are_refused(&alice).await;
    habits_from_other_products_get_advice(&alice).await;
    incomplete_and_large_bodies_are_refused(&cluster, &alice).await;
    assert_eq!(admin.sequence().await, before);
    let is_empty = async || objects_in(&cluster.store()).is_empty();
    wait_until("nothing is left of the uploads", is_empty).await;

    a_file_never_changes(&admin, &alice).await;
    refusals_come_before_the_body(&cluster, &alice, &bob).await;
    for path in ["/files/firmware/1/a", "/files/firmware/pump/tools/1/a"] {
        assert_answer(&put(&bob, path, "abc", &[]).await, 403, "firmware/pump");
    }
    upload(&bob, "/files/firmware/valve/1/a", "abc").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn an_upload_leaves_the_reserve_of_the_volume_free() {
    if !is_available() {
        return;
    }
    let mut disk = None;
    let setup = serving_files(1).set("node.disk_reserve_bytes", 64 << 20);
    let starting = setup.start_with(|cluster| {
        let volume = cluster.scratch.path().join("volume");
        disk = Some(SmallDisk::mount(&volume, 400));
        let store = volume.join("store").display().to_string();
        cluster.nodes[0].set("tarballs.directory", store);
    });
    let mut cluster = starting.await;

    let headers = format!("content-length: {}\r\nexpect: 100-continue", 320 << 20);
    let request = head(&cluster.admin(), PUMP, &headers);
    let connecting = TcpStream::connect(cluster.nodes[0].http);
    let mut stream = connecting.await.expect("it listens");
    let sending = stream.write_all(request.as_bytes());
    sending.await.expect("it reads");
    let mut line = [0; 12];
    stream.read_exact(&mut line).await.expect("it answers");
    assert_eq!(&line, b"HTTP/1.1 413");
    upload(&cluster.admin(), PUMP, "abc").await;

    cluster.nodes[0].kill();
    drop(disk);
}

async fn wrong_checksums_are_refused(alice: &Client) {
    let sha256 = Checksum::of(b"abc").to_string();
    for (header, value, reason) in [
        ("x-checksum-sha256", &*sha256, "Nothing was stored"),
        ("x-checksum-sha1", SHA1, "unsupported checksum"),
        ("x-checksum-md5", MD5, "unsupported checksum"),
        ("x-checksum-sha256", SHA1, "invalid checksum"),
        ("x-checksum", &*sha256, "Nothing was stored"),
        ("x-explode-archive", "true", "one by one"),
        ("content-range", "bytes 3-5/6", "send the complete file"),
        ("content-type", "multipart/form-data", "not a form"),
    ] {
        assert_answer(&put(alice, PUMP, "abd", &[(header, value)]).await, 400, reason);
    }
    let in_query = put(alice, &format!("{PUMP}?sha256={sha256}"), "abd", &[]).await;
    assert_answer(&in_query, 400, &Checksum::of(b"abd").to_string());
}

async fn odd_addresses_are_refused(alice: &Client) {
    for (path, reason) in [
        ("pump/pump.bin", "expected package, version and file"),
        ("firmware/pump/2.1.0/", "expected a file name"),
        ("pump/2.1.0/a%2Fb", "expected a file name"),
        ("pump/2.1.0/a?md5=00", "unsupported checksum"),
        ("firmware/pump//a", "expected no `//`"),
        ("pump/latest/a", "invalid version"),
        ("firmware/pump/3.0.0", "ends with the version"),
        ("firmware/pump/latest", "ends with the version"),
        ("firmware/pump/v2.1.0", "ends with the version"),
        ("firmware/pump/2.1.0-rc1", "ends with the version"),
        ("pump/latest/arm64/a", "Upload to a version"),
        ("pump/Latest/1.0/a", "Upload to a version"),
        ("pump/2.1.0/a;build=7", "no properties"),
        ("pump/2.1.0;build=7/a", "no properties"),
        ("pump/2.1.0/a%0Ab", "invalid file name"),
        ("pump%20two/2.1.0/a", "pump two"),
    ] {
        assert_answer(&put(alice, &format!("/files/{path}"), "abc", &[]).await, 400, reason);
    }
}

async fn habits_from_other_products_get_advice(alice: &Client) {
    assert_answer(
        &put(alice, PUMP, "", &[("x-checksum-deploy", "true")]).await,
        404,
        "send the file",
    );
    let key = [("x-jfrog-art-api", alice.token())];
    assert_answer(&put(&alice.with_token(NO_TOKEN), PUMP, "", &key).await, 401, "as the password");

    for (method, path, status, advice) in [
        ("POST", PUMP, 405, "curl -T"),
        ("MKCOL", "/files/firmware/", 405, "creates the folders"),
        ("DELETE", PUMP, 405, "package yank"),
        ("POST", "/service/rest/v1/components?repository=raw", 404, "curl -T"),
        ("PUT", "/artifactory/generic/pump/1.0/a", 404, "curl -T"),
    ] {
        assert_answer(
            &alice.send(method.parse().expect("a method"), path, None).await,
            status,
            advice,
        );
    }
}

async fn incomplete_and_large_bodies_are_refused(cluster: &Cluster, alice: &Client) {
    let address = cluster.nodes[0].http;
    let chunked = head(alice, PUMP, "transfer-encoding: chunked");
    let long =
        format!("{chunked}{:x}\r\n{}\r\n0\r\n\r\n", BYTES_MAX + 1, "x".repeat(BYTES_MAX + 1));
    let too_large = raw_exchange(address, long.as_bytes()).await;
    assert!(too_large.body().contains("plain_file_bytes_max"), "{too_large:?}");

    for incomplete in [head(alice, PUMP, "content-length: 9") + "abc", chunked + "3\r\nabc\r\n"] {
        let mut stream = TcpStream::connect(address).await.expect("it listens");
        stream.write_all(incomplete.as_bytes()).await.expect("it reads");
        stream.shutdown().await.expect("it is open");
        // The node may close the connection without an answer.
        let mut answer = String::new();
        let _ = stream.read_to_string(&mut answer).await;
        assert!(answer.is_empty() || answer.contains("the connection broke"), "{answer}");
    }
}

async fn a_file_never_changes(admin: &Client, alice: &Client) {
    let sha256 = Checksum::of(b"abc").to_string().to_uppercase();
    let announced = [
        ("x-checksum-sha256", &*sha256),
        ("x-checksum-sha1", SHA1),
        ("x-checksum-md5", MD5),
        ("x-checksum-deploy", "false"),
    ];
    assert_answer(
        &put(alice, PUMP, "abc", &announced).await,
        201,
        "file:firmware/pump 2.1.0 pump.bin",
    );

    let before = admin.sequence().await;
    upload(alice, PUMP, "abc").await;
    assert_answer(&put(alice, PUMP, "abd", &[]).await, 409, "exists with different content");
    assert_eq!(admin.sequence().await, before);
    assert_eq!(alice.get(PUMP).await.expect_ok(PUMP).text(), "abc");
}

/// curl waits for permission before it sends a large body.
async fn refusals_come_before_the_body(cluster: &Cluster, alice: &Client, bob: &Client) {
    let removed = "/files/firmware/pump/1.0/pump.bin";
    upload(alice, removed, "abc").await;
    cluster.cli("package remove file:firmware/pump 1.0 --message broken").ok().await;

    let other = format!("content-length: 3\r\nx-checksum-sha256: {}", Checksum::of(b"abd"));
    for (client, path, headers, status) in [
        (&alice.with_token(NO_TOKEN), PUMP, "content-length: 3", "401"),
        (bob, PUMP, "content-length: 3", "403"),
        (alice, PUMP, &*other, "409"),
        (alice, removed, "content-length: 3", "409"),
        (alice, PUMP, "content-length: 1001", "413"),
    ] {
        let mut stream = TcpStream::connect(cluster.nodes[0].http).await.expect("it listens");
        let request = head(client, path, &format!("{headers}\r\nexpect: 100-continue"));
        stream.write_all(request.as_bytes()).await.expect("it reads");
        let mut line = [0; 12];
        stream.read_exact(&mut line).await.expect("it answers");
        assert_eq!(
            String::from_utf8_lossy(&line),
            format!("HTTP/1.1 {status}"),
            "{path} {headers}"
        );
    }
}
