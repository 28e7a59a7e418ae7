//! Tests of reading lists in JSON and HTML.

use cratekeeper_domain::{Checksum, Format};
use insta::assert_snapshot;

use super::*;
use crate::public::{Availability, AvailabilityMap, Integrity, PublicVersions};
use crate::pypi::public::test_lists::{ODD_HTML, ODD_JSON, UPSTREAM, project};

const WHEEL: &str = "acme_kit-1.0-py3-none-any.whl";

fn urls(versions: &PublicVersions) -> Vec<String> {
    let files = versions.files();
    files.map(|(version, file)| format!("{} {}", version.version, file.url())).collect()
}

fn refused(text: &str) -> Rejection {
    read("acme-kit", text.as_bytes(), UPSTREAM).unwrap_err()
}

#[test]
fn odd_files_spoil_no_list() {
    let versions = project(ODD_JSON).versions();
    let expected = [
        "0.1rc1 https://pypi.example.net/old/Acme-Kit-0.1-RC1.tar.bz2",
        "0.2 https://files.example.net/get?id=2",
        "1.0 https://files.example.net/ab/acme_kit-1.0-py3-none-any.whl",
        "1.0 https://files.example.net/cd/acme_kit-1.0.0.tar.gz",
        "2.0+cpu https://pypi.example.net/simple/acme-kit/acme_kit-2.0%2Bcpu-py3-none-any.whl",
    ];
    assert_eq!(urls(&versions), expected);
    let [old, bare, usual, local] = &versions.versions[..] else {
        panic!("{versions:?}");
    };
    assert_eq!(old.files[0].integrity, Some(Integrity::Md5([0x11; 16])));
    assert_eq!((old.published_ms, versions.created_ms), (None, None));
    assert!(old.has_install_scripts && !usual.has_install_scripts);
    assert_eq!((bare.files[0].integrity, bare.deprecated.as_deref()), (None, Some("")));
    assert_eq!(local.deprecated.as_deref(), Some("It \"breaks\" <b>"));

    let (wheel, source) = (&usual.files[0], &usual.files[1]);
    assert_eq!(wheel.integrity, Some(Integrity::Sha256([0xaa; 32])));
    assert_eq!(wheel.metadata, Some(Checksum([0xbb; 32])));
    assert_eq!(wheel.published_ms, Some(1_704_164_645_678));
    assert_eq!(usual.published_ms, Some(1_704_164_400_000));
    assert!(usual.has_attestation && !source.has_attestation && !source.is_yanked);
}

#[test]
fn html_is_read_as_browsers_do() {
    let listed = project(ODD_HTML);
    let expected = [
        "0.1rc1 https://pypi.example.net/repository/old/Acme-Kit-0.1-RC1.tar.bz2",
        "0.2 https://pypi.example.net/repository/acme-kit-0.2.zip?a=1&b=2",
        "1.0 https://files.example.net/ab/acme_kit-1.0-py3-none-any.whl",
        "2.0+cpu https://pypi.example.net/repository/acme_kit-2.0%2Bcpu-py3-none-any.whl",
    ];
    assert_eq!(urls(&listed.versions()), expected);
    let yanked = Vec::from_iter(listed.files.iter().map(|it| it.yanked.as_deref()));
    assert_eq!(yanked, [None, Some(""), None, Some("It \"breaks\"")]);
    let wheel = &listed.files[2];
    assert_eq!((&*wheel.name, &*wheel.requires_python), (WHEEL, ">=3.9"));
    assert_eq!(wheel.metadata.sha256(), Some(Checksum([0xbb; 32])));
    assert!(wheel.published_us.is_some() && wheel.bytes.is_some() && wheel.provenance.is_some());
    assert_eq!(listed.serial, project(ODD_JSON).serial);
    assert_eq!(listed.status.unwrap().status, "deprecated");
}

#[test]
fn the_record_contains_the_whole_list() {
    for listed in [ODD_JSON, ODD_HTML].map(project) {
        assert_eq!(Project::from_json(&listed.to_json()).unwrap(), listed);
    }
}

#[test]
fn people_can_use_any_spelling_of_a_version() {
    let versions = project(ODD_JSON).versions();
    assert_eq!(versions.find(Format::Pypi, "v1.0.0").unwrap().version, "1.0");
    assert_eq!(versions.find(Format::Npm, "1.0.0"), None);
}

#[test]
fn the_latest_version_is_the_one_that_pip_chooses() {
    let versions = project(ODD_JSON).versions();
    assert_eq!(versions.latest(Format::Pypi, &AvailabilityMap::default()), Some("1.0"));
    let hidden =
        AvailabilityMap::from_iter([("1.0".to_owned(), Availability::Deprecated(String::new()))]);
    assert_eq!(versions.latest(Format::Pypi, &hidden), Some("0.1rc1"));
}

#[test]
fn nonsense_is_not_a_package_without_files() {
    assert_snapshot!(refused("<a href=/login>Sign in</a>"), @"invalid document: it links to no file of this package");
    assert_snapshot!(refused(r#"{"error":"busy"}"#), @"invalid document: it has no list of files");
    assert_snapshot!(refused(r#"{"name":"acme","files":[]}"#), @"invalid document: it is about `acme`");
    assert_snapshot!(refused(r#"{"files":[{"name":"a"}]}"#), @"invalid document: none of its files has a name and a URL");
    assert_snapshot!(refused(r#"{"meta":{"api-version":"2.0"},"files":[]}"#), @"invalid document: it has version `2.0` of the API");
    let all_packages = "<meta name=pypi:repository-version content=1.0><a href=six/>six</a>";
    for text in ["", "[]", "{", r#"{"files":{}}"#, all_packages] {
        refused(text);
    }
    for empty in [
        "\u{feff}{\"files\":[]}",
        "<meta name=pypi:repository-version content=1.4>",
        "<a href=acme_kit-1.0-py2.7.egg>",
    ] {
        assert_eq!(project(empty).files, []);
    }
}

#[test]
fn lists_and_tags_have_limits() {
    let json = format!(r#"{{"files":[{}0]}}"#, "0,".repeat(PUBLIC_FILES_MAX));
    assert!(refused(&json).sentence.contains("more than 100000 files"));
    let attributes = Vec::from_iter((0..100).map(|number| format!("a{number}")));
    for inside in [attributes.join(" "), "a".repeat(40_000)] {
        let sentence = refused(&format!("<a href=acme-kit-1.zip {inside}>")).sentence;
        assert_eq!(sentence, "invalid document: one of its tags is too long");
    }
}
