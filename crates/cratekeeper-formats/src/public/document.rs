//! The document about a public package, whatever its format: reads it, merges answers into it, and writes it for the record.

use std::fmt::Display;

use cratekeeper_domain::{FetchedFile, Format, PublicId, Rejection, shown};

use super::inventory::Inventory;
use super::versions::PublicVersions;
use crate::{image, npm, pypi};

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum PublicDocument<'a> {
    Npm(npm::public::PublicDocument<'a>),
    Pypi(pypi::public::Project),
    /// For Maven, Go and Ruby.
    Inventory(Format, Inventory),
    Image(image::public::Image),
}

/// A document after an answer of the upstream.
#[derive(Debug)]
pub struct MergeOutcome<D> {
    pub document: D,
    /// Whether it differs from the known one.
    pub is_new: bool,
    /// Whether the same answer would change more if it came again later. Then the next request must have no ETag.
    pub is_provisional: bool,
    /// Known versions that the upstream omits.
    pub missing: Vec<String>,
    /// Versions for which this answer is the first that names another file.
    pub changed: Vec<String>,
}

/// Reads an answer of the upstream. `url` is where it came from, after all redirects.
pub fn read<'a>(
    id: &'a PublicId,
    answer: &'a [u8],
    url: &str,
) -> Result<PublicDocument<'a>, Rejection> {
    match id.package().format() {
        Format::Pypi => pypi::public::read(id.name(), answer, url).map(PublicDocument::Pypi),
        Format::Npm => read_record(id, answer),
        format => Inventory::read(id, answer).map(|it| PublicDocument::Inventory(format, it)),
    }
}

/// Reads what [`PublicDocument::to_json`] has returned. For npm, that has the form of an answer.
pub fn read_record<'a>(id: &'a PublicId, json: &'a [u8]) -> Result<PublicDocument<'a>, Rejection> {
    match id.package().format() {
        Format::Npm => npm::public::read(id.name(), json).map(PublicDocument::Npm),
        Format::Pypi => pypi::public::Project::from_json(json).map(PublicDocument::Pypi),
        Format::Image => image::public::Image::from_json(json).map(PublicDocument::Image),
        Format::Crate | Format::File => Err(invalid("its format has no documents")),
        format => Inventory::from_json(json).map(|it| PublicDocument::Inventory(format, it)),
    }
}

/// Adds an answer to what is known, and takes nothing away. What is new and has no time counts as published at `now_ms`.
pub fn merge<'a>(
    known: &PublicDocument<'a>,
    answer: &PublicDocument<'a>,
    now_ms: u64,
) -> Result<MergeOutcome<PublicDocument<'a>>, Rejection> {
    match (known, answer) {
        (PublicDocument::Npm(known), PublicDocument::Npm(answer)) => {
            Ok(npm::public::merge(known, answer, now_ms).map(PublicDocument::Npm))
        }
        (PublicDocument::Pypi(known), PublicDocument::Pypi(answer)) => {
            Ok(pypi::public::merge(known, answer, now_ms).map(PublicDocument::Pypi))
        }
        (PublicDocument::Inventory(format, known), PublicDocument::Inventory(_, answer)) => {
            let merged = known.merge(*format, answer, now_ms);
            Ok(merged.map(|it| PublicDocument::Inventory(*format, it)))
        }
        (PublicDocument::Image(known), PublicDocument::Image(other)) => {
            let merged = image::public::merge(known, other);
            Ok(MergeOutcome {
                is_new: merged != *known,
                is_provisional: false,
                missing: Vec::new(),
                changed: Vec::new(),
                document: PublicDocument::Image(merged),
            })
        }
        _ => Err(invalid("it has another format than the known one")),
    }
}

/// Replaces a file by what the upstream now has under its name. Returns `None` if it has not changed.
pub fn accept<'a>(document: &PublicDocument<'a>, file: &str) -> Option<PublicDocument<'a>> {
    match document {
        PublicDocument::Npm(it) => npm::public::accept(it, file).map(PublicDocument::Npm),
        PublicDocument::Pypi(it) => pypi::public::accept(it, file).map(PublicDocument::Pypi),
        PublicDocument::Inventory(format, it) => {
            Some(PublicDocument::Inventory(*format, it.accept(file)?))
        }
        PublicDocument::Image(_) => None,
    }
}

impl PublicDocument<'_> {
    /// Returns what stays in memory.
    pub fn versions(&self) -> PublicVersions {
        match self {
            PublicDocument::Npm(document) => document.versions(),
            PublicDocument::Pypi(project) => project.versions(),
            PublicDocument::Inventory(format, inventory) => inventory.summary(*format),
            PublicDocument::Image(image) => image.versions(),
        }
    }

    /// Adds the license that a file has revealed. Returns `None` if the document has no place for it.
    pub fn with_license_of(&self, file: &FetchedFile) -> Option<PublicDocument<'static>> {
        match self {
            PublicDocument::Pypi(project) => {
                project.with_license(&file.name, &file.license).map(PublicDocument::Pypi)
            }
            PublicDocument::Inventory(format, inventory) => {
                let mut changed = inventory.clone();
                let listed = changed.versions.iter_mut().find(|it| it.version == file.version)?;
                listed.license = Some(file.license.clone());
                Some(PublicDocument::Inventory(*format, changed))
            }
            PublicDocument::Npm(_) | PublicDocument::Image(_) => None,
        }
    }

    /// Returns whether the upstream omits single files that do not count as gone yet. A version of npm has only one.
    pub fn misses_files(&self) -> bool {
        matches!(self, PublicDocument::Pypi(project) if project.misses_files())
    }

    /// Marks the single files whose omission has lasted as gone, and returns their names.
    pub fn remove_missing_files(&mut self, now_ms: u64) -> Vec<String> {
        match self {
            PublicDocument::Pypi(project) => project.remove_missing_files(now_ms),
            _ => Vec::new(),
        }
    }

    /// Returns JSON from which [`read_record`] returns an equal document.
    pub fn to_json(&self) -> Vec<u8> {
        match self {
            PublicDocument::Npm(document) => document.to_json(),
            PublicDocument::Pypi(project) => project.to_json(),
            PublicDocument::Inventory(_, inventory) => inventory.to_json(),
            PublicDocument::Image(image) => image.to_json(),
        }
    }
}

impl<D> MergeOutcome<D> {
    fn map<T>(self, wrap: impl FnOnce(D) -> T) -> MergeOutcome<T> {
        MergeOutcome {
            document: wrap(self.document),
            is_new: self.is_new,
            is_provisional: self.is_provisional,
            missing: self.missing,
            changed: self.changed,
        }
    }
}

pub(crate) fn invalid(problem: impl Display) -> Rejection {
    Rejection::invalid(format!("invalid document: {}", shown(&problem.to_string())))
}
