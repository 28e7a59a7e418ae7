//! Readmes, licenses and links of packages on their pages, and the files to which readmes link.

use cratekeeper_tests::{Answer, Cluster, NpmPackage, Visitor, Wheel, serving_all_formats};
use reqwest::Method;
use serde_json::json;

const UI: &str = "/packages/npm:@acme/ui";
const LOGO: &[u8] = b"\x89PNG\r\n\x1a\n\0";

async fn remove(cluster: &Cluster, id: &str, version: &str) {
    let path = format!("/api/v1/package/version?id={id}&version={version}");
    let reason = json!({"reason": "a secret"}).to_string();
    let admin = cluster.admin();
    admin.send(Method::DELETE, &path, Some(reason.into())).await.expect_ok("a removal");
}

#[tokio::test(flavor = "multi_thread")]
async fn pages_of_packages_show_their_readme() {
    let cluster = serving_all_formats(1).start().await;
    let admin = cluster.admin();
    let readme = "# Buttons\n\n![Logo](img/logo.png) <script>alert(1)</script> [api](docs/API.md)";
    let ui = NpmPackage::new("@acme/ui", "1.0.0")
        .field("license", "MIT")
        .field("repository", "git@git.example.com:acme/ui.git")
        .file("README.md", readme)
        .file("img/logo.png", LOGO)
        .file("docs/API.md", "<script>alert(1)</script>");
    admin.publish(&ui).await.expect_ok("an npm package");
    let newer = NpmPackage::new("@acme/ui", "1.1.0");
    admin.publish(&newer).await.expect_ok("without a readme");
    let metadata = "text/markdown\n\n# Tools\n\n*Fast* ones";
    let kit = Wheel::new("kit", "1.0").field("Description-Content-Type", metadata);
    admin.publish(&kit).await.expect_ok("a wheel");

    let visitor = Visitor::new(&cluster.public_url);
    let open = async |path: &str| visitor.get(path).await.expect_ok(path).text();
    assert!(open(UI).await.contains("This version has no readme"));
    let page = open(&format!("{UI}?version=1.0.0")).await;
    for part in [
        "Buttons</h2>",
        r#"src="/packages/npm:@acme/ui?version=1.0.0&amp;file=img/logo.png""#,
        r#"href="/packages/npm:@acme/ui?tab=files&amp;version=1.0.0&amp;path=docs/API.md""#,
        "<dd>MIT</dd>",
        r#"href="https://git.example.com/acme/ui" rel="nofollow noopener">git.example.com/acme/ui</a>"#,
    ] {
        assert!(page.contains(part), "{part} in {page}");
    }
    assert!(!page.contains("alert(1)"), "{page}");
    let files = open(&format!("{UI}?tab=files&version=1.0.0")).await;
    assert!(files.contains("ui-1.0.0.tgz") && !files.contains("Buttons</h2>"));
    let python = open("/packages/pypi:kit").await;
    assert!(python.contains("<em>Fast</em> ones"), "{python}");
    for (format, page, shown) in [
        ("go", "/packages/go:example.com/acme/kit", "<em>Fast</em> tools"),
        ("gem", "/packages/gem:acme_kit", "<em>Fast</em> tools"),
        ("maven", "/packages/maven:com.acme:kit", "<dd>MIT</dd>"),
    ] {
        admin.publish_sample(format, "kit").await.expect_success();
        let page = open(page).await;
        assert!(page.contains(shown), "{page}");
    }

    let file = |path: &str| format!("{UI}?version=1.0.0&file={path}");
    let sandboxed = |answer: &Answer, kind: &str| {
        let policy = answer.header("content-security-policy").unwrap_or_default();
        assert!(policy.starts_with("sandbox; default-src 'none'"), "{policy}");
        assert_eq!(answer.header("content-type"), Some(kind));
    };
    let logo = visitor.get(&file("img/logo.png")).await.expect_ok("a logo");
    sandboxed(&logo, "image/png");
    assert_eq!(logo.body, LOGO);
    let text = visitor.get(&file("docs/API.md")).await.expect_ok("a text");
    sandboxed(&text, "text/plain; charset=utf-8");
    visitor.get(&file("other")).await.expect_status(404);

    // A version may have been removed because of what it contains.
    remove(&cluster, "npm:@acme/ui", "1.0.0").await;
    remove(&cluster, "pypi:kit", "1.0").await;
    visitor.get(&file("img/logo.png")).await.expect_status(404);
    for page in [format!("{UI}?version=1.0.0"), "/packages/pypi:kit?version=1.0".to_owned()] {
        let page = open(&page).await;
        assert!(page.contains("The readme was removed"), "{page}");
        assert!(!page.contains("Buttons</h2>") && !page.contains("Fast"));
    }
}
