//! Plain files from another registry. They follow the rules of an upload, because their addresses must work here.

use cratekeeper_domain::format::plain::check_version;

use super::path::check_name;
use crate::import::{OldVersion, Treatment};
use crate::package::ValidatedFile;

pub(crate) fn treatment(version: &str, name: &str) -> Treatment {
    match check_version(version).and_then(|()| check_name(name)) {
        Ok(()) => Treatment::Imported(name.to_owned()),
        Err(rejection) => Treatment::Refused(rejection.sentence),
    }
}

pub(crate) fn describe(old: &OldVersion<'_>, name: &str) -> ValidatedFile {
    ValidatedFile {
        package: old.package.clone(),
        version: old.version.to_owned(),
        file_name: name.to_owned(),
        description: String::new(),
        facts: Vec::new(),
        build: String::new(),
        more_files: Vec::new(),
    }
}
