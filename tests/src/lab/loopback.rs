//! Lets nodes in their own networks reach the test's servers at 127.0.0.1. A sign-in provider without TLS must have that address.

use tokio::task::JoinSet;

use crate::cluster::Cluster;
use crate::package_clients::forward_from;

/// Forwards the ports of `urls` from the network of each node, until the returned value is dropped.
pub fn forward_loopback(cluster: &Cluster, urls: &[String]) -> JoinSet<()> {
    let mut relays = JoinSet::new();
    for node in &cluster.nodes {
        for url in urls {
            forward_from(node.network().path().as_ref(), url, &mut relays);
        }
    }
    relays
}
