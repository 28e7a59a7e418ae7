//! A directory for each test, with data, logs and cargo homes. If the test fails, the directory is kept and the ends of its logs
//! are printed.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

use parking_lot::Mutex;

use crate::binary::work_dir;

const LOG_TAIL_LINES: usize = 40;

#[derive(Debug)]
pub struct Scratch {
    directory: PathBuf,
    quiet: bool,
}

impl Scratch {
    /// Creates an empty directory with the name of the running test.
    #[expect(clippy::new_without_default, reason = "it changes the disk")]
    pub fn new() -> Scratch {
        Scratch::named(&test_name())
    }

    /// Creates an empty directory on the same disk as the build. Further directories with this name get a number, so no two are the same.
    pub fn named(name: &str) -> Scratch {
        static USES: Mutex<BTreeMap<String, u32>> = Mutex::new(BTreeMap::new());
        let number = *USES.lock().entry(name.to_owned()).and_modify(|uses| *uses += 1).or_insert(1);
        let unique = match number {
            1 => name.to_owned(),
            _ => format!("{name}-{number}"),
        };

        let directory = work_dir().join("it").join(unique);
        let _ = fs::remove_dir_all(&directory);
        fs::create_dir_all(directory.join("logs")).expect("the build directory is writable");
        Scratch { directory, quiet: false }
    }

    /// Like [`Scratch::named`], for tests that are expected to fail. Nothing is printed or kept.
    pub fn quiet(name: &str) -> Scratch {
        let mut scratch = Scratch::named(name);
        scratch.quiet = true;
        scratch
    }

    pub fn path(&self) -> &Path {
        &self.directory
    }

    /// The file to which the process `name` writes its output.
    pub fn log(&self, name: &str) -> PathBuf {
        self.directory.join("logs").join(format!("{name}.log"))
    }

    fn show_logs(&self) {
        let Ok(logs) = fs::read_dir(self.directory.join("logs")) else {
            return;
        };
        let mut paths: Vec<PathBuf> = logs.flatten().map(|entry| entry.path()).collect();
        paths.sort();
        for path in paths {
            let text = fs::read(&path).unwrap_or_default();
            let text = String::from_utf8_lossy(&text);
            let lines: Vec<&str> = text.lines().collect();
            let tail = &lines[lines.len().saturating_sub(LOG_TAIL_LINES)..];
            say(&format!("---- {} (end)", path.display()));
            for line in tail {
                say(line);
            }
        }
    }
}

impl Drop for Scratch {
    fn drop(&mut self) {
        if std::thread::panicking() && !self.quiet {
            self.show_logs();
        } else {
            let _ = fs::remove_dir_all(&self.directory);
        }
    }
}

/// The name of the running test, without its modules. Rust's test harness gives each test a thread with its name.
pub fn test_name() -> String {
    let thread = std::thread::current();
    let path = thread.name().unwrap_or("test");
    path.rsplit("::").next().unwrap_or(path).to_owned()
}

/// Prints one measured figure. `scripts/test` repeats these lines at the end.
pub fn figure(what: &str, value: impl std::fmt::Display) {
    say(&format!("figure: {what}: {value}"));
}

/// Prints one line of a test's report.
pub fn say(line: &str) {
    println!("{line}");
}
