//! Injects faults into real processes. Each injector undoes its fault when it is dropped. The next run removes the disks that a killed run
//! left behind. Injectors need root and a few Debian packages; [`is_available`] checks that.

mod calls;
mod clock;
mod coverage;
mod cut;
mod disk;
mod isolated;
mod length;
mod link;
mod loopback;
mod narrow;
mod object_store;

pub use calls::{Inject, failing_log_writes, failing_reads, sabotaged, slow_syncs};
pub(crate) use clock::FakeClock;
pub use clock::{DAY, HOUR, MINUTE};
pub use coverage::Coverage;
pub use cut::Cut;
pub use disk::{DiskFreeze, SmallDisk};
pub(crate) use isolated::is_isolated;
pub use isolated::isolate;
pub use length::{Seed, rounds};
pub use link::{Link, Weather};
pub use loopback::forward_loopback;
pub use narrow::Narrow;
pub use object_store::{FaultyStore, Mishap, PartsCall, StoreFault};

use crate::bridge::Bridge;
use crate::skip::{require_root, require_tools};

const PROGRAMS: [&str; 8] =
    ["ip", "iptables", "nsenter", "tc", "strace", "losetup", "mkfs.ext4", "mount"];

/// Returns whether faults can be injected here. Otherwise, skips the test.
pub fn is_available() -> bool {
    require_root() && require_tools(&PROGRAMS)
}

/// Creates a network for the nodes of a test. Returns `None` if the test must return: it is skipped, or [`isolate`] has run it.
/// So call it first, or begin the test with [`isolate`].
pub fn bridge() -> Option<Bridge> {
    if !(is_available() && isolate()) {
        return None;
    }
    disk::remove_stale();
    Some(Bridge::new())
}
