//! Tests of the lists that clients get.

use serde_json::{Value, json};

use super::*;
use crate::pypi::public::test_lists::{ODD_JSON, list, project};

const URL: &str = "https://crates.example.com/registry";
const WHEEL: &str = "acme_kit-1.0-py3-none-any.whl";

fn as_json(project: &Project, standings: &AvailabilityMap) -> Value {
    serde_json::from_slice(&render(project, standings, Form::Json, Links::Relative, URL)).unwrap()
}

fn of_files(page: &Value, field: &str) -> Value {
    let files = page["files"].as_array().unwrap().iter();
    files.map(|file| file[field].clone()).collect()
}

#[test]
fn a_file_differs_only_in_its_url() {
    let page = as_json(&project(ODD_JSON), &AvailabilityMap::default());
    let expected = json!({
        "filename": WHEEL,
        "url": format!("../../files/acme-kit/{WHEEL}"),
        "hashes": {"sha256": "a".repeat(64)},
        "size": 1200,
        "upload-time": "2024-01-02T03:04:05.678900Z",
        "requires-python": ">=3.9",
        "core-metadata": {"sha256": "b".repeat(64)},
        "provenance": "https://pypi.example.net/integrity/acme-kit/1.0/provenance",
        "yanked": false,
    });
    assert_eq!(page["files"][2], expected);
    assert_eq!(page["versions"], json!(["0.1rc1", "0.2", "1.0", "2.0+cpu"]));
    assert_eq!(page["project-status"]["status"], "archived");
    assert_eq!(page["files"][1]["hashes"], json!({}));
    assert_eq!(page["files"][3]["core-metadata"], Value::Null);
    assert_eq!(page["files"][4]["core-metadata"], true);
    assert!(!page.to_string().contains("secret"));
}

#[test]
fn only_a_list_with_all_sizes_promises_them() {
    let complete = list(None, &[(WHEEL, None)]).to_string();
    for (text, version) in [(&*complete, "1.4"), (ODD_JSON, "1.0")] {
        let page = as_json(&project(text), &AvailabilityMap::default());
        assert_eq!(page["meta"]["api-version"], version);
    }
}

#[test]
fn refused_and_hidden_versions_look_yanked() {
    let standings = AvailabilityMap::from_iter([
        ("0.2".to_owned(), Availability::Restricted("old".to_owned())),
        ("1.0".to_owned(), Availability::Deprecated("young".to_owned())),
        ("2.0+cpu".to_owned(), Availability::Restricted("malware.".to_owned())),
    ]);
    let both = "malware. Its authors have also yanked it: It \"breaks\" <b>";
    let page = as_json(&project(ODD_JSON), &standings);
    assert_eq!(of_files(&page, "yanked"), json!([false, "old", "young", "young", both]));
}

#[test]
fn a_refused_file_of_an_allowed_version_is_left_out() {
    let source = "acme_kit-1.0.tar.gz";
    let listed = project(&list(None, &[(source, Some(1)), (WHEEL, Some(9))]).to_string());
    let mut standings = AvailabilityMap::default();
    let refused = Availability::Restricted("young".to_owned());
    standings.files.insert(WHEEL.to_owned(), refused.clone());
    assert_eq!(of_files(&as_json(&listed, &standings), "filename"), json!([source]));
    standings.files.insert(source.to_owned(), refused);
    assert_eq!(of_files(&as_json(&listed, &standings), "yanked"), json!(["young", "young"]));
}

#[test]
fn texts_of_the_upstream_stay_text_in_html() {
    let page =
        render(&project(ODD_JSON), &AvailabilityMap::default(), Form::Html, Links::Rooted, URL);
    let html = String::from_utf8(page).unwrap();
    for part in [
        r#"<meta name="pypi:project-status-reason" content="Use &lt;new&gt;">"#,
        r#"<a href="/registry/pypi/files/acme-kit/acme-kit-0.2.zip" data-yanked="">"#,
        r#"data-core-metadata="true" data-yanked="It &quot;breaks&quot; &lt;b&gt;">"#,
        "Acme-Kit-0.1-RC1.tar.bz2#md5=1111",
    ] {
        assert!(html.contains(part), "{part} in {html}");
    }
}
