//! Reads an uploaded gem: a tar archive that contains the description, the files in another archive, and the checksums of both.

use std::collections::BTreeMap;
use std::fmt::Display;
use std::io::Read;

use cratekeeper_domain::rejection::too_large;
use cratekeeper_domain::{Rejection, shown};
use flate2::read::MultiGzDecoder;

use super::specification::{Specification, read_yaml};
use crate::archive::hashed::HashingReader;
use crate::archive::paths::Paths;
use crate::archive::{Arrival, tar, unpacked_bytes_max};
use crate::package::ValidatedFile;

/// Maximum size of the description, which lists all files of the gem.
const DESCRIPTION_BYTES_MAX: u64 = 4 * 1024 * 1024;

#[derive(Default)]
struct Parts {
    description: Option<Specification>,
    has_files: bool,
    /// SHA-256 of each part.
    found: Paths<String>,
    /// What the gem says about its parts.
    expected: BTreeMap<String, String>,
}

/// Validates a gem of this size.
pub fn read(gem: impl Read, bytes: u64) -> Result<ValidatedFile, Rejection> {
    read_arrived(Arrival::Publish, gem, bytes)
}

pub(super) fn read_arrived(
    arrival: Arrival,
    gem: impl Read,
    bytes: u64,
) -> Result<ValidatedFile, Rejection> {
    let mut parts = Parts::default();
    tar::read_all(gem, bytes, |name, part| {
        let mut part = HashingReader::new(part);
        match name {
            "metadata.gz" => {
                let text = read_small(&mut part)?;
                parts.description = Some(Specification::parse(&text)?);
            }
            "data.tar.gz" => {
                let files = MultiGzDecoder::new(&mut part);
                let mut paths = Paths::default();
                tar::read_arrived(arrival, files, unpacked_bytes_max(bytes), |path, _| {
                    paths.add(path, ())
                })?;
                parts.has_files = true;
            }
            "checksums.yaml.gz" => parts.expected = checksums(&read_small(&mut part)?)?,
            // Signatures.
            _ => {}
        }
        let checksum = part.finish().map_err(corrupt)?;
        parts.found.add(name, hex::encode(checksum.0))
    })?;
    parts.validate()
}

impl Parts {
    fn validate(self) -> Result<ValidatedFile, Rejection> {
        for (name, expected) in &self.expected {
            if self.found.get(name).is_some_and(|found| found != expected) {
                return Err(corrupt(format!("the checksum of {name} differs")));
            }
        }
        let Some(description) = self.description.filter(|_| self.has_files) else {
            return Err(corrupt("metadata.gz or data.tar.gz is missing"));
        };
        let Specification { package, version, summary, facts } = description;
        Ok(ValidatedFile {
            file_name: format!("{}-{version}.gem", package.name()),
            package,
            version,
            description: summary,
            facts: serde_json::to_vec(&facts).map_err(corrupt)?,
            build: String::new(),
            more_files: Vec::new(),
        })
    }
}

pub(super) fn read_small(packed: impl Read) -> Result<String, Rejection> {
    let mut text = Vec::new();
    let unpacked = MultiGzDecoder::new(packed);
    let mut unpacked = unpacked.take(DESCRIPTION_BYTES_MAX + 1);
    unpacked.read_to_end(&mut text).map_err(corrupt)?;
    if unpacked.limit() == 0 {
        return too_large("the description of the gem is too large: maximum 4 MiB");
    }
    // Old gems contain names of authors in other encodings, which do not matter.
    Ok(String::from_utf8_lossy(&text).into_owned())
}

fn checksums(text: &str) -> Result<BTreeMap<String, String>, Rejection> {
    let mut checksums: BTreeMap<String, BTreeMap<String, String>> =
        read_yaml(text).map_err(|_| corrupt("its checksums are not YAML"))?;
    Ok(checksums.remove("SHA256").unwrap_or_default())
}

fn corrupt(reason: impl Display) -> Rejection {
    Rejection::invalid(format!(
        "the file is corrupt or not a gem ({}); build it with `gem build`",
        shown(&reason.to_string())
    ))
}

#[cfg(test)]
pub(super) mod tests {
    use std::io::Write;

    use flate2::Compression;
    use flate2::write::GzEncoder;
    use insta::assert_snapshot;
    use sha2::{Digest, Sha256};

    use super::*;

    const DESCRIPTION: &str = "name: acme_kit\nversion:\n  version: 1.0.0\nplatform: x86_64-linux\nsummary: \"Tools\\n of Acme\"\n";

    pub(crate) fn gzip(content: &[u8]) -> Vec<u8> {
        let mut packed = GzEncoder::new(Vec::new(), Compression::default());
        packed.write_all(content).unwrap();
        packed.finish().unwrap()
    }

    pub(crate) fn archive(files: &[(&str, &[u8])]) -> Vec<u8> {
        let mut archive = ::tar::Builder::new(Vec::new());
        for (path, content) in files {
            let mut header = ::tar::Header::new_ustar();
            // `set_path` refuses some paths.
            header.as_old_mut().name[..path.len()].copy_from_slice(path.as_bytes());
            header.set_size(content.len() as u64);
            header.set_cksum();
            archive.append(&header, *content).unwrap();
        }
        archive.into_inner().unwrap()
    }

    /// Returns a gem with these files, and a wrong checksum if `checksum` is one.
    fn gem(files: &[(&str, &[u8])], checksum: Option<&str>) -> Vec<u8> {
        let data = gzip(&archive(files));
        let right = hex::encode(Sha256::digest(&data));
        let checksum = checksum.unwrap_or(&right);
        let checksums = format!("---\nSHA256:\n  data.tar.gz: {checksum}\n");
        archive(&[
            ("metadata.gz", &gzip(DESCRIPTION.as_bytes())),
            ("data.tar.gz", &data),
            ("checksums.yaml.gz", &gzip(checksums.as_bytes())),
        ])
    }

    fn refusal(gem: &[u8]) -> String {
        let refused = read(gem, gem.len() as u64).unwrap_err();
        format!("{:?}: {refused}", refused.kind)
    }

    #[test]
    fn a_gem_describes_itself() {
        let gem = gem(&[("lib/a.rb", b"a"), ("lib/b.rb", b"b")], None);
        let file = read(&gem[..], gem.len() as u64).unwrap();
        assert_eq!(file.file_name, "acme_kit-1.0.0-x86_64-linux.gem");
        assert_eq!(file.package.as_str(), "gem:acme_kit");
        assert_eq!(file.version, "1.0.0-x86_64-linux");
        assert_eq!(file.description, "Tools\n of Acme");
    }

    #[test]
    fn corrupt_gems_are_refused() {
        assert_snapshot!(refusal(b"no gem"), @"Invalid: the archive is corrupt, or not what its name says (failed to read entire block)");
        assert_snapshot!(refusal(b""), @"Invalid: the file is corrupt or not a gem (metadata.gz or data.tar.gz is missing); build it with `gem build`");
        assert_snapshot!(refusal(&gem(&[("a", b"")], Some("00"))), @"Invalid: the file is corrupt or not a gem (the checksum of data.tar.gz differs); build it with `gem build`");
        let good = gem(&[("a", b"")], None);
        assert_snapshot!(refusal(&good[..1_600]), @"Invalid: the archive is corrupt, or not what its name says (unexpected EOF during skip)");
        for path in ["../a", "/a", "a/../../b"] {
            assert!(refusal(&gem(&[(path, b"")], None)).contains(path));
        }
        assert_snapshot!(refusal(&gem(&[("a", b""), ("a", b"")], None)), @"Invalid: the archive contains `a` twice");
        let half = archive(&[("metadata.gz", &gzip(DESCRIPTION.as_bytes()))]);
        assert_snapshot!(refusal(&half), @"Invalid: the file is corrupt or not a gem (metadata.gz or data.tar.gz is missing); build it with `gem build`");
    }
}
