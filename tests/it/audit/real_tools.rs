//! What real tools write is read, and what the registry writes passes the schema of CycloneDX. The tools have no network.

use cratekeeper_tests::{ClientNetwork, PackageUser, installed_plugins};
use serde_json::Value;

use super::Registry;

const RELEASE: &str = "npm:@acme/app@1.0.0";

const DEBIAN_PACKAGES: &str = "Package: bsdutils\nStatus: install ok installed\nArchitecture: amd64\n\
    Source: util-linux (2.38.1-5)\nVersion: 1:2.38.1-5\n\n\
    Package: python3-six\nStatus: install ok installed\nArchitecture: all\nSource: six\nVersion: 1.16.0-4\n\n";
const SIX: &str = "/usr/lib/python3/dist-packages/six-1.16.0.egg-info/PKG-INFO";
const NPM_LOCK: &str = r#"{"name": "app", "version": "1.0.0", "lockfileVersion": 3, "packages": {
    "": {"name": "app", "version": "1.0.0", "dependencies": {"@types/node": "20.0.0"}},
    "node_modules/@types/node": {"version": "20.0.0", "resolved": "https://me:secret@npm.example/@types/node/-/node-20.0.0.tgz"}}}"#;
const UV_LOCK: &str = r#"version = 1
requires-python = ">=3.8"
[[package]]
name = "app"
version = "1.0.0"
source = { virtual = "." }
dependencies = [{ name = "idna" }]
[[package]]
name = "idna"
version = "3.6"
source = { registry = "https://python.example/simple" }
"#;

const COMMANDS: &str = "
    syft -q dir:root --override-default-catalogers image -o cyclonedx-json=syft.json -o cyclonedx-xml=syft.xml -o spdx-json=syft.spdx.json
    for format in cyclonedx spdx-json; do
        trivy rootfs -q --skip-db-update --skip-java-db-update --disable-telemetry --offline-scan --skip-version-check -f $format -o trivy.$format root
    done
    npm sbom --offline --package-lock-only --sbom-format cyclonedx > npm.json
    npm sbom --offline --package-lock-only --sbom-format spdx > npm.spdx.json
    uv export -q --offline --frozen --format cyclonedx1.5 > uv.json
    mvn -q -s settings.xml -Dmaven.repo.local=maven org.cyclonedx:cyclonedx-maven-plugin:2.9.1:makeBom";
const VALIDATION: &str = "
import sys
from cyclonedx.schema import SchemaVersion
from cyclonedx.validation.json import JsonStrictValidator
validator = JsonStrictValidator(SchemaVersion.V1_6)
for name in sys.argv[1:]:
    error = validator.validate_str(open(name).read())
    assert error is None, (name, error)
";

#[tokio::test]
async fn sboms_of_real_tools_are_read() {
    let registry = Registry::start(3).await;
    let (scratch, programs) = (&registry.cluster.scratch, ["syft", "trivy", "npm", "uv", "mvn"]);
    let Some(network) = ClientNetwork::new(scratch, &programs).await else {
        return;
    };
    let plain = network.user("ci").with("SYFT_CHECK_FOR_APP_UPDATE", "false");
    let java = format!("-Duser.home={} -XX:TieredStopAtLevel=1", plain.home().display());
    let user = plain.with("JAVA_TOOL_OPTIONS", &java);
    write_projects(&user);
    user.ok(COMMANDS).await;
    registry.publish("@acme/app", "1.0.0").await;

    let system = [
        "pkg:deb/debian/bsdutils@1:2.38.1-5?distro=debian-12&upstream=util-linux%402.38.1-5",
        "pkg:deb/debian/python3-six@1.16.0-4?distro=debian-12&upstream=six",
        "pkg:npm/JSONStream@1.0.0",
    ];
    // Only syft's SPDX shows that Debian has installed this one. trivy leaves it out itself.
    let with_six = [&system[..], &["pkg:pypi/six@1.16.0"]].concat();
    let npm = ["pkg:npm/%40types/node@20.0.0"];
    let maven = ["pkg:maven/commons-codec/commons-codec@1.17.0"];
    for (file, expected) in [
        ("syft.json", &with_six[..]),
        ("syft.xml", &with_six),
        ("syft.spdx.json", &system),
        ("trivy.cyclonedx", &system),
        ("trivy.spdx-json", &system),
        ("npm.json", &npm),
        ("npm.spdx.json", &npm),
        ("package-lock.json", &npm),
        ("uv.json", &["pkg:pypi/idna@3.6"]),
        ("target/bom.json", &maven),
        ("target/bom.xml", &maven),
    ] {
        let path = user.home().join(file).display().to_string();
        let answer = registry.succeeds(&["sbom", "upload", RELEASE, &path]).await;
        assert!(!answer.contains("cannot be checked"), "{file}: {answer}");

        registry.cluster.wait_converged().await;
        let download = registry.succeeds(&["sbom", "get", RELEASE]).await;
        assert_eq!(urls(&download), expected, "{file}");
        assert!(!download.contains("secret"), "{file}");
        user.write(&format!("downloads/{}", file.replace('/', "-")), download);
    }

    user.write("validation.py", VALIDATION);
    user.ok("python3 validation.py downloads/*").await;
}

/// Returns the package URLs in CycloneDX.
pub(super) fn urls(document: &str) -> Vec<String> {
    let parsed: Value = serde_json::from_str(document).expect("JSON");
    let components = parsed["components"].as_array().expect("a list").iter();
    let found = components.filter_map(|it| it["purl"].as_str());
    found.map(str::to_owned).collect()
}

fn write_projects(user: &PackageUser) {
    user.write("root/etc/os-release", "ID=debian\nVERSION_ID=\"12\"\n");
    user.write("root/etc/debian_version", "12.5\n");
    user.write("root/var/lib/dpkg/status", DEBIAN_PACKAGES);
    user.write("root/var/lib/dpkg/info/python3-six.list", format!("{SIX}\n"));
    let sums = format!("{}  {}\n", "0".repeat(32), &SIX[1..]);
    user.write("root/var/lib/dpkg/info/python3-six.md5sums", sums);
    let six = "Metadata-Version: 2.1\nName: six\nVersion: 1.16.0\n";
    user.write(&format!("root{SIX}"), six);
    let stream = r#"{"name": "JSONStream", "version": "1.0.0", "license": "MIT OR Apache-2.0"}"#;
    user.write("root/app/node_modules/JSONStream/package.json", stream);

    let app = r#"{"name": "app", "version": "1.0.0", "dependencies": {"@types/node": "20.0.0"}}"#;
    user.write("package.json", app);
    user.write("package-lock.json", NPM_LOCK);
    let project = "[project]\nname = \"app\"\nversion = \"1.0.0\"\ndependencies = [\"idna\"]\n";
    user.write("pyproject.toml", project);
    user.write("uv.lock", UV_LOCK);

    user.write("pom.xml", include_str!("../packages/maven/pom.xml"));
    let plugins = installed_plugins().display().to_string();
    let mirror = format!("<id>all</id><mirrorOf>*</mirrorOf><url>file://{plugins}</url>");
    let settings = format!("<settings><mirrors><mirror>{mirror}</mirror></mirrors></settings>");
    user.write("settings.xml", settings);
}
