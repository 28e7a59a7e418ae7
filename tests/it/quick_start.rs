//! The trials in README.md and docs/supply-chain/mirrors.md, in a network that contains only stand-ins for public registries.

use std::fs;
use std::os::unix::fs::symlink;

use cratekeeper_tests::{
    ClientNetwork, FileUpstream, GoUpstream, NpmPackage, NpmUpstream, OsvDatabase, Package,
    PackageUser, PypiUpstream, Scratch, Upstream, cratekeeper, pages, wait_for,
};
use tokio::task::JoinHandle;

use crate::docs::rustup_home;

/// Readers have more, but each client takes time, and Java would use the real home of this machine's user.
const PROGRAMS: &str = "npm node pip go sh cat mktemp setpriv";
/// Runs a program that `Dev` can stop, and that ends with the test.
const EXEC: &str = "echo $$ > pid && exec setpriv --pdeathsig KILL";
const ADVISORIES_READ: &str = "The advisories are read";

/// The reader's company has a package cache, and a registry with the same name as the trial. The advisories are out of reach.
#[tokio::test(flavor = "multi_thread")]
async fn the_quick_start_works_word_for_word() {
    let scratch = Scratch::new();
    let Some(offline) = ClientNetwork::new(&scratch, &["cargo"]).await else {
        return;
    };
    let cache = Upstream::start().await;
    cache.add(&Package::new("itoa", "1.0.0"));
    let reader = cargo_user(&offline, &cache).await;
    let settings = reader.ok("cat .cargo/*.toml").await.stdout;
    let [both, publish, three, kill, mirror, fetch] = blocks("README.md");

    let start = both.split('#').next().expect("the first command");
    let closed = format!("{start} --set registry.read_access=authenticated");
    let (single, greeting) = Dev::start(&reader, &closed, "--mirror all").await;
    let exports = indented(&greeting).join("\n");
    reader.ok(&format!("{exports}\n{publish}")).await;
    single.stop(&reader).await;

    let terminal = format!("{exports}\ncd tmp/*/app");
    let (cluster, nodes) = Dev::start(&reader, &three, "--mirror all").await;
    let third = nodes.lines().find(|line| line.starts_with("node-3 "));
    let pid = third.and_then(|line| line.rsplit(' ').next()).expect("a process ID");
    let status = reader.ok(&format!("{terminal}\n{}", kill.replace("PID", pid))).await.stdout;
    let words = Vec::from_iter(status.split_whitespace()).join(" ");
    assert!(words.contains("2 node-2") && words.contains("3 node-3"), "{status}");
    cluster.stop(&reader).await;

    let _online = offline.with(&cache.url());
    let (blocked, message) = Dev::start(&reader, &mirror, "let malware pass").await;
    blocked.stop(&reader).await;
    let remedy = indented(&message).pop().expect("a command");
    let supervised = remedy.replace("&& ", &format!("&& {EXEC} "));
    let (open, _) =
        Dev::start(&reader, &format!("cd /\n{supervised}"), "No malware is known").await;
    reader.ok(&format!("{terminal}\n{fetch}")).await;
    reader.ok(&format!("{terminal}\ncratekeeper upstream show crates-io")).await.says(&["itoa"]);
    open.stop(&reader).await;
    assert_eq!(reader.ok("cat .cargo/*.toml").await.stdout, settings);
}

async fn cargo_user(network: &ClientNetwork, cache: &Upstream) -> PackageUser {
    let mut user = network.user("a reader").with("RUSTUP_HOME", &rustup_home());
    if let Ok(toolchain) = std::env::var("RUSTUP_TOOLCHAIN") {
        user = user.with("RUSTUP_TOOLCHAIN", &toolchain);
    }
    let company = "[registries.crates]\nindex = 'sparse+http://127.0.0.1:1/'\ncredential-provider = ['false', 'company']\n";
    user.write(".cargo/config.toml", replacement(cache) + company);
    user.write(".cargo/credentials.toml", "registries.crates.token = 'company'\n");
    with_checkout(user, "--set policy.advisories=http://127.0.0.1:1/").await
}

fn replacement(cache: &Upstream) -> String {
    format!(
        "[source.crates-io]\nreplace-with = 'cache'\n[source.cache]\nregistry = '{}'\n",
        cache.index()
    )
}

/// Turns the home into a checkout in which the program is built. Its `scripts/run` adds these options.
async fn with_checkout(user: PackageUser, options: &str) -> PackageUser {
    let built = ".cache/cratekeeper/target/debug";
    user.write(
        "scripts/run",
        format!("#!/bin/sh\n{EXEC} {built}/cratekeeper dev \"$@\" {options}\n"),
    );
    user.ok(&format!("chmod +x scripts/run; mkdir -p bin tmp {built}")).await;
    symlink(cratekeeper(), user.home().join(built).join("cratekeeper")).expect("it is writable");
    user.ok(&format!("ln -s $(which {PROGRAMS}) bin")).await;

    let temporary = user.home().join("tmp").display().to_string();
    user.with("TMPDIR", &temporary)
}

/// Returns the lines that `dev` prints for pasting.
fn indented(output: &str) -> Vec<&str> {
    output.lines().filter(|line| line.starts_with("    ")).collect()
}

#[tokio::test(flavor = "multi_thread")]
async fn the_trial_of_mirrors_works_word_for_word() {
    let scratch = Scratch::new();
    let needed = Vec::from_iter(PROGRAMS.split(' ').chain(["curl", "script"]));
    let Some(empty) = ClientNetwork::new(&scratch, &needed).await else {
        return;
    };
    let public = PublicRegistries::start().await;
    let network = public.urls().iter().fold(empty, |network, url| network.with(url));
    let reader = public.reader(&network).await;
    let [start, connect, install, deny, refused, undo] = blocks("docs/supply-chain/mirrors.md");

    let (first, greeting) = Dev::start(&reader, &start, ADVISORIES_READ).await;
    let pypi = &public.pypi;
    for line in [
        format!("Mirror npm: {}/ (from npm, without its", public.npm.url()),
        format!("(from pip), with files from {}", pypi.files_url()),
        format!("Mirror maven: {}/ (from Maven)", public.others.url()),
        format!("Mirror crates-io: {} (from cargo)", public.crates.index()),
        format!("Mirror gems: {}/ (from Bundler)", public.others.url()),
        format!("Mirror go: {}/ (from go)", public.go.files.url()),
    ] {
        assert!(greeting.contains(&line), "no {line:?} in:\n{greeting}");
    }
    assert!(greeting.lines().count() <= 22, "{greeting}");
    assert!(!greeting.contains("SESAME"), "{greeting}");
    reader.ok("! grep -r SESAME cratekeeper-data --include '*.toml'").await;

    // All blocks share one terminal, in which the reader agrees to each question.
    let script = [connect.as_str(), &install, &deny, "echo Denied", &refused].join("\n");
    let outcome = reader.run(&in_terminal(&reader, &script)).await;
    let (_, refusal) =
        outcome.stdout.split_once("\nDenied").unwrap_or_else(|| panic!("{}", outcome.stdout));
    assert!(!outcome.success && refusal.contains("403"), "{refusal}");
    assert!(refusal.contains("the policy denies"), "{refusal}");
    let page = reader.ok("curl --fail --silent http://127.0.0.1:8080/mirrors").await;
    page.says(&["is-odd", "3.0.1"]);

    // Now the clients name this registry.
    first.stop(&reader).await;
    let (second, again) = Dev::start(&reader, &start, ADVISORIES_READ).await;
    assert_eq!(again.matches("(from the last start, ").count(), 3, "{again}");
    reader.ok("! grep -E 'upstream.(google|gradle)' cratekeeper-data/node-1/*.toml").await;
    reader.ok("pip download --no-deps pip").await;

    let path = connect.lines().next().expect("it sets PATH");
    reader.ok(&in_terminal(&reader, &format!("{path}\n{undo}"))).await;
    reader.ok("! grep -F 127.0.0.1:8080/ .npmrc").await;
    second.stop(&reader).await;
}

/// Returns the first blocks of commands of a page.
fn blocks<const COUNT: usize>(path: &str) -> [String; COUNT] {
    let page = pages().into_iter().find(|page| page.path == path).expect("the page");
    std::array::from_fn(|at| page.blocks[at].commands.clone())
}

/// Returns a command that runs a script with a terminal, and answers `y` to its questions.
fn in_terminal(reader: &PackageUser, script: &str) -> String {
    reader.write("commands.sh", format!("PATH=\"$HOME/bin\"\n{script}\n"));
    "printf 'y\\n%.0s' $(seq 20) | script --quiet --return --command 'sh -e commands.sh' /dev/null"
        .to_owned()
}

struct PublicRegistries {
    npm: NpmUpstream,
    pypi: PypiUpstream,
    go: GoUpstream,
    crates: Upstream,
    osv: OsvDatabase,
    /// Has nothing, in all other formats.
    others: FileUpstream,
}

impl PublicRegistries {
    async fn start() -> PublicRegistries {
        let public = PublicRegistries {
            npm: NpmUpstream::like_public().await,
            pypi: PypiUpstream::like_public().await,
            go: GoUpstream::like_public().await,
            crates: Upstream::start().await,
            osv: OsvDatabase::start().await,
            others: FileUpstream::start().await,
        };
        public.npm.add(&NpmPackage::new("is-odd", "3.0.1"));
        public
    }

    fn urls(&self) -> [String; 7] {
        [
            self.npm.url(),
            self.pypi.url(),
            self.pypi.files_url(),
            self.go.files.url(),
            self.crates.url(),
            self.osv.url(),
            self.others.url(),
        ]
    }

    /// Returns a user whose clients name the stand-ins, and whose home is a checkout in which the program is built.
    async fn reader(&self, network: &ClientNetwork) -> PackageUser {
        let user = network.user("reader");
        let with_password = self.npm.url().replace("//", "//me:SESAME@");
        user.write(".npmrc", format!("registry={with_password}/\n"));
        let index = format!("[global]\nindex-url = {}\n", self.pypi.simple());
        user.write(".config/pip/pip.conf", index);
        let (proxy, database) = (self.go.files.url(), self.go.database());
        user.write(".config/go/env", format!("GOPROXY={proxy},off\nGOSUMDB={database}\n"));
        let mirror = format!("<mirrorOf>*</mirrorOf><url>{}</url>", self.others.url());
        let settings = format!(
            "<settings><mirrors><mirror><id>cache</id>{mirror}</mirror></mirrors></settings>\n"
        );
        user.write(".m2/settings.xml", settings);
        user.write(".cargo/config.toml", replacement(&self.crates));
        let gems =
            format!("---\nBUNDLE_MIRROR__HTTPS://RUBYGEMS__ORG/: \"{}\"\n", self.others.url());
        user.write(".bundle/config", gems);

        let advisory = "```toml\n[advisory]\nid = \"TEST-1\"\npackage = \"unused\"\n[versions]\npatched = []\n```\n\n# Made by a test\n";
        user.write("advisories/crates/unused/TEST-1.md", advisory);
        with_checkout(user, &self.options()).await
    }

    /// Replaces the URLs that no client names.
    fn options(&self) -> String {
        let mut options = vec![
            format!("--set policy.osv={}", self.osv.url()),
            "--set \"policy.advisories=$HOME/advisories\"".to_owned(),
        ];
        let presets = "hub ghcr quay k8s".split(' ');
        options.extend(presets.map(|name| format!("--upstream {name}={}", self.others.url())));
        options.join(" ")
    }
}

/// The first terminal.
struct Dev(JoinHandle<bool>);

impl Dev {
    /// Waits for a text. Also returns what it has printed, without its log.
    async fn start(reader: &PackageUser, commands: &str, awaited: &str) -> (Dev, String) {
        let (output, user) = (reader.write("output", ""), reader.clone());
        let script = format!("PATH=\"$HOME/bin\"; exec > output 2> log\n{commands}");
        let task = tokio::spawn(async move { user.run(&script).await.success });
        let text = wait_for(awaited, async || {
            let log = fs::read_to_string(reader.home().join("log"));
            assert!(!task.is_finished(), "{log:?}");
            let text = fs::read_to_string(&output).ok()?;
            text.contains(awaited).then_some(text)
        })
        .await;
        (Dev(task), text)
    }

    async fn stop(self, reader: &PackageUser) {
        reader.ok("kill $(cat pid)").await;
        assert!(self.0.await.expect("no panic"), "the registry has failed");
    }
}
