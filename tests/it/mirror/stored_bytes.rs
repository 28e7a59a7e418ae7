//! The limit for all tarballs that a mirror stores.

use cratekeeper_tests::{Package, Setup, Upstream, mirrored_crate_path};
use reqwest::Method;

use super::{cargo_with_mirror, locked_project};

#[tokio::test(flavor = "multi_thread")]
async fn a_full_mirror_delivers_tarballs_without_storing_them() {
    let upstream = Upstream::start().await;
    let [first, second] = ["first-crate", "second-crate"].map(|name| Package::new(name, "1.0.0"));
    let (stored, passed_on) = (upstream.add(&first), upstream.add(&second));
    let mut settings = upstream.settings();
    let bytes_max = i64::try_from(stored.len()).expect("a small tarball");
    settings.insert("stored_bytes_max".to_owned(), bytes_max.into());
    let setup = Setup::nodes(1).set("upstream.crates-io", settings);
    let cluster = setup.start().await;
    let client = cluster.admin();

    let path = mirrored_crate_path("first-crate", "1.0.0");
    let answer = client.send(Method::HEAD, &path, None).await;
    answer.expect_ok("a stored tarball");
    let metric = "cratekeeper_upstream_stored_bytes{upstream=\"crates-io\"}";
    let bytes = cluster.nodes[0].metric(metric).await;
    assert_eq!(bytes, Some(stored.len() as f64));

    let path = mirrored_crate_path("second-crate", "1.0.0");
    let answer = client.get(&path).await.expect_ok("another tarball");
    assert!(answer.body == passed_on, "it arrives with other bytes");
    let cargo = cargo_with_mirror(&cluster, "developer", &cluster.public_url);
    let lock = locked_project(&cargo, &second).join("Cargo.lock");
    let lock = lock.display().to_string();
    let prefetch = ["upstream", "prefetch", &lock];
    let refused = cluster.cli(&prefetch).fails().await;
    let reason = "the mirror is full; raise its `stored_bytes_max`";
    assert!(refused.contains(reason), "{refused}");
}
