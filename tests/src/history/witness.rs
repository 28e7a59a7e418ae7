//! The witness checker. The final history claims an order of everything that happened, and every operation must fit this order. The
//! checker takes O(n log n) time.
//!
//! `log.rs` checks the history itself, `images.rs` and `packages.rs` what packages contain, `authors.rs` who caused each event, `effects.rs` and `refusals.rs`
//! check changes, and `reads.rs` checks reads. `order.rs` checks real time: if an operation was answered before another one started, it must come
//! first in the history.

mod access;
mod accounts;
mod authors;
mod effects;
mod images;
mod krates;
mod log;
mod names;
mod order;
mod ownership;
mod packages;
mod reads;
mod refusals;
mod retirements;
mod spans;

use super::last::Final;
use super::record::History;
use super::verdict::HistoryReport;

/// Guarantees of the registry beyond those that are always checked.
#[derive(Debug, Clone, Copy)]
pub struct Promises {
    /// How long a revoked token can still read after the revocation was acknowledged.
    pub revoked_reads_ns: u64,
    /// Every index read shows all changes that were acknowledged at least this long before it began. This holds while every node is
    /// ready and no fault is active.
    pub visible_after_ns: Option<u64>,
}

impl Promises {
    /// Guarantees that hold under any fault.
    pub const ALWAYS: Promises =
        Promises { revoked_reads_ns: 1_000_000_000, visible_after_ns: None };
}

/// Checks every operation against the final history.
pub fn witness(history: &History, last: &Final, promises: Promises) -> HistoryReport {
    let mut verdict = HistoryReport::default();
    let log = log::Log::read(last, &mut verdict);
    if log.events.len() == last.events.len() {
        let mut order = order::Order::new(history, last, &log, promises, &mut verdict);
        order.operations();
        order.unexplained();
        order.last_files();
    }
    verdict
}
