//! Merges the layers of the configuration and reports every unknown key.

use std::collections::HashMap;
use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};

use anyhow::{Context, anyhow, bail};
use config::{
    Config, ConfigError, Environment, File, FileFormat, Format, Map, Source, Value, ValueKind,
};
use cratekeeper_client::text_file::{line_of, read_text, typography};
use strsim::levenshtein;

use super::file::{ConfigFile, Issuer, Upstream, Webhook};
use super::presets::imply_advisories;

/// Used if no file is given and this one exists.
const DEFAULT_FILE: &str = "/etc/cratekeeper/cratekeeper.toml";
const PREFIX: &str = "CRATEKEEPER_";
/// Sections that can occur several times, each with a name: `upstream.crates-io`.
const REPEATED: [&str; 3] = ["upstream", "issuer", "webhook"];

/// Sources of a configuration, in the order in which they are applied. Later ones override earlier ones.
#[derive(Debug, Clone, Default)]
pub(crate) struct Sources {
    pub(crate) file: Option<PathBuf>,
    /// Environment variables. Only `CRATEKEEPER_SECTION__KEY` are settings; others are ignored.
    pub(crate) environment: HashMap<String, String>,
    /// Assignments of the form `section.key=value`, with the value in TOML or as a plain string.
    pub(crate) set: Vec<String>,
}

impl Sources {
    /// Uses only this file.
    pub(crate) fn of_file(file: &Path) -> Sources {
        Sources { file: Some(file.to_owned()), ..Sources::default() }
    }

    /// Uses only these assignments.
    pub(crate) fn of_assignments(set: impl IntoIterator<Item = impl ToString>) -> Sources {
        Sources { set: set.into_iter().map(|it| it.to_string()).collect(), ..Sources::default() }
    }

    /// Uses the given file, or the default one if it exists, the environment of this process, and `set`.
    pub(crate) fn new(file: Option<PathBuf>, set: Vec<String>) -> Sources {
        let usual = || Some(PathBuf::from(DEFAULT_FILE)).filter(|file| file.is_file());
        Sources { file: file.or_else(usual), environment: environment().collect(), set }
    }
}

/// Returns the environment variables of this process that are UTF-8.
pub(crate) fn environment() -> impl Iterator<Item = (String, String)> {
    let variables = std::env::vars_os();
    variables.filter_map(|(key, value)| Some((key.into_string().ok()?, value.into_string().ok()?)))
}

/// Returns whether an environment variable is a setting. `CRATEKEEPER_TOKEN` and the variables that Kubernetes adds for services are not.
pub(crate) fn is_setting(variable: &str) -> bool {
    let key = variable.strip_prefix(PREFIX);
    key.is_some_and(|key| key.contains("__"))
}

/// Merges all layers. The result is complete, but not yet validated.
pub(crate) fn load(sources: &Sources) -> anyhow::Result<ConfigFile> {
    let mut builder = Config::builder();
    if let Some(file) = &sources.file {
        builder = builder.add_source(MainFile::read(file)?);
    }
    let variables = sources.environment.iter();
    let settings = variables.filter(|(variable, _)| is_setting(variable));
    builder = builder.add_source(
        Environment::with_prefix("CRATEKEEPER")
            .prefix_separator("_")
            .separator("__")
            .ignore_empty(true)
            .source(Some(
                settings.map(|(k, v)| (with_hyphens(k), unquoted(v).to_owned())).collect(),
            )),
    );
    for assignment in &sources.set {
        let line = snippet(assignment)?;
        builder = match removed_key(assignment) {
            Some(key) => {
                builder.add_source(Config::builder().set_override(key, ValueKind::Nil)?.build()?)
            }
            None => builder.add_source(File::from_str(&line, FileFormat::Toml)),
        };
    }
    let merged = builder.build().context("cannot read the configuration")?;
    refuse_unknown_keys(&merged.cache)?;

    let mut config = merged.try_deserialize().context("cannot read the configuration")?;
    imply_advisories(&mut config);
    Ok(config)
}

/// The configuration file, after its syntax was checked.
#[derive(Debug, Clone)]
struct MainFile {
    name: String,
    text: String,
}

impl MainFile {
    fn read(file: &Path) -> anyhow::Result<MainFile> {
        let name = file.display().to_string();
        let text = read_text(file).map_err(|error| unreadable(&name, &error))?;
        check_syntax(file, &text)?;
        Ok(MainFile { name, text })
    }
}

impl Source for MainFile {
    fn clone_into_box(&self) -> Box<dyn Source + Send + Sync> {
        Box::new(self.clone())
    }

    fn collect(&self) -> Result<Map<String, Value>, ConfigError> {
        let values = Format::parse(&FileFormat::Toml, Some(&self.name), &self.text);
        values.map_err(ConfigError::Foreign)
    }
}

fn unreadable(name: &str, error: &io::Error) -> anyhow::Error {
    let advice = match error.kind() {
        // Many administrators create files that only root can read.
        ErrorKind::PermissionDenied => format!(
            ". Run the command with sudo. If the service reports this, run `sudo chgrp cratekeeper {name}` and `sudo chmod 640 {name}`"
        ),
        _ => String::new(),
    };
    anyhow!("cannot read the configuration {name}: {error}{advice}")
}

/// Reports an error in the syntax of a file. Leaves out the text, which can be a secret.
fn check_syntax(file: &Path, text: &str) -> anyhow::Result<()> {
    let Err(error) = text.parse::<toml::Table>() else {
        return Ok(());
    };
    let (line, written) = line_of(text, &error);
    let (name, _) = written.split_once('=').unwrap_or_default();
    let known = known_keys();
    let mut known = known.iter().filter_map(|key| key.rsplit('.').next());
    let key = known.find(|known| *known == name.trim());
    let key = key.map(|key| format!(" (`{key}`)")).unwrap_or_default();
    let is_repeated = error.message().starts_with("duplicate key");
    let advice = if is_repeated && written.trim_start().starts_with('[') {
        ". The file has this section already. Move the lines below this one there"
    } else if is_repeated {
        ". Keep one of these lines. A list can have several values, such as `formats = [\"npm\", \"pypi\"]`"
    } else {
        typography(written)
    };
    bail!(
        "cannot read the configuration: line {}{key} of {} is not valid TOML: {}{advice}",
        line + 1,
        file.display(),
        error.message(),
    )
}

/// Shells do not allow hyphens in the names of variables. Names of repeated sections contain no other special characters, so in them
/// `CRATES_IO` means `crates-io`.
fn with_hyphens(variable: &str) -> String {
    let parts: Vec<&str> = variable.split("__").collect();
    match parts.as_slice() {
        [
            section @ ("CRATEKEEPER_UPSTREAM" | "CRATEKEEPER_ISSUER" | "CRATEKEEPER_WEBHOOK"),
            name,
            key,
        ] => {
            let name = name.replace('_', "-");
            format!("{section}__{name}__{key}")
        }
        _ => variable.to_owned(),
    }
}

/// Returns a value without white space and quotes around it. `docker run --env-file` and the lists of compose files keep them.
fn unquoted(value: &str) -> &str {
    let value = value.trim();
    let inside = |quote: char| {
        let text = value.strip_prefix(quote)?.strip_suffix(quote)?;
        (!text.contains(quote)).then_some(text)
    };
    inside('"').or_else(|| inside('\'')).unwrap_or(value)
}

/// Converts `section.key=value` to a line of TOML. A value that is not valid TOML becomes a string.
pub(crate) fn snippet(assignment: &str) -> anyhow::Result<String> {
    let expected = "expected section.key=value. Correct --set.";
    let Some((key, value)) = assignment.split_once('=') else {
        // What follows the key can be a secret.
        let is_key = |letter: char| letter.is_ascii_alphanumeric() || "._-".contains(letter);
        let end = assignment.find(|letter| !is_key(letter));
        let key = &assignment[..end.unwrap_or(assignment.len())];
        bail!("invalid setting {key:?}: {expected}");
    };
    let (key, value) = (key.trim(), value.trim());
    let parts: Vec<&str> = key.split('.').collect();
    let is_key = match parts.as_slice() {
        [_, _] => true,
        [section, _, _] => REPEATED.contains(section),
        _ => false,
    };
    if !is_key {
        let meant = repeated_section(key).map(|meant| format!(" Did you mean {meant:?}?"));
        bail!("invalid setting {key:?}: {expected}{}", meant.unwrap_or_default());
    }
    let line = format!("{key} = {value}\n");
    // A text such as `1e3` or `1234#5` has another meaning in TOML.
    let is_text = accepts(key, "\"x\"")
        && match value.chars().next() {
            Some('"' | '\'') => !value.ends_with(['"', '\'']),
            Some('[') => !accepts(key, "[\"x\"]"),
            _ => true,
        };
    if !is_text && line.parse::<toml::Table>().is_ok() {
        return Ok(line);
    }
    let quoted = toml::Value::String(value.to_owned());
    Ok(format!("{key} = {quoted}\n"))
}

/// Returns the key of `section.key=` if it is an optional text. For lists, and for texts with a default, an empty value has a meaning.
/// An empty number stays an error, so that an unset variable in a script cannot lift a limit such as `cluster.feature_level_max`.
pub(crate) fn removed_key(assignment: &str) -> Option<&str> {
    let (key, value) =
        assignment.split_once('=').map(|(key, value)| (key.trim(), unquoted(value)))?;
    let general = documented(key);
    let (section, name) = general.rsplit_once('.')?;
    let is_text = accepts(key, "\"x\"") && !accepts(key, "[\"x\"]");
    (value.is_empty() && is_text && defaults()[section].get(name)?.is_null()).then_some(key)
}

/// Returns whether values of this kind fit the key.
fn accepts(key: &str, example: &str) -> bool {
    toml::from_str::<ConfigFile>(&format!("{key} = {example}")).is_ok()
}

fn refuse_unknown_keys(merged: &Value) -> anyhow::Result<()> {
    let known = known_keys();
    let mut complaints = Vec::new();
    for (key, value) in present_keys(merged) {
        let origin = origin(value).unwrap_or("--set");
        let origin = format!(" in {origin}");
        if let Some((section, right, last)) = in_wrong_section(&key, value, &known) {
            let advice = if section == right {
                format!(" already. Set it there in a single line, as \"{last} = …\".")
            } else {
                format!(
                    ", so it belongs to that section. Write it in a section [{right}], without \"{right}.\"."
                )
            };
            complaints.push(format!("\"{right}.{last}\"{origin} is below [{section}]{advice}"));
            continue;
        }
        let documented = documented(&key);
        if known.contains(&documented) {
            continue;
        }
        let is_bucket_ca = key.starts_with("tarballs.ca_") || key.starts_with("backup.ca_");
        let nearest = repeated_section(&key)
            .or_else(|| is_bucket_ca.then(|| "node.ca_file".to_owned()))
            .or_else(|| nearest(&documented, &known).map(str::to_owned))
            .map(|nearest| format!(" Did you mean {nearest:?}?"))
            .unwrap_or_default();
        complaints.push(format!("unknown key {key:?}{origin}.{nearest}"));
    }
    complaints.sort();
    if !complaints.is_empty() {
        bail!("{}", complaints.join("\n"));
    }
    Ok(())
}

/// Returns all keys as `section.key`, and those of repeated sections as `upstream.NAME.key`. Uses the serialized defaults, so the list is
/// always complete.
pub(super) fn known_keys() -> Vec<String> {
    let sections = defaults();
    let sections = sections.as_object().into_iter().flatten();
    sections
        .flat_map(|(section, keys)| {
            let keys = keys.as_object().into_iter().flatten();
            keys.map(move |(key, _)| format!("{section}.{key}"))
        })
        .collect()
}

/// Returns the default values of each section. The section `upstream.NAME` stands for every upstream, and so on.
pub(super) fn defaults() -> serde_json::Value {
    let mut sections = serde_json::to_value(ConfigFile::default())
        .expect("the configuration is plain data, which always serialises");
    let upstream = serde_json::to_value(Upstream::default());
    sections["upstream.NAME"] = upstream.expect("this is a part of the configuration");
    let issuer = serde_json::to_value(Issuer::default());
    sections["issuer.NAME"] = issuer.expect("this is a part of the configuration");
    let webhook = serde_json::to_value(Webhook::default());
    sections["webhook.NAME"] = webhook.expect("this is a part of the configuration");
    sections
}

/// Returns a key as the documentation names it.
fn documented(key: &str) -> String {
    match key.split('.').collect::<Vec<_>>().as_slice() {
        [section, _, key] if REPEATED.contains(section) => format!("{section}.NAME.{key}"),
        _ => key.to_owned(),
    }
}

/// Returns the source of a value. A table has none, but its values do.
fn origin(value: &Value) -> Option<&str> {
    let inner = || match &value.kind {
        ValueKind::Table(table) => table.values().find_map(origin),
        _ => None,
    };
    value.origin().or_else(inner)
}

/// Recognizes a line such as `packages.formats = []` that follows `[registry]`. Returns that section, the right one, and the key in it.
fn in_wrong_section<'a>(
    key: &'a str,
    value: &Value,
    known: &[String],
) -> Option<(&'a str, String, String)> {
    let (section, right) = key.rsplit_once('.')?;
    let with_key = |right: String, value: &Value| {
        let ValueKind::Table(table) = &value.kind else {
            return None;
        };
        let is_known = |key: &&String| known.contains(&documented(&format!("{right}.{key}")));
        let key = table.keys().find(is_known)?.clone();
        Some((section, right, key))
    };
    match &value.kind {
        ValueKind::Table(named) if REPEATED.contains(&right) => {
            named.iter().find_map(|(name, value)| with_key(format!("{right}.{name}"), value))
        }
        _ => with_key(right.to_owned(), value),
    }
}

/// Corrects the name of a section that can occur several times. The chart, for example, calls it `webhooks`.
fn repeated_section(key: &str) -> Option<String> {
    let (section, rest) = key.split_once('.')?;
    let mut known = REPEATED.into_iter();
    let meant = known.find(|known| *known != section && levenshtein(known, section) <= 2)?;
    Some(format!("{meant}.{rest}"))
}

/// Returns a warning for each variable that looks like a setting, but has only one underscore after the section.
pub(crate) fn ignored_settings(variables: impl Iterator<Item = (String, String)>) -> Vec<String> {
    let known = known_keys();
    let warnings = variables.filter_map(|(variable, _)| {
        let written = variable.strip_prefix(PREFIX)?.to_lowercase();
        let meant = known.iter().find_map(|key| separated(&written, key))?;
        Some(format!(
            "the variable `{variable}` has no effect. To set `{}`, call it `{PREFIX}{}`",
            meant.join("."),
            meant.join("__").to_uppercase()
        ))
    });
    let mut warnings: Vec<String> = warnings.collect();
    warnings.sort();
    warnings
}

/// Returns the parts of a key, if `written` consists of them with only one underscore in between, as in `http_listen`.
fn separated<'a>(written: &'a str, key: &'a str) -> Option<Vec<&'a str>> {
    let (section, key) = key.split_once('.')?;
    let written = written.strip_prefix(section)?.strip_prefix('_')?;
    match key.strip_prefix("NAME.") {
        None => (written == key).then(|| vec![section, key]),
        Some(key) => {
            let name = written.strip_suffix(key)?.strip_suffix('_')?;
            let is_name = !name.is_empty() && name.trim_matches('_') == name;
            is_name.then(|| vec![section, name, key])
        }
    }
}

/// Returns each key with its value.
fn present_keys(merged: &Value) -> Vec<(String, &Value)> {
    let ValueKind::Table(sections) = &merged.kind else {
        return Vec::new();
    };
    let mut keys = Vec::new();
    for (section, value) in sections {
        // A key outside of any section is also unknown.
        let ValueKind::Table(table) = &value.kind else {
            keys.push((section.clone(), value));
            continue;
        };
        for (key, value) in table {
            let key = format!("{section}.{key}");
            match &value.kind {
                ValueKind::Table(named) if REPEATED.contains(&section.as_str()) => {
                    for (inner, value) in named {
                        keys.push((format!("{key}.{inner}"), value));
                    }
                }
                _ => keys.push((key, value)),
            }
        }
    }
    keys
}

/// Returns the most similar known key, if it is similar enough to be the intended one.
fn nearest<'a>(key: &str, known: &'a [String]) -> Option<&'a str> {
    let bare = |key: &'a str| key.rsplit_once('.').map_or(key, |(_, bare)| bare);
    let wanted = key.rsplit_once('.').map_or(key, |(_, bare)| bare);
    // The right key in the wrong section also counts as similar.
    let distance =
        |known: &'a str| levenshtein(key, known).min(levenshtein(wanted, bare(known)) + 1);
    let distances =
        known.iter().map(|known| (distance(known), levenshtein(key, known), known.as_str()));
    let (distance, _, nearest) = distances.min()?;
    (distance <= 2.max(wanted.len() / 3)).then_some(nearest)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::config::{toml_text, validate};

    /// Creates a configuration from the text of a file, environment variables as `(name, value)`, and `--set`.
    fn sources(
        file: &str,
        environment: &[(&str, &str)],
        set: &[&str],
    ) -> (tempfile::TempDir, Sources) {
        let directory = tempfile::tempdir().expect("a temporary directory");
        let path = directory.path().join("cratekeeper.toml");
        std::fs::write(&path, file).expect("a temporary file");
        let environment = environment
            .iter()
            .map(|(key, value)| ((*key).to_owned(), (*value).to_owned()))
            .collect();
        let set = set.iter().map(|&set| set.to_owned()).collect();
        let sources = Sources { file: Some(path), environment, set };
        (directory, sources)
    }

    fn shown(file: &str, environment: &[(&str, &str)], set: &[&str]) -> String {
        let (_directory, sources) = sources(file, environment, set);
        let config = load(&sources).expect("a good configuration");
        toml_text(&config).expect("a configuration can be shown")
    }

    fn refused(file: &str, environment: &[(&str, &str)], set: &[&str]) -> String {
        let (_directory, sources) = sources(file, environment, set);
        let error = load(&sources).expect_err("a wrong configuration");
        let file = sources.file.expect("the sources include a file");
        // The path depends on where the test runs.
        format!("{error:#}").replace(&file.display().to_string(), "FILE")
    }

    #[test]
    fn set_overrides_the_environment_which_overrides_the_file() {
        let file = "[http]\nlisten = \"1.1.1.1:1\"\njson_bytes_max = 1\n[node]\nname = \"file\"";
        let environment =
            [("CRATEKEEPER_HTTP__JSON_BYTES_MAX", "2"), ("CRATEKEEPER_NODE__NAME", "environment")];
        let shown = shown(file, &environment, &["node.name=set"]);
        for line in [
            "listen = \"1.1.1.1:1\"",
            "json_bytes_max = 2",
            "name = \"set\"",
            "publish_in_flight_max = 32",
        ] {
            assert!(shown.lines().any(|shown| shown == line), "{line} in {shown}");
        }
    }

    #[test]
    fn environment_variables_can_contain_lists_and_booleans() {
        let environment = [
            ("CRATEKEEPER_CLUSTER__PEERS", "a:1, b:2"),
            ("CRATEKEEPER_PEER__INSECURE", "true"),
            ("CRATEKEEPER_REGISTRY__ALLOWED_REGISTRIES", "sparse+https://a/"),
            ("CRATEKEEPER_TARBALLS__REDIRECT_SECONDS", "\"60\"\r"),
            ("CRATEKEEPER_TARBALLS__BUCKET", "'crates' "),
            ("CRATEKEEPER_NODE__NAME", "\"a\" or \"b\""),
        ];
        let shown = shown("", &environment, &["registry.reserved_names=[\"x\"]"]);
        let shown: toml::Table = shown.parse().expect("TOML is shown");
        assert_eq!(shown["cluster"]["peers"].to_string(), "[\"a:1\", \"b:2\"]");
        assert_eq!(shown["peer"]["insecure"].as_bool(), Some(true));
        assert_eq!(shown["registry"]["allowed_registries"].to_string(), "[\"sparse+https://a/\"]");
        assert_eq!(shown["registry"]["reserved_names"].to_string(), "[\"x\"]");
        assert_eq!(shown["tarballs"]["redirect_seconds"].as_integer(), Some(60));
        assert_eq!(shown["tarballs"]["bucket"].as_str(), Some("crates"));
        assert_eq!(shown["node"]["name"].as_str(), Some("\"a\" or \"b\""));
    }

    #[test]
    fn every_source_can_configure_an_upstream() {
        let file = "[upstream.crates-io]\nindex = \"crates.io\"\ncontact = \"file\"";
        let environment = [
            ("CRATEKEEPER_UPSTREAM__CRATES_IO__CONTACT", "environment"),
            ("CRATEKEEPER_UPSTREAM__CRATES_IO__HOSTS", "a, b"),
            ("CRATEKEEPER_UPSTREAM__CRATES_IO__TARBALL_BYTES_MAX", "7"),
            ("CRATEKEEPER_ISSUER__CI_1__URL", "https://a"),
        ];
        let set = ["upstream.other.index=sparse+https://a/"];
        let shown = shown(file, &environment, &set);
        let shown: toml::Table = shown.parse().expect("TOML is shown");
        let crates_io = &shown["upstream"]["crates-io"];
        assert_eq!(crates_io["index"].as_str(), Some("crates.io"));
        assert_eq!(crates_io["contact"].as_str(), Some("environment"));
        assert_eq!(crates_io["hosts"].to_string(), "[\"a\", \"b\"]");
        assert_eq!(crates_io["tarball_bytes_max"].as_integer(), Some(7));
        let other = &shown["upstream"]["other"];
        assert_eq!(other["index"].as_str(), Some("sparse+https://a/"));
        assert_eq!(shown["issuer"]["ci-1"]["url"].as_str(), Some("https://a"));
    }

    #[test]
    fn unrelated_environment_variables_are_ignored() {
        let environment = [
            ("CRATEKEEPER_TOKEN", "ck_x"),
            ("CRATEKEEPER_SERVER", "http://x"),
            ("CRATEKEEPER_SERVICE_PORT_HTTP", "8080"),
            ("CRATEKEEPER_PORT_8080_TCP", "tcp://10.0.0.1:8080"),
        ];
        assert_eq!(shown("", &environment, &[]), shown("", &[], &[]));
        let warnings = |variables: &[(&str, &str)]| {
            let variables = variables.iter();
            let variables =
                variables.map(|(name, value)| ((*name).to_owned(), (*value).to_owned()));
            ignored_settings(variables).join("\n")
        };
        assert_eq!(warnings(&environment), "");
        let mistyped = [
            ("CRATEKEEPER_HTTP_LISTEN", "0.0.0.0:80"),
            ("CRATEKEEPER_UPSTREAM_CRATES_IO_INDEX", "crates.io"),
            ("CRATEKEEPER_UPSTREAM__CRATES_IO__INDEX", "crates.io"),
        ];
        insta::assert_snapshot!(warnings(&mistyped), @"
        the variable `CRATEKEEPER_HTTP_LISTEN` has no effect. To set `http.listen`, call it `CRATEKEEPER_HTTP__LISTEN`
        the variable `CRATEKEEPER_UPSTREAM_CRATES_IO_INDEX` has no effect. To set `upstream.crates_io.index`, call it `CRATEKEEPER_UPSTREAM__CRATES_IO__INDEX`
        ");
    }

    #[test]
    fn the_error_for_an_unknown_key_suggests_a_similar_one() {
        let file = "stray = 1\n[http]\nlissten = \"1.1.1.1:1\"\n[whatever]\nx = 1";
        let environment = [("CRATEKEEPER_TARBALLS__BUKET", "b")];
        insta::assert_snapshot!(refused(file, &environment, &["peer.public_url=x"]), @r#"
        unknown key "http.lissten" in FILE. Did you mean "http.listen"?
        unknown key "peer.public_url" in --set. Did you mean "http.public_url"?
        unknown key "stray" in FILE.
        unknown key "tarballs.buket" in the environment. Did you mean "tarballs.bucket"?
        unknown key "whatever.x" in FILE.
        "#);
        insta::assert_snapshot!(refused("[upstream]\nindex = \"crates.io\"\n[upstream.x]\nindx = 1", &[], &[]), @r#"
        unknown key "upstream.index" in FILE. Did you mean "upstream.NAME.index"?
        unknown key "upstream.x.indx" in FILE. Did you mean "upstream.NAME.index"?
        "#);
        insta::assert_snapshot!(refused("[webhook]\nurl = \"https://a.example.com\"", &[], &[]), @r#"unknown key "webhook.url" in FILE. Did you mean "webhook.NAME.url"?"#);
        // Pages used to show it like this, and the file may end in any section.
        let appended = "[registry]\nread_access = \"authenticated\"\npackages.formats = [\"npm\"]";
        insta::assert_snapshot!(refused(appended, &[], &[]), @r#""packages.formats" in FILE is below [registry], so it belongs to that section. Write it in a section [packages], without "packages."."#);
        let appended = "[webhook.chat]\nurl = \"https://a.example.com\"\npackages.formats = [\"npm\"]\nupstream.crates-io.index = \"crates.io\"";
        insta::assert_snapshot!(refused(appended, &[], &[]), @r#"
        "packages.formats" in FILE is below [webhook.chat], so it belongs to that section. Write it in a section [packages], without "packages.".
        "upstream.crates-io.index" in FILE is below [webhook.chat], so it belongs to that section. Write it in a section [upstream.crates-io], without "upstream.crates-io.".
        "#);
        let after_init = "[packages]\nformats = []\npackages.formats = [\"npm\"]";
        insta::assert_snapshot!(refused(after_init, &[], &[]), @r#""packages.formats" in FILE is below [packages] already. Set it there in a single line, as "formats = …"."#);
        let twice = "[packages]\nformats = [\"npm\"]\nformats = [\"pypi\"]";
        insta::assert_snapshot!(refused(twice, &[], &[]), @r#"cannot read the configuration: line 3 (`formats`) of FILE is not valid TOML: duplicate key. Keep one of these lines. A list can have several values, such as `formats = ["npm", "pypi"]`"#);
        insta::assert_snapshot!(refused("[packages]\nformats = []\n[packages]\nformats = []", &[], &[]), @"cannot read the configuration: line 3 of FILE is not valid TOML: duplicate key. The file has this section already. Move the lines below this one there");
        insta::assert_snapshot!(refused("[webhooks.chat]\nurl = \"https://a.example.com\"", &[], &[]), @r#"unknown key "webhooks.chat" in FILE. Did you mean "webhook.chat"?"#);
        insta::assert_snapshot!(refused("", &[], &["webhooks.chat.url=https://a.example.com"]), @r#"invalid setting "webhooks.chat.url": expected section.key=value. Correct --set. Did you mean "webhook.chat.url"?"#);
    }

    #[test]
    fn an_unreadable_file_says_who_must_read_it() {
        let denied = unreadable("FILE", &ErrorKind::PermissionDenied.into());
        insta::assert_snapshot!(denied, @"cannot read the configuration FILE: permission denied. Run the command with sudo. If the service reports this, run `sudo chgrp cratekeeper FILE` and `sudo chmod 640 FILE`");
    }

    #[test]
    fn the_error_for_a_value_of_the_wrong_type_names_its_key() {
        insta::assert_snapshot!(refused("[http]\njson_bytes_max = \"many\"", &[], &[]), @r#"cannot read the configuration: invalid type: string "many", expected an integer for key `http.json_bytes_max` in FILE"#);
        insta::assert_snapshot!(refused("[cluster]\npeers = 3", &[], &[]), @"cannot read the configuration: invalid type: integer `3`, expected a list of strings, or one string with commas for key `cluster.peers`");
        insta::assert_snapshot!(refused("", &[], &["listen=1"]), @r#"invalid setting "listen": expected section.key=value. Correct --set."#);
        insta::assert_snapshot!(refused("", &[], &["http.listen"]), @r#"invalid setting "http.listen": expected section.key=value. Correct --set."#);
    }

    #[test]
    fn set_keeps_text_as_it_is() {
        let set = [
            "cluster.id=1e3",
            "tarballs.access_key_id=1234#5",
            "node.name=0x10",
            "registry.name='quoted'",
            "node.data_dir=[\"a\"]",
            "tarballs.secret_access_key=\"a\"b",
            "registry.own_index_aliases=[\"a\", \"b\"]",
            "cluster.peers=a:1,b:2",
            "upstream.other.contact=1_0",
            "http.json_bytes_max=1_000",
            "http.rate_limit_per_second=0x10",
            "peer.insecure=true",
        ];
        let shown = shown("", &[], &set);
        let shown: toml::Table = shown.parse().expect("TOML is shown");
        let value = |section: &str, key: &str| shown[section][key].to_string();
        assert_eq!(value("cluster", "id"), "\"1e3\"");
        assert_eq!(value("tarballs", "access_key_id"), "\"1234#5\"");
        assert_eq!(value("node", "name"), "\"0x10\"");
        assert_eq!(value("registry", "name"), "\"quoted\"");
        assert_eq!(shown["node"]["data_dir"].as_str(), Some("[\"a\"]"));
        assert_eq!(value("registry", "own_index_aliases"), "[\"a\", \"b\"]");
        assert_eq!(value("cluster", "peers"), "[\"a:1\", \"b:2\"]");
        assert_eq!(shown["upstream"]["other"]["contact"].as_str(), Some("1_0"));
        assert_eq!(value("http", "json_bytes_max"), "1000");
        assert_eq!(value("http", "rate_limit_per_second"), "16");
        assert_eq!(value("peer", "insecure"), "true");
    }

    #[test]
    fn errors_never_contain_the_text_of_a_file() {
        let secret =
            |line: &str| refused(&format!("[tarballs]\nbucket = \"b\"\n{line}\n"), &[], &[]);
        insta::assert_snapshot!(secret("secret_access_key = SESAME"), @"cannot read the configuration: line 3 (`secret_access_key`) of FILE is not valid TOML: string values must be quoted, expected literal string");
        insta::assert_snapshot!(secret("secret_access_key = \"SESAME"), @"cannot read the configuration: line 3 (`secret_access_key`) of FILE is not valid TOML: invalid basic string, expected `\"`");
        insta::assert_snapshot!(secret("secret_access_key = “SESAME”"), @"cannot read the configuration: line 3 (`secret_access_key`) of FILE is not valid TOML: string values must be quoted, expected literal string. The line contains curly quotes. Replace them with straight ones");
        for line in [
            "SESAME",
            "SESAME=",
            "secret_access_key = \"SESAME\" \"SESAME\"",
            "secret_access_key = '''SESAME",
            "secret_access_key = [\"SESAME\"]",
            "secret_access_key = \"a\"\nsecret_access_key = \"SESAME\"",
        ] {
            let text = secret(line);
            assert!(!text.contains("SESAME"), "{line}: {text}");
        }
        let set = refused("", &[], &["tarballs.secret_access_key SESAME"]);
        assert!(!set.contains("SESAME"), "{set}");
    }

    #[test]
    fn a_file_is_utf_8_or_has_a_byte_order_mark() {
        let text = "[node]\r\nname = \"Büro\"\r\n[http]\r\n";
        let utf_16 = |text: &str| -> Vec<u8> {
            let units = "\u{feff}".encode_utf16().chain(text.encode_utf16());
            units.flat_map(u16::to_le_bytes).collect()
        };
        let directory = tempfile::tempdir().expect("a temporary directory");
        let file = directory.path().join("cratekeeper.toml");
        let load = |bytes: &[u8]| {
            std::fs::write(&file, bytes).expect("a temporary file");
            load(&Sources::of_file(&file))
        };
        for bytes in [utf_16(text), format!("\u{feff}{text}").into_bytes()] {
            let config = load(&bytes).expect("a good configuration");
            let shown = toml_text(&config).expect("a configuration can be shown");
            assert!(shown.contains("name = \"Büro\""), "{shown}");
        }
        for (bytes, cause) in [
            (utf_16("secret_access_key = SESAME"), "is not valid TOML"),
            (b"SESAME\n# B\xfcro".to_vec(), "line 2 is not valid UTF-8. Save the file as UTF-8"),
        ] {
            let error = load(&bytes).expect_err("a wrong configuration");
            let error = format!("{error:#}");
            assert!(error.contains(cause), "{error}");
            assert!(!error.contains("SESAME"), "{error}");
        }
    }

    #[test]
    fn secrets_are_used_but_never_shown() {
        let file = "[tarballs]\nbucket = \"b\"\naccess_key_id = \"id\"\nsecret_access_key = \"SESAME\"\n[http]\npublic_url = \"https://crates.example.org\"\n[cluster]\nid = \"c\"\n[peer]\ninsecure = true";
        let (_directory, sources) = sources(file, &[], &[]);
        let config = load(&sources).expect("a good configuration");
        let texts = [
            toml_text(&config).expect("a configuration can be shown"),
            crate::config::one_line(&config).expect("a configuration can be shown"),
            format!("{config:?}"),
        ];
        for text in texts {
            assert!(!text.contains("SESAME") && text.contains("(hidden)"), "{text}");
        }
        let settings = validate(&config).expect("a valid configuration");
        let crate::config::TarballSettings::S3(options) = settings.tarballs else {
            panic!("tarballs are in S3 by default");
        };
        assert_eq!(options.credentials, Some(("id".to_owned(), "SESAME".to_owned())));
    }
}
