//! The chart as a dependency of another chart.

use std::fs;
use std::os::unix::fs::symlink;
use std::path::Path;

use cratekeeper_tests::Scratch;
use cratekeeper_tests::chart::{Helm, KubeApi, chart_directory};

/// Creates a parent chart. Each dependency has its own `enabled` as its condition.
fn parent(directory: &Path, names: [&str; 2]) {
    let mut chart = String::from("apiVersion: v2\nname: platform\nversion: 1.0.0\ndependencies:\n");
    for name in names {
        chart.push_str(&format!(
            "  - {{name: cratekeeper, alias: {name}, version: \"*\", condition: {name}.enabled}}\n"
        ));
    }
    fs::create_dir_all(directory.join("charts")).expect("the test's directory is writable");
    fs::write(directory.join("Chart.yaml"), chart).expect("it is writable");
    symlink(chart_directory(), directory.join("charts/cratekeeper")).expect("it is writable");
}

#[test]
fn a_parent_chart_enables_each_registry_separately() {
    let scratch = Scratch::new();
    parent(scratch.path(), ["crates", "vendored"]);
    for helm in Helm::installed() {
        let api = KubeApi::start();
        let render = |vendored: &str| {
            let vendored = format!("vendored.enabled={vendored}");
            let set = ["--set", "crates.enabled=true", "--set", &vendored];
            let more = [&api.flags()[..], &set].concat();
            let rendering = helm.template_of(scratch.path(), None, &more);
            rendering.expect("a parent chart with conditions")
        };
        let one = render("false");
        assert_eq!(one.of_kind("StatefulSet").count(), 1);
        api.install(&one);
        // A second registry in the same release does not count as a rename of the first one.
        assert_eq!(render("true").of_kind("StatefulSet").count(), 2);

        let alone = helm.template(None, &["--set", "enabled=false"]);
        alone.expect_err("without a parent chart it would do nothing");
    }
}

#[test]
fn an_alias_with_capitals_gives_valid_names() {
    let scratch = Scratch::new();
    parent(scratch.path(), ["cargoRegistry", "npm_registry"]);
    for helm in Helm::installed() {
        let rendering = helm.template_of(scratch.path(), None, &[]).unwrap();
        rendering.get("Service", "crates-npm-registry");

        // A release with `fullnameOverride` already has this label in its immutable selector.
        let selector = &rendering.get("StatefulSet", "crates-cargoregistry")["spec"]["selector"];
        assert_eq!(selector["matchLabels"]["app.kubernetes.io/name"], "cargoRegistry");
    }
}
