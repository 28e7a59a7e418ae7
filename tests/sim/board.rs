//! The state that hosts and the harness share: time, violations, counts, and whether clients should stop.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::{BufWriter, Write};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;

use cratekeeper_tests::Isolation;
use parking_lot::Mutex;

/// Shared by all parts of a simulation.
pub(crate) struct Board {
    elapsed_ns: AtomicU64,
    pub(crate) clients_stop: AtomicBool,
    pub(crate) isolation: Isolation,
    /// Until then, the observer publishes and asks without long pauses.
    observed_until_ns: AtomicU64,
    violations: Mutex<Vec<String>>,
    counts: Mutex<BTreeMap<String, u64>>,
    trace: Mutex<Option<BufWriter<File>>>,
    loud: bool,
}

impl Board {
    pub(crate) fn new(trace: Option<File>, loud: bool) -> Arc<Board> {
        Arc::new(Board {
            elapsed_ns: AtomicU64::new(0),
            clients_stop: AtomicBool::new(false),
            isolation: Isolation::default(),
            observed_until_ns: AtomicU64::new(0),
            violations: Mutex::default(),
            counts: Mutex::default(),
            trace: Mutex::new(trace.map(BufWriter::new)),
            loud,
        })
    }

    pub(crate) fn set_elapsed(&self, elapsed: Duration) {
        let elapsed = u64::try_from(elapsed.as_nanos()).unwrap_or(u64::MAX);
        self.elapsed_ns.store(elapsed, Ordering::Relaxed);
    }

    /// Virtual time since the simulation began. It is exact inside a host, and rounded to the tick outside.
    pub(crate) fn now(&self) -> Duration {
        turmoil::sim_elapsed()
            .unwrap_or_else(|| Duration::from_nanos(self.elapsed_ns.load(Ordering::Relaxed)))
    }

    /// Lets the observer look closely for a while.
    pub(crate) fn observe(&self, during: Duration) {
        let until = u64::try_from((self.now() + during).as_nanos()).unwrap_or(u64::MAX);
        self.observed_until_ns.fetch_max(until, Ordering::Relaxed);
    }

    pub(crate) fn is_observed(&self) -> bool {
        self.now().as_nanos() < u128::from(self.observed_until_ns.load(Ordering::Relaxed))
    }

    pub(crate) fn violation(&self, sentence: impl Into<String>) {
        let sentence = format!("at {:?}: {}", self.now(), sentence.into());
        self.say(&format!("violation {sentence}"));
        self.violations.lock().push(sentence);
    }

    pub(crate) fn violations(&self) -> Vec<String> {
        self.violations.lock().clone()
    }

    /// Increases the count of `what` by one.
    pub(crate) fn count(&self, what: &str) {
        *self.counts.lock().entry(what.to_owned()).or_default() += 1;
    }

    pub(crate) fn counts(&self) -> BTreeMap<String, u64> {
        self.counts.lock().clone()
    }

    /// Writes a line with the current time to the trace, and to standard error if `loud` is set.
    pub(crate) fn say(&self, line: &str) {
        if self.loud {
            eprintln!("{:>12.3} {line}", self.now().as_secs_f64());
        }
        if let Some(trace) = self.trace.lock().as_mut() {
            let time = self.now().as_micros();
            // Ignore errors: an incomplete trace is noticed when two traces are compared.
            let _ = writeln!(trace, "{time} {line}");
        }
    }

    /// Records the state of a node, only in the trace file.
    pub(crate) fn trace_state(&self, line: &str) {
        if let Some(trace) = self.trace.lock().as_mut() {
            let _ = writeln!(trace, "{} {line}", self.now().as_micros());
        }
    }

    pub(crate) fn close(&self) {
        if let Some(mut trace) = self.trace.lock().take() {
            let _ = trace.flush();
        }
    }
}
