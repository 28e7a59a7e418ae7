//! A child process that ends with the tests at the latest, and writes its output to a file.

use std::ffi::OsStr;
use std::fs::{self, OpenOptions};
use std::path::Path;
use std::process::{Child, Command, ExitStatus, Stdio};
use std::sync::{OnceLock, mpsc};
use std::time::{Duration, Instant};

use crate::binary::isolate;
use crate::wait::wait_for_within;

/// The log of a very busy node may never be idle.
const LOG_WITHIN: Duration = Duration::from_secs(1);

#[derive(Debug)]
pub struct Process {
    name: String,
    child: Child,
}

/// Sends `signal` to all these processes at the same moment.
pub(crate) fn signal_all(processes: &[&Process], signal: &str) {
    let status = Command::new("sh")
        .args(["-c", "kill -s \"$@\"", "kill", signal])
        .args(processes.iter().map(|process| process.pid().to_string()))
        .status()
        .expect("a shell starts");
    let names: Vec<_> = processes.iter().map(|process| &process.name).collect();
    assert!(status.success(), "{names:?} took no signal {signal}");
}

impl Process {
    /// Starts `program` and appends stdout and stderr to `log`. The process is killed when this value is dropped or the tests die.
    pub fn start(
        name: &str,
        program: &Path,
        arguments: impl IntoIterator<Item = impl AsRef<OsStr>>,
        log: &Path,
    ) -> Process {
        let output = OpenOptions::new()
            .create(true)
            .append(true)
            .open(log)
            .expect("the log directory is writable");
        let errors = output.try_clone().expect("a file handle can be doubled");
        let mut command = Command::new("setpriv");
        command
            .args(["--pdeathsig", "KILL", "--"])
            .arg(program)
            .args(arguments)
            .stdin(Stdio::null())
            .stdout(output)
            .stderr(errors);
        isolate(&mut command);
        Process { name: name.to_owned(), child: spawn(command) }
    }

    pub fn pid(&self) -> u32 {
        self.child.id()
    }

    /// Returns how many bytes it has read from files.
    pub fn bytes_read(&self) -> usize {
        let counters = fs::read_to_string(format!("/proc/{}/io", self.pid())).expect("it runs");
        let read = counters.lines().find_map(|line| line.strip_prefix("rchar: ")?.parse().ok());
        read.expect("Linux counts reads")
    }

    /// Sends `signal` (`KILL`, `TERM`, `STOP`, `CONT`).
    pub fn signal(&self, signal: &str) {
        signal_all(&[self], signal);
    }

    /// Kills the process with SIGKILL and waits until it has ended.
    pub fn kill(mut self) {
        self.end();
    }

    /// The exit status, if the process has ended.
    pub fn exited(&mut self) -> Option<ExitStatus> {
        self.child.try_wait().expect("a child can be asked")
    }

    /// Waits until the process ends without being killed.
    pub async fn ended(&mut self, within: Duration) -> ExitStatus {
        let what = format!("{} ends", self.name);
        wait_for_within(&what, within, async || self.exited()).await
    }

    /// Waits until the thread that writes a node's log has emptied its queue, or cannot continue. Otherwise, a response can arrive before its
    /// line, and a test that searches the log for secrets would pass too early.
    pub(crate) fn wait_for_log(&self) {
        let threads = fs::read_dir(format!("/proc/{}/task", self.pid())).into_iter().flatten();
        let mut paths = threads.flatten().map(|thread| thread.path());
        let writer = paths.find(|it| fs::read(it.join("comm")).is_ok_and(|name| name == b"log\n"));

        let began = Instant::now();
        while let Some(writer) = &writer
            && let Ok(waits_in) = fs::read_to_string(writer.join("wchan"))
            && !["futex", "pipe", "signal"].iter().any(|idle| waits_in.contains(idle))
            && began.elapsed() < LOG_WITHIN
        {
            std::thread::yield_now();
        }
    }

    /// The peak memory usage, in bytes.
    pub fn peak_memory(&self) -> u64 {
        self.memory_of_kind("VmHWM:")
    }

    /// Makes the kernel measure the peak again from now on.
    pub fn forget_peak_memory(&self) {
        let path = format!("/proc/{}/clear_refs", self.pid());
        fs::write(path, "5").expect("the process belongs to this user");
    }

    /// The current memory usage, in bytes.
    pub fn memory(&self) -> u64 {
        self.memory_of_kind("VmRSS:")
    }

    fn memory_of_kind(&self, kind: &str) -> u64 {
        let path = format!("/proc/{}/status", self.pid());
        let status = fs::read_to_string(path).expect("a running process has a status");
        let line = status
            .lines()
            .find_map(|line| line.strip_prefix(kind))
            .expect("the status names its memory");
        let kilobytes = line.trim().trim_end_matches(" kB");
        kilobytes.parse::<u64>().expect("memory is a number") * 1024
    }

    fn end(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        self.end();
    }
}

/// Starts the child from one thread that lives as long as the tests. This is necessary because the kernel sends the death signal
/// when the *thread* that started the child ends.
fn spawn(command: Command) -> Child {
    type Order = (Command, mpsc::Sender<std::io::Result<Child>>);
    static STARTER: OnceLock<mpsc::Sender<Order>> = OnceLock::new();
    let starter = STARTER.get_or_init(|| {
        let (orders, received) = mpsc::channel::<Order>();
        std::thread::spawn(move || {
            for (mut command, answer) in received {
                let _ = answer.send(command.spawn());
            }
        });
        orders
    });
    let (answer, child) = mpsc::channel();
    starter.send((command, answer)).expect("the starting thread lives as long as the tests");
    child
        .recv()
        .expect("the starting thread answers")
        .expect("the program starts (is setpriv installed?)")
}
