//! Validates `[node]`: where the node keeps its data, which role it has, which CAs it trusts, and how it leaves its cluster.

use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::ensure;
use cratekeeper_base::CaCertificates;
use cratekeeper_cluster::NodeRole;

use super::values::{incorrect, invalid, within};
use crate::config::file::Node;
use crate::config::settings::DrainSettings;

/// Longer than the grace period of any supervisor.
const DRAIN_SECONDS_MAX: u64 = 3600;
/// A smaller budget would not shrink anything further, and is probably in another unit.
const MEMORY_BYTES_MIN: usize = 256 << 20;

pub(super) fn data_dir(node: &Node) -> anyhow::Result<PathBuf> {
    let data_dir = PathBuf::from(&node.data_dir);
    ensure!(
        data_dir.is_absolute(),
        invalid("data directory", data_dir, "an absolute path", "node.data_dir")
    );
    Ok(data_dir)
}

/// Default for the name of the node and its address.
pub(super) fn host_name() -> String {
    rustix::system::uname().nodename().to_string_lossy().into_owned()
}

pub(super) fn role(node: &Node) -> anyhow::Result<NodeRole> {
    match node.role.as_str() {
        "voter" => Ok(NodeRole::Voter),
        "reader" => Ok(NodeRole::Reader),
        other => Err(invalid("role", other, "\"voter\" or \"reader\"", "node.role")),
    }
}

pub(super) fn memory_bytes(node: &Node) -> anyhow::Result<Option<usize>> {
    match node.memory_bytes {
        Some(bytes) if bytes < MEMORY_BYTES_MIN => {
            Err(invalid("size", bytes, "at least 268435456 bytes (256 MiB)", "node.memory_bytes"))
        }
        bytes => Ok(bytes),
    }
}

/// Reads the CA certificates for all outgoing connections.
pub(super) fn ca_certificates(node: &Node) -> anyhow::Result<CaCertificates> {
    let file = node.ca_file.as_deref().map(Path::new);
    CaCertificates::default().with_file(file).map_err(|error| incorrect("node.ca_file", error))
}

/// Like [`ca_certificates`], and adds a section's own `file`, which `key` names.
pub(super) fn ca_certificates_with(
    node: &Node,
    file: Option<&str>,
    key: &str,
) -> anyhow::Result<CaCertificates> {
    ca_certificates(node)?.with_file(file.map(Path::new)).map_err(|error| incorrect(key, error))
}

pub(super) fn drain(node: &Node) -> anyhow::Result<DrainSettings> {
    let seconds = |key: &str, value: u64| {
        within("time", value, 0..=DRAIN_SECONDS_MAX, "seconds", key).map(Duration::from_secs)
    };
    Ok(DrainSettings {
        wait: seconds("node.drain_wait_seconds", node.drain_wait_seconds)?,
        linger: seconds("node.drain_linger_seconds", node.drain_linger_seconds)?,
        finish: seconds("node.drain_finish_seconds", node.drain_finish_seconds)?,
    })
}
