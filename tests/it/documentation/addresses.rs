//! Where addresses below `/docs/` lead, and what they say if there is no documentation.

use cratekeeper_tests::{Package, Setup, Tar, Visitor, frame};
use serde_json::json;

#[tokio::test(flavor = "multi_thread")]
async fn bookmarks_keep_latest_and_their_query() {
    let cluster = Setup::nodes(1).with_docs_host().start().await;
    let admin = cluster.admin().without_redirects();
    for version in ["1.0.0", "1.1.0"] {
        admin.publish(&Package::new("kit", version)).await.expect_ok(version);
        let libraries = json!({"kit": {"package": "kit", "version": version, "registry": null}});
        let docs = Tar::new()
            .file("kit/index.html", version.as_bytes())
            .file("dependencies.json", libraries.to_string().as_bytes());
        admin.store_docs(&format!("kit/{version}"), docs.tarball()).await.expect_ok(version);
        assert_eq!(admin.get("/docs/kit/latest/kit/index.html").await.text(), version);
    }

    for (address, target) in [
        ("?search=a%20b", "latest/kit/?search=a%20b"),
        ("/latest?search=x", "latest/kit/?search=x"),
        ("/latest/kit/?search=x", "latest/kit/index.html?search=x"),
        ("/latest/kit/struct.Gone.html", "latest/kit/index.html?search=Gone"),
        ("/1.0.0?search=x", "1.0.0/kit/?search=x"),
        ("/1?search=x", "1.1.0/kit/?search=x"),
        ("/~1.0/kit/index.html?search=x", "1.0.0/kit/index.html?search=x"),
    ] {
        let answer = admin.get(&format!("/docs/kit{address}")).await;
        assert_eq!(answer.header("location"), Some(&*format!("/docs/kit/{target}")), "{address}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn missing_documentation_says_why() {
    // The visitor opens both documentation and pages, which share a host only in a public registry.
    let cluster = Setup::nodes(1).public().start().await;
    let (admin, visitor) = (cluster.admin(), Visitor::new(&cluster.public_url));
    admin.publish(&Package::new("kit", "1.0.0-rc.1")).await.expect_ok("a library");
    let program = Tar::new()
        .file("tool-1.0.0/Cargo.toml", b"[package]\nname = 'tool'\nversion = '1.0.0'\n")
        .file("tool-1.0.0/src/main.rs", b"fn main() {}");
    let metadata = br#"{"name": "tool", "vers": "1.0.0"}"#;
    admin.publish_frame(frame(metadata, &program.tarball())).await.expect_ok("a program");

    for (path, status, reason) in [
        ("/docs/kit", 404, "1.0.0-rc.1 is not built yet"),
        ("/docs/kit/1.0.0-rc.1/kit/index.html", 404, "cratekeeper docs publish kit@1.0.0-rc.1"),
        ("/docs/kit/2", 404, "here is no version"),
        ("/docs/tool/latest/tool/", 404, "has no library"),
        ("/crates/tool/1.0.0/docs", 200, "has no library"),
        ("/crates/kit", 200, "/crates/kit/1.0.0-rc.1/docs"),
    ] {
        let answer = visitor.get(path).await;
        answer.expect_status(status);
        assert!(answer.text().contains(reason), "{path}: {}", answer.text());
    }
}
