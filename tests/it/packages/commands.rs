//! Commands that take a package accept all formats, including crates.

use cratekeeper_domain::{Format, PackageId};
use cratekeeper_tests::{
    Cli, Cluster, IdentityProvider, Package, Setup, docs_archive, frame, serving_images,
};
use insta::assert_snapshot;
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
    let setup = trusting(&gitlab);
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
            (format!("package show {id}@{version}"), version),
            (format!("package history {id}"), version),
            (format!("package history {id}@{version}"), version),
        ] {
            assert_prints(&cluster, &line, part).await;
        }
        let prune = format!("package prune {id} --keep 1");
        match format {
            Format::Crate => assert_refused(&cluster, &prune, "cannot be pruned").await,
            Format::Image => assert_prints(&cluster, &prune, "removed manifests: 0").await,
            _ => assert_prints(&cluster, &prune, "removed versions: 0").await,
        }
        if format != Format::Crate {
            for command in ["keep --reason needed", "keep --undo", "restore"] {
                cluster.cli(&format!("package {command} {id}@{version}")).ok().await;
            }
        }
        change_rights(&cluster, id, format.word()).await;
        if format == Format::Image {
            let yank = format!("package yank {id} {version}");
            assert_refused(&cluster, &yank, "has tags instead of versions").await;
            let tags = cluster.cli(&format!("package show {id}:{version}")).ok().await;
            let digest = tags.split_whitespace().last().expect("a digest");
            assert_prints(&cluster, &format!("package history {id}@{digest}"), "pushed").await;
            let removal = format!("package remove {id}@{digest}");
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
    for (command, separator, done, expected) in [
        ("yank", ' ', "yanked", "yanked"),
        ("unyank", '@', "unyanked", "usable"),
        ("yank", '@', "yanked", "yanked"),
        ("unyank", ' ', "unyanked", "usable"),
        ("remove", '@', "removed", "removed"),
    ] {
        // The crate has the same name as the Python package.
        let option = if command == "remove" && !id.contains(':') { " --crate" } else { "" };
        let said =
            cluster.cli(&format!("package {command} {id}{separator}{version}{option}")).ok().await;
        assert_eq!(said, format!("{done} {id} {version}\n"));
        assert_eq!(state(cluster, id, version).await, expected, "{id}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn the_history_of_a_crate_describes_every_event() {
    let cluster = Setup::nodes(1).with_docs_host().start().await;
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

    let of_version = cluster.cli("package history anvils@1.0.0 --limit 2").ok().await;
    assert_snapshot!(Vec::from_iter(of_version.lines().map(without_time)).join("\n"), @"
    EVENT ABOUT BY JOB
    removed 1.0.0: secret admin -
    imported 1.0.0: first published 2020-01-01T00:00:00Z admin -
    ");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_command_changes_only_the_versions_that_it_names() {
    let cluster = Setup::nodes(1).start().await;
    for version in ["1.0.0", "1.1.0"] {
        cluster.admin().must_publish("kit", version).await;
    }

    let mut errors = String::new();
    for line in [
        "package yank kit@",
        "package remove npm:@acme/ui",
        "package yank kit@1.0.0 other@1.1.0",
        "package show kit@1.0.0 1.1.0",
        "file upload pump pump.bin",
    ] {
        let output = cluster.cli(line).into_command().output().await.expect("it starts");
        assert_eq!(output.status.code(), Some(2), "{line}");
        errors.push_str(&String::from_utf8_lossy(&output.stderr));
    }
    assert_snapshot!(errors, @"
    error: expected a version, as in `kit@1.4.0`. To list them, run `cratekeeper package show kit`
    error: expected a version, as in `npm:@acme/ui@1.4.0`. To list them, run `cratekeeper package show npm:@acme/ui`
    error: `other@1.1.0` is not a version of `kit`. Run the command once for each package
    error: expected one version, but got `1.0.0` and `1.1.0`
    error: expected a version and a file, as in `cratekeeper file upload pump@2.1.0 FILE`
    ");
    assert_eq!(state(&cluster, "kit", "1.0.0").await, "usable");

    let both = cluster.cli("package yank kit@1.0.0 kit@1.1.0").ok().await;
    assert_snapshot!(both, @"yanked kit 1.0.0,1.1.0");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_list_without_crates_says_how_to_list_them() {
    let cluster = Setup::nodes(1).start().await;
    let bob = cluster.admin().publisher("bob").await;
    for name in ["kit", "secret"] {
        cluster.admin().must_publish(name, "1.0.0").await;
    }
    cluster.cli("limit secret --to admin").ok().await;
    let list = async |words: &str| {
        Cli::new(&format!("package list{words}"))
            .login(&cluster.public_url, bob.token())
            .succeeds()
            .await
    };

    let all = list("").await;
    assert_snapshot!(all.stdout, @"PACKAGE  NEWEST  OWNERS  CREATED");
    assert_snapshot!(all.stderr, @"This list omits 1 crate. To list crates, run: cratekeeper package list format:crate");
    for (words, lines) in [(" format:crate", 2), (" format:npm", 1), (" secret", 1)] {
        let found = list(words).await;
        assert_eq!((found.stdout.lines().count(), &*found.stderr), (lines, ""), "{words}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn the_default_scopes_fit_a_reader() {
    let cluster = Setup::nodes(1).start().await;
    cluster.cli("account create rita --role reader").ok().await;
    let token = cluster.cli("token create rita --name laptop").ok().await;
    let me = Cli::new("whoami --output json").login(&cluster.public_url, token.trim()).ok().await;
    let me: Value = serde_json::from_str(&me).expect("JSON");
    assert_snapshot!(me["token"]["scopes"], @r#"["read"]"#);
}

#[tokio::test(flavor = "multi_thread")]
async fn users_need_not_know_their_own_login() {
    let cluster = Setup::nodes(1).start().await;
    for line in ["account create bob --role publisher", "team create shop", "team add shop bob"] {
        cluster.cli(line).ok().await;
    }
    let token = cluster.cli("token create bob --name laptop --scope yank --package kit").ok().await;
    let bob = |line: &str| Cli::new(line).login(&cluster.public_url, token.trim()).ok();

    assert_eq!(bob("token list").await, cluster.cli("token list bob").ok().await);
    let me: Value = serde_json::from_str(&bob("whoami --output json").await).expect("JSON");
    let id = me["token"]["id"].as_str().expect("an ID");
    assert_snapshot!(bob("whoami").await.replace(&cluster.public_url, "URL").replace(id, "ID"), @"
    account   bob
    registry  URL
    role      publisher
    teams     shop
    token     laptop (ID)
    scopes    yank
    packages  kit
    expires   never
    ");

    cluster.cli(&format!("token revoke {id}")).ok().await;
    Cli::new("whoami").login(&cluster.public_url, token.trim()).fails().await;
}

#[tokio::test]
async fn commands_of_cargo_lead_to_ours() {
    let mut tips = Vec::new();
    for line in
        ["yank kit@1.0.0 --undo", "--output json search", "revoke", "token remove", "pakage"]
    {
        let error = Cli::new(line).fails().await;
        let found = error.lines().filter_map(|it| it.strip_prefix("  tip: "));
        tips.extend(found.map(|tip| format!("{line}: {tip}")));
    }
    assert_snapshot!(tips.join("\n"), @"
    yank kit@1.0.0 --undo: try `cratekeeper package yank NAME@VERSION`
    --output json search: try `cratekeeper package list format:crate`
    revoke: try `cratekeeper token revoke`
    token remove: some similar subcommands exist: 'revoke', 'recover'
    pakage: some similar subcommands exist: 'usage', 'package'
    ");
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
        ("package remove shop@1.0.0", "`image:shop` for the image"),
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
