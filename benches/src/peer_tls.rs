//! The certificate with which the members of a cluster authenticate each other.

use std::path::{Path, PathBuf};
use std::process::Command;

use super::process::output;
use cratekeeper_bench::synthetic::CLUSTER;

pub(crate) struct PeerTls {
    pub(crate) ca: PathBuf,
    pub(crate) certificate: PathBuf,
    pub(crate) key: PathBuf,
}

impl PeerTls {
    /// Issues one certificate for all members on this machine, with the command of `binary`.
    pub(crate) fn issue(binary: &Path, scratch: &Path) -> anyhow::Result<PeerTls> {
        let directory = scratch.join("peer-tls");
        let mut command = Command::new(binary);
        command.args(["certs", "new", "--name=nodes", "--host=127.0.0.1", "--replace"]);
        output(command.args(["--cluster", CLUSTER, "--dir"]).arg(&directory))?;

        Ok(PeerTls {
            ca: directory.join("ca.pem"),
            certificate: directory.join("nodes.pem"),
            key: directory.join("nodes-key.pem"),
        })
    }
}
