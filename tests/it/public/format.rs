//! A project does not notice that it gets smaller documents than the public registry has.

use cratekeeper_tests::{NpmPackage, NpmUpstream, PackageUser, mirroring_npm};
use serde_json::json;

use super::clients::{Office, write_app};

/// For each package manager, a command that resolves the project, and its lock file.
const LOCKING: [(&str, &str, &str); 5] = [
    ("npm", "npm install", "package-lock.json"),
    ("npm11", "npm11 install --package-lock-only", "package-lock.json"),
    ("pnpm", "pnpm install --lockfile-only", "pnpm-lock.yaml"),
    ("yarn1", "yarn1 install --ignore-scripts", "yarn.lock"),
    ("yarn4", "touch yarn.lock && yarn4 install --mode=update-lockfile", "yarn.lock"),
];

#[tokio::test(flavor = "multi_thread")]
async fn clients_write_the_same_lock_files_as_without_the_mirror() {
    let upstream = NpmUpstream::start().await;
    add_packages(&upstream);
    let cluster = mirroring_npm(1, &upstream).start().await;
    let Some(inside) = Office::open(&cluster).await else {
        return;
    };
    let office = inside.with(&upstream.url());
    let direct_url = format!("{}/", upstream.url());
    let mirror_url = format!("{}/npm/", cluster.public_url);
    for (program, command, file) in LOCKING {
        let lock = async |user: &PackageUser| {
            write_app(user, &json!({"@kit/tool": "^1", "old": "^0.2.0"}));
            user.ok(&format!("cd app && {command}")).await;
            read(user, file)
        };
        let direct = office.user_of(&direct_url, &format!("{program}-direct"), "unused");
        let mirrored = office.user(program, &cluster.admin_token);
        let (expected, written) = tokio::join!(lock(&direct), lock(&mirrored));
        assert!(written.contains("native"), "{program}: {written}");
        assert_eq!(written.replace(&mirror_url, &direct_url), expected, "{program}");
        if program == "npm" {
            assert_eq!(read(&mirrored, "node_modules/@kit/tool/built"), "8.1\n");
        }
    }
}

fn read(user: &PackageUser, file: &str) -> String {
    let text = std::fs::read_to_string(user.home().join("app").join(file));
    text.unwrap_or_else(|error| panic!("{file}: {error}"))
}

/// Together, they have the fields that lock files contain, and old versions with the oddities of the public registry.
fn add_packages(upstream: &NpmUpstream) {
    let script = "echo $npm_package_config_library > built";
    let tool = NpmPackage::new("@kit/tool", "1.0.0")
        .file("cli.js", "")
        .field("bin", json!({"tool": "cli.js"}))
        .field("config", json!({"library": "8.1"}))
        .field("scripts", json!({"postinstall": script, "test": "false"}))
        .field("license", "MIT")
        .field("funding", "https://example.com/")
        .field("engines", json!({"node": ">=4"}))
        .field("devDependencies", json!({"missing": "1"}))
        .field("optionalDependencies", json!({"native": "1"}))
        .field("peerDependencies", json!({"old": "*", "missing": "*"}))
        .field("peerDependenciesMeta", json!({"missing": {"optional": true}}));
    upstream.add(&tool);
    let native = NpmPackage::new("native", "1.0.0")
        .field("os", json!(["linux"]))
        .field("cpu", json!(["s390x"]))
        .field("libc", json!(["musl"]));
    upstream.add(&native);
    for version in ["0.1.0beta", "0.1.0", "0.2.0"] {
        let old = NpmPackage::new("old", version)
            .field("license", json!({"type": "MIT", "url": "https://example.com/"}))
            .field("directories", json!({"bin": "./bin"}))
            .field("deprecated", "Use \"new\"");
        upstream.add(&old);
    }
    upstream.edit("old", |document| {
        let used = document["versions"]["0.2.0"]["dist"].as_object_mut();
        used.expect("an object").remove("integrity");
        document["versions"]["0.1.0"]["dist"] = json!({"tarball": "http://example.net/old.tar.gz"});
        let times = document["time"].as_object_mut();
        times.expect("an object").remove("0.1.0");
    });
}
