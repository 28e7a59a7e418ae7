//! Recognizes a data directory that is an older copy of itself, such as a restored snapshot of a virtual machine. It has lost entries
//! and votes that this node acknowledged, and nothing inside it shows that. So each node also records its progress in the tarball store.
//! That also shows whether the node can use the store.

use std::io;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use cratekeeper_state::write_durably;
use openraft::async_runtime::WatchReceiver;
use tokio::time::{Instant, sleep};

use crate::api::Failure;
use crate::condition::Fault;
use crate::identity::Identity;
use crate::node::integrity::corruption::while_starting;
use crate::node::integrity::progress::{
    Progress, RecordAction, history_checksum, in_use, older_copy,
};
use crate::node::{JoinedNode, Node};
use crate::raft::promised;
use crate::raft_types::index_of;
use crate::serving::{Observation, Probe};
use cratekeeper_base::{spawn_blocking, with_causes};

/// In the data directory: how often a node was started with it.
const FILE_NAME: &str = "STARTS";
/// A copy that is younger than this and from the same run of the process is not recognized.
const RECORD_INTERVAL: Duration = Duration::from_secs(10);
/// The same in the first minute after a start, so that a copy of a running node stops quickly. Also while the store fails.
const FIRST_INTERVAL: Duration = Duration::from_secs(2);
const FIRST_INTERVALS: u32 = 30;
/// A process that has not seen its record for longer than this was frozen or cut off. Another one may have taken its place.
const UNDISPUTED_FOR: Duration = Duration::from_secs(20);

/// What a process needs to keep its record.
pub(crate) struct Recorder {
    /// What the directory held at the start.
    start: Progress,
    /// False until this start is recorded, because the tarball store did not answer.
    is_checked: bool,
    run: u64,
    /// See `Progress::disowned`. The copy may overwrite it.
    disowned: u64,
}

impl Node {
    /// Refuses an older copy, then counts and records this start. Call before Raft starts. If the tarball store does not answer,
    /// `keep_recording` catches up on it.
    pub(crate) async fn check_copy(
        self: &Arc<Node>,
        identity: &Identity,
    ) -> Result<Recorder, String> {
        let data_dir = &self.options.data_dir;
        let starts = read_starts(data_dir)
            .map_err(|error| while_starting(data_dir, "count this start", error).to_string())?;
        let start = {
            let log = self.log.lock();
            let log = log.as_ref().ok_or("this node is already a member")?;
            Progress {
                starts,
                term: log.term(),
                index: index_of(log.last()),
                ..Progress::new(identity.node)
            }
        };
        let mut recorder = Recorder {
            start,
            is_checked: false,
            run: uuid::Uuid::new_v4().as_u64_pair().0,
            disowned: 0,
        };
        let counted = self.count_start(identity, &mut recorder).await;
        self.note_store_fault(&counted);
        match counted {
            Ok(()) | Err(Problem::Fault(Fault::BlobWrites, _)) => {}
            Err(Problem::OlderCopy(why)) => return Err(why),
            Err(Problem::Unusable(why) | Problem::Fault(_, why)) => tracing::warn!(
                why,
                "cannot check in the tarball store whether this data directory is an older copy; it will be checked later"
            ),
        }
        Ok(recorder)
    }

    async fn count_start(
        self: &Arc<Node>,
        identity: &Identity,
        recorder: &mut Recorder,
    ) -> Result<(), Problem> {
        let start = recorder.start;
        let recorded = self.read_progress(identity).await?;
        if let Some(recorded) = &recorded
            && start.is_behind(recorded)
        {
            let why = older_copy(&self.options.data_dir, &start, recorded);
            return Err(Problem::OlderCopy(why));
        }
        if recorded.is_some() {
            self.observe(Observation::OwnRecord);
        } else {
            // This may be an older copy, and the next start would find the record that it writes now.
            let node = Arc::clone(self);
            use_disk(move || {
                node.observe(Observation::DataInDoubt);
                Ok(())
            })
            .await?;
        }

        let recorded = recorded.unwrap_or_else(|| Progress::new(identity.node));
        recorder.disowned = recorded.disowned;
        let counted = Progress {
            starts: start.starts.max(recorded.starts) + 1,
            // Entries after the last committed one may still be replaced, so only `keep_recording` records new ones.
            index: recorded.index,
            began: start.index,
            run: recorder.run,
            disowned: recorder.disowned,
            history: recorded.history,
            sequence: recorded.sequence,
            ..start
        };
        // First here: a crash in between must not make this directory look like an older copy.
        self.write_starts(counted.starts).await?;
        recorder.is_checked = true;
        // The directory has passed and must not be compared again: the write may arrive although its reply is lost. If it does not,
        // `keep_recording` repeats it.
        self.write_progress(identity, &counted).await
    }

    fn note_store_fault(&self, result: &Result<(), Problem>) {
        let fault = match result {
            Err(Problem::Fault(fault, why)) => Some((*fault, why.clone())),
            _ => None,
        };
        self.observe(Observation::Fault(Probe::Record, fault));
    }

    /// Makes the next update of the record write it, even if nothing has changed.
    pub(crate) fn request_write_test(&self) {
        self.wants_write_test.store(true, Ordering::Release);
    }

    async fn write_starts(&self, starts: u64) -> Result<(), Problem> {
        let path = self.options.data_dir.join(FILE_NAME);
        use_disk(move || write_durably(&path, format!("{starts}\n").as_bytes())).await
    }

    async fn read_progress(&self, identity: &Identity) -> Result<Option<Progress>, Problem> {
        let read = self.read_record(&identity.incarnation).await;
        let Some(bytes) = read.map_err(|why| Problem::Fault(Fault::BlobReads, why))? else {
            return Ok(None);
        };
        Progress::decode(&bytes).map(Some).ok_or_else(|| {
            Problem::Unusable("the record of this node in the blob storage is corrupt".to_owned())
        })
    }

    async fn write_progress(
        &self,
        identity: &Identity,
        progress: &Progress,
    ) -> Result<(), Problem> {
        let text = progress.encode().map_err(|error| Problem::Unusable(error.to_string()))?;
        let written = self.write_record(&identity.incarnation, text).await;
        written.map_err(|why| Problem::Fault(Fault::BlobWrites, why))
    }
}

/// Records progress while the node runs.
pub(crate) async fn keep_recording(node: &Arc<Node>, member: &JoinedNode, mut recorder: Recorder) {
    let mut seen = Instant::now();
    for tick in 0_u32.. {
        let wait = match tick {
            0 => Duration::ZERO,
            1..FIRST_INTERVALS => FIRST_INTERVAL,
            _ if node.serving().condition.faults.contains_key(&Probe::Record) => FIRST_INTERVAL,
            _ => RECORD_INTERVAL,
        };
        sleep(wait).await;
        let undisputed = seen.elapsed() < UNDISPUTED_FOR && node.has_quorum();
        let kept = if recorder.is_checked {
            node.update_record(member, &mut recorder, undisputed).await
        } else {
            node.count_start(&member.identity, &mut recorder).await
        };
        node.note_store_fault(&kept);
        match kept {
            Ok(()) => seen = Instant::now(),
            Err(Problem::OlderCopy(why)) => return node.fail(Failure::Refused(why)),
            // Only a write shows that the fault is over.
            Err(Problem::Fault(..)) => node.request_write_test(),
            Err(Problem::Unusable(_)) => {}
        }
    }
}

impl Node {
    /// Writes only if something has changed, so an idle cluster costs one small read.
    async fn update_record(
        &self,
        member: &JoinedNode,
        recorder: &mut Recorder,
        undisputed: bool,
    ) -> Result<(), Problem> {
        // Without a record, perhaps deleted by an operator, it is written again.
        let recorded = self
            .read_progress(&member.identity)
            .await?
            .unwrap_or_else(|| Progress::new(member.identity.node));
        let mine = self.progress(member, recorder).await?;
        let now = match mine.standing(&recorded, undisputed) {
            // Right after the start, this node has not applied everything again.
            RecordAction::Holds if mine.run == recorded.run => Progress {
                term: mine.term.max(recorded.term),
                index: mine.index.max(recorded.index),
                sequence: mine.sequence.max(recorded.sequence),
                ..mine
            },
            RecordAction::Holds => mine,
            RecordAction::TakesBack => self.take_back(mine, &recorded, recorder).await?,
            RecordAction::Yields => {
                let why = in_use(&self.options.data_dir, &mine, &recorded);
                return Err(Problem::OlderCopy(why));
            }
        };
        if !self.wants_write_test.swap(false, Ordering::AcqRel) && now == recorded {
            return Ok(());
        }
        self.write_progress(&member.identity, &now).await
    }

    /// The directory at this moment. Only what is both committed and synced here counts.
    async fn progress(
        &self,
        member: &JoinedNode,
        recorder: &Recorder,
    ) -> Result<Progress, Problem> {
        let data_dir = self.options.data_dir.clone();
        let (starts, (term, synced)) =
            use_disk(move || Ok((read_starts(&data_dir)?, promised(&data_dir)?))).await?;
        let applied = member.raft.metrics().borrow_watched().last_applied;
        let (history, _) = self.installation().unwrap_or_default();
        Ok(Progress {
            starts,
            term,
            index: index_of(applied).min(synced),
            began: recorder.start.index,
            run: recorder.run,
            disowned: recorder.disowned,
            history: history_checksum(&history),
            sequence: self.state.newest(),
            ..recorder.start
        })
    }

    /// Continues although a copy of the directory was started later. The copy stops when it sees the new record.
    async fn take_back(
        &self,
        mine: Progress,
        copy: &Progress,
        recorder: &mut Recorder,
    ) -> Result<Progress, Problem> {
        tracing::warn!(
            "a copy of this data directory was started with the same tarball store; this node continues, and the copy stops within seconds"
        );
        let starts = copy.starts + 1;
        // If the volume was moved to another machine, it can no longer be written here.
        self.write_starts(starts)
            .await
            .map_err(|_| Problem::OlderCopy(in_use(&self.options.data_dir, &mine, copy)))?;
        recorder.disowned = copy.starts;
        Ok(Progress { starts, disowned: copy.starts, ..mine })
    }
}

enum Problem {
    OlderCopy(String),
    /// The store has failed.
    Fault(Fault, String),
    /// The record or a file in the data directory is unusable.
    Unusable(String),
}

/// Runs `work` on another thread, because a disk that hangs would otherwise stop all observations of blob storage.
async fn use_disk<T: Send + 'static>(
    work: impl FnOnce() -> io::Result<T> + Send + 'static,
) -> Result<T, Problem> {
    let result = spawn_blocking(work).await.map_err(io::Error::other).flatten();
    result.map_err(|error| Problem::Unusable(with_causes(&error)))
}

/// Zero for a directory that an older release wrote.
fn read_starts(data_dir: &Path) -> io::Result<u64> {
    match std::fs::read_to_string(data_dir.join(FILE_NAME)) {
        Ok(text) => text.trim_end().parse().map_err(|_| {
            let what = format!("the file {FILE_NAME} does not contain a number");
            io::Error::new(io::ErrorKind::InvalidData, what)
        }),
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(0),
        Err(error) => Err(error),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_missing_start_counter_means_zero_starts() {
        let directory = tempfile::tempdir().expect("a directory");
        assert_eq!(read_starts(directory.path()).expect("reads"), 0);
        std::fs::write(directory.path().join(FILE_NAME), "12\n").expect("writes");
        assert_eq!(read_starts(directory.path()).expect("reads"), 12);
        std::fs::write(directory.path().join(FILE_NAME), "1\0").expect("writes");
        assert!(read_starts(directory.path()).is_err());
    }
}
