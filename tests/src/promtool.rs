//! Runs promtool, the Prometheus tool that checks rules and metrics.

use std::path::Path;
use std::process::{Command, Stdio};

use crate::binary::installed_tool;

/// Runs `promtool` with `arguments` in `directory`, with `input` on stdin. Panics with its output if it reports a problem.
pub fn promtool(arguments: &[&str], directory: &Path, input: &str) -> String {
    try_promtool(arguments, directory, input)
        .unwrap_or_else(|text| panic!("promtool {arguments:?}:\n{text}"))
}

/// Like [`promtool`], but returns the output as an error if it reports a problem.
pub(crate) fn try_promtool(
    arguments: &[&str],
    directory: &Path,
    input: &str,
) -> Result<String, String> {
    let program = installed_tool("promtool").expect("scripts/setup has installed promtool");
    let mut child = Command::new(program)
        .args(arguments)
        .current_dir(directory)
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .expect("promtool starts");
    let mut stdin = child.stdin.take().expect("its input is ours");
    let input = input.to_owned();
    // Write from another thread, because promtool may produce output before it has read everything.
    let writing = std::thread::spawn(move || {
        let _ = std::io::Write::write_all(&mut stdin, input.as_bytes());
    });
    let output = child.wait_with_output().expect("promtool ends");
    let _ = writing.join();

    let text = String::from_utf8_lossy(&output.stdout).into_owned()
        + &String::from_utf8_lossy(&output.stderr);
    if output.status.success() { Ok(text) } else { Err(text) }
}
