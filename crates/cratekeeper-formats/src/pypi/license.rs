//! Finds the license of a public Python package in one of its files, because the index has none.

use std::io::{BufReader, Read, Seek};

use cratekeeper_domain::limits::PYTHON_METADATA_BYTES_MAX;
use cratekeeper_domain::rejection::invalid;
use flate2::bufread::GzDecoder;

use super::metadata::header;
use super::wheel::{self, WHEEL_ENDING};
use crate::archive::{tar, unpacked_bytes_max};

/// Many packages have the whole text of their license in the old field.
const LICENSE_BYTES_MAX: usize = 200;

/// Returns `None` if the file names none, or cannot be read.
pub fn license(name: &str, file: impl Read + Seek, bytes: u64) -> Option<String> {
    let metadata = if name.ends_with(WHEEL_ENDING) {
        wheel::metadata(file).ok()?
    } else {
        in_source(file, bytes)
    };
    let text = String::from_utf8_lossy(&metadata);
    let found = header(&text, "License-Expression").or_else(|| header(&text, "License"))?;
    // Old versions of setuptools write this for an empty field.
    let is_usable = found != "UNKNOWN" && !found.contains(char::is_control);
    (is_usable && found.len() <= LICENSE_BYTES_MAX).then_some(found)
}

fn in_source(file: impl Read, bytes: u64) -> Vec<u8> {
    let (mut unpacked, mut found) = (GzDecoder::new(BufReader::new(file)), Vec::new());
    let _ended = tar::read_all(&mut unpacked, unpacked_bytes_max(bytes), |path, content| {
        if path.split_once('/').is_none_or(|(_, name)| name != "PKG-INFO") {
            return Ok(());
        }
        let _read = content.take(PYTHON_METADATA_BYTES_MAX).read_to_end(&mut found);
        invalid("the rest of the archive is not needed")
    });
    found
}

#[cfg(test)]
mod tests {
    use std::io::Cursor;

    use super::*;
    use crate::archive::test_archives::{tar_gz, zip};

    #[test]
    fn an_expression_is_better_than_the_old_field() {
        let long = format!("License: {}", "text ".repeat(50));
        for (metadata, expected) in [
            ("License: BSD\nLicense-Expression: MIT\n", Some("MIT")),
            ("License: BSD\n", Some("BSD")),
            ("License: UNKNOWN\n", None),
            ("Name: a\n\nLicense: MIT\n", None),
            (&long, None),
        ] {
            let wheel = zip(&[("a-1.dist-info/METADATA", metadata.as_bytes())]);
            let source = tar_gz(&[("a-1/PKG-INFO", metadata.as_bytes())]);
            for (name, file) in [("a-1-py3-none-any.whl", wheel), ("a-1.tar.gz", source)] {
                let found = license(name, Cursor::new(&file), file.len() as u64);
                assert_eq!(found.as_deref(), expected, "{name}: {metadata}");
            }
        }
    }
}
