//! A real proxy that demands a password. It passes all requests to an [`HttpsProxy`], which stands for the internet.

use std::fs;
use std::net::SocketAddr;
use std::path::Path;

use tokio::net::TcpStream;

use crate::binary::installed_tool;
use crate::https_proxy::HttpsProxy;
use crate::ports::free_port;
use crate::process::Process;
use crate::scratch::Scratch;
use crate::wait::wait_until;

#[derive(Debug)]
pub struct Tinyproxy {
    pub address: SocketAddr,
    _process: Process,
}

impl Tinyproxy {
    pub const PASSWORD: &str = "secret-of-the-proxy";

    /// Starts the proxy. The test must first call `require_tool` with `tinyproxy`.
    pub async fn start(scratch: &Scratch, internet: &HttpsProxy) -> Tinyproxy {
        let address = SocketAddr::from(([127, 0, 0, 1], free_port()));
        let config = scratch.path().join("tinyproxy.conf");
        let text = format!(
            "Listen 127.0.0.1\nPort {}\nTimeout 600\nLogLevel Connect\nBasicAuth nodes {}\nUpstream http {}\n",
            address.port(),
            Tinyproxy::PASSWORD,
            internet.url.trim_start_matches("http://"),
        );
        fs::write(&config, text).expect("the test's directory is writable");

        let program = installed_tool("tinyproxy").expect("tinyproxy is installed");
        let arguments = [Path::new("-d"), Path::new("-c"), config.as_path()];
        let process = Process::start("tinyproxy", &program, arguments, &scratch.log("tinyproxy"));
        wait_until("the proxy listens", async || TcpStream::connect(address).await.is_ok()).await;
        Tinyproxy { address, _process: process }
    }

    /// The value for `HTTPS_PROXY`, with the password.
    pub fn url(&self) -> String {
        format!("http://nodes:{}@{}", Tinyproxy::PASSWORD, self.address)
    }
}
