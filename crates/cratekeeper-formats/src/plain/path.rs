//! Addresses of a company's own files: `/files/PACKAGE/VERSION/FILE`.

use cratekeeper_domain::format::plain::{
    LATEST, OwnPath, PlainOrder, is_like_version, is_prerelease,
};
use cratekeeper_domain::limits::FILE_NAME_CHARS_MAX;
use cratekeeper_domain::rejection::invalid;
use cratekeeper_domain::{
    Checksum, Format, Mark, Package, PackageId, PackageVersion, Rejection, shown,
};

use crate::maven::completion::is_completion;
use crate::paths::file_path;

/// The list of checksums that each version has.
pub const CHECKSUMS: &str = "SHA256SUMS";

/// Returns the usual reading of a decoded path below `/files/`.
pub fn parse(path: &str) -> Result<OwnPath, Rejection> {
    let parsed = OwnPath::parse(path)?;
    // Only the other reading may have a name that is short enough.
    parsed.name.split('/').try_for_each(check_name)?;
    Ok(parsed)
}

/// Returns whether a name is a version such as `v2.1.0-rc.1`, and not that of a file such as `2.1.0.zip`.
pub fn is_only_version(name: &str) -> bool {
    let ending = name.rsplit('.').next().unwrap_or_default();
    let is_number = ending.starts_with(|c: char| c.is_ascii_digit()) && ending != "7z";
    let is_qualifier = is_prerelease(ending) || matches!(ending, "Final" | "RELEASE");
    (is_like_version(name) && (is_number || is_qualifier))
        || name == LATEST
        || (name.starts_with('v') && PlainOrder::of(name).is_some())
}

/// Rejects a file name, with its folders, that no URL or file system can contain.
pub fn check_name(name: &str) -> Result<(), Rejection> {
    let is_forbidden = |c: char| c.is_control() || c == '\\';
    let is_long = FILE_NAME_CHARS_MAX < name.chars().count();
    if is_long
        || name.split('/').any(|it| matches!(it, "" | "." | ".."))
        || name.contains(is_forbidden)
    {
        return invalid(format!(
            "invalid file name `{}`: expected at most {FILE_NAME_CHARS_MAX} characters, without `..`, backslashes and control characters",
            shown(name)
        ));
    }
    // Backups and pages skip files with such names.
    if is_completion(name) {
        return invalid(format!(
            "invalid file name `{}`: it is reserved. Rename the file",
            shown(name)
        ));
    }
    Ok(())
}

/// Returns the path at which clients get a file, such as `/files/firmware/pump/2.1.0/read%20me.txt`.
pub fn url_path(package: &PackageId, version: &str, name: &str) -> String {
    let below = format!("{version}/{name}");
    format!("/{}", file_path(Format::File, package.name(), &below))
}

/// Returns the version to which `latest` resolves for this file. Every version has checksums, whether or not they were uploaded.
pub fn latest<'a>(package: &'a Package, name: &str) -> Option<&'a str> {
    let has_it = |known: &PackageVersion| {
        known.files.contains_key(name) || listed(known, name).next().is_some()
    };
    let versions = package.versions.iter();
    let usable = versions.filter(|(_, known)| known.mark == Mark::Usable && has_it(known));
    let ordered = usable.filter_map(|(version, _)| Some((PlainOrder::of(version)?, version)));
    ordered.max().map(|(_, version)| version.as_str())
}

/// Renders the list with this name for `sha256sum --check`, unless it is empty or was uploaded.
pub fn checksums(version: &PackageVersion, name: &str) -> Option<String> {
    let lines = listed(version, name).map(|(file, checksum)| format!("{checksum}  {file}\n"));
    Some(String::from_iter(lines)).filter(|it| !it.is_empty() && !version.files.contains_key(name))
}

/// The list of a version has all its files. That of a folder leaves out deeper folders, which a token for it may not read.
fn listed<'a>(
    version: &'a PackageVersion,
    list: &'a str,
) -> impl Iterator<Item = (&'a str, Checksum)> {
    let folder = list.strip_suffix(CHECKSUMS).filter(|it| it.is_empty() || it.ends_with('/'));
    folder.into_iter().flat_map(|prefix| {
        let files = version.files.iter();
        let below = files
            .filter_map(move |(name, it)| Some((name.strip_prefix(prefix)?, it.file.checksum)));
        below.filter(move |(name, _)| prefix.is_empty() || !name.contains('/'))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_last_two_parts_are_version_and_file() {
        let path = parse("firmware/pump/2.1.0/read mé+1?.txt").unwrap();
        assert_eq!(path.package.to_string(), "file:firmware/pump");
        assert_eq!(
            url_path(&path.package, &path.version, &path.name),
            "/files/firmware/pump/2.1.0/read%20m%C3%A9+1%3F.txt"
        );
    }

    #[test]
    fn latest_is_only_for_downloads() {
        let path = parse("pump/latest/a.bin").unwrap();
        assert!(path.check_upload().is_err());
    }

    #[test]
    fn paths_that_clients_would_change_are_refused() {
        for path in "a|1/a|/1/a|/pump/1/a|pump//a|pump/1/|pump/1/..|pump/1.0/../a|pump/1.0/a//b|pump/../a|a/../b/1/a|pump/Latest/a|pump/1/a\\b|pump/1/a\nb".split('|') {
            assert!(parse(path).is_err(), "{path}");
        }
        assert!(check_name(&"ä".repeat(255)).is_ok());
        assert!(check_name(&"a".repeat(256)).is_err());
        assert!(check_name("maven-metadata.xml of 1").is_err());
    }
}
