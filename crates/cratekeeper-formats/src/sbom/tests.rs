//! Tests of the readers, the writer and the stored form.

use cratekeeper_domain::Format;
use serde_json::{Value, json};

use super::*;
use crate::lock_file::reader;

fn document(components: Value) -> Vec<u8> {
    let document = json!({"components": components, "bomFormat": "CycloneDX"});
    document.to_string().into_bytes()
}

fn list(components: Value) -> Sbom {
    read(&document(components)).unwrap()
}

/// Returns what advisories are compared with.
fn compared(list: &Sbom) -> Vec<String> {
    let lines = list.components().map(|it| {
        let place = it.system.as_ref().map_or(it.kind.clone(), ToString::to_string);
        let version = it.advisory_version().unwrap_or("-");
        format!("{place} {} {version}", it.advisory_name())
    });
    lines.collect()
}

fn refusal(bytes: &[u8]) -> String {
    read(bytes).unwrap_err().sentence
}

#[test]
fn components_have_the_names_that_advisories_use() {
    for (name, url, expected) in [
        ("", "npm/%40types/node@1.0.0", "npm @types/node 1.0.0"),
        ("", "npm/JSONStream@1.0.0", "npm JSONStream 1.0.0"),
        ("", "pypi/Zope.Interface@5.0", "pypi zope-interface 5.0"),
        ("", "maven/org.a/B@1?type=jar", "maven org.a:B 1"),
        ("", "golang/stdlib@go1.20", "golang stdlib v1.20.0"),
        ("", "golang/std@go1.22.1", "golang stdlib v1.22.1"),
        ("", "golang/stdlib@1.22.1%20X:a", "golang stdlib v1.22.1"),
        ("", "deb/debian/a@2?os_version=12", "debian 12 a 2"),
        ("a.io/B/c", "golang/a.io/b/c@1.0.0", "golang a.io/B/c v1.0.0"),
        ("a.io/b/v2", "golang/a.io/b@v2.0.0#v2", "golang a.io/b/v2 v2.0.0"),
        ("", "golang/a.io/b@(devel)", "golang a.io/b -"),
        ("", "deb/debian/a@1:2?distro=debian-12&upstream=b%402", "debian 12 b 2"),
        ("", "deb/debian/a@2?distro=debian-12.5&epoch=1", "debian 12 a 1:2"),
        ("", "deb/debian/a@2?distro=debian", "debian a 2"),
        ("", "apk/alpine/a@1-r0?distro=3.20.3", "alpine 3.20 a 1-r0"),
        ("", "rpm/fedora/a@1?distro=fedora-40", "fedora 40 a 1"),
    ] {
        let one = list(json!([{"name": name, "purl": format!("pkg:{url}")}]));
        assert_eq!(compared(&one), [expected], "{url}");
        assert_eq!(read(&one.to_cyclonedx(None)).unwrap(), one, "{url}");
    }
}

#[test]
fn what_cannot_be_checked_is_named_and_keeps_no_password() {
    let mixed = list(json!([
        {"name": "https://me:secret@example.net/a.tgz"},
        {"name": "a", "purl": "pkg:npm/a?download_url=https://me:secret@example.net"},
        {"name": "b", "purl": "pkg:npm/b", "version": "https://me:secret@example.net"},
        {"name": "c", "purl": "pkg:npm/c@git+https://me:secret@example.net/c.git"},
        {"name": "node", "purl": "pkg:generic/node@22.0.0"},
        {"name": "/etc/hosts", "type": "file"},
        {"name": "libc6", "properties": [{"value": "deb", "name": "syft:package:type"}]},
    ]));
    let reasons =
        mixed.components().map(|it| format!("{} {}", it.name, it.unchecked().unwrap().word()));
    let expected =
        ["c no_url", "libc6 no_ecosystem", "node no_ecosystem", "a no_version", "b no_version"];
    assert_eq!(Vec::from_iter(reasons), expected);
    assert_eq!(mixed.nameless(), 1);
    assert_eq!(mixed.systems().first().unwrap().to_string(), "unknown");

    let written = mixed.to_cyclonedx(None);
    assert_eq!(read(&written).unwrap(), mixed);
    assert!(!String::from_utf8(written).unwrap().contains("secret"));
}

#[test]
fn xml_and_json_give_the_same_list_in_every_encoding() {
    let expected = list(json!([{
        "components": [{"purl": "pkg:npm/inner@1.0.0"}],
        "purl": "pkg:deb/debian/a@1?distro=debian-12&upstream=b",
        "licenses": [{"license": {"name": "Ä & B"}}],
    }]));
    assert_eq!(expected.packages(), 2);

    let xml = "<?xml version=\"1.0\"?>\r\n<bom><metadata><component><purl>pkg:npm/app@1.0.0</purl></component></metadata>
        <components><component><licenses><license><name>Ä &amp; B</name></license></licenses>
        <components><component><purl><![CDATA[pkg:npm/inner@1.0.0]]></purl></component></components>
        <purl> pkg:deb/debian/a@1?distro=debian-12&amp;upstream=b </purl></component></components></bom>";
    let marked = format!("\u{feff}{xml}");
    let utf_16 = marked.encode_utf16().flat_map(u16::to_le_bytes).collect();
    let in_latin_1 = |text: &str| Vec::from_iter(text.chars().map(|c| c as u8));
    let latin_1 = in_latin_1(&xml.replace("?>", " encoding=\"ISO-8859-1\"?>"));
    for bytes in [Vec::from(xml), marked.into_bytes(), utf_16, latin_1] {
        assert_eq!(read(&bytes).unwrap(), expected);
    }
    insta::assert_snapshot!(refusal(&in_latin_1(xml)), @"invalid SBOM: line 3 is not valid UTF-8. Save the file as UTF-8");
    assert!(refusal(xml.trim_end_matches("</bom>").as_bytes()).contains("ends inside of `bom`"));
}

#[test]
fn only_the_distributions_own_copy_of_a_package_is_left_out() {
    let package = |id: &str, url: &str, path: &str| json!({"SPDXID": id, "versionInfo": url.rsplit('@').next(), "sourceInfo": format!("found: {path}"), "externalRefs": [{"referenceLocator": url}]});
    let owns = |id: &str| json!({"spdxElementId": "deb", "relatedSpdxElement": id, "comment": "ownership-by-file-overlap: …"});
    let mut spdx = json!({
        "spdxVersion": "SPDX-2.3",
        "documentDescribes": ["root"],
        "packages": [
            package("root", "pkg:oci/api", ""),
            package("deb", "pkg:deb/debian/a@1?distro=debian-12", "/var/lib/dpkg/status"),
            package("patched", "pkg:pypi/patched@1", "/usr/lib/python3/PKG-INFO"),
            package("bundled", "pkg:pypi/bundled@2", "/opt/app/PKG-INFO"),
            package("other", "pkg:pypi/other@1", "/usr/lib/python3/METADATA"),
            package("same", "pkg:maven/a/same@1", "/usr/share/java/same.jar"),
            package("inner", "pkg:npm/inner@2", "/usr/lib/node_modules/inner/package.json"),
        ],
        "relationships": [owns("patched"), owns("bundled"), owns("same"), owns("inner")],
    });
    let of_vendor = read(spdx.to_string().as_bytes()).unwrap();
    assert!(compared(&of_vendor).contains(&"maven a:same 1".to_owned()));

    spdx["packages"][1]["supplier"] = json!("Person: A (a@debian.org)");
    let found = compared(&read(spdx.to_string().as_bytes()).unwrap());
    assert_eq!(found, ["debian 12 a 1", "npm inner 2", "pypi bundled 2", "pypi other 1"]);
}

#[test]
fn other_files_are_refused_with_the_cause() {
    for (text, cause) in [
        ("", "it is empty"),
        ("SPDXVersion: SPDX-2.3", "tags and values"),
        (r#"{"@context": "a"}"#, "SPDX 3"),
        (r#"{"predicateType": "a"}"#, "jq '.predicate'"),
        (r#"{"sbom": {"spdxVersion": "SPDX-2.3"}}"#, "jq '.sbom'"),
        (r#"{"linux/amd64": {"SPDX": {"spdxVersion": "SPDX-2.3"}}}"#, "].SPDX'"),
        (r#"{"packages": {"": {}}}"#, "without `bomFormat`"),
        ("<project/>", "without `bomFormat`"),
        (r#"{"bomFormat": "CycloneDX", "components": ["#, "EOF"),
        (r#"{"bomFormat": "CycloneDX"} {}"#, "trailing"),
    ] {
        assert!(refusal(text.as_bytes()).contains(cause), "{text}");
    }
    assert!(refusal(&vec![b' '; SBOM_BYTES_MAX + 1]).contains("32 MiB"));

    let entries = |count: usize| document(vec![json!({}); count].into());
    assert!(read(&entries(SBOM_PACKAGES_MAX)).is_ok());
    assert!(refusal(&entries(SBOM_PACKAGES_MAX + 1)).contains("maximum 50000"));
}

#[test]
fn modules_of_which_go_only_reads_the_requirements_are_left_out() {
    let sums = "a.io/b v1.0.0/go.mod h1:a=\na.io/b v1.1.0 h1:a=\na.io/b v1.1.0/go.mod h1:a=\n";
    let locked = reader("go.sum").unwrap()(sums).unwrap().into_sbom("go.sum");
    assert_eq!(compared(&locked), [" go.sum -", "golang a.io/b v1.1.0"]);
}

#[test]
fn licenses_have_no_references_into_other_documents() {
    let texts = [
        "LicenseRef-http---www.example.org-a.txt",
        "MIT AND (LicenseRef-Expat OR LicenseRef-https---a)",
    ];
    let licenses = texts.map(|text| json!({"expression": text}));
    let written =
        list(json!([{"purl": "pkg:npm/a@1.0.0", "licenses": licenses}])).to_cyclonedx(None);
    let parsed: Value = serde_json::from_slice(&written).unwrap();
    let expected = json!([{"license": {"name": "MIT AND (Expat OR unknown)"}}]);
    assert_eq!(parsed["components"][0]["licenses"], expected);
}

#[test]
fn lists_of_release_0_5_get_their_guesses_back() {
    let guesses = |systems: Value, component: &Value| {
        let old = json!({"version": 1, "systems": systems, "without_url": 0, "components": [[component, []]]});
        let mut encoder = flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::fast());
        serde_json::to_writer(&mut encoder, &old).unwrap();
        open_guesses(Sbom::from_stored(&encoder.finish().unwrap()).unwrap().components()).len()
    };
    let debian = json!({"name": "debian", "version": "12"});
    let jar = json!({"kind": "maven", "name": "derby:derby", "version": "1"});
    assert_eq!((guesses(json!([debian]), &jar), guesses(json!([]), &jar)), (1, 0));

    for (name, expected) in [("libssl3", 1), ("tzdata", 0)] {
        let package = json!({"kind": "deb", "name": name, "version": "1", "system": debian});
        assert_eq!(guesses(json!([debian]), &package), expected, "{name}");
    }
}

#[test]
fn many_nameless_entries_of_an_old_client_are_a_doubt() {
    for (count, expected) in [("3", None), ("4", Some(UncheckedReason::OldList))] {
        let properties = json!([{"name": cyclonedx::WITHOUT_URL_PROPERTY, "value": count}]);
        let old = json!({"bomFormat": "CycloneDX", "metadata": {"properties": properties}});
        let sent = read(old.to_string().as_bytes()).unwrap();
        assert_eq!(sent.components().find_map(Component::unchecked), expected);
    }
}

#[test]
fn the_stored_form_never_changes() {
    let json = r#"{"version":1,"systems":[{"name":"debian","version":"12"}],"without_url":1,"components":[[{"kind":"cargo","name":"a","version":"1.0.0","is_public":true},[]],[{"kind":"deb","name":"a","version":"1:2","system":{"name":"debian","version":"12"},"source_name":"b","source_version":"2"},["MIT"]]],"others":[]}"#;
    let url = "pkg:deb/debian/a@1:2?distro=debian-12&upstream=b%402";
    let mut both = list(json!([{}, {"purl": url, "licenses": [{"expression": "MIT"}]}]));
    both.add(Component { is_public: true, ..Component::of(Format::Crate, "a", "1.0.0") }, []);
    assert_eq!(read(&both.to_cyclonedx(None)).unwrap(), both);

    let stored = both.clone().into_stored().unwrap();
    let unpacked = std::io::read_to_string(flate2::read::GzDecoder::new(&stored[..]));
    assert_eq!(unpacked.unwrap(), json);
    assert_eq!(Sbom::from_stored(&stored).unwrap(), both);
    both.components.values_mut().for_each(|licenses| licenses.clear());
    assert_eq!(Sbom::from_stored_without_licenses(&stored).unwrap(), both);
}
