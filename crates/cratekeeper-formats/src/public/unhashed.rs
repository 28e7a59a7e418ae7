//! Checks a file for which its upstream names no hash. The first download fixes its content forever, so that must be no error page and no fragment.

use std::io::{self, Read, Seek};

use flate2::read::GzDecoder;
use rawzip::{RECOMMENDED_BUFFER_SIZE, ZipArchive};

/// Size of the beginning in which a web page has its first tag.
const PAGE_BEGINNING_BYTES: u64 = 512;
/// An archive that is intact up to this size passes.
const UNPACKED_BYTES_MAX: u64 = 1 << 30;

/// `announced` is the size that the upstream has named before the download. Blocks for a while.
pub fn seems_complete(
    name: &str,
    mut content: impl Read + Seek,
    bytes: u64,
    announced: Option<u64>,
) -> io::Result<bool> {
    let mut first = Vec::new();
    (&mut content)
        .take(PAGE_BEGINNING_BYTES)
        .read_to_end(&mut first)?;
    content.rewind()?;
    if is_page(&first) && !name.ends_with(".html") {
        return Ok(false);
    }

    // Some servers announce 0 bytes for every HEAD request.
    if let Some(expected @ 1..) = announced {
        return Ok(bytes == expected);
    }
    Ok(match name.rsplit('.').next() {
        Some("whl" | "zip" | "jar" | "aar" | "war" | "ear") => {
            let mut buffer = vec![0; RECOMMENDED_BUFFER_SIZE];
            ZipArchive::from_seekable(content, &mut buffer).is_ok()
        }
        Some("gz" | "tgz") => {
            let mut unpacked = GzDecoder::new(content).take(UNPACKED_BYTES_MAX);
            io::copy(&mut unpacked, &mut io::sink()).is_ok()
        }
        _ => bytes > 0 || announced == Some(0),
    })
}

fn is_page(beginning: &[u8]) -> bool {
    let text = beginning.trim_ascii_start().to_ascii_lowercase();
    text.starts_with(b"<!doctype html") || text.starts_with(b"<html")
}
