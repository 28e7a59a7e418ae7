//! Debian's HAProxy in front of the nodes, or of their baseline. It ends TLS, and takes turns between the servers that are ready.

use std::fmt::Write;
use std::net::SocketAddr;
use std::path::Path;

use toml::Table;

use super::nginx::Certificate;
use super::process::{Process, listening};

/// It repeats no request, so clients see each failure of a node.
const DEFAULTS: &str = "\
global
  maxconn 4000
defaults
  mode http
  option forwardfor
  timeout connect 5s
  timeout client 60s
  timeout server 60s
  timeout check 5s
listen registry
  balance roundrobin
  option httpchk GET /readyz
  default-server check inter 1s
";

pub(crate) struct Haproxy {
    _process: Process,
}

impl Haproxy {
    /// The settings of nodes behind a balancer that will listen at `address`.
    pub(crate) fn settings(address: SocketAddr) -> anyhow::Result<Table> {
        Ok(toml::from_str(&format!(
            "[http]\npublic_url = 'https://{address}'\ntrusted_proxies = ['127.0.0.1']\n"
        ))?)
    }

    /// Each server has an address for requests, and one for `/readyz`.
    pub(crate) async fn start(
        scratch: &Path,
        address: SocketAddr,
        certificate: &Certificate,
        servers: &[(SocketAddr, SocketAddr)],
    ) -> anyhow::Result<Haproxy> {
        let [pem, config, log] = ["pem", "cfg", "log"]
            .map(|ending| scratch.join(format!("haproxy-{}.{ending}", address.port())));
        let chain = std::fs::read_to_string(&certificate.certificate)?;
        std::fs::write(&pem, chain + &std::fs::read_to_string(&certificate.key)?)?;

        let mut text = DEFAULTS.to_owned();
        writeln!(text, "  bind {address} ssl crt {} alpn h2,http/1.1", pem.display())?;
        for (number, (http, ops)) in servers.iter().enumerate() {
            writeln!(text, "  server node-{number} {http} port {}", ops.port())?;
        }
        std::fs::write(&config, text)?;

        let arguments = ["-db", "-f", &config.display().to_string()];
        let process = Process::start(Path::new("/usr/sbin/haproxy"), &arguments, None, &log)?;
        listening(address).await?;
        Ok(Haproxy { _process: process })
    }
}
