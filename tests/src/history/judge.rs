//! Runs both checkers on a finished history, and reports the result for a test.

use std::path::Path;

use super::black_box::black_box;
use super::journal::write_journal;
use super::last::Final;
use super::record::History;
use super::verdict::HistoryReport;
use super::witness::{Promises, witness};

/// Maximum number of steps of the black-box checker for each crate, which take a few seconds. A search that succeeds needs some
/// hundred.
const SEARCH_STEPS: u64 = 200_000;

/// Runs the witness checker and the black-box checker.
pub fn judge(history: &History, last: &Final, promises: Promises) -> HistoryReport {
    let mut verdict = witness(history, last, promises);
    verdict.merge(black_box(history, last, SEARCH_STEPS));
    verdict
}

/// Panics with the violations if there are any. Keeps the history in `directory` as `history.jsonl`. To check it again, run `cargo
/// test --test it a_saved_history` with the absolute path of the file in `CRATEKEEPER_HISTORY`.
pub fn assert_sound_in(
    directory: &Path,
    history: &History,
    last: &Final,
    promises: Promises,
) -> HistoryReport {
    // Save the history before checking it: if a checker never finishes, the history would be lost.
    let path = directory.join("history.jsonl");
    let kept = match write_journal(&path, history, last) {
        Ok(()) => format!("the history is kept in {}", path.display()),
        Err(error) => format!("the history cannot be kept in {}: {error}", path.display()),
    };
    let verdict = judge(history, last, promises);
    assert!(
        verdict.is_sound(),
        "{} operations, {} violations, {} undecided; {kept}\n{}",
        history.operations.len(),
        verdict.violations.len(),
        verdict.undecided.len(),
        verdict.complaints()
    );
    verdict
}
