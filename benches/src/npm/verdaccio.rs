//! Verdaccio with its defaults, except that it logs no requests: the baseline for mirrors of npm packages.

use std::net::SocketAddr;
use std::path::Path;

use crate::process::{Process, free_address, listening, tools};

pub(super) struct Verdaccio {
    pub(super) address: SocketAddr,
    pub(super) process: Process,
}

impl Verdaccio {
    pub(super) async fn start(scratch: &Path, upstream: &str) -> anyhow::Result<Verdaccio> {
        let address = free_address()?;
        let config = scratch.join("verdaccio.yaml");
        std::fs::write(
            &config,
            format!(
                "storage: ./verdaccio\nlisten: {address}\nuplinks: {{ public: {{ url: '{upstream}' }} }}\n\
                 packages: {{ '@*/*': {{ access: $all, proxy: public }}, '**': {{ access: $all, proxy: public }} }}\n\
                 log: {{ type: stdout, level: http }}\n"
            ),
        )?;
        let program = tools()?.join("clients/bin/verdaccio");
        let arguments = ["--config", &config.display().to_string()];
        let process = Process::start(&program, &arguments, None, &scratch.join("verdaccio.log"))?;
        listening(address).await?;
        Ok(Verdaccio { address, process })
    }
}
