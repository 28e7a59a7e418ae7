//! Reports how far a run of the company is.

use std::sync::LazyLock;
use std::time::Instant;

static FIRST_REPORT: LazyLock<Instant> = LazyLock::new(Instant::now);

/// Prints the text with the seconds so far.
pub(super) fn progress(text: &str) {
    let seconds = FIRST_REPORT.elapsed().as_secs();
    crate::report::progress(&format!("{seconds:4} s: {text}"));
}
