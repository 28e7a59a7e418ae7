//! All that is known about the files of a public Python package. As JSON, it is the document in the record. Nodes of several releases share
//! records, so fields are only added.

use std::ops::Not;

use cratekeeper_domain::{Checksum, Rejection};
use serde::{Deserialize, Serialize};

use super::hashes::Hashes;
use crate::public::invalid;
use crate::pypi::page::Status;

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Project {
    pub(super) name: String,
    pub(super) serial: Option<Serial>,
    pub(super) status: Option<Status>,
    /// In the order of the upstream, which lock files repeat. Those that it omits come last.
    pub(super) files: Vec<File>,
}

/// A number that grows with each change of a project.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Serial {
    pub(super) number: u64,
    /// Who has counted. An operator can configure another index.
    pub(super) origin: String,
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct File {
    pub(super) name: String,
    /// All files of equal versions have the same spelling. It never changes, because the history contains it.
    pub(super) version: String,
    pub(super) url: String,
    pub(super) hashes: Hashes,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) bytes: Option<u64>,
    /// In microseconds, as lock files have it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) published_us: Option<u64>,
    #[serde(skip_serializing_if = "String::is_empty")]
    pub(super) requires_python: String,
    /// Those of the core metadata of a wheel.
    #[serde(skip_serializing_if = "Hashes::is_empty")]
    pub(super) metadata: Hashes,
    /// The reason, which can be empty.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) yanked: Option<String>,
    /// Where the upstream has its attestations.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) provenance: Option<String>,
    /// Only for a file that a rule has hidden before its first use. Lists have no licenses.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) license: Option<String>,
    /// What the upstream lists under this name instead.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) changed: Option<Box<File>>,
    /// Since when all answers have omitted it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) omitted_ms: Option<u64>,
    /// That has lasted, although they listed other files of its version.
    #[serde(skip_serializing_if = "Not::not")]
    pub(super) is_gone: bool,
}

impl Project {
    pub fn from_json(json: &[u8]) -> Result<Project, Rejection> {
        serde_json::from_slice(json).map_err(invalid)
    }

    pub fn to_json(&self) -> Vec<u8> {
        serde_json::to_vec(self).unwrap_or_default()
    }

    /// Returns `None` if there is no such file.
    pub(crate) fn with_license(&self, file: &str, license: &str) -> Option<Project> {
        let mut changed = self.clone();
        changed.files.iter_mut().find(|it| it.name == file)?.license = Some(license.to_owned());
        Some(changed)
    }

    /// Returns whether the administrators of the index consider the package unsafe (PEP 792).
    pub(super) fn is_quarantined(&self) -> bool {
        let status = self.status.as_ref();
        status.is_some_and(|it| it.status == "quarantined")
    }
}

impl File {
    /// PyTorch overwrites wheels that have no hash, so the listed metadata need not be that of the wheel which the mirror gets.
    pub(super) fn metadata_hash(&self) -> Option<Checksum> {
        self.metadata.sha256().filter(|_| !self.hashes.is_empty())
    }

    pub(super) fn is_wheel(&self) -> bool {
        self.name.ends_with(".whl")
    }
}
