//! A build that worked before `setup` or `env` works afterwards, or the command names the conflict.

use cratekeeper_tests::{
    MavenUpstream, NpmUpstream, Package, PypiUpstream, Reply, ScriptedServer, Upstream,
};
use insta::assert_snapshot;
use serde_json::json;

use super::company::lines_with;
use super::{ENV, SETUP, UNDO, cargo_registry, closed, connect, user_of, write_crate};

#[tokio::test(flavor = "multi_thread")]
async fn manifests_name_a_second_registry_and_downloads_use_its_mirror() {
    let vendor = Upstream::start().await;
    vendor.add(&Package::new("vend-core", "1.0.0"));
    let cluster = closed().set("upstream.vendor", vendor.settings()).start().await;
    let Some(network) = connect(&cluster, &["cargo"]).await else { return };
    let [laptop, job] = ["laptop", "job"].map(|name| user_of(&network, name, &cluster));

    // Both already have other names for the registry.
    laptop.write(".cargo/config.toml", cargo_registry("acme", &cluster.public_url));
    write_crate(&laptop, "kit", "vend-core = { version = '1', registry = 'vendor' }");
    laptop.ok("$PROGRAM setup --yes --client cargo").await.says(&["as `acme`", "connected"]);
    laptop.ok("cd kit; cargo publish --allow-dirty --registry acme").await;
    assert_eq!(cluster.admin().index_lines("kit").await[0]["deps"][0]["registry"], vendor.index());
    laptop.ok("cd kit; mkdir .cargo; cargo vendor --respect-source-config > new; mv new .cargo/config.toml; cargo check").await;

    write_crate(&job, "app", "kit = { version = '1', registry = 'company' }");
    job.write("app/.cargo/config.toml", cargo_registry("company", &cluster.public_url));
    let fetch = format!("rm -rf .cargo/registry; cd app; {ENV}; cargo fetch");
    job.ok(&fetch).await;
    cluster.cli("policy deny vendor/vend-core@1.0.0 --reason A-1").ok().await;
    job.refused(&fetch, &["got 403"]).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn cargo_keeps_its_builds() {
    let upstream = Upstream::start().await;
    upstream.add(&Package::new("pad", "1.0.0"));
    let cluster = closed().set("upstream.crates-io", upstream.settings()).start().await;
    let Some(network) = connect(&cluster, &["cargo"]).await else { return };

    // The project is below the folder with cargo's home, or not.
    for (name, home) in [("below", ".cargo"), ("outside", "cargo")] {
        let user = user_of(&network, name, &cluster);
        let job = user.clone().with("CARGO_HOME", &user.home().join(home).display().to_string());
        job.write(&format!("{home}/config.toml"), "alias.rel = ['build', '-v', '--release']\n");
        write_crate(&job, "app", "pad = '1'");

        let build = format!("cd app; {ENV}; cargo rel");
        job.ok(&build).await.says(&["Compiling pad"]);
        // The next runner has only what the CI system has cached.
        job.ok(&format!("rm -rf {home}/cratekeeper; {build}")).await.says(&["Fresh pad"]);
        job.ok(&format!("if grep -rlF $CRATEKEEPER_TOKEN {home}; then false; fi")).await;

        job.ok(&format!("{SETUP} cargo; cd app; cargo rel")).await;
        job.ok(&build).await.says(&["Fresh pad"]);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn maven_keeps_its_other_repositories_in_any_encoding_and_folder() {
    let (public, house, npm) = tokio::join!(
        MavenUpstream::like_public(),
        MavenUpstream::like_public(),
        NpmUpstream::like_public()
    );
    public.publish("org.example:pad:1.0", &[]);
    house.publish("com.acme:secret:1.0", &[]);
    let cluster = closed()
        .set("packages.formats", vec!["npm", "maven"])
        .set("upstream.maven", public.settings())
        .set("upstream.npm", npm.settings())
        .start()
        .await;
    let Some(connected) = connect(&cluster, &["mvn", "npm"]).await else { return };
    let url = house.settings()["index"].as_str().expect("a URL").to_owned();
    let network = connected.with(&url);
    let user = user_of(&network, "laptop", &cluster);

    let profile = format!("<settings><profiles><profile><id>work</id><activation><activeByDefault>true</activeByDefault></activation>
        <repositories><repository><id>house</id><url>{url}</url></repository></repositories></profile></profiles></settings>\n");
    let head = b"<?xml version='1.0' encoding='ISO-8859-1'?>\n<!-- B\xfcro -->\n";
    let settings = [head, profile.as_bytes()].concat();
    let file = user.write(".m2/settings.xml", &settings);
    let npmrc = user.write(".npmrc", b"; B\xfcro\n");
    let imports = [("org.example", "pad"), ("com.acme", "secret")].map(|(group, name)| {
        format!("<dependency><groupId>{group}</groupId><artifactId>{name}</artifactId><version>1.0</version><type>pom</type><scope>import</scope></dependency>")
    });
    user.write("pom.xml", format!("<project><modelVersion>4.0.0</modelVersion><groupId>a</groupId><artifactId>a</artifactId><version>1</version>
        <dependencyManagement><dependencies>{}</dependencies></dependencyManagement></project>", imports.concat()));

    let in_job = format!(
        r#"export TMPDIR="$HOME/a b"; mkdir "$TMPDIR"; {ENV}; trap 'rm ${{MAVEN_OPTS##*=}}' EXIT"#
    );
    for connect in [in_job, format!("{SETUP} maven,npm")] {
        let built = user.ok(&format!("{connect}; mvn --batch-mode validate; rm -r .m2/repository/com .m2/repository/org; npm ping")).await;
        built.says(&["Maven's repository `house` bypasses the registry"]);
    }
    assert!(!public.files.has_seen("secret"));
    assert!(std::fs::read(npmrc).expect("it exists").starts_with(b"; B\xfcro\n"));
    user.ok(UNDO).await;
    assert_eq!(std::fs::read(file).expect("it exists"), settings);

    user.write(".m2/settings.xml", "<settings>");
    user.refused(ENV, &["settings.xml"]).await;
    user.ok(&format!("PATH=/nowhere; {ENV}")).await.says(&["A client that this job lacks"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn setup_sends_no_client_to_a_mirror_that_cannot_serve() {
    let firewall = ScriptedServer::start(|_| Some(Reply::json(403, &json!({})))).await;
    let index = format!("sparse+{}/", firewall.url());
    let npm = NpmUpstream::like_public().await;
    let cluster = closed()
        .set("packages.formats", vec!["npm"])
        .set("upstream.crates-io", toml::Table::from_iter([("index".to_owned(), index.into())]))
        .set("upstream.npm", npm.settings())
        .set("policy.osv", firewall.url())
        .start()
        .await;
    let Some(network) = connect(&cluster, &[]).await else { return };
    let user = user_of(&network, "laptop", &cluster);

    let problems = [
        "`crates-io` cannot serve packages: it gets no usable answer",
        "`npm` cannot serve packages: it has not read its advisories",
    ];
    user.refused(&format!("{SETUP} cargo,npm"), &problems)
        .await
        .says(&["not connected: cargo, npm"]);
    user.ok("test ! -e .cargo; test ! -e .npmrc").await;

    user.ok(&format!(r#"{ENV}; test -n "$NPM_CONFIG_REGISTRY""#)).await.says(&problems[1..]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_curated_upstream_needs_no_test_package() {
    let (python, maven) = tokio::join!(PypiUpstream::start(), MavenUpstream::start());
    let cluster = closed()
        .set("packages.formats", vec!["pypi", "maven"])
        .set("upstream.pypi", python.settings())
        .set("upstream.maven", maven.settings())
        .start()
        .await;
    let Some(network) = connect(&cluster, &[]).await else { return };
    let user = user_of(&network, "laptop", &cluster);

    let setup =
        user.ok(&format!("{SETUP} pip,maven; ls .config/pip/pip.conf .m2/settings.xml")).await;
    assert_snapshot!(lines_with(&setup, "the upstream"), @"
    Warning: the upstream of the mirror `pypi` lacks a well-known package. Unless it is curated, an administrator should run `cratekeeper config check --online`.
    Warning: the upstream of the mirror `maven` lacks a well-known package. Unless it is curated, an administrator should run `cratekeeper config check --online`.
    ");
}
