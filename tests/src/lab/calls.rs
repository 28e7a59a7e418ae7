//! Makes system calls slow or lets them fail, with strace. It can start with the node and stop only at the affected calls, or
//! attach to a running node.

use std::fs;
use std::path::{Path, PathBuf};
use std::time::Duration;

use crate::node::Node;
use crate::process::Process;
use crate::scratch::Scratch;
use crate::wait::wait_until;

const SYNCS: &str = "fdatasync,fsync";

/// Faults for the system calls that make writes durable.
#[derive(Debug, Clone, Copy)]
pub enum Inject {
    /// Each call takes this much longer.
    SlowSync { milliseconds: u32 },
    /// The nth sync of a thread fails with EIO, and later syncs succeed. The node must not trust those later successes.
    FailingSync { nth: u32 },
}

/// The command that starts a node with this fault; for `Node::start_through`.
pub fn sabotaged(inject: Inject) -> Vec<String> {
    let how = match inject {
        Inject::SlowSync { milliseconds } => {
            format!("delay_enter={}", u64::from(milliseconds) * 1000)
        }
        Inject::FailingSync { nth } => format!("error=EIO:when={nth}"),
    };
    let trace = format!("trace={SYNCS}");
    let tamper = format!("inject={SYNCS}:{how}");
    // With `-D`, strace runs as a detached grandchild, so the node keeps its process ID and its parent.
    ["strace", "-D", "-f", "-qq", "--seccomp-bpf", "-o", "/dev/null"]
        .into_iter()
        .chain(["-e", &trace, "-e", &tamper])
        .map(str::to_owned)
        .collect()
}

/// Delays every sync of a running node, until the returned value is dropped.
pub async fn slow_syncs(node: &Node, scratch: &Scratch, delay: Duration) -> Process {
    let trace = format!("trace={SYNCS}");
    let tamper = format!("inject={SYNCS}:delay_enter={}", delay.as_micros());
    attach(node, scratch, &["-e", &trace, "-e", &tamper]).await
}

/// Lets every read of a running node from this table fail with EIO, until the returned value is dropped.
pub async fn failing_reads(node: &Node, scratch: &Scratch, table: &Path) -> Process {
    let path = table.to_str().expect("UTF-8");
    attach(node, scratch, &["-P", path, "-e", "trace=pread64", "-e", "inject=pread64:error=EIO"])
        .await
}

async fn attach(node: &Node, scratch: &Scratch, options: &[&str]) -> Process {
    let pid = node.process().pid().to_string();
    let arguments = [options, &["-f", "-o", "/dev/null", "-p", &pid]].concat();
    let log = scratch.log(&format!("strace-{}", node.name));
    let tracer = Process::start("strace", Path::new("strace"), arguments, &log);

    wait_until("strace has attached", async || {
        fs::read_to_string(&log).is_ok_and(|said| said.contains("attached"))
    })
    .await;
    tracer
}

/// Lets every write of this node to its Raft log fail with EIO, until the returned value is dropped.
pub fn failing_log_writes(node: &Node, scratch: &Scratch) -> Process {
    let log = newest_log(&node.directory.join("raftlog"));
    let (pid, log) = (node.process().pid().to_string(), log.display().to_string());
    let arguments = [
        "-f",
        "-qq",
        "-o",
        "/dev/null",
        "-P",
        &log,
        "-e",
        "trace=write,pwrite64,writev,pwritev",
        "-e",
        "inject=write,pwrite64,writev,pwritev:error=EIO",
        "-p",
        &pid,
    ];
    Process::start("strace", Path::new("strace"), arguments, &scratch.log("strace"))
}

/// The current write-ahead log. RocksDB numbers its logs and writes to the one with the highest number.
fn newest_log(directory: &Path) -> PathBuf {
    let entries = fs::read_dir(directory).expect("a node that ran has a Raft log");
    let logs = entries.flatten().map(|entry| entry.path());
    let logs = logs.filter(|path| path.extension().is_some_and(|it| it == "log"));
    logs.max().expect("a Raft log has a write-ahead log")
}
