//! Validates and packs the output of `cargo doc`.

use std::collections::BTreeMap;
use std::io::{self, BufRead, BufReader, Read};

use cratekeeper_domain::limits::{DOCS_BYTES_MAX, DOCS_FILES_MAX, DOCS_UNPACKED_BYTES_MAX};
use cratekeeper_domain::rejection::{invalid, too_large};
use cratekeeper_domain::{CrateName, Rejection, shown};
use flate2::Compression;
use flate2::bufread::MultiGzDecoder;
use flate2::write::GzEncoder;

use super::archive;
use super::dependencies::{self, Dependencies};
use crate::archive::{corrupt, tar};

/// Folder with the scripts, styles and fonts of rustdoc. Their names contain a checksum.
pub const STATIC_FILES: &str = "static.files/";

const FIRST_PAGE: &str = "/index.html";
const GZIP_START: [u8; 2] = [0x1f, 0x8b];
/// A file needs at least this much in an archive, in addition to its content.
const HEADER_BYTES: u64 = 512;

/// Documentation as it is stored.
#[derive(Debug)]
pub struct PackedDocs {
    /// Folder with the first page.
    pub library: String,
    /// An archive for [`super::DocsArchive`].
    pub pages: Vec<u8>,
    /// Another one with the folder [`STATIC_FILES`], unless there is none.
    pub static_files: Option<Vec<u8>>,
}

/// Packs a gzip-compressed tar archive of `target/doc`.
pub fn pack(upload: impl Read, krate: &CrateName) -> Result<PackedDocs, Rejection> {
    let mut upload = BufReader::new(upload);
    let start = upload.fill_buf().map_err(|error| corrupt(&error))?;
    if !start.starts_with(&GZIP_START) {
        return invalid(format!("this is not a gzip-compressed archive; {}", how_to_pack()));
    }
    let mut files = Files::default();
    let mut libraries = Dependencies::default();
    let unpacked = MultiGzDecoder::new(upload);
    tar::read_files(unpacked, DOCS_UNPACKED_BYTES_MAX, |path, content| {
        let name = path.rsplit('/').next().unwrap_or(path);
        if name.starts_with('.') {
            // cargo leaves a lock file there, and macOS adds files of its own.
            return Ok(());
        }
        if path == dependencies::FILE {
            let json = dependencies::read(content)?;
            libraries = Dependencies::parse(&json)?;
            return files.add(path, &mut &json[..]);
        }
        files.add(path, content)
    })?;
    let library = files.library(&libraries, krate)?;
    let mut pages = files.packed;
    // The character after a slash is the next greater one.
    let mut static_files = pages.split_off(STATIC_FILES);
    pages.append(&mut static_files.split_off("static.files0"));
    let write = |files| archive::write(files).map_err(|error| corrupt(&error));
    Ok(PackedDocs {
        library,
        pages: write(pages)?,
        static_files: if static_files.is_empty() { None } else { Some(write(static_files)?) },
    })
}

/// Compressed files by path.
#[derive(Default)]
struct Files {
    packed: BTreeMap<String, Vec<u8>>,
    bytes: u64,
}

impl Files {
    fn add(&mut self, path: &str, content: &mut dyn Read) -> Result<(), Rejection> {
        if self.packed.len() == DOCS_FILES_MAX {
            return too_large(format!(
                "the documentation is too large: maximum {DOCS_FILES_MAX} files"
            ));
        }
        let mut encoder = GzEncoder::new(Vec::new(), Compression::default());
        let packed = io::copy(content, &mut encoder).and_then(|_| encoder.finish());
        let mut packed = packed.map_err(|error| corrupt(&error))?;
        packed.shrink_to_fit();
        self.bytes += HEADER_BYTES + packed.len() as u64;
        if DOCS_BYTES_MAX < self.bytes {
            return too_large(format!(
                "the documentation is too large: maximum {DOCS_BYTES_MAX} bytes after compression"
            ));
        }
        match self.packed.insert(path.to_owned(), packed) {
            Some(_) => invalid(format!("the archive contains `{}` twice", shown(path))),
            None => Ok(()),
        }
    }

    /// Returns the folder with the documentation of the crate: the one of its library, or of its program if it has no library.
    fn library(&self, libraries: &Dependencies, krate: &CrateName) -> Result<String, Rejection> {
        let usual = krate.as_str().replace('-', "_");
        let named = libraries.library_of(krate).into_iter();
        // The folder becomes a part of addresses.
        let is_library = |it: &&str| it.chars().all(|c| c.is_ascii_alphanumeric() || c == '_');
        let mut likely = named.chain([usual.as_str()]).filter(is_library);
        let is_documented = |it: &&str| self.packed.contains_key(&format!("{it}{FIRST_PAGE}"));
        if let Some(library) = likely.find(is_documented) {
            return Ok(library.to_owned());
        }
        let folders = self.packed.keys().filter_map(|it| it.strip_suffix(FIRST_PAGE));
        let mut documented = folders.filter(is_library);
        match (documented.next(), documented.next()) {
            (Some(only), None) => Ok(only.to_owned()),
            (Some(_), Some(_)) => invalid(format!(
                "the archive documents several libraries, and none is named `{usual}`; run `cratekeeper docs publish`, which knows their names"
            )),
            _ => {
                invalid(format!("the archive has no page `{usual}{FIRST_PAGE}`; {}", how_to_pack()))
            }
        }
    }
}

fn how_to_pack() -> &'static str {
    "run `cargo doc --no-deps`, and upload the output of `tar -cz -C target/doc .`"
}

#[cfg(test)]
mod tests {
    use std::io::Read;

    use flate2::read::GzDecoder;
    use insta::assert_snapshot;

    use super::super::DocsArchive;
    use super::*;
    use crate::archive::test_archives::tar_gz;

    fn packed(files: &[(&str, &[u8])]) -> Result<PackedDocs, Rejection> {
        pack(&tar_gz(files)[..], &CrateName::parse("Big-Anvils").unwrap())
    }

    fn refused(files: &[(&str, &[u8])]) -> String {
        let refused = packed(files).unwrap_err();
        format!("{:?}: {refused}", refused.kind)
    }

    fn text(archive: &DocsArchive, path: &str) -> Option<String> {
        let mut text = String::new();
        let mut unpacked = GzDecoder::new(archive.file(path)?);
        unpacked.read_to_string(&mut text).unwrap();
        Some(text)
    }

    const PAGE: (&str, &[u8]) = ("Big_Anvils/index.html", b"Anvils");

    #[test]
    fn files_are_packed_one_by_one_and_static_ones_apart() {
        let long = format!("Big_Anvils/{}.html", "a".repeat(200));
        let files: [(&str, &[u8]); 6] = [
            PAGE,
            (&long, b"long"),
            ("./static.files/main-1a2b.js", b"script"),
            ("static.filesystem", b"a page"),
            (".lock", b""),
            ("Big_Anvils/._index.html", b"of macOS"),
        ];
        let docs = packed(&files).unwrap();
        assert_eq!(docs.library, "Big_Anvils");
        let pages = DocsArchive::open(docs.pages.clone()).unwrap();
        assert_eq!(text(&pages, PAGE.0).unwrap(), "Anvils");
        assert_eq!(text(&pages, &long).unwrap(), "long");
        assert_eq!(text(&pages, "static.filesystem").unwrap(), "a page");
        for missing in ["static.files/main-1a2b.js", ".lock", "Big_Anvils"] {
            assert!(pages.file(missing).is_none(), "{missing}");
        }
        let shared = DocsArchive::open(docs.static_files.clone().unwrap()).unwrap();
        assert_eq!(text(&shared, "static.files/main-1a2b.js").unwrap(), "script");

        let mut reversed = files;
        reversed.reverse();
        let again = packed(&reversed).unwrap();
        assert!(again.pages == docs.pages && again.static_files == docs.static_files);
    }

    #[test]
    fn the_library_can_have_another_name_than_the_crate() {
        let library = |files: &[(&str, &[u8])]| packed(files).map(|docs| docs.library);
        let other: (&str, &[u8]) = ("anvil_core/index.html", b"");
        assert_eq!(library(&[other]).unwrap(), "anvil_core");
        assert_eq!(library(&[other, PAGE]).unwrap(), "Big_Anvils");
        let named = br#"{"anvil_core":{"package":"Big-Anvils","version":"1.0.0"}}"#;
        assert_eq!(library(&[other, PAGE, ("dependencies.json", named)]).unwrap(), "anvil_core");
        assert_snapshot!(refused(&[other, ("forge/index.html", b"")]), @"Invalid: the archive documents several libraries, and none is named `Big_Anvils`; run `cratekeeper docs publish`, which knows their names");
        assert_snapshot!(refused(&[("doc/Big_Anvils/index.html", b"")]), @"Invalid: the archive has no page `Big_Anvils/index.html`; run `cargo doc --no-deps`, and upload the output of `tar -cz -C target/doc .`");
    }

    #[test]
    fn libraries_belong_to_packages() {
        let json =
            br#"{"forge":{"package":"forge-metal","version":"2.0.0","registry":"registry+https://x"}}"#;
        let docs = packed(&[PAGE, ("dependencies.json", json)]).unwrap();
        let pages = DocsArchive::open(docs.pages).unwrap();
        let forge = pages.dependency("forge").unwrap();
        assert_eq!(
            (forge.package.as_str(), forge.registry.as_deref()),
            ("forge-metal", Some("https://x"))
        );
        assert!(pages.dependency("other").is_none());
        assert_snapshot!(refused(&[PAGE, ("dependencies.json", b"[]")]), @"Invalid: invalid dependencies.json: invalid type: sequence, expected a map at line 1 column 0");
    }

    #[test]
    fn hostile_archives_are_refused() {
        assert_snapshot!(refused(&[PAGE, PAGE]), @"Invalid: the archive contains `Big_Anvils/index.html` twice");
        assert_snapshot!(refused(&[PAGE, ("a", b"-> /etc/passwd")]), @"Invalid: the archive contains the link `a`; replace it by a file");
        assert_snapshot!(refused(&[("a\\..\\..\\b", b"")]), @r"Invalid: the archive contains the path `a\..\..\b`, which is too long or can point outside the package; rename the file");
        let plain = pack(&b"plain text"[..], &CrateName::parse("a").unwrap()).unwrap_err();
        assert_snapshot!(plain, @"this is not a gzip-compressed archive; run `cargo doc --no-deps`, and upload the output of `tar -cz -C target/doc .`");
        let cut_off = &tar_gz(&[PAGE])[..50];
        assert!(pack(cut_off, &CrateName::parse("a").unwrap()).is_err());
    }
}
