//! Index files of mirrored crates, ready to send. They are made from the events of a crate and the policy when a client first needs them.
//! Only the compressed file stays in memory, because it is 15 times smaller.

use std::collections::BTreeSet;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::io::{self, Write};
use std::sync::Arc;

use bytes::Bytes;
use cratekeeper_base::{SizedCache, memory};
use cratekeeper_domain::{
    Checksum, CrateVerdicts, PolicyVerdict, StreamId, StreamState, UpstreamCrate, UpstreamCrateId,
    Version,
};
use flate2::Compression;
use flate2::write::GzEncoder;
use parking_lot::{Mutex, MutexGuard};
use tokio::sync::OnceCell;

use super::current_policy::{CompletePolicy, CurrentPolicy};
use super::error::StorageError;
use super::folded::{FoldedStream, head};
use super::generation::Generations;
use crate::clock::QuorumClock;
use crate::results::{DownloadRules, UpstreamFile, UpstreamTarball};

/// Estimated memory of a version next to the file.
const VERSION_BYTES: usize = 100;
/// Larger files are compressed faster, but less, because they change most often. It is the same for the index of this registry.
const LARGE_BYTES_MIN: usize = 64 << 10;
const GZIP_LEVEL_LARGE: u32 = 3;
/// Crates that share a lock sometimes wait for each other.
const RENDERING_LOCKS: usize = 16;

pub struct UpstreamFiles {
    files: SizedCache<UpstreamCrateId, Arc<UpstreamFile>>,
    rendering: [Mutex<()>; RENDERING_LOCKS],
}

impl Default for UpstreamFiles {
    fn default() -> UpstreamFiles {
        UpstreamFiles {
            files: SizedCache::new(memory::UPSTREAM_INDEX_FILES),
            rendering: Default::default(),
        }
    }
}

impl UpstreamFiles {
    /// Returns a file that is in memory, unless a version has become old enough for a rule since then, or can be a part of a new security fix.
    /// `parts_search` is the number of the current search for these parts.
    pub(crate) fn cached(
        &self,
        krate: &UpstreamCrateId,
        parts_search: u64,
        clock: &QuorumClock,
    ) -> Option<Arc<UpstreamFile>> {
        let file = self.files.get(krate)?;
        let is_current = file.next_change_ms.is_none_or(|change| clock.now_ms() < change);
        let has_parts = file.parts_search.is_none_or(|made| made == parts_search);
        (is_current && has_parts).then_some(file)
    }

    /// Hold this lock while you look for a file and render it. Otherwise, each of the clients that wait for a new file would render it.
    pub(crate) fn lock(&self, krate: &UpstreamCrateId) -> MutexGuard<'_, ()> {
        let mut hasher = DefaultHasher::new();
        krate.hash(&mut hasher);
        let place = hasher.finish() % RENDERING_LOCKS as u64;
        self.rendering[usize::try_from(place).unwrap_or(0)].lock()
    }

    /// Returns `None` for a crate that was never recorded. This can take a second for a very large file.
    pub(crate) fn render(
        &self,
        generations: &Generations,
        krate: &UpstreamCrateId,
        policy: &CompletePolicy,
        current: &CurrentPolicy,
        now_ms: u64,
    ) -> Result<Option<Arc<UpstreamFile>>, StorageError> {
        let stream = StreamId::Upstream(krate.clone());
        let folded = FoldedStream::load(&generations.live(), &stream)?;
        let StreamState::Upstream(Some(recorded)) = &*folded.state else {
            return Ok(None);
        };
        let verdicts = CrateVerdicts::new(krate, recorded, &policy.policy, now_ms);
        let mut position = folded.sequence.max(policy.sequence);
        if verdicts.depends_on_fixes {
            position = position.max(policy.parts_sequence);
        }
        let mut file = pack(recorded, &verdicts, position)?;
        file.parts_search = verdicts.depends_on_fixes.then_some(policy.parts_search);
        let file = Arc::new(file);
        let mut cached = self.files.lock();
        // Since the events were read, a write or another generation may have removed this crate from the cache. Inserting the old file now
        // would keep it forever, so the positions and the revision are compared with the current ones.
        let live = generations.live();
        if head(&live, &stream.to_string())? == folded.position
            && head(&live, &StreamId::Policy.to_string())? == policy.position
            && current.osv_revision() == policy.policy.advisories.osv_revision()
        {
            cached.insert(krate.clone(), file.clone(), weight(&file));
        }
        Ok(Some(file))
    }

    /// Call this after the write that changed these crates, and before the change is reported to anyone.
    pub(crate) fn forget<'a>(&self, crates: impl IntoIterator<Item = &'a UpstreamCrateId>) {
        let mut cached = self.files.lock();
        for krate in crates {
            cached.remove(krate);
        }
    }

    /// Like `forget`, for crates about which only licenses were recorded. Few files depend on them, but each first download reads one.
    pub fn forget_licensed<'a>(&self, crates: impl IntoIterator<Item = &'a UpstreamCrateId>) {
        let mut cached = self.files.lock();
        for krate in crates {
            let file = cached.get(krate);
            // A license also means that another tarball is stored, which matters to an offline mirror.
            if file.is_some_and(|file| file.depends_on_licenses || file.offline.initialized()) {
                cached.remove(krate);
            }
        }
    }

    pub(crate) fn forget_all(&self) {
        self.files.clear();
    }
}

fn weight(file: &UpstreamFile) -> usize {
    // In an offline mirror, the same crate soon has a second file of this size: `UpstreamFile::offline`.
    2 * file.bytes.len() + file.tarballs.len() * VERSION_BYTES + 256
}

impl UpstreamFile {
    /// Returns a file with other lines, and without the tarballs of these versions.
    pub fn with_lines(
        &self,
        lines: &[u8],
        missing: &BTreeSet<Version>,
    ) -> io::Result<UpstreamFile> {
        let tarballs = self.tarballs.iter();
        let stored = tarballs.filter(|(version, _)| !missing.contains(version));
        Ok(UpstreamFile {
            name: self.name.clone(),
            bytes: compress(lines)?,
            etag: etag(lines, self.position),
            position: self.position,
            next_change_ms: self.next_change_ms,
            parts_search: self.parts_search,
            depends_on_licenses: self.depends_on_licenses,
            is_private: self.is_private,
            upstream_etag: None,
            tarballs: stored.map(|(version, tarball)| (version.clone(), tarball.clone())).collect(),
            offline: OnceCell::new(),
        })
    }
}

/// The rules for a version that anyone can use.
static NO_RULES: DownloadRules =
    DownloadRules { verdict: PolicyVerdict::Free, watched_by: None, needs_license: false };

impl UpstreamTarball {
    fn new(checksum: Checksum, rules: DownloadRules) -> UpstreamTarball {
        UpstreamTarball { checksum, rules: (rules != NO_RULES).then(|| Box::new(rules)) }
    }

    pub fn rules(&self) -> &DownloadRules {
        self.rules.as_deref().unwrap_or(&NO_RULES)
    }
}

fn compress(lines: &[u8]) -> io::Result<Bytes> {
    let level = if lines.len() < LARGE_BYTES_MIN {
        Compression::default()
    } else {
        Compression::new(GZIP_LEVEL_LARGE)
    };
    let mut gzip = GzEncoder::new(Vec::new(), level);
    gzip.write_all(lines)?;
    // The buffer can be twice as large as its content, and the file stays in memory.
    Ok(Bytes::copy_from_slice(&gzip.finish()?))
}

fn etag(lines: &[u8], position: u64) -> String {
    let hash = hex::encode(&Checksum::of(lines).0[..8]);
    format!("\"{position}-{hash}\"")
}

fn pack(
    recorded: &UpstreamCrate,
    verdicts: &CrateVerdicts<'_>,
    position: u64,
) -> Result<UpstreamFile, StorageError> {
    let lines = verdicts.file();
    let tarballs = verdicts.versions.iter().map(|version| {
        let line = &version.recorded.line;
        let rules = DownloadRules {
            verdict: version.verdict.clone(),
            watched_by: version.watched_by.map(str::to_owned),
            needs_license: version.needs_license,
        };
        let tarball = UpstreamTarball::new(line.checksum, rules);
        (line.version.clone(), tarball)
    });
    Ok(UpstreamFile {
        name: recorded.name().unwrap_or_default().to_owned(),
        bytes: compress(&lines)?,
        etag: etag(&lines, position),
        position,
        next_change_ms: verdicts.next_change_ms,
        parts_search: None,
        depends_on_licenses: verdicts.depends_on_licenses,
        is_private: verdicts.is_private,
        upstream_etag: recorded.etag.clone(),
        tarballs: tarballs.collect(),
        offline: OnceCell::new(),
    })
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::*;

    fn file(depends_on_licenses: bool) -> UpstreamFile {
        UpstreamFile {
            name: "foo".to_owned(),
            bytes: Bytes::new(),
            etag: String::new(),
            position: 1,
            next_change_ms: None,
            parts_search: None,
            depends_on_licenses,
            is_private: false,
            upstream_etag: None,
            tarballs: BTreeMap::new(),
            offline: OnceCell::new(),
        }
    }

    #[test]
    fn a_license_drops_only_files_that_can_change() {
        let krate = UpstreamCrateId::parse("crates-io/foo").expect("a crate");
        let files = UpstreamFiles::default();
        let offline =
            UpstreamFile { offline: OnceCell::from(Arc::new(file(false))), ..file(false) };
        for (made, stays) in [(file(false), true), (file(true), false), (offline, false)] {
            files.files.insert(krate.clone(), Arc::new(made), 0);
            files.forget_licensed([&krate]);
            assert_eq!(files.cached(&krate, 0, &QuorumClock::default()).is_some(), stays);
        }
    }
}
