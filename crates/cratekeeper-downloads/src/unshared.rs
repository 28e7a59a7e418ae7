//! Keeps the uses that a node cannot share in its data directory. It serves downloads while it is cut off, and a restart is the usual cure for
//! that. Without this file, versions that only this node has served would then look unused.

use std::path::Path;
use std::{fs, io};

use cratekeeper_base::spawn_blocking;
use cratekeeper_store::RecordStore;
use tokio::time::sleep;

use super::Downloads;
use super::record::{Content, Counts};
use super::schedule::SHARE_INTERVAL;

const FILE: &str = "unshared-uses";

impl Downloads {
    /// Continues with the uses that the node has saved. Their numbers are left out, because a write of them may have arrived.
    pub fn resume(records: RecordStore, data_dir: &Path) -> Downloads {
        let (mut downloads, file) = (Downloads::new(records), data_dir.join(FILE));
        if let Ok(bytes) = fs::read(&file) {
            let waiting = &mut downloads.own.get_mut().waiting;
            match Content::unpack(&bytes) {
                Some(saved) => {
                    waiting.add_uses(&saved.counts);
                    waiting.lacks_some |= saved.counts.lacks_some;
                }
                None => waiting.lacks_some = true,
            }
        }
        *downloads.shared_on.get_mut() = super::stops::read_shared_on(data_dir);
        downloads.data_dir = Some(data_dir.to_owned());
        downloads
    }

    /// Saves the uses that are in no record yet. Call this when the node no longer serves anything.
    pub async fn save_unshared(&self) {
        let mut content = Content::new(self.now().date(), false);
        for counts in self.all(Counts::clone).1 {
            content.counts.add_all(&counts);
        }
        self.save(content).await;
    }

    /// Saves them once a minute while this node cannot share, in case it crashes. Never returns.
    pub(super) async fn keep_saving(&self) {
        let mut may_exist = true;
        loop {
            sleep(SHARE_INTERVAL).await;
            let (now, shared_at) = (self.now(), self.known.lock().shared_at);
            let is_late = shared_at.is_none_or(|at| (now - at).abs() > 2 * SHARE_INTERVAL);
            if is_late {
                self.save_unshared().await;
            } else if may_exist {
                self.save(Content::new(now.date(), false)).await;
            }
            may_exist = is_late;
        }
    }

    async fn save(&self, content: Content) {
        let Some(file) = self.data_dir.as_ref().map(|it| it.join(FILE)) else {
            return;
        };
        if let Ok(Err(error)) = spawn_blocking(move || replace(&file, &content)).await {
            tracing::warn!(%error, "cannot save the downloads that this node has not shared");
        }
    }
}

/// Without uses, there is no file.
fn replace(file: &Path, content: &Content) -> io::Result<()> {
    if content.counts.is_empty() {
        return match fs::remove_file(file) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
            result => result,
        };
    }

    let new = file.with_extension("new");
    fs::write(&new, content.pack()?)?;
    fs::File::open(&new)?.sync_all()?;
    fs::rename(&new, file)
}
