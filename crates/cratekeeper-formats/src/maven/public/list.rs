//! `maven-metadata.xml` of an upstream: the versions of an artifact, the plugins of a group, or both.

use std::collections::BTreeSet;

use cratekeeper_domain::{MavenOrder, Rejection, decode_xml};

use super::{coordinates, is_plain, is_release};
use crate::maven::document::Document;
use crate::maven::plugins::write_plugins;
use crate::maven::xml::{Node, walk};
use crate::public::{AvailabilityMap, Inventory, InventoryVersion, invalid};

/// Notes that have the names of their elements. Clients choose these versions if a project names none.
const NEWEST: [&str; 2] = ["latest", "release"];
const UPDATED: &str = "lastUpdated";
/// The note with a line `ARTIFACT PREFIX` for each plugin.
const PLUGINS: &str = "plugins";
/// The largest public group has about 150.
const PLUGINS_MAX: usize = 5_000;
const TEXT_BYTES_MAX: usize = 200;

/// Reads an answer of the upstream. Leaves out snapshots, and what cannot be part of a path.
pub fn read(_name: &str, answer: &[u8]) -> Result<Inventory, Rejection> {
    let xml = decode_xml(answer).ok_or_else(|| invalid("it is a binary file"))?;
    let mut list = Inventory::default();
    let (mut plugins, mut plugin) = (BTreeSet::new(), (String::new(), String::new()));
    visit_elements(&xml, |path, text| match *path {
        ["plugins", "plugin"] => {
            let (artifact, prefix) = std::mem::take(&mut plugin);
            if !artifact.is_empty() && !prefix.is_empty() && plugins.len() < PLUGINS_MAX {
                plugins.insert(format!("{artifact} {prefix}\n"));
            }
        }
        _ if !is_plain(text) || text.len() > TEXT_BYTES_MAX => {}
        ["plugins", "plugin", "artifactId"] => plugin.0 = text.to_owned(),
        ["plugins", "plugin", "prefix"] => plugin.1 = text.to_owned(),
        ["versioning", "versions", "version"] if is_release(text) => {
            list.versions.push(InventoryVersion::new(text));
        }
        ["versioning", name] if name == UPDATED || NEWEST.contains(&name) => {
            list.notes.insert(name.to_owned(), text.to_owned());
        }
        _ => {}
    })?;
    if !plugins.is_empty() {
        let lines = plugins.into_iter().collect();
        list.notes.insert(PLUGINS.to_owned(), lines);
    }
    Ok(list)
}

/// Calls `visit` at the end of each element inside `<metadata>`, with its path from there and its text.
fn visit_elements(xml: &str, mut visit: impl FnMut(&[&str], &str)) -> Result<(), Rejection> {
    let (mut is_other, mut is_complete) = (false, false);
    let walked = walk(xml, |node| match node {
        Node::Element(["metadata", path @ ..], text) => {
            is_complete |= path.is_empty();
            visit(path, text);
        }
        Node::Element(..) => is_other = true,
        Node::Comment(_) => {}
    });
    match walked {
        // Clients get a new list, so text after this one does no harm.
        _ if is_complete => Ok(()),
        Err(reason) if !is_other => Err(invalid(reason)),
        _ => Err(invalid("it is not a list of a Maven repository")),
    }
}

/// Renders the list for clients, without refused versions.
pub fn render(name: &str, inventory: &Inventory, standings: &AvailabilityMap) -> Vec<u8> {
    let mut document = Document::new();
    let lines = inventory.notes.get(PLUGINS);
    // A group that only has plugins is not an artifact.
    if lines.is_none() || inventory.versions.iter().any(|it| it.is_listed) {
        let (group, artifact) = coordinates(name);
        document.text("groupId", group);
        document.text("artifactId", artifact);
        write_versions(&mut document, inventory, standings);
    }
    if let Some(lines) = lines {
        let plugins = lines.lines().filter_map(|line| line.split_once(' '));
        // A bundle can contain any note.
        let plain = plugins.filter(|(artifact, prefix)| is_plain(artifact) && is_plain(prefix));
        write_plugins(&mut document, plain);
    }
    document.finish().into_bytes()
}

fn write_versions(document: &mut Document, inventory: &Inventory, standings: &AvailabilityMap) {
    let offered = inventory.offered(standings).map(|it| it.version.as_str());
    let versions: Vec<&str> = offered.filter(|version| is_release(version)).collect();
    document.open("versioning");
    for element in NEWEST {
        if let Some(version) = newest(&versions, inventory.notes.get(element)) {
            document.text(element, version);
        }
    }
    document.open("versions");
    for version in &versions {
        document.text("version", version);
    }
    document.close("versions");
    if let Some(time) = inventory.notes.get(UPDATED).filter(|it| is_plain(it)) {
        document.text(UPDATED, time);
    }
    document.close("versioning");
}

/// Returns the version that the upstream names, or else the highest one below it, or else the highest one.
fn newest<'a>(versions: &[&'a str], named: Option<&String>) -> Option<&'a str> {
    let limit = named.map(|it| MavenOrder::of(it));
    versions.iter().copied().max_by_key(|version| {
        let order = Some(MavenOrder::of(version));
        let is_named = named.is_some_and(|it| it == version);
        (is_named, order <= limit, order)
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::public::Availability;

    const VERSIONS: &str = "<?xml version='1.0'?><metadata modelVersion='1.1.0'><version>0.1</version><versioning>
        <latest>2.0-SNAPSHOT</latest><release> 1.10 </release><versions><version>1.9</version><version>1.10</version><version/>
        <version>1.2</version><version>2.0-SNAPSHOT</version><version>${revision}</version><version>a&lt;b</version></versions>
        <lastUpdated>20240102030405</lastUpdated></versioning></metadata>";

    fn rendered(xml: &str, refused: &[&str]) -> String {
        let mut list = read("org.example:kit", xml.as_bytes()).unwrap();
        for version in &mut list.versions {
            version.is_listed = true;
        }
        let refusal = |it: &&str| ((*it).to_owned(), Availability::Restricted(String::new()));
        let standings = refused.iter().map(refusal).collect();
        let text = String::from_utf8(render("org.example:kit", &list, &standings)).unwrap();
        text.lines().skip(1).map(str::trim).collect()
    }

    #[test]
    fn refused_versions_are_neither_listed_nor_the_release() {
        insta::assert_snapshot!(rendered(VERSIONS, &["1.10"]), @"<metadata><groupId>org.example</groupId><artifactId>kit</artifactId><versioning><latest>1.9</latest><release>1.9</release><versions><version>1.9</version><version>1.2</version></versions><lastUpdated>20240102030405</lastUpdated></versioning></metadata>");
        assert!(rendered(VERSIONS, &[]).contains("<release>1.10<"));
        assert!(!rendered(VERSIONS, &["1.2", "1.9", "1.10"]).contains("<release>"));
    }

    #[test]
    fn a_group_keeps_the_prefixes_of_its_plugins() {
        let xml = "<metadata><plugins><plugin><name>A &amp; B</name><prefix>run</prefix><artifactId>runner</artifactId></plugin>
            <plugin><artifactId>no-prefix</artifactId></plugin></plugins></metadata>";
        insta::assert_snapshot!(rendered(xml, &[]), @"<metadata><plugins><plugin><name>runner</name><prefix>run</prefix><artifactId>runner</artifactId></plugin></plugins></metadata>");
    }

    #[test]
    fn only_complete_lists_are_accepted() {
        let cut = &VERSIONS[..VERSIONS.len() - "</metadata>".len()];
        for answer in ["", "{}", "<html><body>Log in</body></html>", "<html/>", cut] {
            assert!(read("", answer.as_bytes()).is_err(), "{answer}");
        }
    }
}
