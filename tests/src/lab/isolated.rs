//! Runs a test in a network namespace of its own, which has no route to the outside.
//!
//! A running process cannot move all its threads there. So the test program starts again, for this one test.

use std::io::{BufRead, BufReader};
use std::process::{Command, Stdio};
use std::thread;

use crate::scratch::say;

/// The variable that is set in the second process.
const ISOLATED: &str = "TEST_IS_ISOLATED";
/// Lines of Rust's test harness. The scripts would take them for those of the whole run.
const HARNESS_LINES: [&str; 4] = ["", ".", "running 1 test", "failures:"];

pub(crate) fn is_isolated() -> bool {
    std::env::var_os(ISOLATED).is_some()
}

/// Returns true in the test's own network. Otherwise, runs the whole test there, repeats its output, and returns false if it has passed.
/// Call it first, on the thread of the test. Requires root.
pub fn isolate() -> bool {
    if is_isolated() {
        return true;
    }
    let test = thread::current().name().expect("a test's thread has its name").to_owned();
    let (output, writer) = std::io::pipe().expect("a pipe can be created");
    let mut child = Command::new("setpriv")
        .args(["--pdeathsig", "KILL", "unshare", "--net"])
        .args(["sh", "-ec", r#"ip link set lo up; exec "$@""#, "sh"])
        // Unlike the program's path, this link survives a rebuild.
        .arg(format!("/proc/{}/exe", std::process::id()))
        .args(["--exact", &test, "--no-capture", "--quiet"])
        .env(ISOLATED, "1")
        .stdin(Stdio::null())
        .stdout(writer.try_clone().expect("a pipe can have two writers"))
        .stderr(writer)
        .spawn()
        .expect("setpriv is installed");

    // A process that the test has left behind can keep the pipe open, so the result ends the output.
    let mut result = String::new();
    for bytes in BufReader::new(&output).split(b'\n').map_while(Result::ok) {
        let line = String::from_utf8_lossy(&bytes);
        if let Some(counts) = line.strip_prefix("test result: ") {
            counts.clone_into(&mut result);
            break;
        }
        if !HARNESS_LINES.contains(&&*line) {
            say(&line);
        }
    }

    let status = child.wait().expect("a child can be awaited");
    assert!(
        status.success() && result.starts_with("ok. 1 passed"),
        "{test} has not passed in its own network ({status}): {result}"
    );
    false
}
