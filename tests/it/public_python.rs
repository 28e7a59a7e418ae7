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

use cratekeeper_tests::Lists::Python;
use cratekeeper_tests::{Client, Cluster, PythonFile, wait_until};
use reqwest::Url;
use serde_json::Value;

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
    let listed = Python.list(client, &file.package).await;
    let link = entry(&listed, &file)["url"].as_str().expect("a URL");
    let page = Url::parse(&format!("http://localhost{}", Python.path(&file.package)));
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
