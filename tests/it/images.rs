//! Container images: the official suite and real clients, uploads through several nodes, and who may see and change what.

mod charts;
pub(crate) mod daemons;
mod hidden;
mod history;
mod large_layers;
mod lost_answers;
mod management;
pub(crate) mod missing_objects;
mod official_suite;
mod pages;
pub(crate) mod passing_time;
pub(crate) mod programs;
pub(crate) mod real_clients;
mod restarts;
mod restored_tags;
mod rights;
mod space;
mod uploads;

use cratekeeper_tests::history::{Final, History, Promises, witness};
use cratekeeper_tests::{Client, Cluster, ImageContent, PUBLISHER_SCOPES, Setup};
use serde_json::json;

/// Nodes that serve images.
pub(crate) fn serving_images(nodes: usize) -> Setup {
    Setup::nodes(nodes).set("packages.formats", vec!["image"])
}

/// Creates a token of `login` for the packages that these patterns match, with all that publishers need.
pub(crate) async fn token_for(admin: &Client, login: &str, patterns: &[&str]) -> Client {
    let token = json!({"name": "images", "scopes": PUBLISHER_SCOPES, "crates": patterns});
    let (_, token) = admin.create_token(login, &token).await;
    admin.with_token(&token)
}

/// A small image for one platform. Each seed has other content.
pub(crate) fn small_image(seed: u64) -> ImageContent {
    ImageContent::random(&mut fastrand::Rng::with_seed(seed), 2, 1000)
}

/// A small image for two platforms.
pub(crate) fn small_index(seed: u64) -> ImageContent {
    ImageContent::index(vec![small_image(seed), small_image(seed + 1)])
}

/// Checks every event against a second implementation of the rules.
pub(crate) async fn assert_explained(cluster: &Cluster) {
    let last = Final::new(cluster.one_history().await);
    let verdict = witness(&History::default(), &last, Promises::ALWAYS);
    assert_eq!(verdict.violations, Vec::<String>::new());
}
