//! Gems from another registry. Each platform is a version of its own, and keeps the spelling that lock files contain.

use std::io::Read;

use cratekeeper_domain::rejection::invalid;
use cratekeeper_domain::{Format, PackageId, Rejection, is_same_version};

use super::archive::read_arrived;
use crate::archive::Arrival;
use crate::import::{OldVersion, Treatment};
use crate::package::ValidatedFile;

pub(crate) fn treatment(package: &PackageId, version: &str, name: &str) -> Treatment {
    let expected = format!("{}-{version}.gem", package.name());
    // Gitea stores all names in lower case.
    if name.eq_ignore_ascii_case(&expected) {
        Treatment::Imported(expected)
    } else if name.ends_with(".gemspec.rz") {
        Treatment::Derived
    } else {
        Treatment::Refused(format!("clients request this version as `{expected}`"))
    }
}

pub(crate) fn validate(
    old: &OldVersion<'_>,
    name: &str,
    gem: impl Read,
    bytes: u64,
) -> Result<ValidatedFile, Rejection> {
    let found = read_arrived(Arrival::Import, gem, bytes)?;
    if found.package != *old.package || !is_same_version(Format::Gem, &found.version, old.version) {
        return invalid(format!(
            "it contains version {} of the gem `{}`",
            found.version,
            found.package.name()
        ));
    }
    Ok(ValidatedFile { version: old.version.to_owned(), file_name: name.to_owned(), ..found })
}
