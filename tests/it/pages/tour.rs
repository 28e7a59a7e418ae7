//! Visits every page once, for all tests that judge what pages contain and load. `CRATEKEEPER_PICTURES=DIR` also saves pictures of them.
//! `CRATEKEEPER_AXE=FILE` also applies the rules of axe-core, from its `axe.min.js`.

use std::fs;
use std::path::PathBuf;
use std::time::{Duration, Instant};

use cratekeeper_tests::{
    Browser, Client, Cluster, ENTER, FORMATS, NpmPackage, NpmUpstream, OsvDatabase, OsvReport,
    Package, PypiUpstream, Reply, Setup, Upstream, Visitor, WebhookReceiver, Wheel, cyclonedx,
    mirrored_crate_path, mirroring_crates,
};
use reqwest::Method;
use serde_json::{Value, json};
use tokio::sync::OnceCell;

use super::invitations::invite;
use super::sign_in;
use super::site::{self, LONG_NAME};
use crate::audit::settled_audit;

const ACCESSIBLE: &str = include_str!("accessible.js");
/// Each theme and each width of the screen is checked once, because colors do not depend on the width.
const CHECKED: [(&str, u64); 3] = [("light", 1280), ("light", 768), ("dark", 320)];
const PICTURED: [(&str, u64); 6] = [
    ("light", 1920),
    ("light", 1280),
    ("dark", 1280),
    ("light", 768),
    ("light", 360),
    ("dark", 360),
];
/// Pictures of longer pages are cut.
const PICTURE_HEIGHT_MAX: u64 = 8_000;

/// Page of a mirrored crate.
const ROCKETS: &str = "/upstream/crates-io/rockets";

/// Pages for everyone, with names for their pictures.
const PUBLIC: &[(&str, &str)] = &[
    ("home", "/"),
    ("search", "/search?q=anvils"),
    ("search-typo", "/search?q=anvlis"),
    ("search-none", "/search?q=no+such+thing"),
    ("crate", "/crates/anvils"),
    ("crate-yanked", "/crates/anvils/2.9.9"),
    ("crate-removed", "/crates/anvils/1.0.1"),
    ("crate-retired", "/crates/retired"),
    ("versions", "/crates/anvils/versions"),
    ("versions-older", "/crates/anvils/versions?page=3"),
    ("changes", "/crates/anvils/diff/2.9.8...3.0.0"),
    ("changes-backward", "/crates/anvils/diff/3.0.0...2.9.8"),
    ("changes-file", "/crates/anvils/diff/2.9.8...3.0.0/src/lib.rs"),
    ("changes-removed", "/crates/anvils/diff/1.0.1...3.0.0"),
    ("dependencies", "/crates/anvils/3.0.0/dependencies"),
    ("documentation-none", "/crates/retired/1.0.0/docs"),
    ("dependencies-none", "/crates/retired/1.0.0/dependencies"),
    ("dependents", "/crates/anvils/reverse_dependencies"),
    ("dependents-none", "/crates/forge/reverse_dependencies"),
    ("downloads", "/crates/anvils/downloads"),
    ("downloads-none", "/crates/forge/downloads"),
    ("crate-history", "/crates/anvils/history"),
    ("code", "/crates/anvils/3.0.0/code"),
    ("file", "/crates/anvils/3.0.0/code/src/lib.rs"),
    ("file-image", "/crates/anvils/3.0.0/code/docs/logo.svg"),
    ("file-binary", "/crates/anvils/3.0.0/code/data/impact.bin"),
    ("user", "/users/alice"),
    ("user-without-crates", "/users/bob"),
    ("team", "/teams/smiths"),
    ("me-signed-out", "/me"),
    ("setup", "/setup"),
    ("setup-maven", "/setup?format=maven"),
    ("sign-in", "/login?next=/crates/anvils"),
    ("mirrors", "/mirrors"),
    ("mirrored", ROCKETS),
    ("mirrored-versions", "/upstream/crates-io/rockets?tab=versions"),
    ("mirrored-blocked", "/upstream/crates-io/rockets?version=1.0.0"),
    ("mirrored-changes", "/upstream/crates-io/rockets/diff/1.1.0...1.2.0"),
    ("search-mirrored", "/search?q=rockets"),
    ("public-refused", "/upstream/npm/@types/diff"),
    ("public-usable", "/upstream/npm/@types/diff?version=1.0.0"),
    ("public-python", "/upstream/pypi/Anvil.Tools"),
    ("public-python-files", "/upstream/pypi/anvil-tools?tab=files"),
    ("image", "/packages/image:forge/server"),
    ("image-tags", "/packages/image:forge/server?tab=versions"),
    ("image-older", "/packages/image:forge/server?before=git-c0ffee010"),
    ("image-contents", "/packages/image:forge/server?tab=contents"),
    ("image-history", "/packages/image:forge/server?tab=history"),
    ("image-history-of-tag", "/packages/image:forge/server?tab=history&tag=latest"),
    ("image-without-tags", "/packages/image:forge/old"),
    ("search-images", "/search?q=forge+format:image"),
    ("search-no-images", "/search?q=anvlis+format:image"),
    ("package", "/packages/npm:@forge/ui"),
    ("package-version", "/packages/npm:@forge/ui?version=1.0.0"),
    ("package-versions", "/packages/npm:@forge/ui?tab=versions"),
    ("package-dependencies", "/packages/npm:@forge/ui?tab=dependencies"),
    ("package-dependents", "/packages/npm:@forge/ui?tab=dependents"),
    ("package-files", "/packages/pypi:acme-kit?tab=files"),
    ("package-changes", "/packages/npm:@forge/ui?tab=changes"),
    ("package-file", "/packages/npm:@forge/ui?tab=files&path=package.json"),
    ("package-history", "/packages/npm:@forge/ui?tab=history"),
    ("search-packages", "/search?q=format:npm"),
    ("package-python", "/packages/pypi:acme-kit"),
    ("package-maven", "/packages/maven:com.acme:kit"),
    ("package-go", "/packages/go:example.com/acme/kit"),
    ("package-ruby", "/packages/gem:acme_kit"),
    ("package-plain", "/packages/file:firmware/pump"),
    ("package-plain-files", "/packages/file:firmware/pump?tab=files"),
    ("search-python", "/search?q=format:pypi"),
    ("user-with-packages", "/users/admin"),
    ("error-missing", "/crates/no-such-crate"),
    ("error-signed-out", "/admin/cluster"),
];

/// What was seen on a page.
pub(super) struct Seen {
    pub(super) name: String,
    pub(super) path: String,
    /// What keeps people from using it.
    pub(super) problems: Vec<String>,
    /// Everything that was loaded. Addresses of the registry have no scheme and host.
    pub(super) requests: Vec<String>,
    /// Errors that the browser has logged.
    pub(super) errors: Vec<String>,
    /// Size of its HTML.
    pub(super) bytes: u64,
    /// The shortest time in which the node has sent it.
    pub(super) node_time: Duration,
}

impl Seen {
    pub(super) fn is_about_package(&self) -> bool {
        self.path.starts_with("/crates/") || self.path.starts_with("/packages/")
    }
}

/// Visits all pages with the first call.
pub(super) async fn pages() -> &'static [Seen] {
    static PAGES: OnceCell<Vec<Seen>> = OnceCell::const_new();
    PAGES.get_or_init(visit_all).await
}

async fn visit_all() -> Vec<Seen> {
    let (upstream, npm) = (Upstream::start().await, NpmUpstream::start().await);
    for version in ["1.0.0", "2.0.0"] {
        npm.add(&NpmPackage::new("@types/diff", version));
    }
    let python = PypiUpstream::start().await;
    python.add(&Wheel::new("anvil-tools", "1.0"));
    let issuer = toml::toml! { url = "https://gitlab.example.com" };
    let chat = WebhookReceiver::start().await;
    chat.reply(Some(Reply::status(503)));
    let setup = mirroring_crates(1, &upstream)
        .set("upstream.npm", npm.settings())
        .set("upstream.pypi", python.settings())
        .set("issuer.gitlab", issuer)
        .set("webhook.chat", chat.chat_settings())
        .set("packages.formats", [&["image", "file"], &FORMATS[..]].concat());
    let cluster = setup.start().await;
    let mut tour = Tour {
        browser: Browser::start(&cluster.scratch).await,
        visitor: Visitor::new(&cluster.public_url),
        url: cluster.public_url.clone(),
        pictures: std::env::var_os("CRATEKEEPER_PICTURES").map(PathBuf::from),
        check: check(),
        seen: Vec::new(),
    };
    tour.visit("home-empty", "/").await;
    tour.visit("search-empty", "/search").await;
    tour.visit("search-no-packages-yet", "/search?q=format:pypi").await;
    let alice = site::publish(&cluster).await;
    use_rockets(&cluster, &upstream).await;
    publish_packages(&cluster.admin()).await;
    for (name, path) in PUBLIC {
        tour.visit(name, path).await;
    }
    tour.visit("crate-long-name", &format!("/crates/{LONG_NAME}")).await;
    tour.visit_as_owner(alice.token()).await;
    tour.visit_as_administrator(&cluster).await;
    tour.visit_closed_registry().await;
    tour.seen
}

fn check() -> String {
    let Some(path) = std::env::var_os("CRATEKEEPER_AXE") else {
        return ACCESSIBLE.to_owned();
    };
    let axe = fs::read_to_string(path).expect("CRATEKEEPER_AXE names a file");
    format!(
        "if (!window.axe) {{ {axe}\n }}
         const own = (() => {{ {ACCESSIBLE} }})();
         return window.axe.run().then((found) => own.concat(found.violations.map((it) => `${{it.id}}: ${{it.nodes[0].html.slice(0, 150)}}`)));"
    )
}

/// Downloads a mirrored crate. Then rules refuse one of its versions, and one of a public package.
async fn use_rockets(cluster: &Cluster, upstream: &Upstream) {
    let (client, versions) = (cluster.admin(), ["1.0.0", "1.1.0"]);
    for version in ["1.0.0", "1.1.0", "1.2.0"] {
        upstream.add(&Package::new("rockets", version));
    }
    for version in versions {
        let path = mirrored_crate_path("rockets", version);
        client.get(&path).await.expect_ok("a mirrored crate");
    }
    let refused = json!({ "crate": "rockets", "version": "<1.1" });
    let untested = json!({ "package": "npm:@types/diff", "version": ">=2" });
    let rules = json!([
        { "name": "they explode", "deny": refused },
        { "name": "not tested yet", "hide": untested },
    ]);
    client.set_rules(rules).await;
    client.get(&mirrored_crate_path("rockets", "1.0.0")).await.expect_status(403);
}

/// Publishes a package of each format. One of them has several versions, and another one needs it.
async fn publish_packages(admin: &Client) {
    let app = NpmPackage::new("@forge/app", "1.0.0");
    let app = app.field("dependencies", json!({"@forge/ui": "^1.1.0"}));
    admin.publish(&app).await.expect_ok("another package");
    for version in ["1.0.0", "1.1.0", "1.2.0"] {
        let readme = "# Buttons\n\n```js\nimport { Button } from \"@forge/ui\"\n```\n";
        let package = NpmPackage::new("@forge/ui", version)
            .field("license", "MIT")
            .field("dependencies", json!({"@forge/app": version, "react": "^18"}))
            .field("repository", "git@git.example.com:forge/ui.git")
            .file("README.md", readme);
        admin.publish(&package).await.expect_ok(version);
    }
    for format in ["pypi", "maven", "go", "gem"] {
        admin.publish_sample(format, "kit").await.expect_success();
    }
    for name in ["pump.bin", "Release%20notes.txt"] {
        let path = format!("/files/firmware/pump/2.1.0/{name}");
        admin.send(Method::PUT, &path, Some(name.into())).await.expect_status(201);
    }
    let yank = json!({"yanked": true, "message": "leaks sockets"}).to_string();
    let path = "/api/v1/package/version?id=npm:@forge/ui&version=1.0.0";
    admin.send(Method::PATCH, path, Some(yank.into())).await.expect_ok("a yank");
}

struct Tour {
    browser: Browser,
    /// The same visitor without a browser.
    visitor: Visitor,
    url: String,
    /// Directory for pictures.
    pictures: Option<PathBuf>,
    /// The script that finds problems.
    check: String,
    seen: Vec<Seen>,
}

impl Tour {
    async fn visit_as_owner(&mut self, token: &str) {
        self.sign_in(token).await;
        self.visit("home-signed-in", "/").await;
        self.visit("versions-owner", "/crates/anvils/versions").await;
        self.visit("settings", "/crates/anvils/settings").await;
        self.visit("error-forbidden", "/admin/cluster").await;
        self.visit("problems-owner", "/me/problems").await;
        self.visit("me", "/me").await;
        self.browser.tab_to("Create a token for this computer").await;
        self.browser.press(&ENTER.to_string()).await;
        self.browser.wait_text("Your new token").await;
        self.look("me-new-token", "/setup").await;
    }

    async fn visit_as_administrator(&mut self, cluster: &Cluster) {
        self.sign_in(&cluster.admin_token).await;
        self.visit("cluster", "/admin/cluster").await;
        let image = "/packages/image:forge/server";
        self.visit("image-owner", image).await;
        let package = "/packages/npm:@forge/ui";
        self.visit("package-owner", package).await;
        self.visit("package-versions-owner", &format!("{package}?tab=versions")).await;
        self.visit("package-settings", &format!("{package}?tab=settings")).await;
        self.visit("me-for-npm", "/me?format=npm").await;
        self.visit("image-settings", &format!("{image}?tab=settings")).await;
        let users = format!("{ROCKETS}?tab=users");
        self.visit("mirrored-with-users", &users).await;
        self.visit("mirror-administrator", "/mirrors/crates-io").await;
        self.visit("history", "/admin/history").await;
        self.visit("history-filtered", "/admin/history?account=bob&type=crate_created").await;
        self.visit("history-today", "/admin/history?when=today&type=rights").await;
        self.storage(cluster).await;
        self.visit("problems", "/admin/problems").await;
        self.visit("accounts", "/admin/accounts").await;
        self.visit("account-with-packages", "/admin/accounts/admin").await;
        self.visit("account", "/admin/accounts/bob?owner=team:smiths").await;
        self.visit("teams", "/teams").await;
        self.visit("team-administrator", "/teams/smiths").await;
        self.visit("trusts", "/admin/trusts").await;
        self.visit("limits-public", "/admin/limits").await;
        self.visit("webhooks", "/admin/webhooks").await;
        self.recall().await;
        self.accept_invitation().await;
    }

    /// Applies a rule and fills a quota. Later pages show that, too.
    async fn storage(&mut self, cluster: &Cluster) {
        self.visit("storage-without-rules", "/storage?team=smiths").await;
        let file = cluster.scratch.path().join("rules.toml");
        let rules = r#"rule = [{ name = "commits", packages = ["image:*"], tags = "git-*", keep = 2, unused = "7d" }]"#;
        fs::write(&file, rules).expect("it is writable");
        let path = file.to_str().expect("a text");
        cluster.cli("retention apply").arg(path).ok().await;
        cluster.cli("team quota smiths 1KiB").ok().await;
        self.visit("storage", "/storage").await;
        self.visit("image-storage", "/packages/image:forge/server?tab=storage").await;
    }

    /// Asks about a mirrored crate and own releases, and blocks an image with the keyboard.
    async fn recall(&mut self) {
        self.visit("recall-start", "/recall").await;
        self.visit("recall-invalid", "/recall?version=no/such/thing@@").await;
        let answer = "/recall?version=crates-io/rockets@1.1.0+anvils+image:forge/server@latest";
        self.visit("recall", answer).await;
        self.visit("recall-releases", &format!("{answer}&show=releases")).await;
        self.visit("recall-yank", &format!("{answer}&confirm=yank")).await;
        let image = "/recall?version=image:forge/server@latest";
        self.visit("recall-block", &format!("{image}&confirm=block")).await;
        let fill = "const form = document.querySelector('main form'); form.reason.value = 'SEC-77'; form.querySelector('.consent input').checked = true";
        self.browser.run(fill).await;
        self.browser.tab_to("Block images").await;
        self.browser.press(&ENTER.to_string()).await;
        self.browser.wait_text("Undo").await;
        self.look("recall-blocked", image).await;
        self.visit("image-blocked", "/packages/image:forge/server").await;
    }

    /// Gives the crate `anvils` a list with a finding and a gap, and dismisses the finding with the keyboard.
    async fn vulnerabilities(&mut self, admin: &Client) {
        let list =
            cyclonedx(&["pkg:npm/lodash@4.17.15", "pkg:deb/debian/libc6@2.40-1?distro=debian"]);
        let path = "/api/v1/package/sbom?id=anvils&version=1.0.0";
        admin.put_json(path, &list).await.expect_ok("a list");
        settled_audit(admin, "anvils", "1.0.0").await;
        self.visit("vulnerabilities-overview", "/vulnerabilities").await;
        let tab = "/crates/anvils/1.0.0/vulnerabilities";
        self.visit("vulnerabilities", tab).await;
        self.visit("vulnerabilities-each", &format!("{tab}?show=all&dismiss=GHSA-1")).await;

        let fill = "const { reason } = document.querySelector('#dismiss form'); reason.value = 'not reachable'; reason.focus()";
        self.browser.run(fill).await;
        self.browser.press(&ENTER.to_string()).await;
        self.browser.wait_text("is dismissed").await;
        // The form and its redirect do not count as requests of the page.
        self.browser.requests().await;
        self.look("vulnerabilities-dismissed", tab).await;
    }

    /// Opens the link as an invited person does. The script takes the invitation from it.
    async fn accept_invitation(&mut self) {
        let link = invite(&self.visitor, "jane").await;
        self.browser.requests().await;
        self.browser.open(&link).await;
        self.look("invitation", "/invitation").await;
        self.browser.tab_to("Accept the invitation").await;
        self.browser.press(&ENTER.to_string()).await;
        self.browser.wait_text("Welcome, jane").await;
        self.look("welcome", "/invitation").await;
    }

    /// Visits the pages of another registry that look different there: it has a sign-in provider, and only accounts may read it.
    async fn visit_closed_registry(&mut self) {
        let osv = OsvDatabase::start().await;
        osv.add(OsvReport::vulnerability("GHSA-1", "lodash", "4.17.21", "CRITICAL"));
        let setup = Setup::nodes(1)
            .set("policy.osv", osv.url())
            .set("sign_in.issuer", "https://login.example.com")
            .set("sign_in.client_id", "cratekeeper");
        let cluster = setup.start().await;
        self.url = cluster.public_url.clone();
        self.visitor = Visitor::new(&self.url);
        self.visit("sign-in-provider", "/login/token").await;
        let readers = Some(r#"{"readers":["admin"]}"#.into());
        let path = "/api/v1/limits/secret-*";
        cluster.admin().send(Method::PUT, path, readers).await.expect_ok("a reading limit");
        let admin = cluster.admin();
        admin.publish(&Package::new("anvils", "1.0.0")).await.expect_ok("a crate");
        let tarball = "/api/v1/crates/anvils/1.0.0/download";
        admin.get(tarball).await.expect_ok("a download");
        self.sign_in(&cluster.admin_token).await;
        self.visit("limits", "/admin/limits").await;
        self.vulnerabilities(&admin).await;
        self.visit("downloads-owner", "/crates/anvils/downloads").await;
    }

    async fn sign_in(&mut self, token: &str) {
        sign_in(&self.browser, &self.url, token).await;
        self.visitor = self.visitor.with_token(token);
    }

    async fn visit(&mut self, name: &str, path: &str) {
        // Discard what earlier pages have loaded.
        self.browser.requests().await;
        self.browser.errors().await;
        self.browser.open(&format!("{}{path}", self.url)).await;
        self.look(name, path).await;
    }

    /// Examines the page that the browser shows.
    async fn look(&mut self, name: &str, path: &str) {
        let browser = &self.browser;
        let requests = browser.requests().await.into_iter();
        let requests = requests.map(|url| url.strip_prefix(&self.url).unwrap_or(&url).to_owned());
        let requests: Vec<String> = requests.collect();
        // Some pages are errors themselves.
        let own_status = format!("{}{path} - Failed to load resource", self.url);
        let mut errors = browser.errors().await;
        errors.retain(|error| !error.starts_with(&own_status));
        let size = "return performance.getEntriesByType('navigation')[0].encodedBodySize";
        let bytes = browser.run(size).await.as_u64();

        let mut problems = Vec::new();
        let mut node_time = Duration::MAX;
        for (theme, width) in CHECKED {
            self.show(theme, width, 900).await;
            let found = browser.run(&self.check).await;
            let found = found.as_array().expect("a list of problems");
            let texts = found.iter().filter_map(Value::as_str);
            problems.extend(texts.map(|problem| format!("{theme}, {width} pixels: {problem}")));

            // With other work between them, one busy moment cannot delay all samples.
            let began = Instant::now();
            self.visitor.get(path).await;
            node_time = node_time.min(began.elapsed());
        }

        self.take_pictures(name).await;
        self.seen.push(Seen {
            name: name.to_owned(),
            path: path.to_owned(),
            problems,
            requests,
            errors,
            bytes: bytes.expect("a page has a size"),
            node_time,
        });
    }

    async fn show(&self, theme: &str, width: u64, height: u64) {
        self.browser.use_theme(theme).await;
        self.browser.resize(width, height).await;
    }

    async fn take_pictures(&self, name: &str) {
        let Some(directory) = &self.pictures else {
            return;
        };
        fs::create_dir_all(directory).expect("the directory for pictures is writable");
        for (theme, width) in PICTURED {
            self.show(theme, width, 900).await;
            let height = self.browser.run("return document.documentElement.scrollHeight").await;
            let height = height.as_u64().expect("a page has a height");
            self.browser.resize(width, height.min(PICTURE_HEIGHT_MAX)).await;
            let file = directory.join(format!("{name}-{theme}-{width}.png"));
            fs::write(file, self.browser.picture().await).expect("it is writable");
        }
    }
}
