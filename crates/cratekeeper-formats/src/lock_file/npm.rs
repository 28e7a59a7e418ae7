//! Reads the lock files of npm, pnpm, Yarn, Bun and Deno. Those in YAML are read line by line, because programs write them, and Yarn 1 writes no valid YAML.

use std::collections::BTreeMap;

use cratekeeper_domain::rejection::invalid;
use cratekeeper_domain::{Format, Rejection, shown};
use percent_encoding::percent_decode_str;
use serde::Deserialize;
use serde_json::Value;
use url::Url;

use super::{LockFile, Origin, Pin, from_json};
use crate::sbom::Component;

const QUOTES: [char; 2] = ['"', '\''];
const ENTRY: &str = "a package with its version";

/// What any of these files records about a package. Unknown texts are empty.
#[derive(Default)]
struct Entry<'a> {
    name: &'a str,
    version: &'a str,
    /// Its version, or where else it comes from.
    source: &'a str,
    url: String,
    integrity: String,
}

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
    integrity: Value,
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
    let is_in_another = it.is_bundled && it.integrity.is_null();
    let source = match it.resolved.as_str() {
        _ if it.link => return Ok(()),
        None if version.is_empty() || is_in_another => {
            file.others.push(Component::of(Format::Npm, name, version));
            return Ok(());
        }
        Some(url) if !is_of_a_registry(url, version) => url,
        _ => version,
    };
    let (url, integrity) = (text_of(&it.resolved), text_of(&it.integrity));
    add(file, Entry { name, version, source, url, integrity })
}

pub(super) fn pnpm(text: &str) -> Result<LockFile, Rejection> {
    let version = text.split_once("lockfileVersion:").map(|it| it.1);
    let version_text =
        version.ok_or_else(|| Rejection::invalid("expected the key `lockfileVersion`"))?;
    let has_slashes = version_text.trim_start_matches([' ', '\'', '"']).starts_with("5.");
    // Formatters change the indentation.
    let (mut is_in_packages, mut key_depth) = (false, None);
    let mut entries = Vec::<Entry<'_>>::new();
    let mut file = LockFile::of_lines(text, ENTRY, |_, line| {
        let entry = line.trim_start();
        match line.len() - entry.len() {
            0 => is_in_packages = entry == "packages:",
            _ if !is_in_packages || entry.starts_with(':') => {}
            depth if depth == *key_depth.get_or_insert(depth) => {
                // YAML has another form for long keys.
                let key = entry.trim_start_matches("? ").trim_end_matches(':');
                entries.push(Entry::of_pnpm_key(key.trim_matches(QUOTES), has_slashes)?);
            }
            // An entry has these fields if its key is a place. Deeper ones are dependencies.
            depth => match entry.split_once(": ").filter(|_| Some(depth / 2) == key_depth) {
                Some(("name", it)) => entries.last_mut()?.name = it.trim_matches(QUOTES),
                Some(("version", it)) => entries.last_mut()?.version = it.trim_matches(QUOTES),
                _ => entries.last_mut()?.read_pnpm_resolution(entry),
            },
        }
        Some(())
    })?;

    for entry in entries {
        add(&mut file, entry)?;
    }
    Ok(file)
}

pub(super) fn yarn(text: &str) -> Result<LockFile, Rejection> {
    let mut entries = Vec::<Entry<'_>>::new();
    let mut file = LockFile::of_lines(text, ENTRY, |_, line| {
        match line.strip_prefix("  ") {
            Some(field) => entries.last_mut()?.read_yarn_field(field)?,
            // YAML has another form for long keys, with the colon on the next line.
            None if line == ":" => {}
            None => {
                let key = line.strip_prefix("? ").or(line.strip_suffix(':'))?;
                entries.push(Entry::of_yarn_key(key)?);
            }
        }
        Some(())
    })?;
    for entry in entries.into_iter().filter(|it| it.name != "__metadata") {
        add(&mut file, entry)?;
    }
    Ok(file)
}

impl<'a> Entry<'a> {
    /// Up to version 5, a key is `/name/1.0.0_peers`, then `/name@1.0.0(peers)`, and from version 9 on `name@1.0.0`.
    fn of_pnpm_key(key: &'a str, has_slashes: bool) -> Option<Entry<'a>> {
        let parts = match key.strip_prefix('/') {
            Some(path) if has_slashes => path.rsplit_once('/'),
            Some(id) => split(id),
            None => split(key).filter(|(name, _)| !has_slashes && !name.contains(':')),
        };
        let (name, rest) = parts.unwrap_or((key, key));
        let place = rest.split('(').next()?;
        let source = place.split('_').next().filter(|it| is_version(it)).unwrap_or(place);
        Some(Entry { name, source, ..Entry::default() })
    }

    /// Reads `resolution: {integrity: …, tarball: …}`, which formatters can spread over several lines.
    fn read_pnpm_resolution(&mut self, line: &str) {
        let fields = line.trim_start_matches("resolution:").split(',');
        for (key, quoted) in fields.filter_map(|field| field.split_once(": ")) {
            let value = quoted.trim_matches([' ', '}', '"', '\'']);
            match key.trim_start_matches([' ', '{']) {
                "integrity" if value.starts_with("sha") => value.clone_into(&mut self.integrity),
                "tarball" if value.starts_with("http") => value.clone_into(&mut self.url),
                _ => {}
            }
        }
    }

    fn of_yarn_key(key: &'a str) -> Option<Entry<'a>> {
        let first = key.split(", ").next()?.trim_matches(QUOTES);
        let (written, range) = split(first).unwrap_or((first, ""));
        let alias = range.strip_prefix("npm:").and_then(split);
        let is_a_place = !range.starts_with("npm:") && range.contains([':', '/']);
        let source = if is_a_place { range } else { "" };
        Some(Entry { name: alias.map_or(written, |it| it.0), source, ..Entry::default() })
    }

    /// The `checksum` of Yarn 2 is that of an archive which it has made, so it says nothing about the tarball.
    fn read_yarn_field(&mut self, field: &'a str) -> Option<()> {
        let (key, quoted) = field.split_once(' ').unwrap_or_default();
        let value = quoted.trim_matches(QUOTES);
        // npm puts the keys in quotes when it updates this file.
        match key.trim_matches(['"', ':']) {
            // Some projects remove the lines with `resolved`, so the version must be enough.
            "version" if self.source.is_empty() => (self.version, self.source) = (value, value),
            "version" => self.version = value,
            "integrity" => value.clone_into(&mut self.integrity),
            "resolved" => {
                value.clone_into(&mut self.url);
                if !is_of_a_registry(value, self.source) {
                    self.source = value;
                }
                if let Some((_, sha1)) = value.split_once('#')
                    && self.integrity.is_empty()
                {
                    self.integrity = format!("sha1:{sha1}");
                }
            }
            // Yarn 2 and later.
            "resolution" => {
                let (name, source) = split(value)?;
                self.name = name;
                self.source = source.trim_start_matches("npm:").split("::").next()?;
                if let Some((_, rest)) = source.split_once("__archiveUrl=") {
                    let encoded = rest.split('&').next()?;
                    self.url = percent_decode_str(encoded).decode_utf8_lossy().into_owned();
                }
            }
            _ => {}
        }
        Some(())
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
        let [url, integrity] =
            [1, 3].map(|at: usize| fields.get(at).map(text_of).unwrap_or_default());
        add(&mut file, Entry { name, version: "", source, url, integrity })?;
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
        _ => return invalid("expected the key `version` with 2, 3, 4 or 5"),
    };

    let mut file = LockFile::default();
    for (id, fields) in npm.as_object().into_iter().flatten() {
        let (name, with_peers) = split(id).unwrap_or((id, ""));
        let version = with_peers.split('_').next().unwrap_or_default();
        let [url, integrity] = ["tarball", "integrity"].map(|key| text_of(&fields[key]));
        add(&mut file, Entry { name, version, source: version, url, integrity })?;
    }

    for (id, _) in jsr.as_object().into_iter().flatten() {
        let (name, version) = split(id).unwrap_or((id, ""));
        file.skip(&format!("jsr:{}", name.trim_start_matches('@')), version);
    }
    for (url, _) in lock["remote"].as_object().into_iter().flatten() {
        let host = Url::parse(url).ok().and_then(|it| Some(it.host_str()?.to_owned()));
        file.skip(&format!("{}/*", host.unwrap_or_default()), "");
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

fn text_of(value: &Value) -> String {
    value.as_str().unwrap_or_default().to_owned()
}

/// Returns `None` if the entry is no download.
fn pin_of(entry: &Entry<'_>) -> Option<Pin> {
    let version = if is_version(entry.source) { entry.source } else { "" };
    let mut pin = Pin::new(Format::Npm, entry.name, version);
    pin.set_origin(Origin::File, entry.source);
    pin.set_origin(Origin::File, &entry.url);
    pin.set_integrity(&entry.integrity);

    let is_download = match &pin.origin {
        // Yarn also writes repositories of Git as HTTP URLs.
        Origin::File(url) => !url.path().ends_with(".git"),
        _ => !version.is_empty(),
    };
    is_download.then_some(pin)
}

fn add(file: &mut LockFile, entry: Entry<'_>) -> Result<(), Rejection> {
    const LOCAL: [&str; 6] = ["file:", "link:", "portal:", "workspace:", "patch:", "root:"];
    file.pins.extend(pin_of(&entry));
    let Entry { name, version, source, .. } = entry;
    if is_version(source) {
        let short = name.rsplit('/').next().unwrap_or(name);
        let tarball = format!("{short}-{source}.tgz");
        return file.add(Format::Npm, name, source, vec![tarball]);
    }

    let known = if is_version(version) { version } else { "" };
    let address = source.split('#').next().unwrap_or(source);
    if LOCAL.iter().any(|local| source.starts_with(local)) {
        file.add_local(name, known, source);
    } else if !known.is_empty() && (address.contains(known) || address.ends_with(".tgz")) {
        // Registries differ in their URLs, but they name the version or a tarball. Git names a commit.
        file.others.push(Component::of(Format::Npm, name, known));
        file.from_elsewhere.insert(shown(name));
    } else {
        file.skip(name, known);
    }
    Ok(())
}
