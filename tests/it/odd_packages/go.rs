//! Go modules whose hashes a publish would change.

use cratekeeper_tests::{ClientNetwork, zip};
use reqwest::Method;

use super::{Old, Registry};

const ORIGINAL: &str = "module example.com/original\n";
const VENDORING: &str = "module example.com/vendoring\n";
const GO_MOD: &str = "module example.com/app

go 1.21

require (
\texample.com/Ancient v2.0.0+incompatible
\texample.com/original v1.0.0
\texample.com/vendoring v1.0.0
)

replace example.com/original => example.com/fork v1.0.1
";
const PROGRAM: &str = r#"package main

import (
	ancient "example.com/Ancient"
	"example.com/original"
	"example.com/vendoring"
)

func main() { println(ancient.Name, original.Name, vendoring.Name) }
"#;

/// Returns the path, the version, the `.mod` and the archive of each module.
fn modules() -> [(&'static str, &'static str, &'static str, Vec<u8>); 3] {
    let module = |path: &'static str,
                  version: &'static str,
                  go_mod: &'static str,
                  files: &[(&str, &str)]| {
        let paths =
            Vec::from_iter(files.iter().map(|(name, _)| format!("{path}@{version}/{name}")));
        let files = paths.iter().zip(files).map(|(path, (_, text))| (path.as_str(), *text));
        (path, version, go_mod, zip(&Vec::from_iter(files)))
    };
    let vendoring = [
        ("go.mod", VENDORING),
        ("a.go", "package vendoring\nconst Name = \"vendoring\"\n"),
        ("vendor/example.com/x/x.go", "package x\n"),
    ];
    let fork = [("go.mod", ORIGINAL), ("a.go", "package original\nconst Name = \"fork\"\n")];
    let ancient = [("a.go", "package ancient\nconst Name = \"ancient\"\n")];
    [
        module("example.com/vendoring", "v1.0.0", VENDORING, &vendoring),
        module("example.com/fork", "v1.0.1", ORIGINAL, &fork),
        // Gitea writes no final newline.
        module(
            "example.com/Ancient",
            "v2.0.0+incompatible",
            "module example.com/Ancient",
            &ancient,
        ),
    ]
}

#[tokio::test(flavor = "multi_thread")]
async fn go_sums_survive_an_import() {
    let registry = Registry::start().await;
    let Some(isolated) = ClientNetwork::new(&registry.cluster.scratch, &["go"]).await else {
        return;
    };
    let network = isolated.with_login(&registry.cluster).await;
    let user = network
        .user("alice")
        .with("GOTOOLCHAIN", "local")
        .with("GOVCS", "*:off")
        .with("GOFLAGS", "-modcacherw")
        .with("GONOSUMDB", "example.com");
    for (path, version, go_mod, archive) in modules() {
        let stem = format!("old/{}/@v/{version}", path.replace('A', "!a"));
        user.write(&format!("{stem}.info"), format!(r#"{{"Version":"{version}"}}"#));
        user.write(&format!("{stem}.mod"), go_mod);
        user.write(&format!("{stem}.zip"), &archive);
        let old = Old::new(&format!("go:{path}"), version)
            .file(&format!("{version}.zip"), archive)
            .file(&format!("{version}.mod"), go_mod);
        registry.import(&old).await;
    }
    user.write("app/go.mod", GO_MOD);
    user.write("app/main.go", PROGRAM);
    user.ok("cd app; GOPROXY=file://$HOME/old GOMODCACHE=$HOME/before go mod tidy; cp go.sum ..")
        .await;
    let sums = user.ok("cat go.sum").await.stdout;
    assert_eq!(sums.lines().count(), 6, "{sums}");

    // Compiling would take seconds, and verifies nothing else.
    let list = "cd app; go list -deps -f '{{with .Module}}{{.}}{{end}}'; go mod verify; go mod tidy; cmp go.sum ../go.sum";
    let listed = user.ok(list).await;
    listed.says(&["=> example.com/fork v1.0.1", "all modules verified"]);

    let newer = zip(&[("go.mod", VENDORING), ("a.go", "package vendoring\n")]);
    let path = "/go/example.com/vendoring/@v/v1.1.0.zip";
    registry.admin.send(Method::PUT, path, Some(newer.into())).await.expect_status(201);
    let versions = user.ok("cd app; go list -m -versions example.com/vendoring").await;
    versions.says(&["v1.0.0 v1.1.0"]);
    let fork = zip(&[("go.mod", ORIGINAL)]);
    let path = "/go/example.com/fork/@v/v1.1.0.zip";
    let refused = registry.admin.send(Method::PUT, path, Some(fork.into())).await;
    assert!(refused.text().contains("names the module"), "{}", refused.text());
}
