//! A proxy that forwards nothing. During a probe, clients use it for all hosts except the registry, so a wrong setting contacts no one else.

use std::env;
use std::ffi::OsString;
use std::net::Ipv4Addr;
use std::time::Duration;

use cratekeeper_domain::Format;
use cratekeeper_formats::client_settings::{Client, Registry};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
use url::Url;

use crate::client::proxies_for;

const REQUEST_BYTES_MAX: usize = 16 * 1024;
const REQUEST_TIMEOUT: Duration = Duration::from_secs(5);
const REFUSAL: &[u8] = b"HTTP/1.1 404 Not Found\r\ncontent-length: 0\r\nconnection: close\r\n\r\n";

pub(super) struct Fence {
    listener: TcpListener,
    port: u16,
    /// The only host that clients contact directly.
    registry_host: String,
}

impl Fence {
    /// Returns `None` if a fence could cut the client off from the registry.
    pub(super) async fn around(registry: &Registry, client: Client) -> Option<Fence> {
        let needs_proxy = proxies_for(&Url::parse(registry.url()).ok()?).intercepts(registry.url());
        // Clients disagree about how to exempt an IPv6 address.
        let is_ipv6 = registry.host().starts_with('[');
        // The name of an image contains its registry, and its engine can be on another host.
        if needs_proxy || is_ipv6 || client.format() == Format::Image {
            return None;
        }

        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await.ok()?;
        Some(Fence {
            port: listener.local_addr().ok()?.port(),
            listener,
            registry_host: registry.host().to_owned(),
        })
    }

    pub(super) fn variables(&self) -> Vec<(&'static str, OsString)> {
        let (ip, port, host) = (Ipv4Addr::LOCALHOST, self.port, &self.registry_host);
        let proxies = ["http_proxy", "https_proxy", "HTTP_PROXY", "HTTPS_PROXY"];
        let mut variables = Vec::new();
        variables.extend(proxies.map(|name| (name, format!("http://{ip}:{port}").into())));
        variables.extend(["no_proxy", "NO_PROXY"].map(|name| (name, host.into())));

        // Java ignores these variables, and so does Maven 3.9 with Java's properties unless it gets the last one.
        let mut java = env::var_os("JAVA_TOOL_OPTIONS").unwrap_or_default();
        for scheme in ["http", "https"] {
            java.push(format!(" -D{scheme}.proxyHost={ip} -D{scheme}.proxyPort={port}"));
        }
        java.push(format!(" -Dhttp.nonProxyHosts={host}"));
        java.push(" -Daether.connector.http.useSystemProperties=true");
        variables.push(("JAVA_TOOL_OPTIONS", java));
        variables
    }

    /// Refuses requests until `work` ends. Also returns the first host that a client has asked for.
    pub(super) async fn watch<T>(self, work: impl Future<Output = T>) -> (T, Option<String>) {
        let mut first_host = None;
        let refusing = async {
            while let Ok((stream, _)) = self.listener.accept().await {
                let host = tokio::time::timeout(REQUEST_TIMEOUT, refuse(stream)).await;
                first_host = first_host.take().or(host.ok().flatten());
            }
            std::future::pending().await
        };
        let result = tokio::select! {
            result = work => result,
            never = refusing => never,
        };
        (result, first_host)
    }
}

async fn refuse(mut stream: TcpStream) -> Option<String> {
    let mut request = Vec::with_capacity(REQUEST_BYTES_MAX);
    stream.read_buf(&mut request).await.ok()?;
    // The host matters even if the client no longer waits.
    let _ = stream.write_all(REFUSAL).await;
    host_in(&String::from_utf8_lossy(&request))
}

/// A request to a proxy names `host:port` for HTTPS, and a URL for HTTP.
fn host_in(request: &str) -> Option<String> {
    let target: http::Uri = request.split(' ').nth(1)?.parse().ok()?;
    target.host().map(str::to_owned)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn both_forms_of_a_request_name_their_host() {
        for target in ["CONNECT a.example:443", "GET http://me:secret@a.example/x"] {
            let host = host_in(&format!("{target} HTTP/1.1\r\n"));
            assert_eq!(host.as_deref(), Some("a.example"));
        }
        assert_eq!(host_in("\u{16}\u{3}"), None);
    }
}
