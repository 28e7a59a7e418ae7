//! Validates `[node]`: where the node keeps its data, which role it has, and how it leaves its cluster.

use std::path::PathBuf;
use std::time::Duration;

use anyhow::ensure;
use cratekeeper_cluster::NodeRole;

use super::values::{invalid, within};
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
