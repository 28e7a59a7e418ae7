//! Describes every key as `file.rs` documents it, for a new configuration file and for the documentation. A new key needs only its
//! doc comment there.

use std::fmt::Write;

use serde_json::Value;

use super::layers::defaults;

const SOURCE: &str = include_str!("file.rs");

/// A section of the configuration. Its keys are in the order of the source.
struct Section {
    name: String,
    about: Vec<String>,
    keys: Vec<Key>,
}

struct Key {
    name: String,
    kind: &'static str,
    /// Lines of the description, as wrapped in the source.
    about: Vec<String>,
    /// Default value as TOML. `None` if there is no default.
    default: Option<String>,
}

/// Returns the start of a configuration file: every key with its default, commented out.
pub(crate) fn commented() -> String {
    let sections = sections();
    let required: Vec<String> = sections
        .iter()
        .flat_map(|section| section.keys.iter().map(move |key| (section, key)))
        .filter(|(_, key)| key.about.join(" ").contains("Required"))
        .map(|(section, key)| format!("{}.{}", section.name, key.name))
        .collect();
    let mut text = format!(
        "# Configuration of a Cratekeeper node: every key, commented out, with its default if it has one.\n\
         # Required: {}, and the blob storage. With more than one node, also the certificates under [peer].\n\
         # Environment variables override the keys of this file: http.listen is CRATEKEEPER_HTTP__LISTEN.\n\
         # `cratekeeper config check` validates this file.\n",
        required.join(", ")
    );
    for section in sections {
        text.push('\n');
        for line in &section.about {
            let _ = writeln!(text, "# {line}");
        }
        // Sections such as that of an upstream stay commented out, because their names are only examples.
        let comment = if section.is_repeated() { "#" } else { "" };
        let _ = writeln!(text, "{comment}[{}]", section.name);
        for key in &section.keys {
            text.push('\n');
            for line in &key.about {
                let _ = writeln!(text, "# {line}");
            }
            let example = key.default.as_deref().unwrap_or_else(|| key.placeholder());
            let size = key.size().map(|size| format!(" # {size}"));
            let _ = writeln!(text, "#{} = {example}{}", key.name, size.unwrap_or_default());
        }
    }
    text
}

impl Section {
    fn is_repeated(&self) -> bool {
        self.name.contains('.')
    }
}

impl Key {
    fn placeholder(&self) -> &'static str {
        match self.kind {
            "text" | "secret" => "\"\"",
            "list of text" => "[]",
            _ => "0",
        }
    }

    /// Returns a default in bytes as people write it, such as `128 MiB`. All of them are multiples of these units.
    fn size(&self) -> Option<String> {
        let default = self.default.as_ref()?;
        let bytes: u64 = default.parse().ok()?;
        let (mib, tib) = (bytes >> 20, bytes >> 40);
        self.name
            .contains("bytes")
            .then(|| if tib > 0 { format!("{tib} TiB") } else { format!("{mib} MiB") })
    }
}

/// Returns the sections with their keys, in the order of the source. Leaves out keys without a doc comment; a test checks that none
/// is missing.
fn sections() -> Vec<Section> {
    let structs = documented_structs();
    let defaults = defaults();
    let whole = structs.iter().find(|found| found.name == "ConfigFile");
    let sections = whole.into_iter().flat_map(|whole| &whole.fields);
    sections
        .filter_map(|section| {
            let repeated = section.kind.strip_prefix("BTreeMap<String, ");
            let (name, kind_name) = match repeated.and_then(|kind| kind.strip_suffix('>')) {
                Some(kind) => (format!("{}.NAME", section.name), kind),
                None => (section.name.clone(), section.kind.as_str()),
            };
            let found = structs.iter().find(|found| found.name == kind_name)?;
            let keys = found.fields.iter().map(|field| Key {
                name: field.name.clone(),
                kind: kind(&field.kind),
                about: field.about.clone(),
                default: toml_value(&defaults[&name][&field.name]),
            });
            Some(Section { keys: keys.collect(), name, about: found.about.clone() })
        })
        .collect()
}

fn kind(rust: &str) -> &'static str {
    let inner =
        rust.strip_prefix("Option<").and_then(|rest| rest.strip_suffix('>')).unwrap_or(rust);
    match inner {
        "bool" => "true or false",
        "Vec<String>" => "list of text",
        "Secret" => "secret",
        "String" => "text",
        "f32" | "f64" => "number",
        _ => "whole number",
    }
}

fn toml_value(default: &Value) -> Option<String> {
    match default {
        Value::Null => None,
        // JSON and TOML have the same syntax for these values.
        default => Some(default.to_string()),
    }
}

struct Documented {
    name: String,
    about: Vec<String>,
    fields: Vec<Field>,
}

struct Field {
    name: String,
    kind: String,
    about: Vec<String>,
}

/// Returns structs and fields with their doc comments. Reads the source line by line, because rustfmt puts each item on its own line.
fn documented_structs() -> Vec<Documented> {
    let mut structs: Vec<Documented> = Vec::new();
    let mut about = Vec::new();
    for line in SOURCE.lines().map(str::trim) {
        if let Some(doc) = line.strip_prefix("///") {
            about.push(doc.trim().to_owned());
        } else if let Some(name) = struct_named(line) {
            structs.push(Documented {
                name: name.to_owned(),
                about: std::mem::take(&mut about),
                fields: Vec::new(),
            });
        } else if let (Some((name, kind)), Some(current)) = (field_in(line), structs.last_mut()) {
            current.fields.push(Field {
                name: name.to_owned(),
                kind: kind.to_owned(),
                about: std::mem::take(&mut about),
            });
        } else if !line.starts_with("#[") {
            about.clear();
        }
    }
    structs
}

fn struct_named(line: &str) -> Option<&str> {
    let (visibility, name) = line.split_once("struct ")?;
    visibility.starts_with("pub").then_some(())?;
    name.strip_suffix(" {")
}

fn field_in(line: &str) -> Option<(&str, &str)> {
    let field = line.strip_prefix("pub(super) ")?.strip_suffix(',')?;
    field.split_once(": ")
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;
    use std::path::Path;

    use super::*;
    use crate::config::ConfigFile;

    /// Line of the documentation page after which the tables begin.
    const MARK: &str = "<!-- The tables are generated from crates/cratekeeper-node/src/config/file.rs, and a test compares them. To update them, run\n\
        BLESS=1 cargo test --workspace --lib -- the_page_about_the_configuration -->\n";

    /// Returns a table for each section.
    fn tables() -> String {
        let mut text = String::new();
        for section in sections() {
            let name = &section.name;
            let _ = write!(text, "\n## `[{name}]`\n\n{}\n", section.about.join(" "));
            text.push_str("\n| key | type | default | meaning |\n|---|---|---|---|\n");
            for key in &section.keys {
                let _ = writeln!(
                    text,
                    "| `{}`<br>`CRATEKEEPER_{}__{}` | {}{} | {} | {} |",
                    key.name,
                    name.to_uppercase().replace('.', "__"),
                    key.name.to_uppercase(),
                    key.kind,
                    unit(&key.name),
                    default(key),
                    key.about.join(" ").replace('|', "\\|"),
                );
            }
        }
        text
    }

    fn default(key: &Key) -> String {
        match (&key.default, key.size()) {
            (None, _) => "–".to_owned(),
            (Some(value), None) => format!("`{value}`"),
            (Some(value), Some(size)) => format!("`{value}` ({size})"),
        }
    }

    fn unit(key: &str) -> &'static str {
        match key {
            key if key.ends_with("_seconds") => ", seconds",
            key if key.ends_with("_ms") => ", milliseconds",
            key if key.contains("bytes") => ", bytes",
            _ => "",
        }
    }

    #[test]
    fn every_configuration_key_is_documented() {
        let documented: BTreeSet<String> = sections()
            .iter()
            .flat_map(|section| {
                let keys = section.keys.iter();
                keys.map(move |key| {
                    assert!(
                        !section.about.is_empty() && !key.about.is_empty(),
                        "{}.{} has no doc comment",
                        section.name,
                        key.name
                    );
                    format!("{}.{}", section.name, key.name)
                })
            })
            .collect();
        let there: BTreeSet<String> = crate::config::layers::known_keys().into_iter().collect();
        assert_eq!(documented, there);
    }

    #[test]
    fn a_new_configuration_file_shows_the_defaults() {
        let text = commented();
        text.parse::<toml::Table>().expect("it is TOML");
        let uncommented: String = text
            .lines()
            .map(|line| match line.strip_prefix('#') {
                Some(key) if !key.starts_with(' ') => format!("{key}\n"),
                _ => format!("{line}\n"),
            })
            .collect();
        let all = uncommented.parse::<toml::Table>().expect("it is TOML");
        let defaults = toml::Table::try_from(ConfigFile::default()).expect("plain data");
        for (section, keys) in &defaults {
            for (key, value) in keys.as_table().expect("a section") {
                assert_eq!(all[section].get(key), Some(value), "{section}.{key}");
            }
        }
        assert!(text.contains("# Required: http.public_url, cluster.id"), "{text}");
    }

    #[test]
    fn the_page_about_the_configuration_matches_the_source() {
        let file =
            Path::new(env!("CARGO_MANIFEST_DIR")).join("../../docs/reference/configuration.md");
        let there = std::fs::read_to_string(&file).expect("the page exists");
        let (introduction, _) = there.split_once(MARK).expect("the tables have a mark");
        let page = format!("{introduction}{MARK}{}", tables());
        if std::env::var_os("BLESS").is_some() {
            std::fs::write(&file, &page).expect("docs/ can be written");
        } else {
            assert!(
                there == page,
                "docs/reference/configuration.md does not match config/file.rs; run this test with BLESS=1"
            );
        }
    }
}
