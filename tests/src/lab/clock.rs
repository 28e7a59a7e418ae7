//! Makes the wall clock of a running node jump, while its monotonic clock stays correct. Uses libfaketime, which is preloaded.

use std::fs;
use std::path::PathBuf;

use crate::cli::Cli;
use crate::cluster::Cluster;
use crate::node::Node;
use crate::scratch::Scratch;
use crate::stored_files::path_text;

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
        let clock = FakeClock { file: scratch.path().join(format!("{}.clock", node.name)) };
        for (name, value) in clock.environment() {
            node.env(name, value);
        }
        clock.jump(seconds);
        clock
    }

    fn environment(&self) -> [(&str, &str); 5] {
        let library = LIBRARIES
            .iter()
            .find(|path| fs::exists(path).unwrap_or(false))
            .expect("libfaketime is installed: run scripts/setup");
        [
            ("LD_PRELOAD", library),
            ("FAKETIME_TIMESTAMP_FILE", path_text(&self.file)),
            ("FAKETIME_NO_CACHE", "1"),
            ("FAKETIME_DONT_FAKE_MONOTONIC", "1"),
            // Threads that wait for a condition use the monotonic clock, so the library must use it too.
            ("FAKETIME_FORCE_MONOTONIC_FIX", "0"),
        ]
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

    /// Gives a command the clock of the first node.
    pub fn with_clock(&self, cli: Cli) -> Cli {
        let environment = self.clocks[&0].environment().into_iter();
        environment.fold(cli, |cli, (name, value)| cli.env(name, value))
    }

    /// Like [`Cluster::jump`], for one node.
    pub fn jump_at(&self, place: usize, seconds: i64) {
        self.clocks[&place].jump(seconds);
    }
}
