//! Imports from Nexus and Artifactory, whose answers come from stand-ins.

pub(crate) mod stage;

use cratekeeper_domain::{Checksum, Format};
use cratekeeper_tests::recorded_registries::{CREATED, Product, Role, UPLOADER, USED_ON};
use cratekeeper_tests::{NpmPackage, Wheel};
use serde_json::json;

use self::stage::{JAR, Stage, ui};

#[tokio::test(flavor = "multi_thread")]
async fn all_formats_move_from_nexus() {
    let stage = Stage::start(Product::Nexus, &[]).await;
    everything_moves(&stage).await;
    groups_choose_and_order_repositories(&stage).await;
    mistakes_are_explained(&stage).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn all_formats_move_from_artifactory() {
    let stage = Stage::start(Product::Artifactory, &[]).await;
    // People can upload an archive to any path.
    let uploaded = NpmPackage::new("@acme/uploaded", "1.0.0");
    let path = "acme-uploaded-1.0.0.tgz";
    stage.old.add_file("npm", path, uploaded.tarball());
    stage.old.change("npm", path, |file| {
        file.package = Some(uploaded.name.clone());
        file.manifest = json!({"name": uploaded.name, "version": "1.0.0"});
    });
    everything_moves(&stage).await;
    stage.package("npm:@acme/uploaded").await;
    groups_choose_and_order_repositories(&stage).await;
    mistakes_are_explained(&stage).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn the_free_artifactory_is_listed_without_sorting() {
    let stage = Stage::start(Product::Artifactory, &[]).await;
    stage.old.use_free_edition();
    stage.import(&["--repository", "maven"]).await.expect(true, &[]);
    stage.cluster.admin().get(&format!("/maven/{JAR}")).await.expect_ok("the archive");
}

#[tokio::test(flavor = "multi_thread")]
async fn archives_move_from_any_folder_of_artifactory() {
    let stage = Stage::start(Product::Artifactory, &[]).await;
    let old = &stage.old;
    // Its folder has the name that lists have in Nexus.
    old.add_wheel("pypi", &Wheel::new("simple", "1.0"));
    let claim = ["namespace", "claim", "pypi:simple"];
    stage.cluster.cli(&claim).ok().await;
    let (path, kit) = ("web/builds/kit/-/kit.tgz", NpmPackage::new("@acme/kit", "1.0.0"));
    old.add_file("npm", path, kit.tarball());
    old.change("npm", path, |file| {
        file.package = Some(kit.name.clone());
        file.manifest = json!({"name": kit.name, "version": "1.0.0"});
    });
    // Another tool has uploaded the same version to another path, which the document does not name.
    let replaced = ui("1.0.0").file("old.js", "1").tarball();
    old.add_file("npm", "@acme/ui/-/ui-1.0.0.tgz", replaced);

    let report = stage.import(&[]).await;
    assert_eq!(report.json["packages"], 7, "{}", report.json);
    report.expect(true, &[]);
}

async fn everything_moves(stage: &Stage) {
    let old = &stage.old;
    old.add_repository("images", Format::Image, Role::Hosted);
    old.add_repository("npm-cache", Format::Npm, Role::Proxy);
    old.add_repository("npm-all", Format::Npm, Role::Group(&["npm", "npm-cache"]));
    old.add_npm("npm-cache", &NpmPackage::new("@acme/cached", "1.0.0"));
    old.add_npm("npm", &ui("0.8.0").field("deprecated", "use 1.0"));
    let previous = old.add_npm("npm", &ui("0.9.0"));
    old.change("npm", &previous, |file| file.tags = vec!["previous"]);
    let yanked = old.add_wheel("pypi", &Wheel::new("acme-kit", "0.9"));
    old.change("pypi", &yanked, |file| file.yanked = Some("leaks sockets"));

    let skipped = [
        ("skipped repository images", "`docker` cannot be imported"),
        ("skipped repository npm-cache", "set up an upstream"),
    ];
    let report = stage.import(&[]).await;
    report.expect(true, &skipped);
    let addresses = report.json["old_addresses"].as_array().expect("a list");
    let expected = [
        ("npm", "npm-all"),
        ("npm", "npm-cache"),
        ("pypi", "pypi"),
        ("maven", "maven"),
        ("go", "go"),
        ("gem", "gem"),
    ];
    for (format, repository) in expected {
        let address = json!(format!("{format}+{}", old.address(repository)));
        assert!(addresses.contains(&address), "{address}: {addresses:?}");
    }
    stage.import(&["--check"]).await.expect(true, &skipped);

    // The check has read all files, but that is not their last use.
    for id in [
        "npm:@acme/ui",
        "pypi:acme-kit",
        "maven:com.acme:kit",
        "go:example.com/acme/Kit",
        "gem:acme-kit",
    ] {
        let version = &stage.package(id).await["versions"][0];
        let origin = &version["files"][0]["imported"];
        assert!(
            version["published_at"].as_str().expect("a time").starts_with(&CREATED[..19]),
            "{version}"
        );
        assert_eq!(
            (&origin["published_by"], &origin["used_on"]),
            (&json!(UPLOADER), &json!(USED_ON)),
            "{version}"
        );
        assert_eq!(version["downloads"], 0, "{version}");
    }
    let npm = stage.package("npm:@acme/ui").await;
    assert_eq!(npm["dist_tags"], json!({"latest": "1.0.0", "previous": "0.9.0"}));
    assert!(npm.to_string().contains("use 1.0"), "{npm}");
    let python = stage.package("pypi:acme-kit").await.to_string();
    assert!(python.contains("yanked") && python.contains("leaks sockets"), "{python}");
    stage.cluster.admin().get("/npm/@acme%2fcached").await.expect_status(404);
}

async fn groups_choose_and_order_repositories(stage: &Stage) {
    let old = &stage.old;
    old.add_repository("early", Format::Npm, Role::Hosted);
    old.add_repository("fixes", Format::Npm, Role::Hosted);
    old.add_repository("team", Format::Npm, Role::Group(&["fixes", "early"]));
    let early = NpmPackage::new("@acme/twice", "1.0.0");
    let fixed = early.clone().file("fix.js", "1");
    old.add_npm("early", &early);
    old.add_npm("fixes", &fixed);
    let conflict = ("conflict npm:@acme/twice", "early");
    stage.import(&["--repository", "team"]).await.expect(true, &[conflict]);
    let file = &stage.package("npm:@acme/twice").await["versions"][0]["files"][0];
    assert_eq!(file["checksum"], Checksum::of(&fixed.tarball()).to_string());

    // A group whose members are unknown is not an empty one.
    old.demote();
    let unknown = ("unread repository team", "name them with `--repository`");
    stage.import(&["--repository", "team"]).await.expect(false, &[unknown]);
    let named = ["--repository", "fixes", "--repository", "early"];
    stage.import(&named).await.expect(true, &[conflict]);

    let unlisted = old.add_npm("fixes", &NpmPackage::new("@acme/twice", "2.0.0"));
    old.change("fixes", &unlisted, |file| file.package = None);
    let stored = ("unread @acme/twice/-/", "the list of its package lacks it");
    stage.import(&named[..2]).await.expect(false, &[stored]);
}

async fn mistakes_are_explained(stage: &Stage) {
    let source = stage.old.source();
    let kind = source.split('+').next().expect("a kind");
    let of_repository = format!("{kind}+{}", stage.old.address("maven"));
    stage.write("wrong-token", "expired");
    let token = "--from-token-file";
    for (arguments, part) in [
        (&[&*source][..], token),
        (&[&source, token, "wrong-token"], token),
        (&[&of_repository, token, "old-token"], "choose repositories with `--repository`"),
        (&[&source, token, "old-token", "--repository", "none"], "no repository `none`"),
    ] {
        let outcome = stage.run(arguments).await;
        assert!(!outcome.success && outcome.stderr.contains(part), "{arguments:?}: {outcome:?}");
    }
}
