//! Requests from clients other than cargo: update bots, scripts written for crates.io, Git, browsers and Nix.

use cratekeeper_tests::{Cargo, Client, NO_TOKEN, Package, Setup};
use reqwest::Method;
use serde_json::{Value, json};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;

#[tokio::test(flavor = "multi_thread")]
async fn index_paths_of_other_clients_lead_to_the_same_file() {
    let setup = Setup::nodes(1);
    let cluster = setup.start().await;
    let client = cluster.admin().publisher("alice").await;
    for name in ["abc", "Inflected", "refs"] {
        publish(&client, Package::new(name, "1.0.0")).await;
    }
    for (canonical, other) in [
        ("3/a/abc", "3/ab/abc"),
        ("in/fl/inflected", "In/fl/Inflected"),
        ("re/fs/refs", "refs"),
        // The URL of the index ends with two slashes.
        ("3/a/abc", "/3/a/abc"),
    ] {
        let (canonical, other) = (format!("/index/{canonical}"), format!("/index/{other}"));
        let wanted = client.get(&canonical).await.expect_ok(&canonical);
        // The server has a fast path for GET, but not for HEAD.
        let got = client.get(&other).await.expect_ok(&other);
        assert_eq!(got.body, wanted.body, "{other}");
        let head = client.send(Method::HEAD, &other, None).await;
        let head = head.expect_ok(&other);
        assert!(wanted.header("etag").is_some(), "{canonical}");
        for answer in [&got, &head] {
            assert_eq!(answer.header("etag"), wanted.header("etag"), "{other}");
        }
        let stranger = client.with_token(NO_TOKEN).get(&other).await;
        assert_eq!(stranger.status, 401, "{other}: {}", stranger.text());
    }
    client.get("/index/3/ab/abd").await.expect_status(404);

    // Some bots send their token in this form.
    let bot = client.with_token(&format!("Token {}", client.token()));
    bot.get("/index/3/ab/abc").await.expect_ok("a bot");
}

#[tokio::test(flavor = "multi_thread")]
async fn every_client_learns_why_it_is_refused() {
    let cluster = Setup::nodes(1).start().await;
    let visitor = cluster.visitor();
    for (path, status) in [("/crates/%FF", 400), ("/nowhere", 404), ("/search/", 200)] {
        let page = visitor.get(path).await;
        page.expect_status(status);
        assert!(page.text().starts_with("<!DOCTYPE html>"), "{path}");
    }
    // cargo requests these if `/index/` is missing in the index URL.
    let index = format!("write `sparse+{}/index/`", cluster.public_url);
    for (path, status) in [("/config.json", 400), ("/info/refs", 200)] {
        let advice = cluster.admin().get(path).await;
        advice.expect_status(status);
        assert!(advice.text().contains(&index), "{}", advice.text());
    }
    let wrong = visitor.submit("/search", &[]).await;
    wrong.expect_status(405);
    assert_eq!(wrong.header("allow"), Some("GET,HEAD"));
    assert!(wrong.text().starts_with("<!DOCTYPE html>"));

    let address = cluster.nodes[0].http;
    let upload = vec![0; 8 << 20];
    for path in ["/api/v1/crates/new", "/api/v1/upstreams/a/crates/b/1.0.0/tarball"] {
        let mut client = TcpStream::connect(address).await.expect("it listens");
        let bytes = upload.len();
        let head = format!("PUT {path} HTTP/1.1\r\nhost: x\r\ncontent-length: {bytes}\r\n\r\n");
        client.write_all(head.as_bytes()).await.expect("the head");
        let mut answer = [0; 12];
        client.read_exact(&mut answer).await.expect("an answer");
        assert_eq!(&answer, b"HTTP/1.1 401", "{path}");
        let sent = client.write_all(&upload).await;
        sent.expect("the connection stays open for clients that read later");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn browsers_get_compressed_pages() {
    let cluster = Setup::nodes(1).start().await;
    let admin = cluster.admin();
    for (path, encoding) in [
        ("/", Some("gzip")),
        ("/api/openapi.json", Some("gzip")),
        // The size would show whether the text occurs in private data.
        ("/search?q=text", None),
    ] {
        let headers = [("accept", "text/html"), ("accept-encoding", "gzip, br")];
        let answer = admin.page_with(path, &headers).await.expect_ok(path);
        assert_eq!(answer.header("content-encoding"), encoding, "{path}");
    }
}

/// Nix pins the SHA-256 of this file, so every release has to return the same bytes.
#[tokio::test(flavor = "multi_thread")]
async fn config_json_keeps_its_bytes() {
    for (read_access, more) in [("public", ""), ("authenticated", r#","auth-required":true"#)] {
        let setup = Setup::nodes(1).set("registry.read_access", read_access);
        let cluster = setup.start().await;
        let config = cluster.admin().get("/index/config.json").await;
        let url = &cluster.public_url;
        assert_eq!(
            config.expect_ok("the configuration").text(),
            format!(r#"{{"dl":"{url}/api/v1/crates","api":"{url}"{more}}}"#)
        );
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn cargo_explains_an_index_url_without_sparse() {
    let cluster = Setup::nodes(1).start().await;
    let client = cluster.admin().publisher("alice").await;
    publish(&client, Package::new("refs", "1.0.0")).await;
    let index = cluster.index();
    let url = index.trim_start_matches("sparse+");
    let cargo = Cargo::new(&cluster.scratch, "without-sparse", url, NO_TOKEN);
    for git in ["false", "true"] {
        let git = format!("net.git-fetch-with-cli={git}");
        let info = ["info", "--registry", "mine", "refs"];
        let once = ["--config", "net.retry=0", "--config", git.as_str()];
        let outcome = cargo.refused(&cargo.home(), &[&info[..], &once].concat()).await;
        outcome.says(&[&format!("write `{index}`")]);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn responses_contain_the_fields_of_crates_io() {
    let cluster = Setup::nodes(1).start().await;
    let client = cluster.admin().publisher("alice").await;
    with_links(&client).await;
    without_links(&client).await;
    only_yanked(&client).await;
    search_and_owners(&client).await;
    dependencies(&client, &cluster.index()).await;

    let tarball = client.download("with-links", "1.1.0").await;
    let disposition = tarball.header("content-disposition");
    let wanted = r#"attachment; filename="With-Links-1.1.0.crate""#;
    assert_eq!(disposition, Some(wanted));
}

async fn publish(client: &Client, package: Package) {
    let name = package.name.clone();
    client.publish(&package).await.expect_ok(&name);
}

/// Returns the field `crate` of a response. Also checks the older fields, which existed before those of crates.io were added.
async fn krate(client: &Client, name: &str) -> Value {
    let path = format!("/api/v1/crates/{name}?include=");
    let answer = client.get(&path).await.expect_ok(name).json();
    let krate = answer["crate"].clone();
    for field in ["name", "created_at", "updated_at"] {
        assert!(krate[field].is_string(), "{field}: {krate}");
        assert_eq!(answer[field], krate[field], "{field}");
    }
    assert_eq!(krate["id"], krate["name"]);
    assert_eq!(answer["owners"], json!(["alice"]));
    for version in answer["versions"].as_array().expect("a list") {
        assert!(version["num"].is_string(), "{version}");
        assert_eq!(version["num"], version["version"]);
        assert_eq!(version["created_at"], version["published_at"]);
    }
    krate
}

/// Checks that the fields exist and have these values.
fn has(krate: &Value, fields: &Value) {
    for (field, value) in fields.as_object().expect("fields") {
        assert_eq!(krate.get(field), Some(value), "{field}: {krate}");
    }
}

async fn with_links(client: &Client) {
    let links = "homepage = \"https://example.com/\"\n\
                 documentation = \"https://docs.example.com/\"\n\
                 repository = \"https://git.example.com/links\"\n\
                 keywords = [\"net\"]";
    // The last version fixes an old release, and is published after the newest one.
    for version in ["1.0.0", "1.1.0", "2.0.0-rc.1", "1.0.1"] {
        let package = Package::new("With-Links", version).package_lines(links);
        publish(client, package).await;
    }
    let krate = krate(client, "with-links").await;
    has(
        &krate,
        &json!({
            "name": "With-Links",
            "description": "Made by a test",
            "homepage": "https://example.com/",
            "documentation": "https://docs.example.com/",
            "repository": "https://git.example.com/links",
            "keywords": ["net"],
            "max_version": "1.1.0",
            "max_stable_version": "1.1.0",
            "default_version": "1.1.0",
            "newest_version": "1.0.1",
            "num_versions": 4,
            "yanked": false,
        }),
    );
    let list = client.get("/api/v1/crates/with-links/versions").await;
    let list = list.expect_ok("the versions").json();
    let versions = list["versions"].as_array().expect("a list");
    let numbers: Vec<&Value> = versions.iter().map(|version| &version["num"]).collect();
    assert_eq!(numbers, ["2.0.0-rc.1", "1.1.0", "1.0.1", "1.0.0"]);
    let path = versions[1]["dl_path"].as_str().expect("a path");
    client.get(path).await.expect_ok(path);
}

async fn without_links(client: &Client) {
    publish(client, Package::new("plain", "0.1.0-alpha")).await;
    let krate = krate(client, "plain").await;
    has(
        &krate,
        &json!({
            "description": "Made by a test",
            "homepage": null,
            "documentation": null,
            "repository": null,
            "max_version": "0.1.0-alpha",
            "max_stable_version": null,
            "newest_version": "0.1.0-alpha",
        }),
    );
}

async fn only_yanked(client: &Client) {
    let repository = "repository = \"https://git.example.com/yanked\"";
    let package = Package::new("yanked", "1.0.0").package_lines(repository);
    publish(client, package).await;
    client.delete("/api/v1/crates/yanked/1.0.0/yank").await.expect_ok("a yank");
    let krate = krate(client, "yanked").await;
    has(
        &krate,
        &json!({
            "description": "Made by a test",
            "homepage": null,
            "documentation": null,
            "repository": "https://git.example.com/yanked",
            "max_version": "0.0.0",
            "newest_version": "0.0.0",
            "yanked": true,
        }),
    );
    let answer = client.get("/api/v1/crates/yanked").await.json();
    assert_eq!(answer["max_version"], Value::Null);
    assert_eq!(answer["description"], Value::Null);
}

async fn search_and_owners(client: &Client) {
    let found = client.get("/api/v1/crates?q=with-links").await;
    let found = found.expect_ok("a search").json();
    assert_eq!(found["meta"]["total"], 1);
    let mut krate = krate(client, "with-links").await;
    // Lists count downloads once a minute.
    for field in ["downloads", "recent_downloads"] {
        krate[field] = found["crates"][0][field].clone();
        assert!(krate[field].is_u64(), "{field}: {found}");
    }
    assert_eq!(found["crates"][0], krate);

    let owners = client.get("/api/v1/crates/with-links/owners").await.json();
    has(&owners["users"][0], &json!({"login": "alice", "kind": "user"}));
}

async fn dependencies(client: &Client, index: &str) {
    let needs = |name: &str| Package::new(name, "1.0.0").depends_on("plain", "0.1.0-alpha", index);
    publish(client, needs("first-user")).await;
    publish(client, needs("second-user")).await;

    let path = "/api/v1/crates/first-user/1.0.0/dependencies";
    let listed = client.get(path).await.expect_ok("dependencies").json();
    let wanted =
        json!({"crate_id": "plain", "req": "^0.1.0-alpha", "kind": "normal", "optional": false});
    has(&listed["dependencies"][0], &wanted);

    let path = "/api/v1/crates/plain/reverse_dependencies?per_page=1&page=2";
    let listed = client.get(path).await.expect_ok("dependents").json();
    assert_eq!(listed["meta"]["total"], 2, "{listed}");
    let [dependency, version] = [&listed["dependencies"], &listed["versions"]].map(|list| {
        let list = list.as_array().expect("a list");
        assert_eq!(list.len(), 1, "{listed}");
        &list[0]
    });
    has(dependency, &wanted);
    assert_eq!(dependency["version_id"], version["id"]);
    has(version, &json!({"crate": "second-user", "num": "1.0.0"}));
}
