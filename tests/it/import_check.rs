//! `cratekeeper import --check` finds each difference between the old registry and this one, and what lock files will miss.

use std::path::{Path, PathBuf};

use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use cratekeeper_domain::Checksum;
use cratekeeper_tests::recorded_registries::Product;
use cratekeeper_tests::{Gem, Wheel, go_sum, zip};
use serde_json::json;
use sha2::{Digest, Sha512};

use crate::import_products::stage::{GO_FILES, GO_MOD, JAR, Stage, ui};

const CHECK: &[&str] = &["--check"];

#[tokio::test(flavor = "multi_thread")]
async fn check_finds_a_changed_file() {
    let stage = Stage::start(Product::Nexus, &[]).await;
    let (old, sources) = (&stage.old, JAR.replace(".jar", "-sources.jar"));
    let without_checksum = |code: &str| {
        let content = zip(&[("Kit.java", code)]);
        old.change("maven", &sources, |file| file.served = Some(content.into()));
    };
    without_checksum("1");
    let first = stage.import(&[]).await;
    first.expect(true, &[]);
    assert_eq!(first.json["compared"], json!({"by_content": 0, "by_checksum": 7, "by_name": 1}));
    let intact = stage.import(CHECK).await;
    intact.expect(true, &[]);
    assert_eq!(intact.json["compared"], json!({"by_content": 8, "by_checksum": 0, "by_name": 0}));

    // This node has no old addresses.
    let [(name, text), ..] = lock_files(&stage, "1.0.0");
    stage.write(name, &text);
    let source = old.source();
    let outcome = stage.run(&[&source, "--from-token-file", "old-token", "--check", name]).await;
    let advice = format!("`registry.old_addresses` contains `npm+{}`", old.address("npm"));
    for part in ["8 files by content, read from both registries", &advice] {
        assert!(!outcome.success && outcome.stdout.contains(part), "{outcome:?}");
    }

    // The lists show these changes: one has only SHA-1 and MD5 and keeps its size, and one has SHA-256.
    old.add_file("maven", JAR, zip(&[("Kit.class", "2")]));
    let gem = Gem::new("acme-kit", "1.0-java").needs("rake", ">= 1");
    old.add_file("gem", &gem.path()[1..], gem.bytes());
    let in_lists = [
        ("changed maven:com.acme:kit 1.0", "the old registry lists sha1-"),
        ("changed gem:acme-kit 1.0-java", "its SHA-256 is"),
    ];
    stage.import(&[]).await.expect(false, &in_lists);

    // Only the bytes show these.
    without_checksum("2");
    let other = ui("1.0.0").file("more.js", "1").tarball();
    old.change("npm", &stage.tarball, |file| file.served = Some(other.into()));
    let store = stage.cluster.store();
    let mut wheel = Wheel::new("acme-kit", "1.0").bytes();
    let stored = file_with(&store, &wheel).expect("the wheel is in the store");
    wheel[40] ^= 1;
    std::fs::write(stored, wheel).unwrap();
    let go_mod = file_with(&store, GO_MOD.as_bytes()).expect("it is in the store");
    std::fs::remove_file(go_mod).unwrap();
    let in_bytes = [
        ("changed go:example.com/acme/Kit", "missing from the registry's store"),
        ("changed maven:com.acme:kit 1.0", "its SHA-256 is"),
        ("changed npm:@acme/ui 1.0.0", "the old registry does not serve what is here"),
        ("changed pypi:acme-kit 1.0", "it cannot be read here"),
    ];
    stage.import(CHECK).await.expect(false, &[&in_lists[..], &in_bytes].concat());
}

fn file_with(directory: &Path, content: &[u8]) -> Option<PathBuf> {
    std::fs::read_dir(directory).ok()?.find_map(|entry| {
        let path = entry.ok()?.path();
        match std::fs::read(&path) {
            Ok(bytes) => (bytes == content).then_some(path),
            Err(_) => file_with(&path, content),
        }
    })
}

#[tokio::test(flavor = "multi_thread")]
async fn check_compares_versions_marks_tags_and_dependencies() {
    let stage = Stage::start(Product::Artifactory, &[]).await;
    let old = &stage.old;
    let [removed, previous] = ["0.8.0", "0.9.0"].map(|it| old.add_npm("npm", &ui(it)));
    old.change("npm", &previous, |file| file.tags = vec!["stable"]);
    stage.import(&[]).await.expect(true, &[]);

    old.remove("npm", &removed);
    old.add_npm("npm", &ui("2.0.0"));
    old.change("npm", &previous, |file| {
        file.tags.clear();
        file.manifest["deprecated"] = "use 1.0".into();
    });
    old.change("npm", &stage.tarball, |file| {
        file.tags.push("stable");
        file.manifest["dependencies"]["ms"] = "^3".into();
    });
    old.change("pypi", &stage.wheel, |file| file.yanked = Some(""));
    // Its copy here still has the checksum in the list, so no one misses it.
    old.change("maven", JAR, |file| file.served = None);
    let sequence = stage.cluster.admin().sequence().await;
    let differences = [
        ("differs npm:@acme/ui 0.8.0", "only this registry lists it"),
        ("differs npm:@acme/ui 0.9.0", "deprecated only in the old registry"),
        ("differs npm:@acme/ui 1.0.0", r#"`ms` in its `dependencies` is "^2" here, and "^3""#),
        ("differs npm:@acme/ui -", "`stable` names 0.9.0 here, and 1.0.0"),
        ("missing npm:@acme/ui 2.0.0", ""),
        ("differs pypi:acme-kit 1.0", "yanked only in the old registry"),
    ];
    stage.import(CHECK).await.expect(false, &differences);
    assert_eq!(stage.cluster.admin().sequence().await, sequence);
}

#[tokio::test(flavor = "multi_thread")]
async fn check_compares_removals_and_messages_but_not_spellings() {
    let stage = Stage::start(Product::Nexus, &[]).await;
    let old = &stage.old;
    old.add_npm("npm", &ui("0.8.0"));
    old.add_npm("npm", &ui("0.9.0").field("deprecated", "use 1.0"));
    stage.import(&[]).await.expect(true, &[]);

    let removal = ["package", "remove", "npm:@acme/ui", "0.8.0"];
    stage.cluster.cli(&removal).ok().await;
    // For Python, that is the same version.
    old.remove("pypi", &stage.wheel);
    old.add_wheel("pypi", &Wheel::new("acme-kit", "1.0.0"));
    stage.import(&[]).await.expect(true, &[]);

    old.change("npm", "@acme/ui/-/ui-0.9.0.tgz", |file| {
        file.manifest["deprecated"] = "use 1.0.1".into();
    });
    let differences = [
        ("differs npm:@acme/ui 0.8.0", "removed only here"),
        ("differs npm:@acme/ui 0.9.0", "`use 1.0` here"),
    ];
    stage.import(CHECK).await.expect(false, &differences);
}

#[tokio::test(flavor = "multi_thread")]
async fn check_finds_old_packages_at_any_source_of_a_lock_file() {
    let stage = Stage::start(Product::Nexus, &["npm", "pypi", "gem"]).await;
    stage.import(&[]).await.expect(true, &[]);
    let [registry, index, source] = ["npm", "pypi", "gem"].map(|it| stage.old.address(it));
    let second_name = "https://second.example.com/nexus/repository/npm/";
    let [(_, package_lock), ..] = lock_files(&stage, "1.0.0");
    let public = "https://public.example.net/";
    let files = [
        ("package-lock.json", package_lock.replace(&registry, second_name)),
        (
            "requirements.txt",
            format!(
                "-i {public}simple\n--extra-index-url {index}simple\nacme-kit==2.0\nsix==1.0\n"
            ),
        ),
        (
            "Gemfile.lock",
            format!(
                "GEM\n  remote: {source}\n  remote: {public}\n  specs:\n    acme-kit (2.0)\n    rake (1.0)\n\nDEPENDENCIES\n"
            ),
        ),
        (
            "requirements-extra.txt",
            format!("--extra-index-url {index}../other/simple\nacme-kit==1.0\n"),
        ),
        // This registry redirects to the public index, which is no failure.
        ("requirements-dev.txt", format!("-i {index}simple\npytest==1.0\n")),
    ];
    files.iter().for_each(|(name, text)| stage.write(name, text));
    let arguments = Vec::from_iter(files.iter().map(|it| it.0).chain(["--check"]));
    let advice = format!("contains `npm+{second_name}`");
    let problems = [
        ("locked npm:@acme/ui 1.0.0", advice.as_str()),
        ("locked pypi:acme-kit 2.0", "requirements.txt needs it"),
        ("locked pypi:acme-kit 1.0", "below none of the old addresses"),
        ("locked gem:acme-kit 2.0", "Gemfile.lock needs it"),
    ];
    stage.import(&arguments).await.expect(false, &problems);
}

/// Returns the names and texts of lock files that need version `npm` of the npm package, and the other packages of the stage.
fn lock_files(stage: &Stage, npm: &str) -> [(&'static str, String); 9] {
    let [registry, index, source] = ["npm", "pypi", "gem"].map(|it| stage.old.address(it));
    let url = registry + &stage.tarball.replace("1.0.0", npm);
    let sha512 = format!("sha512-{}", BASE64_STANDARD.encode(Sha512::digest(ui(npm).tarball())));
    let wheel = Wheel::new("acme-kit", "1.0");
    let (name, hash) = (wheel.file_name(), format!("sha256:{}", Checksum::of(&wheel.bytes())));
    let python = "[[package]]\nname = 'acme-kit'\nversion = '1.0'";
    let gem = Checksum::of(&Gem::new("acme-kit", "1.0-java").bytes());
    let (zip_sum, mod_sum) = (go_sum(&GO_FILES), go_sum(&[("go.mod", GO_MOD)]));
    let packages = json!({
        "node_modules/@acme/ui": {"version": npm, "resolved": url, "integrity": sha512},
        "node_modules/ms": {"version": "2.0.0", "resolved": "https://npm.example.net/ms/-/ms-2.0.0.tgz"},
    });
    [
        ("package-lock.json", json!({"lockfileVersion": 3, "packages": packages}).to_string()),
        (
            "yarn.lock",
            format!(
                "\"@acme/ui@*\":\n  version \"{npm}\"\n  resolved \"{url}\"\n  integrity {sha512}\n"
            ),
        ),
        ("berry.yarn.lock", format!("\"@acme/ui@npm:*\":\n  resolution: \"@acme/ui@npm:{npm}\"\n")),
        (
            "pnpm-lock.yaml",
            format!(
                "lockfileVersion: '9.0'\npackages:\n  '@acme/ui@{npm}':\n    resolution: {{integrity: {sha512}}}\n  ms@2.0.0:\n"
            ),
        ),
        (
            "uv.lock",
            format!("{python}\nwheels = [{{ url = '{index}{}', hash = '{hash}' }}]\n", stage.wheel),
        ),
        (
            "poetry.lock",
            format!(
                "{python}\nfiles = [{{ file = '{name}', hash = '{hash}' }}]\nsource = {{ type = 'legacy', url = '{index}simple' }}\n"
            ),
        ),
        (
            "requirements.txt",
            format!("acme-kit==1.0 --hash=sha256:{} --hash={hash}\n", "0".repeat(64)),
        ),
        (
            "Gemfile.lock",
            format!(
                "GEM\n  remote: {source}\n  specs:\n    acme-kit (1.0-java)\n\nDEPENDENCIES\n\nCHECKSUMS\n  acme-kit (1.0-java) sha256={gem}\n"
            ),
        ),
        (
            "go.sum",
            format!(
                "example.com/acme/Kit v1.0.0 {zip_sum}\nexample.com/acme/Kit v1.0.0/go.mod {mod_sum}\n"
            ),
        ),
    ]
}

#[tokio::test(flavor = "multi_thread")]
async fn check_requests_what_lock_files_need_at_the_old_urls() {
    let answered = ["npm", "pypi", "go", "gem"];
    let stage = Stage::start(Product::Artifactory, &answered).await;
    stage.import(&[]).await.expect(true, &[]);
    let files = lock_files(&stage, "1.0.0");
    files.iter().for_each(|(name, text)| stage.write(name, text));
    let arguments = Vec::from_iter(files.iter().map(|it| it.0).chain(["--check"]));
    let report = stage.import(&arguments).await;
    report.expect(true, &[]);
    // npm and Yarn 1 need the same, and `go.sum` has two files.
    assert_eq!(report.json["locked"], 9);
    assert_eq!(report.json["other_hosts"], json!(["npm.example.net"]));

    let lost = stage.old.add_npm("npm", &ui("0.9.0"));
    stage.old.change("npm", &lost, |file| file.served = None);
    let [package_lock, ..] = lock_files(&stage, "0.9.0");
    stage.write("package-lock.json", &package_lock.1);
    let text_of = |name: &str| &files.iter().find(|it| it.0 == name).unwrap().1;
    let sha256 = Checksum::of(&Wheel::new("acme-kit", "1.0").bytes()).to_string();
    for name in ["uv.lock", "poetry.lock", "requirements.txt"] {
        stage.write(name, &text_of(name).replace(&sha256, &"1".repeat(64)));
    }
    stage.write("go.sum", &text_of("go.sum").replace(&go_sum(&GO_FILES), &go_sum(&GO_FILES[..1])));
    stage.write("Gemfile.lock", &text_of("Gemfile.lock").replace("/api/gems/gem/", "/other/"));
    let problems = [
        ("lost npm:@acme/ui 0.9.0", "package-lock.json needs it"),
        ("locked npm:@acme/ui 0.9.0: package-lock.json needs it", "See `lost there`"),
        ("locked pypi:acme-kit 1.0: uv.lock", "its content is not that of sha256:1111"),
        ("locked pypi:acme-kit 1.0: poetry.lock", "its content is not that of sha256:1111"),
        ("locked pypi:acme-kit 1.0: requirements.txt", "no file that the lock file accepts"),
        ("locked go:example.com/acme/Kit v1.0.0: go.sum", "its content is not that of h1:"),
        ("locked gem:acme-kit 1.0-java: Gemfile.lock", "below none of the old addresses"),
    ];
    stage.import(&arguments).await.expect(false, &problems);
}
