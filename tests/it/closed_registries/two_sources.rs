//! Bundles of two registries, and bundles that begin in the middle of a history.

use cratekeeper_tests::lab::MINUTE;
use cratekeeper_tests::{
    Cluster, ImageUpstream, MavenUpstream, NpmPackage, NpmUpstream, OsvDatabase, OsvReport,
    S3Server, Scratch, Setup, mirroring_npm, npm_tarball_path, small_image, wait_until,
};
use serde_json::json;
use toml::Table;

use super::{assert_refused, closed_npm, export, import, offline};

const PLUGINS: &str = "/org/example/maven-metadata.xml";
const PLUGIN: &str = "org.example:kit-maven-plugin:1.0";

fn mirroring(nodes: usize, hub: Table, maven: Table) -> Setup {
    Setup::nodes(nodes)
        .set("packages.formats", vec!["image", "maven"])
        .set("upstream.hub", hub)
        .set("upstream.maven", maven)
}

#[tokio::test(flavor = "multi_thread")]
async fn bundles_of_two_registries_add_up() {
    let (hub, maven) = (ImageUpstream::start().await, MavenUpstream::start().await);
    let open = || mirroring(1, hub.settings(), maven.settings());
    let setup = mirroring(3, offline(hub.settings()), offline(maven.settings()));
    let scratch = Scratch::new();
    let s3 = S3Server::start(&scratch).await;
    let (one, other, closed) = tokio::join!(
        open().with_clocks().start(),
        open().start(),
        setup.store(s3.store()).balanced().start_in(scratch),
    );
    let content = small_image(1);
    let image_files = content.everything().len();
    for (cluster, tag) in [(&one, "1"), (&other, "stable")] {
        hub.add("library/web", tag, &content);
        let admin = cluster.admin();
        admin.image("hub/library/web").assert_has(tag, &content).await;
        admin.recorded("public_file_used", image_files).await;
    }
    let others = export(&other, "other.tar", 0).await;

    // The list of plugins is old when the first one of its group is used.
    let plugins = "<metadata><plugins><plugin><prefix>kit</prefix><artifactId>kit-maven-plugin</artifactId></plugin></plugins></metadata>";
    maven.files.write_document(PLUGINS, plugins.to_owned());
    let (admin, list) = (one.admin(), format!("/maven{PLUGINS}"));
    admin.get(&list).await.expect_ok(&list);
    one.jump(6 * MINUTE);
    use_artifact(&one, &maven, "net.example:lib:1.0", image_files + 1).await;
    let first = export(&one, "first.tar", 0).await;
    use_artifact(&one, &maven, PLUGIN, image_files + 2).await;
    let second = export(&one, "second.tar", first.until).await;

    for bundle in [&first, &others, &second] {
        import(&closed, bundle, &[]).await;
    }
    for node in closed.admins() {
        let has_both = async || {
            let tags = node.get("/v2/hub/library/web/tags/list").await.text();
            tags.contains(r#""1""#) && tags.contains(r#""stable""#)
        };
        wait_until("the image has the tags of both registries", has_both).await;
        node.image("hub/library/web").assert_has("stable", &content).await;
        let listed = node.get(&list).await.expect_ok(&list).text();
        assert!(listed.contains("<prefix>kit</prefix>"), "{listed}");
    }
}

async fn use_artifact(open: &Cluster, maven: &MavenUpstream, artifact: &str, uses: usize) {
    maven.publish(artifact, &[]);
    let path = format!("/maven{}", MavenUpstream::path(artifact, ".pom"));
    open.admin().get(&path).await.expect_ok(&path);
    open.admin().recorded("public_file_used", uses).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_gap_stops_only_the_import_into_an_offline_upstream() {
    let (upstream, osv) = (NpmUpstream::start().await, OsvDatabase::start().await);
    osv.add(OsvReport::vulnerability("GHSA-1", "left-pad", "1.1.0", "HIGH"));
    let setup = mirroring_npm(1, &upstream).set("policy.osv", osv.url());
    let (open, online, closed) = tokio::join!(
        setup.with_clocks().start(),
        mirroring_npm(1, &upstream).start(),
        closed_npm(1, &upstream).start(),
    );
    let [weak, fixed] = ["1.0.0", "1.1.0"].map(|version| NpmPackage::new("left-pad", version));
    upstream.add(&weak);
    upstream.add(&fixed);
    // The advisories are old when the first package is used.
    open.admin().get("/npm/left-pad").await.expect_ok("a list");
    open.jump(6 * MINUTE);
    let removed = json!([{"name": "removed", "deny": {"removed_upstream": true}}]);
    open.admin().set_rules(removed).await;
    let unused = export(&open, "unused.tar", 0).await;
    open.use_version(&weak).await;
    let first = export(&open, "first.tar", unused.until).await;
    open.use_version(&fixed).await;
    let second = export(&open, "second.tar", first.until).await;

    for cluster in [&online, &closed] {
        import(cluster, &unused, &["--without", "npm"]).await;
        import(cluster, &first, &["--without", "npm"]).await;
    }
    assert_refused(&closed, &second.path, "upstream export --after 0").await;
    // The package has events before and after this range, but none in it.
    let (path, end) = (format!("{}.between", first.path), first.until.to_string());
    let between = ["upstream", "export", "--after", &end, "--until", &end, "--to", &path];
    open.cli(&between).ok().await;
    assert_refused(&closed, &path, "upstream export --after 0").await;
    let noted = import(&online, &second, &[]).await;
    assert!(noted.contains("left out the upstream `npm`"), "{noted}");
    for cluster in [&online, &closed] {
        let printed = import(cluster, &first, &[]).await;
        assert!(printed.contains("new files: 1"), "{printed}");
    }
    let severe = json!([{"name": "severe", "deny": {"severity": "high"}}]);
    closed.admin().set_rules(severe).await;
    let answer = closed.admin().get(&npm_tarball_path(&weak)).await;
    assert!(answer.text().contains("severe"), "{}", answer.status);
}
