//! The stored format of a bundle: one tar file with what a registry has recorded about mirrored crates and public packages, and with their
//! files, for an air-gapped network. The format may only be extended: every release must read what earlier ones wrote.
//!
//! ```text
//! manifest.json            what the bundle contains, with the checksum of every other file
//! events                   records of the history, each after its length
//! tarballs/SHA-256.crate
//! public/SHA-256           only if announced: files, documents and records of public packages
//! public.json              only if announced: what these are
//! advisories.json          only if announced: which of these are advisories for audits
//! ```

mod public;

use std::io::{self, Read, Write};

use bytes::Bytes;
use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};

use crate::backup::{RecordFrames, frame_record, printable, seal};
pub use public::{
    AcceptedFile, BundledPackage, BundledPublicFile, BundledRecord, BundledUpstream, NewContent,
    PublicPart,
};

/// Increase this if readers of this release could misread the new format.
const FORMAT: u32 = 1;
/// Ends the release in a manifest if public packages follow the tarballs. Older releases refuse a new field, but ignore this and those files.
const WITH_PUBLIC: &str = "+public";
/// Comes before that if another index follows theirs. Older releases stop reading before it.
const WITH_ADVISORIES: &str = "+advisories";
const MANIFEST: &str = "manifest.json";
const EVENTS: &str = "events";
/// Maximum size of a file that is read into memory. The contents of public packages are not.
const FILE_BYTES_MAX: u64 = 1 << 30;

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct BundleManifest {
    pub format: u32,
    /// Release that wrote the bundle.
    pub release: String,
    /// ID of the history that was exported.
    pub history: String,
    /// The bundle contains what happened after this sequence up to `until`.
    pub after: u64,
    pub until: u64,
    pub events: BundledFile,
    /// In the order of the files.
    pub tarballs: Vec<BundledTarball>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct BundledFile {
    pub bytes: u64,
    /// In hex.
    pub sha256: String,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct BundledTarball {
    /// Name of the mirror, such as `crates-io`.
    pub upstream: String,
    /// Name of the crate.
    pub name: String,
    pub version: String,
    #[serde(flatten)]
    pub file: BundledFile,
}

/// The bundle is incomplete, or someone has changed it.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("the bundle is incomplete or was changed: {0}")]
pub struct BrokenBundle(String);

/// `what` may quote the bundle, which anyone may have written.
fn broken(what: impl AsRef<str>) -> BrokenBundle {
    BrokenBundle(printable(what.as_ref()))
}

impl BundleManifest {
    pub fn new(release: &str, history: String, after: u64, until: u64) -> BundleManifest {
        BundleManifest {
            format: FORMAT,
            release: release.to_owned(),
            history,
            after,
            until,
            events: BundledFile::of(&[]),
            tarballs: Vec::new(),
        }
    }

    /// Announces public packages. Otherwise, a bundle that is cut off before them would look complete.
    pub fn announce_public(&mut self) {
        self.release.push_str(WITH_PUBLIC);
    }

    /// Announces public packages, and advisories for audits.
    pub fn announce_advisories(&mut self) {
        self.release.push_str(WITH_ADVISORIES);
        self.announce_public();
    }

    fn has_public(&self) -> bool {
        self.release.ends_with(WITH_PUBLIC)
    }

    fn decode(text: &[u8]) -> Result<BundleManifest, BrokenBundle> {
        let manifest: BundleManifest = serde_json::from_slice(text)
            .map_err(|error| broken(format!("cannot read {MANIFEST}: {error}")))?;
        if manifest.format != FORMAT {
            return Err(broken(format!(
                "{MANIFEST} has format {}, this release reads format {FORMAT}; use a newer release",
                manifest.format
            )));
        }
        if seal(&manifest) != text {
            return Err(broken(format!("{MANIFEST} does not match its checksum")));
        }
        Ok(manifest)
    }
}

impl BundledFile {
    pub fn of(content: &[u8]) -> BundledFile {
        BundledFile { bytes: content.len() as u64, sha256: hex::encode(Sha256::digest(content)) }
    }
}

impl BundledTarball {
    fn path(&self) -> String {
        format!("tarballs/{}.crate", self.file.sha256)
    }
}

/// Joins records to the file `events` of a bundle.
pub fn bundle_events<'a>(records: impl IntoIterator<Item = &'a Bytes>) -> Vec<u8> {
    let mut events = Vec::new();
    for record in records {
        frame_record(&mut events, record);
    }
    events
}

/// A bundle that is being written.
pub struct BundleWriter<W: Write>(tar::Builder<W>);

impl<W: Write> BundleWriter<W> {
    /// The manifest must already describe all files.
    pub fn new(to: W, manifest: &BundleManifest, events: &[u8]) -> io::Result<BundleWriter<W>> {
        let mut writer = BundleWriter(tar::Builder::new(to));
        writer.add(MANIFEST, &seal(manifest))?;
        writer.add(EVENTS, events)?;
        Ok(writer)
    }

    /// Adds the next tarball of the manifest.
    pub fn add_tarball(&mut self, tarball: &BundledTarball, content: &[u8]) -> io::Result<()> {
        self.add(&tarball.path(), content)
    }

    pub fn finish(self) -> io::Result<W> {
        self.0.into_inner()
    }

    fn add(&mut self, path: &str, content: &[u8]) -> io::Result<()> {
        must_fit(path, content.len() as u64)?;
        self.0.append(&header(path, content.len() as u64)?, content)
    }
}

fn header(path: &str, bytes: u64) -> io::Result<tar::Header> {
    let mut header = tar::Header::new_gnu();
    header.set_path(path)?;
    header.set_size(bytes);
    header.set_mode(0o644);
    header.set_cksum();
    Ok(header)
}

/// Fails if a reader would refuse the file. It may be in an air-gapped network, where no one can export the bundle again.
fn must_fit(path: &str, bytes: u64) -> io::Result<()> {
    if bytes <= FILE_BYTES_MAX {
        return Ok(());
    }
    let message = format!(
        "{path} would have {bytes} bytes, but a file in a bundle can have at most {FILE_BYTES_MAX}; export fewer events at a time with `--until`"
    );
    Err(io::Error::new(io::ErrorKind::FileTooLarge, message))
}

/// A bundle that is being read. Verifies each file before it returns it.
pub struct BundleReader<'a, R: Read> {
    pub manifest: BundleManifest,
    files: tar::Entries<'a, R>,
    /// Number of tarballs that were returned.
    tarballs: usize,
}

impl<'a, R: Read> BundleReader<'a, R> {
    pub fn new(archive: &'a mut tar::Archive<R>) -> Result<BundleReader<'a, R>, BrokenBundle> {
        let files = archive.entries().map_err(unreadable)?;
        // Extensions of the tar format can give a file another name or size. Bundles have none.
        let mut files = files.raw(true);
        let manifest = BundleManifest::decode(&next_file(&mut files, MANIFEST)?)?;
        Ok(BundleReader { manifest, files, tarballs: 0 })
    }

    /// Returns the records of the history. Call this first.
    pub fn records(&mut self) -> Result<Vec<Bytes>, BrokenBundle> {
        let events = verified_file(&mut self.files, EVENTS, &self.manifest.events)?;
        let mut frames = RecordFrames::default();
        frames.push(&events);
        let mut records = Vec::new();
        while let Some(record) = frames
            .next_record()
            .map_err(|bytes| broken(format!("{EVENTS} contains a record of {bytes} bytes")))?
        {
            records.push(record);
        }
        if frames.is_empty() {
            Ok(records)
        } else {
            Err(broken(format!("{EVENTS} ends in the middle of a record")))
        }
    }

    /// Returns the next tarball with its bytes, or `None` after the last one.
    pub fn next_tarball(&mut self) -> Result<Option<(BundledTarball, Vec<u8>)>, BrokenBundle> {
        let Some(tarball) = self.manifest.tarballs.get(self.tarballs).cloned() else {
            return Ok(None);
        };
        self.tarballs += 1;
        let content = verified_file(&mut self.files, &tarball.path(), &tarball.file)?;
        Ok(Some((tarball, content)))
    }
}

fn verified_file<R: Read>(
    files: &mut tar::Entries<'_, R>,
    path: &str,
    expected: &BundledFile,
) -> Result<Vec<u8>, BrokenBundle> {
    let content = next_file(files, path)?;
    if BundledFile::of(&content) == *expected {
        return Ok(content);
    }
    Err(broken(format!("{path} does not match its checksum")))
}

fn next_file<R: Read>(
    files: &mut tar::Entries<'_, R>,
    path: &str,
) -> Result<Vec<u8>, BrokenBundle> {
    let file =
        files.next().ok_or_else(|| broken(format!("{path} is missing")))?.map_err(unreadable)?;
    if *file.path_bytes() != *path.as_bytes() {
        return Err(broken(format!("{path} is missing")));
    }
    content_of(file, path)
}

fn content_of<R: Read>(file: tar::Entry<'_, R>, path: &str) -> Result<Vec<u8>, BrokenBundle> {
    let bytes = file.size();
    if bytes > FILE_BYTES_MAX {
        return Err(broken(format!("{path} has {bytes} bytes, maximum {FILE_BYTES_MAX}")));
    }
    // The content may be shorter than its header claims, so this reserves no memory for it.
    let mut content = Vec::new();
    let mut file = file.take(bytes);
    file.read_to_end(&mut content).map_err(unreadable)?;
    if content.len() as u64 == bytes {
        Ok(content)
    } else {
        Err(broken(format!("{path} is cut off")))
    }
}

fn unreadable(error: io::Error) -> BrokenBundle {
    broken(format!("cannot read the tar file: {error}"))
}

#[cfg(test)]
mod tests {
    use insta::assert_snapshot;

    use super::*;

    fn tarball(name: &str, content: &[u8]) -> BundledTarball {
        BundledTarball {
            upstream: "crates-io".to_owned(),
            name: name.to_owned(),
            version: "1.0.0".to_owned(),
            file: BundledFile::of(content),
        }
    }

    /// A bundle with one record and two tarballs.
    fn bundle() -> Vec<u8> {
        let events = bundle_events([&Bytes::from_static(b"record")]);
        let tarballs = [("foo", b"first"), ("bar", b"other")];
        let mut manifest = BundleManifest::new("0.3.0", "h1".to_owned(), 10, 20);
        manifest.events = BundledFile::of(&events);
        manifest.tarballs = tarballs.map(|(name, content)| tarball(name, content)).into();
        let mut writer = BundleWriter::new(Vec::new(), &manifest, &events).unwrap();
        for (tarball, (_, content)) in manifest.tarballs.iter().zip(tarballs) {
            writer.add_tarball(tarball, content).unwrap();
        }
        writer.finish().unwrap()
    }

    /// Reads everything. Returns the number of tarballs.
    fn read(bytes: &[u8]) -> Result<usize, BrokenBundle> {
        let mut archive = tar::Archive::new(bytes);
        let mut bundle = BundleReader::new(&mut archive)?;
        assert_eq!(bundle.records()?, [Bytes::from_static(b"record")]);
        let mut tarballs = 0;
        while let Some((tarball, content)) = bundle.next_tarball()? {
            assert_eq!(tarball.file, BundledFile::of(&content));
            tarballs += 1;
        }
        Ok(tarballs)
    }

    #[test]
    fn the_format_of_bundles_never_changes() {
        let bundle = bundle();
        assert_eq!(read(&bundle), Ok(2));
        let mut archive = tar::Archive::new(bundle.as_slice());
        let mut files = archive.entries().unwrap();
        let manifest = next_file(&mut files, MANIFEST).unwrap();
        assert_snapshot!(String::from_utf8(manifest).unwrap(), @r#"
        {
          "format": 1,
          "release": "0.3.0",
          "history": "h1",
          "after": 10,
          "until": 20,
          "events": {
            "bytes": 10,
            "sha256": "27b22427e6587b2061fd5cf47a6778c1cf7e71ae0ca15ae82fef0d8aca675466"
          },
          "tarballs": [
            {
              "upstream": "crates-io",
              "name": "foo",
              "version": "1.0.0",
              "bytes": 5,
              "sha256": "a7937b64b8caa58f03721bb6bacf5c78cb235febe0e70b1b84cd99541461a08e"
            },
            {
              "upstream": "crates-io",
              "name": "bar",
              "version": "1.0.0",
              "bytes": 5,
              "sha256": "d9298a10d1b0735837dc4bd85dac641b0f3cef27a47e5d53a54f2f3f5b2fcffa"
            }
          ],
          "sha256": "1dd4ee60c184d1f42e365631a8e437d612f6be0b447f069da2b920ab593574c9"
        }
        "#);
    }

    #[test]
    fn a_file_that_readers_refuse_is_not_written() {
        must_fit(EVENTS, FILE_BYTES_MAX).unwrap();
        let error = must_fit(EVENTS, FILE_BYTES_MAX + 1).unwrap_err();
        assert_snapshot!(error, @"events would have 1073741825 bytes, but a file in a bundle can have at most 1073741824; export fewer events at a time with `--until`");
    }

    #[test]
    fn an_incomplete_or_changed_bundle_is_refused() {
        let bundle = bundle();
        // After the last byte of a tarball, only zeros follow: the rest of its block, and two blocks that mark the end.
        let content = bundle.len() - 1024 - 507;
        for place in (0..content).step_by(64) {
            assert!(read(&bundle[..place]).is_err(), "cut off at {place}");
        }
        let refused = |path: &str| {
            let header = bundle.windows(path.len()).position(|bytes| bytes == path.as_bytes());
            let mut changed = bundle.clone();
            changed[header.unwrap() + 512] ^= 1;
            read(&changed).unwrap_err()
        };
        assert_snapshot!(refused("events\0"), @"the bundle is incomplete or was changed: events does not match its checksum");
        let first = tarball("foo", b"first").path();
        assert_eq!(refused(&first), broken(format!("{first} does not match its checksum")));
        assert_snapshot!(read(b"no tar file").unwrap_err(), @"the bundle is incomplete or was changed: cannot read the tar file: failed to read entire block");
    }
}
