//! Turns the archive of a repository into that of a module. `git archive` writes the first, and clients accept only the second.

use std::collections::BTreeMap;
use std::io::{self, Read, Seek, SeekFrom, Write};

use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use cratekeeper_domain::format::go::version;
use cratekeeper_domain::rejection::{invalid, too_large};
use cratekeeper_domain::{PackageId, Rejection};
use flate2::Compression;
use flate2::write::DeflateEncoder;
use rawzip::{CompressionMethod, ReaderAt, ZipArchiveWriter};
use sha2::{Digest, Sha256};

use super::commit::id_in;
use super::contents::{Contents, folder_of_go_mod};
use super::facts::Facts;
use super::go_mod::GoMod;
use super::retractions::Retractions;
use crate::archive::zip::Zip;
use crate::archive::{unpacked_bytes_max, zip};
use crate::package::{SmallFile, ValidatedFile};

/// Maximum size of all files of a module. `go` rejects larger ones.
pub(super) const MODULE_BYTES_MAX: u64 = 500 * 1024 * 1024;
/// Clients request this file for every version that a build considers.
pub(super) const GO_MOD_BYTES_MAX: u64 = 1024 * 1024;

/// Reads the archive of a repository, or of a part of it, and writes that of the module. Both have the same hash in `go.sum`.
pub fn module_zip(
    id: &PackageId,
    version: &str,
    mut archive: impl Read + Seek,
    to: impl Write,
) -> Result<ValidatedFile, Rejection> {
    let module = id.name();
    version::check(module, version)?;
    let bytes = archive.seek(SeekFrom::End(0)).or_else(failed)?;
    let archive = zip::open(archive, unpacked_bytes_max(bytes))?;
    let contents = contents(&archive)?;
    let chosen = contents.choose(module, version)?;
    let go_mod = match chosen.get("go.mod") {
        Some(path) => read_go_mod(&archive, path)?,
        None => format!("module {module}\n").into_bytes(),
    };
    let sum = write(&archive, &chosen, &format!("{module}@{version}/"), to)?;
    let commit = id_in(&archive.comment).unwrap_or_default();
    let facts = Facts::new(sum, &go_mod, commit);
    Ok(ValidatedFile {
        package: id.clone(),
        version: version.to_owned(),
        file_name: format!("{version}.zip"),
        description: String::new(),
        facts: serde_json::to_vec(&facts).unwrap_or_default(),
        build: String::new(),
        more_files: vec![SmallFile {
            name: format!("{version}.mod"),
            // Other versions stay retracted.
            outlives_version: !Retractions::parse(&go_mod).is_empty(),
            content: go_mod,
        }],
    })
}

fn contents<R: ReaderAt>(archive: &Zip<R>) -> Result<Contents<'_>, Rejection> {
    let files = archive.files.iter().map(|(path, file)| (path, file.is_link));
    let mut contents = Contents { files: files.collect(), go_mods: BTreeMap::new() };
    for (path, is_link) in &contents.files {
        if let Some(folder) = folder_of_go_mod(path).filter(|_| !is_link) {
            let go_mod = GoMod::parse(&read_go_mod(archive, path)?);
            contents.go_mods.insert(folder, go_mod);
        }
    }
    Ok(contents)
}

fn read_go_mod<R: ReaderAt>(archive: &Zip<R>, path: &str) -> Result<Vec<u8>, Rejection> {
    let mut text = Vec::new();
    let file = archive.files.get(path);
    if file.is_some_and(|file| file.bytes > GO_MOD_BYTES_MAX) {
        return too_large(format!("`{path}` is too large: maximum 1 MiB"));
    }
    if let Some(file) = file {
        archive.unpack(path, file, &mut text)?;
    }
    Ok(text)
}

/// Writes the archive of a module, and returns its hash in `go.sum`. The archive contains no times, so the same files result in the same archive,
/// until another release compresses them differently.
fn write<R: ReaderAt>(
    archive: &Zip<R>,
    chosen: &BTreeMap<&str, &str>,
    prefix: &str,
    to: impl Write,
) -> Result<String, Rejection> {
    let mut left = MODULE_BYTES_MAX;
    let mut written = ZipArchiveWriter::new(to);
    let mut sum = Sha256::new();
    for (path, source) in chosen {
        let Some(file) = archive.files.get(source) else {
            continue;
        };
        left = match left.checked_sub(file.bytes) {
            Some(left) => left,
            None => return too_large("the module is too large: `go` allows 500 MiB"),
        };
        let name = format!("{prefix}{path}");
        let new = written.new_file(&name);
        let new = new.compression_method(CompressionMethod::DEFLATE);
        let (mut entry, checksum) = new.start().or_else(failed)?;
        let (hash, checksum) = {
            let mut packed = HashingWriter {
                to: checksum.wrap(DeflateEncoder::new(&mut entry, Compression::default())),
                hash: Sha256::new(),
            };
            archive.unpack(source, file, &mut packed)?;
            let HashingWriter { to, hash } = packed;
            let (packed, checksum) = to.finish().or_else(failed)?;
            packed.finish().or_else(failed)?;
            (hex::encode(hash.finalize()), checksum)
        };
        sum.update(format!("{hash}  {name}\n"));
        entry.finish(checksum).or_else(failed)?;
    }
    written.finish().or_else(failed)?;
    Ok(format!("h1:{}", BASE64_STANDARD.encode(sum.finalize())))
}

/// Computes the hash of what is written.
pub(super) struct HashingWriter<W> {
    pub(super) to: W,
    pub(super) hash: Sha256,
}

impl<W: Write> Write for HashingWriter<W> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let written = self.to.write(bytes)?;
        self.hash.update(&bytes[..written]);
        Ok(written)
    }

    fn flush(&mut self) -> io::Result<()> {
        self.to.flush()
    }
}

/// The caller knows why its files cannot be read or written.
fn failed<T>(error: impl std::fmt::Display) -> Result<T, Rejection> {
    invalid(format!("cannot rewrite the archive: {error}"))
}

#[cfg(test)]
mod tests {
    use std::io::Cursor;

    use insta::assert_snapshot;

    use super::*;
    use crate::archive::test_archives::zip as packed;

    const GO_MOD: &str = "module example.com/kit\n";

    /// Returns the name and the content of each file in the archive of the module, and then its `go.mod`.
    fn rewritten(version: &str, uploaded: &[u8]) -> Result<Vec<(String, String)>, Rejection> {
        let id = PackageId::parse("go:example.com/kit")?;
        let mut written = Vec::new();
        let file = module_zip(&id, version, Cursor::new(uploaded), &mut written)?;
        assert_eq!(file.file_name, format!("{version}.zip"));
        let mut again = Vec::new();
        module_zip(&id, version, Cursor::new(&written), &mut again)?;
        assert_eq!(written, again);
        let archive = zip::open(Cursor::new(written), 10_000)?;
        let mut files = Vec::new();
        for (path, file) in archive.files.iter() {
            let mut content = Vec::new();
            archive.unpack(path, file, &mut content)?;
            files.push((path.to_owned(), String::from_utf8(content).unwrap()));
        }
        let [go_mod] = &file.more_files[..] else {
            panic!("{:?}", file.more_files);
        };
        let content = String::from_utf8(go_mod.content.clone()).unwrap();
        files.push((go_mod.name.clone(), content));
        Ok(files)
    }

    fn refusal(version: &str, uploaded: &[u8]) -> String {
        let refused = rewritten(version, uploaded).unwrap_err();
        format!("{:?}: {refused}", refused.kind)
    }

    #[test]
    fn the_archive_of_a_repository_becomes_that_of_a_module() {
        let files = [("a/", &b""[..]), ("a/b.go", b"package a\n"), ("go.mod", GO_MOD.as_bytes())];
        let expected = [
            ("example.com/kit@v1.0.0/a/b.go", "package a\n"),
            ("example.com/kit@v1.0.0/go.mod", GO_MOD),
            ("v1.0.0.mod", GO_MOD),
        ];
        let expected = expected.map(|(name, content)| (name.to_owned(), content.to_owned()));
        assert_eq!(rewritten("v1.0.0", &packed(&files)).unwrap(), expected);
        let old = rewritten("v2.0.0+incompatible", &packed(&[("a.go", b"")])).unwrap();
        assert_eq!(old[1].1, GO_MOD);
    }

    /// After an upgrade, a repeated publish is recognized by it.
    #[test]
    fn the_hash_is_that_in_go_sum() {
        let uploaded = packed(&[("a/b.go", b"package a\n"), ("go.mod", GO_MOD.as_bytes())]);
        let id = PackageId::parse("go:example.com/kit").unwrap();
        let file = module_zip(&id, "v1.0.0", Cursor::new(uploaded), io::sink()).unwrap();
        let facts = String::from_utf8(file.facts).unwrap();
        assert_snapshot!(facts, @r#"{"sum":"h1:pxuLM9/yl1UXou3/M6vG7onAlg+qn8oZIW+dm5Ptfq4="}"#);
    }

    #[test]
    fn invalid_archives_are_refused() {
        assert_snapshot!(refusal("v1.0.0", b"no archive"), @"Invalid: the archive is corrupt, or not what its name says (Missing end of central directory)");
        let good = packed(&[("go.mod", GO_MOD.as_bytes())]);
        assert_snapshot!(refusal("v2.0.0", &good), @"Invalid: version v2.0.0 does not belong to the module `example.com/kit`: expected v0 or v1; the path of version 2 ends with `/v2`, also in its go.mod");
        let large = [GO_MOD.as_bytes(), &[b' '; GO_MOD_BYTES_MAX as usize]].concat();
        assert_snapshot!(refusal("v1.0.0", &packed(&[("go.mod", &large)])), @"TooLarge: `go.mod` is too large: maximum 1 MiB");
    }
}
