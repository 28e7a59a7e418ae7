//! `data/PROMISE` records, outside the log, how far the log was on disk and which vote was given. If a write-ahead log ends early, or its
//! last block contains a wrong length, RocksDB assumes that a crash cut it short and reports nothing. A node with such a log has lost what
//! it acknowledged, and must neither vote nor lead.

use std::fs::{File, OpenOptions};
use std::io;
use std::os::unix::fs::FileExt;
use std::path::Path;

use bytes::Bytes;
use cratekeeper_state::{LogIndex, write_durably};
use cratekeeper_wire::pb::peer as pb;

use super::frame::{decode_frame, encode_frame};
use crate::raft_types::convert;
use crate::raft_types::{LogId, Vote, index_of};

/// Returns the term of the vote and the index of the last entry that the log in `data_dir` has synced.
pub(crate) fn promised(data_dir: &Path) -> io::Result<(u64, LogIndex)> {
    let DurabilityPromise { vote, last } =
        PromiseFile::open(&data_dir.join(PROMISE_FILE))?.promised;
    Ok((vote.map_or(0, |vote| vote.leader_id.term), index_of(last)))
}

/// Returns the last entry that the log in `data_dir` has synced, and whether that is certain. An unreadable slot may have been the newer one.
pub(super) fn last_promised(data_dir: &Path) -> (Option<LogId>, bool) {
    let Ok(file) = File::open(data_dir.join(PROMISE_FILE)) else { return (None, false) };
    let slots: Vec<pb::Promise> = (0..SLOTS).filter_map(|place| read(&file, place)).collect();
    let last = slots.iter().max_by_key(|slot| slot.number).and_then(|slot| slot.last.as_ref());
    (last.map(convert::log_id_from_pb), slots.len() as u64 == SLOTS)
}

/// Name of the file in the data directory, next to the log.
pub(super) const PROMISE_FILE: &str = "PROMISE";
/// The file has two slots. They are written in turn and lie so far apart that no write touches both, so one of them is always intact.
const SLOTS: u64 = 2;
const SLOT_BYTES: usize = 4096;
/// A slot contains the length of the frame, in this many bytes, and then the frame.
const LENGTH_BYTES: usize = 2;

/// What a node has acknowledged to be on its disk.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(super) struct DurabilityPromise {
    pub(super) vote: Option<Vote>,
    pub(super) last: Option<LogId>,
}

impl DurabilityPromise {
    /// True if a log that ends with `last` and has this vote holds everything that was promised. An entry of a later term may replace several
    /// older ones. This release then shortens the promise first, but release 0.1.0 does not know this file.
    pub(super) fn is_kept_by(&self, vote: Option<Vote>, last: Option<LogId>) -> bool {
        self.vote <= vote && self.last <= last
    }
}

/// The open file. A write reaches the disk with the next sync, or some time later.
pub(super) struct PromiseFile {
    file: File,
    #[cfg(not(feature = "simulation"))]
    path: std::path::PathBuf,
    number: u64,
    promised: DurabilityPromise,
    synced: bool,
}

impl PromiseFile {
    /// Creates a file with these promises. It is on disk when this returns.
    pub(super) fn create(path: &Path, promised: DurabilityPromise) -> io::Result<PromiseFile> {
        let place = encode(0, promised);
        write_durably(path, &[place.as_slice(), &place].concat())?;
        PromiseFile::open(path)
    }

    /// Returns `NotFound` if there is no file, and `InvalidData` if neither slot can be read.
    pub(super) fn open(path: &Path) -> io::Result<PromiseFile> {
        let file = OpenOptions::new().read(true).write(true).open(path)?;
        let newest = (0..SLOTS)
            .filter_map(|place| read(&file, place))
            .max_by_key(|promise| promise.number)
            .ok_or_else(|| {
                let what = "the file PROMISE is corrupt: neither of its two copies can be read";
                io::Error::new(io::ErrorKind::InvalidData, what)
            })?;
        Ok(PromiseFile {
            file,
            #[cfg(not(feature = "simulation"))]
            path: path.to_owned(),
            number: newest.number,
            promised: DurabilityPromise {
                vote: newest.vote.as_ref().map(convert::vote_from_pb),
                last: newest.last.as_ref().map(convert::log_id_from_pb),
            },
            synced: true,
        })
    }

    pub(super) fn promised(&self) -> DurabilityPromise {
        self.promised
    }

    /// For syncs on another thread. The kernel reports a failed write once for each open file, so a clone could hide it from this one.
    #[cfg(not(feature = "simulation"))]
    pub(super) fn open_again(&self) -> io::Result<File> {
        OpenOptions::new().write(true).open(&self.path)
    }

    /// The write survives a crash of the process immediately, and a crash of the machine after the next sync.
    pub(super) fn write(&mut self, promised: DurabilityPromise) -> io::Result<()> {
        if promised == self.promised {
            return Ok(());
        }
        self.number += 1;
        let at = self.number % SLOTS * SLOT_BYTES as u64;
        self.file.write_all_at(&encode(self.number, promised), at)?;
        self.promised = promised;
        self.synced = false;
        Ok(())
    }

    pub(super) fn sync(&mut self) -> io::Result<()> {
        if !self.synced {
            self.file.sync_data()?;
            self.synced = true;
        }
        Ok(())
    }
}

fn encode(number: u64, promised: DurabilityPromise) -> Vec<u8> {
    let frame = encode_frame(&pb::Promise {
        number,
        vote: promised.vote.as_ref().map(convert::vote_to_pb),
        last: promised.last.as_ref().map(convert::log_id_to_pb),
    });
    // A few integers, far below either limit.
    let length = u16::try_from(frame.len()).unwrap_or(u16::MAX);
    let mut place = length.to_le_bytes().to_vec();
    place.extend_from_slice(&frame);
    place.resize(SLOT_BYTES, 0);
    place
}

fn read(file: &File, place: u64) -> Option<pb::Promise> {
    let mut bytes = vec![0; SLOT_BYTES];
    file.read_exact_at(&mut bytes, place * SLOT_BYTES as u64).ok()?;
    let length = usize::from(u16::from_le_bytes([bytes[0], bytes[1]]));
    let frame = bytes.get(LENGTH_BYTES..LENGTH_BYTES + length)?;
    decode_frame(Bytes::copy_from_slice(frame)).ok()
}

#[cfg(test)]
mod tests {
    use openraft::vote::RaftLeaderId;

    use super::*;

    fn promised(term: u64, index: u64) -> DurabilityPromise {
        type LeaderId = openraft::type_config::alias::LeaderIdOf<crate::raft_types::TypeConfig>;
        DurabilityPromise {
            vote: Some(Vote::new(term, 1)),
            last: Some(LogId::new(LeaderId::new(term, 1), index)),
        }
    }

    #[test]
    fn the_newest_promise_is_read_back() {
        let directory = tempfile::tempdir().expect("a directory");
        let path = directory.path().join("PROMISE");
        let mut file = PromiseFile::create(&path, DurabilityPromise::default()).expect("creates");
        for index in 1..6 {
            file.write(promised(1, index)).expect("writes");
            let again = PromiseFile::open(&path).expect("opens");
            assert_eq!(again.promised(), promised(1, index));
        }
    }

    #[test]
    fn corruption_of_one_slot_loses_at_most_one_promise() {
        let directory = tempfile::tempdir().expect("a directory");
        let path = directory.path().join("PROMISE");
        let mut file = PromiseFile::create(&path, DurabilityPromise::default()).expect("creates");
        file.write(promised(1, 1)).expect("writes");
        file.write(promised(1, 2)).expect("writes");
        let whole = std::fs::read(&path).expect("reads");
        let mut bytes = whole.clone();
        bytes[5] ^= 1;
        std::fs::write(&path, &bytes).expect("writes");
        let read = PromiseFile::open(&path).expect("opens").promised();
        assert_eq!(read, promised(1, 1));
        bytes[SLOT_BYTES + 5] ^= 1;
        std::fs::write(&path, &bytes).expect("writes");
        let result = PromiseFile::open(&path).map(|file| file.promised());
        assert_eq!(result.map_err(|error| error.kind()), Err(io::ErrorKind::InvalidData));
        std::fs::write(&path, &whole[..SLOT_BYTES]).expect("writes");
        let read = PromiseFile::open(&path).expect("opens").promised();
        assert_eq!(read, promised(1, 2), "the first place is whole");
        std::fs::write(&path, b"").expect("writes");
        assert!(PromiseFile::open(&path).is_err());
    }

    #[test]
    fn a_missing_entry_or_an_older_vote_breaks_a_promise() {
        let (vote, last) = (promised(2, 9).vote, promised(2, 9).last);
        assert!(DurabilityPromise::default().is_kept_by(None, None));
        assert!(promised(2, 9).is_kept_by(vote, last));
        assert!(promised(1, 9).is_kept_by(vote, last));
        assert!(!promised(2, 10).is_kept_by(vote, last));
        assert!(!promised(2, 9).is_kept_by(promised(1, 0).vote, last));
        assert!(!promised(2, 9).is_kept_by(None, last));
        // Release 0.1.0 has replaced the entries 9 and 10.
        assert!(promised(1, 10).is_kept_by(vote, last));
    }

    #[test]
    fn the_encoding_of_promises_never_changes() {
        let place = encode(7, promised(3, 71));
        let end = place.iter().rposition(|byte| *byte != 0).expect("not empty");
        let frozen = "15000146908bf808071204080310011a06080310011847";
        assert_eq!(hex::encode(&place[..=end]), frozen);
    }
}
