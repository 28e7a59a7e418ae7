//! Commands that take a package accept all formats, including crates.

use cratekeeper_domain::{Format, PackageId};
use cratekeeper_tests::{
    Cluster, IdentityProvider, Package, Setup, docs_archive, frame, older_release, serving_images,
};
use serde_json::{Value, json};

use super::names::{in_each_format, trusting};

async fn assert_prints(cluster: &Cluster, line: &str, part: &str) {
    let said = cluster.cli(line).ok().await;
    assert!(said.contains(part), "{line}: no `{part}` in {said}");
}

async fn assert_refused(cluster: &Cluster, line: &str, part: &str) {
    let said = cluster.cli(line).fails().await;
    assert!(said.contains(part), "{line}: no `{part}` in {said}");
}

async fn state(cluster: &Cluster, id: &str, version: &str) -> Value {
    let said = cluster.cli(&format!("package show {id} {version} --output json")).ok().await;
    let package: Value = serde_json::from_str(&said).expect("JSON");
    package["versions"][0]["state"].clone()
}

#[tokio::test(flavor = "multi_thread")]
async fn every_command_accepts_every_format() {
    let gitlab = IdentityProvider::start().await;
    let setup = trusting(&gitlab).set("registry.read_access", "authenticated");
    let cluster = setup.start().await;
    let alice = cluster.admin().publisher_of_everything("alice").await;
    cluster.admin().publisher("bob").await;
    let ids = in_each_format("kit");
    assert_eq!(ids.len(), Format::ALL.len());
    for id in &ids {
        alice.must_publish(id, "1.0.0").await;
        let format = PackageId::parse(id).expect("an ID").format();
        let version = if format == Format::Go { "v1.0.0" } else { "1.0.0" };
        for (line, part) in [
            (format!("package list format:{}", format.word()), &**id),
            (format!("package show {id}"), "owned by alice"),
            (format!("package show {id} {version}"), version),
            (format!("package history {id}"), version),
        ] {
            assert_prints(&cluster, &line, part).await;
        }
        let prune = format!("package prune {id} --keep 1");
        match format {
            Format::Crate => assert_refused(&cluster, &prune, "cannot be pruned").await,
            Format::Image => assert_prints(&cluster, &prune, "removed manifests: 0").await,
            _ => assert_prints(&cluster, &prune, "removed versions: 0").await,
        }
        change_rights(&cluster, id, format.word()).await;
        if format == Format::Image {
            let yank = format!("package yank {id} {version}");
            assert_refused(&cluster, &yank, "has tags instead of versions").await;
            let removal = format!("package remove {id} {version}");
            assert_prints(&cluster, &removal, "removed tags: 1.0.0").await;
        } else {
            change_version(&cluster, id, version).await;
        }
    }
}

async fn change_rights(cluster: &Cluster, id: &str, project: &str) {
    let pipeline = format!("gitlab.acme.{project}");
    for (line, part) in [
        (format!("owner add {id} bob"), "bob"),
        (format!("owner list {id}"), "bob"),
        (format!("owner remove {id} bob"), "bob"),
        (format!("token create bob --name ci --package {id}"), "ck_"),
        // A pipeline becomes an owner only of the packages of the person who trusts it.
        (format!("owner add {id} admin"), "admin"),
        (format!("trust gitlab acme/{project} --package {id}"), ""),
        (format!("trust list {id}"), &pipeline),
        (format!("trust require {id}"), "only pipelines"),
        (format!("package show {id}"), "Only pipelines"),
        (format!("trust require {id} --off"), "tokens can publish"),
        (format!("limit {id} --to bob"), id),
        (format!("limit --open {id}"), id),
        (format!("namespace claim {id}"), id),
        (format!("namespace release {id}"), id),
    ] {
        assert_prints(cluster, &line, part).await;
    }
}

async fn change_version(cluster: &Cluster, id: &str, version: &str) {
    for (command, done, expected) in [
        ("yank", "yanked", "yanked"),
        ("unyank", "unyanked", "usable"),
        ("remove", "removed", "removed"),
    ] {
        // The crate has the same name as the Python package.
        let option = if command == "remove" && !id.contains(':') { " --crate" } else { "" };
        let said = cluster.cli(&format!("package {command} {id} {version}{option}")).ok().await;
        assert_eq!(said, format!("{done} {id} {version}\n"));
        assert_eq!(state(cluster, id, version).await, expected, "{id}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn the_history_of_a_crate_describes_every_event() {
    let cluster = Setup::nodes(1).start().await;
    let admin = cluster.admin();
    admin.publisher("bob").await;
    let import = json!({"name": "anvils", "vers": "1.0.0", "import": {"published_at": "2020-01-01T00:00:00Z"}});
    let tarball = Package::new("anvils", "1.0.0").tarball();
    let imported = admin.publish_frame(frame(import.to_string().as_bytes(), &tarball)).await;
    imported.expect_ok("an import");
    admin.must_publish("anvils", "1.1.0").await;
    let stored = admin.store_docs("anvils/1.1.0", docs_archive(&[])).await;
    stored.expect_ok("documentation");
    let yank = "package yank anvils 1.1.0 --message broken";
    assert_refused(&cluster, yank, "cannot keep a message").await;
    for line in [
        "docs remove anvils@1.1.0",
        "package yank anvils 1.1.0",
        "package unyank anvils 1.1.0",
        "owner add anvils bob",
        "owner remove anvils bob",
        "package remove anvils 1.0.0 --message secret",
    ] {
        cluster.cli(line).ok().await;
    }
    let history = cluster.cli("package history anvils").ok().await;
    let without_time = |row: &str| row.split_whitespace().skip(1).collect::<Vec<_>>().join(" ");
    let rows: Vec<String> = history.lines().map(without_time).collect();
    let expected = [
        "EVENT ABOUT BY JOB",
        "removed 1.0.0: secret admin -",
        "owner removed bob admin -",
        "owner added bob admin -",
        "unyanked 1.1.0 admin -",
        "yanked 1.1.0 admin -",
        "documentation removed 1.1.0 admin -",
        "documentation published 1.1.0 admin -",
        "published 1.1.0 admin -",
        "imported 1.0.0: first published 2020-01-01T00:00:00Z admin -",
        "owner added admin admin -",
        "created - admin -",
    ];
    assert_eq!(rows, expected);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_forgotten_format_removes_no_crate() {
    let cluster = serving_images(1).start().await;
    let admin = cluster.admin();
    for id in ["shop", "image:shop", "image:platform/api", "image:cart"] {
        admin.must_publish(id, "1.0.0").await;
    }
    for (line, advice) in [
        ("package remove shop 1.0.0", "`image:shop` for the image"),
        ("package remove image:shop 1.0.0 --crate", "is not a crate"),
        ("package remove platform/api 1.0.0", "`image:platform/api`"),
        ("package remove vacant 1.0.0", "`image:vacant`"),
        ("package remove cart 1.0.0", "there is no crate `cart`"),
        ("package history shop 1.0.0", "crates have no tags"),
        ("package yank vacant 1.0.0", "`image:vacant`"),
        ("package show platform/api", "`image:platform/api`"),
        ("package history vacant", "`image:vacant`"),
        ("package prune shop --keep 0", "matches only crates"),
        ("package prune * --keep 0", "matches only crates"),
    ] {
        assert_refused(&cluster, line, advice).await;
    }
    cluster.cli("package prune image:platform/* --keep 0").ok().await;
    assert_eq!(state(&cluster, "shop", "1.0.0").await, "usable");

    let partly = "package unyank shop 1.0.0 9.9.9";
    assert_refused(&cluster, partly, "unyanked shop 1.0.0").await;

    cluster.cli("package remove shop 1.0.0 --crate").ok().await;
    assert_eq!(state(&cluster, "shop", "1.0.0").await, "removed");
    assert_eq!(admin.image("shop").tags(None).await, ["1.0.0"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn commands_about_crates_say_that_a_registry_is_too_old() {
    let Some(previous) = older_release("0.3.0") else {
        return;
    };
    let setup = serving_images(1).binary(&previous);
    let cluster = setup.start().await;
    let admin = cluster.admin();
    for id in ["anvils", "image:shop"] {
        admin.must_publish(id, "1.0.0").await;
    }
    for line in [
        "package list format:crate",
        "package show anvils",
        "package history anvils",
        "package yank anvils 1.0.0",
        "package unyank anvils 1.0.0",
        "package remove anvils 1.0.0",
    ] {
        assert_refused(&cluster, line, "older than 0.4.0").await;
    }
    assert_eq!(admin.index_lines("anvils").await[0]["yanked"], false);
    for (line, part) in [
        ("owner list anvils", "admin"),
        ("package list", "image:shop"),
        ("package history image:shop", "tag set"),
        ("package remove image:shop 1.0.0", "removed tags"),
    ] {
        assert_prints(&cluster, line, part).await;
    }
}
