//! Reads the version lists of npm and Python mirrors in one way, so that a scenario can run for both formats.

use reqwest::Method;
use serde_json::Value;

use crate::client::{Answer, Client};
use crate::npm_upstream::NpmUpstream;
use crate::pypi_upstream::PypiUpstream;
use crate::wait::{wait_for, wait_until};

/// A format whose version lists are JSON.
#[derive(Debug, Clone, Copy)]
pub enum Lists {
    Npm,
    Python,
}

/// An upstream that has such lists.
pub trait ListUpstream {
    const LISTS: Lists;

    fn list_requests(&self, name: &str) -> usize;
}

impl ListUpstream for NpmUpstream {
    const LISTS: Lists = Lists::Npm;

    fn list_requests(&self, name: &str) -> usize {
        self.document_requests(name)
    }
}

impl ListUpstream for PypiUpstream {
    const LISTS: Lists = Lists::Python;

    fn list_requests(&self, name: &str) -> usize {
        self.document_requests(name)
    }
}

impl Lists {
    pub fn path(self, name: &str) -> String {
        match self {
            Lists::Npm => format!("/npm/{}", name.replace('/', "%2f")),
            Lists::Python => format!("/pypi/simple/{name}/"),
        }
    }

    async fn request(self, client: &Client, name: &str, etag: Option<&str>) -> Answer {
        let mut headers = Vec::from_iter(etag.map(|etag| ("if-none-match", etag)));
        if matches!(self, Lists::Python) {
            headers.push(("accept", "application/vnd.pypi.simple.v1+json"));
        }
        let path = self.path(name);
        let answer = client.try_send(Method::GET, &path, None, &headers).await;
        answer.unwrap_or_else(|error| panic!("{path}: {error:?}"))
    }

    pub async fn get(self, client: &Client, name: &str) -> Answer {
        self.request(client, name, None).await
    }

    /// Returns the full list of a package.
    pub async fn list(self, client: &Client, name: &str) -> Value {
        self.get(client, name).await.expect_ok(name).json()
    }

    /// Requests a list as a client that already has it.
    pub async fn get_again(self, client: &Client, known: &Answer, name: &str) -> Answer {
        self.request(client, name, Some(known.header("etag").expect("a list has an ETag"))).await
    }

    /// Returns the versions in a list, sorted as texts.
    pub fn versions(self, list: &Value) -> Vec<&str> {
        let listed = &list["versions"];
        let mut versions: Vec<&str> = match self {
            Lists::Npm => listed
                .as_object()
                .into_iter()
                .flatten()
                .map(|(version, _)| version.as_str())
                .collect(),
            Lists::Python => {
                listed.as_array().into_iter().flatten().filter_map(Value::as_str).collect()
            }
        };
        versions.sort_unstable();
        versions
    }

    /// Revalidates a list until it has exactly these versions, and returns it.
    pub async fn list_with(self, client: &Client, name: &str, expected: &[&str]) -> Value {
        wait_for(&format!("{name} has the versions {expected:?}"), async || {
            let known = self.get(client, name).await.expect_ok(name);
            let document = known.json();
            if self.versions(&document) == expected {
                return Some(document);
            }
            self.get_again(client, &known, name).await;
            None
        })
        .await
    }
}

/// Revalidates a list until the node has asked the upstream for it, which takes up to two seconds. Returns the list after that.
pub async fn checked_list<U: ListUpstream>(client: &Client, upstream: &U, name: &str) -> Value {
    let before = upstream.list_requests(name);
    let known = U::LISTS.get(client, name).await.expect_ok(name);
    wait_until(&format!("the upstream is asked for {name}"), async || {
        U::LISTS.get_again(client, &known, name).await;
        upstream.list_requests(name) > before
    })
    .await;
    U::LISTS.list(client, name).await
}
