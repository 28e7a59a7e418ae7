//! `data/NODE`: the cluster and the node to which this volume belongs. Both are written when the node founds or joins a cluster, and never
//! change.

use std::io;
use std::path::Path;

use cratekeeper_faults::point;
use cratekeeper_state::write_durably;
use serde::{Deserialize, Serialize};

use crate::identity::Identity;

const FILE_NAME: &str = "NODE";
const FORMAT: u32 = 1;

/// A volume gets its incarnation before it asks to join, so that it can safely repeat the request.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct NodeFile {
    format: u32,
    pub(crate) incarnation: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) cluster: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) node: Option<u64>,
    /// True if the node was removed from its cluster. It must never use this id again.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) removed: bool,
}

impl NodeFile {
    /// Content for a volume that does not belong to a node yet.
    pub(crate) fn vacant(incarnation: &str) -> NodeFile {
        NodeFile {
            format: FORMAT,
            incarnation: incarnation.to_owned(),
            cluster: None,
            node: None,
            removed: false,
        }
    }

    /// Reads the file. If there is none, writes one with a new incarnation.
    pub(crate) fn open(data_dir: &Path) -> io::Result<NodeFile> {
        match std::fs::read(data_dir.join(FILE_NAME)) {
            Ok(bytes) => parse(&bytes),
            Err(error) if error.kind() == io::ErrorKind::NotFound => {
                let file = NodeFile::vacant(&uuid::Uuid::new_v4().simple().to_string());
                file.write(data_dir)?;
                Ok(file)
            }
            Err(error) => Err(error),
        }
    }

    /// Whether the directory belongs to a node. False if it does not exist.
    pub(crate) fn has_node(data_dir: &Path) -> io::Result<bool> {
        match std::fs::read(data_dir.join(FILE_NAME)) {
            Ok(bytes) => Ok(parse(&bytes)?.node.is_some()),
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(false),
            Err(error) => Err(error),
        }
    }

    /// Permanently assigns this volume to `node`.
    pub(crate) fn become_node(
        &mut self,
        data_dir: &Path,
        cluster: &str,
        node: u64,
    ) -> io::Result<()> {
        self.cluster = Some(cluster.to_owned());
        self.node = Some(node);
        self.write(data_dir)?;
        point!("node-named");
        Ok(())
    }

    /// Writes the file. It is on disk when this returns.
    pub(crate) fn write(&self, data_dir: &Path) -> io::Result<()> {
        let mut text = serde_json::to_vec_pretty(self).map_err(io::Error::other)?;
        text.push(b'\n');
        write_durably(&data_dir.join(FILE_NAME), &text)
    }

    pub(crate) fn identity(&self) -> Option<Identity> {
        let (cluster, node) = (self.cluster.clone()?, self.node?);
        Some(Identity { cluster, node, incarnation: self.incarnation.clone() })
    }
}

/// The file has no checksum, so that every release can read it. The Raft log also records to which node the volume belongs.
fn parse(bytes: &[u8]) -> io::Result<NodeFile> {
    let damaged = |why: String| io::Error::new(io::ErrorKind::InvalidData, why);
    let file: NodeFile =
        serde_json::from_slice(bytes).map_err(|error| damaged(error.to_string()))?;
    if file.format != FORMAT {
        return Err(damaged(format!(
            "its format is {}, but this release supports format {FORMAT}",
            file.format
        )));
    }
    if file.node.is_some() != file.cluster.is_some() {
        return Err(damaged(
            "it must contain both a cluster and a node, but one is missing".to_owned(),
        ));
    }
    Ok(file)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_volume_keeps_its_incarnation_and_node_id() {
        let directory = tempfile::tempdir().expect("a directory");
        let mut file = NodeFile::open(directory.path()).expect("opens");
        assert_eq!(file.identity(), None);
        assert_eq!(NodeFile::open(directory.path()).expect("opens"), file);
        file.cluster = Some("c1".to_owned());
        file.node = Some(3);
        file.write(directory.path()).expect("writes");
        let again = NodeFile::open(directory.path()).expect("opens");
        assert_eq!(again.identity().map(|it| (it.cluster, it.node)), Some(("c1".to_owned(), 3)));
    }

    #[test]
    fn node_files_of_older_releases_can_be_read() {
        let directory = tempfile::tempdir().expect("a directory");
        let written = r#"{ "format": 1, "incarnation": "v", "cluster": "c1", "node": 3 }"#;
        std::fs::write(directory.path().join(FILE_NAME), written).expect("writes");
        let file = NodeFile::open(directory.path()).expect("opens");
        assert_eq!((file.node, file.removed), (Some(3), false));
    }

    #[test]
    fn a_corrupt_node_file_never_counts_as_an_empty_volume() {
        let directory = tempfile::tempdir().expect("a directory");
        let mut file = NodeFile::open(directory.path()).expect("opens");
        file.become_node(directory.path(), "c1", 3).expect("writes");
        let path = directory.path().join(FILE_NAME);
        let whole = std::fs::read(&path).expect("reads");
        for bit in 0..whole.len() * 8 {
            let mut flipped = whole.clone();
            flipped[bit / 8] ^= 1 << (bit % 8);
            std::fs::write(&path, &flipped).expect("writes");
            match NodeFile::open(directory.path()) {
                Ok(read) => assert!(read.node.is_some(), "bit {bit}"),
                Err(error) => assert_eq!(error.kind(), io::ErrorKind::InvalidData, "bit {bit}"),
            }
        }
        for length in 0..whole.len() - 1 {
            std::fs::write(&path, &whole[..length]).expect("writes");
            assert!(NodeFile::open(directory.path()).is_err(), "{length} bytes");
        }
    }
}
