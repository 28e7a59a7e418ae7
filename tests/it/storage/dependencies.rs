//! Retention keeps what the versions that stay need, and nothing else of their dependencies.

use std::fs;
use std::path::{Path, PathBuf};

use cratekeeper_tests::{
    Client, ClientNetwork, NpmPackage, Setup, Tar, TestPackage, Visitor, Wheel, gzip, wait_until,
    zip,
};
use futures::future::join_all;
use reqwest::Method;
use serde_json::json;

use super::calendar::{Calendar, WAITING_DAYS};

const RULES: &str = r#"[[rule]]
name = "old"
packages = ["npm:*", "pypi:*", "maven:*", "go:*", "gem:*"]
versions = "all"
keep = 1
unused = "90d"
"#;
/// The rule's time, and a margin for the day on which the counts began.
const UNUSED_DAYS: i64 = 93;

/// The IDs of the packages of each format begin like this.
const NPM: &str = "npm:acme-";
const PYTHON: &str = "pypi:acme-";
const MAVEN: &str = "maven:com.acme:";
const GO: &str = "go:example.com/acme/";
const RUBY: &str = "gem:acme-";
const FORMATS: [&str; 5] = [NPM, PYTHON, MAVEN, GO, RUBY];

/// A package and a version.
type Release<'a> = (&'a str, &'a str);

/// Each release, and the one that it resolves to.
const RELEASES: [(Release<'static>, Option<Release<'static>>); 8] = [
    (("base", "1.0.0"), None),
    (("base", "1.1.0"), None),
    (("base", "1.2.0"), None),
    (("lib", "1.0.0"), Some(("base", "1.1.0"))),
    (("lib", "1.1.0"), Some(("base", "1.0.0"))),
    (("lib", "1.2.0"), None),
    (("app", "1.0.0"), Some(("lib", "1.0.0"))),
    (("app", "1.2.0"), Some(("lib", "1.1.0"))),
];

/// Commands that install `app`, and then list `NAME VERSION` of all that they got.
const INSTALLS: [(&str, &str); 5] = [
    (
        NPM,
        r#"npm install --registry $URL/npm/ --no-audit acme-app >&2
        for name in app base lib; do echo $name $(node -p "require('acme-$name/package.json').version"); done"#,
    ),
    (
        PYTHON,
        r"pip install --index-url $URL/pypi/simple/ --no-compile --target got acme-app >&2
        ls got | sed -n 's/^acme_\(.*\)-\(.*\).dist-info/\1 \2/p'",
    ),
    // Maven needs no plugin to get an extension with its dependencies.
    (
        MAVEN,
        r"MAVEN_OPTS=-XX:TieredStopAtLevel=1 mvn --batch-mode --settings .m2/settings.xml -Dmaven.repo.local=got validate >&2
        ls got/com/acme/*/*/*.jar | cut -d / -f 4,5 | tr / ' '",
    ),
    (
        GO,
        r"go mod init example.com/user; go get example.com/acme/app@latest; go mod download all
        go list -m all | sed -n 's|^example.com/acme/\(.*\) v|\1 |p'",
    ),
    (RUBY, r"bundle install >&2; ls got/ruby/*/gems | sed 's/^acme-//; s/-/ /'"),
];

/// Publishes a release whose requirement has `needed` as its best match.
async fn publish(client: &Client, format: &str, release: Release<'_>, needed: Option<Release<'_>>) {
    let (name, version) = release;
    let answer = match format {
        NPM => {
            let range = needed
                .map(|(name, version)| json!({format!("acme-{name}"): format!("<={version}")}));
            let package = NpmPackage::new(&format!("acme-{name}"), version);
            let complete = package.field("dependencies", range.unwrap_or(json!({})));
            client.publish(&complete).await
        }
        PYTHON => client.publish(&wheel(release, needed)).await,
        MAVEN => return deploy(client, release, needed).await,
        GO => {
            let required = needed.map(|(name, version)| {
                format!("require example.com/acme/{name} v{version} // indirect\n")
            });
            let module = TestPackage::new(&format!("{GO}{name}"), version)
                .manifest(&required.unwrap_or_default())
                .file("kit.go", "package kit\n");
            client.publish(&module).await
        }
        _ => {
            let body = Some(gem(release, needed).into());
            client.send(Method::POST, "/gems/api/v1/gems", body).await
        }
    };
    assert!(answer.status < 300, "{format}{name}: {}", answer.text());
}

async fn put(client: &Client, path: &str, content: Vec<u8>) {
    client.send(Method::PUT, path, Some(content.into())).await.expect_success();
}

/// The requirement comes after more than the 16 KiB that facts contain.
fn wheel((name, version): Release<'_>, needed: Option<Release<'_>>) -> Wheel {
    let mut wheel = Wheel::new(&format!("acme-{name}"), version);
    if let Some((name, version)) = needed {
        for number in 0..100 {
            let optional = format!("{}{number}; extra == 'all'", "x".repeat(200));
            wheel = wheel.field("Requires-Dist", &optional);
        }
        wheel = wheel.field("Requires-Dist", &format!("Acme_{name} <={version}"));
    }
    wheel
}

fn coordinates(group: &str, (name, version): Release<'_>) -> String {
    format!("<groupId>{group}</groupId><artifactId>{name}</artifactId><version>{version}</version>")
}

fn project(content: &str) -> String {
    format!("<project><modelVersion>4.0.0</modelVersion>{content}</project>")
}

/// Uploads a POM, and a JAR unless it is a parent.
async fn upload(client: &Client, group: &str, release: Release<'_>, content: &str) {
    let ((name, version), folder) = (release, group.replace('.', "/"));
    let path = format!("/maven/{folder}/{name}/{version}/{name}-{version}");
    if !name.ends_with("-parent") {
        put(client, &format!("{path}.jar"), zip(&[("kit.txt", name)])).await;
    }
    let pom = project(&format!("{}{content}", coordinates(group, release)));
    put(client, &format!("{path}.pom"), pom.into_bytes()).await;
}

/// Only the parent knows the version of the dependency.
async fn deploy(client: &Client, release: Release<'_>, needed: Option<Release<'_>>) {
    let Some((name, version)) = needed else {
        return upload(client, "com.acme", release, "").await;
    };
    let parent = (&*format!("{}-parent", release.0), release.1);
    let property =
        format!("<packaging>pom</packaging><properties><needed>{version}</needed></properties>");
    upload(client, "com.acme", parent, &property).await;

    let content = format!(
        "<parent>{}</parent><dependencies><dependency>{}</dependency></dependencies>",
        coordinates("com.acme", parent),
        coordinates("com.acme", (name, "${needed}")),
    );
    upload(client, "com.acme", release, &content).await;
}

fn gem((name, version): Release<'_>, needed: Option<Release<'_>>) -> Vec<u8> {
    let number = |text: &str| format!("!ruby/object:Gem::Version {{version: '{text}'}}");
    let requirement = |sign: &str, bound: &str| {
        format!("!ruby/object:Gem::Requirement {{requirements: [['{sign}', {}]]}}", number(bound))
    };
    let dependency = needed.map(|(name, version)| {
        let range = requirement("<=", version);
        format!("\n- !ruby/object:Gem::Dependency\n  name: acme-{name}\n  type: :runtime\n  requirement: {range}")
    });
    let description = format!(
        "--- !ruby/object:Gem::Specification\nname: acme-{name}\nversion: {}\nplatform: ruby\ndependencies: {}\nrequire_paths: [lib]\n\
         required_ruby_version: {any}\nrequired_rubygems_version: {any}\nauthors: [Alice]\nsummary: Made by a test\nspecification_version: 4\n",
        number(version),
        dependency.as_deref().unwrap_or("[]"),
        any = requirement(">=", "0"),
    );
    let files = Tar::new().file("README.md", b"# Kit\n");
    Tar::new()
        .file("metadata.gz", &gzip(description.as_bytes()))
        .file("data.tar.gz", &files.tarball())
        .finish()
}

async fn publish_all(client: &Client, format: &str) {
    for (release, needed) in RELEASES {
        publish(client, format, release, needed).await;
    }
}

/// Returns the versions that `app`, `lib` and `base` still have.
async fn left(calendar: &Calendar, format: &str) -> String {
    let mut lists = Vec::new();
    for name in ["app", "lib", "base"] {
        let versions = calendar.versions(&format!("{format}{name}")).await;
        lists.push(versions.join(" ").replace('v', ""));
    }
    lists.join(", ")
}

async fn install(network: &ClientNetwork, url: &str, (format, commands): (&str, &str)) {
    let user = network
        .user(format.split(':').next().expect("a format"))
        .with("PIP_CONFIG_FILE", "/dev/null")
        .with("PIP_DISABLE_PIP_VERSION_CHECK", "1")
        .with("GOSUMDB", "off")
        .with("GOTOOLCHAIN", "local")
        .with("GOFLAGS", "-modcacherw")
        .with("BUNDLE_PATH", "got");
    user.write("package.json", "{}");
    user.write("Gemfile", format!("source '{url}/gems'\ngem 'acme-app'\n"));
    let content = format!(
        "{}<packaging>pom</packaging><build><extensions><extension>{}</extension></extensions></build>",
        coordinates("com.example", ("user", "1")),
        coordinates("com.acme", ("app", "1.2.0")),
    );
    user.write("pom.xml", project(&content));

    let installed = user.ok(commands).await.stdout;
    assert_eq!(installed, "app 1.2.0\nbase 1.0.0\nlib 1.1.0\n", "{format}");
}

#[tokio::test(flavor = "multi_thread")]
async fn dependencies_of_kept_versions_resolve() {
    let mut calendar = Calendar::start(Setup::nodes(1)).await;
    let (admin, url) = (calendar.cluster.admin(), calendar.cluster.public_url.clone());
    join_all(FORMATS.map(|format| publish_all(&admin, format))).await;
    // Maven 3.8 adds it to each extension.
    upload(&admin, "org.codehaus.plexus", ("plexus-utils", "1.1"), "").await;
    calendar.apply(RULES).await;

    calendar.run_after(UNUSED_DAYS).await;
    assert_eq!(calendar.marked("pypi:acme-base").await, ["1.1.0"]);

    // A new dependent, or a use of an old one, cancels a whole chain. The other chains go in one run.
    publish(&admin, PYTHON, ("tool", "1.0.0"), Some(("app", "1.0.0"))).await;
    admin.get("/gems/gems/acme-app-1.0.0.gem").await.expect_ok("a marked gem");
    calendar.run_after(WAITING_DAYS).await;
    for format in FORMATS {
        let expected = match format {
            PYTHON | RUBY => "1.0.0 1.2.0, 1.0.0 1.1.0 1.2.0, 1.0.0 1.1.0 1.2.0",
            _ => "1.2.0, 1.1.0 1.2.0, 1.0.0 1.2.0",
        };
        assert!(calendar.marked(&format!("{format}base")).await.is_empty(), "{format}");
        assert_eq!(left(&calendar, format).await, expected, "{format}");
    }
    assert_eq!(calendar.versions("maven:com.acme:app-parent").await, ["1.2.0"]);
    let programs = ["npm", "node", "pip", "mvn", "go", "bundle"];
    let scratch = &calendar.cluster.scratch;
    if let Some(isolated) = ClientNetwork::new(scratch, &programs).await {
        let network = isolated.with_login(&calendar.cluster).await;
        join_all(INSTALLS.map(|client| install(&network, &url, client))).await;
    }
}

/// Finds the only file in the blob storage that begins with this text.
fn stored(store: &Path, beginning: &str) -> PathBuf {
    let entries = |folder: PathBuf| fs::read_dir(folder).into_iter().flatten().flatten();
    let files = entries(store.join("images")).flat_map(|folder| entries(folder.path()));
    let mut paths = files.map(|file| file.path());
    let found =
        paths.find(|path| fs::read_to_string(path).is_ok_and(|it| it.starts_with(beginning)));
    found.expect("the file is stored")
}

#[tokio::test(flavor = "multi_thread")]
async fn nothing_of_a_format_goes_while_a_file_is_unreadable() {
    let mut calendar = Calendar::start(Setup::nodes(1)).await;
    let admin = calendar.cluster.admin();
    join_all([GO, NPM].map(|format| publish_all(&admin, format))).await;
    publish(&admin, GO, ("tool", "1.0.0"), Some(("lib", "1.0.0"))).await;
    let store = calendar.cluster.store();
    let go_mod = stored(&store, "module example.com/acme/tool\n");
    let hidden = calendar.cluster.scratch.path().join("go.mod");
    fs::rename(&go_mod, &hidden).expect("it is writable");
    calendar.apply(RULES).await;

    calendar.delete_after(UNUSED_DAYS).await;
    let all = "1.0.0 1.1.0 1.2.0";
    assert_eq!(left(&calendar, GO).await, format!("1.0.0 1.2.0, {all}, {all}"));
    assert_eq!(calendar.versions("npm:acme-app").await, ["1.2.0"]);
    let visitor = Visitor::new(&calendar.cluster.public_url).with_token(admin.token());
    wait_until("the problems name the file", async || {
        let page = visitor.get("/admin/problems").await.text();
        page.contains("v1.0.0.mod") && page.contains("go:example.com/acme/tool")
    })
    .await;

    fs::rename(&hidden, &go_mod).expect("it is writable");
    calendar.delete_after(1).await;
    assert_eq!(left(&calendar, GO).await, format!("1.2.0, {all}, {all}"));
}
