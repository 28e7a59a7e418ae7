//! `cratekeeper docs`: documentation with links between private crates, and the worker that documents what CI has not.

mod company;

use std::fs::{self, File};
use std::net::TcpListener;
use std::path::{Path, PathBuf};
use std::time::Duration;

use cratekeeper_tests::{
    Authority, Cargo, CertificateFiles, Client, Cluster, Leaf, NO_TOKEN, Outcome, Package, Setup,
    frame, wait_until_within,
};
use serde_json::{Value, json};
use tokio::process::{Child, Command};

/// Several builds of small crates, and the pauses of the worker. A machine with other work needs minutes.
const DOCUMENTED_WITHIN: Duration = Duration::from_secs(180);

#[tokio::test(flavor = "multi_thread")]
async fn documentation_links_between_private_crates() {
    // With tokens, cargo would need a domain for the registry, as in the module `company`.
    let cluster = Setup::nodes(1).public().start().await;
    let (admin, cargo) = (cluster.admin(), cluster.cargo("alice"));
    let library = "\n[lib]\nname = \"metal\"\n";
    for version in ["1.0.0", "1.1.0"] {
        let metal = cargo.library("forge-metal", version, library);
        write_source(&metal, "pub struct Ingot;\n");
        publish(&cargo, &metal).await;
    }
    let tables = "iron = { package = \"forge-metal\", version = \"1\", registry = \"mine\" }\n\
                  [features]\nheavy = []\n[package.metadata.docs.rs]\nfeatures = [\"heavy\"]\n";
    let anvils = cargo.library("anvils", "1.0.0", tables);
    let source =
        "pub fn hammer(_: &iron::Ingot) {}\n#[cfg(feature = \"heavy\")]\npub struct Sledge;\n";
    write_source(&anvils, source);

    // The registry refuses early what it would refuse after the build.
    let early = docs(&cluster, &cargo, &anvils, &["publish"]).await;
    assert!(!early.success, "{}", early.stdout);
    assert!(!early.stderr.contains("Documenting"), "{}", early.stderr);
    publish(&cargo, &anvils).await;
    let published = docs(&cluster, &cargo, &anvils, &["publish"]).await;
    assert!(published.success, "{}", published.stderr);
    published.says(&["documented anvils@1.0.0: http", "/docs/anvils/1.0.0/anvils/"]);

    let folder = "/docs/anvils/1.0.0";
    let page = format!("{folder}/anvils/fn.hammer.html");
    let page = admin.get(&page).await.expect_ok("the function").text();
    assert!(page.contains("href=\"../metal/struct.Ingot.html\""), "{page}");
    let sledge = format!("{folder}/anvils/struct.Sledge.html");
    let sledge = admin.get(&sledge).await;
    sledge.expect_ok("what needs a feature");

    // Without documentation of the right version, links lead to the newest one that has some.
    for version in ["1.0.0", "1.1.0"] {
        let wanted = format!("forge-metal@{version}");
        let published = docs(&cluster, &cargo, &cargo.home(), &["publish", &wanted]).await;
        assert!(published.success, "{}", published.stderr);
        let link = format!("{folder}/metal/struct.Ingot.html");
        let page = admin.get(&link).await.expect_ok("the page of the link");
        let page = page.text();
        assert!(page.contains(&format!("aria-label=\"Version {version}\"")), "{page}");
    }

    let removed = docs(&cluster, &cargo, &anvils, &["remove", "anvils@1.0.0"]).await;
    removed.says(&["removed the documentation of anvils@1.0.0"]);
    assert_eq!(documentation(&admin, "anvils", "1.0.0").await, Value::Null);
    let status = admin.get("/crates/anvils/1.0.0/docs").await.text();
    assert!(status.contains("1.0.0 was removed"), "{status}");
    let lost = docs(&cluster, &cargo, &cargo.home(), &["publish"]).await;
    lost.says(&["there is no `Cargo.toml` here"]);
}

/// Runs `cratekeeper docs` with this user's cargo.
async fn docs(cluster: &Cluster, cargo: &Cargo, folder: &Path, arguments: &[&str]) -> Outcome {
    cluster.faulty_cli("docs").args(arguments).current_dir(folder).with_cargo(cargo).run().await
}

async fn publish(cargo: &Cargo, package: &Path) {
    let publish = ["publish", "--registry", "mine", "--no-verify"];
    cargo.ok(package, &publish).await;
}

fn write_source(package: &Path, source: &str) {
    fs::write(package.join("src/lib.rs"), source).expect("the test's directory is writable");
}

/// The address of the documentation, or null.
async fn documentation(client: &Client, krate: &str, version: &str) -> Value {
    let path = format!("/api/v1/crates/{krate}/{version}");
    let version = client.get(&path).await.expect_ok("the version").json();
    version["docs"].clone()
}

#[tokio::test(flavor = "multi_thread")]
async fn the_worker_documents_what_ci_has_not() {
    let authority = Authority::new("tests");
    let prepare = |cluster: &mut Cluster| {
        let files = CertificateFiles::in_directory(&cluster.scratch.path().join("tls"));
        files.issue(&Leaf::of("127.0.0.1"), &authority);
        files.trust(&[&authority]);
        cluster.nodes[0].secure(&files, &authority.pem);
    };
    // With tokens, cargo would need a domain for the registry, as in the module `company`.
    let cluster = Setup::nodes(1).public().start_with(prepare).await;
    let admin = cluster.admin();
    admin.create_account("docs", "publisher").await;
    let scopes = json!({"name": "worker", "scopes": ["read", "docs"]});
    let (_, token) = admin.create_token("docs", &scopes).await;
    let worker = Worker {
        cargo: Cargo::new(&cluster.scratch, "worker", &cluster.index(), NO_TOKEN),
        cluster: &cluster,
        token,
    };

    // Build scripts could use the token of an administrator.
    let authorities = worker.authorities();
    let follow = ["publish", "--follow", "--ca-file", &authorities];
    let strong = docs(&cluster, &worker.cargo, &worker.cargo.home(), &follow).await;
    strong.says(&["Create one with only the scopes `read` and `docs`"]);

    let broken = Package::new("broken", "1.0.0").source("compile_error!(\"it is broken\");\n");
    for package in [Package::new("anvils", "1.0.0"), Package::new("anvils", "1.1.0"), broken] {
        publish_long_ago(&admin, &package).await;
    }
    let running = worker.start("first");
    let listener = TcpListener::bind("127.0.0.1:0").expect("a free port");
    let id = running.id().expect("the worker runs");
    publish_long_ago(&admin, &worker.curious(&listener, id)).await;
    worker.documents("anvils", "1.1.0").await;
    worker.documents("curious", "1.0.0").await;
    publish_long_ago(&admin, &Package::new("anvils", "1.2.0")).await;
    // Before that, the worker would take the version for one whose build has ended it.
    worker.prints("first", "documented anvils@1.2.0\n").await;
    assert_eq!(children(id), "", "a build continues");
    worker.is_stopped_during_a_build(running, &admin).await;

    // With equal dates, the worker would build this crate before `anvils`.
    admin.delete("/api/v1/crates/curious/1.0.0/docs").await.expect_ok("a removal");
    let _running = worker.start("second");
    publish_long_ago(&admin, &Package::new("anvils", "1.3.0")).await;
    worker.prints("second", "documented anvils@1.3.0\n").await;
    for (krate, version) in [("anvils", "1.0.0"), ("broken", "1.0.0")] {
        let docs = documentation(&admin, krate, version).await;
        assert_eq!(docs, Value::Null, "{krate} {version}");
    }
    let log = worker.log("first");
    assert_eq!(log.matches("cannot document broken@1.0.0").count(), 1, "{log}");
    assert!(log.contains("it is broken"), "{log}");
    let log = worker.log("second");
    assert!(!log.contains("broken") && !log.contains("building curious"), "{log}");
    assert!(log.contains("the documentation of this version was removed"), "{log}");
}

/// The IDs of the processes that this one has started. Its first thread adopts all of them.
fn children(process: u32) -> String {
    let children = fs::read_to_string(format!("/proc/{process}/task/{process}/children"));
    children.unwrap_or_default()
}

/// Returns whether a build script in this folder is running.
fn runs_build_script(folder: &Path) -> bool {
    let folder = folder.canonicalize().expect("the folder of the worker");
    let mut processes = fs::read_dir("/proc").expect("Linux has it").flatten();
    processes.any(|process| {
        let program = fs::read_link(process.path().join("exe")).unwrap_or_default();
        program.starts_with(&folder) && program.ends_with("build_script_build")
    })
}

/// Asks processes to end.
async fn kill(processes: &str) {
    let killed = Command::new("kill").args(processes.split_whitespace()).status();
    assert!(killed.await.expect("`kill` starts").success());
}

struct Worker<'a> {
    cluster: &'a Cluster,
    cargo: Cargo,
    token: String,
}

impl Worker<'_> {
    fn start(&self, log: &str) -> Child {
        let log = File::create(self.cluster.scratch.log(log)).expect("a log");
        fs::write(self.token_file(), &self.token).expect("the test's directory is writable");
        let mut command = Command::new(cratekeeper_tests::cratekeeper());
        self.cargo.isolate(&mut command);
        command
            .args(["docs", "publish", "--follow"])
            .current_dir(self.cargo.home())
            .env("CRATEKEEPER_SERVER", &self.cluster.public_url)
            .env("CRATEKEEPER_TOKEN_FILE", self.token_file())
            .env("CRATEKEEPER_CA_FILE", self.authorities())
            // Stands for a URL with a password.
            .env("DATABASE_URL", "ck_password")
            .stdout(log.try_clone().expect("a file handle can be doubled"))
            .stderr(log)
            .kill_on_drop(true);
        command.spawn().expect("the binary starts")
    }

    /// Returns a crate that depends on another one. Its build script does what many do, and then tries what none may do.
    fn curious(&self, listener: &TcpListener, worker: u32) -> Package {
        let home = self.cargo.home();
        let address = listener.local_addr().expect("an address");
        let constants = format!(
            "const CARGO_HOME: &str = {home:?};\nconst TOKEN: &str = {:?};\nconst LISTENER: &str = \"{address}\";\n\
             const WORKER: &str = \"{worker}\";\nconst IS_NEW_KERNEL: bool = {};\n",
            self.token_file(),
            has_new_kernel(),
        );
        let script = include_str!("docs_command/curious.rs").to_owned() + &constants;
        Package::new("curious", "1.0.0")
            .depends_on("anvils", "=1.0.0", &self.cluster.index())
            .file("build.rs", script.as_bytes())
    }

    fn authorities(&self) -> String {
        let file = self.cluster.scratch.path().join("tls/ca.crt");
        file.display().to_string()
    }

    fn token_file(&self) -> PathBuf {
        self.cargo.home().join("docs-token")
    }

    /// Ends the worker like a terminal or systemd, which also signal the build. The build ends first.
    async fn is_stopped_during_a_build(&self, mut running: Child, admin: &Client) {
        let endless = "fn main() { std::thread::sleep(std::time::Duration::from_secs(600)); }";
        let slow = Package::new("slow", "1.0.0").file("build.rs", endless.as_bytes());
        publish_long_ago(admin, &slow).await;
        let id = running.id().expect("the worker runs");
        let folder = self.cargo.home().join("cratekeeper-docs");
        wait_until_within("the build script runs", DOCUMENTED_WITHIN, async || {
            runs_build_script(&folder)
        })
        .await;
        kill(&children(id)).await;
        wait_until_within("the build ends", DOCUMENTED_WITHIN, async || children(id).is_empty())
            .await;
        kill(&id.to_string()).await;
        let status = running.wait().await.expect("it can be awaited");
        assert!(status.success(), "{status}");
        let failed = fs::read_to_string(folder.join("failures")).unwrap_or_default();
        assert!(!failed.contains("slow"), "{failed}");
        // The next worker would build it again.
        let yank = "/api/v1/crates/slow/1.0.0/yank";
        admin.delete(yank).await.expect_ok("a yank");
    }

    async fn documents(&self, krate: &str, version: &str) {
        self.prints("first", &format!("documented {krate}@{version}\n")).await;
        let documented = documentation(&self.cluster.admin(), krate, version).await;
        assert_ne!(documented, Value::Null, "{krate} {version}");
    }

    async fn prints(&self, log: &str, line: &str) {
        let failure = line.trim_end().replace("documented", "cannot document");
        wait_until_within(line, DOCUMENTED_WITHIN, async || {
            let log = self.log(log);
            assert!(!log.contains(&failure), "{log}");
            log.contains(line)
        })
        .await;
    }

    fn log(&self, name: &str) -> String {
        fs::read_to_string(self.cluster.scratch.log(name)).expect("a log")
    }
}

/// Linux confines connections since 6.7, and signals since 6.12.
fn has_new_kernel() -> bool {
    let release = fs::read_to_string("/proc/sys/kernel/osrelease").expect("this is Linux");
    let mut numbers = release.split('.').map_while(|number| number.parse().ok());
    let release: [Option<u32>; 2] = [numbers.next(), numbers.next()];
    release >= [Some(6), Some(12)]
}

/// Publishes a version with an old date, which makes it a part of the backlog.
async fn publish_long_ago(admin: &Client, package: &Package) {
    let import = json!({"published_at": "2020-01-02T03:04:05Z"});
    let metadata = json!({"name": package.name, "vers": package.version, "import": import});
    let frame = frame(metadata.to_string().as_bytes(), &package.tarball());
    let answer = admin.publish_frame(frame).await;
    answer.expect_ok(&package.name);
}
