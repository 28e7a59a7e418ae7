//! Compressed index files and documents: gzip, which cargo requests, or zstd. Each one is compressed on the first request, and the result is
//! cached with it.

use std::io::Write;
use std::sync::OnceLock;

use bytes::Bytes;
use cratekeeper_base::spawn_blocking;
use cratekeeper_cluster::IndexFile;
use flate2::Compression;
use flate2::write::GzEncoder;
use http::HeaderMap;
use http::header::ACCEPT_ENCODING;

/// Less than this fits one packet anyway.
pub(super) const BYTES_MIN: usize = 1024;
/// Larger files are compressed on another thread, so that they do not delay other requests.
const INLINE_BYTES_MAX: usize = 64 << 10;
const GZIP_LEVEL: u32 = 6;
const ZSTD_LEVEL: i32 = 3;
/// For large files, which change most often, because they have the most versions.
const GZIP_LEVEL_LARGE: u32 = 3;

/// Supported encodings. The number is the index in `IndexFile::forms`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Encoding {
    Gzip = 0,
    Zstd = 1,
}

impl Encoding {
    pub fn as_str(self) -> &'static str {
        match self {
            Encoding::Gzip => "gzip",
            Encoding::Zstd => "zstd",
        }
    }

    /// Returns the encoding that the client prefers. `None` means uncompressed.
    pub fn accepted(headers: &HeaderMap) -> Option<Encoding> {
        let wanted = Preferences::read(headers);
        let zstd = wanted.zstd.unwrap_or(0.0);
        let (best, quality) = if wanted.gzip() <= zstd {
            (Encoding::Zstd, zstd)
        } else {
            (Encoding::Gzip, wanted.gzip())
        };
        let is_wanted = 0.0 < quality && wanted.identity.unwrap_or(0.0) <= quality;
        is_wanted.then_some(best)
    }
}

pub fn accepts_gzip(headers: &HeaderMap) -> bool {
    0.0 < Preferences::read(headers).gzip()
}

/// How much a client wants each encoding that it names, from 0 (not at all) to 1 (RFC 9110, 12.5.3).
#[derive(Default)]
struct Preferences {
    gzip: Option<f32>,
    zstd: Option<f32>,
    identity: Option<f32>,
    others: Option<f32>,
}

impl Preferences {
    fn read(headers: &HeaderMap) -> Preferences {
        let mut preferences = Preferences::default();
        let values = headers.get_all(ACCEPT_ENCODING).iter();
        let words =
            values.filter_map(|value| value.to_str().ok()).flat_map(|value| value.split(','));
        for word in words {
            let (name, parameters) = word.split_once(';').unwrap_or((word, ""));
            let is = |encoding: &str| name.trim().eq_ignore_ascii_case(encoding);
            let place = if is("gzip") || is("x-gzip") {
                &mut preferences.gzip
            } else if is("zstd") {
                &mut preferences.zstd
            } else if is("identity") {
                &mut preferences.identity
            } else if is("*") {
                &mut preferences.others
            } else {
                continue;
            };
            *place = Some(quality(parameters));
        }
        preferences
    }

    fn gzip(&self) -> f32 {
        self.gzip.or(self.others).unwrap_or(0.0)
    }
}

/// Returns the value of `q`, or 1 without one.
fn quality(parameters: &str) -> f32 {
    let pairs = parameters.split(';').filter_map(|pair| pair.split_once('='));
    let mut qualities = pairs.filter(|(key, _)| key.trim().eq_ignore_ascii_case("q"));
    qualities.next().and_then(|(_, value)| value.trim().parse().ok()).unwrap_or(1.0)
}

/// A compressed file.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Form {
    pub encoding: Encoding,
    pub bytes: Bytes,
}

/// Returns the cached result, if there is one. The inner `None` means that the file should be sent uncompressed.
pub(crate) fn cached_form(file: &IndexFile, encoding: Encoding) -> Option<Option<Form>> {
    if file.bytes.len() < BYTES_MIN {
        return Some(None);
    }
    let bytes = file.forms[encoding as usize].get()?.clone();
    Some(Some(Form { encoding, bytes }))
}

/// Returns the compressed file, or `None` if it should be sent uncompressed.
pub async fn compressed(file: &IndexFile, encoding: Encoding) -> Option<Form> {
    compressed_once(&file.bytes, &file.forms, encoding).await
}

/// Compresses bytes, unless that has been done before. `forms` contains the results. Returns `None` if the bytes should be sent as they are.
pub(crate) async fn compressed_once(
    bytes: &Bytes,
    forms: &[OnceLock<Bytes>; 2],
    encoding: Encoding,
) -> Option<Form> {
    if bytes.len() < BYTES_MIN {
        return None;
    }
    let form = &forms[encoding as usize];
    let bytes = match form.get() {
        Some(bytes) => bytes.clone(),
        None => {
            let fresh = packed(bytes.clone(), encoding).await?;
            form.get_or_init(|| fresh).clone()
        }
    };
    Some(Form { encoding, bytes })
}

/// Returns the compressed bytes, or `None` if they should be sent uncompressed.
pub(super) async fn packed(bytes: Bytes, encoding: Encoding) -> Option<Bytes> {
    if bytes.len() <= INLINE_BYTES_MAX {
        return compress(&bytes, encoding);
    }
    spawn_blocking(move || compress(&bytes, encoding)).await.ok()?
}

/// Compression in memory cannot fail in practice. If it does, the file is sent uncompressed.
pub(crate) fn compress(bytes: &[u8], encoding: Encoding) -> Option<Bytes> {
    let compressed = match encoding {
        Encoding::Zstd => zstd::bulk::compress(bytes, ZSTD_LEVEL),
        Encoding::Gzip => {
            let level = if bytes.len() <= INLINE_BYTES_MAX { GZIP_LEVEL } else { GZIP_LEVEL_LARGE };
            let mut encoder = GzEncoder::new(Vec::new(), Compression::new(level));
            encoder.write_all(bytes).and_then(|()| encoder.finish())
        }
    };
    // The buffer can be much larger than its content, and the result stays in memory.
    compressed.ok().map(|bytes| Bytes::copy_from_slice(&bytes))
}

#[cfg(test)]
mod tests {
    use std::io::Read;

    use http::HeaderValue;

    use super::*;

    fn accepted(value: &'static str) -> Option<Encoding> {
        let mut headers = HeaderMap::new();
        headers.insert(ACCEPT_ENCODING, HeaderValue::from_static(value));
        Encoding::accepted(&headers)
    }

    #[test]
    fn clients_get_the_encoding_that_they_prefer() {
        assert_eq!(accepted("deflate, gzip"), Some(Encoding::Gzip));
        assert_eq!(accepted("gzip, zstd, br"), Some(Encoding::Zstd));
        assert_eq!(accepted("gzip;q=0.5, zstd, br"), Some(Encoding::Zstd));
        assert_eq!(accepted("zstd;q=0.1, gzip;q=1"), Some(Encoding::Gzip));
        assert_eq!(accepted("GZIP ; Q=0.1"), Some(Encoding::Gzip));
        assert_eq!(accepted("gzip;q=0, *"), None);
        assert_eq!(accepted("gzip;q=0.5, identity"), None);
        assert_eq!(accepted("gzip, identity"), Some(Encoding::Gzip));
        assert_eq!(accepted("zstd;q=0, *"), Some(Encoding::Gzip));
        assert_eq!(accepted("gzip; q=0.0"), None);
        assert_eq!(accepted("identity"), None);
        assert_eq!(accepted("br"), None);
        assert_eq!(Encoding::accepted(&HeaderMap::new()), None);
    }

    #[test]
    fn zstd_is_no_reason_to_send_gzip() {
        let mut headers = HeaderMap::new();
        assert!(!accepts_gzip(&headers));
        headers.insert(ACCEPT_ENCODING, HeaderValue::from_static("zstd, gzip"));
        assert!(accepts_gzip(&headers));
        headers.insert(ACCEPT_ENCODING, HeaderValue::from_static("zstd, gzip;q=0"));
        assert!(!accepts_gzip(&headers));
    }

    fn file(bytes: usize) -> IndexFile {
        IndexFile { bytes: vec![b'x'; bytes].into(), ..IndexFile::default() }
    }

    #[tokio::test]
    async fn a_file_is_compressed_only_once() {
        for bytes in [BYTES_MIN, 10 * INLINE_BYTES_MAX] {
            let file = file(bytes);
            let gzip = compressed(&file, Encoding::Gzip).await.expect("it is made").bytes;
            let mut unpacked = Vec::new();
            let mut decoder = flate2::read::GzDecoder::new(&gzip[..]);
            decoder.read_to_end(&mut unpacked).expect("it is gzip");
            assert_eq!(unpacked, file.bytes);
            let again = compressed(&file, Encoding::Gzip).await.expect("it is kept").bytes;
            assert_eq!(again.as_ptr(), gzip.as_ptr());
            let zstd = compressed(&file, Encoding::Zstd).await.expect("it is made").bytes;
            let unpacked = zstd::bulk::decompress(&zstd, bytes).expect("it is zstd");
            assert_eq!(unpacked, file.bytes);
        }
    }

    #[tokio::test]
    async fn small_files_are_not_compressed() {
        assert_eq!(compressed(&file(BYTES_MIN - 1), Encoding::Gzip).await, None);
    }
}
