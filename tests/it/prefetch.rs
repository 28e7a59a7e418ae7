//! `upstream prefetch` with the lock files of all formats but crates: afterwards, builds need no upstream.

mod ordinary_files;

use cratekeeper_tests::{
    ClientNetwork, Gem, GemUpstream, GoUpstream, ImageUpstream, MavenUpstream, NpmPackage,
    NpmUpstream, PypiUpstream, Setup, UpstreamFault, Wheel, small_index, wait_until,
};
use serde_json::json;

/// The clients write their lock files without the registry.
const LOCK: &str = "set -e
npm install --package-lock-only --omit-lockfile-registry-resolved --no-audit --silent --cache first --registry $NPM @kit/frame
echo frame | uv pip compile --quiet --no-config --no-cache --generate-hashes --default-index $PYPI - > requirements.txt
GOMODCACHE=$HOME/modules GOPROXY=$GO go get example.net/Frame@v1.0.0
BUNDLE_USER_CACHE=$HOME/first bundle lock";

/// With `mirror.all`, Bundler sends a token for downloads only if the mirror's URL contains it.
const INSTALL: &str = "set -e
npm ci --no-audit --silent --registry $URL/npm/
uv venv --quiet --no-config; uv pip sync --quiet --no-config --default-index $URL/pypi/simple/ requirements.txt
go mod download
bundle config set --local mirror.all http://$BUNDLE_127__0__0__1@${URL#http://}/gems; bundle install --quiet
ls node_modules/@kit .venv/lib/*/site-packages/*.dist-info go/pkg/mod/example.net gems/ruby/*/gems > /dev/null";

#[tokio::test(flavor = "multi_thread")]
async fn prefetched_projects_build_without_upstreams() {
    let (npm, pypi) = (NpmUpstream::start().await, PypiUpstream::start().await);
    let (go, gems) = (GoUpstream::start().await, GemUpstream::start().await);
    npm.add(&NpmPackage::new("@kit/frame", "2.0.0"));
    pypi.add(&Wheel::new("frame", "2.0"));
    go.publish("example.net/pad", "v1.1.0", &[]);
    go.publish("example.net/Frame", "v1.0.0", &[("example.net/pad", "v1.1.0")]);
    gems.add(&Gem::new("frame", "2.0").needs("left_pad", "~> 1.0"));
    gems.add(&Gem::new("left_pad", "1.0"));
    gems.add(&Gem::new("frame", "1.0").needs("old_pad", ">= 0"));
    gems.add(&Gem::new("old_pad", "1.0"));
    let setup = Setup::nodes(1)
        .set("packages.formats", vec!["npm", "pypi", "go", "gem"])
        .set("upstream.npm", npm.settings())
        .set("upstream.pypi", pypi.settings())
        .set("upstream.go", go.settings())
        .set("upstream.gems", gems.settings());
    let cluster = setup.start().await;
    let programs = ["npm", "uv", "go", "bundle"];
    let Some(network) = ClientNetwork::new(&cluster.scratch, &programs).await else {
        return;
    };
    let urls = [npm.url(), pypi.url(), go.files.url(), gems.url()];
    let open = urls.iter().fold(network, |network, url| network.with(url));
    let reaching = open.with(&pypi.files_url()).with_login(&cluster).await;
    let alice = reaching.user("alice");
    alice.write("package.json", "{}");
    alice.write("go.mod", "module app\n\ngo 1.21\n");
    alice.write("Gemfile", format!("source '{}'\ngem 'frame'\n", gems.url()));
    let home = alice.home().display().to_string();
    let variables = [
        ("NPM", urls[0].as_str()),
        ("PYPI", &pypi.simple()),
        ("GO", &urls[2]),
        ("GOSUMDB", &go.database()),
        ("GOFLAGS", "-mod=mod -modcacherw"),
        ("GOPATH", &format!("{home}/go")),
        ("GOTOOLCHAIN", "local"),
        ("GOVCS", "*:off"),
        ("BUNDLE_PATH", &format!("{home}/gems")),
    ]
    .map(|(name, value)| (name, value.to_owned()));
    let user = variables.iter().fold(alice, |user, (name, value)| user.with(name, value));
    user.ok(LOCK).await;

    let names = ["package-lock.json", "requirements.txt", "go.sum", "Gemfile.lock"];
    let paths = names.map(|name| format!("{home}/{name}"));
    let mut command = vec!["upstream", "prefetch"];
    command.extend(paths.iter().map(String::as_str));
    let asked = || gems.count(|path| path == "/info/old_pad");
    let before = asked();
    let printed = cluster.cli(&command).ok().await;
    assert_eq!(printed, "fetched versions: 6 of 6\n");
    let is_recorded = async || before < asked();
    wait_until("the node reads what frame 1.0 needs", is_recorded).await;
    let info = cluster.admin().get("/gems/info/old_pad").await;
    info.expect_ok("what Bundler needs");

    npm.fail(UpstreamFault::Down);
    pypi.fail(UpstreamFault::Down);
    go.files.fail(UpstreamFault::Down);
    gems.fail(UpstreamFault::Down);
    user.ok(INSTALL).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_prefetch_names_what_is_refused_or_missing() {
    let (maven, hub) = (MavenUpstream::start().await, ImageUpstream::start().await);
    maven.publish("org.example:lib:1.0", &[]);
    maven.publish("org.example:bad:1.0", &[]);
    let image = small_index(1);
    hub.add("library/web", "1", &image);
    let setup = Setup::nodes(1)
        .set("packages.formats", vec!["maven", "image"])
        .set("upstream.maven", maven.settings())
        .set("upstream.hub", hub.settings());
    let cluster = setup.start().await;
    let rule = json!({"name": "not this", "deny": {"package": "maven:org.example:bad"}});
    cluster.admin().set_rules(json!([rule])).await;
    let write = |name: &str, text: &str| {
        let path = cluster.scratch.path().join(name);
        std::fs::write(&path, text).expect("the test's directory is writable");
        path.display().to_string()
    };
    let jars = "0  org/example/lib/1.0/lib-1.0.jar\n0  org/example/bad/1.0/bad-1.0.jar\n";
    let images = format!("{}/library/web:1\nhub/library/web:2\n", hub.host());
    let files = [
        write("checksums-central.sha256", jars),
        write("images.txt", &images),
        write("go.sum", "example.net/a v1.0.0 h1:a=\n"),
    ];

    let command = ["upstream", "prefetch", &files[0], &files[1], &files[2]];
    let refused = cluster.cli(&command).fails().await;
    for part in [
        "maven:org.example:bad@1.0: ",
        "rule \"not this\" refuses it",
        "image:hub/library/web:2: ",
        "no upstream with `format = \"go\"`",
    ] {
        assert!(refused.contains(part), "{part}: {refused}");
    }
    let other = ["upstream", "prefetch", &files[1], "--platform", "darwin/386"];
    let unfit = cluster.cli(&other).fails().await;
    assert!(unfit.contains("for none of these platforms"), "{unfit}");
    maven.files.fail(UpstreamFault::Down);
    hub.fail(UpstreamFault::Down);
    let admin = cluster.admin();
    let jar = admin.get("/maven/org/example/lib/1.0/lib-1.0.jar").await;
    jar.expect_ok("a prefetched file");
    admin.image("hub/library/web").assert_has("1", &image).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_prefetch_follows_gradle_and_notices_a_full_mirror() {
    let maven = MavenUpstream::start().await;
    maven.publish("org.example:lib:1.0", &[]);
    let files = json!([{"name": "lib-metadata-1.0.jar", "url": "lib-1.0.jar"}]);
    let module = json!({"variants": [{"files": files}]}).to_string();
    maven.write("/org/example/lib/1.0/lib-1.0.module", module);
    maven.write("/org/example/lib/1.0/lib-1.0.zip", vec![0; 20_000]);
    let mut settings = maven.settings();
    settings.insert("stored_bytes_max".to_owned(), 10_000.into());
    let setup =
        Setup::nodes(1).set("packages.formats", vec!["maven"]).set("upstream.maven", settings);
    let cluster = setup.start().await;
    let path = cluster.scratch.path().join("verification-metadata.xml");
    let write = |file: &str| {
        let text = format!(
            r#"<verification-metadata><verify-signatures>true</verify-signatures><component group="org.example" name="lib" version="1.0">
            <artifact name="lib-1.0.module"/><artifact name="{file}"/></component></verification-metadata>"#
        );
        std::fs::write(&path, text).expect("the test's directory is writable");
    };
    let command = ["upstream", "prefetch", &path.display().to_string()];

    write("lib-metadata-1.0.jar");
    let printed = cluster.cli(&command).ok().await;
    assert_eq!(printed, "fetched versions: 1 of 1\n");
    write("lib-1.0.zip");
    let refused = cluster.cli(&command).fails().await;
    assert!(refused.contains("maven.stored_bytes_max"), "{refused}");

    maven.files.fail(UpstreamFault::Down);
    for (ending, status) in [("pom", 200), ("jar", 200), ("jar.asc", 404)] {
        let file = format!("/maven/org/example/lib/1.0/lib-1.0.{ending}");
        assert_eq!(cluster.admin().get(&file).await.status, status, "{file}");
    }
}
