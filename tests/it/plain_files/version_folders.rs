//! A folder inside a version belongs to that version, and what was stored or allowed before stays so.

use cratekeeper_domain::Checksum;
use cratekeeper_tests::{Client, Cluster, IdentityProvider, serving_files};
use serde_json::json;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;

use super::own_uploads::{assert_answer, head, put};
use crate::imported_versions::Old;
use crate::packages::names::trusted_job;

/// Uploads `PACKAGE VERSION NAME`, and expects this reading of the path. The content is the path.
async fn store(client: &Client, reading: &str) {
    let path = reading.replace(' ', "/");
    let answer = put(client, &format!("/files/{path}"), &path, &[]).await;
    assert_answer(&answer, 201, &format!("published file:{reading}\n"));
}

async fn refused(client: &Client, path: &str, status: u16, reason: &str) {
    assert_answer(&put(client, &format!("/files/{path}"), "other", &[]).await, status, reason);
}

/// Returns the content, or else the status.
async fn read(client: &Client, path: &str) -> String {
    let answer = client.get(&format!("/files/{path}")).await;
    if answer.status == 200 { answer.text() } else { answer.status.to_string() }
}

#[tokio::test(flavor = "multi_thread")]
async fn folders_belong_to_their_version() {
    let gitlab = IdentityProvider::start().await;
    let setup = serving_files(1).set("issuer.gitlab", gitlab.issuer_settings());
    let cluster = setup.start().await;
    let admin = cluster.admin();
    let (alice, bob) =
        (admin.publisher_of_everything("alice").await, admin.publisher_of_everything("bob").await);

    latest_checksums_and_removal_cover_folders(&cluster, &alice).await;
    tokens_for_folders_reach_only_those(&admin).await;
    limits_and_namespaces_keep_their_effect(&cluster, &alice, &bob).await;
    no_url_gets_two_files(&cluster, &alice).await;

    let job = trusted_job(&cluster, &gitlab, &alice, &["file:cli/*".to_owned()]).await;
    store(&job, "cli 3.0 linux/cli").await;
    refused(&job, "cli/3.0/cli", 403, "is not valid for").await;
}

async fn latest_checksums_and_removal_cover_folders(cluster: &Cluster, alice: &Client) {
    for reading in [
        "cli v1.2 linux/amd64/cli",
        "cli 1.3.0 linux/amd64/cli",
        "cli 1.3.0 linux/amd64/cli",
        "cli 2.0-rc1 _static/css/a",
        "cli/v1.2 22.04 cli",
        "cli v1.2 bsd/cli",
        "cli nightly 1.0.7z",
        "python/3.11 3.11.4 linux/python",
        "python/3.11 nightly python",
    ] {
        store(alice, reading).await;
    }
    refused(alice, "cli/1.3.0/linux", 400, "ends with the folder").await;
    refused(alice, "python/3.11/3.11.5", 400, "ends with the version").await;

    let path = "cli/1.3.0/linux/amd64/cli";
    let sum = Checksum::of(path.as_bytes());
    assert_eq!(read(alice, "cli/latest/linux/amd64/cli").await, path);
    assert_eq!(read(alice, "cli/latest/SHA256SUMS").await, format!("{sum}  linux/amd64/cli\n"));
    assert_eq!(read(alice, "cli/latest/linux/amd64/SHA256SUMS").await, format!("{sum}  cli\n"));
    let admin = cluster.admin();
    let of_api = admin.get("/api/v1/package/file?id=file:cli&version=1.3.0&name=linux/amd64/cli");
    assert_eq!(of_api.await.text(), path);

    cluster.cli("package remove file:cli 1.3.0 --message broken").ok().await;
    assert_eq!(read(alice, path).await, "404");
    assert_eq!(read(alice, "cli/latest/linux/amd64/cli").await, "cli/v1.2/linux/amd64/cli");
    refused(alice, "cli/1.3.0/mac/cli", 409, "was removed").await;

    assert_eq!(read(alice, "cli/2.0-rc1/_static/css/a").await, "cli/2.0-rc1/_static/css/a");
    cluster.cli("package prune file:cli --keep 0").ok().await;
    assert_eq!(read(alice, "cli/2.0-rc1/_static/css/a").await, "404");
}

async fn tokens_for_folders_reach_only_those(admin: &Client) {
    let token =
        json!({"name": "ci", "scopes": ["read-matching", "publish-new"], "crates": ["file:kit/*"]});
    let ci = admin.with_token(&admin.create_token("alice", &token).await.1);
    store(&ci, "kit 1.0 linux/kit").await;
    store(&ci, "kit 1.1 linux/kit").await;
    store(admin, "kit 1.1 notes").await;

    assert_eq!(read(&ci, "kit/latest/linux/kit").await, "kit/1.1/linux/kit");
    for other in ["kit/1.1/notes", "kit/1.1/SHA256SUMS", "cli/v1.2/linux/amd64/cli"] {
        assert_eq!(read(&ci, other).await, "404");
    }
    store(&admin.token_for("bob", &["file:ruby/3.3"]).await, "ruby/3.3 7 ruby").await;
    store(&admin.token_for("alice", &["file:ruby/*"]).await, "ruby/3.4 7 ruby").await;
    refused(&ci, "kit/1.1/more", 403, "is not valid for").await;
    refused(&admin.token_for("bob", &["file:kit/*"]).await, "kit/1.1/mac/kit", 403, "").await;
}

async fn limits_and_namespaces_keep_their_effect(cluster: &Cluster, alice: &Client, bob: &Client) {
    refused(bob, "cli/v1.2/mac/cli", 403, "owned by alice").await;
    for pattern in ["file:cli/*", "file:kit/2.0/*", "file:python"] {
        cluster.cli(&["limit", pattern, "--to", "alice"]).ok().await;
    }
    for reading in ["cli 2.0 linux/cli", "kit/2.0/secret linux key"] {
        store(alice, reading).await;
        assert_eq!(read(bob, &reading.replace(' ', "/")).await, "404");
    }

    cluster.cli("limit file:python/3.11 --to admin").ok().await;
    store(alice, "python/3.11 3.11.4 mac/python").await;

    // Only those who could create a package learn that its name is taken.
    store(alice, "python 2.7 python").await;
    let missing = async |minor: &str| {
        let path = format!("/files/python/{minor}/nightly/python");
        [bob.get(&path).await, put(bob, &path, "", &[]).await]
            .map(|it| it.text().replace(minor, ""))
    };
    assert_eq!(missing("3.11").await, missing("3.12").await);

    store(alice, "Old_kit 1.0 secret/key").await;
    for late in [
        "file:kit/1.*",
        "file:old-kit/1.0",
        "file:Old_kit/1.0/*",
        "file:Old_kit/1.0/secret/*",
        "file:cli",
    ] {
        let error = cluster.cli(&["limit", late, "--to", "bob"]).fails().await;
        assert!(error.contains("must have the readers of their package"), "{error}");
    }

    // The folder keeps its limit when that of the package ends.
    for pattern in ["file:twin", "file:twin/1.0*"] {
        cluster.cli(&["limit", pattern, "--to", "alice"]).ok().await;
    }
    store(alice, "twin/1.0 secret key").await;
    store(alice, "twin/docs 1.0 guide").await;
    let admin = cluster.visitor();
    for (name, has_own_limit) in [("python", true), ("twin/docs", false)] {
        let page = admin.get(&format!("/packages/file:{name}?tab=settings")).await;
        assert_eq!(page.expect_ok(name).text().contains("Remove this limit"), has_own_limit);
    }
    cluster.cli("limit file:twin --open").ok().await;
    assert_eq!(read(bob, "twin/1.0/secret/key").await, "404");

    cluster.cli("team create shop").ok().await;
    cluster.cli("namespace claim file:cart/* --team shop").ok().await;
    refused(bob, "cart/1.0/linux/cart", 403, "belongs to the team").await;
    readers_of_folders_can_change(cluster, alice, bob).await;
}

async fn readers_of_folders_can_change(cluster: &Cluster, alice: &Client, bob: &Client) {
    let limit = async |pattern: &str, reader: &str| {
        cluster.cli(&["limit", pattern, "--to", "alice", "--to", reader]).ok().await
    };
    store(alice, "pair 1.0 linux/pair").await;
    cluster.cli("limit file:pair --to alice").ok().await;
    limit("file:pair/*", "bob").await;
    refused(alice, "pair/2.0/linux/pair", 403, "has other readers or owners").await;
    limit("file:pair", "bob").await;
    assert_eq!(read(bob, "pair/1.0/linux/pair").await, "pair/1.0/linux/pair");

    for pattern in ["file:pair", "file:pair/*"] {
        cluster.cli(&["limit", pattern, "--to", "alice"]).ok().await;
        assert_eq!(read(bob, "pair/1.0/linux/pair").await, "404");
    }
    store(alice, "pair 2.0 linux/pair").await;
    cluster.cli("namespace claim file:pair/* --team shop").ok().await;
    refused(&cluster.admin(), "pair/3.0/linux/pair", 403, "has other readers or owners").await;

    // Only the longer pattern names bob, so his folders must stay packages.
    limit("file:z*", "admin").await;
    limit("file:zip/*", "bob").await;
    store(alice, "zip/1.0 linux zip").await;
    assert_eq!(read(bob, "zip/1.0/linux/zip").await, "zip/1.0/linux/zip");

    // The limit for the folder names bob, but the shorter one applies, too.
    store(alice, "zoo 1.0 zoo").await;
    limit("file:zoo/*", "bob").await;
    assert_eq!(read(bob, "zoo/1.0/zoo").await, "404");
    let admin = cluster.visitor();
    let page = admin.get("/packages/file:zoo?tab=settings").await;
    for pattern in ["file:zoo/*", "file:z*"] {
        assert!(page.text().contains(&format!("<code>{pattern}</code> applies")), "{pattern}");
    }
}

async fn no_url_gets_two_files(cluster: &Cluster, alice: &Client) {
    let admin = cluster.admin();
    let removed = Old::new("file:cli/1.3.0/linux", "amd64").file("cli", "other");
    removed.must_be_refused(&admin, 409, "belongs to another package").await;
    store(alice, "cli/1.3.0/linux 6.1 module").await;
    refused(alice, "cli/1.3.0/linux/amd64/cli", 409, "was removed").await;

    // The node has chosen its reading when it asks for the body.
    let mut stream = TcpStream::connect(cluster.nodes[0].http).await.expect("it listens");
    let request =
        head(alice, "/files/kit/3.0/linux/kit", "content-length: 1\r\nexpect: 100-continue");
    stream.write_all(request.as_bytes()).await.expect("it reads");
    stream.read_exact(&mut [0; 12]).await.expect("it answers");
    Old::new("file:kit/3.0", "linux").file("kit", "first").import(&admin).await;

    stream.write_all(b"x").await.expect("it reads");
    let mut answer = String::new();
    stream.read_to_string(&mut answer).await.expect("it answers");
    assert!(answer.contains("belongs to another package"), "{answer}");
    assert_eq!(read(alice, "kit/3.0/linux/kit").await, "first");
}

#[tokio::test(flavor = "multi_thread")]
async fn an_upgrade_reinterprets_no_stored_package() {
    let Some(setup) = serving_files(1).at_old_level(21) else { return };
    let mut cluster = setup.start().await;
    cluster.admin().publisher("alice").await;
    let alice = cluster.admin().token_for("alice", &["file:cli/*", "file:python/3.11"]).await;
    let stored = ["cli/1.0/linux amd64 cli", "cli/1.1 linux cli", "python/3.11 7 python"];
    for reading in stored.iter().chain(&["cli/0.9 linux cli"]) {
        store(&alice, reading).await;
    }
    cluster.cli("package remove file:cli/0.9 linux --message broken").ok().await;

    cluster.nodes[0].upgrade().await;

    let client = cluster.admin().with_token(alice.token());
    for reading in
        ["cli 1.3 linux/cli", "cli 1.0 mac/cli", "python/3.11 8 python"].iter().chain(&stored)
    {
        let path = reading.replace(' ', "/");
        store(&client, reading).await;
        refused(&client, &path, 409, "different content").await;
        assert_eq!(read(&client, &path).await, path);
    }
    refused(&client, "cli/latest/mac/cli", 400, "Upload to a version").await;
    refused(&client, "cli/0.9/linux/cli", 409, "was removed").await;
    assert_eq!(read(&client, "python/3.11/latest/python").await, "python/3.11/8/python");
    assert!(read(&client, "python/3.11/7/SHA256SUMS").await.ends_with("  python\n"));
}
