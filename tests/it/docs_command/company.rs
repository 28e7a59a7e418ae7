//! Documentation with a private CA, required tokens and a mirror.

use std::fs::{self, File};
use std::path::PathBuf;

use cratekeeper_tests::{
    Cli, Company, Package, Scratch, Setup, Tar, Visitor, wait_until, wait_until_within,
};
use insta::assert_snapshot;
use serde_json::json;
use tokio::process::Child;

use super::{DOCUMENTED_WITHIN, documentation, publish, write_source};

/// A build script that fails if it gets a token.
const CHECKS_VARIABLES: &str =
    r#"fn main() { assert!(std::env::vars().all(|(_, value)| !value.starts_with("ck_"))); }"#;

#[tokio::test(flavor = "multi_thread")]
async fn a_workspace_is_documented_as_it_was_published() {
    let company = Company::start().await;
    let cargo = company.cargo("alice", &company.cluster.admin_token);
    let root = cargo.place("all");
    let [kit, parts, _, staged] = ["kit", "parts", "unreleased", "staged"]
        .map(|name| cargo.library(&format!("all/crates/{name}"), "1.0.0", "hex = '0.4'"));
    fs::write(root.join("Cargo.toml"), "[workspace]\nresolver = '2'\nmembers = ['crates/*']")
        .unwrap();
    fs::write(kit.join("build.rs"), CHECKS_VARIABLES).unwrap();
    for package in [&kit, &parts] {
        publish(&cargo, package).await;
    }
    write_source(&kit, "pub fn unreleased() {}");
    let manifest = staged.join("Cargo.toml");
    fs::write(&manifest, fs::read_to_string(&manifest).unwrap().replace("mine", "staging"))
        .unwrap();

    // The job's cargo knows neither the registry nor its mirror.
    let job = company.newcomer("job");
    let staging = "[term]\nquiet = true\n[registries.staging]\nindex = 'sparse+https://crates.example.com/staging/index/'";
    fs::write(job.home().join("config.toml"), staging).unwrap();
    let document = |user| {
        Cli::new("docs publish").with_cargo(user).login(Company::URL, &company.cluster.admin_token)
    };
    let outcome = document(&job).current_dir(&root).succeeds().await;
    assert_snapshot!(outcome.stderr + &outcome.stdout, @r"
    skipping staged@1.0.0: `publish` in its Cargo.toml does not allow https://crates.example.com
    skipping unreleased@1.0.0: it is not published at https://crates.example.com
    documenting kit@1.0.0 as it is published at https://crates.example.com
    documenting parts@1.0.0 as it is published at https://crates.example.com
    documented kit@1.0.0: https://crates.example.com/docs/kit/1.0.0/kit/
    documented parts@1.0.0: https://crates.example.com/docs/parts/1.0.0/parts/
    ");
    let page = first_page(&company, "kit").await;
    assert!(page.contains("fn.answer.html") && !page.contains("unreleased"), "{page}");

    let earlier = "[registries.mine]\nindex = 'sparse+https://crates.example.com/earlier/index/'";
    fs::write(job.home().join("config.toml"), earlier).unwrap();
    document(&job).current_dir(&parts).ok().await;

    let member = document(&cargo).current_dir(&parts).ok().await;
    assert_snapshot!(member, @"documented parts@1.0.0: https://crates.example.com/docs/parts/1.0.0/parts/");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_new_version_soon_has_documentation_or_a_log() {
    let company = Company::start_in(Scratch::new(), Setup::nodes(2), |_| {}).await;
    let admin = company.cluster.admin();
    let alice = admin.publisher("alice").await;
    alice.must_publish("older", "1.0.0").await;
    let waits = r#"fn main() {
        let signal = std::env::temp_dir().join("continue");
        (0..6_000).take_while(|_| !signal.exists()).for_each(|_| std::thread::sleep(std::time::Duration::from_millis(100)));
    }"#;
    alice
        .publish(&Package::new("slow", "1.0.0").file("build.rs", waits.as_bytes()))
        .await
        .expect_ok("the backlog");
    let worker = Worker::start(&company).await;
    worker.prints("building slow@1.0.0", 1).await;

    let broken = Package::new("broken", "1.0.0")
        .package_lines("documentation = 'https://wiki.example.com/broken'")
        .source("compile_error!(\"<b>hunter2-hunter2</b>\");");
    let kit = Package::new("kit", "1.0.0")
        .tables("[dependencies]\nhex = '0.4'\n")
        .source("pub use hex::encode;")
        .file("build.rs", CHECKS_VARIABLES.as_bytes());
    for package in [broken, kit] {
        alice.publish(&package).await.expect_ok(&package.name);
    }
    worker.prints("documented kit@1.0.0", 1).await;
    assert!(documentation(&admin, "kit", "1.0.0").await.is_string());
    only_owners_see_the_log(&company, alice.token()).await;

    // The interrupted build does not block the rest of the backlog.
    worker.prints("building slow@1.0.0", 2).await;
    assert!(documentation(&admin, "older", "1.0.0").await.is_string());

    // A release job uploads while the worker builds the same version.
    let of_job = Tar::new().file("slow/index.html", b"of the job").tarball();
    alice.store_docs("slow/1.0.0", of_job).await.expect_ok("the job's documentation");
    fs::write(worker.folder.join("cratekeeper-docs/build/tmp/continue"), "").unwrap();
    worker.prints("slow@1.0.0 no longer needs documentation", 1).await;
    assert_eq!(first_page(&company, "slow").await, "of the job");
}

async fn only_owners_see_the_log(company: &Company, owner: &str) {
    let path = "/crates/broken/1.0.0/docs";
    wait_until("the report", async || first_page(company, "broken").await.contains(path)).await;
    assert!(!first_page(company, "broken").await.contains("compile_error"));

    let admin = company.cluster.admin();
    let bob = admin.publisher("bob").await;
    let other_node = format!("https://{}", company.cluster.nodes[1].http);
    let visitor =
        Visitor::trusting(&other_node, &fs::read_to_string(&company.ca_file).expect("the CA"));
    for (token, sees) in [(owner, true), (admin.token(), true), (bob.token(), false)] {
        let page = visitor.with_token(token).get(path).await.expect_ok(path).text();
        assert!(page.contains("failed to build") && !page.contains("hunter2"), "{page}");
        assert_eq!(page.contains("error: &lt;b&gt;[redacted]&lt;/b&gt;"), sees, "{page}");
        let overview = visitor.with_token(token).get("/crates/broken").await.text();
        assert_eq!(overview.contains(path), sees, "{overview}");
    }
}

/// Returns what a browser gets for version 1.0.0 at the documentation host.
async fn first_page(company: &Company, krate: &str) -> String {
    let path = format!("/docs/{krate}/1.0.0/{krate}/index.html");
    Cli::of("curl")
        .with_cargo(&company.newcomer("reader"))
        .args(["-sS", "-H", "accept: text/html", "-H"])
        .arg(format!("authorization: {}", company.cluster.admin_token))
        .arg(format!("https://docs.crates.example.com{path}"))
        .ok()
        .await
}

struct Worker {
    _process: Child,
    folder: PathBuf,
    log: PathBuf,
}

impl Worker {
    /// Starts it as the chart does: with an internal address, and without any settings for cargo.
    async fn start(company: &Company) -> Worker {
        let admin = company.cluster.admin();
        admin.create_account("docs", "publisher").await;
        let (_, token) = admin
            .create_token("docs", &json!({"name": "worker", "scopes": ["read", "docs"]}))
            .await;

        let cargo = company.newcomer("worker");
        let (folder, log) = (cargo.place(""), company.cluster.scratch.log("worker"));
        fs::write(folder.join("token"), token).expect("it is writable");
        let output = File::create(&log).expect("a log");
        let mut command = Cli::new("docs publish --follow").with_cargo(&cargo).into_command();
        command
            .current_dir(&folder)
            .env("CRATEKEEPER_SERVER", format!("https://{}", company.cluster.nodes[0].http))
            .env("CRATEKEEPER_TOKEN_FILE", folder.join("token"))
            .env("DATABASE_PASSWORD", "hunter2-hunter2")
            .env("CARGO_TERM_COLOR", "always")
            .env_remove("CARGO_HTTP_CAINFO")
            .env_remove("CURL_CA_BUNDLE")
            .stdout(output.try_clone().expect("a log"))
            .stderr(output)
            .kill_on_drop(true);
        Worker { _process: command.spawn().expect("it starts"), folder, log }
    }

    async fn prints(&self, line: &str, times: usize) {
        wait_until_within(line, DOCUMENTED_WITHIN, async || {
            let log = fs::read_to_string(&self.log).expect("a log");
            assert!(!log.contains("cannot document kit"), "{log}");
            log.matches(line).count() >= times
        })
        .await;
    }
}
