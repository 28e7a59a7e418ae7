//! Runs one or three nodes of the measured binary, each with its own directory.

use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::{Duration, Instant};

use anyhow::{Context, bail};
use serde_json::Value;
use toml::Table;

use super::client::Connection;
use super::local_advisories::policy_for;
use super::nginx::Certificate;
use super::peer_tls::PeerTls;
use super::process::{Process, free_address};
use cratekeeper_bench::synthetic::{CLUSTER, token};

/// The chart's default, which logs each request.
pub(crate) const LOG_LEVEL: &str = "info";
pub(crate) const LOG_FORMAT: &str = "json";
/// Time limit for a node to get ready. It is enough to rebuild the state from a full-size history.
const READY_WITHIN: Duration = Duration::from_secs(1800);
const POLL_INTERVAL: Duration = Duration::from_millis(5);

/// The configuration of the nodes.
#[derive(Default)]
pub(crate) struct Setup<'a> {
    pub(crate) nodes: usize,
    /// A backup with the initial history.
    pub(crate) backup: Option<&'a Path>,
    pub(crate) cpus: Option<&'a str>,
    pub(crate) certificate: Option<&'a Certificate>,
    /// If true, reads need no token. Only for a comparison with a server that requires none.
    pub(crate) is_public: bool,
    /// Lines for `[tarballs]`, to use an object store instead of a directory.
    pub(crate) tarballs: Option<Table>,
    /// The registries that the nodes mirror, by name.
    pub(crate) upstreams: Option<Table>,
    /// The issuers whose jobs may read, by name.
    pub(crate) issuers: Option<Table>,
    /// What the nodes serve in addition to crates, such as `image`.
    pub(crate) formats: &'a [&'a str],
    /// Further keys of all nodes, in their sections. They override the others.
    pub(crate) settings: Option<Table>,
}

pub(crate) struct Node {
    pub(crate) http: SocketAddr,
    peer: SocketAddr,
    pub(crate) ops: SocketAddr,
    pub(crate) data: PathBuf,
    config: PathBuf,
    cpus: Option<String>,
    binary: PathBuf,
    log: PathBuf,
    process: Option<Process>,
}

pub(crate) struct Nodes {
    pub(crate) nodes: Vec<Node>,
    scratch: PathBuf,
    pub(crate) tls: PeerTls,
}

impl Nodes {
    /// Starts the nodes and returns when all are ready.
    pub(crate) async fn start(
        binary: &Path,
        scratch: &Path,
        setup: &Setup<'_>,
    ) -> anyhow::Result<Nodes> {
        std::fs::create_dir_all(scratch)?;
        std::fs::write(scratch.join("token"), token().as_str())?;
        let tls = PeerTls::issue(binary, scratch)?;
        let mut peers = Vec::new();
        for _ in 0..setup.nodes {
            peers.push(free_address()?);
        }
        let mut nodes = Vec::new();
        for number in 0..setup.nodes {
            let mut node = Node::lay_out(binary, scratch, number, &peers, &tls, setup)?;
            node.start()?;
            // The founding node must be ready before the others can join.
            if number == 0 {
                node.ready().await?;
            }
            nodes.push(node);
        }
        for node in &nodes {
            node.ready().await?;
        }
        Ok(Nodes { nodes, scratch: scratch.to_owned(), tls })
    }

    /// Adds a node as a voter, then removes and stops it. Returns the seconds until it was ready.
    pub(crate) async fn join(&self, binary: &Path, name: &str) -> anyhow::Result<f64> {
        let scratch = self.scratch.join(name);
        std::fs::create_dir_all(&scratch)?;
        std::fs::write(scratch.join("token"), token().as_str())?;
        let peers = [self.nodes[0].peer, free_address()?];
        // All nodes must use the same tarballs.
        let tarballs = format!("kind = 'disk'\ndirectory = '{}/tarballs'", self.scratch.display());
        let setup =
            Setup { nodes: 2, tarballs: Some(toml::from_str(&tarballs)?), ..Setup::default() };
        let mut node = Node::lay_out(binary, &scratch, 1, &peers, &self.tls, &setup)?;
        let began = Instant::now();
        node.start()?;
        node.ready().await?;
        let took = began.elapsed().as_secs_f64();
        let status = node.status().await?;
        let id = status["node"].as_u64().context("a member has an id")?;
        let mut client = self.client(0).await?;
        let path = format!("/api/v1/cluster/members/{id}");
        // Remove it from the cluster first. If it stopped while it was a member, the other node would have no majority.
        client.ok(http::Method::DELETE, &path, bytes::Bytes::new()).await?;
        node.kill();
        std::fs::remove_dir_all(&scratch)?;
        Ok(took)
    }

    /// Starts a read replica, and returns when it is ready. It can stop without costing the quorum.
    pub(crate) async fn add_reader(
        &self,
        name: &str,
        mut setup: Setup<'_>,
    ) -> anyhow::Result<Node> {
        let (first, scratch) = (&self.nodes[0], self.scratch.join(name));
        std::fs::create_dir_all(&scratch)?;
        std::fs::write(scratch.join("token"), token().as_str())?;
        let identity = format!("node.name = '{name}'\nnode.role = 'reader'");
        merge(setup.settings.get_or_insert_default(), toml::from_str(&identity)?);

        let peers = [first.peer, free_address()?];
        let mut node = Node::lay_out(&first.binary, &scratch, 1, &peers, &self.tls, &setup)?;
        node.start()?;
        node.ready().await?;
        Ok(node)
    }

    /// Returns a command of the CLI for the first node, with the administrator's token.
    pub(crate) fn command(&self, binary: &Path, arguments: &[&str]) -> Command {
        let mut command = Command::new(binary);
        command.args(arguments).env_clear();
        command.env("CRATEKEEPER_SERVER", format!("http://{}", self.nodes[0].http));
        command.env("CRATEKEEPER_TOKEN", token().as_str());
        command
    }

    /// Returns each node's address for requests, and that for probes.
    pub(crate) fn addresses(&self) -> Vec<(SocketAddr, SocketAddr)> {
        self.nodes.iter().map(|node| (node.http, node.ops)).collect()
    }

    /// Connects a client. Clients are distributed over the nodes.
    pub(crate) async fn client(&self, number: usize) -> anyhow::Result<Connection> {
        let node = &self.nodes[number % self.nodes.len()];
        Connection::open(node.http, token().as_str()).await
    }
}

impl Node {
    fn lay_out(
        binary: &Path,
        scratch: &Path,
        number: usize,
        peers: &[SocketAddr],
        tls: &PeerTls,
        setup: &Setup<'_>,
    ) -> anyhow::Result<Node> {
        let (http, ops) = (free_address()?, free_address()?);
        let data = scratch.join(format!("node-{number}"));
        let others: Vec<String> = peers
            .iter()
            .enumerate()
            .filter(|(other, _)| *other != number)
            .map(|(_, peer)| peer.to_string())
            .collect();
        let scheme = if setup.certificate.is_some() { "https" } else { "http" };
        // Older releases are public by default, so `read_access` is always set.
        let mut config: Table = toml::from_str(&format!(
            "[node]\nname = 'node-{number}'\ndata_dir = '{data}'\ndrain_linger_seconds = 0\n\
             [http]\nlisten = '{http}'\npublic_url = '{scheme}://{http}'\n\
             [peer]\nlisten = '{peer}'\nadvertise = '{peer}'\n\
             tls_ca = '{ca}'\ntls_certificate = '{certificate}'\ntls_key = '{key}'\n\
             [ops]\nlisten = '{ops}'\n\
             [cluster]\nid = '{CLUSTER}'\nstart = '{start}'\nadmin_token_file = '{scratch}/token'\n\
             [tarballs]\nkind = 'disk'\ndirectory = '{scratch}/tarballs'\n\
             [registry]\nread_access = '{access}'\n\
             [log]\nlevel = '{LOG_LEVEL}'\nformat = '{LOG_FORMAT}'\n\
             [packages]\nformats = {formats:?}\n",
            formats = setup.formats,
            data = data.display(),
            peer = peers[number],
            ca = tls.ca.display(),
            certificate = tls.certificate.display(),
            key = tls.key.display(),
            start = if number == 0 { "found" } else { "join" },
            scratch = scratch.display(),
            access = if setup.is_public { "public" } else { "authenticated" },
        ))?;
        let mut set = |section: &str, key: &str, value: toml::Value| {
            if let Some(section) = config.get_mut(section).and_then(toml::Value::as_table_mut) {
                section.insert(key.to_owned(), value);
            }
        };
        if number > 0 {
            set("cluster", "peers", others.into());
        } else if let Some(backup) = setup.backup {
            set("cluster", "restore_from", backup.display().to_string().into());
        }
        if let Some(files) = setup.certificate {
            set("http", "tls_certificate", files.certificate.display().to_string().into());
            set("http", "tls_key", files.key.display().to_string().into());
        }
        if let Some(tarballs) = &setup.tarballs {
            config.insert("tarballs".to_owned(), tarballs.clone().into());
        }
        if let Some(upstreams) = &setup.upstreams {
            config.insert("upstream".to_owned(), upstreams.clone().into());
            config.insert("policy".to_owned(), policy_for(upstreams, scratch)?.into());
        }
        if let Some(issuers) = &setup.issuers {
            config.insert("issuer".to_owned(), issuers.clone().into());
        }
        merge(&mut config, setup.settings.clone().unwrap_or_default());
        let file = scratch.join(format!("node-{number}.toml"));
        std::fs::write(&file, config.to_string())?;
        Ok(Node {
            http,
            peer: peers[number],
            ops,
            data,
            config: file,
            cpus: setup.cpus.map(str::to_owned),
            binary: binary.to_owned(),
            log: scratch.join(format!("node-{number}.log")),
            process: None,
        })
    }

    pub(crate) fn start(&mut self) -> anyhow::Result<()> {
        let arguments = ["serve", "--config", &self.config.display().to_string()];
        self.process =
            Some(Process::start(&self.binary, &arguments, self.cpus.as_deref(), &self.log)?);
        Ok(())
    }

    pub(crate) fn kill(&mut self) {
        self.process = None;
    }

    pub(crate) fn stop(&mut self) -> anyhow::Result<()> {
        self.process.take().context("the node runs")?.stop()
    }

    /// From its next start on, the node no longer asks this upstream.
    pub(crate) fn take_offline(&self, upstream: &str) -> anyhow::Result<()> {
        let mut config: Table = toml::from_str(&std::fs::read_to_string(&self.config)?)?;
        let settings = config["upstream"][upstream].as_table_mut();
        (settings.context("an upstream has settings")?).insert("offline".to_owned(), true.into());
        Ok(std::fs::write(&self.config, config.to_string())?)
    }

    pub(crate) fn process(&self) -> anyhow::Result<&Process> {
        self.process.as_ref().context("the node runs")
    }

    /// Waits until the node is ready. Returns how long that took.
    pub(crate) async fn ready(&self) -> anyhow::Result<Duration> {
        let began = Instant::now();
        // A process that has ended has no memory.
        while began.elapsed() < READY_WITHIN && self.process()?.memory().is_ok() {
            if let Ok(mut ops) = Connection::open(self.ops, "").await
                && ops.get("/readyz").await.is_ok()
            {
                return Ok(began.elapsed());
            }
            tokio::time::sleep(POLL_INTERVAL).await;
        }
        let said = std::fs::read_to_string(&self.log)?;
        bail!("{} is not ready: {said}", self.data.display());
    }

    /// The state of the cluster as this node reports it.
    pub(crate) async fn status(&self) -> anyhow::Result<Value> {
        let mut client = Connection::open(self.http, token().as_str()).await?;
        Ok(serde_json::from_slice(&client.get("/api/v1/cluster").await?)?)
    }
}

fn merge(config: &mut Table, settings: Table) {
    for (key, value) in settings {
        match (config.get_mut(&key), value) {
            (Some(toml::Value::Table(section)), toml::Value::Table(keys)) => merge(section, keys),
            (_, other) => drop(config.insert(key, other)),
        }
    }
}
