//! Reads CycloneDX as JSON or XML, and SPDX 2 as JSON. For other files, it names the cause.

use std::collections::{BTreeMap, BTreeSet};
use std::mem::take;

use cratekeeper_domain::{Rejection, TextError, decode_text};

use super::cyclonedx::{
    HAS_DOUBTS_PROPERTY, LOCAL_CRATE_PROPERTY, PROGRAMS_PROPERTY, WITHOUT_URL_PROPERTY,
};
use super::entry::Entry;
use super::fields::{read_json, read_xml};
use super::{OperatingSystem, SBOM_BYTES_MAX, SBOM_PACKAGES_MAX, Sbom};
use super::{invalid, too_large, too_many};

/// Maximum number of entries before duplicates are joined. syft lists a package once for each place.
const ENTRIES_MAX: usize = 3 * SBOM_PACKAGES_MAX;
/// Maximum number of licenses in all entries. Short ones need a hundred times their size.
const ALL_LICENSES_MAX: usize = 2 * ENTRIES_MAX;
const EXPECTED: &str = "expected CycloneDX as JSON or XML, or SPDX 2 as JSON";

/// Reads an SBOM in an encoding that [`decode_text`] accepts.
pub fn read(bytes: &[u8]) -> Result<Sbom, Rejection> {
    read_scan(bytes, &BTreeMap::new())
}

/// Like [`read`], with what syft's SPDX lacks. `maintainers` has the package URLs of a distribution, and those of all JARs with a POM.
pub fn read_scan(bytes: &[u8], maintainers: &BTreeMap<String, String>) -> Result<Sbom, Rejection> {
    if bytes.len() > SBOM_BYTES_MAX {
        return Err(too_large());
    }
    let other = |what: &str| invalid(format!("it is {what}; {EXPECTED}"));
    if bytes.starts_with(b"\x1f\x8b") || bytes.starts_with(b"PK\x03\x04") {
        return Err(other("compressed"));
    }
    let text = decode_text(bytes).map_err(|error| match error {
        TextError::Binary => other("not text"),
        TextError::Malformed { .. } => invalid(error),
    })?;
    let content = text.trim_start();

    let mut document = Document::default();
    let mut receiver = |path: &str, value: Option<&str>| document.receive(path, value);
    match content.chars().next() {
        Some('{') => read_json(content, &mut receiver)?,
        Some('<') => read_xml(content, &mut receiver)?,
        None => return Err(other("empty")),
        _ if content.contains("SPDXVersion:") => return Err(other("SPDX as tags and values")),
        _ if content.contains("spdxVersion:") => return Err(other("SPDX as YAML")),
        _ => return Err(other("neither a JSON object nor XML")),
    }

    if !document.is_sbom {
        if let Some(filter) = document.inner {
            let cause = "it is an attestation or an answer that contains the SBOM";
            return Err(invalid(format!("{cause}. Extract that with `jq '{filter}'`")));
        }
        let unknown = "a document without `bomFormat` or `spdxVersion`";
        return Err(other(document.other_kind.unwrap_or(unknown)));
    }

    for entry in &mut document.entries {
        if let Some(maintainer) = maintainers.get(&entry.url) {
            (entry.supplier, entry.has_pom) = (maintainer.clone(), true);
        }
    }
    let sbom = document.into_sbom();
    sbom.check_limits()?;
    Ok(sbom)
}

#[derive(Default)]
struct Document {
    is_sbom: bool,
    /// What the file seems to be instead.
    other_kind: Option<&'static str>,
    /// The filter of jq that extracts an SBOM from it.
    inner: Option<&'static str>,
    /// Entries whose end has not been read. CycloneDX can nest them.
    open: Vec<Entry>,
    entries: Vec<Entry>,
    systems: BTreeSet<OperatingSystem>,
    /// Only our own documents have it.
    nameless: Option<u32>,
    has_doubts: bool,
    /// Each as `NAME@VERSION`.
    local_crates: Vec<String>,
    programs: Option<String>,
    /// Number of the licenses in `entries`.
    licenses: usize,
    /// Texts of the property, reference or relationship that is being read. Its keys can have any order.
    texts: [String; 3],
    /// IDs of what an SPDX document is about.
    subjects: BTreeSet<String>,
    /// IDs of a package, and of another one whose files it has installed.
    owners: Vec<(String, String)>,
}

impl Document {
    fn receive(&mut self, path: &str, value: Option<&str>) -> Result<(), Rejection> {
        let (depth, field) = match path.strip_prefix("/packages") {
            Some(field) => (1, field),
            None => {
                let field = path.trim_start_matches("/components");
                ((path.len() - field.len()) / "/components".len(), field)
            }
        };
        let text = value.map(str::trim);
        if depth == 0 || !(field.is_empty() || field.starts_with('/')) {
            self.receive_outer(path, text);
        } else {
            self.open.resize_with(depth, Entry::default);
            self.receive_inner(field, text);
        }

        if self.entries.len().max(self.systems.len()).max(self.local_crates.len()) > ENTRIES_MAX {
            return Err(too_many(SBOM_PACKAGES_MAX, "packages"));
        }
        if self.licenses > ALL_LICENSES_MAX {
            return Err(too_many(ALL_LICENSES_MAX, "licenses"));
        }
        Ok(())
    }

    fn receive_outer(&mut self, path: &str, value: Option<&str>) {
        let Some(text) = value else {
            return self.end_outer(path);
        };
        match path {
            "/bomFormat" => self.is_sbom = text == "CycloneDX",
            "/spdxVersion" => self.is_sbom = text.starts_with("SPDX-2"),
            "/documentDescribes" => self.add_subject(text.to_owned()),
            "/metadata/properties/name" | "/relationships/spdxElementId" => self.note(0, text),
            "/metadata/properties/value" | "/relationships/relatedSpdxElement" => {
                self.note(1, text)
            }
            "/relationships/relationshipType" if text == "DESCRIBES" => self.note(2, text),
            "/relationships/comment" if text.starts_with("ownership-by-file-overlap") => {
                self.note(2, "OWNS");
            }
            "/@context" => self.other_kind = Some("SPDX 3"),
            "/descriptor/name" => self.other_kind = Some("in the format of syft or grype"),
            "/ArtifactName" => self.other_kind = Some("a report of trivy"),
            "/predicateType" => self.inner = Some(".predicate"),
            "/payloadType" => self.inner = Some(".payload | @base64d | fromjson | .predicate"),
            "/sbom/spdxVersion" => self.inner = Some(".sbom"),
            "/SPDX/spdxVersion" => self.inner = Some(".SPDX"),
            "/?/SPDX/spdxVersion" => self.inner = Some(r#".["linux/amd64"].SPDX"#),
            _ => {}
        }
    }

    fn end_outer(&mut self, path: &str) {
        if !["/relationships", "/metadata/properties"].contains(&path) {
            return;
        }
        let [first, second, kind] = take(&mut self.texts);
        match kind.as_str() {
            "DESCRIBES" => self.add_subject(second),
            "OWNS" => self.owners.push((first, second)),
            _ if first == WITHOUT_URL_PROPERTY => self.nameless = second.parse().ok(),
            _ if first == HAS_DOUBTS_PROPERTY => self.has_doubts = true,
            _ if first == LOCAL_CRATE_PROPERTY => self.local_crates.push(second),
            _ if first == PROGRAMS_PROPERTY => self.programs = Some(second),
            _ => {}
        }
    }

    fn receive_inner(&mut self, field: &str, value: Option<&str>) {
        let Some(entry) = self.open.last_mut() else {
            return;
        };
        let Some(text) = value else {
            return self.end_inner(field);
        };
        match field {
            "/SPDXID" => text.clone_into(&mut entry.id),
            "/type" | "/primaryPackagePurpose" => {
                entry.purpose = text.to_ascii_lowercase().replace('_', "-");
            }
            "/name" => text.clone_into(&mut entry.name),
            "/version" | "/versionInfo" => text.clone_into(&mut entry.version),
            "/purl" => text.clone_into(&mut entry.url),
            "/externalRefs/referenceLocator" if text.starts_with("pkg:") => {
                text.clone_into(&mut entry.url);
            }
            "/licenses/license/id" | "/licenses/license/name" | "/licenses/expression" => {
                entry.add_license(text);
            }
            "/licenseDeclared" | "/licenseConcluded" => entry.add_license(text),
            "/supplier" => text.clone_into(&mut entry.supplier),
            "/sourceInfo" => entry.set_source_info(text),
            "/annotations/comment" | "/attributionTexts" => {
                let (name, content) = text.split_once(": ").unwrap_or_default();
                entry.set_property(name, content);
            }
            "/properties/name" => self.note(0, text),
            "/properties/value" | "/properties" => self.note(1, text),
            _ => {}
        }
    }

    fn end_inner(&mut self, field: &str) {
        if field == "/properties"
            && let Some(entry) = self.open.last_mut()
        {
            let [name, value, _] = take(&mut self.texts);
            entry.set_property(&name, &value);
        }

        let Some(entry) = self.open.pop_if(|_| field.is_empty()) else {
            return;
        };
        if entry.purpose == "operating-system" {
            let system = OperatingSystem::new(&entry.name, &entry.version);
            self.systems.insert(system);
        } else if !entry.url.is_empty()
            || entry.doubt.is_some()
            || !(entry.is_group || entry.purpose == "file")
        {
            self.licenses += entry.licenses.len();
            self.entries.push(entry);
        }
    }

    fn note(&mut self, place: usize, text: &str) {
        text.clone_into(&mut self.texts[place]);
    }

    /// Keeps at most two, because only a single subject matters.
    fn add_subject(&mut self, id: String) {
        if self.subjects.len() < 2 {
            self.subjects.insert(id);
        }
    }

    fn into_sbom(self) -> Sbom {
        let system = self.systems.first().filter(|_| self.systems.len() == 1);
        // The release is not a part of itself. Some tools name every package as a subject.
        let subject = self.subjects.first().filter(|_| self.subjects.len() == 1);
        let contents = self.entries.iter().filter(|it| Some(&it.id) != subject);

        let is_packaged = |it: &&Entry| it.component(system).distribution().is_some();
        let packages = self.entries.iter().filter(|it| !it.id.is_empty()).filter(is_packaged);
        let by_id = BTreeMap::from_iter(packages.map(|it| (&it.id, it)));
        let pairs = self.owners.iter().filter_map(|(owner, id)| Some((id, *by_id.get(owner)?)));
        let owners = BTreeMap::from_iter(pairs);

        let mut sbom = Sbom { nameless: self.nameless.unwrap_or(0), ..Sbom::default() };
        for entry in contents {
            let mut component = entry.component(system);
            if let Some(owner) = owners.get(&entry.id).filter(|_| component.system.is_none()) {
                // Only the advisories of the distribution apply, because it patches its `python3-urllib3`.
                if entry.is_covered_by(owner) {
                    continue;
                }
                component.part_of = Some(owner.component(system).name);
                component.is_maintained = owner.is_of_distribution();
            }
            sbom.add(component, entry.licenses.iter().cloned());
        }
        sbom.systems.extend(self.systems);
        for (name, version) in self.local_crates.iter().filter_map(|it| it.split_once('@')) {
            sbom.add_local_crate(name, version);
        }
        if let Some(paths) = &self.programs {
            sbom.add_programs(paths.split_whitespace());
        }

        match self.nameless {
            Some(_) if !self.has_doubts => sbom.infer_doubts(),
            None if !self.entries.iter().any(Entry::knows_sources) => {
                sbom.mark_guesses(|it| it.distribution().is_some());
            }
            _ => {}
        }
        sbom
    }
}
