//! Injects faults into a node: a test can abort or delay it at a named point, give it a mutation, or cut its power. The tests build
//! `cratekeeper` with the feature `faults`, which does nothing unless environment variables enable it. Mutations need another build.

use std::fs;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

use crate::binary::{cratekeeper, mutated_cratekeeper};
use crate::cli::{Arguments, Cli};
use crate::node::Node;
use crate::scratch::Scratch;
use crate::wait::wait_until;

const FOLLOWING_MESSAGE: &str = "faults: follows its file";

#[derive(Debug, Clone)]
pub(crate) struct Faults {
    /// The faults that the node applies now, by point.
    file: PathBuf,
    /// The journal of what the node has synced.
    journal: PathBuf,
    /// Set if the node runs the build with mutations. An empty name enables none.
    mutation: Option<String>,
}

impl Faults {
    pub(crate) fn program(&self) -> PathBuf {
        match self.mutation {
            None => cratekeeper(),
            Some(_) => mutated_cratekeeper().to_owned(),
        }
    }

    pub(crate) fn environment(&self) -> Vec<String> {
        let mut environment = vec![
            format!("CRATEKEEPER_FAULTS_FILE={}", self.file.display()),
            format!("CRATEKEEPER_SYNC_JOURNAL={}", self.journal.display()),
        ];
        let mutation = self.mutation.iter();
        environment.extend(mutation.map(|mutation| format!("CRATEKEEPER_MUTATION={mutation}")));
        environment
    }
}

impl Node {
    /// Enables fault injection from the next start on.
    pub(crate) fn use_faults(&mut self, scratch: &Scratch, mutation: Option<&str>) {
        let file = |what: &str| scratch.path().join(format!("{}.{what}", self.name));
        self.faults = Some(Faults {
            file: file("faults"),
            journal: file("synced"),
            mutation: mutation.map(str::to_owned),
        });
    }

    /// A command of the command line into which the same faults can be injected.
    pub fn faulty_cli(&self, arguments: &(impl Arguments + ?Sized)) -> Cli {
        let faults = self.faults.as_ref().expect("a node of a faulty cluster");
        Cli::of("env").args(faults.environment()).arg(self.program()).args(arguments.words())
    }

    /// Aborts the process the next time it passes `point`, without running any destructors.
    pub async fn abort_at(&self, point: &str) {
        self.arm(&format!("abort-at {point}\n")).await;
    }

    /// Configures what happens at points, in the syntax of the crate `fail`: `point=sleep(100);…`.
    pub async fn hold_up(&self, points: &str) {
        self.arm(&format!("points {points}\n")).await;
    }

    /// Removes all faults from all points.
    pub async fn disarm(&self) {
        self.arm("").await;
    }

    /// Writes the file, and returns once the process has applied it, if the process is running.
    async fn arm(&self, text: &str) {
        let faults = self.faults.as_ref().expect("a node of a faulty cluster");
        let before = fs::read_to_string(&faults.file).unwrap_or_default();
        if before == text {
            return;
        }
        let applied = self.said().matches(FOLLOWING_MESSAGE).count();
        // Write to another name first, so that the node never reads an incomplete file.
        let unfinished = faults.file.with_extension("unfinished");
        fs::write(&unfinished, text).expect("the test's directory is writable");
        fs::rename(&unfinished, &faults.file).expect("the test's directory is writable");
        if !self.running() {
            return;
        }
        let what = format!("{} follows", self.name);
        wait_until(&what, async || {
            applied < self.said().matches(FOLLOWING_MESSAGE).count() || self.was_aborted(text)
        })
        .await;
    }

    /// Returns true if the node aborted at the requested point.
    fn was_aborted(&self, text: &str) -> bool {
        let point = text.trim().strip_prefix("abort-at ");
        point.is_some_and(|point| self.aborts_at(point) > 0)
    }

    /// The number of times the node has aborted at `point`.
    pub fn aborts_at(&self, point: &str) -> usize {
        let message = format!("faults: aborted at `{point}`");
        self.said().matches(&message).count()
    }

    /// Sends SIGKILL and removes everything that was not synced, as if the power had failed: the ends of write-ahead logs, small
    /// files and snapshots. The state loses everything that was not flushed. After 300 syncs, the Raft log loses nothing, because its files
    /// no longer grow.
    pub fn cut_power(&mut self) {
        self.kill();
        let faults = self.faults.as_ref().expect("a node of a faulty cluster");
        let journal = fs::read_to_string(&faults.journal).unwrap_or_default();
        let synced = Synced::read(&journal);
        for log in files_below(&self.directory, "log") {
            // The state's own log is synced only when the state is opened, which leaves it empty.
            let bytes = synced.bytes_of(&log);
            cut(&log, bytes);
        }
        let small = ["state/CURRENT", "NODE"].map(|name| self.directory.join(name));
        let snapshots = files_below(&self.directory.join("snapshots"), "");
        for file in small.into_iter().chain(snapshots) {
            if !synced.has(&file) && file.exists() {
                cut(&file, 0);
            }
        }
    }
}

struct Synced<'a> {
    logs: std::collections::BTreeMap<&'a str, u64>,
    inodes: std::collections::BTreeSet<u64>,
}

impl<'a> Synced<'a> {
    fn read(journal: &'a str) -> Synced<'a> {
        let mut synced = Synced { logs: Default::default(), inodes: Default::default() };
        for line in journal.lines() {
            match line.split(' ').collect::<Vec<_>>()[..] {
                ["wal", path, bytes] => {
                    let bytes = bytes.parse().expect("the journal has numbers");
                    synced.logs.insert(path, bytes);
                }
                ["file", inode] => {
                    let inode = inode.parse().expect("the journal has numbers");
                    synced.inodes.insert(inode);
                }
                // The last line may be incomplete.
                _ => {}
            }
        }
        synced
    }

    fn bytes_of(&self, log: &Path) -> u64 {
        let path = log.to_str().expect("a test's path is UTF-8");
        self.logs.get(path).copied().unwrap_or(0)
    }

    fn has(&self, file: &Path) -> bool {
        // RocksDB syncs its tables itself.
        let table = file.extension().is_some_and(|it| it == "sst");
        table || fs::metadata(file).is_ok_and(|it| self.inodes.contains(&it.ino()))
    }
}

fn cut(file: &Path, bytes: u64) {
    let opened = fs::OpenOptions::new().write(true).open(file);
    let opened = opened.expect("a stopped node's file can be written");
    let length = opened.metadata().expect("it is there").len();
    opened.set_len(bytes.min(length)).expect("it can be cut");
}

/// All files below `directory` with this extension, or all files if `extension` is empty.
fn files_below(directory: &Path, extension: &str) -> Vec<PathBuf> {
    let mut found = Vec::new();
    for entry in fs::read_dir(directory).into_iter().flatten().flatten() {
        let path = entry.path();
        if path.is_dir() {
            found.extend(files_below(&path, extension));
        } else if extension.is_empty() || path.extension().is_some_and(|it| it == extension) {
            found.push(path);
        }
    }
    found
}
