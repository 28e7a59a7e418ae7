//! Tests of sources: complete ones, and those that fail in different ways.

use std::fs;
use std::io::Write;

use cratekeeper_domain::Format;
use flate2::Compression;
use flate2::write::DeflateEncoder;
use rawzip::{CompressionMethod, ZipArchiveWriter};
use serde_json::json;

use super::*;
use crate::test_upstream::{Reply, TestUpstream};

const TIME: &str = "2026-08-01T10:00:00Z";

/// Returns the report `MAL-NAME` about this package.
fn report(name: &str) -> String {
    let affected = json!({"package": {"ecosystem": "npm", "name": name}, "versions": ["1.0.0"]});
    json!({"id": format!("MAL-{name}"), "modified": TIME, "affected": [affected]}).to_string()
}

fn zip(files: &[String]) -> Vec<u8> {
    let mut archive = ZipArchiveWriter::new(Vec::new());
    for (number, text) in files.iter().enumerate() {
        let name = format!("{number}.json");
        let options = archive.new_file(name.as_str());
        let deflated = options.compression_method(CompressionMethod::DEFLATE);
        let (mut entry, config) = deflated.start().unwrap();
        let mut writer = config.wrap(DeflateEncoder::new(&mut entry, Compression::fast()));
        writer.write_all(text.as_bytes()).unwrap();
        let (encoder, descriptor) = writer.finish().unwrap();
        encoder.finish().unwrap();
        entry.finish(descriptor).unwrap();
    }
    archive.finish().unwrap()
}

fn source(text: &str) -> OsvSource {
    OsvSource::new(text, Format::Npm.into(), "platform@example.com", &CaCertificates::default())
        .unwrap()
}

#[tokio::test]
async fn only_a_complete_archive_with_reports_is_read() {
    let scratch = tempfile::tempdir().unwrap();
    let source = source(scratch.path().to_str().unwrap());
    fs::create_dir(scratch.path().join("npm")).unwrap();
    let read = async |seen: &OsvStamp| {
        let known = PublicAdvisories::default();
        source.read_archive(known, seen, scratch.path()).await
    };
    let (path, no_stamp) = (scratch.path().join("npm/all.zip"), OsvStamp::default());
    assert!(read(&no_stamp).await.is_err());

    let complete = zip(&[report("a"), "{".to_owned(), report("b")]);
    let mut flipped = complete.clone();
    flipped[60] ^= 1;
    let half = complete[..complete.len() / 2].to_vec();
    for bytes in [Vec::new(), zip(&[]), zip(&["{}".to_owned()]), half, flipped] {
        fs::write(&path, bytes).unwrap();
        assert!(read(&no_stamp).await.is_err());
    }
    fs::write(&path, complete).unwrap();
    let reading = read(&no_stamp).await.unwrap().unwrap();
    assert_eq!((reading.updated.list.len(), reading.updated.invalid), (2, 1));
    assert!(read(&reading.stamp).await.unwrap().is_none());
}

/// Has the reports `a`, `b` and `c`, unless the last one is lost.
fn database(request: &str, is_complete: bool) -> Reply {
    match request.split(' ').nth(1).unwrap() {
        _ if request.contains("if-none-match: \"1\"") => Reply::new(304, ""),
        "/osv/npm/modified_id.csv?key=k" => {
            let lines = ["c", "b", "a"].map(|name| format!("{TIME},MAL-{name}\n"));
            Reply::new(200, lines.concat()).header("etag", "\"1\"")
        }
        "/osv/npm/all.zip?key=k" => Reply::new(200, zip(&[report("a")])),
        "/osv/npm/MAL-b.json?key=k" => Reply::new(200, report("b")),
        "/osv/npm/MAL-c.json?key=k" if is_complete => Reply::new(200, report("c")),
        _ => Reply::new(404, ""),
    }
}

#[tokio::test]
async fn only_lacking_reports_are_fetched_until_all_have_arrived() {
    let host = TestUpstream::start(|request| database(request, false)).await;
    let (source, scratch) =
        (source(&format!("{}/osv?key=k", host.url())), tempfile::tempdir().unwrap());
    let (known, no_stamp) = (PublicAdvisories::default(), OsvStamp::default());
    let first = source.read_archive(known, &no_stamp, scratch.path()).await;
    let changes = async |last: OsvReading| {
        let reading = source.read_changes(last.updated.list, &last.stamp, scratch.path());
        reading.await.unwrap()
    };
    let second = changes(first.unwrap().unwrap()).await.unwrap();
    assert_eq!((second.updated.list.len(), second.is_complete), (2, false));

    host.answer(|request| database(request, true));
    let third = changes(second).await.unwrap();
    assert_eq!((third.updated.list.len(), third.is_complete), (3, true));
    assert!(changes(third).await.is_none());
    let requests = host.requests().concat();
    let counts = ["MAL-a", "MAL-b", "MAL-c"].map(|id| requests.matches(id).count());
    assert_eq!(counts, [0, 1, 2]);
    assert_eq!(fs::read_dir(scratch.path()).unwrap().count(), 0);
}

#[tokio::test]
async fn a_login_page_is_no_list_of_changes() {
    let host = TestUpstream::start(|_| Reply::new(200, "<html>")).await;
    let (source, scratch) = (source(&host.url()), tempfile::tempdir().unwrap());
    let (known, no_stamp) = (PublicAdvisories::default(), OsvStamp::default());
    let read = source.read_changes(known, &no_stamp, scratch.path()).await;
    insta::assert_snapshot!(read.unwrap_err(), @"modified_id.csv names no report: expected lines like `2026-08-15T00:05:00Z,MAL-2026-1`");
}
