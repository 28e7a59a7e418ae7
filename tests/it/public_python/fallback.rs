//! `packages.pypi_fallback` redirects clients only as long as the registry has no mirror.

use cratekeeper_tests::Lists::Python;
use cratekeeper_tests::{PypiUpstream, Wheel, mirroring_python, serving_python};

use super::clients::{Office, UV, installed, read};

const FALLBACK: &str = "packages.pypi_fallback";

#[tokio::test(flavor = "multi_thread")]
async fn without_a_mirror_clients_use_the_fallback() {
    let public = PypiUpstream::start().await;
    public.add(&Wheel::new("left-pad", "1.0"));
    let setup = serving_python(1).set(FALLBACK, public.simple());
    let cluster = setup.start().await;
    let Some(office) = Office::open(&cluster, &[UV]).await else {
        return;
    };
    let office = office.with(&public);
    let user = office.user("alice", &["left-pad"]);
    user.ok(&UV.resolve()).await;
    assert_eq!(installed(&user).await, ["left_pad-1.0"]);
    assert!(read(&user, "uv.lock").contains(&public.files_url()));
}

/// A redirect would bypass all rules.
#[tokio::test(flavor = "multi_thread")]
async fn with_a_mirror_the_fallback_has_no_effect() {
    let (upstream, fallback) = tokio::join!(PypiUpstream::start(), PypiUpstream::start());
    upstream.add(&Wheel::new("left-pad", "1.0"));
    for name in ["left-pad", "elsewhere"] {
        fallback.add(&Wheel::new(name, "2.0"));
    }
    let setup = mirroring_python(1, &upstream).set(FALLBACK, fallback.simple());
    let cluster = setup.start().await;
    let client = cluster.admin();
    let listed = Python.get(&client, "left-pad").await.expect_ok("a list");
    assert_eq!(listed.json()["versions"][0], "1.0");
    Python.get(&client, "elsewhere").await.expect_status(404);
    assert_eq!(fallback.requests().len(), 0);
}
