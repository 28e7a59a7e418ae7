//! Validates the tarballs of other registries. Their authors cannot change them any more, so everything is accepted that cargo unpacks. Only
//! what could lead out of the package is refused, and what other tools would read as other files.

mod pax;

use std::io::{BufRead, BufReader, Read};

use flate2::bufread::GzDecoder;

use super::paths::leads_out;
use super::{BoundedReader, Bounds, read_raw_entries};
use crate::krate::licenses::license_in;
use crate::krate::version::Version;
use crate::limits::MANIFEST_BYTES_MAX;
use crate::rejection::{Rejection, invalid, shown, too_large};
use pax::Extension;

/// No system has longer paths.
const PATH_BYTES_MAX: u64 = 4096;
/// Maximum size of an extension header.
const EXTENSION_BYTES_MAX: u64 = 1 << 20;

/// Validates the tarball of another registry. The operator's limits do not apply, only those of cargo. `name` is spelled as in that
/// registry, because the archive's directory contains it. Returns the license in the manifest, which is empty if the manifest names none.
pub fn validate_mirrored_tarball(
    tarball: impl Read,
    tarball_bytes: u64,
    name: &str,
    version: &Version,
) -> Result<String, Rejection> {
    let bytes_max = Bounds::of(u64::MAX, u64::MAX, tarball_bytes).unpacked_bytes_max;
    let mut archive = tar::Archive::new(BoundedReader {
        inner: GzDecoder::new(BufReader::new(tarball)),
        left: bytes_max,
        exceeded: false,
    });
    let mut walk = Walk {
        root: format!("{name}-{version}"),
        long_name: None,
        extension: Extension::default(),
        manifest: None,
    };
    let walked = walk.all(&mut archive);
    let mut unpacked = archive.into_inner();
    let ended = walked.and_then(|()| must_end(&mut unpacked));
    if unpacked.exceeded {
        return too_large(format!(
            "the tarball unpacks to more than {bytes_max} bytes, which cargo does not allow"
        ));
    }
    ended?;
    match walk.manifest {
        Some(manifest) => Ok(license_in(&manifest)),
        None => invalid(format!("the tarball has no `{}/Cargo.toml`", walk.root)),
    }
}

struct Walk {
    /// `{name}-{version}`.
    root: String,
    /// Name from a GNU long-name entry. It applies to the next file or directory, and so does the extension.
    long_name: Option<Vec<u8>>,
    extension: Extension,
    /// Text of the last Cargo.toml, which replaces earlier ones when cargo unpacks the tarball.
    manifest: Option<String>,
}

impl Walk {
    fn all<R: Read>(&mut self, archive: &mut tar::Archive<R>) -> Result<(), Rejection> {
        for entry in read_raw_entries(archive).map_err(unreadable)? {
            let mut entry = entry.map_err(unreadable)?;
            match entry.header().entry_type().as_byte() {
                b'L' => self.read_long_name(&mut entry)?,
                b'x' => self.read_extension(&mut entry)?,
                b'0' | 0 | b'5' => self.add(&mut entry)?,
                _ => return refuse_type(&entry),
            }
        }
        if self.long_name.is_none() && self.extension == Extension::default() {
            Ok(())
        } else {
            ambiguous("its last entry describes one that does not follow")
        }
    }

    fn read_long_name<R: Read>(&mut self, entry: &mut tar::Entry<'_, R>) -> Result<(), Rejection> {
        let mut name = content(entry, PATH_BYTES_MAX)?;
        if name.last() == Some(&0) {
            name.pop();
        }
        let is_odd = self.long_name.is_some()
            || entry.header().as_gnu().is_none()
            || name.is_empty()
            // Some tools would apply it to this entry.
            || self.extension.bytes.is_some();
        if is_odd {
            return ambiguous("it contains an unusual long file name");
        }
        self.long_name = Some(name);
        Ok(())
    }

    fn read_extension<R: Read>(&mut self, entry: &mut tar::Entry<'_, R>) -> Result<(), Rejection> {
        let records = content(entry, EXTENSION_BYTES_MAX)?;
        let is_first = self.extension == Extension::default();
        match Extension::parse(&records).filter(|_| is_first) {
            Some(extension) => self.extension = extension,
            None => return ambiguous("it contains an unusual PAX extension"),
        }
        Ok(())
    }

    /// Adds a file or a directory.
    fn add<R: Read>(&mut self, entry: &mut tar::Entry<'_, R>) -> Result<(), Rejection> {
        let extension = std::mem::take(&mut self.extension);
        if extension.bytes.is_some_and(|bytes| bytes != entry.size()) {
            return ambiguous("it contains an entry with two sizes");
        }
        let path = match (self.long_name.take(), extension.path) {
            (Some(_), Some(_)) => return ambiguous("it contains an entry with two paths"),
            (Some(path), None) | (None, Some(path)) => path,
            (None, None) => entry.header().path_bytes().into_owned(),
        };
        let is_directory = entry.header().entry_type().is_dir() || path.ends_with(b"/");
        if is_directory && entry.size() != 0 {
            return ambiguous("it contains a directory with data");
        }
        let below = self.below_root(&path)?;
        if below.is_empty() && !is_directory {
            return ambiguous("it contains a file in place of its directory");
        }
        // Some old tarballs have another case. On Windows and macOS, cargo can build them.
        let is_exact = below == "Cargo.toml";
        let is_manifest = is_exact || (self.manifest.is_none() && is_spelled_differently(&below));
        if is_manifest && !is_directory {
            let text = content(entry, MANIFEST_BYTES_MAX)?;
            self.manifest = Some(String::from_utf8_lossy(&text).into_owned());
        }
        Ok(())
    }

    /// Returns the path in the package, without what has no meaning. cargo also requires that all paths begin with the same directory.
    fn below_root(&self, path: &[u8]) -> Result<String, Rejection> {
        let path = String::from_utf8_lossy(path);
        let mut components = path.split('/');
        if components.next() != Some(self.root.as_str()) {
            return invalid(format!(
                "the tarball contains `{}`, which is not under `{}/`",
                shown(&path),
                self.root,
            ));
        }
        let components: Vec<&str> =
            components.filter(|component| !matches!(*component, "" | ".")).collect();
        if path.contains('\0') || components.iter().any(|component| leads_out(component)) {
            return invalid(format!(
                "the tarball contains the path `{}`, which can point outside the package",
                shown(&path),
            ));
        }
        Ok(components.join("/"))
    }
}

fn is_spelled_differently(path: &str) -> bool {
    path.eq_ignore_ascii_case("Cargo.toml")
}

fn content<R: Read>(entry: &mut tar::Entry<'_, R>, bytes_max: u64) -> Result<Vec<u8>, Rejection> {
    let mut content = Vec::new();
    if entry.size() <= bytes_max {
        entry.read_to_end(&mut content).map_err(unreadable)?;
        return Ok(content);
    }
    too_large(format!(
        "the tarball's `{}` is too large: {} bytes, maximum {bytes_max}",
        shown(&String::from_utf8_lossy(&entry.header().path_bytes())),
        entry.size(),
    ))
}

/// Newer versions of cargo refuse these entries, too.
fn refuse_type<R: Read>(entry: &tar::Entry<'_, R>) -> Result<(), Rejection> {
    invalid(format!(
        "the tarball contains {} (`{}`), which can point outside the package or is no file at all. Newer versions of cargo refuse it, too",
        super::type_name(entry.header().entry_type().as_byte()),
        shown(&String::from_utf8_lossy(&entry.header().path_bytes())),
    ))
}

/// All tools stop at the end marker of the archive, so what follows does not matter. Without a marker, some would also read the next gzip
/// member.
fn must_end<R: BufRead>(unpacked: &mut BoundedReader<GzDecoder<R>>) -> Result<(), Rejection> {
    // The marker has two blocks, of which one is read.
    if unpacked.read(&mut [0]).map_err(unreadable)? != 0 {
        return Ok(());
    }
    let packed = unpacked.inner.get_mut();
    loop {
        let rest = packed.fill_buf().map_err(unreadable)?;
        if rest.is_empty() {
            return Ok(());
        }
        if rest.iter().any(|byte| *byte != 0) {
            return ambiguous("it contains data after its end");
        }
        let read = rest.len();
        packed.consume(read);
    }
}

fn ambiguous<T>(why: &str) -> Result<T, Rejection> {
    invalid(format!("some tools would find other files in the tarball than cargo, because {why}"))
}

fn unreadable(error: std::io::Error) -> Rejection {
    Rejection::invalid(format!(
        "the tarball is corrupt or not a gzipped tar archive ({})",
        shown(&error.to_string()),
    ))
}

#[cfg(test)]
mod tests {
    use insta::assert_snapshot;

    use super::*;
    use crate::test_registry::{archive, entry, gzip, version};

    fn manifest(license: &str) -> Vec<u8> {
        let text = format!("package.license = '{license}'");
        entry(b'0', "foo-1.0.0/Cargo.toml", text.as_bytes())
    }

    fn validate(tarball: &[u8]) -> String {
        let bytes = tarball.len() as u64;
        match validate_mirrored_tarball(tarball, bytes, "foo", &version("1.0.0")) {
            Ok(license) => license,
            Err(refused) => refused.sentence,
        }
    }

    /// Checks a tarball with the manifest and these entries.
    fn with(entries: &[Vec<u8>]) -> String {
        validate(&gzip(&archive(&[&[manifest("MIT")], entries].concat())))
    }

    fn file(path: &str) -> Vec<u8> {
        entry(b'0', path, b"content")
    }

    /// An extension header with these records, each without its length.
    fn extension(records: &[&str]) -> Vec<u8> {
        let mut text = String::new();
        for record in records {
            let rest = record.len() + 2;
            let estimate = (rest + 1).to_string().len();
            let digits = (rest + estimate).to_string().len();
            text.push_str(&format!("{} {record}\n", rest + digits));
        }
        entry(b'x', "PaxHeaders/x", text.as_bytes())
    }

    #[test]
    fn everything_that_cargo_unpacks_is_accepted() {
        let long = format!("foo-1.0.0/{}", "long/".repeat(300));
        let directory = entry(b'5', "foo-1.0.0/src", b"");
        let cases: [&[Vec<u8>]; 12] = [
            &[extension(&[&format!("path={long}x")]), file("short")],
            &[extension(&["mtime=1700000000.123", "size=7", "comment=\n"]), file("foo-1.0.0/x")],
            &[
                extension(&["SCHILY.xattr.user.a=b"]),
                entry(b'L', "x", b"foo-1.0.0/x\0"),
                file("short"),
            ],
            &[entry(b'L', "x", long.as_bytes()), entry(b'0', "short", b"")],
            &[file("foo-1.0.0/./src//lib.rs"), file("foo-1.0.0/src/lib.rs")],
            &[file("foo-1.0.0/tests/std::vec/ab:c"), file("foo-1.0.0/a\\b")],
            &[file("foo-1.0.0/nul"), file("foo-1.0.0/a?")],
            &[directory.clone(), directory],
            &[entry(b'0', "foo-1.0.0/src/", b"")],
            &[entry(b'0', "foo-1.0.0/cargo.toml", b"package.license = 'GPL-2.0'")],
            &[vec![0; 512], file("anything")],
            &[],
        ];
        for case in cases {
            assert_eq!(with(case), "MIT", "{case:?}");
        }
        let good = archive(&[manifest("MIT")]);
        for end in [&[0; 700][..], &gzip(b"more"), b"noise"] {
            assert_eq!(validate(&[&gzip(&good)[..], end].concat()), "MIT");
        }
        assert_eq!(validate(&[&gzip(&manifest("MIT"))[..], &[0; 9]].concat()), "MIT");
    }

    #[test]
    fn the_last_manifest_counts() {
        assert_eq!(with(&[manifest("Apache-2.0")]), "Apache-2.0");
        let other_case = entry(b'0', "foo-1.0.0/cargo.toml", b"package.license = 'MIT'");
        let only = |entries: &[Vec<u8>]| validate(&gzip(&archive(entries)));
        assert_eq!(only(std::slice::from_ref(&other_case)), "MIT");
        assert_eq!(only(&[other_case, manifest("ISC")]), "ISC");
        assert_snapshot!(only(&[file("foo-1.0.0/src/Cargo.toml")]), @"the tarball has no `foo-1.0.0/Cargo.toml`");
    }

    #[test]
    fn no_path_leads_out_of_the_package() {
        for path in [
            "foo-1.0.0/../x",
            "foo-1.0.0/src/..",
            "foo-1.0.0/a\\..\\..\\x",
            "foo-1.0.0/.. /x",
            "foo-1.0.0/C:/x",
            "foo-1.0.0/a\\c:x",
            "foo-1.0.0/\\\\server/share",
        ] {
            let refused = with(&[file(path)]);
            assert!(refused.contains("can point outside"), "{path}: {refused}");
            let refused = with(&[extension(&[&format!("path={path}")]), file("foo-1.0.0/x")]);
            assert!(refused.contains("can point outside"), "{path}: {refused}");
        }
        assert_snapshot!(with(&[file("Foo-1.0.0/x")]), @"the tarball contains `Foo-1.0.0/x`, which is not under `foo-1.0.0/`");
        assert_snapshot!(with(&[file("/etc/passwd")]), @"the tarball contains `/etc/passwd`, which is not under `foo-1.0.0/`");
        assert_snapshot!(with(&[entry(b'2', "foo-1.0.0/x", b"")]), @"the tarball contains a symbolic link (`foo-1.0.0/x`), which can point outside the package or is no file at all. Newer versions of cargo refuse it, too");
        for kind in (1..=u8::MAX).filter(|kind| !b"05Lx".contains(kind)) {
            let refused = with(&[entry(kind, "foo-1.0.0/x", b"")]);
            assert!(refused.contains("Newer versions of cargo"), "{kind}");
        }
    }

    #[test]
    fn all_tools_find_the_same_files() {
        let x = || file("foo-1.0.0/x");
        let long = || entry(b'L', "x", b"foo-1.0.0/long\0");
        let cases: [&[Vec<u8>]; 12] = [
            &[extension(&["size=512"]), x()],
            &[extension(&["size=0"]), x()],
            &[extension(&["size=7"]), long(), x()],
            &[extension(&["path=foo-1.0.0/a", "path=foo-1.0.0/b"]), x()],
            &[extension(&["comment=\n20 path=foo-1.0.0/a"]), x()],
            &[extension(&["GNU.sparse.realsize=9"]), x()],
            &[extension(&["path=foo-1.0.0/a"]), long(), x()],
            &[extension(&["mtime=1"]), extension(&["mtime=1"]), x()],
            &[entry(b'x', "x", b"9 a=b\n"), x()],
            &[long(), long(), x()],
            &[long()],
            &[entry(b'5', "foo-1.0.0/src/", b"content")],
        ];
        for case in cases {
            let refused = with(case);
            assert!(refused.starts_with("some tools"), "{refused}: {case:?}");
        }
        // There is no end marker, so many tools continue with the second member.
        let two = [gzip(&manifest("MIT")), gzip(&archive(&[x()]))].concat();
        assert_snapshot!(validate(&two), @"some tools would find other files in the tarball than cargo, because it contains data after its end");
    }
}
