//! A registry with content like that of a company: a crate with a long readme, 300 versions and 60 dependencies, its dependents, crates that
//! are hard to show, and an image with many tags.

use cratekeeper_tests::{Client, Cluster, ImageContent, Package};
use futures::{StreamExt, stream};
use reqwest::Method;
use serde_json::json;

/// The longest name that a crate can have.
pub(super) const LONG_NAME: &str =
    "an-unusually-long-name-that-has-as-many-letters-as-one-can-have1";
const README: &str = include_str!("anvils.md");
const CHANGELOG: &str = "# Changelog\n\n## 3.0.0\n\n### Breaking\n- Anvils need a label.\n\n### Added\n\
                         - `drop_from` returns the time until the anvil lands.\n";
const LOGO: &str = "<svg xmlns='http://www.w3.org/2000/svg' viewBox='0 0 240 120'>\
                    <path fill='#9c4118' d='M20 30h200l-40 30h-40v30h30v20H70V90h30V60H60z'/></svg>";
const CODE: &str = r#"//! Heavy things that fall on purpose.

/// An anvil, with its weight in kilograms.
pub struct Anvil<'a> {
    weight: f64,
    label: Option<&'a str>,
}

impl Anvil<'_> {
    /// Drops the anvil, and returns the time until it lands.
    pub fn drop_from(&self, height: u32) -> f64 {
        assert!(self.weight > 0.0, "too light: {:?}", self.label);
        (2.0 * f64::from(height) / 9.81).sqrt() /* seconds */
    }
}
"#;
const NORMAL: &str = "anyhow arc-swap async-trait axum base64 bitflags bytes chrono clap crossbeam dashmap either \
     fastrand flate2 futures hashbrown hex http hyper indexmap itertools libc log memchr metrics \
     mime nom num-traits once_cell parking_lot percent-encoding rand rayon regex reqwest semver \
     serde_json sha2 smallvec tempfile thiserror tokio toml tracing url uuid";
const DEV: &str = "assert_cmd criterion insta proptest serial_test trybuild wiremock";
const BUILD: &str = "cc prost-build";

/// Publishes everything. Returns the client of alice, who owns it.
pub(super) async fn publish(cluster: &Cluster) -> Client {
    let admin = cluster.admin();
    let alice = admin.publisher("alice").await;
    admin.publisher("bob").await;
    for name in ["iron", "coal"] {
        let package = Package::new(name, "1.4.2").description("What anvils are made of");
        alice.publish(&package).await.expect_ok(name);
    }
    alice.publish(&Package::new("anvils", "0.0.1")).await.expect_ok("the first version");
    let older = (2..300).map(|number| {
        let (major, minor, patch) = (number / 100, number / 10 % 10, number % 10);
        Package::new("anvils", &format!("{major}.{minor}.{patch}"))
    });
    let publisher = &alice;
    let publishing = stream::iter(older).for_each_concurrent(8, |package| async move {
        publisher.publish(&package).await.expect_ok("an older version");
    });
    publishing.await;
    alice.publish(&anvils(&cluster.index())).await.expect_ok("the newest version");
    alice.delete("/api/v1/crates/anvils/2.9.9/yank").await.expect_ok("a yank");
    let (path, reason) =
        ("/api/v1/crates/anvils/1.0.1", r#"{"reason":"It contained the key to the forge."}"#);
    admin.send(Method::DELETE, path, Some(reason.into())).await.expect_ok("a removal");
    for (version, times) in [("3.0.0", 5), ("2.9.8", 3), ("1.2.3", 1)] {
        let tarball = format!("/api/v1/crates/anvils/{version}/download");
        for _ in 0..times {
            alice.get(&tarball).await.expect_ok("a download");
        }
    }
    add_team_and_pipeline(&admin, &alice).await;
    let users = Some(r#"{"users":["bob","team:smiths"]}"#.into());
    alice.send(Method::PUT, "/api/v1/crates/anvils/owners", users).await.expect_ok("another owner");
    neighbors(&alice, &cluster.index()).await;
    push_images(&admin).await;
    alice
}

/// A signed image with a tag for each of 70 commits, and one whose tag was removed.
async fn push_images(admin: &Client) {
    let random = &mut fastrand::Rng::with_seed(1);
    let content = ImageContent::random(random, 3, 10_000);
    let server = admin.image("forge/server");
    server.push("latest", &content).await;
    let signature = ImageContent::about(&content, "application/vnd.example.signature", b"signed");
    server.push(&signature.digest(), &signature).await;
    for number in 0..70 {
        let tag = format!("git-c0ffee{number:03}");
        server.push_manifest(&tag, &content).await.expect_status(201);
    }
    let old = admin.image("forge/old");
    old.push("1.0.0", &content).await;
    old.delete("manifests/1.0.0").await.expect_status(202);
}

/// A team with bob, and a pipeline that can publish `anvils`.
async fn add_team_and_pipeline(admin: &Client, alice: &Client) {
    let team = "/api/v1/teams/smiths";
    let groups = Some(r#"{"groups":["forge","rust-dev"]}"#.into());
    admin.send(Method::PUT, team, groups).await.expect_ok("a team");
    let member = format!("{team}/members/bob");
    admin.send(Method::PUT, &member, None).await.expect_ok("a member");
    let claims = json!({ "project_path": "forge/anvils", "ref_protected": "true" });
    let trust = json!({ "login": "gitlab.forge.anvils", "issuer": "gitlab", "claims": claims, "crates": ["anvils"] });
    alice.post("/api/v1/trusts", &trust).await.expect_ok("a pipeline");
}

/// The newest version of `anvils`.
fn anvils(index: &str) -> Package {
    let tables = |kind: &str, names: &str| -> String {
        let names = names.split_whitespace();
        names.map(|name| format!("[{kind}.{name}]\nversion = \"1\"\n\n")).collect()
    };
    Package::new("anvils", "3.0.0")
        .description("Heavy things that fall on purpose, and the physics of what they meet")
        .package_lines("readme = \"README.md\"\nrust-version = \"1.85\"")
        .package_lines("repository = \"https://git.example.com/forge/anvils\"")
        .package_lines("documentation = \"https://docs.example.com/anvils\"")
        .package_lines("keywords = [\"iron\", \"heavy\", \"physics\"]")
        .tables("[features]\ndefault = [\"std\"]\nstd = [\"alloc\"]\nalloc = []\nfire = []\n")
        .depends_on("iron", "1.4", index)
        .depends_on("coal", "1", index)
        .tables("[dependencies.serde]\nversion = \"1\"\nfeatures = [\"derive\"]\noptional = true\n")
        .tables(&tables("dependencies", NORMAL))
        .tables(&tables("dev-dependencies", DEV))
        .tables(&tables("build-dependencies", BUILD))
        .tables(&tables("target.'cfg(unix)'.dependencies", "nix rustix"))
        .source(CODE)
        .file("README.md", README.as_bytes())
        .file("CHANGELOG.md", CHANGELOG.as_bytes())
        .file("docs/logo.svg", LOGO.as_bytes())
        .file("data/impact.bin", b"\0\x01\x02 not a text")
        .file("src/main.rs", b"fn main() {\n    println!(\"Look up!\");\n}\n")
}

/// Crates that depend on `anvils`, and crates that are hard to show.
async fn neighbors(alice: &Client, index: &str) {
    let wide = "https://docs.example.com/".to_owned() + &"a-description-without-spaces-".repeat(12);
    let packages = [
        Package::new("forge", "0.3.1").depends_on("anvils", "3", index),
        Package::new("road-works", "12.0.0").depends_on("anvils", ">=1.2, <4", index),
        Package::new("retired", "1.0.0").description("Replaced by anvils"),
        Package::new(LONG_NAME, "1.0.0-beta.1+linux").description(&wide),
    ];
    for package in &packages {
        alice.publish(package).await.expect_ok(&package.name);
    }
    alice.delete("/api/v1/crates/retired/1.0.0/yank").await.expect_ok("a yank");
}
