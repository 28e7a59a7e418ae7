//! Python files without metadata, and versions from before PEP 440.

use cratekeeper_tests::{Reply, ScriptedServer, Tar, Wheel, zip};
use reqwest::Method;
use serde_json::json;

use super::{Old, Registry};
use crate::import_packages::stage::{command, problems, report};

const ID: &str = "pypi:acme-kit";

/// Returns a source archive without `PKG-INFO`, from which clients build this wheel.
fn bare_source(wheel: &Wheel) -> Vec<u8> {
    let name = wheel.file_name();
    let backend = format!(
        "import shutil\ndef build_wheel(to, config_settings=None, metadata_directory=None):\n    shutil.copy('{name}', to)\n    return '{name}'\n"
    );
    let project =
        "[build-system]\nrequires = []\nbuild-backend = 'backend'\nbackend-path = ['.']\n";
    Tar::new()
        .file("kit/pyproject.toml", project.as_bytes())
        .file("kit/backend.py", backend.as_bytes())
        .file(&format!("kit/{name}"), &wheel.bytes())
        .tarball()
}

#[tokio::test(flavor = "multi_thread")]
async fn python_files_are_listed_as_in_the_old_index() {
    let registry = Registry::start().await;
    let source = bare_source(&Wheel::new("acme-kit", "1.1"));
    let legacy =
        |content: &[u8]| Old::new(ID, "1.0-final").file("Acme.Kit-1.0-final.tar.gz", content);
    registry.import(&legacy(&source)).await;
    registry.try_import(&legacy(&Tar::new().tarball())).await.expect_status(409);
    let mut both = Old::new(ID, "1.1")
        .file("Acme.Kit-1.1.tar.gz", &source)
        .file("Acme.Kit-1.1.zip", zip(&[("setup.py", "")]));
    both.import.files[1].requires_python = Some("<3".to_owned());
    registry.import(&both).await;
    registry.import(&Old::new(ID, "0.9").file("acme-kit-0.9.tar.bz2", "BZh")).await;
    let egg = registry.try_import(&Old::new(ID, "0.8").file("acme_kit-0.8-py2.7.egg", "")).await;
    assert!(egg.detail().contains("only wheels and source archives"), "{}", egg.text());

    let index = async || registry.text("/pypi/simple/acme-kit/").await;
    let listed = index().await;
    assert_eq!(listed.matches("<a href").count(), 4, "{listed}");
    assert_eq!(listed.matches("data-requires-python=\"&lt;3\"").count(), 1);
    assert!(!listed.contains("data-yanked"), "{listed}");
    let later = Wheel::new("acme-kit", "2.0");
    registry.admin.publish(&later).await.expect_ok("a later version");
    registry.must_link("/search?q=acme-kit", ID).await;

    if let Some(network) = registry.network(&["uv", "python3"]).await {
        let url = format!("{}/pypi/simple/", registry.cluster.url_with_token());
        let user = network
            .user("alice")
            .with("PIP_CONFIG_FILE", "/dev/null")
            .with("PIP_DISABLE_PIP_VERSION_CHECK", "1")
            .with("PIP_INDEX_URL", &url)
            .with("UV_NO_CONFIG", "1")
            .with("UV_DEFAULT_INDEX", &url);
        let uv = user.ok("uv pip install --python python3 --target a acme-kit==1.1").await;
        uv.says(&["+ acme-kit==1.1"]);
        let pip = user.ok("python3 -m pip install --target b 'acme-kit<2'").await;
        pip.says(&["Successfully installed acme-kit-1.1"]);
    }

    let path = format!("/api/v1/package/version?id={ID}&version=1.0-final");
    let yank = json!({"yanked": true}).to_string();
    registry.admin.send(Method::PATCH, &path, Some(yank.into())).await.expect_ok("a yank");
    assert_eq!(index().await.matches("data-yanked").count(), 1);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_refused_source_archive_does_not_keep_out_its_wheel() {
    let registry = Registry::start().await;
    let cluster = &registry.cluster;
    cluster.cli("namespace claim").arg(ID).ok().await;
    let wheel = Wheel::new("acme-kit", "1.0");
    let with_environment = Tar::new().entry(b'2', b"kit/venv/bin/python", "/usr/bin/python3", b"");
    let files = [
        (format!("/ci/prod/+f/a/b/{}", wheel.file_name()), wheel.bytes()),
        ("/ci/prod/+f/a/b/acme_kit-1.0.tar.gz".to_owned(), with_environment.tarball()),
    ];
    let links = files.each_ref().map(|(path, _)| json!({"rel": "releasefile", "href": path}));
    let old = ScriptedServer::start(move |target| {
        let (kind, result) = match target {
            "/" => ("list:userconfig", json!({"ci": {"indexes": {"prod": {}}}})),
            "/ci/prod/" | "/ci/prod/?no_projects" => {
                ("indexconfig", json!({"projects": ["acme-kit"]}))
            }
            "/ci/prod/acme-kit?ignore_bases" => {
                ("projectconfig", json!({"1.0": {"+links": links}}))
            }
            _ => {
                let (_, content) = files.iter().find(|(path, _)| path == target)?;
                return Some(Reply::body(content.clone()));
            }
        };
        Some(Reply::json(200, &json!({"type": kind, "result": result})))
    })
    .await;
    let source = format!("devpi+{}/ci/prod", old.url());
    for arguments in [&[&source, "--dry-run"][..], &[&source]] {
        let report = report(command(cluster, arguments)).await;
        assert_eq!(problems(&report), ["refused pypi:acme-kit 1.0"], "{report:#}");
        assert_eq!(report["copied"]["files"], 1, "{report:#}");
    }
    let listed = registry.text("/pypi/simple/acme-kit/").await;
    assert!(listed.contains(&wheel.file_name()), "{listed}");
}
