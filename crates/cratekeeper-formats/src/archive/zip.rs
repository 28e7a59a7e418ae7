//! Zip archives: wheels and Go modules. Some programs read the directory at the end, others the header before each file. Both must name the same
//! files, and nothing may be between them.

use std::io::{self, Read, Seek, SeekFrom, Write};

use cratekeeper_domain::rejection::invalid;
use cratekeeper_domain::{Rejection, shown};
use flate2::read::DeflateDecoder;
use rawzip::time::{TimeZone, ZipDateTimeKind};
use rawzip::{
    CompressionMethod, RECOMMENDED_BUFFER_SIZE, ReaderAt, ZipArchive, ZipArchiveEntryWayfinder,
    ZipFileHeaderRecord,
};

use super::hashed::HashingReader;
use super::paths::{Paths, twice, validate};
use super::{Arrival, corrupt, unpacks_to_too_much};

/// Begins the record at the end of an archive. A second one in its comment would be another archive for some programs.
const END_SIGNATURE: &[u8] = b"PK\x05\x06";
/// Sizes of what can follow a file whose size was not known before.
const DESCRIPTOR_BYTES: [u64; 5] = [0, 12, 16, 20, 24];

/// An archive whose structure is valid. The content of its files is checked while it is read.
#[derive(Debug)]
pub struct Zip<R> {
    archive: ZipArchive<R>,
    /// Without directories.
    pub files: Paths<ZippedFile>,
    /// `git archive` writes the ID of the commit here.
    pub comment: Vec<u8>,
    /// Time of the first entry in UTC, like `20261222101500`. `None` if the archive only has a local time.
    pub time: Option<String>,
}

#[derive(Debug)]
pub struct ZippedFile {
    pub bytes: u64,
    pub is_link: bool,
    is_deflated: bool,
    place: ZipArchiveEntryWayfinder,
}

/// Opens an archive. Its files may have this size together.
pub fn open(
    file: impl Read + Seek,
    unpacked_bytes_max: u64,
) -> Result<Zip<impl ReaderAt>, Rejection> {
    open_arrived(Arrival::Publish, file, unpacked_bytes_max)
}

/// Like [`open`]. Of a file that an import repeats, it lists the first.
pub fn open_arrived(
    arrival: Arrival,
    mut file: impl Read + Seek,
    unpacked_bytes_max: u64,
) -> Result<Zip<impl ReaderAt>, Rejection> {
    let bytes = file.seek(SeekFrom::End(0)).map_err(|it| corrupt(&it))?;
    let mut buffer = vec![0; RECOMMENDED_BUFFER_SIZE];
    let archive = ZipArchive::from_seekable(file, &mut buffer).map_err(|it| corrupt(&it))?;
    let mut walk = Walk {
        arrival,
        files: Paths::default(),
        repeated: Paths::default(),
        ranges: Vec::new(),
        left: unpacked_bytes_max,
        time: None,
    };
    let mut local = vec![0; RECOMMENDED_BUFFER_SIZE];
    let mut entries = archive.entries(&mut buffer);
    while let Some(entry) = entries.next_entry().map_err(|it| corrupt(&it))? {
        if walk.add(&archive, &entry, &mut local)?.is_none() {
            return unpacks_to_too_much(unpacked_bytes_max);
        }
    }
    if walk.ranges.len() as u64 != archive.entries_hint() {
        return invalid("the archive is corrupt: it contains another number of files than it says");
    }
    let comment = walk.must_be_complete(&archive, bytes)?;
    let zip = Zip { archive, files: walk.files, comment, time: walk.time };
    for (path, file) in walk.repeated.iter() {
        zip.must_be_copy(path, file)?;
    }
    Ok(zip)
}

/// Returns the digits of a time.
fn digits(time: &ZipDateTimeKind) -> String {
    let (year, month, day) = (time.year(), time.month(), time.day());
    let (hour, minute, second) = (time.hour(), time.minute(), time.second());
    format!("{year:04}{month:02}{day:02}{hour:02}{minute:02}{second:02}")
}

struct Walk {
    arrival: Arrival,
    files: Paths<ZippedFile>,
    /// Second files with a path.
    repeated: Paths<ZippedFile>,
    /// Where each header begins and its file ends.
    ranges: Vec<(u64, u64)>,
    left: u64,
    time: Option<String>,
}

impl Walk {
    /// Returns `None` if the files are too large together.
    fn add<R: ReaderAt>(
        &mut self,
        archive: &ZipArchive<R>,
        entry: &ZipFileHeaderRecord<'_>,
        buffer: &mut [u8],
    ) -> Result<Option<()>, Rejection> {
        let raw_path = entry.file_path();
        let path = validate(raw_path.as_bytes())?;
        let found = archive.get_entry(entry.wayfinder());
        let found = found.map_err(|it| corrupt(&it))?;
        let local = found.local_header(buffer).map_err(|it| corrupt(&it))?;
        let method = entry.compression_method();
        let claims = (entry.compressed_size_hint(), entry.uncompressed_size_hint(), entry.crc32());
        let local_claims =
            (local.compressed_size_hint(), local.uncompressed_size_hint(), local.crc32());
        let is_same = local.file_path().as_bytes() == raw_path.as_bytes()
            && local.compression_method() == method
            // Otherwise, the sizes follow the file.
            && (local.flags().has_data_descriptor() || local_claims == claims);
        if !is_same {
            return invalid(format!(
                "the archive describes `{}` in two different ways",
                shown(path)
            ));
        }
        let time = entry.last_modified();
        if self.ranges.is_empty() && time.timezone() == TimeZone::Utc {
            self.time = Some(digits(&time));
        }
        let is_deflated = method == CompressionMethod::DEFLATE;
        if entry.flags().is_encrypted() || !(is_deflated || method == CompressionMethod::STORE) {
            return invalid(format!(
                "the archive contains `{}`, which is encrypted or compressed with another method than deflate",
                shown(path)
            ));
        }
        let (_, end) = found.compressed_data_range();
        self.ranges.push((entry.local_header_offset(), end));
        let bytes = entry.uncompressed_size_hint();
        let Some(left) = self.left.checked_sub(bytes) else {
            return Ok(None);
        };
        self.left = left;
        if !entry.is_dir() {
            let file = ZippedFile {
                bytes,
                is_link: entry.mode().is_symlink(),
                is_deflated,
                place: entry.wayfinder(),
            };
            if self.arrival == Arrival::Import && self.files.get(path).is_some() {
                self.repeated.add(path, file)?;
            } else {
                self.files.add(path, file)?;
            }
        }
        Ok(Some(()))
    }

    /// Checks that nothing is between the files, before or after them. Programs that read an archive from its beginning would find it. Returns the
    /// comment of the archive.
    fn must_be_complete<R: ReaderAt>(
        &mut self,
        archive: &ZipArchive<R>,
        archive_bytes: u64,
    ) -> Result<Vec<u8>, Rejection> {
        self.ranges.sort_unstable();
        let mut last_end = 0;
        let directory = archive.directory_offset();
        for (begin, end) in self.ranges.iter().copied().chain([(directory, directory)]) {
            let gap = begin.checked_sub(last_end);
            let is_first = last_end == 0;
            if !gap.is_some_and(|gap| gap == 0 || !is_first && DESCRIPTOR_BYTES.contains(&gap)) {
                return invalid("the archive contains data that belongs to no file");
            }
            last_end = end;
        }
        if archive.end_offset() != archive_bytes {
            return invalid("the archive contains data after its end");
        }
        let mut comment = Vec::new();
        let mut reader = archive.comment();
        reader.read_to_end(&mut comment).map_err(|it| corrupt(&it))?;
        let mut parts = comment.windows(END_SIGNATURE.len());
        if parts.any(|part| part == END_SIGNATURE) {
            return invalid("the archive contains another one in its comment");
        }
        Ok(comment)
    }
}

impl<R: ReaderAt> Zip<R> {
    /// Passes the content of a file to `read`. Its size and checksum are verified when all of it is read.
    pub fn read<T>(
        &self,
        file: &ZippedFile,
        read: impl FnOnce(&mut dyn Read) -> io::Result<T>,
    ) -> io::Result<T> {
        let entry = self.archive.get_entry(file.place);
        let entry = entry.map_err(|it| io::Error::other(it.to_string()))?;
        let packed = entry.reader();
        if file.is_deflated {
            // One byte more than it should have shows that it is too large.
            let unpacked = DeflateDecoder::new(packed).take(file.bytes.saturating_add(1));
            read(&mut entry.verifying_reader(unpacked))
        } else {
            read(&mut entry.verifying_reader(packed))
        }
    }

    /// Checks that a file has the same content as the first one with its path, because programs differ in which one they choose.
    fn must_be_copy(&self, path: &str, file: &ZippedFile) -> Result<(), Rejection> {
        let checksum = |file: &ZippedFile| {
            let read = self.read(file, |content| HashingReader::new(content).finish());
            read.map_err(|it| corrupt(&it))
        };
        match self.files.get(path) {
            Some(first) if checksum(first)? == checksum(file)? => Ok(()),
            _ => twice(path),
        }
    }

    /// Unpacks a file, and verifies its size and checksum.
    pub fn unpack(
        &self,
        path: &str,
        file: &ZippedFile,
        to: &mut impl Write,
    ) -> Result<(), Rejection> {
        let copied = self.read(file, |content| io::copy(content, to));
        match copied {
            Ok(bytes) if bytes == file.bytes => Ok(()),
            Ok(_) => invalid(format!("the archive's file `{}` is corrupt", shown(path))),
            Err(error) => {
                let error = shown(&error.to_string());
                let path = shown(path);
                invalid(format!("the archive's file `{path}` is corrupt ({error})"))
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use std::io::Cursor;

    use insta::assert_snapshot;

    use super::*;
    use crate::archive::test_archives::zip;

    fn unpacked(archive: &[u8]) -> Result<Vec<(String, String)>, Rejection> {
        let archive = open(Cursor::new(archive), 1_000)?;
        let mut files = Vec::new();
        for (path, file) in archive.files.iter() {
            let mut content = Vec::new();
            archive.unpack(path, file, &mut content)?;
            files.push((path.to_owned(), String::from_utf8(content).unwrap()));
        }
        Ok(files)
    }

    fn refusal(archive: &[u8]) -> String {
        let refused = unpacked(archive).unwrap_err();
        format!("{:?}: {refused}", refused.kind)
    }

    fn replaced(archive: &[u8], from: &[u8], to: &[u8]) -> Vec<u8> {
        let place = memchr::memmem::find(archive, from).unwrap();
        [&archive[..place], to, &archive[place + from.len()..]].concat()
    }

    #[test]
    fn files_are_unpacked_and_verified() {
        let archive = zip(&[("b/", b""), ("b/c", b"one"), ("a", b"")]);
        let files = [("a", ""), ("b/c", "one")].map(|(path, it)| (path.to_owned(), it.to_owned()));
        assert_eq!(unpacked(&archive).unwrap(), files);
        // An archive that Git has created names the commit.
        let end = archive.len() - 2;
        let commented =
            |comment: &[u8]| [&archive[..end], &[comment.len() as u8, 0], comment].concat();
        assert_eq!(unpacked(&commented(b"0123abcd")).unwrap(), files);
        assert_snapshot!(refusal(&commented(b"x PK\x05\x06 y")), @"Invalid: the archive is corrupt, or not what its name says (Unexpected end of file)");
    }

    #[test]
    fn all_programs_must_find_the_same_files() {
        let archive = zip(&[("a", b"one"), ("b", b"two")]);
        assert_snapshot!(refusal(&zip(&[("a", b"one"), ("a", b"two")])), @"Invalid: the archive contains `a` twice");
        assert_snapshot!(refusal(&[&b"before"[..], &archive].concat()), @"Invalid: the archive contains data that belongs to no file");
        assert_snapshot!(refusal(&[&archive[..], b"after"].concat()), @"Invalid: the archive contains data after its end");
        // The first `a` is in the header before the file.
        assert_snapshot!(refusal(&replaced(&archive, b"a", b"c")), @"Invalid: the archive describes `a` in two different ways");
        for path in ["../a", "/a", "a/../../b", "C:/a", "a\\..\\..\\b", "a//b", ""] {
            let refused = refusal(&zip(&[(path, b"")]));
            assert!(refused.contains("can point outside"), "{path}: {refused}");
        }
    }

    #[test]
    fn corrupt_and_huge_archives_are_refused() {
        let archive = zip(&[("a", &[b'x'; 900])]);
        let content = memchr::memmem::find(&archive, b"a").unwrap() + 3;
        let mut corrupt = archive.clone();
        corrupt[content] ^= 0x55;
        assert!(refusal(&corrupt).starts_with("Invalid: the archive"));
        assert_snapshot!(refusal(&zip(&[("a", &[b'x'; 900]), ("b", &[b'x'; 101])])), @"TooLarge: the archive is too large: it unpacks to more than 1000 bytes");
        assert_snapshot!(refusal(&archive[..archive.len() - 1]), @"Invalid: the archive is corrupt, or not what its name says (Unexpected end of file)");
        assert_snapshot!(refusal(b""), @"Invalid: the archive is corrupt, or not what its name says (Missing end of central directory)");
    }
}
