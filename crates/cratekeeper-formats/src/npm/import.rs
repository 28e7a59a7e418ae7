//! Versions from another registry. Clients have read its document, so that counts, whatever the `package.json` in the tarball says.

use std::io::Read;

use cratekeeper_domain::{PackageId, Rejection};

use super::manifest::Manifest;
use super::publication::{describe, packed_manifest};
use super::{file_name, not_json, tarball};
use crate::import::{OldVersion, Treatment};
use crate::package::ValidatedFile;

pub(crate) fn treatment(package: &PackageId, version: &str, name: &str) -> Treatment {
    if [".tgz", ".tar.gz"].iter().any(|it| name.ends_with(it)) {
        Treatment::Imported(file_name(package, version))
    } else {
        Treatment::Refused("a version of an npm package has only its tarball".to_owned())
    }
}

pub(crate) fn validate(
    old: &OldVersion<'_>,
    tarball: impl Read,
    bytes: u64,
) -> Result<ValidatedFile, Rejection> {
    let mut contents = tarball::read(tarball, bytes)?;
    let packed = packed_manifest(&contents);
    // Some registries omit the scripts.
    contents.runs_code |= packed.as_ref().is_ok_and(Manifest::has_install_script);
    let mut manifest: Manifest = match old.document {
        Some(document) => serde_json::from_str(document).map_err(|error| not_json(&error))?,
        None => packed?,
    };
    // This drops those that are not objects.
    manifest.take_dependencies(manifest.clone());
    let (package, version) = (old.package.clone(), old.version.to_owned());
    describe(package, version, &manifest, &contents)
}
