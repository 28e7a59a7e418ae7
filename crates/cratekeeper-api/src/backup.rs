//! Position of the history, and missing tarballs, for backups.

use std::fmt;

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// Identity and position of the event log on this node.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct Position {
    /// Release that this node runs.
    pub release: String,
    pub cluster: String,
    pub history: String,
    /// Sequence number of the newest event on this node.
    pub sequence: u64,
    /// Chain hash at this sequence number, in hex.
    pub chain: String,
    pub at: PositionAt,
    /// Where the registry keeps its packages.
    pub packages: PackagesAt,
}

/// Where the registry keeps its packages.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct PackagesAt {
    /// Such as `disk /var/lib/cratekeeper/tarballs`.
    pub location: String,
    /// Whether backups contain the packages by default. Before 0.8.0, that was always false for a bucket.
    pub in_backups: bool,
    /// Whether the node's configuration excludes the packages from backups. Releases before 0.8.0 do not say that.
    #[serde(default)]
    #[schema(required = true)]
    pub opted_out: bool,
}

/// Chain hash at the requested sequence number.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct PositionAt {
    pub sequence: u64,
    /// Chain hash in hex, or null if this node's history is shorter.
    pub chain: Option<String>,
}

/// Some of the files with the metadata and the advisories of public packages.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct MetadataPage {
    /// Sorted by name. Empty on the last page.
    pub files: Vec<MetadataFile>,
}

/// A file with metadata or advisories.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct MetadataFile {
    pub name: String,
    pub bytes: u64,
    /// Time of the last change, in milliseconds since 1970.
    pub modified_ms: u64,
}

/// Result of a check for missing tarballs.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, ToSchema)]
pub struct CheckedTarballs {
    /// Number of tarballs that were checked.
    pub checked: u64,
    pub missing: Vec<MissingTarball>,
    /// Sequence number up to which events were checked.
    pub next: u64,
}

/// Version whose tarball is missing, incomplete or corrupt.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct MissingTarball {
    pub name: String,
    pub version: String,
    /// Name of the file, if the version can have several.
    #[serde(default)]
    pub file: Option<String>,
    pub checksum: String,
    /// ID of the object that contains a file of a file package, or documentation. Null if the file is stored under its checksum.
    #[serde(default)]
    pub object: Option<String>,
    pub bytes: u64,
    /// Size of the tarball in the store, or null if it is missing.
    pub found: Option<u64>,
}

impl MissingTarball {
    /// Describes what is wrong with the file in `place`, such as `store` or `backup`.
    pub fn describe(&self, place: &str) -> String {
        let MissingTarball { name, version, checksum, bytes, .. } = self;
        let file = self.file.as_ref().map(|file| format!(" {file}")).unwrap_or_default();
        let object =
            self.object.as_ref().map(|id| format!(" in the object {id}")).unwrap_or_default();
        let problem = match self.found {
            None => format!("is not in the {place}"),
            Some(found) if found == *bytes => "is corrupt".to_owned(),
            Some(found) => format!("has {found} bytes instead of {bytes}"),
        };
        format!("{name} {version}{file} ({checksum}){object} {problem}")
    }
}

impl fmt::Display for MissingTarball {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.describe("store"))
    }
}
