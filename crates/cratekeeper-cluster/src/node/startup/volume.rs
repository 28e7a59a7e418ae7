//! Opens the data directory of a node, and loads the certificates for the cluster that it belongs to.

use std::path::Path;
use std::sync::Arc;

use cratekeeper_state::State;
use parking_lot::Mutex;
use rustix::fs::{Access, access};
use rustix::io::Errno;

use crate::api::{NodeOptions, Start, StartError};
use crate::node::integrity::corruption::{START_EMPTY, check_unmarked, while_starting};
use crate::node::membership::leaving::REMOVED;
use crate::node::storage;
use crate::node_file::NodeFile;
use crate::peer::PeerCertificates;
use crate::raft::log_store::LogStore;

/// The parts of a volume that does not belong to a node yet.
pub(crate) struct Volume<'a> {
    pub(crate) options: &'a NodeOptions,
    pub(crate) file: &'a Mutex<NodeFile>,
    pub(crate) state: &'a Arc<State>,
    pub(crate) log: LogStore,
}

/// Opens a data directory. Refuses one that belongs to a node and has lost its log or its state. It is not repaired, because the rest of
/// the cluster still has the data.
pub(crate) fn open_volume(data_dir: &Path) -> Result<NodeFile, StartError> {
    std::fs::create_dir_all(data_dir).map_err(|error| {
        storage(&format!("create the data directory {}", data_dir.display()), error)
    })?;
    check_access(data_dir)?;
    check_unmarked(data_dir)?;
    let file = NodeFile::open(data_dir)
        .map_err(|error| while_starting(data_dir, "read the file NODE", error))?;
    if file.removed {
        return Err(StartError::Refused(REMOVED.to_owned()));
    }
    let whole = data_dir.join("raftlog").join("CURRENT").exists()
        && data_dir.join("state").join("CURRENT").exists();
    if file.node.is_some() && !whole {
        return Err(StartError::Refused(format!(
            "the data directory {} has lost its Raft log or its state. If another copy is complete, put it back. {START_EMPTY}",
            data_dir.display()
        )));
    }
    Ok(file)
}

/// Returns whether an error says that the node was removed, or that its data is corrupt or lost. These errors pass through several layers as
/// text, so their advice identifies them.
pub fn needs_another_volume(error: &str) -> bool {
    error.contains(REMOVED) || error.contains(START_EMPTY)
}

/// Checks that the node may read and write its data. Otherwise, files that it cannot see would look like lost ones.
fn check_access(data_dir: &Path) -> Result<(), StartError> {
    for part in ["", "raftlog", "state", "snapshots", "incoming"] {
        let path = data_dir.join(part);
        match access(&path, Access::READ_OK | Access::WRITE_OK | Access::EXEC_OK) {
            Ok(()) | Err(Errno::NOENT) => {}
            Err(errno) => {
                return Err(StartError::Refused(format!(
                    "cannot use the directory {}: {}. Nothing is lost. The user of the node must be able to read and write everything in {}",
                    path.display(),
                    std::io::Error::from(errno),
                    data_dir.display()
                )));
            }
        }
    }
    Ok(())
}

/// Loads the certificates for connections to peers. This is possible before anything else, because the volume or the configuration names
/// the cluster to which the peers must belong.
pub(crate) fn certificates(
    options: &NodeOptions,
    file: &NodeFile,
) -> Result<Option<Arc<PeerCertificates>>, StartError> {
    let Some(tls) = &options.tls else {
        return Ok(None);
    };
    let cluster = match &options.start {
        _ if file.cluster.is_some() => file.cluster.clone(),
        Start::Found { cluster, .. } => Some(cluster.clone()),
        Start::Join { cluster, .. } => cluster.clone(),
    };
    PeerCertificates::load(tls, &options.peer_address, cluster)
        .map(Some)
        .map_err(StartError::Refused)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_directory_that_cannot_be_read_does_not_look_like_lost_data() {
        let directory = tempfile::tempdir().expect("a directory");
        let data_dir = directory.path();
        let mut file = open_volume(data_dir).expect("an empty volume");
        file.become_node(data_dir, "c1", 1).expect("writes");
        let lost = open_volume(data_dir).expect_err("refuses").to_string();
        assert!(lost.contains("has lost its Raft log or its state"), "{lost}");
        // A link to itself cannot be read, even by root.
        std::os::unix::fs::symlink("state", data_dir.join("state")).expect("links");
        let refused = open_volume(data_dir).expect_err("refuses").to_string();
        for part in ["state", "Too many levels", "Nothing is lost"] {
            assert!(refused.contains(part), "{refused}");
        }
    }
}
