//! A separate disk for a node: a small ext4 file system on a loop device, which a test can fill completely, or freeze.

use std::fs::{self, File};
use std::io::Read;
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::sync::Arc;
use std::thread;
use std::time::Duration;

use parking_lot::Mutex;
use rustix::fs::{FallocateFlags, fallocate, fstatvfs};
use rustix::io::Errno;

/// Suffix of the image. Its name begins with `ck<process id>`, so that a later run can see which process created it.
const SUFFIX: &str = ".disk";
const FILLER: &str = "filler";
/// Much shorter than the 500 ms between a node's checks of its disk.
const GROW_INTERVAL: Duration = Duration::from_millis(5);

#[derive(Debug)]
pub struct SmallDisk {
    place: PathBuf,
    image: PathBuf,
    filler: Arc<Mutex<Option<Filler>>>,
}

impl SmallDisk {
    /// Creates the directory `place` and mounts the disk there. The image is in the parent directory.
    pub fn mount(place: &Path, megabytes: u64) -> SmallDisk {
        let name = place.file_name().expect("a place has a name");
        let name = format!("ck{}-{}{SUFFIX}", std::process::id(), name.display());
        let image = place.with_file_name(name);
        fs::create_dir_all(place).expect("the test's directory is writable");
        let file = File::create(&image).expect("the test's directory is writable");
        file.set_len(megabytes * 1024 * 1024).expect("an image can be sparse");
        run("mkfs.ext4", &["-q", "-m", "0", "-F", &text(&image)]);
        run("mount", &["-o", "loop", &text(&image), &text(place)]);
        SmallDisk { place: place.to_owned(), image, filler: Arc::default() }
    }

    /// Uses up all free space except for `kilobytes`. A later call can lower that number.
    ///
    /// Until [`SmallDisk::free`], it also takes what a node frees, because RocksDB can release a write-ahead log of 70 MiB at any time.
    /// A node that needs this space again, as after a snapshot or a restart, then has less.
    pub fn fill(&self, kilobytes: u64) {
        let file = File::options().create(true).append(true).open(self.place.join(FILLER));
        let filler = Filler { file: file.expect("the disk is mounted"), kilobytes };

        let mut current = self.filler.lock();
        filler.grow();
        if current.replace(filler).is_none() {
            let shared = self.filler.clone();
            thread::spawn(move || {
                while shared.lock().as_ref().map(Filler::grow).is_some() {
                    thread::sleep(GROW_INTERVAL);
                }
            });
        }
    }

    /// Blocks every call that changes the file system, until the result is dropped. Never combine this with [`SmallDisk::fill`]:
    /// the test process would block permanently.
    pub fn freeze(&self) -> DiskFreeze {
        assert!(self.filler.lock().is_none(), "a filled disk cannot be frozen");

        // Blocked processes cannot be killed. So this shell thaws the disk when its input closes, even if the tests die.
        let script = r#"trap '' HUP TERM PIPE; mountpoint -q "$0" && fsfreeze -f "$0" || exit; echo; read -r _; fsfreeze -u "$0""#;
        let mut command = Command::new("sh");
        command.args(["-c", script]).arg(&self.place).process_group(0);
        command.stdin(Stdio::piped()).stdout(Stdio::piped());

        let mut freeze = DiskFreeze(command.spawn().expect("a shell starts"));
        let output = freeze.0.stdout.as_mut().expect("its output is a pipe");
        output.read_exact(&mut [0]).expect("the disk can be frozen");
        freeze
    }

    /// Undoes [`SmallDisk::fill`].
    pub fn free(&self) {
        let filler = self.filler.lock().take().expect("the disk was filled");
        filler.file.set_len(0).expect("the filler can shrink");
    }

    pub fn free_kilobytes(&self) -> u64 {
        free_kilobytes(&File::open(&self.place).expect("the disk is mounted"))
    }
}

impl Drop for SmallDisk {
    fn drop(&mut self) {
        self.filler.lock().take();
        // Unmount lazily, because a process that is being killed may still have a file open.
        let _ = Command::new("umount").arg("-l").arg(&self.place).output();
        let _ = fs::remove_file(&self.image);
    }
}

/// A file that takes all free space of its disk except for `kilobytes`.
#[derive(Debug)]
struct Filler {
    file: File,
    kilobytes: u64,
}

impl Filler {
    fn grow(&self) {
        let excess = free_kilobytes(&self.file).saturating_sub(self.kilobytes);
        if excess == 0 {
            return;
        }

        let end = self.file.metadata().expect("the filler is open").len();
        let grown = fallocate(&self.file, FallocateFlags::empty(), end, excess * 1024);
        // A node that writes at the same time may have taken the rest.
        assert!(matches!(grown, Ok(()) | Err(Errno::NOSPC)), "cannot fill the disk: {grown:?}");
    }
}

fn free_kilobytes(file: &File) -> u64 {
    let disk = fstatvfs(file).expect("the file is on a disk");
    disk.f_bavail * disk.f_frsize / 1024
}

/// A freeze that lasts until it is dropped.
#[derive(Debug)]
pub struct DiskFreeze(Child);

impl Drop for DiskFreeze {
    fn drop(&mut self) {
        // This closes the input first.
        let _ = self.0.wait();
    }
}

/// Unmounts the disks that killed tests left behind.
pub(super) fn remove_stale() {
    let output = Command::new("losetup")
        .args(["--list", "--noheadings", "--output", "NAME,BACK-FILE"])
        .output();
    let Ok(output) = output else { return };
    for line in String::from_utf8_lossy(&output.stdout).lines() {
        let mut parts = line.split_whitespace();
        let (Some(device), Some(image)) = (parts.next(), parts.next()) else {
            continue;
        };
        if !is_stale(Path::new(image)) {
            continue;
        }
        let mounts = fs::read_to_string("/proc/self/mounts").unwrap_or_default();
        for mount in mounts.lines() {
            let mut fields = mount.split(' ');
            if fields.next() == Some(device)
                && let Some(place) = fields.next()
            {
                let _ = Command::new("umount").args(["-l", place]).output();
            }
        }
        let _ = Command::new("losetup").args(["-d", device]).output();
    }
}

fn is_stale(image: &Path) -> bool {
    let name = image.file_name().unwrap_or_default().to_string_lossy();
    let Some(rest) = name.strip_prefix("ck") else {
        return false;
    };
    let owner: String = rest.chars().take_while(char::is_ascii_digit).collect();
    !owner.is_empty()
        && name.ends_with(SUFFIX)
        && !fs::exists(format!("/proc/{owner}")).unwrap_or(true)
}

fn run(program: &str, arguments: &[&str]) {
    let output = Command::new(program).args(arguments).output();
    let output = output.unwrap_or_else(|error| panic!("{program}: {error}"));
    assert!(
        output.status.success(),
        "{program} {arguments:?}: {}",
        String::from_utf8_lossy(&output.stderr)
    );
}

fn text(path: &Path) -> String {
    path.display().to_string()
}
