//! Someone has taken a name before the import, and made the package look like the old one.

use cratekeeper_domain::Format;
use cratekeeper_tests::recorded_registries::{Product, RecordedRegistry, Role};
use cratekeeper_tests::{Client, Cluster, Package, Upstream, Wheel, serving_all_formats};

use super::selection::import;
use super::stage::{command, problems, run, succeeded};

const OWNER: [&str; 2] = ["--owner", "alice"];

#[tokio::test(flavor = "multi_thread")]
async fn an_old_file_or_owner_does_not_make_a_package_the_old_one() {
    let cluster = serving_all_formats(1).start().await;
    let admin = cluster.admin();
    admin.publisher("alice").await;
    let bob = admin.publisher_of("bob", &["*", "pypi:*"]).await;
    python_namesakes_are_taken(&cluster, &bob).await;
    crate_namesakes_are_refused(&cluster, &bob).await;
}

async fn python_namesakes_are_taken(cluster: &Cluster, bob: &Client) {
    let old = RecordedRegistry::start(Product::Nexus).await;
    old.add_repository("own", Format::Pypi, Role::Hosted);
    for (name, versions_here) in
        [("acme-pay", &["1.0", "99.0"][..]), ("acme-shared", &["99.0"]), ("acme-copy", &["1.0"])]
    {
        for version in ["1.0", "1.1"] {
            old.add_wheel("own", &Wheel::new(name, version));
        }
        for version in versions_here {
            bob.publish(&Wheel::new(name, version)).await.expect_ok(name);
        }
    }
    cluster.cli("owner add pypi:acme-shared alice").ok().await;

    let first = import(cluster, &old, &OWNER).await;
    assert_eq!(problems(&first), ["taken pypi:acme-pay", "taken pypi:acme-shared"]);
    let reason = first["problems"][0]["reason"].to_string();
    assert!(reason.contains("belongs to bob") && reason.contains("99.0"), "{reason}");

    cluster.cli("owner remove pypi:acme-shared bob").ok().await;
    let second = import(cluster, &old, &OWNER).await;
    assert_eq!(problems(&second), ["taken pypi:acme-pay"]);
}

async fn crate_namesakes_are_refused(cluster: &Cluster, bob: &Client) {
    let (old, copy) = (Upstream::start().await, Package::new("pay", "1.0.0"));
    let index = old.index();
    let importing = || run(command(cluster, &[&[index.as_str()][..], &OWNER].concat()));
    old.add(&copy);
    bob.publish(&copy).await.expect_ok("a copy");
    succeeded(importing().await).says(&["the old registry does not name: bob"]);

    bob.publish(&Package::new("pay", "99.0.0")).await.expect_ok("another version");
    let refused = importing().await;
    assert!(!refused.success, "{}", refused.stdout);
    refused.says(&["refused  pay 1.0.0", "99.0.0", "owner remove pay bob"]);

    cluster.cli("owner remove pay bob").ok().await;
    succeeded(importing().await).says(&["keeps the version 99.0.0"]);
}
