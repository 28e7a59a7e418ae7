//! One node: a `cratekeeper serve` process with its configuration, ports and directory. These remain when the process ends.

use std::collections::BTreeSet;
use std::ffi::OsStr;
use std::fs;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, Instant};

use toml::{Table, Value};

use crate::binary::{cratekeeper, tools};
use crate::bridge::Namespace;
use crate::certificates::{Authority, CertificateFiles, Leaf};
use crate::cli::Cli;
use crate::client::{Client, DOCS_HOST, NO_TOKEN};
use crate::faults::Faults;
use crate::mirrors::{local_advisories, unnamed_advisories};
use crate::ports::free_port;
use crate::previous::previous_version;
use crate::process::Process;
use crate::scratch::Scratch;
use crate::wait::wait_until;

/// Time limit for a node to stop. It transfers leadership and finishes its requests much faster.
const STOP_WITHIN: Duration = Duration::from_secs(45);

pub(crate) const CLUSTER_ID: &str = "tests";

/// A node of a test. It gets a certificate for peers, unless the test names one, or sets `peer.insecure` to either value.
#[derive(Debug)]
pub struct Node {
    pub name: String,
    /// Its data directory.
    pub directory: PathBuf,
    pub http: SocketAddr,
    pub peer: SocketAddr,
    pub ops: SocketAddr,
    settings: Table,
    /// Signs its certificate for peers.
    peer_authority: Arc<Authority>,
    config: PathBuf,
    log: PathBuf,
    /// Environment variables, as `NAME=value`.
    environment: Vec<String>,
    /// CA certificates (PEM) that its clients trust. Set this together with `http.tls_certificate`.
    pub authorities: Option<String>,
    /// Leaves its sources of advisories to the defaults, which are public hosts. Set this only behind a proxy that blocks them.
    pub has_default_advisories: bool,
    process: Option<Process>,
    /// The binary to run; `None` for the one under test.
    pub(crate) binary: Option<PathBuf>,
    /// Injected faults and the journal of what the node syncs; see `faults.rs`.
    pub(crate) faults: Option<Faults>,
    /// A command that starts the node, from the next start on. If it is empty, the node starts directly.
    pub(crate) through: Vec<String>,
    /// The network in which the node runs; `None` for the network of this machine.
    pub(crate) inside: Option<Namespace>,
}

impl Node {
    /// Creates a node with free ports and an empty directory, but does not start it. `settings` are sections of the configuration.
    pub(crate) fn new(
        scratch: &Scratch,
        name: &str,
        settings: &Table,
        peer_authority: &Arc<Authority>,
    ) -> Node {
        let address = || SocketAddr::from(([127, 0, 0, 1], free_port()));
        let mut node = Node {
            name: name.to_owned(),
            directory: scratch.path().join(name),
            http: address(),
            peer: address(),
            ops: address(),
            settings: settings.clone(),
            peer_authority: Arc::clone(peer_authority),
            config: scratch.path().join(format!("{name}.toml")),
            log: scratch.log(name),
            environment: Vec::new(),
            authorities: None,
            has_default_advisories: false,
            process: None,
            binary: None,
            faults: None,
            through: Vec::new(),
            inside: None,
        };
        node.env("SSL_CERT_FILE", &unused_authority(scratch).display().to_string());
        node.set("node.name", name);
        node.set("node.data_dir", node.directory.display().to_string());
        node.set("http.listen", node.http.to_string());
        node.set("peer.listen", node.peer.to_string());
        node.set("peer.advertise", node.peer.to_string());
        node.set("ops.listen", node.ops.to_string());
        node
    }

    /// Changes a setting (`section.key`), from the next start on.
    pub fn set(&mut self, key: &str, value: impl Into<Value>) {
        set(&mut self.settings, key, value.into());
    }

    /// Stores the data in `directory` from the next start on. A test can mount a separate disk there.
    pub fn live_in(&mut self, directory: &Path) {
        self.directory = directory.to_owned();
        self.set("node.data_dir", self.directory.display().to_string());
    }

    /// Removes a setting, from the next start on.
    pub fn unset(&mut self, key: &str) {
        unset(&mut self.settings, key);
    }

    /// Sets the binary, from the next start on. `None` is the binary under test.
    pub fn use_binary(&mut self, binary: Option<&Path>) {
        self.binary = binary.map(Path::to_owned);
    }

    /// Starts the process. It may take a moment until the node is ready.
    pub fn start(&mut self) {
        assert!(self.process.is_none(), "{} runs already", self.name);
        self.write_config();
        let program = self.program();
        let mut environment = self.environment.clone();
        // Another release does not know the same faults.
        let faults = self.faults.iter().filter(|_| self.binary.is_none());
        environment.extend(faults.flat_map(Faults::environment));
        let mut command: Vec<&OsStr> = Vec::new();
        let enter = self.inside.as_ref().map(Namespace::enter);
        command.extend(enter.iter().flatten().map(OsStr::new));
        command.extend(self.through.iter().map(OsStr::new));
        command
            .extend(["env", "-u", "SSL_CERT_DIR", "CRATEKEEPER_PATIENT_PAGES=1"].map(OsStr::new));
        command.extend(environment.iter().map(OsStr::new));
        command.extend([
            program.as_os_str(),
            "serve".as_ref(),
            "--config".as_ref(),
            self.config.as_os_str(),
        ]);
        let (starter, arguments) = (Path::new(command[0]), &command[1..]);
        let process = Process::start(&self.name, starter, arguments, &self.log);
        self.process = Some(process);
    }

    pub(crate) fn program(&self) -> PathBuf {
        match (&self.faults, &self.binary) {
            (_, Some(other)) => other.clone(),
            (Some(faults), None) => faults.program(),
            (None, None) => cratekeeper(),
        }
    }

    /// Starts the node with this command, from the next start on. The command must replace itself with the node, or keep the
    /// process ID. If it is empty, the node starts directly.
    pub fn start_through(&mut self, command: &[String]) {
        self.through = command.to_vec();
    }

    /// Moves the node into its own network, before it starts.
    pub(crate) fn move_into(&mut self, namespace: Namespace) {
        let ip = namespace.address.into();
        self.http.set_ip(ip);
        self.ops.set_ip(ip);
        self.set("http.listen", self.http.to_string());
        self.set("ops.listen", self.ops.to_string());
        self.listen_to_peers_at(ip);
        self.inside = Some(namespace);
    }

    /// The network in which the node runs.
    pub fn network(&self) -> &Namespace {
        let inside = self.inside.as_ref();
        inside.expect("the set-up has networks (`Setup::in_networks`)")
    }

    /// Writes the current settings to the configuration file. A running process may reload it.
    pub fn write_config(&self) {
        let mut settings = self.settings.clone();
        if self.binary.is_some() {
            // Release 0.7.0 is open by default.
            set_default(&mut settings, "registry.read_access", "authenticated");
        }
        if ["peer.insecure", "peer.tls_certificate"].iter().all(|it| get(&settings, it).is_none()) {
            self.add_peer_certificate(&mut settings);
        }
        for key in self.local_advisory_keys() {
            let scratch = self.config.parent().expect("the test's directory");
            set(&mut settings, key, local_advisories(scratch).into());
        }
        let text = toml::to_string(&settings).expect("settings are TOML");
        fs::write(&self.config, text).expect("the test's directory is writable");
    }

    /// Issues a certificate for the current address and cluster. It is valid wherever a test moves the clock.
    fn add_peer_certificate(&self, settings: &mut Table) {
        let text = |key: &str| get(&self.settings, key).and_then(Value::as_str);
        let address = text("peer.advertise").and_then(|it| it.rsplit_once(':'));
        let leaf = Leaf::of(address.map_or("localhost", |(host, _)| host)).valid(-20_000, 20_000);
        let files = CertificateFiles::in_directory(&self.config.with_extension("peer"));
        files.issue(&leaf.cluster(text("cluster.id").unwrap_or(CLUSTER_ID)), &self.peer_authority);
        files.trust(&[&self.peer_authority]);
        set_peer_files(settings, &files);
    }

    /// Returns the keys that get local advisories, so that its mirrors never ask the public sources. Release 0.7.0 asks none.
    pub(crate) fn local_advisory_keys(&self) -> BTreeSet<&'static str> {
        let is_released =
            self.binary.as_ref().is_some_and(|it| it.starts_with(tools().join("releases")));
        if (is_released && previous_version() == "0.7.0") || self.has_default_advisories {
            return BTreeSet::new();
        }
        unnamed_advisories(&self.settings)
    }

    /// Removes an environment variable, from the next start on.
    pub fn unset_env(&mut self, name: &str) {
        let beginning = format!("{name}=");
        self.environment.retain(|variable| !variable.starts_with(&beginning));
    }

    /// Sets an environment variable, from the next start on.
    pub fn env(&mut self, name: &str, value: &str) {
        self.environment.push(format!("{name}={value}"));
    }

    /// The complete output of `/metrics`.
    pub async fn metrics(&self) -> String {
        let ops = Client::new(&format!("http://{}", self.ops), NO_TOKEN);
        ops.get("/metrics").await.expect_ok("the metrics").text()
    }

    pub async fn start_and_wait(&mut self) {
        self.start();
        self.wait_ready().await;
    }

    /// Kills the process with SIGKILL.
    pub fn kill(&mut self) {
        if let Some(process) = self.process.take() {
            process.kill();
        }
    }

    /// Sends SIGTERM and waits until the process has ended. Returns how long that took.
    pub async fn stop(&mut self) -> Duration {
        let mut process = self.process.take().expect("a node that runs");
        let began = Instant::now();
        process.signal("TERM");
        let status = process.ended(STOP_WITHIN).await;
        assert!(status.success(), "{} stopped with {status}", self.name);
        began.elapsed()
    }

    /// Waits until the process ends without being stopped. Returns its exit status.
    pub async fn ended(&mut self, within: Duration) -> std::process::ExitStatus {
        let mut process = self.process.take().expect("a node that runs");
        process.ended(within).await
    }

    /// A command that contacts the node's ops port (`drain`, `healthcheck`).
    pub fn command(&self, arguments: &[&str]) -> tokio::process::Command {
        Cli::new(arguments).args(["--ops", &format!("http://{}", self.ops)]).into_command()
    }

    /// Deletes the data directory, as if the volume were lost.
    pub fn wipe(&mut self) {
        assert!(self.process.is_none(), "{} runs", self.name);
        fs::remove_dir_all(&self.directory).expect("a stopped node's directory can go");
    }

    pub fn running(&self) -> bool {
        self.process.is_some()
    }

    pub fn process(&self) -> &Process {
        self.process.as_ref().expect("a node that runs")
    }

    /// The exit status, if the process has ended without being stopped.
    pub fn exited(&mut self) -> Option<std::process::ExitStatus> {
        self.process.as_mut().and_then(Process::exited)
    }

    pub fn client(&self, token: &str) -> Client {
        let authorities = self.authorities.as_deref().unwrap_or_default();
        let mut client = Client::trusting(&self.url(), token, authorities);
        let docs_url = self.settings.get("docs").and_then(|it| it.get("url")?.as_str());
        client.has_docs_host = docs_url.is_some_and(|it| it.ends_with(DOCS_HOST));
        client
    }

    pub fn url(&self) -> String {
        let scheme = if self.authorities.is_some() { "https" } else { "http" };
        format!("{scheme}://{}", self.http)
    }

    /// Moves the peer port to another address of this machine, before the node starts.
    pub fn listen_to_peers_at(&mut self, ip: std::net::IpAddr) {
        self.peer.set_ip(ip);
        self.set("peer.listen", self.peer.to_string());
        self.set("peer.advertise", self.peer.to_string());
    }

    /// Serves the public port with these certificates, to clients that trust `authorities` (PEM).
    pub fn secure(&mut self, files: &CertificateFiles, authorities: &str) {
        self.authorities = Some(authorities.to_owned());
        self.set("http.tls_certificate", files.certificate.display().to_string());
        self.set("http.tls_key", files.key.display().to_string());
    }

    /// Uses these certificates for connections to peers.
    pub fn secure_peers(&mut self, files: &CertificateFiles) {
        self.set("peer.insecure", false);
        set_peer_files(&mut self.settings, files);
    }

    /// The value of one line of `/metrics`, by its name with labels. Returns `None` if there is no such line.
    pub async fn metric(&self, name: &str) -> Option<f64> {
        let ops = Client::new(&format!("http://{}", self.ops), NO_TOKEN);
        let text = ops.get("/metrics").await.text();
        let line = text.lines().find(|line| line.split(' ').next() == Some(name))?;
        line.rsplit(' ').next()?.parse().ok()
    }

    /// Returns true if `/readyz` answers 200.
    pub async fn ready(&self) -> bool {
        self.probe("/readyz").await
    }

    /// Returns true if `path` on the ops port answers 200.
    pub async fn probe(&self, path: &str) -> bool {
        let client = self.ops_client();
        let answer = client.try_send(reqwest::Method::GET, path, None, &[]).await;
        answer.is_ok_and(|answer| answer.status == 200)
    }

    pub fn ops_client(&self) -> Client {
        Client::new(&format!("http://{}", self.ops), NO_TOKEN)
    }

    /// Waits until the process answers liveness probes, whether or not it is ready.
    pub async fn wait_alive(&mut self) {
        let what = format!("{} is alive", self.name);
        wait_until(&what, async || self.probe("/livez").await).await;
    }

    pub async fn wait_ready(&mut self) {
        let what = format!("{} is ready", self.name);
        wait_until(&what, async || {
            let ended = self.exited();
            assert!(ended.is_none(), "{} ended: {ended:?}", self.name);
            self.ready().await
        })
        .await;
    }

    /// Everything the node has logged since the test began.
    pub fn said(&self) -> String {
        if let Some(process) = &self.process {
            process.wait_for_log();
        }
        fs::read_to_string(&self.log).unwrap_or_default()
    }

    pub fn config(&self) -> &Path {
        &self.config
    }
}

/// Returns a file that replaces the system's CA certificates. A node would parse hundreds of them for each of its HTTP clients, and no
/// test needs one. A client cannot be created with none.
fn unused_authority(scratch: &Scratch) -> PathBuf {
    let file = scratch.path().join("system-ca.crt");
    if !file.exists() {
        fs::write(&file, Authority::new("unused").pem).expect("the test's directory is writable");
    }
    file
}

fn set_peer_files(settings: &mut Table, files: &CertificateFiles) {
    for (key, file) in [("certificate", &files.certificate), ("key", &files.key), ("ca", &files.ca)]
    {
        set(settings, &format!("peer.tls_{key}"), file.display().to_string().into());
    }
}

fn get<'a>(settings: &'a Table, key: &str) -> Option<&'a Value> {
    let (section, key) = key.split_once('.').expect("section.key");
    settings.get(section)?.get(key)
}

/// Sets `section.key`, unless the test has done so.
pub(crate) fn set_default(settings: &mut Table, key: &str, value: impl Into<Value>) {
    if get(settings, key).is_none() {
        set(settings, key, value.into());
    }
}

fn unset(settings: &mut Table, key: &str) {
    let (section, key) = key.split_once('.').expect("section.key");
    if let Some(section) = settings.get_mut(section).and_then(Value::as_table_mut) {
        section.remove(key);
    }
}

/// Sets `section.key` in a configuration.
pub(crate) fn set(settings: &mut Table, key: &str, value: Value) {
    let (section, key) = key.split_once('.').expect("section.key");
    let section = settings.entry(section).or_insert_with(|| Value::Table(Table::new()));
    let section = section.as_table_mut().expect("a section is a table");
    if key.contains('.') {
        set(section, key, value);
    } else {
        section.insert(key.to_owned(), value);
    }
}
