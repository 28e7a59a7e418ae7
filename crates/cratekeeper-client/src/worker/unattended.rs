//! Runs a command that no one watches. It has limits, and everything that it has started ends with it.

use std::fs::{self, File};
use std::io::{Read, Seek, SeekFrom};
use std::path::Path;
use std::process::Stdio;
use std::time::Duration;

use anyhow::{Context, anyhow, bail, ensure};
use rustix::process::{
    Pid, Resource, Rlimit, Signal, WaitOptions, getpid, kill_process, prlimit, set_child_subreaper,
    waitpid,
};
use tokio::process::Command;
use tokio::time::{Instant, sleep};

use super::confinement::Confinement;

const MINUTES_MAX: u64 = 15;
const CHECK_INTERVAL: Duration = Duration::from_secs(5);
/// The end of what a command prints explains why it has failed.
const SHOWN_BYTES: i64 = 4_000;

pub(crate) struct Limits {
    /// How errors name the program.
    pub(crate) program: &'static str,
    /// How errors name what it prints.
    pub(crate) output: &'static str,
    pub(crate) output_bytes_max: u64,
    pub(crate) disk_gib_max: u64,
    /// For each process.
    pub(crate) memory_gib_max: Option<u64>,
}

/// Makes this process the parent of all descendants whose own parent exits, so that [`run`] can end them.
pub(crate) fn adopt_descendants() -> anyhow::Result<()> {
    set_child_subreaper(Some(getpid())).context("cannot become the parent of all builds")
}

/// Returns the standard output of a command, which works in this folder. This process must have no other children.
pub(crate) async fn run(
    mut command: Command,
    folder: &Path,
    confinement: Option<&Confinement>,
    limits: &Limits,
) -> anyhow::Result<Vec<u8>> {
    // Not pipes, which a process in the background could keep open.
    let (mut output, mut log) = (new_file(folder, "output")?, new_file(folder, "log")?);
    command.env("CARGO_TERM_COLOR", "never");
    command.stdin(Stdio::null()).stdout(output.try_clone()?).stderr(log.try_clone()?);
    let program = command.as_std().get_program().display().to_string();
    let child = match confinement {
        Some(confinement) => confinement.spawn(&mut command),
        None => command.spawn().map_err(Into::into),
    };
    let mut child = child.with_context(|| format!("cannot run `{program}`"))?;
    let rest = Descendants;
    if let Some(id) = child.id() {
        // If memory is short, the system then ends the build instead of the worker. Some containers do not allow this.
        let _ = fs::write(format!("/proc/{id}/oom_score_adj"), "1000");
        if let Some((gib, process)) = limits.memory_gib_max.zip(Pid::from_raw(id.cast_signed())) {
            let (current, maximum) = (Some(gib << 30), Some(gib << 30));
            let limited = prlimit(Some(process), Resource::Data, Rlimit { current, maximum });
            limited.context("cannot limit its memory")?;
        }
    }
    let status = tokio::select! {
        status = child.wait() => status?,
        excess = excess(folder, limits.disk_gib_max) => return Err(excess),
    };
    drop(rest);
    if !status.success() {
        bail!("{} has failed:\n{}", limits.program, end_of(&mut log)?);
    }
    ensure!(
        output.metadata()?.len() <= limits.output_bytes_max,
        "{} is larger than {} MiB",
        limits.output,
        limits.output_bytes_max >> 20
    );
    let mut bytes = Vec::new();
    output.rewind()?;
    output.read_to_end(&mut bytes)?;
    Ok(bytes)
}

fn new_file(folder: &Path, name: &str) -> anyhow::Result<File> {
    let path = folder.join(name);
    let mut options = File::options();
    options.read(true).write(true).create(true).truncate(true);
    let file = options.open(&path);
    file.with_context(|| format!("cannot create {}", path.display()))
}

/// Returns an error when a command exceeds a limit.
async fn excess(folder: &Path, disk_gib_max: u64) -> anyhow::Error {
    let start = Instant::now();
    loop {
        sleep(CHECK_INTERVAL).await;
        if start.elapsed() >= Duration::from_secs(MINUTES_MAX * 60) {
            return anyhow!("it takes longer than {MINUTES_MAX} minutes");
        }
        if size(folder) > disk_gib_max << 30 {
            return anyhow!("it needs more than {disk_gib_max} GiB of disk space");
        }
    }
}

/// Returns the size of all files in a folder that other processes may change.
fn size(folder: &Path) -> u64 {
    let entries = fs::read_dir(folder).into_iter().flatten().flatten();
    let sizes = entries.map(|entry| match entry.metadata() {
        Ok(metadata) if metadata.is_dir() => size(&entry.path()),
        Ok(metadata) => metadata.len(),
        Err(_) => 0,
    });
    sizes.sum()
}

fn end_of(log: &mut File) -> anyhow::Result<String> {
    let length = i64::try_from(log.metadata()?.len())?;
    log.seek(SeekFrom::End(-length.min(SHOWN_BYTES)))?;
    let mut text = Vec::new();
    log.read_to_end(&mut text)?;

    // A word that is cut could be the rest of a secret, which no one would recognize.
    let first_gap = text.iter().position(u8::is_ascii_whitespace);
    let start = first_gap.filter(|_| length > SHOWN_BYTES).unwrap_or(0);
    Ok(String::from_utf8_lossy(&text[start..]).trim().to_owned())
}

/// Ends all descendants of this process when it is dropped, also those that were started in the background.
struct Descendants;

impl Drop for Descendants {
    fn drop(&mut self) {
        loop {
            let children = children();
            if children.is_empty() {
                return;
            }
            for child in children {
                // Both fail only if it has exited. Its own children are found next.
                let _ = kill_process(child, Signal::KILL);
                let _ = waitpid(Some(child), WaitOptions::empty());
            }
        }
    }
}

fn children() -> Vec<Pid> {
    let own = std::process::id().to_string();
    let processes = fs::read_dir("/proc").into_iter().flatten().flatten();
    let children = processes.filter_map(|process| {
        let id = process.file_name().to_str()?.parse().ok()?;
        let status = fs::read_to_string(process.path().join("stat")).ok()?;
        // The fields before these are the ID and the name, which can contain anything.
        let (_, fields) = status.rsplit_once(") ")?;
        let parent = fields.split(' ').nth(1)?;
        Pid::from_raw(id).filter(|_| parent == own)
    });
    children.collect()
}
