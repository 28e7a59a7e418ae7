//! The simple index, from which pip and others choose a file: as HTML (PEP 503), or as JSON (PEP 691).

use std::collections::BTreeMap;
use std::fmt::Write;

use cratekeeper_domain::{
    Format, Mark, PackageVersion, PublishedFile, PythonVersion, Timestamp, distinct_part,
};
use serde::Serialize;

use super::page::{CoreMetadata, File, Hash, Meta, Page, YankField, begin_html, end_html};
pub use super::page::{Form, Links};
use super::upload::{Facts, METADATA_ENDING};
use crate::package::PackageListing;
use crate::public::Integrity;

pub const JSON_TYPE: &str = "application/vnd.pypi.simple.v1+json";
pub const HTML_TYPE: &str = "text/html; charset=utf-8";
const META: Meta = Meta { api_version: "1.1" };
const JSON_TYPES: [&str; 2] = [JSON_TYPE, "application/vnd.pypi.simple.latest+json"];

/// Returns whether a client prefers JSON. Without the header `accept`, or with only `*/*`, clients get HTML.
pub fn wants_json(accept: &str) -> bool {
    let quality = |is_wanted: fn(&str) -> bool| {
        let types = accept.split(',').filter_map(|it| {
            let (name, parameters) = it.split_once(';').unwrap_or((it, ""));
            let quality = parameters.split(';').find_map(|it| it.trim().strip_prefix("q="));
            let quality = quality.map_or(Some(1.0), |it| it.trim().parse::<f32>().ok());
            is_wanted(&name.trim().to_ascii_lowercase()).then(|| quality.unwrap_or(0.0))
        });
        types.fold(0.0, f32::max)
    };
    let json = quality(|name| JSON_TYPES.contains(&name));
    let html = quality(|name| name == "text/html" || name.ends_with("+html"));
    0.0 < json && html <= json
}

/// Renders the page of a package.
pub fn project_html(listed: &PackageListing<'_>, links: Links) -> Vec<u8> {
    project(listed, links).render(Form::Html)
}

/// Renders the same as JSON.
pub fn project_json(listed: &PackageListing<'_>, links: Links) -> Vec<u8> {
    project(listed, links).render(Form::Json)
}

/// Versions that are equal for clients follow each other.
type Versions<'a> = [(Option<PythonVersion>, &'a str, &'a PackageVersion)];

fn project<'a>(listed: &PackageListing<'a>, links: Links) -> Page<'a> {
    let versions = listed.package.versions.iter().filter(|(_, known)| known.mark != Mark::Removed);
    let mut versions: Vec<_> = versions
        .map(|(text, known)| (PythonVersion::parse(text).ok(), text.as_str(), known))
        .collect();
    versions.sort_by(|(one, ..), (other, ..)| one.cmp(other));
    let folder = links.folder(listed.id.name(), listed.url);
    let replaced = replaced(&versions);
    let files = versions.iter().flat_map(|(_, _, version)| {
        let files = version.files.values();
        files.filter(|file| !file.file.name.ends_with(METADATA_ENDING)).map(|file| {
            let first = replaced.get(&*file.file.name).copied();
            describe(listed, version, file, first, &folder)
        })
    });
    Page {
        meta: META,
        project_status: None,
        name: listed.id.name(),
        files: files.collect(),
        versions: versions.iter().map(|(_, text, _)| *text).collect(),
    }
}

/// Returns the files that are the same to clients as one that was published earlier, by name, with the name of the earlier one. Older releases accepted
/// them. They are listed as yanked, because pip and Poetry need the index even for a file in a lock file. Imported files stay as the old index has listed them.
fn replaced<'a>(versions: &Versions<'a>) -> BTreeMap<&'a str, &'a str> {
    let mut first = BTreeMap::new();
    let mut replaced = BTreeMap::new();
    let usable = versions.iter().filter(|(.., it)| it.mark == Mark::Usable);
    let files = usable.flat_map(|(parsed, _, version)| {
        let files = version.files.values().filter(|file| file.imported.is_none());
        files.map(move |file| (parsed, file.sequence, &*file.file.name))
    });
    let mut files: Vec<_> = files.collect();
    files.sort_by_key(|(_, sequence, name)| (*sequence, *name));
    for (parsed, _, name) in files {
        let (Some(version), Some(part)) = (parsed, distinct_part(Format::Pypi, name)) else {
            continue;
        };
        let first = *first.entry((version, part)).or_insert(name);
        if first != name {
            replaced.insert(name, first);
        }
    }
    replaced
}

fn describe<'a>(
    listed: &PackageListing<'a>,
    version: &'a PackageVersion,
    published: &'a PublishedFile,
    first: Option<&str>,
    folder: &str,
) -> File<'a> {
    let file = &published.file;
    let facts = listed.facts.get(&published.sequence);
    let facts = facts.and_then(|facts| serde_json::from_slice::<Facts>(facts).ok());
    let metadata = version.files.get(&format!("{}{METADATA_ENDING}", file.name));
    let hashes = |of: &PublishedFile| Hash(Some(Integrity::Sha256(of.file.checksum.0)));
    File {
        filename: &file.name,
        url: format!("{folder}{}", file.name),
        hashes: hashes(published),
        size: Some(file.bytes),
        upload_time: Some(Timestamp(published.published_at_ms).to_string()),
        requires_python: facts.unwrap_or_default().requires_python.into(),
        core_metadata: metadata.map(hashes).map(CoreMetadata::With),
        provenance: None,
        yanked: match (version.mark, first) {
            (Mark::Yanked, _) => YankField::because(&version.message),
            (_, Some(first)) => {
                YankField::Because(format!("replaces {first}, which was published first").into())
            }
            (Mark::Usable | Mark::Removed, None) => YankField::Is(false),
        },
    }
}

/// Renders the list of all packages.
pub fn list_html<'a>(names: impl IntoIterator<Item = &'a str>) -> Vec<u8> {
    let mut page = begin_html("Python packages", &META, None);
    for name in names {
        let _ = writeln!(page, "<a href=\"{name}/\">{name}</a><br>");
    }
    end_html(page)
}

/// Renders the same as JSON.
pub fn list_json<'a>(names: impl IntoIterator<Item = &'a str>) -> Vec<u8> {
    #[derive(Serialize)]
    struct List<'a> {
        meta: Meta,
        projects: Vec<ListedProject<'a>>,
    }
    #[derive(Serialize)]
    struct ListedProject<'a> {
        name: &'a str,
    }
    let projects = names.into_iter().map(|name| ListedProject { name });
    let list = List { meta: META, projects: projects.collect() };
    serde_json::to_vec(&list).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use cratekeeper_domain::{Checksum, Ownership, Package, PackageFile, PackageId};
    use insta::assert_snapshot;

    use super::*;

    fn version(sequence: u64, files: &[&str], mark: Mark, message: &str) -> PackageVersion {
        let files = files.iter().map(|name| {
            let file = PackageFile {
                name: (*name).to_owned(),
                checksum: Checksum([u8::try_from(name.len()).unwrap(); 32]),
                bytes: 10,
                hashes: None,
                object: None,
            };
            let published = PublishedFile {
                file,
                published_at_ms: 1_797_978_000_123,
                published_by: None,
                sequence,
                build: String::new(),
                imported: None,
            };
            ((*name).to_owned(), published)
        });
        PackageVersion {
            files: files.collect(),
            mark,
            message: message.to_owned(),
            ..PackageVersion::default()
        }
    }

    fn with_package<T>(render: impl FnOnce(&PackageListing<'_>) -> T) -> T {
        let wheel = "kit-1.10-py3-none-any.whl";
        let metadata = format!("{wheel}.metadata");
        let versions = [
            ("1.10", version(7, &[wheel, &metadata], Mark::Usable, "a warning")),
            ("1.9", version(8, &["kit-1.9.tar.gz"], Mark::Yanked, "<leaks> \"sockets\"")),
            ("1.8", version(9, &["kit-1.8.zip"], Mark::Yanked, "")),
            ("2.0", version(9, &["kit-2.0.zip"], Mark::Removed, "")),
        ];
        with_versions(versions, render)
    }

    fn with_versions<T, const N: usize>(
        versions: [(&str, PackageVersion); N],
        render: impl FnOnce(&PackageListing<'_>) -> T,
    ) -> T {
        let versions = versions.map(|(text, version)| (text.to_owned(), version));
        let package = Package {
            created_at_ms: 0,
            ownership: Ownership::default(),
            position: 9,
            versions: versions.into(),
            ..Package::default()
        };
        let facts = BTreeMap::from([(7, br#"{"requires_python":">=3.9"}"#.to_vec())]);
        render(&PackageListing {
            id: &PackageId::parse("pypi:kit").unwrap(),
            package: &package,
            facts: &facts,
            url: "https://example.com/crates",
        })
    }

    /// Older releases accepted several files that are the same to clients.
    #[test]
    fn new_builds_get_the_file_that_was_published_first() {
        let usable = |sequence, files| version(sequence, files, Mark::Usable, "");
        let versions = [
            ("1.0", usable(9, &["Kit-1.0-py3-none-any.whl"])),
            ("1.0.0", usable(8, &["kit-1.0.0-py3-none-any.whl", "kit-1.0.zip"])),
            ("1.0.0.0", usable(9, &["kit-1.0-cp312-cp312-win32.whl", "kit-1.0.tar.gz"])),
            ("1.1", usable(9, &["kit-1.1-py3-none-any.whl"])),
        ];
        let json = with_versions(versions, |it| project_json(it, Links::Relative));
        let json: serde_json::Value = serde_json::from_slice(&json).unwrap();
        let files = json["files"].as_array().unwrap().iter();
        let files = files.map(|file| format!("{} {}", file["filename"], file["yanked"]));
        assert_snapshot!(files.collect::<Vec<_>>().join("\n"), @r#"
        "Kit-1.0-py3-none-any.whl" "replaces kit-1.0.0-py3-none-any.whl, which was published first"
        "kit-1.0.0-py3-none-any.whl" false
        "kit-1.0.zip" false
        "kit-1.0-cp312-cp312-win32.whl" false
        "kit-1.0.tar.gz" "replaces kit-1.0.zip, which was published first"
        "kit-1.1-py3-none-any.whl" false
        "#);
    }

    #[test]
    fn links_can_contain_the_whole_path() {
        let page = with_package(|it| project_html(it, Links::Rooted));
        let page = String::from_utf8(page).unwrap();
        assert!(page.contains("\"/crates/pypi/files/kit/kit-1.8.zip#sha256="), "{page}");
        let folder = Links::Rooted.folder("kit", "https://crates.example.com");
        assert_eq!(folder, "/pypi/files/kit/");
    }

    #[test]
    fn pages_contain_what_clients_need_to_choose_a_file() {
        let html = String::from_utf8(with_package(|it| project_html(it, Links::Relative))).unwrap();
        assert_snapshot!(html, @r#"<!DOCTYPE html>
<html><head><meta name="pypi:repository-version" content="1.1"><title>kit</title></head><body>
<a href="../../files/kit/kit-1.8.zip#sha256=0b0b0b0b0b0b0b0b0b0b0b0b0b0b0b0b0b0b0b0b0b0b0b0b0b0b0b0b0b0b0b0b" data-yanked="">kit-1.8.zip</a><br>
<a href="../../files/kit/kit-1.9.tar.gz#sha256=0e0e0e0e0e0e0e0e0e0e0e0e0e0e0e0e0e0e0e0e0e0e0e0e0e0e0e0e0e0e0e0e" data-yanked="&lt;leaks&gt; &quot;sockets&quot;">kit-1.9.tar.gz</a><br>
<a href="../../files/kit/kit-1.10-py3-none-any.whl#sha256=1919191919191919191919191919191919191919191919191919191919191919" data-requires-python="&gt;=3.9" data-core-metadata="sha256=2222222222222222222222222222222222222222222222222222222222222222">kit-1.10-py3-none-any.whl</a><br>
</body></html>"#);
        let json: serde_json::Value =
            serde_json::from_slice(&with_package(|it| project_json(it, Links::Relative))).unwrap();
        assert_snapshot!(serde_json::to_string_pretty(&json).unwrap(), @r#"{
  "files": [
    {
      "filename": "kit-1.8.zip",
      "hashes": {
        "sha256": "0b0b0b0b0b0b0b0b0b0b0b0b0b0b0b0b0b0b0b0b0b0b0b0b0b0b0b0b0b0b0b0b"
      },
      "size": 10,
      "upload-time": "2026-12-22T22:20:00.123Z",
      "url": "../../files/kit/kit-1.8.zip",
      "yanked": true
    },
    {
      "filename": "kit-1.9.tar.gz",
      "hashes": {
        "sha256": "0e0e0e0e0e0e0e0e0e0e0e0e0e0e0e0e0e0e0e0e0e0e0e0e0e0e0e0e0e0e0e0e"
      },
      "size": 10,
      "upload-time": "2026-12-22T22:20:00.123Z",
      "url": "../../files/kit/kit-1.9.tar.gz",
      "yanked": "<leaks> \"sockets\""
    },
    {
      "core-metadata": {
        "sha256": "2222222222222222222222222222222222222222222222222222222222222222"
      },
      "filename": "kit-1.10-py3-none-any.whl",
      "hashes": {
        "sha256": "1919191919191919191919191919191919191919191919191919191919191919"
      },
      "requires-python": ">=3.9",
      "size": 10,
      "upload-time": "2026-12-22T22:20:00.123Z",
      "url": "../../files/kit/kit-1.10-py3-none-any.whl",
      "yanked": false
    }
  ],
  "meta": {
    "api-version": "1.1"
  },
  "name": "kit",
  "versions": [
    "1.8",
    "1.9",
    "1.10"
  ]
}"#);
    }

    #[test]
    fn the_list_leads_to_all_packages() {
        let names = ["acme-kit", "x"];
        assert_snapshot!(String::from_utf8(list_html(names)).unwrap(), @r#"<!DOCTYPE html>
<html><head><meta name="pypi:repository-version" content="1.1"><title>Python packages</title></head><body>
<a href="acme-kit/">acme-kit</a><br>
<a href="x/">x</a><br>
</body></html>"#);
        assert_snapshot!(String::from_utf8(list_json(names)).unwrap(), @r#"{"meta":{"api-version":"1.1"},"projects":[{"name":"acme-kit"},{"name":"x"}]}"#);
    }

    #[test]
    fn clients_get_the_form_that_they_prefer() {
        for (accept, json) in [
            // pip, uv, and a browser.
            (
                "application/vnd.pypi.simple.v1+json, application/vnd.pypi.simple.v1+html; q=0.1, text/html; q=0.01",
                true,
            ),
            (
                "application/vnd.pypi.simple.v1+json, application/vnd.pypi.simple.v1+html;q=0.2, text/html;q=0.01",
                true,
            ),
            ("text/html,application/xhtml+xml,application/xml;q=0.9,*/*;q=0.8", false),
            ("application/vnd.pypi.simple.latest+json", true),
            ("application/vnd.pypi.simple.v1+json;q=0.2, text/html", false),
            ("application/vnd.pypi.simple.v1+json;q=0", false),
            ("*/*", false),
            ("", false),
        ] {
            assert_eq!(wants_json(accept), json, "{accept}");
        }
    }
}
