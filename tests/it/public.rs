//! Public npm packages: clients get them from the registry that has the company's own, whatever the public registry does. The tests run
//! that one, too.

mod audits;
pub(crate) mod bad_files;
mod bad_input;
mod bad_lists;
pub(crate) mod clients;
mod copied_records;
mod files;
mod format;
pub(crate) mod history;
mod installs;
mod lists;
mod malware;
mod mistakes;
pub(crate) mod names;
pub(crate) mod older_lists;
mod osv;
mod outages;
mod permits;
mod refusals;
mod releases;
mod rules;
mod spellings;
pub(crate) mod usage;
mod wrong_clocks;

use cratekeeper_tests::{Answer, Client, NpmUpstream, wait_for, wait_until};
use reqwest::Method;
use serde_json::Value;

pub(crate) fn list_path(name: &str) -> String {
    format!("/npm/{}", name.replace('/', "%2f"))
}

/// Returns the full document of a package.
pub(crate) async fn list(client: &Client, name: &str) -> Value {
    client.get(&list_path(name)).await.expect_ok(name).json()
}

/// Returns the versions in a document, sorted as texts.
pub(crate) fn versions(list: &Value) -> Vec<&str> {
    let entries = list["versions"].as_object().into_iter().flatten();
    let mut versions: Vec<&str> = entries.map(|(version, _)| version.as_str()).collect();
    versions.sort_unstable();
    versions
}

/// Requests a document as a client that already has it.
pub(crate) async fn get_again(client: &Client, known: &Answer, name: &str) -> Answer {
    let etag = known.header("etag").expect("a list has an ETag");
    let (path, headers) = (list_path(name), [("if-none-match", etag)]);
    let answer = client.try_send(Method::GET, &path, None, &headers).await;
    answer.unwrap_or_else(|error| panic!("{path}: {error:?}"))
}

/// Revalidates a document until the node has asked the upstream for it, which takes up to two seconds. Returns the document after that.
pub(crate) async fn checked_list(client: &Client, upstream: &NpmUpstream, name: &str) -> Value {
    let before = upstream.document_requests(name);
    let known = client.get(&list_path(name)).await.expect_ok(name);
    let what = format!("the upstream is asked for {name}");
    wait_until(&what, async || {
        get_again(client, &known, name).await;
        upstream.document_requests(name) > before
    })
    .await;
    list(client, name).await
}

/// Revalidates a document until it has exactly these versions, and returns it.
pub(crate) async fn list_with(client: &Client, name: &str, expected: &[&str]) -> Value {
    let what = format!("{name} has the versions {expected:?}");
    wait_for(&what, async || {
        let known = client.get(&list_path(name)).await.expect_ok(name);
        let document = known.json();
        if versions(&document) == expected {
            return Some(document);
        }
        get_again(client, &known, name).await;
        None
    })
    .await
}
