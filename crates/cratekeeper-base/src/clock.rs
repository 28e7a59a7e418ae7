//! The clock of this machine.

use std::time::UNIX_EPOCH;

use cratekeeper_faults::system_time;

/// Returns the milliseconds since the Unix epoch. What all nodes must decide alike uses `Cluster::time_ms` instead.
pub fn now_ms() -> u64 {
    let since_epoch = system_time().duration_since(UNIX_EPOCH);
    since_epoch.map_or(0, |elapsed| u64::try_from(elapsed.as_millis()).unwrap_or(u64::MAX))
}
