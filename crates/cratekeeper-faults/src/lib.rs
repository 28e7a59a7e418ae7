//! Fault injection for tests. Points are named places where a process can be stopped or delayed. Without the feature `faults`, they
//! compile to nothing. Mutations are deliberate bugs, each a plausible mistake of a maintainer. Only the programs of
//! `scripts/build-mutated` contain them.
//!
//! [`begin`] reads the settings from the environment:
//! - `CRATEKEEPER_ABORT_AT=point[:nth]`
//! - `CRATEKEEPER_POINTS=point=sleep(50);…`, in the syntax of the crate `fail`; `list` prints the tables
//! - `CRATEKEEPER_MUTATION=name`
//! - `CRATEKEEPER_FAULTS_FILE` and `CRATEKEEPER_SYNC_JOURNAL`
//!
//! [`has_patient_pages`] reads `CRATEKEEPER_PATIENT_PAGES`.

#[cfg(feature = "faults")]
mod armed;
mod clock;
#[cfg(feature = "faults")]
mod journal;
mod mutations;
mod points;

pub use clock::*;
pub use mutations::*;
pub use points::POINTS;

#[cfg(feature = "faults")]
pub use armed::{begin, pass};
#[cfg(feature = "faults")]
pub use journal::{LogSizes, note_synced_file, written};

/// A row in one of the two tables.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct FaultDescription {
    pub name: &'static str,
    pub sentence: &'static str,
}

/// Marks a point of [`POINTS`], where a test can stop or delay the process. The action `return` runs the second argument.
#[cfg(feature = "faults")]
#[macro_export]
macro_rules! point {
    ($name:literal $(, $fault:expr)?) => {
        if $crate::pass($name) { $($fault;)? }
    };
}
#[cfg(not(feature = "faults"))]
#[macro_export]
macro_rules! point {
    ($name:literal $(, $fault:expr)?) => {
        if false { $($fault;)? }
    };
}

/// Returns whether a test has turned off the deadline of pages, so that their content does not depend on the load of the machine.
pub fn has_patient_pages() -> bool {
    cfg!(feature = "faults")
        && std::env::var_os("CRATEKEEPER_PATIENT_PAGES").is_some_and(|value| value == "1")
}

/// Does nothing without the feature.
#[cfg(not(feature = "faults"))]
#[inline(always)]
pub fn begin() -> Result<(), String> {
    Ok(())
}

/// How much of a database's write-ahead log was written at one moment.
#[cfg(not(feature = "faults"))]
pub struct LogSizes;

/// Call before a sync, and call [`LogSizes::note_synced`] on the result after it.
#[cfg(not(feature = "faults"))]
#[inline(always)]
pub fn written(_database: &std::path::Path) -> LogSizes {
    LogSizes
}

#[cfg(not(feature = "faults"))]
impl LogSizes {
    #[inline(always)]
    pub fn note_synced(self) {}
}

/// Does nothing without the feature.
#[cfg(not(feature = "faults"))]
#[inline(always)]
pub fn note_synced_file(_file: &std::fs::File) {}
