//! Files of public artifacts: their names, their paths in the upstream, and the checksums next to them.

use std::fmt;

use cratekeeper_domain::limits::PUBLIC_FILE_NAME_CHARS_MAX;
use cratekeeper_domain::{Rejection, decode_lossy};
use hex::FromHex;

use super::{coordinates, folder, is_plain, is_release};
use crate::public::{Integrity, invalid};

/// In the order in which the mirror tries them. Nearly all files have the first, and Maven wants that one. All come from the same host as the
/// file, so a stronger one would not protect against that host.
pub const CHECKSUM_ENDINGS: [&str; 4] = [".sha1", ".sha256", ".sha512", ".md5"];

/// The name of a file in its artifact, such as `1.0/kit-1.0-jre.jar`. Without the folder, this could also be the main file of `1.0-jre`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct PublicFileName<'a> {
    pub version: &'a str,
    name: &'a str,
}

impl<'a> PublicFileName<'a> {
    /// Returns `None` for snapshots, and for names that no upstream is asked for.
    pub fn new(version: &'a str, name: &'a str) -> Option<PublicFileName<'a>> {
        let is_short = version.len() + name.len() < PUBLIC_FILE_NAME_CHARS_MAX;
        let is_valid = is_release(version) && is_plain(name) && is_short;
        is_valid.then_some(PublicFileName { version, name })
    }

    pub fn parse(text: &'a str) -> Option<PublicFileName<'a>> {
        let (version, name) = text.split_once('/')?;
        PublicFileName::new(version, name)
    }

    /// Returns its path in a repository. `package` is `group:artifact`.
    pub fn path(&self, package: &str) -> String {
        format!("{}/{self}", folder(package))
    }
}

impl fmt::Display for PublicFileName<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}/{}", self.version, self.name)
    }
}

/// Returns the [`PublicFileName`] of a version's POM.
pub fn pom_name(package: &str, version: &str) -> String {
    let (_, artifact) = coordinates(package);
    format!("{version}/{artifact}-{version}.pom")
}

/// Reads the file with one of the [`CHECKSUM_ENDINGS`]. Returns `None` if it has no hash, as some from before 2010.
pub fn read_checksum(ending: &str, content: &[u8]) -> Result<Option<Integrity>, Rejection> {
    let text = decode_lossy(content);
    if text.contains('<') {
        return Err(invalid("a checksum file contains a web page"));
    }
    // Some programs write the name of the file before or after the hash.
    let mut words = text.split(|c: char| c.is_whitespace() || c == '=');
    Ok(words.find_map(|word| match ending {
        ".sha1" => FromHex::from_hex(word).ok().map(Integrity::Sha1),
        ".sha256" => FromHex::from_hex(word).ok().map(Integrity::Sha256),
        ".sha512" => FromHex::from_hex(word).ok().map(Integrity::Sha512),
        _ => FromHex::from_hex(word).ok().map(Integrity::Md5),
    }))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_name_contains_its_version() {
        let name = PublicFileName::parse("1.0+b/kit-1.0+b-jre.jar").unwrap();
        assert_eq!(name.version, "1.0+b");
        let path = name.path("org.example:kit.core");
        assert_eq!(path, "org/example/kit.core/1.0+b/kit-1.0+b-jre.jar");
        for other in [
            "kit-1.0.jar",
            "1.0-SNAPSHOT/kit-1.0-SNAPSHOT.jar",
            "../kit.jar",
            "1.0/../kit.jar",
            "1.0/kit-1.0.jar#",
            "1.0/kit-1.0%2f.jar",
            "1.0/kit-1.0;a.jar",
        ] {
            assert_eq!(PublicFileName::parse(other), None, "{other}");
        }
    }

    #[test]
    fn checksums_are_read_in_the_forms_of_all_programs() {
        let hash = "ab".repeat(20);
        for text in [
            hash.clone(),
            format!("\u{feff}{}\r\n", hash.to_uppercase()),
            format!("{hash}  /home/build/kit-1.0.jar\n"),
            format!("{hash} *kit-1.0.jar"),
            format!("SHA1(kit-1.0.jar)= {hash}"),
            format!("SHA1 (kit-1.0.jar) ={hash}"),
        ] {
            let read = read_checksum(".sha1", text.as_bytes());
            assert_eq!(read, Ok(Some(Integrity::Sha1([0xab; 20]))), "{text}");
        }
        assert_eq!(read_checksum(".sha256", hash.as_bytes()), Ok(None));
        assert_eq!(read_checksum(".sha1", b""), Ok(None));
        assert!(read_checksum(".sha1", format!("<p> {hash} </p>").as_bytes()).is_err());
    }
}
