//! Plain files: a company's own, and those of upstreams such as the repositories of distributions. The tests run these upstreams, too.

mod bundles;
mod changing_files;
mod changing_objects;
mod commands_and_pages;
mod fixed_files;
mod imports;
mod large_files;
mod own_downloads;
mod own_uploads;
mod real_clients;
mod rustup_variables;
mod upstream_requests;
mod upstream_rules;
mod version_folders;

use cratekeeper_tests::{Answer, Client};
use reqwest::Method;

/// Requests a file of the upstream `debian`.
pub(crate) async fn get(client: &Client, path: &str) -> Answer {
    get_with(client, path, &[]).await
}

/// Like `get`, with further headers.
pub(crate) async fn get_with(client: &Client, path: &str, headers: &[(&str, &str)]) -> Answer {
    let address = format!("/upstream/debian/{path}");
    let answer = client.try_send(Method::GET, &address, None, headers).await;
    answer.unwrap_or_else(|error| panic!("{address}: {error:?}"))
}
