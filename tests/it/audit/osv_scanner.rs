//! Compares the findings in a real image with those of osv-scanner, which gets the same image and the same advisories, and has no network.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::io::{Read, Write};
use std::path::Path;
use std::time::Instant;

use cratekeeper_tests::{
    ClientNetwork, ImageContent, OsvDatabase, OsvReport, PackageUser, Setup, Tar, figure,
    installed_tool, require, small_debian, wait_until, zip,
};
use flate2::Compression;
use flate2::write::ZlibEncoder;
use serde_json::{Value, json};
use tokio::process::Command;

use super::worker::start_worker;
use super::{Registry, image_of_layers, settled_audit};

const STATUS: &str = "var/lib/dpkg/status";
/// One package of each ecosystem, each with its version in the image, and a later one. The Go program is the test suite for images.
const PACKAGES: [(&str, &str, &str, &str); 6] = [
    ("npm", "left", "1.2.0", "1.10.0"),
    ("PyPI", "web-kit", "1.2.0", "1.2.0.post1"),
    ("Maven", "org.example:kit", "1.2.0", "1.2.0-sp1"),
    ("RubyGems", "rake-kit", "1.2.0", "1.2.0.1"),
    ("crates.io", "anvil", "1.2.0", "1.2.1-rc.1"),
    ("Go", "github.com/opencontainers/go-digest", "1.0.0", "1.0.1"),
];
const FILES: [(&str, &str); 4] = [
    ("app/node_modules/left/package.json", r#"{"name": "left", "version": "1.2.0"}"#),
    (
        "app/node_modules/.package-lock.json",
        r#"{"lockfileVersion": 3, "packages": {"node_modules/left": {"version": "1.2.0"}}}"#,
    ),
    (
        "app/site-packages/Web_Kit-1.2.0.dist-info/METADATA",
        "Metadata-Version: 2.1\nName: Web_Kit\nVersion: 1.2.0\n",
    ),
    (
        "app/specifications/rake-kit-1.2.0.gemspec",
        "Gem::Specification.new do |s|\n  s.name = \"rake-kit\".freeze\n  s.version = \"1.2.0\"\nend\n",
    ),
];
/// It has the section in which `cargo auditable` names the crates of a program.
const RUST_PROGRAM: &str = r#"
    #[used]
    #[unsafe(link_section = ".dep-v0")]
    static CRATES: [u8; include_bytes!("crates").len()] = *include_bytes!("crates");
    fn main() { std::hint::black_box(&CRATES); }"#;

/// Names of packages, each with a CVE.
type Findings = BTreeSet<(String, String)>;

#[tokio::test(flavor = "multi_thread")]
async fn findings_equal_those_of_osv_scanner() {
    let Some(debian) = require("debian-python", small_debian()) else { return };
    let osv = OsvDatabase::start().await;
    let mut expected = add_package_reports(&osv);
    let registry = Registry::start_on(Setup::nodes(3), osv).await;
    let (scratch, programs) = (&registry.cluster.scratch, ["syft", "osv-scanner", "conformance"]);
    let Some(network) = ClientNetwork::new(scratch, &programs).await else {
        return;
    };

    let base = fs::read(debian).unwrap();
    let status = with_only_bsdutils(&file_in(&base, STATUS));
    let os_release = file_in(&base, "usr/lib/os-release");
    expected.extend(add_debian_reports(&registry.osv, &os_release, &status));
    let layers = [base, application(scratch.path(), &status).await];
    let image = image_of_layers(&layers);
    registry.push("shop/api", "1", &image).await;

    let _worker = start_worker(&registry).await;
    let (admin, list) =
        (registry.cluster.admin(), "/api/v1/package/sbom?id=image:shop/api&version=1");
    wait_until("the image has a list", async || admin.get(list).await.status == 200).await;
    registry.cluster.wait_converged().await;
    for node in 0..3 {
        let report = settled_audit(&registry.cluster.admin_at(node), "image:shop/api", "1").await;
        assert_eq!(our_findings(&report), expected, "{report}");
    }

    let scanner = network.user("scanner");
    registry.osv.copy_to(&scanner.home().join("osv-scanner"));
    fs::write(scanner.home().join("image.tar"), docker_archive(&image, &layers)).unwrap();
    // Without the second plugin, it looks for no gems in an image.
    let plugins = "--experimental-plugins artifact --experimental-plugins ruby/gemspec";
    let theirs = scan(&scanner, &format!("image {plugins} --archive image.tar")).await;
    // It compares the version of `bsdutils`, which has an epoch, with those of its source.
    assert_eq!(&expected - &theirs, pairs(&[("util-linux", "CVE-2026-104")]));
    // It takes Debian's patched package for that of PyPI.
    assert_eq!(&theirs - &expected, pairs(&[("urllib3", "CVE-2026-300")]));

    fs::write(scanner.home().join("list.cdx.json"), admin.get(list).await.body).unwrap();
    print_times(&registry, &scanner).await;
}

async fn print_times(registry: &Registry, scanner: &PackageUser) {
    let began = Instant::now();
    registry.succeeds(&["audit", "image:shop/api@1", "--all"]).await;
    let ours = began.elapsed();
    scan(scanner, "source --lockfile list.cdx.json").await;
    let theirs = began.elapsed().saturating_sub(ours);
    figure("audit of one image's list", format!("{ours:.0?}; osv-scanner {theirs:.0?}"));
}

/// Adds two reports for each package: one that its version has fixed, and one that affects it. Returns the findings.
fn add_package_reports(osv: &OsvDatabase) -> Findings {
    let add = |number: u32, ecosystem: &str, name: &str, fixed: &str| {
        let report = OsvReport::vulnerability(&format!("GHSA-{number}"), name, fixed, "HIGH");
        let cve = format!("CVE-2026-{number}");
        osv.add(report.in_ecosystem(ecosystem).field("aliases", json!([cve])));
        (name.to_owned(), cve)
    };
    add(300, "PyPI", "urllib3", "99.0");
    let mut findings = Findings::from([add(301, "Go", "stdlib", "1.999.0")]);
    for (number, (ecosystem, name, installed, later)) in (200..).zip(PACKAGES) {
        add(number + 50, ecosystem, name, installed);
        findings.insert(add(number, ecosystem, name, later));
    }
    findings
}

/// The same for the packages of Debian, whatever their versions are.
fn add_debian_reports(osv: &OsvDatabase, os_release: &str, status: &str) -> Findings {
    let number = os_release.lines().find_map(|it| it.strip_prefix("VERSION_ID="));
    let release = format!("Debian:{}", number.expect("os-release has a version").trim_matches('"'));
    let versions = BTreeMap::from_iter(status.split_terminator("\n\n").map(source_of));

    let mut findings = Findings::new();
    for (number, source, suffix, rating, is_affected) in [
        (100, "glibc", Some("+1"), "high", true),
        (101, "glibc", Some(""), "high", false),
        (102, "glibc", Some("~1"), "high", false),
        (103, "python-urllib3", Some("+1"), "medium", true),
        (104, "util-linux", Some("+1"), "high", true),
        (105, "zlib", None, "critical", true),
        (106, "tar", None, "unimportant", true),
    ] {
        let (cve, fixed) =
            (format!("CVE-2026-{number}"), suffix.map(|it| format!("{}{it}", versions[source])));
        osv.add(OsvReport::distribution(&release, &cve, source, fixed.as_deref(), rating));
        findings.extend(is_affected.then(|| (source.to_owned(), cve)));
    }
    osv.add(OsvReport::distribution("Debian:99", "CVE-2026-107", "glibc", None, "high"));

    let (fixed, cves) = (format!("{}+1", versions["openssl"]), ["CVE-2026-108", "CVE-2026-109"]);
    osv.add(OsvReport::notice(&release, "DSA-1-1", "openssl", &fixed, &cves));
    findings.extend(pairs(&cves.map(|cve| ("openssl", cve))));
    findings
}

/// Returns the name and the version of the source of a package in the database of dpkg.
fn source_of(paragraph: &str) -> (&str, &str) {
    let field = |name: &str| paragraph.lines().find_map(|it| it.strip_prefix(name));
    let source = field("Source: ").or(field("Package: ")).expect("a package has a name");
    match source.split_once(" (") {
        Some((name, version)) => (name, version.trim_end_matches(')')),
        None => (source, field("Version: ").expect("a package has a version")),
    }
}

/// Removes the other packages of its source, which would hide a mistake about its version.
fn with_only_bsdutils(status: &str) -> String {
    let stays =
        |it: &&str| source_of(it).0 != "util-linux" || it.starts_with("Package: bsdutils\n");
    status.split_inclusive("\n\n").filter(stays).collect()
}

fn file_in(archive: &[u8], path: &str) -> String {
    let mut files = tar::Archive::new(archive);
    let mut entries = files.entries().expect("the base is an archive").flatten();
    let mut file = entries
        .find(|it| it.path().expect("a file has a path").ends_with(path))
        .expect("the base has the file");
    let mut text = String::new();
    file.read_to_string(&mut text).expect("it is a text");
    text
}

/// Returns a layer with the packages of all formats.
async fn application(directory: &Path, status: &str) -> Vec<u8> {
    let jar = zip(&[
        ("META-INF/MANIFEST.MF", "Manifest-Version: 1.0\n"),
        (
            "META-INF/maven/org.example/kit/pom.properties",
            "groupId=org.example\nartifactId=kit\nversion=1.2.0\n",
        ),
    ]);
    let mut tar = Tar::new().file(STATUS, status.as_bytes()).file("app/kit-1.2.0.jar", &jar);
    for (path, text) in FILES {
        tar = tar.file(path, text.as_bytes());
    }

    let go_program =
        fs::read(installed_tool("conformance").expect("it is installed")).expect("it is installed");
    for (path, program) in [("app/go", go_program), ("app/rust", rust_program(directory).await)] {
        let make_executable = |header: &mut [u8; 512]| header[100..107].copy_from_slice(b"0000755");
        tar = tar.adjusted(b'0', path.as_bytes(), &program, make_executable);
    }
    tar.finish()
}

async fn rust_program(directory: &Path) -> Vec<u8> {
    let crates = json!({"packages": [
        {"name": "app", "version": "0.1.0", "source": "local", "dependencies": [1], "root": true},
        {"name": "anvil", "version": "1.2.0", "source": "crates.io"},
    ]});
    let mut section = ZlibEncoder::new(Vec::new(), Compression::default());
    section.write_all(crates.to_string().as_bytes()).expect("memory is writable");
    fs::write(directory.join("crates"), section.finish().expect("memory is writable"))
        .expect("it is writable");

    let (source, program) = (directory.join("app.rs"), directory.join("app"));
    fs::write(&source, RUST_PROGRAM).expect("it is writable");
    let mut rustc = Command::new("rustc");
    rustc
        .env("RUSTUP_AUTO_INSTALL", "0")
        .args(["-Cprefer-dynamic", "-o"])
        .args([&program, &source]);
    assert!(rustc.status().await.expect("rustc starts").success());
    fs::read(program).expect("rustc has written it")
}

/// Returns what `docker save` would write.
fn docker_archive(image: &ImageContent, [base, app]: &[Vec<u8>; 2]) -> Vec<u8> {
    let manifest =
        json!([{"Config": "config", "RepoTags": ["shop/api:1"], "Layers": ["base", "app"]}]);
    Tar::new()
        .file("manifest.json", manifest.to_string().as_bytes())
        .file("config", &image.blobs[0])
        .file("base", base)
        .file("app", app)
        .finish()
}

/// Runs osv-scanner. Its exit code 1 means that it has findings.
async fn scan(scanner: &PackageUser, arguments: &str) -> Findings {
    let options = "--offline --all-vulns --format json --output found.json";
    let command = format!(
        "OSV_SCANNER_LOCAL_DB_CACHE_DIRECTORY=$HOME osv-scanner scan {arguments} {options} || [ $? = 1 ]"
    );
    scanner.ok(&command).await;

    let output: Value = serde_json::from_slice(
        &fs::read(scanner.home().join("found.json")).expect("osv-scanner writes JSON"),
    )
    .expect("osv-scanner writes JSON");
    let mut findings = Findings::new();
    for package in items(&output["results"]).flat_map(|it| items(&it["packages"])) {
        for report in items(&package["vulnerabilities"]) {
            let cves = items(&report["aliases"]).chain(items(&report["upstream"]));
            findings.extend(cves.map(|cve| (text(&package["package"]["name"]), text(cve))));
        }
    }
    findings
}

fn our_findings(report: &Value) -> Findings {
    let fixable = items(&report["upgrades"]).flat_map(|it| items(&it["findings"]));
    let all = fixable.chain(items(&report["folded"]));
    all.map(|it| (text(&it["package"]["name"]), text(&it["advisory"]))).collect()
}

fn pairs(all: &[(&str, &str)]) -> Findings {
    all.iter().map(|(name, cve)| ((*name).to_owned(), (*cve).to_owned())).collect()
}

fn items(list: &Value) -> impl Iterator<Item = &Value> {
    list.as_array().into_iter().flatten()
}

fn text(value: &Value) -> String {
    value.as_str().expect("a text").to_owned()
}
