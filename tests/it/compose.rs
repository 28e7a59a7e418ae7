//! The compose files. Every key is part of the specification, and every mounted file is valid. Where containers are available, the files
//! run as they are: three nodes, the load balancer and the S3 store.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::os::unix::fs::symlink;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::Arc;
use std::time::Duration;

use cratekeeper_tests::{
    BASE_IMAGE, Cargo, Client, Compose, Container, Containers, IMAGE, NO_TOKEN, Namespace, Process,
    Scratch, cratekeeper, free_port, haproxy, installed_tool, interpolate, wait_until, workspace,
};

use crate::reads::Reads;

const NODES: [&str; 3] = ["cratekeeper-0", "cratekeeper-1", "cratekeeper-2"];
/// The services that run once, in this order, before the nodes.
const PREPARATIONS: [&str; 2] = ["authority", "certificates"];

#[test]
fn compose_files_contain_no_unknown_keys() {
    let scratch = Scratch::new();
    let variables = secrets(&scratch);
    for file in ["compose.yaml", "single-node.yaml"] {
        let compose = parsed(file, &variables);
        for (name, service) in &compose.services {
            for network in &service.networks {
                assert!(compose.networks.contains_key(network), "{name}: {network}");
            }
            for volume in &service.volumes {
                let source = volume.split(':').next().unwrap_or_default();
                let known = source.strip_prefix("./").map_or_else(
                    || compose.volumes.contains_key(source),
                    |file| directory().join(file).is_file(),
                );
                assert!(known, "{name}: nothing is called {source}");
            }
            for other in service.depends_on.keys() {
                assert!(compose.services.contains_key(other), "{name}: {other}");
            }
            let health = service.health_command();
            assert_eq!(health.is_none(), PREPARATIONS.contains(&name.as_str()), "{name}");
            if service.image.starts_with("cratekeeper:") {
                assert!(health.is_none_or(|it| it == ["/usr/bin/cratekeeper", "healthcheck"]));
                let version = env!("CARGO_PKG_VERSION");
                assert_eq!(service.image, format!("cratekeeper:{version}"), "{name}");
                assert_ne!(service.build.is_some(), service.pull_policy.is_some(), "{name}");
                assert!(service.read_only && service.cap_drop == ["ALL"], "{name}");
            }
        }

        let builds = Vec::from_iter(compose.services.values().filter_map(|it| it.build.as_ref()));
        let [build] = builds[..] else {
            panic!("{file}: exactly one service must build the image")
        };
        assert!(directory().join(&build.context).join(&build.dockerfile).is_file(), "{file}");
    }
    let wrong = "name: x\nservices:\n  a:\n    image: y\n    helthcheck: {}\n";
    let error = Compose::parse(wrong).expect_err("a key that is no part of the specification");
    assert!(error.contains("helthcheck"), "{error}");
}

#[test]
fn compose_explains_how_to_create_missing_secrets() {
    let error = interpolate(&text("compose.yaml"), &BTreeMap::new()).expect_err("no secrets");
    assert!(error.contains("run ./start"), "{error}");
}

#[test]
fn every_compose_installation_keeps_its_own_secrets() {
    let scratch = Scratch::new();
    let first = secrets(&scratch);
    let lengths = [("GARAGE_RPC_SECRET", 64), ("GARAGE_ACCESS_KEY", 26), ("GARAGE_SECRET_KEY", 64)];
    for (name, length) in lengths {
        assert_eq!(first[name].len(), length, "{name}");
    }
    assert_eq!(secrets(&scratch), first, "a second start keeps them");
    let other = Scratch::new();
    assert_ne!(secrets(&other), first, "every installation has its own");
}

#[test]
fn every_configuration_that_compose_gives_a_node_is_accepted() {
    let scratch = Scratch::new();
    let variables = secrets(&scratch);
    let configuration = configuration_with_certificates(&scratch, &variables);
    for file in ["compose.yaml", "single-node.yaml"] {
        let compose = parsed(file, &variables);
        for (_, service) in compose.services.iter().filter(|it| it.0.starts_with("cratekeeper")) {
            let host = service.hostname.as_deref().expect("a node has a host name");
            let mut check = Command::new(cratekeeper());
            check
                .args(["config", "check"])
                .env_clear()
                .envs(&service.environment)
                .env("CRATEKEEPER_NODE__NAME", host)
                .env("CRATEKEEPER_PEER__ADVERTISE", format!("{host}:8081"));
            if file == "compose.yaml" {
                check.arg("--config").arg(&configuration);
            }
            let output = check.output().expect("the binary starts");
            let errors = String::from_utf8_lossy(&output.stderr);
            assert!(output.status.success(), "{file}: {errors}");
        }
    }
}

#[test]
fn compose_gives_no_node_the_key_of_the_authority() {
    let scratch = Scratch::new();
    let compose = parsed("compose.yaml", &secrets(&scratch));
    prepare_volumes(&scratch, &compose);
    assert!(scratch.path().join("authority/ca-key.pem").is_file());

    for node in NODES {
        let volumes = compose.services[node].volumes.iter().filter_map(|it| it.split(':').next());
        let files = volumes.flat_map(|it| fs::read_dir(scratch.path().join(it))).flatten();
        let mut names = Vec::from_iter(files.map(|file| file.expect("it is readable").file_name()));
        names.sort();
        assert_eq!(names, ["ca.pem", "nodes-key.pem", "nodes.pem"], "{node}");
    }
}

/// Runs the commands of the services that precede the nodes. Each volume is a directory with its name.
fn prepare_volumes(scratch: &Scratch, compose: &Compose) {
    for service in PREPARATIONS.map(|name| &compose.services[name]) {
        let mut words = service.command.clone().expect("the service has a command");
        for volume in &service.volumes {
            let parts = Vec::from_iter(volume.split(':'));
            let place = scratch.path().join(parts[0]);
            fs::create_dir_all(&place).expect("the test's directory is writable");
            for (word, original) in words.iter_mut().zip(service.command.iter().flatten()) {
                if original.contains(parts[1]) {
                    *word = original.replace(parts[1], &place.to_string_lossy());
                }
            }
        }
        if service.image.starts_with("cratekeeper:") {
            words.insert(0, cratekeeper().display().to_string());
        }
        let output = Command::new(&words[0]).args(&words[1..]).output().expect("it starts");
        assert!(output.status.success(), "{output:?}");
    }
}

/// Issues the certificates. Returns a copy of the nodes' configuration that names them.
fn configuration_with_certificates(
    scratch: &Scratch,
    variables: &BTreeMap<String, String>,
) -> PathBuf {
    prepare_volumes(scratch, &parsed("compose.yaml", variables));
    let volume = scratch.path().join("certificates").display().to_string();
    let configuration = text("cratekeeper.toml").replace("/run/cratekeeper/peer-tls", &volume);
    assert!(!configuration.contains("insecure"), "{configuration}");
    let file = scratch.path().join("cratekeeper.toml");
    fs::write(&file, configuration).expect("the test's directory is writable");
    file
}

#[tokio::test(flavor = "multi_thread")]
async fn compose_refuses_anonymous_reads_unless_they_are_allowed() {
    for (file, configuration, variable) in [
        ("compose.yaml", text("cratekeeper.toml"), "READ_ACCESS"),
        ("single-node.yaml", String::new(), "SINGLE_NODE_READ_ACCESS"),
    ] {
        let mut variables = secrets(&Scratch::new());
        let closed = node_environment(file, &variables);
        assert_eq!(anonymous_read_status(&configuration, &closed).await, 401, "{file}");

        variables.insert(variable.to_owned(), "public".to_owned());
        let open = node_environment(file, &variables);
        assert_eq!(anonymous_read_status(&configuration, &open).await, 200, "{file}");
    }
}

/// Returns the environment that a compose file gives its first node.
fn node_environment(file: &str, variables: &BTreeMap<String, String>) -> BTreeMap<String, String> {
    let mut services = parsed(file, variables).services.into_iter();
    let node = services.find(|(name, _)| name.starts_with("cratekeeper"));
    node.expect("the file has a node").1.environment
}

/// Runs an example as a single node on loopback and a disk. Returns the status of a request for the index without a token.
pub(crate) async fn anonymous_read_status(
    configuration: &str,
    environment: &BTreeMap<String, String>,
) -> u16 {
    let scratch = Scratch::new();
    let place = scratch.path().display().to_string();
    let file = format!("{place}/cratekeeper.toml");
    fs::write(&file, configuration).expect("the test's directory is writable");
    let [http, ops, peer] = [(); 3].map(|()| format!("127.0.0.1:{}", free_port()));
    let (data, tarballs) = (format!("{place}/data"), format!("{place}/tarballs"));
    let overrides = [
        ("node.name", NODES[0]),
        ("node.data_dir", data.as_str()),
        ("http.listen", http.as_str()),
        ("ops.listen", ops.as_str()),
        ("peer.listen", peer.as_str()),
        ("peer.advertise", peer.as_str()),
        ("peer.tls_certificate", ""),
        ("peer.tls_key", ""),
        ("peer.tls_ca", ""),
        ("cluster.peers", "[]"),
        ("cluster.start", "found"),
        ("tarballs.kind", "disk"),
        ("tarballs.directory", tarballs.as_str()),
    ]
    .map(|(key, value)| format!("--set={key}={value}"));

    let variables = environment.iter().map(|(name, value)| format!("{name}={value}"));
    let serve =
        [cratekeeper().display().to_string(), "serve".to_owned(), format!("--config={file}")];
    let arguments = variables.chain(serve).chain(overrides);
    let mut node = Process::start("node", Path::new("env"), arguments, &scratch.log("node"));
    let probes = Client::new(&format!("http://{ops}"), NO_TOKEN);
    wait_until("the node is ready", async || {
        assert_eq!(node.exited(), None, "the node ended");
        let answer = probes.try_send(reqwest::Method::GET, "/readyz", None, &[]).await;
        answer.is_ok_and(|answer| answer.status == 200)
    })
    .await;

    let client = Client::new(&format!("http://{http}"), NO_TOKEN);
    client.get("/index/config.json").await.status
}

#[test]
fn haproxy_accepts_the_configuration_that_compose_mounts() {
    let mut check = Command::new(haproxy());
    check.arg("-c").arg("-f").arg(directory().join("haproxy.cfg"));
    let output = check.output().expect("haproxy starts");
    let said = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.success(), "{said}");
}

#[tokio::test(flavor = "multi_thread")]
async fn compose_runs_and_a_stopping_node_fails_no_read() {
    if !Containers::isolate() {
        return;
    }
    let scratch = Scratch::new();
    let mut project = Project::start(&scratch).await;
    let url = project.url.clone();
    let token = project.token().await;
    let cargo = Cargo::new(&scratch, "alice", &format!("sparse+{url}/index/"), &token);
    let library = cargo.library("composed", "1.0.0", "");
    let publish = ["publish", "--no-verify", "--registry", "mine"];
    cargo.ok(&library, &publish).await;

    let path = "/index/co/mp/composed";
    Client::new(&url, NO_TOKEN).get(path).await.expect_status(401);
    let reads = Reads::with_token(&url, path, &token);
    reads.progress(20).await;
    let mut node = project.nodes.remove("cratekeeper-0").expect("it runs");
    node.signal("TERM").await;
    let status = node.ended(Duration::from_secs(60)).await;
    assert!(status.success(), "{status}");
    reads.progress(50).await;
    assert_eq!(reads.finish().await, 0, "reads failed while a node stopped");
    cargo.library("composed", "1.1.0", "");
    cargo.ok(&library, &publish).await;
}

/// The services of compose.yaml. The nodes and the store run in containers, the balancer runs as a process in a network namespace.
struct Project {
    url: String,
    nodes: BTreeMap<String, Container>,
    containers: Arc<Containers>,
    _garage: Container,
    _balancer: (Process, Namespace),
}

impl Project {
    async fn start(scratch: &Scratch) -> Project {
        let containers = Arc::new(Containers::start().await);
        let balancer = containers.bridge.attach();
        let url = format!("http://{}:8080", balancer.address);
        let mut variables = secrets(scratch);
        variables.insert("PUBLIC_URL".to_owned(), url.clone());
        variables.insert("CRATEKEEPER_IMAGE".to_owned(), IMAGE.to_owned());
        variables.insert("GARAGE_IMAGE".to_owned(), BASE_IMAGE.to_owned());
        variables.insert("HAPROXY_IMAGE".to_owned(), BASE_IMAGE.to_owned());
        let compose = parsed("compose.yaml", &variables);

        let start = |name: &str, volumes: &[String]| {
            let service = &compose.services[name];
            let mut spec = service.container(name, &directory().display().to_string(), "");
            spec.volumes.extend_from_slice(volumes);
            let container = Container::start(&containers, &spec, &scratch.log(name));
            containers.names.set(&spec.hostname, container.address());
            container
        };
        let program = installed_tool("garage-debug").expect("scripts/setup has built Garage");
        let program = format!("{}:/garage:ro", program.display());
        let mut garage = start("garage", &[program]);
        wait_healthy(&compose, "garage", &mut garage).await;
        for name in PREPARATIONS {
            let status = start(name, &[]).ended(Duration::from_secs(60)).await;
            assert!(status.success(), "{name}: {status}");
        }
        let mut nodes = BTreeMap::new();
        for name in NODES {
            nodes.insert(name.to_owned(), start(name, &[]));
        }
        for (name, node) in &mut nodes {
            wait_healthy(&compose, name, node).await;
        }
        let process = balance(scratch, &containers, &balancer, &compose).await;
        Project { url, nodes, containers, _garage: garage, _balancer: (process, balancer) }
    }

    /// Copies the token out of the container, like `docker compose cp`.
    async fn token(&self) -> String {
        let to = self.containers.place("token").join("admin-token");
        let to = to.display().to_string();
        let from = "cratekeeper-0:/var/lib/cratekeeper/admin-token";
        self.containers.podman(&["cp", from, &to]).await;
        let token = fs::read_to_string(to).expect("it was copied");
        token.trim().to_owned()
    }
}

/// Starts haproxy with the mounted file. It runs in the balancer's namespace and uses the name server of the containers.
async fn balance(
    scratch: &Scratch,
    containers: &Containers,
    namespace: &Namespace,
    compose: &Compose,
) -> Process {
    let names = scratch.path().join("resolv.conf");
    let line = format!("nameserver {}\n", containers.bridge.gateway());
    fs::write(&names, line).expect("the test's directory is writable");
    let script = "mount --bind \"$1\" /etc/resolv.conf && exec \"$2\" -db -f \"$3\"";
    let config = directory().join("haproxy.cfg");
    let [enter, net] = namespace.enter();
    let arguments: [&std::ffi::OsStr; 9] = [
        net.as_ref(),
        "unshare".as_ref(),
        "--mount".as_ref(),
        "sh".as_ref(),
        "-ec".as_ref(),
        script.as_ref(),
        "sh".as_ref(),
        names.as_os_str(),
        haproxy().as_os_str(),
    ];
    let arguments = arguments.into_iter().chain([config.as_os_str()]);
    let log = scratch.log("balancer");
    let process = Process::start("balancer", Path::new(&enter), arguments, &log);
    let health = compose.services["balancer"].health_command();
    let health = health.expect("the balancer has a health check");
    let url = health.last().expect("it asks a URL");
    wait_until("the balancer is healthy", async || {
        let ask = [net.as_str(), "curl", "--fail", "--silent", url];
        let asked = tokio::process::Command::new(&enter).args(ask).output().await;
        asked.expect("nsenter starts").status.success()
    })
    .await;
    let client = Client::new(&format!("http://{}:8080", namespace.address), "");
    wait_until("the balancer serves", async || {
        let path = "/index/config.json";
        let answer = client.try_send(reqwest::Method::GET, path, None, &[]).await;
        answer.is_ok_and(|answer| answer.status == 401)
    })
    .await;
    process
}

async fn wait_healthy(compose: &Compose, name: &str, container: &mut Container) {
    let command = compose.services[name].health_command();
    let command = command.expect("every service has a health check");
    wait_until(&format!("{name} is healthy"), async || {
        let ended = container.exited();
        assert!(ended.is_none(), "{name} ended: {ended:?}");
        container.execute(&command).await.status.success()
    })
    .await;
}

fn directory() -> PathBuf {
    workspace().join("deploy/compose")
}

fn text(file: &str) -> String {
    fs::read_to_string(directory().join(file)).unwrap_or_else(|error| panic!("{file}: {error}"))
}

fn parsed(file: &str, variables: &BTreeMap<String, String>) -> Compose {
    let text =
        interpolate(&text(file), variables).unwrap_or_else(|error| panic!("{file}: {error}"));
    Compose::parse(&text).unwrap_or_else(|error| panic!("{file}: {error}"))
}

#[test]
fn compose_uses_the_url_in_an_existing_file() {
    let scratch = Scratch::new();
    let file = scratch.path().join(".env");
    fs::write(&file, "PUBLIC_URL=\"https://crates.example.org\"").expect("it is writable");
    let said = start(&scratch);
    assert!(said.contains("at https://crates.example.org."), "{said}");
    let variables = secrets(&scratch);
    assert_eq!(variables["PUBLIC_URL"], "\"https://crates.example.org\"");
    parsed("compose.yaml", &variables);
}

/// Returns what `./start` writes into `.env`.
fn secrets(scratch: &Scratch) -> BTreeMap<String, String> {
    start(scratch);
    let pairs = saved(scratch);
    let values: BTreeSet<&String> = pairs.values().collect();
    assert_eq!(values.len(), pairs.len(), "each secret is another one");
    pairs
}

/// Returns the variables in `.env`.
fn saved(scratch: &Scratch) -> BTreeMap<String, String> {
    let text = fs::read_to_string(scratch.path().join(".env")).expect("the script wrote it");
    let pairs = text.lines().filter_map(|line| line.split_once('='));
    pairs.map(|(name, value)| (name.to_owned(), value.to_owned())).collect()
}

/// Runs `./start` with a `docker` that does nothing, and returns its output.
fn start(scratch: &Scratch) -> String {
    let programs = scratch.path().join("programs");
    fs::create_dir_all(&programs).expect("the test's directory is writable");
    let script = scratch.path().join("start");
    // A fresh copy cannot be executed while a child of another test has inherited its open file.
    symlink(directory().join("start"), &script).ok();
    symlink("/bin/true", programs.join("docker")).ok();
    let path = std::env::var("PATH").unwrap_or_default();
    let output =
        Command::new(&script).env("PATH", format!("{}:{path}", programs.display())).output();
    let output = output.expect("a script with a shell");
    let errors = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.success(), "{errors}");
    String::from_utf8_lossy(&output.stdout).into_owned()
}
