//! Lets nodes in their own networks reach the test's servers at 127.0.0.1. A sign-in provider without TLS must have that address.

use std::fs;

use reqwest::Url;

use crate::balancer::haproxy;
use crate::cluster::Cluster;
use crate::process::Process;

/// Forwards the ports of `urls` from the network of each node, until the returned value is dropped.
pub fn forward_loopback(cluster: &Cluster, urls: &[String]) -> Process {
    let mut text = "global\n maxconn 1000\n".to_owned();
    for url in urls {
        let port = Url::parse(url).expect("a URL").port().expect("a port");
        text.push_str(&format!("listen port-{port}\n server outside 127.0.0.1:{port}\n"));
        for node in &cluster.nodes {
            text.push_str(&format!(" bind 127.0.0.1:{port} namespace {}\n", node.network().name()));
        }
    }

    let config = cluster.scratch.path().join("loopback.cfg");
    fs::write(&config, text).expect("the test's directory is writable");
    let arguments = ["-db", "-f", config.to_str().expect("UTF-8")];
    Process::start("haproxy", haproxy(), arguments, &cluster.scratch.log("loopback"))
}
