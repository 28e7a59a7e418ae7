//! Writes a list as CycloneDX 1.6 in JSON. Reading the result gives the same entries.

use std::collections::BTreeSet;

use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use serde_json::{Value, json};

use super::{Component, Sbom, UncheckedReason};

/// Property of a crate that is from crates.io.
pub(super) const SOURCE_PROPERTY: &str = "cratekeeper:source";
pub(super) const DOUBT_PROPERTY: &str = "cratekeeper:unchecked";
pub(super) const PART_OF_PROPERTY: &str = "cratekeeper:part-of";
pub(super) const MAINTAINED_PROPERTY: &str = "cratekeeper:maintained-by-distribution";
/// Property of the document, which those of 0.5.0 lack.
pub(super) const HAS_DOUBTS_PROPERTY: &str = "cratekeeper:marks-unchecked";
/// Property of the document. The names of these entries are not kept, because they can contain passwords.
pub(super) const WITHOUT_URL_PROPERTY: &str = "cratekeeper:entries-without-url";
/// Property of the document, once for each local crate. As components, scanners and older releases would take them for public ones.
pub(super) const LOCAL_CRATE_PROPERTY: &str = "cratekeeper:local-crate";
/// Property of the document, with the paths of the unexplained Rust programs. Spaces separate them, and there can be none.
pub(super) const PROGRAMS_PROPERTY: &str = "cratekeeper:rust-programs";

const ENCODED: &AsciiSet =
    &NON_ALPHANUMERIC.remove(b'.').remove(b'-').remove(b'_').remove(b'~').remove(b':');

impl Sbom {
    /// `subject` is the name and version of the release, and the time of its list.
    pub fn to_cyclonedx(&self, subject: Option<[&str; 3]>) -> Vec<u8> {
        let mut properties = vec![
            json!({"name": WITHOUT_URL_PROPERTY, "value": self.nameless.to_string()}),
            json!({"name": HAS_DOUBTS_PROPERTY, "value": "true"}),
        ];
        for Component { name, version, .. } in &self.local_crates {
            let value = format!("{name}@{version}");
            properties.push(json!({"name": LOCAL_CRATE_PROPERTY, "value": value}));
        }
        if let Some(paths) = &self.programs {
            let value = Vec::from_iter(paths.iter().map(String::as_str)).join(" ");
            properties.push(json!({"name": PROGRAMS_PROPERTY, "value": value}));
        }
        let mut metadata = json!({"properties": properties});
        if let Some([name, version, time]) = subject {
            metadata["timestamp"] = time.into();
            metadata["component"] =
                json!({"type": "application", "name": name, "version": version});
        }

        let systems = self.systems.iter().map(|system| {
            json!({"type": "operating-system", "name": system.name, "version": system.version})
        });
        let packages = self.components.iter().map(|(it, licenses)| entry(it, licenses));
        // As a tree of values, a long list would need several times as much memory.
        let entries = Vec::from_iter(systems.chain(packages).map(|it| it.to_string())).join(",\n");
        let head = r#""bomFormat":"CycloneDX","specVersion":"1.6","version":1"#;
        format!("{{{head},\"metadata\":{metadata},\"components\":[\n{entries}\n]}}\n").into_bytes()
    }
}

fn entry(component: &Component, licenses: &BTreeSet<String>) -> Value {
    let purpose = if component.is_file() { "file" } else { "library" };
    let mut entry = json!({"type": purpose, "name": component.name});
    if !component.kind.is_empty() {
        entry["purl"] = url(component).into();
    }
    if !component.version.is_empty() {
        entry["version"] = component.version.as_str().into();
    }

    let names = BTreeSet::from_iter(licenses.iter().filter_map(|it| without_references(it)));
    if !names.is_empty() {
        // The schema accepts an `id` only from its own list.
        entry["licenses"] = names.iter().map(|name| json!({"license": {"name": name}})).collect();
    }

    let properties = [
        (SOURCE_PROPERTY, component.is_public.then(|| "crates.io".to_owned())),
        (DOUBT_PROPERTY, component.doubt.map(UncheckedReason::word)),
        (PART_OF_PROPERTY, component.part_of.clone()),
        (MAINTAINED_PROPERTY, component.is_maintained.then(|| "true".to_owned())),
    ];
    if properties.iter().any(|(_, value)| value.is_some()) {
        let given = properties.into_iter().filter(|(_, value)| value.is_some());
        entry["properties"] =
            given.map(|(name, value)| json!({"name": name, "value": value})).collect();
    }
    entry
}

/// A `LicenseRef-` points into its own SPDX document. syft derives it from a name, a URL or a hash, and only a name helps a reader.
fn without_references(license: &str) -> Option<String> {
    let mut parts = license.split("LicenseRef-");
    let mut text = parts.next()?.to_owned();
    for part in parts {
        let (name, rest) = part.split_at(part.find([' ', ')']).unwrap_or(part.len()));
        let is_hash = name.len() >= 32 && name.chars().all(|c| c.is_ascii_hexdigit());
        text.extend([if is_hash || name.contains("---") { "unknown" } else { name }, rest]);
    }
    text.split(" AND ").any(|name| name != "unknown").then_some(text)
}

/// Writes the package URL like syft. The library would change the case of names.
fn url(component: &Component) -> String {
    let encoded = |text: &str| utf8_percent_encode(text, ENCODED).to_string();
    let separator = if component.kind == "maven" { ':' } else { '/' };
    let vendor = component.system.iter().map(|system| system.name.as_str());
    let path = Vec::from_iter(vendor.chain(component.name.split(separator)).map(encoded));

    let mut url = format!("pkg:{}/{}", component.kind, path.join("/"));
    if !component.version.is_empty() {
        url.push_str(&format!("@{}", encoded(&component.version)));
    }
    if let Some(system) = &component.system {
        let distro = system.to_string().replace(' ', "-");
        url.push_str(&format!("?distro={}", encoded(&distro)));
    }
    if component.source_name.is_some() || component.source_version.is_some() {
        url.push_str(&format!("&upstream={}", encoded(component.advisory_name())));
    }
    if let Some(version) = &component.source_version {
        url.push_str(&format!("%40{}", encoded(version)));
    }
    url
}
