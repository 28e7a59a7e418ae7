//! The upstreams of a registry that is frozen, and the changes that they go through.

use std::fs;

use cratekeeper_tests::Lists::Npm;
use cratekeeper_tests::{
    FileServer, Gem, GemUpstream, GoUpstream, ImageUpstream, MavenUpstream, NpmPackage,
    NpmUpstream, OsvDatabase, OsvReport, Package, PypiUpstream, Setup, Upstream, Wheel,
    checked_list, mirrored_crate_path, mirrored_index_path, npm_tarball_path, path_text,
    small_index, wait_until,
};
use reqwest::Method;
use serde_json::json;

use crate::closed_registries::offline;
use crate::frozen::folder::ADVISORIES;
use crate::frozen::script::Registry;

const ADVISORY: &str = "```toml
[advisory]
id = 'RUSTSEC-2021-0001'
package = 'engine'
aliases = ['CVE-2021-1']
[versions]
patched = ['>=2.0.0']
```

# A flaw in the engine
";

pub(super) struct Upstreams {
    crates: Upstream,
    /// Its crates arrive in a bundle.
    partner: Upstream,
    /// Its crates are imported.
    former: Upstream,
    npm: NpmUpstream,
    python: PypiUpstream,
    maven: MavenUpstream,
    go: GoUpstream,
    gems: GemUpstream,
    images: ImageUpstream,
    files: FileServer,
    osv: OsvDatabase,
}

impl Upstreams {
    pub(super) async fn start() -> Upstreams {
        let all = Upstreams {
            crates: Upstream::start().await,
            partner: Upstream::start().await,
            former: Upstream::start().await,
            npm: NpmUpstream::start().await,
            python: PypiUpstream::start().await,
            maven: MavenUpstream::start().await,
            go: GoUpstream::start().await,
            gems: GemUpstream::start().await,
            images: ImageUpstream::start().await,
            files: FileServer::start().await,
            osv: OsvDatabase::start().await,
        };
        for name in ["serde", "engine", "banned", "changed"] {
            all.crates.add(&Package::new(name, "1.0.0"));
        }
        all.former.add(&Package::new("imported", "1.0.0"));
        all.partner.add(&Package::new("gears", "1.0.0"));
        for name in ["left-pad", "worm", "banned", "undone", "flawed", "changed"] {
            all.npm.add(&NpmPackage::new(name, "1.0.0"));
        }
        all.python.add(&Wheel::new("requests", "1.0"));
        all.maven.publish("org.example:lib:1.0", &[]);
        all.go.publish("example.net/graph", "v1.0.0", &[]);
        all.gems.add(&Gem::new("rake", "1.0"));
        all.images.add("library/web", "1.0", &small_index(500));
        all.files.write("dists/stable/Release", "Suite: stable\n");
        all.files.write("dists/stable/Packages", "Package: tool\n".repeat(15_000));
        all.files.write("pool/main/t/tool_1.0_all.deb", "!<arch>\n\0a package");
        all.osv.add(OsvReport::malware("MAL-2026-1", "worm", &[]));
        all.osv.add(OsvReport::vulnerability("GHSA-1111", "lodash", "5.0.0", "HIGH"));
        all
    }

    /// Returns the settings of the nodes. The description gets those of the upstreams.
    pub(super) fn settings(&self, registry: &mut Registry) -> toml::Table {
        let upstreams = [
            ("crates-io", self.crates.settings()),
            ("partner", offline(self.partner.settings())),
            ("npm", self.npm.settings()),
            ("pypi", self.python.settings()),
            ("maven", self.maven.settings()),
            ("go", self.go.settings()),
            ("gems", self.gems.settings()),
            ("hub", self.images.settings()),
            ("debian", self.files.settings(Some("apt"))),
        ];
        for (name, settings) in upstreams {
            registry.description.settings.insert(format!("upstream.{name}"), settings.into());
        }
        registry.description.variables.insert("former".to_owned(), self.former.index());

        let source = registry.path(ADVISORIES);
        let folder = source.join("crates/engine");
        fs::create_dir_all(&folder).expect("the test's directory is writable");
        fs::write(folder.join("RUSTSEC-2021-0001.md"), ADVISORY).expect("it is writable");

        let mut settings = registry.description.settings.clone();
        settings.insert("policy.advisories".to_owned(), path_text(&source).into());
        settings.insert("policy.osv".to_owned(), self.osv.url().into());
        settings
    }

    /// Another registry mirrors the partner's crate, and exports it.
    pub(super) async fn import_bundle(&self, registry: &Registry) {
        let setup = Setup::nodes(1).set("upstream.partner", self.partner.settings());
        let other = setup.with_clocks_ahead(registry.calendar.ahead.whole_seconds()).start().await;
        let (admin, path) = (other.admin(), "/upstream/partner/crates/gears/1.0.0/download");
        wait_until("the mirror has the crate", async || admin.get(path).await.status == 200).await;
        admin.recorded("version_used", 1).await;

        let bundle = registry.path("partner.tar");
        let export = other.cli("upstream export --to").arg(&bundle);
        other.with_clock(export).ok().await;
        registry.cli("upstream import").arg(bundle).ok().await;
    }

    /// The upstream replaces a tarball, and the administrator accepts it.
    pub(super) async fn change_crate(&self, registry: &Registry) {
        let admin = registry.client("admin");
        let known = admin.get(&mirrored_index_path("changed")).await.expect_ok("an index file");
        self.crates.add(&Package::new("changed", "1.0.0").source("//! Published again.\n"));
        wait_until("the mirror notices the change", async || {
            let held = [("if-none-match", known.header("etag").expect("an ETag"))];
            let path = mirrored_index_path("changed");
            admin.try_send(Method::GET, &path, None, &held).await.expect("an answer");
            admin.history().await.iter().any(|event| event["type"] == "checksum_changed")
        })
        .await;
        registry.cli("upstream accept crates-io/changed@1.0.0").ok().await;
        admin.get(&mirrored_crate_path("changed", "1.0.0")).await.expect_success();
    }

    /// A version in use gets an advisory, another one new content, and a third one leaves the upstream and returns.
    pub(super) async fn change_npm_package(&self, registry: &mut Registry) {
        let admin = registry.client("admin");
        let [replaced, removed] = ["1.0.0", "1.1.0"].map(|it| NpmPackage::new("changed", it));
        self.npm.add(&removed);
        for package in [&replaced, &removed, &NpmPackage::new("flawed", "1.0.0")] {
            let path = npm_tarball_path(package);
            wait_until(&path, async || admin.get(&path).await.status == 200).await;
            registry.cluster().use_version(package).await;
        }
        let report = OsvReport::vulnerability("GHSA-2222", "flawed", "2.0.0", "HIGH");
        self.osv.add(report.field("aliases", json!(["CVE-2021-2"])));

        self.npm.add(&replaced.clone().file("fix.js", "a fix"));
        registry.cli("upstream accept npm/changed@1.0.0").ok().await;
        admin.get(&npm_tarball_path(&replaced)).await.expect_success();

        self.npm.remove(&removed);
        checked_list(&admin, &self.npm, "changed").await;
        registry.pass_minutes(16);
        checked_list(&admin, &self.npm, "changed").await;
        admin.recorded("public_version_removed", 1).await;
        self.npm.add(&removed);
        checked_list(&admin, &self.npm, "changed").await;
        registry.pass_minutes(16);
        Npm.list_with(&admin, "changed", &["1.0.0", "1.1.0"]).await;
        admin.recorded("public_version_restored", 1).await;
    }
}
