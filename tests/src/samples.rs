//! Packages of the company `acme` in every format, for tests of what holds for all of them.

use bytes::Bytes;
use cratekeeper_domain::{Format, PackageId};
use reqwest::Method;
use serde_json::{Value, json};

use crate::client::{Answer, Client};
use crate::oci::ImageContent;
use crate::tar_bytes::Tar;
use crate::test_package::TestPackage;

pub const FORMATS: [&str; 6] = ["npm", "pypi", "maven", "go", "gem", "file"];
/// The formats that package managers install. Their packages have dependencies.
pub const MANAGED_FORMATS: [&str; 5] = ["npm", "pypi", "maven", "go", "gem"];
/// Versions of Python, Maven and Go contain this text.
pub const OUR_CODE: &str = "code of acme";

/// The readme of Go modules and gems.
const README: &str = "# Kit\n\n*Fast* tools.\n";

impl TestPackage {
    /// The first version of a package with the ID [`sample_id`].
    pub fn sample(format: &str, name: &str) -> TestPackage {
        let id = sample_id(format, name);
        let (_, full_name) = id.split_once(':').expect("an ID begins with its format");
        let new = |format, version| TestPackage::named(format, full_name, version);
        match format {
            "npm" => new(Format::Npm, "1.0.0").manifest(r#""dependencies": {}"#),
            "pypi" => new(Format::Pypi, "1.0"),
            "maven" => new(Format::Maven, "1.0")
                .manifest("<licenses><license><name>MIT</name></license></licenses>"),
            "go" => new(Format::Go, "1.0.0").manifest("go 1.22\n").file("README.md", README),
            "file" => new(Format::File, "1.0.0")
                .file(&format!("{name}.bin"), &format!("firmware of {name}")),
            _ => new(Format::Gem, "1.0.0").manifest("licenses:\n- MIT\n").file("README.md", README),
        }
    }

    /// A version that real clients can install. Those of Python, Maven and Go contain `code`, and so does a plain file.
    pub fn with_code(id: &str, version: &str, code: &str) -> TestPackage {
        let package = TestPackage::new(id, version);
        match PackageId::parse(id).expect("an ID").format() {
            Format::Crate | Format::Npm | Format::Image => package,
            Format::Pypi => package.file("kit.py", &format!("# {code}\n")),
            // Other artifacts can have it as their parent.
            Format::Maven => package
                .manifest(&format!("<packaging>pom</packaging><description>{code}</description>")),
            Format::Go => package.file("kit.go", &format!("package kit // {code}\n")),
            Format::Gem => package.file("README.md", "# Kit\n"),
            Format::File => package.file("kit.bin", code),
        }
    }
}

/// Returns the ID of a package that a test has published.
pub fn sample_id(format: &str, name: &str) -> String {
    match format {
        "npm" => format!("npm:@acme/{name}"),
        "pypi" => format!("pypi:acme-{name}"),
        "maven" => format!("maven:com.acme:{name}"),
        "go" => format!("go:example.com/acme/{name}"),
        "file" => format!("file:acme/{name}"),
        _ => format!("gem:acme_{name}"),
    }
}

/// Returns everything that clients of a format can read about a package.
pub fn sample_paths(format: &str, name: &str) -> Vec<String> {
    let paths: &[&str] = match format {
        "npm" => &[
            "/npm/@acme%2fNAME",
            "/npm/@acme/NAME/-/NAME-1.0.0.tgz",
            "/npm/-/package/@acme%2fNAME/dist-tags",
        ],
        "pypi" => &[
            "/pypi/simple/acme-NAME/",
            "/pypi/files/acme-NAME/acme_NAME-1.0-py3-none-any.whl",
            "/pypi/files/acme-NAME/acme_NAME-1.0-py3-none-any.whl.metadata",
        ],
        "maven" => &[
            "/maven/com/acme/NAME/maven-metadata.xml",
            "/maven/com/acme/NAME/",
            "/maven/com/acme/NAME/1.0/NAME-1.0.pom",
            "/maven/com/acme/NAME/1.0/NAME-1.0.pom.sha1",
        ],
        "go" => &[
            "/go/example.com/acme/NAME/@v/list",
            "/go/example.com/acme/NAME/@latest",
            "/go/example.com/acme/NAME/@v/v1.0.0.mod",
            "/go/example.com/acme/NAME/@v/v1.0.0.zip",
        ],
        "file" => &[
            "/files/acme/NAME/1.0.0/NAME.bin",
            "/files/acme/NAME/1.0.0/SHA256SUMS",
            "/files/acme/NAME/latest/NAME.bin",
        ],
        _ => &[
            "/gems/info/acme_NAME",
            "/gems/gems/acme_NAME-1.0.0.gem",
            "/gems/quick/Marshal.4.8/acme_NAME-1.0.0.gemspec.rz",
            "/gems/api/v1/gems/acme_NAME/owners.yaml",
            "/gems/api/v1/versions/acme_NAME.json",
        ],
    };
    paths.iter().map(|path| path.replace("NAME", name)).collect()
}

/// A small image for one platform. Each seed has other content.
pub fn small_image(seed: u64) -> ImageContent {
    ImageContent::random(&mut fastrand::Rng::with_seed(seed), 2, 1000)
}

/// A small image for two platforms.
pub fn small_index(seed: u64) -> ImageContent {
    ImageContent::index(vec![small_image(seed), small_image(seed + 1)])
}

/// Returns a prerelease as the registry lists it.
pub fn prerelease(format: &str, number: u8) -> String {
    match format {
        "npm" => format!("2.0.0-rc.{number}"),
        "pypi" => format!("2.0.0rc{number}"),
        "maven" => format!("2.{number}-SNAPSHOT"),
        "go" => format!("v1.0.1-0.2026122210150{number}-abcdef12345{number}"),
        _ => format!("2.0.0.rc{number}"),
    }
}

/// Returns where builds get a version. Those of Go may need only its `go.mod`.
pub fn kit_address(format: &str, version: &str) -> String {
    match format {
        "npm" => format!("/npm/@acme/kit/-/kit-{version}.tgz"),
        "pypi" => format!("/pypi/files/acme-kit/acme_kit-{version}-py3-none-any.whl"),
        "maven" => format!("/maven/com/acme/kit/{version}/kit-{version}.pom"),
        "go" => format!("/go/example.com/acme/kit/@v/{version}.mod"),
        "file" => format!("/files/acme/kit/{version}/kit.bin"),
        _ => format!("/gems/gems/acme_kit-{version}.gem"),
    }
}

/// A small archive that documents `anvils`, with more files.
pub fn docs_archive(files: &[(&str, &str)]) -> Bytes {
    let page = Tar::new().file("anvils/index.html", b"<title>Anvils</title>");
    let tar = files.iter().fold(page, |tar, (path, content)| tar.file(path, content.as_bytes()));
    tar.tarball().into()
}

/// Returns a list in CycloneDX, from package URLs such as `pkg:npm/lodash@4.17.15` or `pkg:deb/debian/libc6@2.36-9?distro=debian-99&upstream=glibc`.
pub fn cyclonedx(urls: &[&str]) -> Value {
    let components = urls.iter().map(|url| {
        let path = url.split('?').next().unwrap_or_default();
        let last = path.rsplit('/').next().unwrap_or_default();
        let (name, version) = last.split_once('@').unwrap_or((last, ""));
        // As with a scanner, a package without `upstream` is its own source.
        let source = json!([{"name": "aquasecurity:trivy:SrcName", "value": name}]);
        json!({"type": "library", "name": name, "version": version, "purl": url, "properties": source})
    });
    json!({
        "bomFormat": "CycloneDX",
        "specVersion": "1.6",
        "version": 1,
        "components": Vec::from_iter(components),
    })
}

impl Client {
    /// Publishes a [`TestPackage::sample`].
    pub async fn publish_sample(&self, format: &str, name: &str) -> Answer {
        self.publish(&TestPackage::sample(format, name)).await
    }

    /// Publishes a version such as `1.0.0`. Go gets a `v` before it.
    pub async fn publish_version(&self, id: &str, version: &str) -> Answer {
        let Some(name) = id.strip_prefix("image:") else {
            return self.publish(&TestPackage::with_code(id, version, OUR_CODE)).await;
        };
        let image = self.image(name);
        let begun = image.send(Method::POST, "blobs/uploads/", None, &[]).await;
        if begun.status < 300 {
            image.push(version, &small_image(1)).await;
        }
        begun
    }

    /// Like [`Client::publish_version`], but panics unless that succeeds.
    pub async fn must_publish(&self, id: &str, version: &str) {
        let answer = self.publish_version(id, version).await;
        assert!(answer.status < 300, "{id} {version}: {}", answer.text());
    }

    pub async fn store_docs(&self, version: &str, archive: impl Into<Bytes>) -> Answer {
        let path = format!("/api/v1/crates/{version}/docs");
        self.send(Method::PUT, &path, Some(archive.into())).await
    }
}
