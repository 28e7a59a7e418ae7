//! Reads the tarball of an npm package. All package managers must find the same files in it.

use std::io::{self, BufRead, BufReader, Read};

use cratekeeper_domain::limits::MANIFEST_BYTES_MAX;
use cratekeeper_domain::rejection::{invalid, too_large};
use cratekeeper_domain::{Rejection, decode_unless_binary, shown};
use flate2::bufread::GzDecoder;

use crate::archive::paths::Paths;
use crate::archive::{tar, unpacked_bytes_max};

const MANIFEST: &str = "package.json";

/// What the registry needs to know about a tarball.
#[derive(Debug, Default, PartialEq, Eq)]
pub(super) struct Contents {
    pub(super) package_json: String,
    pub(super) files: u64,
    /// Size of all files.
    pub(super) bytes: u64,
    pub(super) has_shrinkwrap: bool,
    /// Whether an installation runs code even if the document names no script, as it does for a `binding.gyp`.
    pub(super) runs_code: bool,
}

pub(super) fn read(tarball: impl Read, tarball_bytes: u64) -> Result<Contents, Rejection> {
    let mut unpacked = GzDecoder::new(BufReader::new(tarball));
    let (mut paths, mut contents) = (Paths::default(), Contents::default());
    let mut manifest = Vec::new();
    let bytes_max = unpacked_bytes_max(tarball_bytes);
    tar::read_npm(&mut unpacked, bytes_max, |path, file| {
        // On Windows and macOS, one would replace the other.
        let is_manifest = path.eq_ignore_ascii_case(MANIFEST);
        paths.add(if is_manifest { MANIFEST } else { path }, ())?;
        contents.files += 1;
        contents.has_shrinkwrap |= path == "npm-shrinkwrap.json";
        contents.runs_code |= path == "binding.gyp";
        if path == MANIFEST {
            manifest = read_manifest(file)?;
        }
        let rest = io::copy(file, &mut io::sink());
        contents.bytes += rest.or_else(|error| corrupt(&error))?;
        Ok(())
    })?;
    let after = unpacked.get_mut().fill_buf();
    if !after.is_ok_and(<[u8]>::is_empty) {
        return invalid("the tarball contains data after its end");
    }
    if manifest.is_empty() {
        return invalid("the tarball has no package.json; pack it again with your package manager");
    }
    contents.bytes += manifest.len() as u64;
    match decode_unless_binary(&manifest) {
        Some(text) => contents.package_json = text,
        None => return invalid("the package.json in the tarball is not a text"),
    }
    Ok(contents)
}

fn read_manifest(file: &mut dyn Read) -> Result<Vec<u8>, Rejection> {
    let mut content = Vec::new();
    let read = file.take(MANIFEST_BYTES_MAX + 1).read_to_end(&mut content);
    if let Err(error) = read {
        return corrupt(&error);
    }
    if MANIFEST_BYTES_MAX < content.len() as u64 {
        return too_large(format!(
            "the package.json in the tarball is too large: maximum {} MiB",
            MANIFEST_BYTES_MAX >> 20
        ));
    }
    Ok(content)
}

fn corrupt<T>(error: &io::Error) -> Result<T, Rejection> {
    let error = shown(&error.to_string());
    invalid(format!("the tarball is corrupt ({error})"))
}

#[cfg(test)]
pub(super) mod tests {
    use insta::assert_snapshot;

    use super::*;
    use crate::archive::test_archives::tar_gz;

    /// A tarball with this `package.json`, and these files.
    pub(in super::super) fn tarball(package_json: &str, others: &[(&str, &[u8])]) -> Vec<u8> {
        let manifest = ("package/package.json", package_json.as_bytes());
        tar_gz(&[&[manifest], others].concat())
    }

    fn refused(tarball: &[u8]) -> String {
        let refused = read(tarball, tarball.len() as u64).unwrap_err();
        format!("{:?}: {refused}", refused.kind)
    }

    #[test]
    fn the_registry_finds_what_installing_needs() {
        let long = format!("package/{}.js", "a".repeat(150));
        let tarball = tarball(
            "\u{feff}{\r\n}",
            &[
                (&long, b"console.log"),
                ("package/binding.gyp", b"{}"),
                ("package/npm-shrinkwrap.json", b"{}"),
                ("package/lib/package.json", b"[]"),
            ],
        );
        let contents = Contents {
            package_json: "{\n}".to_owned(),
            files: 5,
            bytes: 24,
            has_shrinkwrap: true,
            runs_code: true,
        };
        assert_eq!(read(&*tarball, 0), Ok(contents));
    }

    #[test]
    fn a_leading_dot_is_the_first_folder() {
        let flat = tar_gz(&[("./package.json", b"{}"), ("./binding.gyp", b"{}")]);
        assert!(read(&*flat, 0).unwrap().runs_code);
        let nested = tar_gz(&[("./package/package.json", b"{}")]);
        assert!(refused(&nested).contains("no package.json"));
    }

    #[test]
    fn a_repeated_file_must_have_the_same_kind_and_content() {
        for path in ["package/lib/a.js", "package/./lib/a.js", "./lib/a.js"] {
            let with = |first: &[u8], second: &[u8]| {
                tarball("{}", &[("package/lib/a.js", first), (path, second)])
            };
            assert_eq!(read(&*with(b"same", b"same"), 0).unwrap().files, 2);
            let twice = "Invalid: the archive contains `lib/a.js` twice";
            assert_eq!(refused(&with(b"shown", b"other")), twice);
            assert_eq!(refused(&with(b"-> b", b"A link to b\n")), twice);
        }
    }

    #[test]
    fn ambiguous_tarballs_are_rejected() {
        let with = |path| refused(&tarball("{}", &[(path, b"[]")]));
        assert_snapshot!(with("x"), @"Invalid: the tarball contains the file `x` outside of a folder such as `package`; pack it again with your package manager");
        assert_snapshot!(with("other/package.json"), @"Invalid: the archive contains `package.json` twice");
        assert_snapshot!(with("package/Package.JSON"), @"Invalid: the archive contains `package.json` twice");
        let good = tarball("{}", &[]);
        assert_snapshot!(refused(&[&*good, &good].concat()), @"Invalid: the tarball contains data after its end");
        assert_snapshot!(refused(&good[..good.len() - 9]), @"Invalid: the archive is corrupt, or not what its name says (incomplete deflate stream)");
        assert_snapshot!(refused(&tar_gz(&[("package/x", b"")])), @"Invalid: the tarball has no package.json; pack it again with your package manager");
        let large = " ".repeat(MANIFEST_BYTES_MAX as usize + 1);
        assert_snapshot!(refused(&tarball(&large, &[])), @"TooLarge: the package.json in the tarball is too large: maximum 2 MiB");
    }
}
