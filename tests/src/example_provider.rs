//! A sign-in provider that others wrote: the example server of the Go library `github.com/zitadel/oidc`. `scripts/setup` builds it.

use std::ffi::OsStr;
use std::path::Path;

use reqwest::Method;

use crate::client::{Client, NO_TOKEN};
use crate::cluster::Cluster;
use crate::process::Process;
use crate::skip::require_tool;
use crate::wait::wait_until;

#[derive(Debug)]
pub struct ExampleProvider {
    /// URL outside of its network.
    url: String,
    _process: Process,
}

impl ExampleProvider {
    /// The provider as it names itself. Only the node in the same network can reach this URL.
    pub const ISSUER: &str = "http://localhost:9998/";
    /// ID and secret of a client that it knows.
    pub const CLIENT: [&str; 2] = ["web", "secret"];
    /// Name and password of a person that it knows.
    pub const PERSON: [&str; 2] = ["test-user@localhost", "verysecure"];

    /// Starts it in the network of the first node, because it listens on all addresses. Returns `None` if it is not installed.
    pub async fn start(cluster: &Cluster) -> Option<ExampleProvider> {
        let program = require_tool("oidc-provider")?;
        let network = cluster.nodes[0].network();
        let [enter, net] = network.enter();
        let redirect = format!("REDIRECT_URI={}/login/done", cluster.public_url);
        let arguments: [&OsStr; 5] = [
            net.as_ref(),
            "env".as_ref(),
            "PORT=9998".as_ref(),
            redirect.as_ref(),
            program.as_os_str(),
        ];
        let log = cluster.scratch.log("oidc-provider");
        let process = Process::start("oidc-provider", Path::new(&enter), arguments, &log);
        let url = format!("http://{}:9998", network.address);
        let client = Client::new(&url, NO_TOKEN);
        wait_until("the provider answers", async || {
            let path = "/.well-known/openid-configuration";
            let answer = client.try_send(Method::GET, path, None, &[]).await;
            answer.is_ok_and(|answer| answer.status == 200)
        })
        .await;
        Some(ExampleProvider { url, _process: process })
    }

    /// Returns the URL at which people reach an address of the provider.
    pub fn reachable(&self, address: &str) -> String {
        let path = address.strip_prefix(ExampleProvider::ISSUER);
        let path = path.unwrap_or_else(|| address.trim_start_matches('/'));
        format!("{}/{path}", self.url)
    }
}
