//! The contents of a snapshot: a flat directory of files, and a manifest that lists each of them with its size and hash.

use std::fs::File;
use std::io::{self, Read, Write};
use std::path::{Path, PathBuf};
use std::sync::{Arc, OnceLock, Weak};

pub(crate) use cratekeeper_wire::pb::peer::{SnapshotFile, SnapshotManifest};
use prost::Message;
use sha2::{Digest, Sha256};

use crate::raft_types::SnapshotMeta;
use crate::raft_types::convert::{MalformedMessage, log_id_from_pb, stored_membership_from_pb};

/// File name of the manifest. It is written last, so a directory without it is not a snapshot.
pub(crate) const MANIFEST_FILE: &str = "MANIFEST.pb";
/// The file with the manifest's SHA-256 in hex. A manifest of an older release has none.
pub(crate) const MANIFEST_HASH_FILE: &str = "MANIFEST.sha256";

/// Keeps a snapshot's directory from being deleted while it is read.
#[derive(Debug)]
pub(crate) struct InUse;

/// A complete snapshot on disk. Clones share it. Check `in_use` before you delete an old one.
#[derive(Debug, Clone)]
pub(crate) struct SnapshotDirectory {
    pub(crate) path: PathBuf,
    pub(crate) manifest: Arc<SnapshotManifest>,
    in_use: Arc<InUse>,
    /// The first file that was found not to match the manifest.
    damaged: Arc<OnceLock<String>>,
}

impl SnapshotDirectory {
    pub(crate) fn new(path: PathBuf, manifest: SnapshotManifest) -> SnapshotDirectory {
        SnapshotDirectory {
            path,
            manifest: Arc::new(manifest),
            in_use: Arc::new(InUse),
            damaged: Arc::default(),
        }
    }

    /// Reads the manifest in `path`, but not the files themselves. `NotFound` means that there is no complete snapshot.
    pub(crate) fn open(path: PathBuf) -> io::Result<SnapshotDirectory> {
        let bytes = std::fs::read(path.join(MANIFEST_FILE))?;
        match std::fs::read(path.join(MANIFEST_HASH_FILE)) {
            Ok(hash) if hash == hash_line(&bytes).as_bytes() => {}
            Ok(_) => {
                let what = "a snapshot manifest does not match its hash";
                return Err(io::Error::new(io::ErrorKind::InvalidData, what));
            }
            Err(error) if error.kind() == io::ErrorKind::NotFound => {}
            Err(error) => return Err(error),
        }
        let manifest = SnapshotManifest::decode(bytes.as_slice())
            .map_err(|error| io::Error::new(io::ErrorKind::InvalidData, error))?;
        check_names(&manifest)
            .map_err(|error| io::Error::new(io::ErrorKind::InvalidData, error))?;
        Ok(SnapshotDirectory::new(path, manifest))
    }

    /// The same snapshot after its directory was renamed.
    pub(crate) fn moved(&self, path: PathBuf) -> SnapshotDirectory {
        SnapshotDirectory { path, ..self.clone() }
    }

    /// Hashes every file, so it blocks. Returns `InvalidData` if a file does not match the manifest.
    pub(crate) fn verify(&self) -> io::Result<()> {
        for file in &self.manifest.files {
            let mut hash = FileHash::like(file);
            let read = read_into(&self.path.join(&file.name), u64::MAX, |read| hash.update(read));
            let size = read.inspect_err(|error| self.note_missing(&file.name, error))?;
            if size != file.size || !hash.matches(file) {
                self.note_damage(&file.name);
                return Err(io::Error::new(
                    io::ErrorKind::InvalidData,
                    format!(
                        "`{}` in the snapshot {} does not match its manifest",
                        file.name,
                        self.path.display()
                    ),
                ));
            }
        }
        Ok(())
    }

    /// Records that a file is missing, if that is what `error` means. Another snapshot must then replace this one.
    pub(crate) fn note_missing(&self, file: &str, error: &io::Error) {
        if error.kind() == io::ErrorKind::NotFound {
            self.note_damage(file);
        }
    }

    fn note_damage(&self, file: &str) {
        let _ = self.damaged.set(file.to_owned());
    }

    pub(crate) fn corrupt_file(&self) -> Option<PathBuf> {
        Some(self.path.join(self.damaged.get()?))
    }

    /// Can be upgraded as long as any clone exists.
    pub(crate) fn in_use(&self) -> Weak<InUse> {
        Arc::downgrade(&self.in_use)
    }

    pub(crate) fn meta(&self) -> Result<SnapshotMeta, MalformedMessage> {
        meta(&self.manifest)
    }
}

/// Writes and syncs the manifest, after the hash that reveals its corruption. The caller syncs the directory.
pub(crate) fn write_manifest(directory: &Path, manifest: &SnapshotManifest) -> io::Result<()> {
    let bytes = manifest.encode_to_vec();
    for (name, content) in
        [(MANIFEST_HASH_FILE, hash_line(&bytes).as_bytes()), (MANIFEST_FILE, bytes.as_slice())]
    {
        let mut file = File::create(directory.join(name))?;
        file.write_all(content)?;
        file.sync_all()?;
    }
    Ok(())
}

fn hash_line(manifest: &[u8]) -> String {
    format!("{}\n", hex::encode(Sha256::digest(manifest)))
}

/// Returns Raft's metadata of the snapshot.
pub(crate) fn meta(manifest: &SnapshotManifest) -> Result<SnapshotMeta, MalformedMessage> {
    let membership = manifest
        .membership
        .as_ref()
        .ok_or(MalformedMessage("snapshot manifest without a membership"))?;
    Ok(SnapshotMeta {
        last_log_id: manifest.last_log_id.as_ref().map(log_id_from_pb),
        last_membership: stored_membership_from_pb(membership)?,
    })
}

/// Returns the SHA-256 of the manifest in hex. It is the same for every attempt to send the same snapshot.
pub(crate) fn manifest_hash(manifest: &SnapshotManifest) -> String {
    hex::encode(Sha256::digest(manifest.encode_to_vec()))
}

/// Returns the total size of all files, in bytes.
pub(crate) fn total_bytes(manifest: &SnapshotManifest) -> u64 {
    manifest.files.iter().map(|file| file.size).sum()
}

/// Checks whether a file matches its hash in the manifest.
pub(crate) enum FileHash {
    Blake3(Box<blake3::Hasher>),
    /// For manifests from release 0.1.0.
    Sha256(Sha256),
}

impl FileHash {
    /// Starts an empty hash of the kind that the manifest has for `file`.
    pub(crate) fn like(file: &SnapshotFile) -> FileHash {
        if file.blake3.is_empty() {
            FileHash::Sha256(Sha256::new())
        } else {
            FileHash::Blake3(Box::default())
        }
    }

    pub(crate) fn update(&mut self, bytes: &[u8]) {
        match self {
            FileHash::Blake3(hash) => drop(hash.update(bytes)),
            FileHash::Sha256(hash) => hash.update(bytes),
        }
    }

    pub(crate) fn matches(self, file: &SnapshotFile) -> bool {
        match self {
            FileHash::Blake3(hash) => hash.finalize().as_bytes()[..] == file.blake3[..],
            FileHash::Sha256(hash) => hash.finalize()[..] == file.sha256[..],
        }
    }
}

/// Returns the size and hash of a file. Reads the whole file, so it blocks.
pub(crate) fn describe_file(directory: &Path, name: &str) -> io::Result<SnapshotFile> {
    let mut hash = blake3::Hasher::new();
    let size = read_into(&directory.join(name), u64::MAX, |read| _ = hash.update(read))?;
    let blake3 = hash.finalize().as_bytes().to_vec().into();
    Ok(SnapshotFile { name: name.to_owned(), size, blake3, ..SnapshotFile::default() })
}

/// Passes at most `limit` bytes from the start of the file to `take`, in pieces. Returns how many there were.
pub(crate) fn read_into(path: &Path, limit: u64, mut take: impl FnMut(&[u8])) -> io::Result<u64> {
    let mut file = File::open(path)?.take(limit);
    let mut buffer = vec![0; 256 * 1024];
    let mut total = 0;
    loop {
        let read = file.read(&mut buffer)?;
        if read == 0 {
            return Ok(total);
        }
        take(&buffer[..read]);
        total += read as u64;
    }
}

/// Names come from another machine and become paths here. So each must be a plain file name, and none may occur twice.
pub(crate) fn check_names(manifest: &SnapshotManifest) -> Result<(), MalformedMessage> {
    let mut seen = std::collections::BTreeSet::new();
    for file in &manifest.files {
        let plain = |c: char| c.is_ascii_alphanumeric() || matches!(c, '-' | '_' | '.');
        let name = file.name.as_str();
        if name.is_empty() || name.starts_with('.') || !name.chars().all(plain) {
            return Err(MalformedMessage("a file name in the snapshot manifest"));
        }
        if [MANIFEST_FILE, MANIFEST_HASH_FILE].contains(&name) || !seen.insert(name) {
            return Err(MalformedMessage("the list of files in the snapshot manifest"));
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn named(names: &[&str]) -> SnapshotManifest {
        let file =
            |name: &&str| SnapshotFile { name: (*name).to_owned(), ..SnapshotFile::default() };
        SnapshotManifest { files: names.iter().map(file).collect(), ..SnapshotManifest::default() }
    }

    #[test]
    fn manifests_allow_only_plain_and_unique_file_names() {
        assert!(check_names(&named(&["000012.sst", "CURRENT", "OPTIONS-000007"])).is_ok());
        for bad in ["", ".", "..", "../NODE", "a/b", "a\\b", ".tmp", "MANIFEST.pb"] {
            assert!(check_names(&named(&[bad])).is_err(), "{bad}");
        }
        assert!(check_names(&named(&["a", "a"])).is_err());
    }

    #[test]
    fn a_manifest_keeps_its_hash_when_written_and_read() {
        let directory = tempfile::tempdir().unwrap();
        std::fs::write(directory.path().join("CURRENT"), b"x\n").unwrap();
        let mut manifest = named(&[]);
        manifest.files.push(describe_file(directory.path(), "CURRENT").unwrap());
        write_manifest(directory.path(), &manifest).unwrap();
        let snapshot = SnapshotDirectory::open(directory.path().to_owned()).unwrap();
        assert_eq!(*snapshot.manifest, manifest);
        assert_eq!(manifest_hash(&snapshot.manifest), manifest_hash(&manifest));
        assert_eq!(total_bytes(&manifest), 2);
        let in_use = snapshot.in_use();
        drop(snapshot);
        assert!(in_use.upgrade().is_none());
    }
}
