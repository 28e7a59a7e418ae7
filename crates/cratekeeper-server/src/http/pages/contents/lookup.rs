//! Finds a file or folder in a package.

use std::collections::BTreeMap;
use std::io::{self, Read};
use std::ops::ControlFlow;

use cratekeeper_pages::{FileContent, ListedFile, PackageEntry};
use cratekeeper_store::StoredFile;

use super::tarball::{self, Collector};
use crate::app::App;
use crate::http::error::ApiError;
use crate::http::limits::{FOLDER_README_BYTES_MAX, SENT_FILE_BYTES_MAX};

/// Returns what is at `path`, which is empty for the whole package. A file has its content if this is not larger than `content_bytes_max`.
pub(crate) async fn look_up(
    app: &App,
    stored: StoredFile,
    path: &str,
    content_bytes_max: u64,
) -> Result<PackageEntry, ApiError> {
    let found = tarball::read(app, stored, Lookup::new(path, content_bytes_max)).await?;
    found.ok_or_else(|| ApiError::missing(format!("there is no file `{path}` in this version")))
}

struct Lookup {
    path: String,
    content_bytes_max: u64,
    file: Option<PackageEntry>,
    /// Name and content of the readme in the folder.
    readme: Option<(String, Vec<u8>)>,
    /// Sizes of the entries in the folder. The first part of the key is false for folders, which come first.
    folder: BTreeMap<(bool, String), u64>,
}

impl Lookup {
    fn new(path: &str, content_bytes_max: u64) -> Lookup {
        Lookup {
            path: path.to_owned(),
            content_bytes_max,
            file: None,
            readme: None,
            folder: BTreeMap::new(),
        }
    }

    /// Returns the part of a path that is below the folder.
    fn below<'a>(&self, path: &'a str) -> Option<&'a str> {
        match self.path.as_str() {
            "" => Some(path),
            folder => path.strip_prefix(folder)?.strip_prefix('/'),
        }
    }
}

impl Collector for Lookup {
    type Found = Option<PackageEntry>;

    fn file(
        &mut self,
        path: &str,
        bytes: u64,
        content: &mut dyn Read,
    ) -> io::Result<ControlFlow<()>> {
        if path == self.path {
            let content = if bytes <= self.content_bytes_max {
                let mut all = Vec::new();
                content.read_to_end(&mut all)?;
                FileContent::Bytes(all)
            } else if bytes <= SENT_FILE_BYTES_MAX {
                FileContent::Download
            } else {
                FileContent::TooLarge
            };
            self.file = Some(PackageEntry::File { bytes, content });
            return Ok(ControlFlow::Break(()));
        }
        if let Some(below) = self.below(path) {
            if below.eq_ignore_ascii_case("readme.md") && bytes <= FOLDER_README_BYTES_MAX {
                let mut all = Vec::new();
                content.read_to_end(&mut all)?;
                self.readme = Some((below.to_owned(), all));
            }
            let key = match below.split_once('/') {
                Some((folder, _)) => (false, folder.to_owned()),
                None => (true, below.to_owned()),
            };
            *self.folder.entry(key).or_default() += bytes;
        }
        Ok(ControlFlow::Continue(()))
    }

    fn finish(self) -> Option<PackageEntry> {
        if self.file.is_some() || self.folder.is_empty() {
            return self.file;
        }
        let entries = self.folder.into_iter();
        let files = entries.map(|((is_file, name), bytes)| ListedFile {
            name,
            is_folder: !is_file,
            bytes,
        });
        Some(PackageEntry::Folder {
            files: files.collect(),
            readme: self.readme,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::super::tarball::collect_from;
    use super::*;

    /// Describes what is at `path`.
    fn found(path: &str) -> String {
        let files: [(&str, &[u8]); 6] = [
            ("docs/Readme.md", b"7"),
            ("Cargo.toml", b"manifest"),
            ("src.rs", b""),
            ("src/a/b.rs", b"12"),
            ("src/a/c.rs", b"345"),
            ("src/lib.rs", b"6"),
        ];
        match collect_from(&files, Lookup::new(path, 3)) {
            None => "nothing".to_owned(),
            Some(PackageEntry::File { bytes, content }) => format!("{bytes} {content:?}"),
            Some(PackageEntry::Folder { files, readme }) => {
                let lines = files.iter().map(|file| {
                    let slash = if file.is_folder { "/" } else { "" };
                    format!("{}{slash} {}", file.name, file.bytes)
                });
                let files = lines.collect::<Vec<_>>().join(", ");
                readme.map_or(files.clone(), |readme| format!("{files}; {readme:?}"))
            }
        }
    }

    #[test]
    fn folders_are_listed_before_files() {
        assert_eq!(found(""), "docs/ 1, src/ 6, Cargo.toml 8, src.rs 0");
        assert_eq!(found("docs"), "Readme.md 1; (\"Readme.md\", [55])");
        assert_eq!(found("src"), "a/ 5, lib.rs 1");
        assert_eq!(found("src/a"), "b.rs 2, c.rs 3");
    }

    #[test]
    fn a_file_has_its_content_up_to_a_limit() {
        assert_eq!(found("src/lib.rs"), "1 Bytes([54])");
        assert_eq!(found("Cargo.toml"), "8 Download");
        assert_eq!(found("sr"), "nothing");
        assert_eq!(found("src/lib.rs/x"), "nothing");
    }
}
