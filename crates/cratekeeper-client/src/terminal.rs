//! Writes lines for the user. The first error is kept, so that a command whose output is incomplete does not end with success.

use std::io::{self, Write};
use std::sync::OnceLock;

use anyhow::bail;
use cratekeeper_base::log_queue::LogWriter;

/// Why output is missing.
static LOST: OnceLock<io::Error> = OnceLock::new();

/// Prints one or more lines to standard output.
pub fn line(text: impl AsRef<str>) {
    keep(writeln!(io::stdout().lock(), "{}", text.as_ref()));
}

/// Prints one or more lines to standard error.
pub fn note(text: impl AsRef<str>) {
    // No one is left to report an error to.
    let _ = writeln!(io::stderr().lock(), "{}", text.as_ref());
}

/// Returns whether the user's shell is probably PowerShell: on Windows, except in Git Bash.
pub(crate) fn is_powershell() -> bool {
    cfg!(windows) && std::env::var_os("MSYSTEM").is_none()
}

/// In a node, the error follows the queued log lines, and cannot block the exit.
pub(crate) fn error(text: &str) {
    let _ = LogWriter.write_all(format!("error: {text}\n").as_bytes());
}

/// Returns why something that was printed to standard output has not arrived. The reader may have exited (`| head`).
pub fn lost_output() -> Option<&'static io::Error> {
    keep(io::stdout().flush());
    LOST.get()
}

/// Returns when the reader of standard output has exited. Never returns if it is a file, or on Windows.
pub(crate) async fn reader_has_exited() {
    #[cfg(unix)]
    {
        use std::os::fd::AsFd;

        use tokio::io::Interest;
        use tokio::net::unix::pipe;

        let output = io::stdout().as_fd().try_clone_to_owned();
        // Nothing is written to the copy, so it does not matter that this could block.
        if let Ok(output) = output.and_then(pipe::Sender::from_owned_fd_unchecked) {
            return drop(output.ready(Interest::ERROR).await);
        }
    }
    std::future::pending().await
}

/// Fails if output is missing. A reader that has exited does not need it.
pub(crate) fn finish() -> anyhow::Result<()> {
    match lost_output() {
        Some(error) if error.kind() != io::ErrorKind::BrokenPipe => {
            bail!("cannot write to standard output, so the output is incomplete: {error}")
        }
        _ => Ok(()),
    }
}

fn keep(written: io::Result<()>) {
    if let Err(error) = written {
        // Only the first error matters.
        let _ = LOST.set(error);
    }
}
