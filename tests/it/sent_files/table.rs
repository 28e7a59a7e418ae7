//! The status and the headers for each route and kind of request. `BLESS=1` writes the table again.

use std::collections::BTreeSet;
use std::{env, fs};

use cratekeeper_tests::{Answer, Client, workspace};
use reqwest::Method;

use super::samples::Sample;

const TABLE: &str = "tests/golden/sent-files.txt";
const LATER: &str = "Fri, 01 Jan 2100 00:00:00 GMT";

pub(super) async fn assert_unchanged(client: &Client, files: &[Sample]) {
    let mut lines = Vec::new();
    for file in files {
        lines.extend(rows(client, file).await);
    }
    if env::var_os("BLESS").is_some() {
        fs::write(workspace().join(TABLE), lines.join("\n") + "\n").expect("the table is writable");
    }

    let table = fs::read_to_string(workspace().join(TABLE)).expect("the table exists");
    let changed: Vec<_> = table.lines().zip(&lines).filter(|(old, new)| old != new).collect();
    assert!(changed.is_empty() && table.lines().count() == lines.len(), "{changed:#?}");
}

/// The first row has the headers of a plain GET, and the others have their differences from it.
async fn rows(client: &Client, file: &Sample) -> Vec<String> {
    let whole = client.get(&file.path).await.expect_ok(&file.path);
    let etag = whole.header("etag").expect("an ETag");
    let date = whole.header("last-modified").unwrap_or(LATER);
    let rest = ("range", "bytes=9-");
    let requests = [
        ("HEAD", &[][..]),
        ("HEAD, range", &[rest]),
        ("HEAD, same ETag", &[("if-none-match", etag)]),
        ("same ETag", &[("if-none-match", etag)]),
        ("same date", &[("if-modified-since", date)]),
        ("later date", &[("if-modified-since", LATER)]),
        ("range", &[("range", "bytes=1-3")]),
        ("range after the end", &[("range", "bytes=99999999-")]),
        ("rest, same ETag", &[rest, ("if-range", etag)]),
        ("rest, other ETag", &[rest, ("if-range", "\"other\"")]),
        ("rest, same date", &[rest, ("if-range", date)]),
    ];

    let usual = headers_of(&whole, file);
    let route = file.path.split(':').next().unwrap_or_default();
    let mut rows = vec![format!("{route} {}", Vec::from_iter(usual.clone()).join(" "))];
    for (name, headers) in requests {
        let method = if name.starts_with("HEAD") { Method::HEAD } else { Method::GET };
        let answer = client.try_send(method, &file.path, None, headers).await.expect(name);
        let found = headers_of(&answer, file);
        let missing = usual.difference(&found).map(|it| format!(" -{it}"));
        let added = found.difference(&usual).map(|it| format!(" +{it}"));
        rows.push(format!(
            "  {name}: {}{}",
            answer.status,
            String::from_iter(missing.chain(added))
        ));
    }
    rows
}

/// Leaves out what depends on the time and on the content.
fn headers_of(answer: &Answer, file: &Sample) -> BTreeSet<String> {
    let size = file.bytes.len();
    let shown = answer.headers.iter().map(|(name, value)| match name.as_str() {
        "date" | "docker-content-digest" | "etag" | "last-modified" => name.to_string(),
        other if other.starts_with("x-") || other.starts_with("cratekeeper") => name.to_string(),
        _ => format!("{name}={value:?}")
            .replace(&size.to_string(), "SIZE")
            .replace(&(size - 1).to_string(), "LAST")
            .replace(&(size - 9).to_string(), "REST"),
    });
    shown.collect()
}
