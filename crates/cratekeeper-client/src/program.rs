//! The life of the process: its runtime, its last words and its exit code.

use std::convert::Infallible;
use std::thread;
use std::time::Duration;

use anyhow::Context;
#[cfg(unix)]
use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};

use crate::client::Unreachable;
use crate::cluster::NoMajority;
use crate::node::Node;
use crate::passwords::without_passwords;
use crate::typed::UsageError;
use crate::{cli, credential_provider, environment, terminal};

/// Exit code for invalid arguments, as in clap.
const EXIT_USAGE: i32 = 2;

/// Exit code if the registry is unreachable. Scripts can tell it from a rejection, because a retry may help.
const EXIT_UNREACHABLE: i32 = 3;

/// Exit code of `cluster status` without a majority. With `--output json`, it succeeds.
const EXIT_NO_MAJORITY: i32 = 4;

/// How long the runtime may wait for its blocking threads after everything has stopped.
const RUNTIME_GRACE: Duration = Duration::from_secs(2);

/// Exit code of a node that was removed, or whose data is corrupt (`EX_DATAERR`). A restart does not help.
const EXIT_UNUSABLE_VOLUME: i32 = 65;

/// Exit code if Raft or the storage has stopped (`EX_SOFTWARE`). A restart of the node may help.
const EXIT_BROKEN: i32 = 70;

/// Exit code for an invalid configuration (`EX_CONFIG`). A retry does not help.
const EXIT_MISCONFIGURED: i32 = 78;

/// Exit code for all other errors.
const EXIT_FAILED: i32 = 1;

/// Size of the main thread's stack on Linux and macOS.
const STACK_BYTES: usize = 8 << 20;

/// First line of every error about the configuration of a node.
#[derive(Debug, Clone, Copy, thiserror::Error)]
#[error("invalid configuration")]
pub struct InvalidConfiguration;

/// The error of a node that can never run with its data directory again.
#[derive(Debug, thiserror::Error)]
#[error(transparent)]
pub struct UnusableVolume(pub anyhow::Error);

/// Runs the program and exits the process directly. Threads may still be inside RocksDB. An ordinary exit would run its destructors
/// under them, and the process would abort instead of returning its exit code.
pub fn main(node: Option<Node>) -> ! {
    // On Windows, the main thread has only 1 MiB, and `cargo install` would ignore our options for the linker.
    if cfg!(windows)
        && let Ok(thread) = thread::Builder::new()
            .stack_size(STACK_BYTES)
            .spawn(move || -> Infallible { run_and_exit(node) })
    {
        let Err(panic) = thread.join();
        std::panic::resume_unwind(panic);
    }
    run_and_exit(node)
}

fn run_and_exit(node: Option<Node>) -> ! {
    let outcome = run(node);
    let code = match outcome.and(terminal::finish()) {
        Ok(()) => 0,
        Err(error) => {
            environment::stop_job(&cli::command(node));
            terminal::error(&described(&error));
            exit_code(&error, node)
        }
    };
    cratekeeper_base::log_queue::flush();
    signal_hook::low_level::exit(code)
}

/// Formats an error with all its causes, without passwords in URLs. For a full disk, it adds advice, wherever the error occurred.
fn described(error: &anyhow::Error) -> String {
    let text = without_passwords(&format!("{error:#}"));
    let full = ["No space left on device", "Disk quota exceeded", "the disk is almost full"];
    if !full.iter().any(|full| text.contains(full)) {
        return text;
    }
    format!(
        "{text}. The disk is full: enlarge it, or delete other files on it, and start again. Do not delete files in the data directory of a node"
    )
}

fn run(node: Option<Node>) -> anyhow::Result<()> {
    if let Some(outcome) = credential_provider::run() {
        return outcome;
    }

    cratekeeper_faults::begin().map_err(anyhow::Error::msg).context(InvalidConfiguration)?;
    let parsed = cli::command(node).try_get_matches();
    let matches = parsed.unwrap_or_else(|error| {
        if error.use_stderr() {
            environment::stop_job(&cli::command(node));
        }
        cli::with_advice(error, cli::command(node)).exit()
    });
    #[cfg(unix)]
    raise_open_files_limit();
    let runtime = tokio::runtime::Builder::new_multi_thread()
        .enable_all()
        .build()
        .context("cannot start the runtime")?;
    let outcome = runtime.block_on(cli::run(matches, node));
    runtime.shutdown_timeout(RUNTIME_GRACE);
    outcome
}

/// Raises the soft limit to the hard limit. Containers often start with a soft limit of 1024, although the hard limit is much higher.
#[cfg(unix)]
fn raise_open_files_limit() {
    let limit = getrlimit(Resource::Nofile);
    let raised = Rlimit { current: limit.maximum, ..limit };
    // If a sandbox forbids this, the node accepts fewer connections.
    let _ = setrlimit(Resource::Nofile, raised);
}

fn exit_code(error: &anyhow::Error, node: Option<Node>) -> i32 {
    if error.is::<UsageError>() {
        return EXIT_USAGE;
    }
    if error.is::<Unreachable>() {
        return EXIT_UNREACHABLE;
    }
    if error.is::<NoMajority>() {
        return EXIT_NO_MAJORITY;
    }
    if error.is::<InvalidConfiguration>() {
        return EXIT_MISCONFIGURED;
    }
    if error.is::<UnusableVolume>() {
        return EXIT_UNUSABLE_VOLUME;
    }
    if node.is_some_and(|node| (node.is_broken)(error)) {
        return EXIT_BROKEN;
    }
    EXIT_FAILED
}
