//! Makes the wall clock of a running node jump, while its monotonic clock stays correct. Uses libfaketime, which is preloaded.

use std::fs;
use std::path::PathBuf;

use crate::cluster::Cluster;
use crate::node::Node;
use crate::scratch::Scratch;

const LIBRARIES: [&str; 3] = [
    "/usr/lib/x86_64-linux-gnu/faketime/libfaketimeMT.so.1",
    "/usr/lib/aarch64-linux-gnu/faketime/libfaketimeMT.so.1",
    "/usr/lib/faketime/libfaketimeMT.so.1",
];

/// Seconds, for jumps.
pub const MINUTE: i64 = 60;
pub const HOUR: i64 = 60 * MINUTE;
pub const DAY: i64 = 24 * HOUR;

#[derive(Debug)]
pub(crate) struct FakeClock {
    file: PathBuf,
}

impl FakeClock {
    /// Gives `node` this clock from its next start on, this many seconds ahead.
    fn of(node: &mut Node, scratch: &Scratch, seconds: i64) -> FakeClock {
        let library = LIBRARIES
            .iter()
            .find(|path| fs::exists(path).unwrap_or(false))
            .expect("libfaketime is installed: run scripts/setup");
        let file = scratch.path().join(format!("{}.clock", node.name));
        node.env("LD_PRELOAD", library);
        node.env("FAKETIME_TIMESTAMP_FILE", &file.display().to_string());
        node.env("FAKETIME_NO_CACHE", "1");
        node.env("FAKETIME_DONT_FAKE_MONOTONIC", "1");
        // Threads that wait for a condition use the monotonic clock, so the library must use it too.
        node.env("FAKETIME_FORCE_MONOTONIC_FIX", "0");
        let clock = FakeClock { file };
        clock.jump(seconds);
        clock
    }

    /// Sets the clock off by this many seconds from now on.
    fn jump(&self, seconds: i64) {
        let new = self.file.with_extension("new");
        fs::write(&new, format!("{seconds:+}\n")).expect("the test's directory is writable");
        fs::rename(&new, &self.file).expect("the test's directory is writable");
    }
}

impl Cluster {
    /// Gives a node that was added later a clock, which is this many seconds ahead.
    pub fn add_clock(&mut self, place: usize, seconds: i64) {
        let clock = FakeClock::of(&mut self.nodes[place], &self.scratch, seconds);
        self.clocks.insert(place, clock);
    }

    /// Sets all clocks this many seconds ahead of the real time.
    pub fn jump(&self, seconds: i64) {
        assert!(!self.clocks.is_empty(), "the cluster needs `Setup::with_clocks`");
        for clock in self.clocks.values() {
            clock.jump(seconds);
        }
    }

    /// Like [`Cluster::jump`], for one node.
    pub fn jump_at(&self, place: usize, seconds: i64) {
        self.clocks[&place].jump(seconds);
    }
}
