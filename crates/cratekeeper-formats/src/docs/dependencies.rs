//! `dependencies.json`: which packages the libraries come from that documentation links to. Only `cratekeeper docs publish` writes it.

use std::collections::BTreeMap;
use std::io::Read;

use cratekeeper_domain::limits::DOCS_DEPENDENCIES_BYTES_MAX;
use cratekeeper_domain::rejection::{invalid, too_large};
use cratekeeper_domain::{CrateName, Rejection, Version, shown};
use serde::Deserialize;

/// Path of the file in the documentation.
pub(super) const FILE: &str = "dependencies.json";

/// A library, as the key in the file names it, belongs to this version of a package.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct DocumentedLibrary {
    pub package: CrateName,
    pub version: Version,
    /// Index URL of the registry. `None` means the one that has the documentation.
    pub registry: Option<String>,
}

#[derive(Deserialize)]
struct Entry {
    package: String,
    version: String,
    /// As `source` in the output of `cargo metadata`.
    registry: Option<String>,
}

/// All libraries by name.
#[derive(Debug, Default)]
pub(super) struct Dependencies(BTreeMap<String, DocumentedLibrary>);

impl Dependencies {
    pub(super) fn parse(json: &[u8]) -> Result<Dependencies, Rejection> {
        let entries: BTreeMap<String, Entry> = match serde_json::from_slice(json) {
            Ok(entries) => entries,
            Err(error) => return invalid(format!("invalid {FILE}: {}", shown(&error.to_string()))),
        };
        let entries = entries.into_iter().map(|(library, entry)| {
            let url = |source: String| source.trim_start_matches("registry+").to_owned();
            let known = DocumentedLibrary {
                package: CrateName::parse(&entry.package)?,
                version: Version::parse(&entry.version)?,
                registry: entry.registry.map(url),
            };
            Ok::<_, Rejection>((library, known))
        });
        Ok(Dependencies(entries.collect::<Result<_, _>>()?))
    }

    pub(super) fn get(&self, library: &str) -> Option<&DocumentedLibrary> {
        self.0.get(library)
    }

    /// Returns the library of the documented crate, if the file names it.
    pub(super) fn library_of(&self, krate: &CrateName) -> Option<&str> {
        let is_own =
            |known: &DocumentedLibrary| known.registry.is_none() && known.package == *krate;
        let mut known = self.0.iter();
        let (library, _) = known.find(|(_, known)| is_own(known))?;
        Some(library)
    }
}

/// Reads the file from an archive.
pub(super) fn read(content: &mut dyn Read) -> Result<Vec<u8>, Rejection> {
    let mut json = Vec::new();
    let mut bounded = content.take(DOCS_DEPENDENCIES_BYTES_MAX + 1);
    if let Err(error) = bounded.read_to_end(&mut json) {
        return Err(crate::archive::corrupt(&error));
    }
    if DOCS_DEPENDENCIES_BYTES_MAX < json.len() as u64 {
        return too_large(format!(
            "{FILE} is too large: maximum {DOCS_DEPENDENCIES_BYTES_MAX} bytes"
        ));
    }
    Ok(json)
}
