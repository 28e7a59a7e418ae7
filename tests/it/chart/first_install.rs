//! What operators need for their first installation: a token, and a warning if everyone can read.

use std::fs;
use std::process::Command;

use cratekeeper_domain::TokenText;
use cratekeeper_tests::chart::{Helm, chart_directory};
use cratekeeper_tests::{Scratch, require_tool, workspace};
use serde_json::json;

#[test]
fn the_readme_creates_a_valid_token_without_a_cluster() {
    let Some(helm) = require_tool("helm") else { return };
    let readme = fs::read_to_string(chart_directory().join("README.md")).unwrap();
    let line = readme.lines().find(|line| line.contains("> admin-token")).expect("a command");
    let scratch = Scratch::new();
    std::os::unix::fs::symlink(workspace().join("deploy"), scratch.path().join("deploy")).unwrap();

    let output = Command::new("sh")
        .args(["-c", &line.replace("helm template", "\"$0\" template")])
        .arg(helm)
        .current_dir(scratch.path())
        .output();

    let token = fs::read_to_string(scratch.path().join("admin-token")).unwrap();
    assert!(TokenText::parse(&token).is_ok(), "{output:?}");
}

#[test]
fn the_notes_warn_if_everyone_can_read() {
    // Helm 3 prints notes only with a cluster, so an object includes them.
    const NOTES: &str = r#"--set-json=extraObjects=[{"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "notes"},
        "data": {"warns": "{{ include `cratekeeper/templates/NOTES.txt` $ | contains `WARNING: everyone` }}"}}]"#;
    let closed = "--set=config.registry.read_access=authenticated";
    let variable = |key: &str, value| {
        let list = json!([{"name": "CRATEKEEPER_REGISTRY__READ_ACCESS", key: value}]);
        format!("--set-json=extraEnv={list}")
    };
    let secret = json!({"secretKeyRef": {"name": "settings", "key": "access"}});

    for helm in Helm::installed() {
        let warns = |values: &[&str]| {
            let rendering = helm.rendered(None, &[values, &[NOTES]].concat());
            rendering.get("ConfigMap", "notes")["data"]["warns"] == "true"
        };
        assert!(warns(&[]));
        assert!(warns(&["--set=extraEnvFrom[0].secretRef.name=settings"]));
        assert!(warns(&[closed, &variable("value", json!("public"))]));
        assert!(warns(&[closed, &variable("valueFrom", secret.clone())]));
        assert!(!warns(&[closed]));
        assert!(!warns(&[&variable("value", json!("authenticated"))]));
    }
}
