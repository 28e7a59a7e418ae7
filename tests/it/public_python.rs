//! Public Python packages: clients get them from the registry that has the company's own, whatever the public index does. The tests run
//! that one, too.

mod bad_lists;
pub(crate) mod clients;
mod fallback;
mod files;
mod installs;
mod locks;
mod malware;
pub(crate) mod metadata;
mod names;
mod other_clients;
mod outages;
mod refusals;
mod releases;
pub(crate) mod rules;
mod several_upstreams;

use cratekeeper_tests::{Answer, Client, Cluster, PypiUpstream, PythonFile, wait_for, wait_until};
use reqwest::{Method, Url};
use serde_json::Value;

const ACCEPT_JSON: (&str, &str) = ("accept", "application/vnd.pypi.simple.v1+json");

pub(crate) fn list_path(name: &str) -> String {
    format!("/pypi/simple/{name}/")
}

async fn request_list(client: &Client, name: &str, headers: &[(&str, &str)]) -> Answer {
    let path = list_path(name);
    let answer = client.try_send(Method::GET, &path, None, headers).await;
    answer.unwrap_or_else(|error| panic!("{path}: {error:?}"))
}

/// Requests the list of a package as JSON.
pub(crate) async fn get_list(client: &Client, name: &str) -> Answer {
    request_list(client, name, &[ACCEPT_JSON]).await
}

pub(crate) async fn list(client: &Client, name: &str) -> Value {
    get_list(client, name).await.expect_ok(name).json()
}

/// Requests a list as a client that already has it.
pub(crate) async fn get_again(client: &Client, known: &Answer, name: &str) -> Answer {
    let etag = known.header("etag").expect("a list has an ETag");
    request_list(client, name, &[ACCEPT_JSON, ("if-none-match", etag)]).await
}

/// Revalidates a list until the node has asked the upstream for it, which takes up to two seconds. Returns the list after that.
pub(crate) async fn checked_list(client: &Client, upstream: &PypiUpstream, name: &str) -> Value {
    let before = upstream.document_requests(name);
    let known = get_list(client, name).await.expect_ok(name);
    let what = format!("the upstream is asked for {name}");
    wait_until(&what, async || {
        get_again(client, &known, name).await;
        upstream.document_requests(name) > before
    })
    .await;
    list(client, name).await
}

/// Revalidates a list until it has exactly these versions, and returns it.
pub(crate) async fn list_with(client: &Client, name: &str, expected: &[&str]) -> Value {
    let what = format!("{name} has the versions {expected:?}");
    wait_for(&what, async || {
        let known = get_list(client, name).await.expect_ok(name);
        let document = known.json();
        if versions(&document) == expected {
            return Some(document);
        }
        get_again(client, &known, name).await;
        None
    })
    .await
}

/// Returns the versions in a list, sorted as texts.
pub(crate) fn versions(list: &Value) -> Vec<&str> {
    let entries = list["versions"].as_array().into_iter().flatten();
    let mut versions: Vec<&str> = entries.filter_map(Value::as_str).collect();
    versions.sort_unstable();
    versions
}

/// Returns what a list says about a file.
pub(crate) fn entry(list: &Value, file: impl Into<PythonFile>) -> &Value {
    let name = file.into().name;
    let mut entries = list["files"].as_array().into_iter().flatten();
    let entry = entries.find(|entry| entry["filename"] == name);
    entry.unwrap_or_else(|| panic!("{name} is missing in {list}"))
}

/// Returns the reason, which may be empty, if a file looks yanked.
pub(crate) fn yanked(list: &Value, file: impl Into<PythonFile>) -> Option<&str> {
    let value = &entry(list, file)["yanked"];
    value.as_str().or((*value == true).then_some(""))
}

/// Returns the path that the registry's list names for a file.
pub(crate) async fn file_path(client: &Client, file: impl Into<PythonFile>) -> String {
    let file: PythonFile = file.into();
    let listed = list(client, &file.package).await;
    let link = entry(&listed, &file)["url"].as_str().expect("a URL");
    let page = Url::parse(&format!("http://localhost{}", list_path(&file.package)));
    let url = page.and_then(|page| page.join(link)).expect("a valid URL");
    url.path().to_owned()
}

/// Downloads a file, and waits until all nodes know that it is in use.
pub(crate) async fn use_file(cluster: &Cluster, file: impl Into<PythonFile>) {
    let (admin, file): (_, PythonFile) = (cluster.admin(), file.into());
    let path = file_path(&admin, &file).await;
    admin.get(&path).await.expect_ok(&path);
    let what = format!("the use of {path} is recorded");
    wait_until(&what, async || {
        admin.history().await.iter().any(|event| {
            event["type"] == "public_file_used" && event.to_string().contains(&file.name)
        })
    })
    .await;
    cluster.wait_converged().await;
}
