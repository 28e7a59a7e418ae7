//! Generations of the state. `state/CURRENT` names the live directory, and installing a snapshot switches to the next one. After a crash at
//! any point, either the old or the new generation is live and complete.

use std::fs::{self, File};
use std::io::{self, Write};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use arc_swap::ArcSwap;
use cratekeeper_faults::{note_synced_file, point};

use super::database::Database;
use super::error::StorageError;

const CURRENT: &str = "CURRENT";

/// The state directory with its live generation.
pub struct Generations {
    directory: PathBuf,
    live: ArcSwap<Generation>,
}

/// An open generation. Readers keep it alive while they use it. A replaced generation deletes itself after its last reader.
pub struct Generation {
    pub number: u64,
    /// `None` only while being dropped.
    database: Option<Database>,
    replaced: AtomicBool,
}

impl std::ops::Deref for Generation {
    type Target = Database;

    fn deref(&self) -> &Database {
        self.database.as_ref().expect("the database is only taken when the generation is dropped")
    }
}

impl Drop for Generation {
    fn drop(&mut self) {
        let Some(database) = self.database.take() else {
            return;
        };
        let path = database.path().to_owned();
        drop(database);
        if self.replaced.load(Ordering::Acquire)
            && let Err(error) = fs::remove_dir_all(&path)
        {
            tracing::warn!(%error, path = %path.display(), "cannot remove a replaced generation of the state; the next start tries again");
        }
    }
}

impl Generations {
    /// Opens the live generation, or creates the first one. Directories that CURRENT does not name are leftovers of a crash and are
    /// deleted.
    pub(crate) fn open(directory: &Path) -> Result<Generations, StorageError> {
        fs::create_dir_all(directory)?;
        let number = match fs::read_to_string(directory.join(CURRENT)) {
            Ok(name) => parse_name(name.trim()).ok_or_else(|| {
                StorageError::Damaged(format!("state/CURRENT names `{}`", name.trim()))
            })?,
            Err(error) if error.kind() == io::ErrorKind::NotFound => {
                let database = Database::open(&directory.join(name(1)))?;
                drop(database);
                write_current(directory, 1)?;
                1
            }
            Err(error) => return Err(error.into()),
        };
        let path = directory.join(name(number));
        if !path.is_dir() {
            return Err(StorageError::Damaged(format!(
                "state/CURRENT names {}, which does not exist",
                name(number)
            )));
        }
        remove_others(directory, number)?;
        let generation = Generation {
            number,
            database: Some(Database::open_existing(&path)?),
            replaced: AtomicBool::new(false),
        };
        Ok(Generations { directory: directory.to_owned(), live: ArcSwap::from_pointee(generation) })
    }

    pub(crate) fn live(&self) -> Arc<Generation> {
        self.live.load_full()
    }

    /// Returns the number and the directory for the next generation. Leftovers in that directory are deleted.
    pub fn next_path(&self) -> Result<(u64, PathBuf), StorageError> {
        let number = self.live.load().number + 1;
        let path = self.directory.join(name(number));
        if path.exists() {
            fs::remove_dir_all(&path)?;
        }
        Ok((number, path))
    }

    /// Makes a prepared and checked database the live one. Its files and its directory entry are on disk before CURRENT names it.
    pub(crate) fn switch(&self, number: u64, database: Database) -> Result<(), StorageError> {
        sync_tree(database.path())?;
        sync_directory(&self.directory)?;
        point!("switch-synced");
        write_current(&self.directory, number)?;
        point!("switch-written");
        let generation =
            Generation { number, database: Some(database), replaced: AtomicBool::new(false) };
        let old = self.live.swap(Arc::new(generation));
        old.replaced.store(true, Ordering::Release);
        Ok(())
    }
}

fn name(number: u64) -> String {
    format!("gen-{number:06}")
}

fn parse_name(name: &str) -> Option<u64> {
    name.strip_prefix("gen-")?.parse().ok()
}

fn write_current(directory: &Path, number: u64) -> io::Result<()> {
    write_durably(&directory.join(CURRENT), name(number).as_bytes())
}

/// Replaces a small file. After a crash, it has either the old or the new content, and never a part of it.
pub fn write_durably(path: &Path, content: &[u8]) -> io::Result<()> {
    let directory = path.parent().ok_or_else(|| io::Error::other("a file without a directory"))?;
    let temporary = path.with_extension("tmp");
    let mut file = File::create(&temporary)?;
    file.write_all(content)?;
    point!("durable-created");
    file.sync_all()?;
    note_synced_file(&file);
    point!("durable-synced");
    fs::rename(&temporary, path)?;
    point!("durable-renamed");
    sync_directory(directory)?;
    point!("durable-done");
    Ok(())
}

pub fn sync_directory(directory: &Path) -> io::Result<()> {
    let directory = File::open(directory)?;
    directory.sync_all()?;
    note_synced_file(&directory);
    Ok(())
}

/// Syncs every file in `directory`, and the directory itself.
pub fn sync_tree(directory: &Path) -> io::Result<()> {
    for entry in fs::read_dir(directory)? {
        let entry = entry?;
        if !entry.file_type()?.is_file() {
            continue;
        }
        match File::open(entry.path()) {
            Ok(file) => {
                file.sync_all()?;
                note_synced_file(&file);
            }
            // An open database deletes files that it no longer needs.
            Err(error) if error.kind() == io::ErrorKind::NotFound => {}
            Err(error) => return Err(error),
        }
    }
    sync_directory(directory)
}

fn remove_others(directory: &Path, live: u64) -> io::Result<()> {
    for entry in fs::read_dir(directory)? {
        let entry = entry?;
        let other =
            entry.file_name().to_str().and_then(parse_name).is_some_and(|number| number != live);
        if other {
            fs::remove_dir_all(entry.path())?;
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_switch_is_permanent_and_removes_the_old_generation() {
        let directory = tempfile::tempdir().expect("directory");
        let generations = Generations::open(directory.path()).expect("opens");
        let (number, path) = generations.next_path().expect("next");
        let database = Database::open(&path).expect("database");
        generations.switch(number, database).expect("switches");
        assert_eq!(generations.live().number, 2);
        assert!(!directory.path().join("gen-000001").exists());
        drop(generations);
        assert_eq!(Generations::open(directory.path()).expect("opens").live().number, 2);
    }

    #[test]
    fn an_unused_generation_is_removed_at_start() {
        let directory = tempfile::tempdir().expect("directory");
        let generations = Generations::open(directory.path()).expect("opens");
        let (_, path) = generations.next_path().expect("next");
        drop(Database::open(&path).expect("database"));
        drop(generations);
        assert_eq!(Generations::open(directory.path()).expect("opens").live().number, 1);
        assert!(!path.exists());
    }
}
