//! An image with a Rust program is clean only if a list explains that program.

use std::fs;

use cratekeeper_tests::{ImageContent, OsvReport, Tar, Visitor, cyclonedx, wait_until};
use serde_json::json;
use tokio::process::Command;

use super::worker::{has_syft, start_worker};
use super::{Registry, image_of, image_of_layers, settled_audit};

const SITE: &str = "usr/local/lib/python3.12/site-packages";
const LOCK: &str = "[[package]]\nname = 'api'\nversion = '1.0.0'\n";

async fn compile(registry: &Registry) -> Vec<u8> {
    let folder = registry.cluster.scratch.path();
    let source = registry.write("api.rs", "fn main() {}");
    let mut rustc = Command::new("rustc");
    let status = rustc.args([&source, "-Cstrip=symbols"]).current_dir(folder).status().await;
    assert!(status.expect("rustc starts").success());
    fs::read(folder.join("api")).expect("the program")
}

/// Returns a layer in which a Debian package and a wheel have installed the program.
fn base(program: &[u8]) -> Vec<u8> {
    let status = "Package: tool\nStatus: install ok installed\nArchitecture: amd64\nVersion: 1\n\n";
    let texts = [
        ("etc/os-release".to_owned(), "ID=debian\nVERSION_ID=\"99\"\n".to_owned()),
        ("var/lib/dpkg/status".to_owned(), status.to_owned()),
        ("var/lib/dpkg/info/tool.md5sums".to_owned(), format!("{}  bin/tool\n", "0".repeat(32))),
        (
            format!("{SITE}/uv-1.0.dist-info/METADATA"),
            "Metadata-Version: 2.1\nName: uv\nVersion: 1.0\n".to_owned(),
        ),
        (format!("{SITE}/uv-1.0.dist-info/RECORD"), "../../../bin/uv,,\n".to_owned()),
    ];
    let tar = texts.iter().fold(Tar::new(), |tar, (path, text)| tar.file(path, text.as_bytes()));
    tar.file("usr/bin/tool", program).file("usr/local/bin/uv", program).finish()
}

#[tokio::test(flavor = "multi_thread")]
async fn a_rust_program_needs_its_lock_file() {
    if !has_syft() {
        return;
    }
    let registry = Registry::start(1).await;
    registry.osv.add(OsvReport::distribution("Debian:99", "CVE-2020-9", "zlib", None, "low"));
    let (admin, program) = (registry.cluster.admin(), compile(&registry).await);
    let own = Tar::new().file("app/tool", &program).file("app/\"}} x", &program).finish();
    let deletion = Tar::new().file(".wh.app", b"").finish();
    let built = Tar::new().file("node_modules/tool-1", &program);
    let linked = built.entry(b'1', b"app/tool", "node_modules/tool-1", b"").finish();
    let images = [
        ("linked", vec![base(&program), linked], "unchecked"),
        ("scratch", vec![own.clone()], "unchecked"),
        ("debian", vec![base(&program), own.clone()], "unchecked"),
        ("installed", vec![base(&program)], "clean"),
        ("deleted", vec![base(&program), own, deletion], "clean"),
    ];
    for (name, layers, _) in &images {
        registry.push(name, "1", &image_of_layers(layers)).await;
    }
    let _worker = start_worker(&registry).await;
    wait_until("all images are listed", async || {
        admin.get("/api/v1/sbom/queue").await.json()["next"].is_null()
    })
    .await;

    // These can be the crates of another program.
    let scan = json!({"bomFormat": "CycloneDX", "components": [
        {"type": "operating-system", "name": "debian", "version": "99"},
        {"type": "library", "name": "other", "purl": "pkg:cargo/other@1.0.0"},
    ]});
    registry.upload("image:debian@1", &scan).await;

    let lock = registry.write("Cargo.lock", LOCK);
    for (name, _, verdict) in images {
        let report = settled_audit(&admin, &format!("image:{name}"), "1").await;
        assert_eq!(report["verdict"], verdict, "{name}: {report}");
        if verdict == "unchecked" {
            assert_eq!(report["gaps"][0]["kind"], "unlisted_program");
            assert!(report["gaps"].to_string().contains("/app/tool"), "{report}");
            let overview = admin.get("/api/v1/audit/overview").await.text();
            assert!(overview.contains("No SBOM has the crates"), "{overview}");

            let release = format!("image:{name}@1");
            registry.succeeds(&["sbom", "upload", &release, &lock]).await;
            registry.succeeds(&["audit", &release, "--fail-on", "low"]).await;
        }
    }
    assert_eq!(admin.get("/api/v1/audit/overview").await.json()["total"], 0);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_file_without_indirect_dependencies_passes_but_is_not_clean() {
    let registry = Registry::start(1).await;
    let (admin, file) =
        (registry.cluster.admin(), registry.write("requirements.txt", "flask==3.0.0\n"));
    admin.must_publish("pypi:acme-app", "1.0").await;
    registry.succeeds(&["sbom", "upload", "pypi:acme-app@1.0", &file]).await;

    registry.succeeds(&["audit", "pypi:acme-app@1.0", "--fail-on", "low"]).await;
    assert_eq!(settled_audit(&admin, "pypi:acme-app", "1.0").await["verdict"], "unchecked");
    let visitor = Visitor::new(&registry.cluster.public_url).with_token(admin.token());
    let page = visitor.get("/search?q=acme-app").await.text();
    assert!(page.contains("not completely checked"), "{page}");
    let overview = admin.get("/api/v1/audit/overview").await.json();
    assert_eq!(overview["packages"][0]["verdict"], "unchecked", "{overview}");
    assert_eq!(overview["releases"]["unchecked"], 0, "it would fail the gate of a team");
}

#[tokio::test(flavor = "multi_thread")]
async fn one_platform_without_indirect_dependencies_keeps_an_image_from_being_clean() {
    let registry = Registry::start(1).await;
    registry.osv.add(OsvReport::distribution("Debian:99", "CVE-2020-9", "zlib", None, "low"));
    let admin = registry.cluster.admin();
    let [listed, other] = ["amd64", "arm64"].map(|text| image_of(&[("platform", text)]));
    registry.push("shop", "1", &ImageContent::index(vec![listed.clone(), other])).await;
    registry.store_as_worker("shop", &listed, &cyclonedx(&["pkg:npm/harmless@1.0.0"])).await;

    let file = registry.write("requirements.txt", "flask==3.0.0\n");
    let scan = json!({"bomFormat": "CycloneDX", "components": [
        {"type": "operating-system", "name": "debian", "version": "99"},
        {"type": "library", "name": "bash", "purl": "pkg:deb/debian/bash@5.2?distro=debian-99&upstream=bash"},
    ]});
    let scan = registry.write("scan.cdx.json", &scan.to_string());
    registry.succeeds(&["sbom", "upload", "image:shop@1", &file, &scan]).await;

    let report = settled_audit(&admin, "image:shop", "1").await;
    assert_eq!((&report["verdict"], &report["gaps"]), (&json!("unchecked"), &json!([])));
    let overview = admin.get("/api/v1/audit/overview").await.json();
    assert_eq!(overview["packages"][0]["verdict"], "unchecked", "{overview}");
    assert_eq!(overview["releases"]["unchecked"], 0, "{overview}");
}
