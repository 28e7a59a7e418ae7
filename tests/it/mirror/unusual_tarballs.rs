//! Tarballs that cargo builds, although it would not pack them. Their versions are published, so no one can change them.

use cratekeeper_tests::{Package, Tar, Upstream, gzip, mirrored_crate_path, mirroring_crates};

use super::cargo_with_mirror;

/// A record of an extension header, for a time with a fraction.
const TIME: &[u8] = b"20 mtime=1700000.25\n";

/// Returns the archives, each as another crate.
fn unusual_archives() -> Vec<(Package, Vec<u8>)> {
    let mut all = Vec::new();
    let mut add = |what: &str, more: &dyn Fn(Tar, &str) -> Tar| {
        let package = Package::new(what, "1.0.0");
        let tar = more(package.tar(), &package.path(""));
        all.push((package, tar.finish()));
    };
    add("colon", &|tar, root| tar.file(&format!("{root}tests/std::vec/a"), b"x"));
    add("backslash", &|tar, root| tar.file(&format!("{root}tests/a\\b"), b"x"));
    add("dots", &|tar, root| tar.file(&format!("{root}./a//b"), b"x"));
    add("extension", &|tar, root| {
        tar.entry(b'x', b"PaxHeaders/a", "", TIME).file(&format!("{root}a"), b"x")
    });
    add("directories", &|tar, root| {
        let path = format!("{root}docs/");
        tar.entry(b'5', path.as_bytes(), "", b"").entry(b'5', path.as_bytes(), "", b"")
    });
    add("manifests", &|tar, root| tar.file(&format!("{root}cargo.toml"), b"other"));
    let tarballs = all.into_iter().map(|(package, tar)| (package, gzip(&tar)));
    let mut tarballs: Vec<(Package, Vec<u8>)> = tarballs.collect();
    let padded = Package::new("padded", "1.0.0");
    let tarball = [padded.tarball(), vec![0; 512]].concat();
    tarballs.push((padded, tarball));
    tarballs
}

#[tokio::test(flavor = "multi_thread")]
async fn cargo_builds_unusual_tarballs_through_the_mirror() {
    let upstream = Upstream::start().await;
    let cluster = mirroring_crates(1, &upstream).start().await;
    let mut dependencies = String::new();
    for (package, tarball) in unusual_archives() {
        upstream.add_packed(&package, tarball, "2020-01-01T00:00:00Z");
        dependencies.push_str(&format!("{} = \"1\"\n", package.name));
    }
    let cargo = cargo_with_mirror(&cluster, "open", &cluster.public_url);
    let project = cargo.library("project", "0.1.0", &dependencies);
    cargo.ok(&project, &["check"]).await;

    let dangerous = Package::new("dangerous", "1.0.0");
    let path = dangerous.path("link");
    let tar = dangerous.tar().entry(b'2', path.as_bytes(), "src/lib.rs", b"");
    upstream.add_packed(&dangerous, tar.tarball(), "2020-01-01T00:00:00Z");
    let path = mirrored_crate_path("dangerous", "1.0.0");
    let refused = cluster.admin().get(&path).await;
    refused.expect_status(403);
    let reason = "cannot download dangerous 1.0.0: the tarball contains a symbolic link";
    assert!(refused.detail().starts_with(reason), "{}", refused.text());
}
