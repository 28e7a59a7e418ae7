//! Kellnr in its default configuration, with SQLite and tarballs in a directory: the baseline for publishing.

use std::net::SocketAddr;
use std::path::Path;

use super::client::Connection;
use super::process::{Process, free_address, listening, tool};

/// The token of Kellnr's administrator. Not a secret: the server runs only during a measurement.
const TOKEN: &str = "measuredmeasuredmeasuredmeasured";

pub(crate) struct Kellnr {
    address: SocketAddr,
    _process: Process,
}

impl Kellnr {
    /// Starts Kellnr. Returns `None` if it could not be built.
    pub(crate) async fn start(scratch: &Path) -> anyhow::Result<Option<Kellnr>> {
        let program = tool("kellnr")?;
        if !program.exists() {
            return Ok(None);
        }
        let address = free_address()?;
        let config = scratch.join("kellnr.toml");
        std::fs::write(
            &config,
            format!(
                "[setup]\nadmin_token = '{TOKEN}'\n[local]\nip = '{}'\nport = {}\n[registry]\ndata_dir = '{}'\n\
                 [log]\nlevel = 'info'\n",
                address.ip(),
                address.port(),
                scratch.join("kellnr").display()
            ),
        )?;
        let arguments = ["start", "--config", &config.display().to_string()];
        let log = scratch.join("kellnr.log");
        let process = Process::start(&program, &arguments, None, &log)?;
        listening(address).await?;
        Ok(Some(Kellnr { address, _process: process }))
    }

    pub(crate) async fn client(&self) -> anyhow::Result<Connection> {
        Connection::open(self.address, TOKEN).await
    }
}
