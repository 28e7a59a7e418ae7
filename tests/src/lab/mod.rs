//! Injects faults into real processes. Each injector undoes its fault when it is dropped. The next run removes what a killed run
//! left behind. Injectors need root and a few Debian packages; [`is_available`] checks that.

mod calls;
mod clock;
mod coverage;
mod cut;
mod disk;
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
pub use length::{Seed, rounds};
pub use link::{Link, Weather};
pub use loopback::forward_loopback;
pub use narrow::Narrow;
pub use object_store::{FaultyStore, Mishap, PartsCall, StoreFault};

use crate::bridge::{self, Bridge};
use crate::skip::{require_root, require_tools};

const PROGRAMS: [&str; 8] =
    ["ip", "iptables", "nsenter", "tc", "strace", "losetup", "mkfs.ext4", "mount"];

/// Returns whether faults can be injected here. Otherwise, skips the test.
pub fn is_available() -> bool {
    require_root() && require_tools(&PROGRAMS)
}

/// Creates a network for the nodes of a test, and removes what killed runs left behind. If that is impossible here,
/// skips the test and returns `None`. Call it on the thread of the test, whose end removes the network.
pub fn bridge() -> Option<Bridge> {
    if !is_available() {
        return None;
    }
    disk::remove_stale();
    bridge::remove_stale();
    Some(Bridge::new())
}
