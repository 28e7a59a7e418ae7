//! A directory whose power can be cut. It is on its own ext4 file system, on a loop device. A shutdown call stops all writes, and
//! everything that was not synced is lost. The next mount replays the journal, as after a real power failure.

mod leftovers;
mod tail;

use std::fs::{self, File};
use std::path::PathBuf;
use std::process::Command;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::{Duration, Instant};

pub use tail::{Tear, Torn, UnsyncedTails};

use crate::skip::{require, require_root, require_tools};

/// Size of the image. It is sparse, so it uses only as much space as its files.
const IMAGE_BYTES: u64 = 2 << 30;
/// A long commit interval, so that only explicitly synced data reaches the disk. `discard` must not be set: an aborted journal
/// would discard blocks whose release was never committed, which does not happen in a power failure.
const MOUNT_OPTIONS: &str = "loop,commit=300,noatime";
const UNMOUNT_TIMEOUT: Duration = Duration::from_secs(10);

/// Calls `EXT4_IOC_SHUTDOWN` with `EXT4_GOING_FLAGS_NOLOGFLUSH` on each directory, one right after the other.
const SHUTDOWN: &str = r#"
    my @open = map { open(my $directory, "<", $_) or die "open $_: $!"; $directory } @ARGV;
    for my $directory (@open) {
        my $flags = pack("L", 2);
        defined ioctl($directory, 0x8004587D, $flags) or die "shutdown: $!";
    }
"#;

/// A directory whose power can be cut. It is unmounted and deleted when it is dropped, and also when the tests are killed.
#[derive(Debug)]
pub struct PoweredDisk {
    place: PathBuf,
}

impl PoweredDisk {
    /// Returns whether power can be cut here. Otherwise, skips the test.
    pub fn is_available() -> bool {
        require_root()
            && require_tools(&["mkfs.ext4", "mount", "umount", "perl"])
            && require("loop-devices", fs::metadata("/dev/loop-control").ok()).is_some()
    }

    /// Creates an empty disk.
    pub fn new() -> PoweredDisk {
        static MADE: AtomicU32 = AtomicU32::new(0);
        let number = MADE.fetch_add(1, Ordering::Relaxed);
        let disk = PoweredDisk { place: leftovers::place().join(format!("disk-{number}")) };
        fs::create_dir_all(disk.path()).expect("the place for disks is writable");
        disk.format();
        disk.mount();
        disk
    }

    /// The directory for files.
    pub fn path(&self) -> PathBuf {
        self.place.join("mounted")
    }

    /// Cuts the power of all `disks` at the same moment, so that no more writes reach them. Kill all processes that use them before
    /// you revive the disks.
    pub fn cut(disks: &[&PoweredDisk]) {
        let paths = disks.iter().map(|disk| disk.path());
        run(Command::new("perl").args(["-e", SHUTDOWN]).args(paths));
    }

    /// Restores the power. All synced data is available again.
    pub fn revive(&self) {
        self.unmount();
        self.mount();
        // Return free blocks to the memory or disk that holds the image. If this is not supported, the image stays larger.
        let _ = Command::new("fstrim").arg(self.path()).output();
    }

    /// Replaces the disk with an empty one.
    pub fn replace(&self) {
        self.unmount();
        self.format();
        self.mount();
    }

    fn format(&self) {
        let image = self.image();
        let _ = fs::remove_file(&image);
        let file = File::create(&image).expect("the place for disks is writable");
        file.set_len(IMAGE_BYTES).expect("a sparse file costs nothing");
        let options = ["-q", "-F", "-m", "0", "-E", "lazy_itable_init=1,nodiscard"];
        run(Command::new("mkfs.ext4").args(options).arg(image));
    }

    fn mount(&self) {
        run(Command::new("mount")
            .args(["-t", "ext4", "-o", MOUNT_OPTIONS])
            .args([self.image(), self.path()]));
    }

    /// Unmounts the disk. This may take several attempts, because a killed process can hold it for a moment.
    fn unmount(&self) {
        let deadline = Instant::now() + UNMOUNT_TIMEOUT;
        loop {
            let output = Command::new("umount").arg(self.path()).output();
            let output = output.expect("umount starts");
            if output.status.success() {
                return;
            }
            let why = String::from_utf8_lossy(&output.stderr).into_owned();
            assert!(Instant::now() < deadline, "the disk is not let go: {why}");
            std::thread::yield_now();
        }
    }

    fn image(&self) -> PathBuf {
        self.place.join("image")
    }
}

impl Default for PoweredDisk {
    fn default() -> PoweredDisk {
        PoweredDisk::new()
    }
}

impl Drop for PoweredDisk {
    fn drop(&mut self) {
        // Unmount lazily: a process that still has a file open must not prevent the cleanup.
        let _ = Command::new("umount").arg("-l").arg(self.path()).output();
        let _ = fs::remove_dir_all(&self.place);
    }
}

fn run(command: &mut Command) {
    let output = command.output();
    let output = output.unwrap_or_else(|error| panic!("{command:?} does not start: {error}"));
    let errors = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.success(), "{command:?}: {errors}");
}
