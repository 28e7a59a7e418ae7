//! Translates a path below an old address into the path that this registry has for the same thing. Uses nothing else of the node, so that fuzzing
//! can compile this file alone.

use cratekeeper_domain::limits::FILE_NAME_CHARS_MAX;
use cratekeeper_domain::{Format, PackageId, PythonVersion};
use cratekeeper_formats::npm;
use cratekeeper_formats::npm::path::Part;
use cratekeeper_formats::pypi::public::SOURCE_ENDINGS;
use cratekeeper_formats::pypi::upload::METADATA_ENDING;
use cratekeeper_formats::pypi::wheel::WHEEL_ENDING;
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, percent_decode_str, utf8_percent_encode};

/// What a path that was decoded needs encoded again.
const ENCODED: &AsciiSet =
    &NON_ALPHANUMERIC.remove(b'/').remove(b'-').remove(b'_').remove(b'.').remove(b'@');
const ATTESTATIONS: &str = "-/npm/v1/attestations/";
/// Length of a SHA-256 in hexadecimal digits.
const CHECKSUM_CHARS: usize = 64;

/// Returns the path here, or `None` if no client of the format sends this one. `rest` is still encoded, and has no empty segments.
pub(crate) fn here(format: Format, rest: &str, is_post: bool) -> Option<String> {
    let decoded = percent_decode_str(rest).decode_utf8().ok()?;
    if !is_plain(&decoded) {
        return None;
    }
    let below = match format {
        Format::Pypi if is_post => is_upload(&decoded).then(String::new)?,
        Format::Pypi => encode(&python(&decoded)?),
        _ if rest.is_empty() && !format.facts().requests_root => return None,
        Format::Npm => npm_path(rest, &decoded),
        Format::Crate | Format::Image => return None,
        _ => rest.to_owned(),
    };
    let slash = if below.is_empty() { "" } else { "/" };
    Some(format!("{}{slash}{below}", format.facts().root))
}

/// Returns false if any server could read a decoded path as one that leads upward: also after decoding it again, with backslashes, or with `..;`.
fn is_plain(decoded: &str) -> bool {
    let is_odd = |letter: char| letter.is_control() || "%\\;".contains(letter);
    let mut segments = decoded.split('/');
    !decoded.contains(is_odd) && !segments.any(|segment| matches!(segment, "." | ".."))
}

fn encode(path: &str) -> String {
    utf8_percent_encode(path, ENCODED).to_string()
}

fn npm_path(rest: &str, decoded: &str) -> String {
    // npm 10 appends the whole path in a document to the URL of the registry.
    if let Some((_, subject)) = rest.split_once(ATTESTATIONS) {
        return format!("{ATTESTATIONS}{subject}");
    }
    match npm::path::parse(decoded) {
        Some(Part::File(name, file)) => {
            let folder = decoded.rsplit('/').nth(1).unwrap_or_default();
            let usual = usual_tarball(name, folder, file);
            encode(&format!("{name}/-/{}", usual.as_deref().unwrap_or(file)))
        }
        _ => rest.to_owned(),
    }
}

/// Only name and version count. Gitea writes the name of a file in lower case, so only its folder has the real version. Some registries keep
/// build metadata.
fn usual_tarball(name: &str, folder: &str, file: &str) -> Option<String> {
    let base = name.rsplit('/').next()?;
    let (start, end) = file.strip_suffix(".tgz")?.split_at_checked(base.len())?;
    let in_name = end.strip_prefix('-')?;
    let is_in_folder = folder.eq_ignore_ascii_case(in_name);
    let version = npm::clean_version(if is_in_folder { folder } else { in_name }).ok()?;
    let is_named = start.eq_ignore_ascii_case(base);
    is_named.then(|| format!("{base}-{version}.tgz"))
}

/// All products receive uploads at the address itself. The public index has `legacy`.
fn is_upload(path: &str) -> bool {
    matches!(path, "" | "legacy" | "simple" | "+simple")
}

fn python(path: &str) -> Option<String> {
    let segments: Vec<&str> = path.split('/').collect();
    let list = |name: &str| is_python_name(name).then(|| format!("simple/{name}"));
    match segments[..] {
        ["" | "simple" | "+simple"] => Some("simple".to_owned()),
        ["simple" | "+simple", name] => list(name),
        [name] => python_file(&[], name).or_else(|| list(name)),
        [ref folders @ .., file] => python_file(folders, file),
        [] => None,
    }
}

/// Each product has other folders, and those of devpi do not contain the name of the package.
fn python_file(folders: &[&str], file: &str) -> Option<String> {
    let archive = file.strip_suffix(METADATA_ENDING).unwrap_or(file);
    let mut endings = SOURCE_ENDINGS.iter().chain([&WHEEL_ENDING]);
    let stem = endings.find_map(|ending| archive.strip_suffix(ending))?;
    let name = match folders {
        // As in our own lists. GitLab has a checksum there.
        [.., "files", name] if name.len() != CHECKSUM_CHARS && is_python_name(name) => *name,
        _ if archive.ends_with(WHEEL_ENDING) => python_names(stem).next()?,
        _ => likely_name(stem)?,
    };
    Some(format!("files/{name}/{file}"))
}

/// Both the name and the version of a source archive can contain hyphens, and old versions can be invalid.
fn likely_name(stem: &str) -> Option<&str> {
    let version_after = |name: &str| stem.get(name.len() + 1..).unwrap_or_default();
    let has_version = |name: &&str| PythonVersion::parse(version_after(name)).is_ok();
    let has_digit = |name: &&str| version_after(name).starts_with(|it: char| it.is_ascii_digit());
    let valid = python_names(stem).find(has_version);
    valid.or_else(|| python_names(stem).filter(has_digit).last())
}

/// Returns the packages to which a file could belong, beginning with the shortest name.
pub fn python_names(file: &str) -> impl Iterator<Item = &str> {
    let hyphens = file.match_indices('-').map(|(at, _)| at);
    let ends = hyphens.take_while(|at| *at < FILE_NAME_CHARS_MAX);
    ends.map(|at| &file[..at]).filter(|it| is_python_name(it))
}

fn is_python_name(name: &str) -> bool {
    PackageId::new(Format::Pypi, name).is_ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn assert_paths(format: Format, paths: &[(&str, &str)]) {
        for (rest, expected) in paths {
            let found = here(format, rest, false).unwrap_or_default();
            assert_eq!(found, *expected, "{rest}");
        }
    }

    #[test]
    fn only_name_and_version_of_a_tarball_count() {
        let ui = "/npm/@acme/ui/-/ui-1.0.0.tgz";
        assert_paths(
            Format::Npm,
            &[
                ("@acme/ui/-/ui-1.0.0.tgz", ui),
                ("@acme/ui/-/@acme/ui-1.0.0.tgz", ui),
                ("%40acme%2Fui/-/1.0.0/ui-1.0.0.tgz", ui),
                ("@acme/ui/-/ui-1.0.0%2Bbuild.tgz", ui),
                ("Kit/-/1.0.0/kit-1.0.0.tgz", "/npm/Kit/-/Kit-1.0.0.tgz"),
                ("a/-/1.0.0-RC/a-1.0.0-rc.tgz", "/npm/a/-/a-1.0.0-RC.tgz"),
                ("@acme%2fui", "/npm/@acme%2fui"),
                ("-/whoami", "/npm/-/whoami"),
                ("a/npm/-/npm/v1/attestations/ui@1.0.0", "/npm/-/npm/v1/attestations/ui@1.0.0"),
                ("", ""),
            ],
        );
    }

    #[test]
    fn a_python_file_is_found_in_any_folder() {
        let hashed = format!("files/{}/kit-1.0.zip", "a".repeat(CHECKSUM_CHARS));
        assert_paths(
            Format::Pypi,
            &[
                ("", "/pypi/simple"),
                ("+simple/kit", "/pypi/simple/kit"),
                ("%2Bsimple/kit", "/pypi/simple/kit"),
                ("kit", "/pypi/simple/kit"),
                ("simple/kit-1.zip", "/pypi/simple/kit-1.zip"),
                (
                    "+f/0a1/b2c/a_b-1.0%2Bx-py3-none-any.whl.metadata",
                    "/pypi/files/a_b/a_b-1.0%2Bx-py3-none-any.whl.metadata",
                ),
                ("p/a-2-1.0.tar.gz", "/pypi/files/a-2/a-2-1.0.tar.gz"),
                ("p/a-1.0-1.tar.gz", "/pypi/files/a/a-1.0-1.tar.gz"),
                ("a-b-1.0-final.zip", "/pypi/files/a-b/a-b-1.0-final.zip"),
                ("files/kit/other.zip", "/pypi/files/kit/other.zip"),
                (&hashed, "/pypi/files/kit/kit-1.0.zip"),
                ("kit/1.0", ""),
                ("+api", ""),
            ],
        );
        assert_eq!(here(Format::Pypi, "", true).as_deref(), Some("/pypi"));
        assert_eq!(here(Format::Pypi, "+login", true), None);
    }

    #[test]
    fn no_path_leads_upward() {
        for format in Format::ALL {
            for up in
                ["..", "%2e%2E", "a%2f..", "%252e%252e", "..%5c", "..;", "%c0%ae%c0%ae", "..%00"]
            {
                assert_eq!(here(format, &format!("{up}/a-1.zip"), false), None, "{up}");
            }
        }
    }
}
