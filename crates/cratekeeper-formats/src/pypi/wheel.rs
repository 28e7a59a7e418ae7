//! Finds the core metadata in a public wheel. Unlike the validation of an upload, this reads only the directory of the archive and one file.

use std::io::{Read, Seek};

use cratekeeper_domain::Rejection;
use cratekeeper_domain::rejection::{invalid, too_large};
use flate2::read::DeflateDecoder;
use rawzip::{CompressionMethod, RECOMMENDED_BUFFER_SIZE, ZipArchive};

use crate::archive::corrupt;

pub const WHEEL_ENDING: &str = ".whl";
/// Larger than for uploads, because no one here can shorten the readme of a public package.
pub const METADATA_BYTES_MAX: u64 = 8 << 20;

/// Returns the content of `*.dist-info/METADATA`. pip and uv also refuse a wheel with several of these files.
pub fn metadata(wheel: impl Read + Seek) -> Result<Vec<u8>, Rejection> {
    let mut buffer = vec![0; RECOMMENDED_BUFFER_SIZE];
    let archive = ZipArchive::from_seekable(wheel, &mut buffer).map_err(|it| corrupt(&it))?;
    let mut entries = archive.entries(&mut buffer);
    let mut found = None;
    while let Some(entry) = entries.next_entry().map_err(|it| corrupt(&it))? {
        let place = (entry.wayfinder(), entry.compression_method());
        if is_metadata(entry.file_path().as_bytes()) && found.replace(place).is_some() {
            return invalid("the wheel contains two packages");
        }
    }
    let Some((place, method)) = found else {
        return invalid("the wheel has no file `*.dist-info/METADATA`");
    };
    let entry = archive.get_entry(place).map_err(|it| corrupt(&it))?;
    let packed = entry.reader();
    if method == CompressionMethod::DEFLATE {
        read_all(entry.verifying_reader(DeflateDecoder::new(packed)))
    } else {
        // With any other compression, the checksum is wrong.
        read_all(entry.verifying_reader(packed))
    }
}

fn is_metadata(path: &[u8]) -> bool {
    let folder = path.strip_suffix(b".dist-info/METADATA");
    folder.is_some_and(|folder| !folder.contains(&b'/'))
}

fn read_all(file: impl Read) -> Result<Vec<u8>, Rejection> {
    let mut content = Vec::new();
    let read = file.take(METADATA_BYTES_MAX + 1).read_to_end(&mut content);
    if read.map_err(|it| corrupt(&it))? as u64 > METADATA_BYTES_MAX {
        return too_large(format!(
            "the metadata of the wheel is too large: maximum {METADATA_BYTES_MAX} bytes"
        ));
    }
    Ok(content)
}

#[cfg(test)]
mod tests {
    use std::io::Cursor;

    use super::*;
    use crate::archive::test_archives::zip;

    fn found(files: &[(&str, &[u8])]) -> Option<Vec<u8>> {
        metadata(Cursor::new(zip(files))).ok()
    }

    #[test]
    fn only_the_metadata_of_the_wheel_itself_counts() {
        let own = ("a-1.dist-info/METADATA", &b"Name: a"[..]);
        let bundled = ("a/vendor/b-1.dist-info/METADATA", &b"Name: b"[..]);
        assert_eq!(found(&[bundled, own]).unwrap(), b"Name: a");
        assert_eq!(found(&[bundled]), None);
        assert_eq!(found(&[own, ("b-1.dist-info/METADATA", b"Name: b")]), None);
    }

    #[test]
    fn metadata_has_a_maximum_size() {
        let long = vec![b'a'; usize::try_from(METADATA_BYTES_MAX).unwrap() + 1];
        assert_eq!(found(&[("a-1.dist-info/METADATA", &long)]), None);
    }
}
