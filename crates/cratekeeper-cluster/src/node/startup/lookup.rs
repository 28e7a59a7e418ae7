//! Asks the peers whether one of them belongs to a cluster. A node that is in none does this before it founds or joins one.

use std::time::Duration;

use cratekeeper_wire::pb::peer as pb;
use tokio::time::Instant;

use crate::api::NodeOptions;
use crate::peer::Dialer;

pub(crate) const HELLO_TIMEOUT: Duration = Duration::from_secs(2);

impl NodeOptions {
    pub(crate) fn hello(&self) -> pb::HelloRequest {
        pb::HelloRequest { name: self.name.clone(), address: self.peer_address.clone() }
    }
}

/// What the peers reported to a node that is in no cluster.
pub(crate) struct WhoIsThere {
    /// The first peer that belongs to a cluster: its address, and the id of the cluster.
    pub(crate) cluster: Option<(String, String)>,
    /// Peers that did not answer, with the reason. They may belong to a cluster.
    pub(crate) unclear: Vec<String>,
}

/// Asks the peers, except this node, until one belongs to a cluster.
pub(crate) async fn ask_who_is_there(
    dialer: &Dialer,
    me: &NodeOptions,
    peers: &[String],
) -> WhoIsThere {
    let mut there = WhoIsThere { cluster: None, unclear: Vec::new() };
    for address in peers.iter().filter(|address| **address != me.peer_address) {
        match dialer.hello(address, me.hello(), Instant::now() + HELLO_TIMEOUT).await {
            Ok(pb::HelloReply { cluster: Some(cluster), .. }) => {
                there.cluster = Some((address.clone(), cluster));
                return there;
            }
            Ok(_) => {}
            Err(why) => there.unclear.push(format!("{address}: {why}")),
        }
    }
    there
}
