//! Helm charts in the registry, with the chart of this project.

use std::fs;

use cratekeeper_tests::chart::{Helm, Rendering, chart_directory};
use cratekeeper_tests::{serving_images, small_image};

#[tokio::test(flavor = "multi_thread")]
async fn charts_install_from_the_registry() {
    let cluster = serving_images(1).start().await;
    let admin = cluster.admin();
    let alice = admin.publisher_of("alice", &["image:platform/*"]).await;
    let (host, chart) = (cluster.host(), chart_directory().display().to_string());
    let version = env!("CARGO_PKG_VERSION");
    for helm in Helm::installed() {
        let home = cluster.scratch.path().join(helm.name);
        let run = |arguments: &[&str]| {
            let done = helm.run_as(&home, arguments);
            done.unwrap_or_else(|failure| panic!("{} {arguments:?}: {failure}", helm.name))
        };
        let charts = format!("oci://{host}/platform/{}", helm.name);
        let published = format!("{charts}/cratekeeper");
        let packed = home.join(format!("cratekeeper-{version}.tgz"));
        let packed_text = packed.display().to_string();
        run(&["package", &chart, "-d", &home.display().to_string()]);
        let push = ["push", &packed_text, &charts, "--plain-http"];
        let refused = helm.run_as(&home, &push);
        let refused = refused.expect_err("a push without a token");
        assert!(refused.contains("token"), "{refused}");
        run(&["registry", "login", host, "--plain-http", "-u", "alice", "-p", alice.token()]);
        run(&push);
        // The chart would replace the image of the same name and version.
        let images = format!("platform/images-of-{}", helm.name);
        let image = alice.image(&format!("{images}/cratekeeper"));
        image.push(version, &small_image(1)).await;
        let wrong = format!("oci://{host}/{images}");
        let refused = helm.run_as(&home, &["push", &packed_text, &wrong, "--plain-http"]);
        let refused = refused.expect_err("a push over an image");
        assert!(refused.contains("names a container image"), "{refused}");
        image.assert_has(version, &small_image(1)).await;

        let from = ["--version", version, "--plain-http"];
        let pulled = home.join("pulled");
        fs::create_dir_all(&pulled).expect("the test's directory is writable");
        let to = pulled.display().to_string();
        run(&[&["pull", &published, "-d", &to][..], &from].concat());
        let pulled = fs::read(pulled.join(format!("cratekeeper-{version}.tgz")));
        assert!(pulled.expect("the chart") == fs::read(&packed).expect("the chart"));
        let rendered = run(&[&["template", "crates", &published][..], &from].concat());
        let rendered = Rendering::parse(&rendered);
        assert!(rendered.find("StatefulSet", "crates-cratekeeper").is_some());
    }
}
