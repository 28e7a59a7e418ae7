//! Reads the lock files of npm, pnpm, Yarn, Bun and Deno. Those in YAML are read line by line, because programs write them, and Yarn 1 writes no valid YAML.

use std::collections::{BTreeMap, BTreeSet};

use cratekeeper_domain::{Format, Rejection, shown};
use percent_encoding::percent_decode_str;
use serde::Deserialize;
use serde_json::Value;
use url::Url;

use super::{LockFile, Origin, Pin, from_json, invalid};

const QUOTES: [char; 2] = ['"', '\''];
const ENTRY: &str = "a package with its version";

#[derive(Deserialize)]
struct PackageLock {
    #[serde(rename = "lockfileVersion")]
    _version: u32,
    /// By path, from version 2 on.
    packages: Option<BTreeMap<String, Installed>>,
    #[serde(default)]
    dependencies: BTreeMap<String, Nested>,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct Installed {
    /// Only if it differs from that of its folder.
    name: Option<String>,
    version: String,
    /// Old releases of npm wrote `false`.
    resolved: Value,
    integrity: Option<Value>,
    link: bool,
    #[serde(rename = "inBundle", alias = "bundled")]
    is_bundled: bool,
}

#[derive(Deserialize)]
struct Nested {
    #[serde(flatten)]
    installed: Installed,
    #[serde(default)]
    dependencies: BTreeMap<String, Nested>,
}

pub(super) fn package_lock(text: &str) -> Result<LockFile, Rejection> {
    let (lock, mut file) = (from_json::<PackageLock>(text)?, LockFile::default());
    if let Some(packages) = &lock.packages {
        for (path, installed) in packages {
            if let Some((_, folder)) = path.rsplit_once("node_modules/") {
                add_installed(&mut file, folder, installed)?;
            }
        }
        return Ok(file);
    }
    let mut waiting: Vec<_> = lock.dependencies.iter().collect();
    while let Some((folder, nested)) = waiting.pop() {
        add_installed(&mut file, folder, &nested.installed)?;
        waiting.extend(&nested.dependencies);
    }
    Ok(file)
}

fn add_installed(file: &mut LockFile, folder: &str, it: &Installed) -> Result<(), Rejection> {
    let alias = it.version.strip_prefix("npm:").and_then(split);
    let (name, version) = alias.unwrap_or((it.name.as_deref().unwrap_or(folder), &it.version));
    // npm also marks what the project itself bundles, and downloads that.
    let is_in_another = it.is_bundled && it.integrity.is_none();
    let resolved = it.resolved.as_str();
    let source = match resolved {
        _ if it.link => return Ok(()),
        None if version.is_empty() || is_in_another => {
            file.add_other(name, version, true);
            return Ok(());
        }
        Some(url) if !is_of_a_registry(url, version) => url,
        _ => version,
    };
    let integrity = it.integrity.as_ref().and_then(Value::as_str);
    let (url, hashes) = (resolved.unwrap_or_default(), integrity.unwrap_or_default());
    add_pin(file, name, source, url, hashes);
    add(file, name, version, source)
}

pub(super) fn pnpm(text: &str) -> Result<LockFile, Rejection> {
    let version = text.split_once("lockfileVersion:").map(|it| it.1);
    let version_text = version.ok_or_else(|| invalid("expected the key `lockfileVersion`"))?;
    let has_slashes = version_text.trim_start_matches([' ', '\'', '"']).starts_with("5.");
    // Formatters change the indentation.
    let (mut is_in_packages, mut key_depth) = (false, None);
    let mut entries = Vec::<YamlEntry>::new();
    let mut file = LockFile::of_lines(text, ENTRY, |file, line| {
        let entry = line.trim_start();
        match line.len() - entry.len() {
            0 => is_in_packages = entry == "packages:",
            _ if !is_in_packages || entry.starts_with(':') => {}
            depth if depth == *key_depth.get_or_insert(depth) => {
                // YAML has another form for long keys.
                let key = entry.trim_start_matches("? ").trim_end_matches(':');
                let new = YamlEntry::of_pnpm_key(key.trim_matches(QUOTES), has_slashes)?;
                // Only the next lines show whether it is a download.
                file.pins.push(new_pin(&new.name, &new.source));
                entries.push(new);
            }
            // An entry has these fields if its key is a place. Deeper ones are dependencies.
            depth => match entry.split_once(": ").filter(|_| Some(depth / 2) == key_depth) {
                Some(("name", name)) => entries.last_mut()?.name = name.trim_matches(QUOTES).into(),
                Some(("version", it)) => {
                    entries.last_mut()?.version = it.trim_matches(QUOTES).into()
                }
                _ => read_pnpm_resolution(file.pins.last_mut()?, entry),
            },
        }
        Some(())
    })?;

    file.pins.retain(is_download);
    for entry in entries {
        add(&mut file, &entry.name, &entry.version, &entry.source)?;
    }
    Ok(file)
}

/// Reads `resolution: {integrity: …, tarball: …}`, which formatters can spread over several lines.
fn read_pnpm_resolution(pin: &mut Pin, line: &str) {
    let fields = line.trim_start_matches("resolution:").split(',');
    for (key, quoted) in fields.filter_map(|field| field.split_once(": ")) {
        let value = quoted.trim_matches([' ', '}', '"', '\'']);
        match key.trim_start_matches([' ', '{']) {
            "integrity" if value.starts_with("sha") => pin.set_integrity(value),
            "tarball" => pin.set_origin(Origin::File, value),
            _ => {}
        }
    }
}

/// What the lines of an entry of Yarn or pnpm have revealed so far.
#[derive(Default)]
struct YamlEntry {
    name: String,
    version: String,
    /// Its version, or where else it comes from. Empty until that is known.
    source: String,
    url: String,
    integrity: String,
}

pub(super) fn yarn(text: &str) -> Result<LockFile, Rejection> {
    let mut entries = Vec::<YamlEntry>::new();
    let mut file = LockFile::of_lines(text, ENTRY, |_, line| {
        match line.strip_prefix("  ") {
            Some(field) => entries.last_mut()?.read(field)?,
            // YAML has another form for long keys, with the colon on the next line.
            None if line == ":" => {}
            None => {
                let key = line.strip_prefix("? ").or(line.strip_suffix(':'))?;
                entries.push(YamlEntry::of_yarn_key(key)?);
            }
        }
        Some(())
    })?;
    for entry in entries.iter().filter(|it| it.name != "__metadata") {
        let (name, source) = (&entry.name, &entry.source);
        add_pin(&mut file, name, source, &entry.url, &entry.integrity);
        add(&mut file, name, &entry.version, source)?;
    }
    Ok(file)
}

impl YamlEntry {
    /// Up to version 5, a key is `/name/1.0.0_peers`, then `/name@1.0.0(peers)`, and from version 9 on `name@1.0.0`.
    fn of_pnpm_key(key: &str, has_slashes: bool) -> Option<YamlEntry> {
        let parts = match key.strip_prefix('/') {
            Some(path) if has_slashes => path.rsplit_once('/'),
            Some(id) => split(id),
            None => split(key).filter(|(name, _)| !has_slashes && !name.contains(':')),
        };
        let (name, rest) = parts.unwrap_or((key, key));
        let place = rest.split('(').next()?;
        let source = place.split('_').next().filter(|it| is_version(it)).unwrap_or(place);
        Some(YamlEntry { name: name.to_owned(), source: source.to_owned(), ..YamlEntry::default() })
    }

    fn of_yarn_key(key: &str) -> Option<YamlEntry> {
        let first = key.split(", ").next()?.trim_matches(QUOTES);
        let (written, range) = split(first).unwrap_or((first, ""));
        let alias = range.strip_prefix("npm:").and_then(split);
        let is_a_place = !range.starts_with("npm:") && range.contains([':', '/']);
        Some(YamlEntry {
            name: alias.map_or(written, |it| it.0).to_owned(),
            source: if is_a_place { range } else { "" }.to_owned(),
            ..YamlEntry::default()
        })
    }

    /// Some projects remove the lines with `resolved`, so the version must be enough.
    fn read(&mut self, field: &str) -> Option<()> {
        let (key, quoted) = field.split_once(' ').unwrap_or_default();
        let value = quoted.trim_matches(QUOTES);
        // npm puts the keys in quotes when it updates this file.
        let plain_key = key.trim_matches(['"', ':']);
        self.read_download(plain_key, value);
        let source = match plain_key {
            "version" if self.source.is_empty() => value,
            "resolved" if !is_of_a_registry(value, &self.source) => value,
            // Yarn 2 and later.
            "resolution" => {
                let (name, source) = split(value)?;
                name.clone_into(&mut self.name);
                source.trim_start_matches("npm:").split("::").next()?
            }
            _ => return Some(()),
        };
        source.clone_into(&mut self.source);
        Some(())
    }

    /// The `checksum` of Yarn 2 is that of an archive which it has made, so it says nothing about the tarball.
    fn read_download(&mut self, key: &str, value: &str) {
        match key {
            "version" => value.clone_into(&mut self.version),
            "integrity" => value.clone_into(&mut self.integrity),
            "resolved" => {
                value.clone_into(&mut self.url);
                if let Some((_, sha1)) = value.split_once('#')
                    && self.integrity.is_empty()
                {
                    self.integrity = format!("sha1:{sha1}");
                }
            }
            "resolution" => {
                if let Some((_, rest)) = value.split_once("__archiveUrl=") {
                    let encoded = rest.split('&').next().unwrap_or(rest);
                    self.url = percent_decode_str(encoded).decode_utf8_lossy().into_owned();
                }
            }
            _ => {}
        }
    }
}

#[derive(Deserialize)]
struct BunLock {
    #[serde(rename = "lockfileVersion")]
    _version: u32,
    /// The first field of each is `name@version`.
    #[serde(default)]
    packages: BTreeMap<String, Vec<Value>>,
}

pub(super) fn bun(text: &str) -> Result<LockFile, Rejection> {
    let lock: BunLock = from_json(&without_last_commas(text))?;
    let mut file = LockFile::default();
    for (path, fields) in &lock.packages {
        let id = fields.first().and_then(Value::as_str).and_then(split);
        let (name, source) = id.unwrap_or((path, ""));
        let text_at = |place: usize| fields.get(place).and_then(Value::as_str).unwrap_or_default();
        add_pin(&mut file, name, source, text_at(1), text_at(3));
        add(&mut file, name, "", source)?;
    }
    Ok(file)
}

/// Bun writes a comma at the end of each list, which JSON does not allow. No name or version contains one.
fn without_last_commas(text: &str) -> String {
    let mut json = String::new();
    for (number, part) in text.split(',').enumerate() {
        if number > 0 && !part.trim_start().starts_with(['}', ']']) {
            json.push(',');
        }
        json.push_str(part);
    }
    json
}

pub(super) fn deno(text: &str) -> Result<LockFile, Rejection> {
    let lock: Value = from_json(text)?;
    let (npm, jsr) = match lock["version"].as_str() {
        Some("2") => (&lock["npm"]["packages"], &Value::Null),
        Some("3") => (&lock["packages"]["npm"], &lock["packages"]["jsr"]),
        Some("4" | "5") => (&lock["npm"], &lock["jsr"]),
        _ => return Err(invalid("expected the key `version` with 2, 3, 4 or 5")),
    };

    let mut file = LockFile::default();
    for (id, fields) in npm.as_object().into_iter().flatten() {
        let (name, with_peers) = split(id).unwrap_or((id, ""));
        let version = with_peers.split('_').next().unwrap_or_default();
        let text_of = |key: &str| fields[key].as_str().unwrap_or_default();
        add_pin(&mut file, name, version, text_of("tarball"), text_of("integrity"));
        add(&mut file, name, version, version)?;
    }

    for (id, _) in jsr.as_object().into_iter().flatten() {
        let (name, version) = split(id).unwrap_or((id, ""));
        file.skip(&format!("jsr:{}", name.trim_start_matches('@')), version);
    }
    let urls =
        lock["remote"].as_object().into_iter().flatten().map(|(url, _)| Url::parse(url).ok());
    for host in BTreeSet::from_iter(urls.map(|url| Some(url?.host_str()?.to_owned()))) {
        file.from_elsewhere.insert("modules from URLs".to_owned());
        file.add_other(&format!("{}/*", host.unwrap_or_default()), "", false);
    }
    Ok(file)
}

/// Splits `@scope/name@version`.
fn split(id: &str) -> Option<(&str, &str)> {
    let (at, _) = id.match_indices('@').find(|(at, _)| *at > 0)?;
    Some((&id[..at], &id[at + 1..]))
}

fn is_of_a_registry(url: &str, version: &str) -> bool {
    let address = url.split(['#', '?']).next().unwrap_or(url);
    address.starts_with("http") && address.contains("/-/") && address.contains(version)
}

fn is_version(source: &str) -> bool {
    source.starts_with(|c: char| c.is_ascii_digit()) && !source.contains([':', '/'])
}

fn new_pin(name: &str, source: &str) -> Pin {
    let version = if is_version(source) { source } else { "" };
    let mut pin = Pin::new(Format::Npm, name, version);
    pin.set_origin(Origin::File, source);
    pin
}

/// Yarn also writes repositories of Git as HTTP URLs.
fn is_download(pin: &Pin) -> bool {
    match &pin.origin {
        Origin::File(url) => !url.path().ends_with(".git"),
        _ => !pin.version.is_empty(),
    }
}

fn add_pin(file: &mut LockFile, name: &str, source: &str, url: &str, integrity: &str) {
    let mut pin = new_pin(name, source);
    pin.set_origin(Origin::File, url);
    pin.set_integrity(integrity);
    file.pins.extend(Some(pin).filter(is_download));
}

/// `source` is a version, or says where else the package comes from.
fn add(file: &mut LockFile, name: &str, version: &str, source: &str) -> Result<(), Rejection> {
    const LOCAL: [&str; 6] = ["file:", "link:", "portal:", "workspace:", "patch:", "root:"];
    if is_version(source) {
        let short = name.rsplit('/').next().unwrap_or(name);
        let tarball = format!("{short}-{source}.tgz");
        return file.add(Format::Npm, name, source, vec![tarball]);
    }

    let known = if is_version(version) { version } else { "" };
    if LOCAL.iter().any(|local| source.starts_with(local)) {
        file.add_local(name, known, source);
    } else {
        // Registries differ in their URLs, but they name the version or a tarball. Git names a commit.
        let address = source.split('#').next().unwrap_or(source);
        let is_release = address.contains(known) || address.ends_with(".tgz");
        file.add_other(name, known, is_release && !known.is_empty());
        file.from_elsewhere.insert(shown(name));
    }
    Ok(())
}
