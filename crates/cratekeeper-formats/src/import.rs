//! Versions that are copied from another registry. Projects use them already, so no byte changes, and they can be odd in ways that a publish rejects.

#[cfg(test)]
mod tests;

use std::collections::BTreeSet;
use std::io::{Read, Seek, SeekFrom};

use cratekeeper_domain::limits::{FILE_NAME_CHARS_MAX, VERSION_CHARS_MAX};
use cratekeeper_domain::rejection::invalid;
use cratekeeper_domain::{Format, PackageId, PythonVersion, Rejection, shown};

use crate::package::{SmallFile, ValidatedFile};
use crate::{gem, go, maven, npm, plain, pypi};

/// What an import does with a file that the old registry lists.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Treatment {
    /// It is copied, and has this name here.
    Imported(String),
    /// This registry renders it from other files, as it does with hashes.
    Derived,
    /// It cannot be copied, for this reason.
    Refused(String),
}

/// A version as the old registry lists it.
#[derive(Debug, Clone, Copy)]
pub struct OldVersion<'a> {
    pub package: &'a PackageId,
    pub version: &'a str,
    /// For npm, the JSON about this version in the document of the package.
    pub document: Option<&'a str>,
}

/// A file of such a version.
#[derive(Debug)]
pub struct OldContent<'a, R> {
    pub name: &'a str,
    /// For Python, what the old index says about the file.
    pub requires_python: Option<&'a str>,
    pub content: R,
}

/// Files that share their facts, and so an event. Most versions need only one; each build of a Maven snapshot has its own.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct ValidatedUpload {
    pub version: String,
    pub files: Vec<AcceptedFile>,
    /// Files that were read out of the others, such as the metadata of a wheel.
    pub more_files: Vec<SmallFile>,
    pub description: String,
    pub facts: Vec<u8>,
    pub build: String,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct AcceptedFile {
    /// Position among the files that were validated.
    pub index: usize,
    /// Its name here.
    pub name: String,
    /// Whether the registry still reads it after its version was removed.
    pub outlives_version: bool,
}

/// Returns the spelling that a version has here.
pub fn version(package: &PackageId, old: &str) -> Result<String, Rejection> {
    let version = match package.format() {
        Format::Crate | Format::Image => {
            return invalid(format!("`{package}` is not a file package"));
        }
        Format::Npm => npm::clean_version(old)?,
        // Indexes once accepted any version.
        Format::Pypi => PythonVersion::parse(old)
            .map_or_else(|_| old.to_owned(), |parsed| parsed.as_str().to_owned()),
        Format::Maven | Format::File => old.to_owned(),
        Format::Go => go::import::version(package, old)?,
        Format::Gem => old.strip_suffix("-ruby").unwrap_or(old).to_owned(),
    };
    if !is_plain(&version, VERSION_CHARS_MAX) {
        return invalid(format!(
            "invalid version `{}`: expected at most {VERSION_CHARS_MAX} letters, digits and `. _ - + ! ~`",
            shown(old)
        ));
    }
    Ok(version)
}

/// Returns whether a text can be part of paths, pages and commands as it is.
pub(crate) fn is_plain(text: &str, chars_max: usize) -> bool {
    let is_allowed = |c: char| c.is_ascii_alphanumeric() || "._-+!~".contains(c);
    (1..=chars_max).contains(&text.len()) && !text.starts_with('.') && text.chars().all(is_allowed)
}

/// Returns what an import does with a file. Only the names decide that.
pub fn treatment(package: &PackageId, old_version: &str, name: &str) -> Treatment {
    let version = match version(package, old_version) {
        Ok(version) => version,
        Err(rejection) => return Treatment::Refused(rejection.sentence),
    };
    let treatment = match package.format() {
        Format::Npm => npm::import::treatment(package, &version, name),
        Format::Pypi => pypi::upload::import::treatment(name),
        Format::Maven => maven::import::treatment(package, &version, name),
        Format::Go => go::import::treatment(&version, name),
        Format::File => plain::import::treatment(&version, name),
        // Crates and images have no valid version here.
        Format::Gem | Format::Crate | Format::Image => {
            gem::import::treatment(package, &version, name)
        }
    };
    match treatment {
        Treatment::Imported(name) if FILE_NAME_CHARS_MAX < name.chars().count() => {
            Treatment::Refused(format!(
                "its name is too long: maximum {FILE_NAME_CHARS_MAX} characters"
            ))
        }
        other => other,
    }
}

/// For a file of a Maven snapshot whose name contains its build: returns a key that sorts builds from the oldest to the newest.
pub fn build_age(package: &PackageId, version: &str, name: &str) -> Option<(String, u64)> {
    let is_maven = package.format() == Format::Maven;
    is_maven.then(|| maven::import::build_age(package, version, name))?
}

/// Validates files of a version, and returns them in the order in which they must be published. Reads all of them, so it blocks.
pub fn validate<R: Read + Seek>(
    old: &OldVersion<'_>,
    files: &mut [OldContent<'_, R>],
) -> Result<Vec<ValidatedUpload>, Rejection> {
    let version = version(old.package, old.version)?;
    let names = names_here(old, files)?;
    let here = OldVersion { version: &version, ..*old };
    let format = old.package.format();
    if format == Format::Go {
        return Ok(vec![go::import::validate(&here, &names, files)?]);
    }
    let mut uploads = Vec::new();
    for (index, (file, name)) in files.iter_mut().zip(&names).enumerate() {
        let validated = validate_file(&here, name, file).map_err(|it| about(name, &it))?;
        add(&mut uploads, index, validated);
    }
    uploads.sort_by_cached_key(|upload| maven::import::age(&upload.build));
    Ok(uploads)
}

fn names_here<R>(
    old: &OldVersion<'_>,
    files: &[OldContent<'_, R>],
) -> Result<Vec<String>, Rejection> {
    if files.is_empty() {
        return invalid("cannot import a version without files");
    }
    let (mut names, mut seen) = (Vec::new(), BTreeSet::new());
    for file in files {
        let reason = match treatment(old.package, old.version, file.name) {
            Treatment::Imported(name) if seen.insert(name.clone()) => {
                names.push(name);
                continue;
            }
            Treatment::Imported(name) => format!("the version already has the file {name}"),
            Treatment::Derived => "this registry creates it from other files".to_owned(),
            Treatment::Refused(reason) => reason,
        };
        return invalid(format!("cannot import `{}`: {reason}", shown(file.name)));
    }
    Ok(names)
}

fn validate_file<R: Read + Seek>(
    here: &OldVersion<'_>,
    name: &str,
    file: &mut OldContent<'_, R>,
) -> Result<ValidatedFile, Rejection> {
    let content = &mut file.content;
    let bytes = rewind(content)?;
    match here.package.format() {
        Format::Npm => npm::import::validate(here, content, bytes),
        Format::Pypi => pypi::upload::import::validate(here, name, file.requires_python, content),
        Format::Maven => maven::import::validate(here, name, content),
        Format::Gem => gem::import::validate(here, name, content, bytes),
        Format::File => Ok(plain::import::describe(here, name)),
        Format::Crate | Format::Image | Format::Go => invalid("its format has no single files"),
    }
}

/// Moves to the beginning of a file, and returns its size.
pub(crate) fn rewind(content: &mut impl Seek) -> Result<u64, Rejection> {
    let bytes = content.seek(SeekFrom::End(0));
    let rewound = bytes.and_then(|bytes| content.rewind().map(|()| bytes));
    rewound.or_else(|error| invalid(format!("cannot read the file: {error}")))
}

/// Names the file in a rejection, because a request has several.
pub(crate) fn about(name: &str, rejection: &Rejection) -> Rejection {
    let sentence = format!("cannot import `{name}`: {}", rejection.sentence);
    Rejection::new(rejection.kind, sentence)
}

/// Adds a file to the upload whose facts can also describe it, or to a new one.
fn add(uploads: &mut Vec<ValidatedUpload>, index: usize, file: ValidatedFile) {
    let fits = |upload: &&mut ValidatedUpload| match file.package.format() {
        Format::Pypi => pypi::upload::import::are_listed_alike(&upload.facts, &file.facts),
        _ => upload.build == file.build,
    };
    let accepted = AcceptedFile { index, name: file.file_name, outlives_version: false };
    let Some(upload) = uploads.iter_mut().find(fits) else {
        uploads.push(ValidatedUpload {
            version: file.version,
            files: vec![accepted],
            more_files: file.more_files,
            description: file.description,
            facts: file.facts,
            build: file.build,
        });
        return;
    };
    upload.files.push(accepted);
    upload.more_files.extend(file.more_files);
    // A POM says more than a JAR, and a wheel more than a source archive.
    if upload.facts.len() < file.facts.len() {
        upload.facts = file.facts;
    }
    if upload.description.is_empty() {
        upload.description = file.description;
    }
}
