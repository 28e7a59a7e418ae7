//! Corrupt data on this node's disk: how to distinguish it from a disk that is full, locked or missing, the error message for the operator,
//! and the mark that prevents the node from starting again.

use std::error::Error;
use std::io;
use std::path::Path;

use crate::api::StartError;
use crate::node::storage;
use cratekeeper_base::with_causes;
use cratekeeper_state::{is_damage, write_durably};

/// Advice that ends every message about a data directory that a node must not use. It must never cost the last good copy.
pub(crate) const START_EMPTY: &str = "Do not delete this directory: it may hold the newest data. If `cratekeeper cluster status` on another node shows a healthy \
     quorum, move the directory away and start the node with an empty one; it joins as a new node. Without such a quorum, keep all copies and follow \
     \"Disaster recovery\" in the documentation, which saves the intact events for `cratekeeper restore`.";

/// File in the data directory that marks it as corrupt. It contains what was found.
pub(super) const MARK: &str = "DAMAGED";

/// Error message for a node whose disk changed or lost what was written.
pub(crate) fn corruption_message(data_dir: &Path, found: &str) -> String {
    format!(
        "the data in {} is corrupt: {found}. Do not run this node with it again. {START_EMPTY}",
        data_dir.display()
    )
}

/// Start-up error for a step `what` that failed with `error`.
pub(crate) fn while_starting(
    data_dir: &Path,
    what: &str,
    error: impl Error + Send + Sync + 'static,
) -> StartError {
    if is_damage(&error) {
        let found = format!("{what}: {}", with_causes(&error));
        StartError::Refused(corruption_message(data_dir, &found))
    } else {
        storage(what, error)
    }
}

/// Prevents the node from starting with this directory again. The next start might not read the corrupt part until it is needed.
pub(crate) fn mark(data_dir: &Path, found: &str) {
    if let Err(error) = write_durably(&data_dir.join(MARK), format!("{found}\n").as_bytes()) {
        tracing::error!(%error, "cannot mark the data directory as corrupt");
    }
}

/// Refuses a directory that is marked as corrupt.
pub(crate) fn check_unmarked(data_dir: &Path) -> Result<(), StartError> {
    match std::fs::read(data_dir.join(MARK)) {
        Ok(found) => {
            let mark = String::from_utf8_lossy(&found);
            let found =
                format!("as found when it ran, and noted in its file {MARK}: {}", mark.trim());
            Err(StartError::Refused(corruption_message(data_dir, &found)))
        }
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
        Err(error) => Err(storage("look for the corruption mark", error)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_error_for_a_corrupt_directory_names_the_cause() {
        let directory = tempfile::tempdir().expect("a directory");
        check_unmarked(directory.path()).expect("not marked");
        mark(directory.path(), "a block of table 12");
        let refused = check_unmarked(directory.path()).expect_err("refused");
        for part in ["a block of table 12", "empty", "cratekeeper restore"] {
            assert!(refused.to_string().contains(part), "{refused}");
        }
    }
}
