//! Public images: clients get them from the registry that has the company's own, whatever the public registry does. The tests run that
//! one, too.

mod bad_upstreams;
mod clients;
mod files;
pub(crate) mod moves;
mod names;
mod nodes;
mod outages;
pub(crate) mod requests;
pub(crate) mod tags;

use std::collections::BTreeSet;

use cratekeeper_tests::{Cluster, ImageContent, digest_of, wait_until};

/// Waits until all nodes know the manifests and blobs of these images.
pub(crate) async fn wait_recorded(cluster: &Cluster, images: &[&ImageContent]) {
    let files = images.iter().flat_map(|image| image.everything());
    let digests: BTreeSet<String> = files.map(|file| digest_of(file)).collect();
    wait_until("all files of the images are recorded", async || {
        let mut events = cluster.admin().history().await;
        events.retain(|event| event["type"] == "public_file_used");
        let text = serde_json::Value::from(events).to_string();
        digests.iter().all(|digest| text.contains(digest))
    })
    .await;
    cluster.wait_converged().await;
}
