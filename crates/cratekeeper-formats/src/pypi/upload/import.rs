//! Files from another index. Installers choose them by their names, so their metadata can be missing, or say something else.

use std::io::{Read, Seek};

use cratekeeper_domain::limits::{DESCRIPTION_CHARS_MAX, FILE_NAME_CHARS_MAX};
use cratekeeper_domain::{Rejection, decode_unless_binary};

use super::{Facts, Found, METADATA_ENDING, open_zip, unpack_tar, unpack_zip};
use crate::archive::Arrival;
use crate::import::{OldVersion, Treatment, is_plain};
use crate::needs::stored;
use crate::package::ValidatedFile;
use crate::pypi::metadata::{headers, optional};
use crate::pypi::needs::requirement;
use crate::pypi::public::file_name::SOURCE_ENDINGS;
use crate::pypi::wheel::WHEEL_ENDING;

pub(crate) fn treatment(name: &str) -> Treatment {
    let is_source = SOURCE_ENDINGS.iter().any(|it| name.ends_with(it));
    if name.ends_with(METADATA_ENDING) {
        Treatment::Derived
    } else if !is_source && !name.ends_with(WHEEL_ENDING) {
        Treatment::Refused("pip and uv install only wheels and source archives".to_owned())
    } else if !is_plain(name, FILE_NAME_CHARS_MAX - METADATA_ENDING.len()) {
        Treatment::Refused(
            "its name is too long, or contains more than letters, digits and `. _ - + ! ~`"
                .to_owned(),
        )
    } else {
        Treatment::Imported(name.to_owned())
    }
}

pub(crate) fn validate(
    old: &OldVersion<'_>,
    name: &str,
    requires_python: Option<&str>,
    file: impl Read + Seek,
) -> Result<ValidatedFile, Rejection> {
    let found = find_metadata(name, file)?;
    let decoded = found.as_ref().and_then(|it| decode_unless_binary(&it.content));
    let text = decoded.unwrap_or_default();
    let facts = Facts {
        requires_python: match requires_python.filter(|it| !it.is_empty()) {
            Some(listed) => listed.chars().take(DESCRIPTION_CHARS_MAX).collect(),
            None => optional(&text, "Requires-Python"),
        },
        needs: stored(headers(&text, "Requires-Dist").map(requirement)),
    };
    let of_wheel = found.filter(|_| name.ends_with(WHEEL_ENDING));
    Ok(ValidatedFile {
        package: old.package.clone(),
        version: old.version.to_owned(),
        file_name: name.to_owned(),
        description: optional(&text, "Summary"),
        facts: serde_json::to_vec(&facts).unwrap_or_default(),
        build: String::new(),
        more_files: Vec::from_iter(of_wheel.map(|found| found.next_to(name))),
    })
}

/// Returns whether the index says the same about files with these facts.
pub(crate) fn are_listed_alike(one: &[u8], other: &[u8]) -> bool {
    let listed = |facts: &[u8]| {
        let facts = serde_json::from_slice::<Facts>(facts);
        facts.unwrap_or_default().requires_python
    };
    listed(one) == listed(other)
}

fn find_metadata(name: &str, file: impl Read + Seek) -> Result<Option<Found>, Rejection> {
    let has_ending = |endings: [&str; 2]| endings.iter().any(|it| name.ends_with(it));
    if has_ending([".tar.gz", ".tgz"]) {
        return unpack_tar(Arrival::Import, file, |path| Ok(describes_source(path)));
    }
    if !has_ending([WHEEL_ENDING, ".zip"]) {
        // This registry never unpacks archives with other compressions.
        return Ok(None);
    }
    let is_metadata: fn(&str) -> bool =
        if name.ends_with(WHEEL_ENDING) { describes_wheel } else { describes_source };
    let archive = open_zip(Arrival::Import, file)?;
    let paths = archive.files.iter().map(|(path, _)| path);
    let mut found = paths.filter(|path| is_metadata(path));
    let only = found.next().filter(|_| found.next().is_none());
    unpack_zip(&archive, only)
}

fn describes_wheel(path: &str) -> bool {
    let parts = path.split_once('/');
    parts.is_some_and(|(folder, name)| folder.ends_with(".dist-info") && name == "METADATA")
}

fn describes_source(path: &str) -> bool {
    path.split_once('/').map_or(path, |(_, name)| name) == "PKG-INFO"
}
