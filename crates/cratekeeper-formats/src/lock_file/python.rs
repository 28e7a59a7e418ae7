//! Reads the lock files of uv, Poetry, PDM, pipenv and pip.

use std::collections::BTreeMap;

use cratekeeper_domain::{Format, PackageId, PythonVersion, Rejection, shown};
use percent_encoding::percent_decode_str;
use serde::Deserialize;
use serde::de::IgnoredAny;
use toml::{Table, Value};
use url::Url;

use super::{LockFile, Origin, Pin, from_json};

/// What each of them has in a package, or in its `source`, that is in the project's own directories.
const LOCAL: [&str; 5] = ["editable", "virtual", "directory", "path", "file"];
const ELSEWHERE: [&str; 4] = ["git", "url", "vcs", "archive"];
const ARCHIVE_ENDINGS: [&str; 5] = [".whl", ".zip", ".tar.gz", ".tgz", ".tar.bz2"];

/// Reads `uv.lock`, `poetry.lock`, `pdm.lock` and `pylock.toml`, which differ only in the names of their keys.
pub(super) fn toml_lock(text: &str) -> Result<LockFile, Rejection> {
    let lock: Table = toml::from_str(text).map_err(|error| {
        let before = error.span().and_then(|span| text.get(..span.start));
        let line = before.unwrap_or_default().matches('\n').count() + 1;
        Rejection::invalid(format!("line {line} is invalid: {}", shown(error.message())))
    })?;
    let listed = lock.get("package").or(lock.get("packages"));
    let packages = listed.and_then(Value::as_array);
    let mut file = LockFile::default();
    for package in packages.ok_or_else(|| Rejection::invalid("expected a list of packages"))? {
        let text_of = |key: &str| package.get(key).and_then(Value::as_str).unwrap_or_default();
        let source = package.get("source");
        let kind = source.and_then(|it| it.get("type")).and_then(Value::as_str);
        let is = |key: &&str| match kind {
            Some(kind) => kind == *key,
            None => source.unwrap_or(package).get(*key).is_some(),
        };
        let (name, version) = (text_of("name"), text_of("version"));
        if ELSEWHERE.iter().any(is) {
            file.skip(name, version);
            let archive = package.get("archive").or(source.filter(|_| is(&"url")));
            let mut pin = Pin::new(Format::Pypi, name, version);
            let url = archive.and_then(|it| text_in(it, "url"));
            pin.set_origin(Origin::File, url.unwrap_or_default());
            files(package).chain(archive).for_each(|it| add_hashes(&mut pin, it));
            file.pins.extend(Some(pin).filter(has_url));
        } else if LOCAL.iter().any(is) {
            let place = source.unwrap_or(package);
            let path = text_in(place, "path").or(text_in(place, "url"));
            file.add_local(name, version, path.unwrap_or_default());
        } else {
            let names = files(package).filter_map(name_of).collect();
            let mut pin = add(&mut file, name, version, names)?;
            let index = source.and_then(|it| text_in(it, "registry").or(text_in(it, "url")));
            pin.set_origin(Origin::Index, index.unwrap_or(text_of("index")));
            if let Origin::Index(url) = &pin.origin {
                let release = (pin.name.clone(), pin.version.clone());
                file.indexes.insert(release, url.clone());
            }
            let mut pins: Vec<Pin> = files(package).map(|it| pin_of(&pin, it)).collect();
            pins.extend(pins.is_empty().then_some(pin));
            file.pins.append(&mut pins);
        }
    }
    Ok(file)
}

fn text_in<'a>(table: &'a Value, key: &str) -> Option<&'a str> {
    table.get(key)?.as_str()
}

fn files(package: &Value) -> impl Iterator<Item = &Value> {
    let lists = ["wheels", "files"].map(|key| package.get(key).and_then(Value::as_array));
    lists.into_iter().flatten().flatten().chain(package.get("sdist"))
}

fn name_of(file: &Value) -> Option<String> {
    let keys = ["name", "file", "url"];
    let named = keys.iter().find_map(|key| text_in(file, key))?;
    let last = named.split(['#', '?']).next()?.rsplit('/').next()?;
    Some(percent_decode_str(last).decode_utf8_lossy().into_owned())
}

fn pin_of(version: &Pin, file: &Value) -> Pin {
    let mut pin = version.clone();
    pin.file = name_of(file);
    pin.set_origin(Origin::File, text_in(file, "url").unwrap_or_default());
    add_hashes(&mut pin, file);
    pin
}

fn add_hashes(pin: &mut Pin, file: &Value) {
    pin.add_hash(text_in(file, "hash").unwrap_or_default());
    let by_algorithm = file.get("hashes").and_then(Value::as_table);
    for (algorithm, digits) in by_algorithm.into_iter().flatten() {
        pin.add_hash(&format!("{algorithm}:{}", digits.as_str().unwrap_or_default()));
    }
}

fn has_url(pin: &Pin) -> bool {
    pin.origin != Origin::Configured
}

#[derive(Deserialize)]
struct Pipfile {
    #[serde(rename = "_meta")]
    _meta: IgnoredAny,
    #[serde(flatten)]
    groups: BTreeMap<String, BTreeMap<String, Pinned>>,
}

#[derive(Deserialize)]
struct Pinned {
    version: Option<String>,
    path: Option<String>,
    git: Option<String>,
    #[serde(default)]
    hashes: Vec<String>,
}

pub(super) fn pipfile(text: &str) -> Result<LockFile, Rejection> {
    let (lock, mut file) = (from_json::<Pipfile>(text)?, LockFile::default());
    for (name, pinned) in lock.groups.values().flatten() {
        match (&pinned.version, &pinned.path) {
            (_, Some(path)) => file.add_local(name, "", path),
            (Some(version), _) if pinned.git.is_none() => {
                let mut pin = add(&mut file, name, version.trim_matches('='), Vec::new())?;
                pinned.hashes.iter().for_each(|hash| pin.add_hash(hash));
                file.pins.push(pin);
            }
            _ => file.skip(name, ""),
        }
    }
    Ok(file)
}

/// Only a file with exact versions says what a build needs.
pub(super) fn requirements(text: &str) -> Result<LockFile, Rejection> {
    let expected =
        "an exact version, such as `requests==2.32.5`. `uv pip compile` writes such a file";
    // The main index comes first. It is empty if the file leaves it to the configuration.
    let mut indexes = vec![String::new()];
    let mut lock = LockFile::of_lines(text, expected, |file, line| {
        let spaced = line.replace('\t', " ");
        let content = spaced.split(" #").next()?.trim();
        if let Some(path) = included(content) {
            file.includes.push(path.to_owned());
            return Some(());
        }

        let words = Vec::from_iter(content.split([' ', '=']).filter(|it| !it.is_empty()));
        match words[..] {
            ["-i" | "--index-url", url, ..] => url.clone_into(&mut indexes[0]),
            ["--extra-index-url", url, ..] => indexes.push(url.to_owned()),
            _ => {}
        }
        add_requirement(file, content.split(" --").next()?)?;
        // Hashes follow their requirement, often on further lines.
        if let Some(pin) = file.pins.last_mut() {
            let hashes = words.windows(2).filter(|pair| pair[0] == "--hash");
            hashes.for_each(|pair| pin.add_hash(pair[1]));
        }
        Some(())
    })?;
    // Resolvers explain indirect dependencies, and with hashes, pip installs nothing else.
    let is_resolved =
        (text.contains("# via") && !text.contains("--no-deps")) || text.contains("--hash");
    lock.is_partial = !is_resolved && (!lock.packages.is_empty() || !lock.others.is_empty());
    lock.pins.retain(|pin| has_url(pin) || !pin.version.is_empty());
    // The option counts for all lines, also for those before it.
    for pin in lock.pins.iter_mut().filter(|pin| !has_url(pin)) {
        pin.set_indexes(&indexes);
    }
    Ok(lock)
}

/// Returns the path in a line such as `-r base.txt`.
fn included(line: &str) -> Option<&str> {
    let path = line.strip_prefix("--requirement").or(line.strip_prefix("-r"))?;
    Some(path.trim_matches([' ', '=', '"', '\'']))
}

/// Returns whether a requirement names a directory or an archive on the disk.
fn is_local(requirement: &str) -> bool {
    let path = requirement.split('[').next().unwrap_or_default();
    let is_path = path.starts_with('.')
        || requirement.contains(['/', '\\'])
        || requirement.contains("file:")
        || ARCHIVE_ENDINGS.iter().any(|ending| path.ends_with(ending));
    is_path && !requirement.contains("://") && !requirement.contains("==")
}

/// Adds a path or a URL under the name before its `@`, that of its egg, or else that of its file.
fn add_place(file: &mut LockFile, place: &str) {
    let before = place.split_once('@').map(|it| it.0).filter(|it| !it.contains([':', '/', '+']));
    let egg = place.split_once("egg=").map(|it| it.1);
    // The parser keeps passwords and queries out of the path.
    let url = Url::parse(place).ok();
    let path = url.as_ref().map(Url::path).or((!place.contains("://")).then_some(place));
    let last = path.and_then(|it| it.split('@').next()?.rsplit(['/', '\\']).next());
    let text = before.or(egg).or(last.and_then(name_in_file)).unwrap_or_default();
    let name = text.split(['[', '&', ' ']).next().unwrap_or_default();

    if place.contains("file:") || !(place.contains("://") || place.contains("git+")) {
        file.add_local(name, "", place);
    } else {
        file.skip(name, "");
    }
}

/// Returns the package in `a.git` or `a-1.0.whl`. Other texts could be a part of a secret.
fn name_in_file(file: &str) -> Option<&str> {
    let stem = ARCHIVE_ENDINGS.iter().chain(&[".git"]).find_map(|it| file.rsplit_once(it))?.0;
    let version =
        stem.match_indices('-').find(|(at, _)| stem[at + 1..].starts_with(char::is_numeric));
    Some(version.map_or(stem, |(at, _)| &stem[..at]))
}

/// Adds a pin without a version for what is no download, because the hashes of the next lines belong to it.
fn add_requirement(file: &mut LockFile, content: &str) -> Option<()> {
    let requirement = content.split(';').next()?.trim_matches([' ', '\\']);
    let is_option = requirement.starts_with('-');
    let editable = requirement.strip_prefix("--editable").or(requirement.strip_prefix("-e"));
    if let Some(place) = editable.filter(|it| it.contains("://") || it.contains("git+")) {
        add_place(file, place.trim_start_matches([' ', '=']));
    }
    if requirement.is_empty() || is_option {
        return Some(());
    }
    let pin = if is_local(requirement) {
        add_place(file, requirement);
        Pin::new(Format::Pypi, requirement, "")
    } else if let Some((before, _)) = requirement.split_once("://") {
        let name = requirement.split(['@', ':', ' ']).next()?;
        add_place(file, requirement);
        let url = &requirement[before.rfind('@').map_or(0, |at| at + 1)..];
        let mut pin = Pin::new(Format::Pypi, name, "");
        pin.set_origin(Origin::File, url);
        pin.add_hash(url.split_once('#').unwrap_or_default().1);
        pin
    } else {
        let (with_extras, version) = requirement.split_once("==")?;
        let name = with_extras.split('[').next()?.trim();
        add(file, name, version.trim_matches([' ', '=']), Vec::new()).ok()?
    };
    file.pins.push(pin);
    Some(())
}

/// Returns a pin for the version, which the caller completes.
fn add(
    file: &mut LockFile,
    name: &str,
    version: &str,
    files: Vec<String>,
) -> Result<Pin, Rejection> {
    let id = PackageId::new(Format::Pypi, name)?;
    let exact = PythonVersion::parse(version)?;
    file.add(Format::Pypi, id.name(), exact.as_str(), files)?;
    Ok(Pin::new(Format::Pypi, id.name(), exact.as_str()))
}
