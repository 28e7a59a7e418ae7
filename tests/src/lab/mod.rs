//! Injects faults into real processes. Each injector undoes its fault when it is dropped. The next run removes what a killed run
//! left behind. Injectors need root and a few Debian packages; [`missing`] reports what is not available.

mod calls;
mod clock;
mod coverage;
mod cut;
mod disk;
mod length;
mod link;
mod narrow;
mod object_store;

use std::fs;
use std::os::unix::fs::MetadataExt;
use std::path::Path;

pub use calls::{Inject, failing_log_writes, sabotaged, slow_syncs};
pub(crate) use clock::FakeClock;
pub use clock::{DAY, HOUR, MINUTE};
pub use coverage::Coverage;
pub use cut::Cut;
pub use disk::{DiskFreeze, SmallDisk};
pub use length::{Seed, rounds};
pub use link::{Link, Weather};
pub use narrow::Narrow;
pub use object_store::{FaultyStore, Mishap, PartsCall, StoreFault};

use crate::bridge::{self, Bridge};
use crate::scratch::figure;

const PROGRAMS: [&str; 8] =
    ["ip", "iptables", "nsenter", "tc", "strace", "losetup", "mkfs.ext4", "mount"];

/// The reason why faults cannot be injected here; `None` if they can.
fn missing() -> Option<String> {
    let user = fs::metadata("/proc/self").map(|own| own.uid());
    if user.ok() != Some(0) {
        return Some("only root can make networks, mount disks and trace processes".to_owned());
    }
    let installed = |program: &&&str| {
        ["/usr/sbin", "/usr/bin", "/sbin", "/bin"]
            .iter()
            .any(|directory| Path::new(directory).join(program).exists())
    };
    let program = PROGRAMS.iter().find(|program| !installed(program))?;
    Some(format!("{program} is not installed: run scripts/setup"))
}

/// Returns whether faults can be injected here. If not, reports why the test `what` is skipped.
pub fn is_available(what: &str) -> bool {
    let missing = missing();
    if let Some(why) = &missing {
        figure(what, format!("skipped: {why}"));
    }
    missing.is_none()
}

/// Creates a network for the nodes of the test `what`, and removes what killed runs left behind. If that is impossible here,
/// reports the reason and returns `None`.
pub fn bridge(what: &str) -> Option<Bridge> {
    if !is_available(what) {
        return None;
    }
    disk::remove_stale();
    bridge::remove_stale();
    Some(Bridge::new())
}
