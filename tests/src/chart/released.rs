//! Extracts the chart of the previous release from this repository's history, as the starting point of an upgrade.

use std::fs;
use std::path::PathBuf;
use std::process::Command;

use crate::binary::workspace;
use crate::previous::previous_commit;
use crate::scratch::Scratch;
use crate::skip::require;

const CHART: &str = "deploy/helm/cratekeeper";

/// Unpacks that chart into `scratch`. If the history is not available, skips the test and returns `None`.
pub fn released_chart(scratch: &Scratch) -> Option<PathBuf> {
    let commit = previous_commit();
    let archived =
        Command::new("git").current_dir(workspace()).args(["archive", &commit, CHART]).output();
    let archive = require("git-history", archived.ok().filter(|output| output.status.success()))?;
    let place = scratch.path().join("released");
    fs::create_dir_all(&place).expect("the test's directory is writable");
    tar::Archive::new(archive.stdout.as_slice()).unpack(&place).expect("git writes a tar");
    Some(place.join(CHART))
}
