//! Validates a wheel or a source archive. Its file name, the form and the metadata in it must agree, because clients use all of them.

mod file_name;
pub(crate) mod import;

use std::io::{self, BufRead, BufReader, Read, Seek, SeekFrom};

use cratekeeper_domain::limits::PYTHON_METADATA_BYTES_MAX;
use cratekeeper_domain::rejection::{invalid, too_large};
use cratekeeper_domain::{Format, PackageId, PythonVersion, Rejection, shown};
use flate2::bufread::GzDecoder;
use rawzip::ReaderAt;
use serde::{Deserialize, Serialize};

use super::form::Fields;
use super::metadata::Metadata;
use crate::archive::paths::Paths;
use crate::archive::zip::Zip;
use crate::archive::{Arrival, tar, unpacked_bytes_max, zip};
use crate::needs::{StoredNeed, stored};
use crate::package::{SmallFile, ValidatedFile};
use file_name::Kind;

/// Ends the name of a file with the metadata of a wheel. Clients append it to the wheel's address.
pub const METADATA_ENDING: &str = ".metadata";
/// Every installer needs these files of a wheel, in addition to `METADATA`.
const REQUIRED_IN_WHEELS: [&str; 2] = ["WHEEL", "RECORD"];

/// What the index says about a file, in addition to its name and hash.
#[derive(Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Facts {
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub(super) requires_python: String,
    /// Only for people. Installers read the metadata of each file.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(super) needs: Vec<StoredNeed>,
}

/// A file with metadata in an archive.
struct Found {
    path: String,
    content: Vec<u8>,
}

impl Found {
    /// Returns it as the file that clients request instead of this wheel.
    fn next_to(self, wheel: &str) -> SmallFile {
        SmallFile {
            name: format!("{wheel}{METADATA_ENDING}"),
            content: self.content,
            outlives_version: false,
        }
    }
}

/// Validates an uploaded file.
pub fn upload(form: &Fields, file: impl Read + Seek) -> Result<ValidatedFile, Rejection> {
    let kind = Kind::of(&form.file_name)?;
    let found = match kind {
        Kind::Wheel => in_wheel(file)?,
        Kind::Zip => in_zipped_source(file)?,
        Kind::TarGz => in_source(file)?,
    };
    let metadata = Metadata::parse(&found.path, &found.content)?;
    compare(form, &found.path, &metadata)?;
    file_name::check(&form.file_name, kind, &metadata)?;
    let facts =
        Facts { requires_python: metadata.requires_python, needs: stored(metadata.requirements) };
    let more_files = match kind {
        Kind::Wheel => vec![found.next_to(&form.file_name)],
        // Building a source archive can change its metadata.
        Kind::Zip | Kind::TarGz => Vec::new(),
    };
    Ok(ValidatedFile {
        package: metadata.package,
        version: metadata.version.as_str().to_owned(),
        file_name: form.file_name.clone(),
        description: metadata.summary,
        facts: serde_json::to_vec(&facts).unwrap_or_default(),
        build: String::new(),
        more_files,
    })
}

/// Compares what the client says with the metadata in the file.
fn compare(form: &Fields, path: &str, metadata: &Metadata) -> Result<(), Rejection> {
    let Metadata { package, version, .. } = metadata;
    if let Some(name) = &form.name
        && PackageId::new(Format::Pypi, name)? != *package
    {
        return invalid(format!(
            "the upload is about `{}`, but `{path}` about `{}`",
            shown(name),
            package.name()
        ));
    }
    if let Some(said) = &form.version
        && PythonVersion::parse(said)? != *version
    {
        return invalid(format!(
            "the upload is about version {}, but `{path}` about {version}",
            shown(said)
        ));
    }
    Ok(())
}

/// Reads the metadata of a wheel, and checks that all of its files are intact.
fn in_wheel(file: impl Read + Seek) -> Result<Found, Rejection> {
    read_zip(file, |files| {
        let mut folders = files.filter_map(|path| {
            let (folder, _) = path.split_once('/')?;
            folder.ends_with(".dist-info").then_some(folder)
        });
        let Some(folder) = folders.next() else {
            return invalid(
                "the wheel has no folder `*.dist-info`; build it with `uv build` or `python -m build`",
            );
        };
        if let Some(other) = folders.find(|other| *other != folder) {
            return invalid(format!(
                "the wheel contains two packages: `{}` and `{}`",
                shown(folder),
                shown(other)
            ));
        }
        Ok((folder.to_owned(), "METADATA", &REQUIRED_IN_WHEELS))
    })
}

fn in_zipped_source(file: impl Read + Seek) -> Result<Found, Rejection> {
    read_zip(file, |files| {
        let Some(first) = files.next() else {
            return has_no("PKG-INFO");
        };
        let root = top_folder(None, first)?;
        for path in files {
            top_folder(Some(&root), path)?;
        }
        Ok((root, "PKG-INFO", &[]))
    })
}

/// Finds the folder with the metadata, the name of the file with it, and others that must be there.
type Location = (String, &'static str, &'static [&'static str]);

fn read_zip(
    file: impl Read + Seek,
    locate: impl FnOnce(&mut dyn Iterator<Item = &str>) -> Result<Location, Rejection>,
) -> Result<Found, Rejection> {
    let archive = open_zip(Arrival::Publish, file)?;
    let mut paths = archive.files.iter().map(|(path, _)| path);
    let (folder, name, required) = locate(&mut paths)?;
    let path = format!("{folder}/{name}");
    for path in required.iter().map(|name| format!("{folder}/{name}")) {
        if archive.files.get(&path).is_none() {
            return has_no(&path);
        }
    }
    unpack_zip(&archive, Some(&path))?.map_or_else(|| has_no(&path), Ok)
}

fn open_zip(arrival: Arrival, mut file: impl Read + Seek) -> Result<Zip<impl ReaderAt>, Rejection> {
    let bytes = file.seek(SeekFrom::End(0)).unwrap_or(0);
    zip::open_arrived(arrival, file, unpacked_bytes_max(bytes))
}

/// Checks that all files are intact, and returns the one with the metadata.
fn unpack_zip<R: ReaderAt>(
    archive: &Zip<R>,
    metadata: Option<&str>,
) -> Result<Option<Found>, Rejection> {
    let mut found = None;
    for (path, file) in archive.files.iter() {
        if Some(path) == metadata {
            check_size(path, file.bytes)?;
            let mut content = Vec::new();
            archive.unpack(path, file, &mut content)?;
            let path = path.to_owned();
            found = Some(Found { path, content });
        } else {
            archive.unpack(path, file, &mut io::sink())?;
        }
    }
    Ok(found)
}

/// Reads the metadata of a gzipped tar archive.
fn in_source(file: impl Read + Seek) -> Result<Found, Rejection> {
    let mut root: Option<String> = None;
    let found = unpack_tar(Arrival::Publish, file, |path| {
        let folder = top_folder(root.as_deref(), path)?;
        let is_metadata = path.strip_prefix(&*folder) == Some("/PKG-INFO");
        root = Some(folder);
        Ok(is_metadata)
    })?;
    match found {
        Some(found) => Ok(found),
        None => has_no(&format!("{}/PKG-INFO", root.unwrap_or_default())),
    }
}

/// Like [`unpack_zip`], for a gzipped tar archive.
fn unpack_tar(
    arrival: Arrival,
    mut file: impl Read + Seek,
    mut is_metadata: impl FnMut(&str) -> Result<bool, Rejection>,
) -> Result<Option<Found>, Rejection> {
    let bytes = file.seek(SeekFrom::End(0)).unwrap_or(0);
    let _ = file.rewind();
    let mut unpacked = GzDecoder::new(BufReader::new(file));
    let mut paths = Paths::default();
    let mut found = None;
    let bytes_max = unpacked_bytes_max(bytes);
    tar::read_arrived(arrival, &mut unpacked, bytes_max, |path, content| {
        paths.add(path, ())?;
        if is_metadata(path)? {
            let mut text = Vec::new();
            let read = content.take(PYTHON_METADATA_BYTES_MAX + 1);
            let read = { read }.read_to_end(&mut text);
            if let Err(error) = read {
                return invalid(format!("the archive is corrupt ({error})"));
            }
            check_size(path, text.len() as u64)?;
            found = Some(Found { path: path.to_owned(), content: text });
        }
        Ok(())
    })?;
    let after = unpacked.get_mut().fill_buf();
    if !after.is_ok_and(<[u8]>::is_empty) {
        return invalid("the archive contains data after its end");
    }
    Ok(found)
}

/// Returns the folder that contains all files of a source archive. `known` is that of the files before.
fn top_folder(known: Option<&str>, path: &str) -> Result<String, Rejection> {
    match path.split_once('/') {
        Some((folder, _)) if known.is_none_or(|known| known == folder) => Ok(folder.to_owned()),
        _ => invalid(format!(
            "the archive contains `{}`, which is not in the same folder as its other files",
            shown(path)
        )),
    }
}

fn check_size(path: &str, bytes: u64) -> Result<(), Rejection> {
    if bytes <= PYTHON_METADATA_BYTES_MAX {
        return Ok(());
    }
    too_large(format!(
        "`{}` is too large: maximum {PYTHON_METADATA_BYTES_MAX} bytes; shorten the readme",
        shown(path)
    ))
}

fn has_no<T>(path: &str) -> Result<T, Rejection> {
    invalid(format!(
        "the archive has no file `{}`; build it with `uv build` or `python -m build`",
        shown(path)
    ))
}

#[cfg(test)]
mod tests {
    use std::fs;
    use std::io::Cursor;

    use insta::assert_snapshot;

    use super::*;
    use crate::archive::test_archives::{tar_gz, zip};

    const METADATA: &[u8] =
        b"Metadata-Version: 2.1\nName: acme-kit\nVersion: 1.0\nSummary: Tools\n";
    const INFO: &str = "acme_kit-1.0.dist-info";

    fn published(form: &Fields, file: Vec<u8>) -> String {
        match upload(form, Cursor::new(file)) {
            Ok(found) => {
                let facts = String::from_utf8(found.facts).unwrap();
                let more = found.more_files.iter().map(|file| file.name.as_str());
                let more: Vec<&str> = more.collect();
                let (package, version) = (found.package, found.version);
                format!("{package} {version} {} {facts} {more:?}", found.description)
            }
            Err(refused) => format!("{:?}: {refused}", refused.kind),
        }
    }

    fn named(file_name: &str) -> Fields {
        Fields { file_name: file_name.to_owned(), ..Fields::default() }
    }

    /// A wheel with these files in addition to what each must have.
    fn wheel(more: &[(&str, &[u8])]) -> Vec<u8> {
        let path = |name| format!("{INFO}/{name}");
        let (metadata, wheel, record) = (path("METADATA"), path("WHEEL"), path("RECORD"));
        let files = [(&*metadata, METADATA), (&*wheel, b"x"), (&*record, b"y")];
        zip(&[&files, more].concat())
    }

    #[test]
    fn packages_of_every_builder_are_accepted() {
        let builders = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/pypi");
        let mut found = 0;
        for builder in fs::read_dir(builders).unwrap() {
            for file in fs::read_dir(builder.unwrap().path()).unwrap() {
                let path = file.unwrap().path();
                let file_name = path.file_name().unwrap().to_str().unwrap();
                let result = published(&named(file_name), fs::read(&path).unwrap());
                let begins = "pypi:acme-kit 1.0.0rc1 ";
                assert!(result.starts_with(begins), "{path:?}: {result}");
                let is_wheel = path.extension().is_some_and(|it| it == "whl");
                assert_eq!(result.contains(".whl.metadata"), is_wheel, "{result}");
                found += 1;
            }
        }
        assert_eq!(found, 13);
    }

    #[test]
    fn names_and_versions_agree_in_every_spelling() {
        let source = || tar_gz(&[("Acme.Kit-1.0/PKG-INFO", METADATA)]);
        for file_name in ["Acme.Kit-1.0.tar.gz", "acme-kit-v1.0.0.tar.gz", "acme_kit-1.tar.gz"] {
            let form = Fields {
                name: Some("ACME__kit".to_owned()),
                version: Some("1.0.0".to_owned()),
                ..named(file_name)
            };
            assert_eq!(published(&form, source()), "pypi:acme-kit 1.0 Tools {} []");
        }
        assert_snapshot!(published(&named("acme_kit-1.1.tar.gz"), source()), @"Invalid: the file name `acme_kit-1.1.tar.gz` does not match its metadata: expected one such as `acme_kit-1.0.tar.gz`");
        assert_snapshot!(published(&named("kit-1.0.tar.gz"), source()), @"Invalid: the file name `kit-1.0.tar.gz` does not match its metadata: expected one such as `acme_kit-1.0.tar.gz`");
        assert_snapshot!(published(&named("acme_kit-1.0.egg"), source()), @"Invalid: cannot publish `acme_kit-1.0.egg`: expected a wheel, such as `acme_kit-1.0-py3-none-any.whl`, or a source archive, such as `acme_kit-1.0.tar.gz`");
        assert_snapshot!(published(&named("acme kit-1.0.tar.gz"), source()), @"Invalid: cannot publish `acme kit-1.0.tar.gz`: expected a wheel, such as `acme_kit-1.0-py3-none-any.whl`, or a source archive, such as `acme_kit-1.0.tar.gz`");
        let form = |name: &str, version: &str| Fields {
            name: Some(name.to_owned()),
            version: Some(version.to_owned()),
            ..named("acme_kit-1.0.tar.gz")
        };
        assert_snapshot!(published(&form("kit", "1.0"), source()), @"Invalid: the upload is about `kit`, but `Acme.Kit-1.0/PKG-INFO` about `acme-kit`");
        assert_snapshot!(published(&form("acme-kit", "1.0rc1"), source()), @"Invalid: the upload is about version 1.0rc1, but `Acme.Kit-1.0/PKG-INFO` about 1.0");

        let is_accepted =
            |file_name: &str| published(&named(file_name), wheel(&[])).starts_with("pypi:");
        for file_name in [
            "acme_kit-1.0-py3-none-any.whl",
            "Acme.Kit-1.0.0-1build-cp39-abi3-manylinux_2_17_x86_64.manylinux2014_x86_64.whl",
        ] {
            assert!(is_accepted(file_name), "{file_name}");
        }
        for file_name in [
            "acme-kit-1.0-py3-none-any.whl",
            "acme_kit-1.0-x1-py3-none-any.whl",
            "acme_kit-1.0-py3-none.whl",
            "acme_kit-1.0-py3--any.whl",
            "acme_kit-2.0-py3-none-any.whl",
        ] {
            assert!(!is_accepted(file_name), "{file_name}");
        }
    }

    #[test]
    fn local_and_old_versions_are_accepted() {
        for (version, file_name) in [
            ("1!1.0+ubuntu.1", "kit-1!1.0+ubuntu.1.tar.gz"),
            ("1.0+ubuntu-1", "kit-1.0+ubuntu_1-py3-none-any.whl"),
            ("1.0-1", "kit-1.0-1.tar.gz"),
        ] {
            let metadata = format!("Name: kit\nVersion: {version}\n");
            let metadata = metadata.as_bytes();
            let file = if file_name.ends_with(".whl") {
                zip(&[
                    ("k.dist-info/METADATA", metadata),
                    ("k.dist-info/WHEEL", b""),
                    ("k.dist-info/RECORD", b""),
                ])
            } else {
                tar_gz(&[("kit/PKG-INFO", metadata)])
            };
            let result = published(&named(file_name), file);
            assert!(result.starts_with("pypi:kit 1"), "{file_name}: {result}");
        }
    }

    #[test]
    fn incomplete_and_ambiguous_wheels_are_refused() {
        let refused = |file| published(&named("acme_kit-1.0-py3-none-any.whl"), file);
        assert_snapshot!(refused(zip(&[("acme_kit.py", b"")])), @"Invalid: the wheel has no folder `*.dist-info`; build it with `uv build` or `python -m build`");
        assert_snapshot!(refused(zip(&[("acme_kit-1.0.dist-info/METADATA", METADATA)])), @"Invalid: the archive has no file `acme_kit-1.0.dist-info/WHEEL`; build it with `uv build` or `python -m build`");
        assert_snapshot!(refused(wheel(&[("other-1.0.dist-info/METADATA", METADATA)])), @"Invalid: the wheel contains two packages: `acme_kit-1.0.dist-info` and `other-1.0.dist-info`");
        assert_snapshot!(refused(wheel(&[("acme_kit-1.0.dist-info/METADATA", METADATA)])), @"Invalid: the archive contains `acme_kit-1.0.dist-info/METADATA` twice");
        assert_snapshot!(refused(b"not an archive".to_vec()), @"Invalid: the archive is corrupt, or not what its name says (Missing end of central directory)");
        let long = vec![b'x'; 1 << 21];
        let long = zip(&[
            ("k.dist-info/METADATA", &long),
            ("k.dist-info/WHEEL", b""),
            ("k.dist-info/RECORD", b""),
        ]);
        assert_snapshot!(refused(long), @"TooLarge: `k.dist-info/METADATA` is too large: maximum 1048576 bytes; shorten the readme");
    }

    #[test]
    fn incomplete_and_ambiguous_source_archives_are_refused() {
        let refused = |file| published(&named("acme_kit-1.0.tar.gz"), file);
        assert_snapshot!(refused(tar_gz(&[("kit/setup.py", b"")])), @"Invalid: the archive has no file `kit/PKG-INFO`; build it with `uv build` or `python -m build`");
        assert_snapshot!(refused(tar_gz(&[("kit/PKG-INFO", METADATA), ("setup.py", b"")])), @"Invalid: the archive contains `setup.py`, which is not in the same folder as its other files");
        assert_snapshot!(refused(tar_gz(&[("kit/PKG-INFO", METADATA), ("kit/PKG-INFO", METADATA)])), @"Invalid: the archive contains `kit/PKG-INFO` twice");
        let complete = tar_gz(&[("kit/PKG-INFO", METADATA)]);
        assert_snapshot!(refused([&complete[..], b"more"].concat()), @"Invalid: the archive contains data after its end");
        assert!(refused(complete[..complete.len() - 9].to_vec()).contains("is corrupt"));
        let zipped = |files: &[(&str, &[u8])]| published(&named("acme_kit-1.0.zip"), zip(files));
        assert_snapshot!(zipped(&[("kit/PKG-INFO", METADATA)]), @"pypi:acme-kit 1.0 Tools {} []");
        assert_snapshot!(zipped(&[("kit/PKG-INFO", METADATA), ("x/y", b"")]), @"Invalid: the archive contains `x/y`, which is not in the same folder as its other files");
        assert_snapshot!(zipped(&[]), @"Invalid: the archive has no file `PKG-INFO`; build it with `uv build` or `python -m build`");
    }
}
