//! Modules from another proxy. `go.sum` files contain the hashes of the archive and of the `.mod` that it has served, so both stay as they are.

use std::io::{Read, Seek};

use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use cratekeeper_domain::format::go::version::check;
use cratekeeper_domain::rejection::{invalid, too_large};
use cratekeeper_domain::{PackageId, Rejection, shown};

use super::commit::id_in;
use super::facts::Facts;
use super::module_zip::{GO_MOD_BYTES_MAX, MODULE_BYTES_MAX};
use super::path::unescape;
use super::public::hash_of;
use super::retractions::Retractions;
use crate::archive::{corrupt, unpacked_bytes_max, zip};
use crate::import::{
    AcceptedFile, OldContent, OldVersion, Treatment, ValidatedUpload, about, rewind,
};

/// Accepts a version also as it is written in paths.
pub(crate) fn version(module: &PackageId, old: &str) -> Result<String, Rejection> {
    let version = unescape(old).unwrap_or_else(|| old.to_owned());
    check(module.name(), &version)?;
    Ok(version)
}

pub(crate) fn treatment(version: &str, name: &str) -> Treatment {
    let plain = unescape(name).unwrap_or_default();
    match plain.strip_prefix(version) {
        Some(".zip" | ".mod") => Treatment::Imported(plain),
        Some(".info") => Treatment::Derived,
        _ => Treatment::Refused(format!("`go` requests only `{version}.zip` and `{version}.mod`")),
    }
}

/// `names` are those that the files have here.
pub(crate) fn validate<R: Read + Seek>(
    old: &OldVersion<'_>,
    names: &[String],
    files: &mut [OldContent<'_, R>],
) -> Result<ValidatedUpload, Rejection> {
    let version = old.version;
    let find = |ending: &str| {
        let name = format!("{version}{ending}");
        match names.iter().position(|it| *it == name) {
            Some(index) => Ok(AcceptedFile { index, name, outlives_version: false }),
            None => invalid(format!(
                "cannot import version {version} without `{name}`, because go.sum contains its hash"
            )),
        }
    };
    let (archive, mut go_mod) = (find(".zip")?, find(".mod")?);
    let text =
        read_go_mod(&mut files[go_mod.index].content).map_err(|it| about(&go_mod.name, &it))?;
    // Other versions stay retracted.
    go_mod.outlives_version = !Retractions::parse(&text).is_empty();
    let facts = read_archive(old, &mut files[archive.index].content, &text)
        .map_err(|it| about(&archive.name, &it))?;
    Ok(ValidatedUpload {
        version: version.to_owned(),
        files: vec![archive, go_mod],
        facts: serde_json::to_vec(&facts).unwrap_or_default(),
        ..ValidatedUpload::default()
    })
}

fn read_go_mod(file: &mut (impl Read + Seek)) -> Result<Vec<u8>, Rejection> {
    if GO_MOD_BYTES_MAX < rewind(file)? {
        return too_large("it is too large: maximum 1 MiB");
    }
    let mut text = Vec::new();
    file.read_to_end(&mut text).map_err(|it| corrupt(&it))?;
    if text.trim_ascii_start().starts_with(b"<") {
        return invalid("it is a web page instead of a go.mod");
    }
    Ok(text)
}

fn read_archive(
    old: &OldVersion<'_>,
    file: &mut (impl Read + Seek),
    go_mod: &[u8],
) -> Result<Facts, Rejection> {
    let bytes = rewind(file)?;
    let commit = {
        let archive = zip::open(&mut *file, unpacked_bytes_max(bytes).min(MODULE_BYTES_MAX))?;
        let folder = format!("{}@{}/", old.package.name(), old.version);
        let mut paths = archive.files.iter().map(|(path, _)| path);
        if let Some(path) = paths.find(|path| !path.starts_with(&folder)) {
            return invalid(format!(
                "the archive contains `{}`, but `go` accepts only files in `{folder}`",
                shown(path)
            ));
        }
        id_in(&archive.comment).unwrap_or_default()
    };
    let Some(hash) = hash_of(".zip", file, bytes) else {
        return invalid("the archive is corrupt: `go` cannot read all of its files");
    };
    let sum = format!("h1:{}", BASE64_STANDARD.encode(hash));
    Ok(Facts::new(sum, go_mod, commit))
}
