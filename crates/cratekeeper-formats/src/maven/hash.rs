//! Hashes of files. For each file, clients send and request others whose names end with a hash function, such as `kit-1.0.jar.sha1`.

use cratekeeper_domain::rejection::invalid;
use cratekeeper_domain::{PackageFile, Rejection, shown};

use crate::public::Algorithm;

/// Splits `kit-1.0.jar.sha1` into the name of the file and the algorithm. Other names stay as they are.
pub fn split(name: &str) -> (&str, Option<Algorithm>) {
    Algorithm::split(name).map_or((name, None), |(file, algorithm)| (file, Some(algorithm)))
}

impl Algorithm {
    /// Returns a hash that was computed when the file arrived.
    pub fn of_file(self, file: &PackageFile) -> Option<String> {
        let others = file.hashes.as_ref();
        match self {
            Algorithm::Md5 => others.map(|hashes| hex::encode(hashes.md5)),
            Algorithm::Sha1 => others.map(|hashes| hex::encode(hashes.sha1)),
            Algorithm::Sha256 => Some(file.checksum.to_string()),
            Algorithm::Sha512 => others.map(|hashes| hex::encode(hashes.sha512)),
        }
    }

    /// Rejects a hash that a client has sent if the file has another one. Some programs write the name of the file next to it.
    pub fn compare(self, file: &PackageFile, sent: &[u8]) -> Result<(), Rejection> {
        let sent = String::from_utf8_lossy(sent);
        let Some(hash) = self.of_file(file) else {
            return Ok(());
        };
        let mut words = sent.split_whitespace();
        if words.any(|word| word.eq_ignore_ascii_case(&hash)) {
            return Ok(());
        }
        invalid(format!(
            "{} has arrived with the hash `{hash}`, but the client has sent `{}`; publish another version",
            file.name,
            shown(sent.trim())
        ))
    }
}

#[cfg(test)]
mod tests {
    use cratekeeper_domain::{Checksum, OtherHashes};
    use md5::Md5;
    use sha1::Sha1;
    use sha2::{Digest, Sha512};

    use super::*;

    fn file(content: &[u8]) -> PackageFile {
        PackageFile {
            name: "kit-1.0.jar".to_owned(),
            checksum: Checksum::of(content),
            bytes: 3,
            hashes: Some(Box::new(OtherHashes {
                md5: Md5::digest(content).into(),
                sha1: Sha1::digest(content).into(),
                sha512: Sha512::digest(content).into(),
            })),
            object: None,
        }
    }

    #[test]
    fn hashes_are_those_that_clients_compute() {
        let file = file(b"abc");
        for (name, function, hash) in [
            ("kit-1.0.jar.md5", Algorithm::Md5, "900150983cd24fb0d6963f7d28e17f72"),
            ("kit-1.0.jar.sha1", Algorithm::Sha1, "a9993e364706816aba3e25717850c26c9cd0d89d"),
            (
                "kit-1.0.jar.sha256",
                Algorithm::Sha256,
                "ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad",
            ),
            (
                "kit-1.0.jar.sha512",
                Algorithm::Sha512,
                "ddaf35a193617abacc417349ae20413112e6fa4e89a97ea20a9eeee64b55d39a2192992a274fc1a836ba3c23a3feebbd454d4423643ce80e2a9ac94fa54ca49f",
            ),
        ] {
            assert_eq!(split(name), ("kit-1.0.jar", Some(function)));
            assert_eq!(function.hex(b"abc"), hash);
            assert_eq!(function.of_file(&file).as_deref(), Some(hash));
            for sent in [
                hash.to_owned(),
                format!("{}\r\n", hash.to_uppercase()),
                format!("{hash}  kit-1.0.jar\n"),
                format!("SHA1 (kit-1.0.jar) = {hash}"),
            ] {
                assert_eq!(function.compare(&file, sent.as_bytes()), Ok(()), "{sent}");
            }
            assert!(function.compare(&file, &hash.as_bytes()[1..]).is_err());
        }
        assert_eq!(split("kit-1.0.jar"), ("kit-1.0.jar", None));
        let other = Algorithm::Md5.compare(&file, b"cafe\xff\n");
        insta::assert_snapshot!(other.unwrap_err(), @"kit-1.0.jar has arrived with the hash `900150983cd24fb0d6963f7d28e17f72`, but the client has sent `cafe�`; publish another version");
    }
}
