//! Checksums that a client announces for its upload, in Artifactory's headers or in the query. Each is verified or refused, never ignored.

use cratekeeper_domain::{Checksum, shown};
use http::HeaderMap;

use crate::error::ApiError;
use crate::request::query::parameters;
use crate::uploads::package_files::Hashers;

const SHA256: &str = "sha256";
/// Each algorithm, and the number of bytes in its hash.
const ALGORITHMS: [(&str, usize); 4] = [(SHA256, 32), ("sha1", 20), ("md5", 16), ("sha512", 64)];

pub(super) struct AnnouncedChecksums {
    hashes: Vec<(&'static str, Vec<u8>)>,
    /// Only if another algorithm than SHA-256 was named, because these are slow.
    others: Option<Hashers>,
}

impl AnnouncedChecksums {
    pub(super) fn read(
        headers: &HeaderMap,
        query: Option<&str>,
    ) -> Result<AnnouncedChecksums, ApiError> {
        let mut hashes = Vec::new();
        for (header, value) in headers {
            if let Some(rest) = header.as_str().strip_prefix("x-checksum") {
                let text = String::from_utf8_lossy(value.as_bytes());
                hashes.push(parse(rest.trim_start_matches('-'), &text)?);
            }
        }
        for (algorithm, _) in ALGORITHMS {
            for text in parameters(query, algorithm) {
                hashes.push(parse(algorithm, &text)?);
            }
        }
        let needs_others = hashes.iter().any(|(algorithm, _)| *algorithm != SHA256);
        let others = needs_others.then(Hashers::default);
        Ok(AnnouncedChecksums { hashes, others })
    }

    pub(super) fn sha256(&self) -> Option<Checksum> {
        let (_, hash) = self
            .hashes
            .iter()
            .find(|(algorithm, _)| *algorithm == SHA256)?;
        hash.as_slice().try_into().ok().map(Checksum)
    }

    pub(super) fn update(&mut self, piece: &[u8]) {
        if let Some(hashers) = &mut self.others {
            hashers.update(piece);
        }
    }

    /// Compares all of them with the bytes that have arrived, whose SHA-256 is `checksum`.
    pub(super) fn verify(self, checksum: Checksum) -> Result<(), ApiError> {
        let others = self.others.unwrap_or_default().finish();
        for (algorithm, announced) in self.hashes {
            let received: &[u8] = match algorithm {
                "sha1" => &others.sha1,
                "md5" => &others.md5,
                "sha512" => &others.sha512,
                _ => &checksum.0,
            };
            if received != announced {
                return Err(ApiError::invalid(format!(
                    "the {algorithm} of the uploaded bytes is {}, not {}. Nothing was stored; check the file, and send it again",
                    hex::encode(received),
                    hex::encode(announced)
                )));
            }
        }
        Ok(())
    }
}

fn parse(algorithm: &str, text: &str) -> Result<(&'static str, Vec<u8>), ApiError> {
    let Some((known, bytes)) = ALGORITHMS.into_iter().find(|(name, _)| *name == algorithm) else {
        return Err(ApiError::invalid(
            "unsupported checksum header: expected `X-Checksum-Sha256`, `-Sha512`, `-Sha1` or `-Md5`, and the file in the body",
        ));
    };
    match hex::decode(text) {
        Ok(hash) if hash.len() == bytes => Ok((known, hash)),
        _ => Err(ApiError::invalid(format!(
            "invalid {known} `{}`: expected {} hex digits",
            shown(text),
            2 * bytes
        ))),
    }
}
