//! Starts a cluster of real nodes. A test chooses the number of nodes, the tarball store, and whether there is a load balancer.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use reqwest::Method;
use serde_json::{Value, json};
use toml::Table;

use crate::balancer::{Balance, Balancer};
use crate::bridge::Bridge;
use crate::cargo::Cargo;
use crate::certificates::Authority;
use crate::cli::{Arguments, Cli};
use crate::client::{Client, DOCS_HOST};
use crate::history::{Final, History, Promises, witness};
use crate::lab::FakeClock;
use crate::node::{CLUSTER_ID, Node, set, set_default};
use crate::process::signal_all;
use crate::scratch::Scratch;
use crate::visitor::Visitor;
use crate::wait::{wait_for, wait_until};

/// The public URL of [`Setup::with_docs_host`].
pub const NAMED_URL: &str = "https://crates.example.test";

/// Where the nodes store tarballs.
#[derive(Debug, Clone)]
pub enum Store {
    /// A directory that all nodes share.
    Disk,
    S3 {
        endpoint: String,
        region: String,
        bucket: String,
        key_id: String,
        secret: String,
    },
}

/// The cluster that a test needs.
#[derive(Debug)]
pub struct Setup {
    nodes: usize,
    balance: Option<Balance>,
    binary: Option<PathBuf>,
    by_ordinal: bool,
    /// Set if faults can be injected into the nodes; contains a name, or an empty text, if they run the build with mutations.
    faults: Option<Option<String>>,
    store: Store,
    settings: Table,
    spares: usize,
    bridge: Option<Bridge>,
    has_quick_elections: bool,
    clocks_ahead_seconds: Option<i64>,
    named_url: Option<String>,
}

impl Setup {
    pub fn nodes(nodes: usize) -> Setup {
        Setup {
            nodes,
            balance: None,
            binary: None,
            by_ordinal: false,
            faults: None,
            store: Store::Disk,
            settings: Table::new(),
            spares: 0,
            bridge: None,
            has_quick_elections: false,
            clocks_ahead_seconds: None,
            named_url: None,
        }
    }

    /// Keeps the election timeouts of production, for tests in which a leader fails. Other clusters wait 3 to 4 seconds, so that a stall of a
    /// busy machine does not change their leader.
    pub fn quick_elections(mut self) -> Setup {
        self.has_quick_elections = true;
        self
    }

    /// Gives each node a wall clock that [`Cluster::jump`] moves.
    pub fn with_clocks(self) -> Setup {
        self.with_clocks_ahead(0)
    }

    /// Like [`Setup::with_clocks`], with clocks that are this many seconds ahead from the beginning.
    pub fn with_clocks_ahead(mut self, seconds: i64) -> Setup {
        self.clocks_ahead_seconds = Some(seconds);
        self
    }

    /// Adds nodes that the balancer knows but that are not started. They join when a test starts them.
    pub fn spares(mut self, spares: usize) -> Setup {
        self.spares = spares;
        self
    }

    /// Gives each node and the balancer its own network. All networks are on this bridge.
    pub fn in_networks(mut self, bridge: Bridge) -> Setup {
        self.bridge = Some(bridge);
        self
    }

    /// Puts haproxy in front of the nodes. The public URL is that of the balancer.
    pub fn balanced(self) -> Setup {
        self.behind(Balance::Forgiving)
    }

    pub fn behind(mut self, balance: Balance) -> Setup {
        self.balance = Some(balance);
        self
    }

    /// Gives all nodes the same configuration. The first node founds the cluster because its name ends in `-0`.
    pub fn by_ordinal(mut self) -> Setup {
        self.by_ordinal = true;
        self
    }

    /// Runs the nodes with this binary instead of the one under test, until the test changes it.
    pub fn binary(mut self, binary: &Path) -> Setup {
        self.binary = Some(binary.to_owned());
        self
    }

    /// Allows faults to be injected into the nodes; see `Node::abort_at`.
    pub fn faulty(mut self) -> Setup {
        self.faults.get_or_insert(None);
        self
    }

    /// Like [`Setup::faulty`], with the build that has mutations. Every node gets this mutation, or none.
    pub fn mutated(mut self, mutation: Option<&str>) -> Setup {
        self.faults = Some(Some(mutation.unwrap_or_default().to_owned()));
        self
    }

    /// Lets everyone read without a token, for tests of that choice.
    pub fn public(self) -> Setup {
        self.set("registry.read_access", "public")
    }

    /// Gives rustdoc the host that it needs if reads require a token. A node's [`Client::get`] reads there.
    ///
    /// The nodes get the public URL [`NAMED_URL`], as behind a load balancer that ends TLS. Tests still call them directly.
    pub fn with_docs_host(mut self) -> Setup {
        self.named_url = Some(NAMED_URL.to_owned());
        self.set("docs.url", format!("https://{DOCS_HOST}"))
    }

    pub fn store(mut self, store: Store) -> Setup {
        self.store = store;
        self
    }

    /// Sets `section.key` in the configuration of every node.
    pub fn set(mut self, key: &str, value: impl Into<toml::Value>) -> Setup {
        set(&mut self.settings, key, value.into());
        self
    }

    /// Starts everything in an empty directory named after the test. Waits until all nodes are voters and ready.
    pub async fn start(self) -> Cluster {
        self.start_in(Scratch::new()).await
    }

    pub async fn start_in(self, scratch: Scratch) -> Cluster {
        let together = self.by_ordinal;
        let mut cluster = Cluster::lay_out(self, scratch);
        cluster.start(together).await;
        cluster
    }

    /// Prepares everything, but starts nothing.
    pub fn not_started(self) -> Cluster {
        Cluster::lay_out(self, Scratch::new())
    }

    /// Like [`Setup::start`], for tests that change single nodes. It calls `prepared` once ports are known, before it starts
    /// anything.
    pub async fn start_with(self, prepared: impl FnOnce(&mut Cluster)) -> Cluster {
        self.start_in_with(Scratch::new(), prepared).await
    }

    pub async fn start_in_with(
        self,
        scratch: Scratch,
        prepared: impl FnOnce(&mut Cluster),
    ) -> Cluster {
        let mut cluster = self.prepare_in(scratch, prepared);
        cluster.start(false).await;
        cluster
    }

    /// Like [`Setup::start_with`], but starts nothing.
    pub fn prepare(self, prepared: impl FnOnce(&mut Cluster)) -> Cluster {
        self.prepare_in(Scratch::new(), prepared)
    }

    pub fn prepare_in(self, scratch: Scratch, prepared: impl FnOnce(&mut Cluster)) -> Cluster {
        let mut cluster = Cluster::lay_out(self, scratch);
        prepared(&mut cluster);
        cluster.tell_urls();
        cluster.tell_peers();
        cluster
    }
}

/// Nodes, balancer and directory. Dropping it ends all processes.
#[derive(Debug)]
pub struct Cluster {
    pub nodes: Vec<Node>,
    pub balancer: Option<Balancer>,
    pub admin_token: String,
    /// The URL that clients use: that of the balancer, or of the first node.
    pub public_url: String,
    /// The public URL in the configuration, if it contains a name instead of an address.
    pub named_url: Option<String>,
    faults: Option<Option<String>>,
    settings: Table,
    peer_authority: Arc<Authority>,
    /// Number of nodes that are started at the beginning.
    started: usize,
    /// By the place of the node.
    pub(crate) clocks: BTreeMap<usize, FakeClock>,
    pub scratch: Scratch,
    /// The bridge between the nodes, if each has its own network.
    pub bridge: Option<Bridge>,
}

impl Cluster {
    fn lay_out(setup: Setup, scratch: Scratch) -> Cluster {
        let mut settings = setup.settings;
        let token_file = scratch.path().join("admin-token");
        let admin_token = cratekeeper_domain::TokenText::from_random(rand_bytes());
        let admin_token = admin_token.as_str().to_owned();
        fs::write(&token_file, &admin_token).expect("the test's directory is writable");
        let token_file = token_file.display().to_string();
        set(&mut settings, "cluster.admin_token_file", token_file.into());
        set(&mut settings, "cluster.id", CLUSTER_ID.into());
        // The balancer checks nodes several times a second, so a short wait is enough.
        set_default(&mut settings, "node.drain_linger_seconds", 1);
        if !setup.has_quick_elections {
            set_default(&mut settings, "cluster.election_min_ms", 1000);
            set_default(&mut settings, "cluster.election_max_ms", 2000);
        }
        if !settings.contains_key("log") {
            set(&mut settings, "log.level", "info,openraft=warn".into());
        }
        store_settings(&mut settings, &setup.store, &scratch);

        let peer_authority = Arc::new(Authority::new("peers"));
        let first = usize::from(!setup.by_ordinal);
        let mut nodes: Vec<Node> = (first..first + setup.nodes + setup.spares)
            .map(|number| {
                Node::new(&scratch, &format!("node-{number}"), &settings, &peer_authority)
            })
            .collect();
        for node in &mut nodes {
            node.binary.clone_from(&setup.binary);
            if let Some(mutation) = &setup.faults {
                node.use_faults(&scratch, mutation.as_deref());
            }
            if let Some(bridge) = &setup.bridge {
                node.move_into(bridge.attach());
            }
        }
        let balance = setup.balance;
        let balancer = balance.map(|balance| {
            let inside = setup.bridge.as_ref().map(Bridge::attach);
            Balancer::start(&scratch, &nodes, balance, inside)
        });
        for (place, node) in nodes.iter_mut().enumerate() {
            node.set("cluster.start", if place == 0 { "found" } else { "join" });
        }
        let mut cluster = Cluster {
            nodes,
            balancer,
            admin_token,
            public_url: String::new(),
            named_url: setup.named_url,
            faults: setup.faults,
            settings,
            peer_authority,
            started: setup.nodes,
            clocks: BTreeMap::new(),
            scratch,
            bridge: setup.bridge,
        };
        if let Some(seconds) = setup.clocks_ahead_seconds {
            for place in 0..cluster.nodes.len() {
                cluster.add_clock(place, seconds);
            }
        }
        cluster.tell_urls();
        cluster.tell_peers();
        if setup.by_ordinal {
            cluster.share_peers();
        }
        cluster
    }

    /// Configures the addresses of all nodes on every node, including its own.
    fn share_peers(&mut self) {
        let peers: Vec<String> = self.nodes.iter().map(|node| node.peer.to_string()).collect();
        for node in &mut self.nodes {
            node.set("cluster.start", "ordinal");
            node.set("cluster.peers", peers.clone());
        }
    }

    async fn start(&mut self, together: bool) {
        self.nodes[0].start();
        if !together {
            self.nodes[0].wait_ready().await;
        }
        for node in &mut self.nodes[1..self.started] {
            node.start();
        }
        self.wait_voters(self.started).await;
        if let Some(balancer) = &mut self.balancer {
            balancer.wait_serving().await;
        }
        self.claim_names().await;
        self.wait_for_local_advisories().await;
        if self.settings.contains_key("webhook") {
            self.wait_for_webhooks().await;
        }
    }

    /// A new receiver gets only the events after the leader has stored its position, which can take a second.
    async fn wait_for_webhooks(&self) {
        wait_until("the webhooks begin", async || {
            let list = self.admin().get("/api/v1/webhooks").await.json();
            let webhooks = list["webhooks"].as_array();
            webhooks.is_some_and(|all| all.iter().all(|it| !it["sequence"].is_null()))
        })
        .await;
    }

    /// Lets every publisher create the packages of the company `acme`, if the nodes serve other formats than crates.
    async fn claim_names(&self) {
        let formats = self.settings.get("packages").and_then(|it| it.get("formats"));
        for format in formats.and_then(toml::Value::as_array).into_iter().flatten() {
            let namespace = match format.as_str() {
                Some("npm") => "npm:@acme",
                Some("pypi") => "pypi:acme-*",
                Some("maven") => "maven:com.acme",
                Some("go") => "go:example.com/acme",
                Some("gem") => "gem:acme*",
                _ => continue,
            };
            let path = format!("/api/v1/namespaces/{namespace}");
            let body = json!({"owner": "company"}).to_string().into();
            self.admin().send(Method::PUT, &path, Some(body)).await.expect_ok(namespace);
        }
    }

    /// Configures the public URL on every node, including nodes that join later.
    fn tell_urls(&mut self) {
        let public_url = match &self.balancer {
            Some(balancer) => balancer.url(),
            None => self.nodes[0].url(),
        };
        let known = self.named_url.as_ref().unwrap_or(&public_url);
        let key = "http.public_url";
        set(&mut self.settings, key, known.clone().into());
        for node in &mut self.nodes {
            node.set(key, known.clone());
        }
        self.public_url = public_url;
    }

    /// Configures the addresses of all other nodes on every node that joins.
    fn tell_peers(&mut self) {
        let addresses: Vec<String> = self.nodes.iter().map(|node| node.peer.to_string()).collect();
        for (place, node) in self.nodes.iter_mut().enumerate().skip(1) {
            let others = addresses.iter().enumerate().filter(|(other, _)| *other != place);
            let others: Vec<String> = others.map(|(_, address)| address.clone()).collect();
            node.set("cluster.peers", others);
        }
    }

    /// Adds a node that joins by contacting the others. Does not start it.
    pub fn add_node(&mut self) -> &mut Node {
        let name = format!("node-{}", self.nodes.len() + 1);
        let mut node = Node::new(&self.scratch, &name, &self.settings, &self.peer_authority);
        if let Some(bridge) = &self.bridge {
            node.move_into(bridge.attach());
        }
        let others: Vec<String> = self.nodes.iter().map(|node| node.peer.to_string()).collect();
        node.set("cluster.start", "join");
        node.set("cluster.peers", others);
        if let Some(mutation) = &self.faults {
            node.use_faults(&self.scratch, mutation.as_deref());
        }
        self.nodes.push(node);
        self.nodes.last_mut().expect("just added")
    }

    /// Adds a node that joins as a reader. Does not start it.
    pub fn add_reader(&mut self) -> &mut Node {
        let node = self.add_node();
        node.set("node.role", "reader");
        node
    }

    /// An administrator's client for the public URL.
    pub fn admin(&self) -> Client {
        if self.balancer.is_none() {
            return self.admin_at(0);
        }
        Client::new(&self.public_url, &self.admin_token)
    }

    /// An administrator's client for one node.
    pub fn admin_at(&self, node: usize) -> Client {
        self.nodes[node].client(&self.admin_token)
    }

    /// A visitor of the web pages who has signed in as the administrator.
    pub fn visitor(&self) -> Visitor {
        Visitor::new(&self.public_url).with_token(&self.admin_token)
    }

    /// A visitor who has signed in as `visitor`, who can only read.
    pub async fn reading_visitor(&self) -> Visitor {
        let admin = self.admin();
        // The account may exist.
        admin.create_account("visitor", "reader").await;
        let (_, token) =
            admin.create_token("visitor", &json!({"name": "pages", "scopes": ["read"]})).await;
        self.visitor().with_token(&token)
    }

    /// The index URL for cargo: `sparse+…/index/`.
    pub fn index(&self) -> String {
        format!("sparse+{}/index/", self.public_url)
    }

    /// Cargo with its own home directory, the registry `mine` and an administrator's token.
    pub fn cargo(&self, who: &str) -> Cargo {
        Cargo::new(&self.scratch, who, &self.index(), &self.admin_token)
    }

    /// A command of the administrator, against the public URL.
    pub fn cli(&self, arguments: &(impl Arguments + ?Sized)) -> Cli {
        self.as_admin(Cli::new(arguments))
    }

    /// Like [`Cluster::cli`], with the program of another release.
    pub fn cli_of(&self, release: &Path, arguments: &(impl Arguments + ?Sized)) -> Cli {
        self.as_admin(Cli::of(release).args(arguments.words()))
    }

    /// Like [`Cluster::cli`], with the same mutation and points as the first node, if it has any.
    pub fn faulty_cli(&self, arguments: &(impl Arguments + ?Sized)) -> Cli {
        match &self.faults {
            Some(_) => self.as_admin(self.nodes[0].faulty_cli(arguments)),
            None => self.cli(arguments),
        }
    }

    fn as_admin(&self, cli: Cli) -> Cli {
        cli.last_option("--server", &self.public_url)
            .last_option("--token-file", self.scratch.path().join("admin-token"))
    }

    /// File of a tarball in the store, if it is there. Older releases have used another layout of the store.
    pub fn stored_tarball(&self, checksum: &str) -> Option<PathBuf> {
        let directory = self.scratch.path().join("tarballs").join(&checksum[..2]);
        let file = format!("{checksum}.crate");
        let places = [directory.join(&file), directory.join(&checksum[2..4]).join(file)];
        places.into_iter().find(|place| place.exists())
    }

    /// The index in `nodes` of the leader. Waits until all running nodes agree on it.
    pub async fn leader(&self) -> usize {
        wait_for("a leader that every node knows", async || {
            let mut leaders = Vec::new();
            for node in self.nodes.iter().filter(|node| node.running()) {
                let state = state_of(node, &self.admin_token).await?;
                leaders.push(leader_name(&state)?);
            }
            leaders.dedup();
            let [leader] = leaders.as_slice() else {
                return None;
            };
            let place = self.nodes.iter().position(|node| node.name == *leader)?;
            self.nodes[place].running().then_some(place)
        })
        .await
    }

    /// Transfers leadership to the node at `place`, and returns when it leads.
    pub async fn transfer_leader(&self, place: usize) {
        let what = format!("{} leads", self.nodes[place].name);
        wait_until(&what, async || {
            if self.leader().await == place {
                return true;
            }
            // Either request may fail while there is a fault elsewhere. The loop then tries again.
            if let Some(state) = state_of(&self.nodes[place], &self.admin_token).await {
                let to = serde_json::json!({ "node": state["node"] }).to_string();
                let headers = [("content-type", "application/json")];
                let path = "/api/v1/cluster/leader";
                let admin = self.admin_at(place);
                let _ = admin.try_send(Method::POST, path, Some(to.into()), &headers).await;
            }
            self.leader().await == place
        })
        .await;
    }

    /// Waits until every running node is ready and the cluster has exactly `count` voters.
    pub async fn wait_voters(&mut self, count: usize) {
        self.wait_members(count, 0).await;
    }

    /// Like [`Cluster::wait_voters`], with `readers` readers in addition.
    pub async fn wait_members(&mut self, count: usize, readers: usize) {
        for node in self.nodes.iter_mut().filter(|node| node.running()) {
            node.wait_ready().await;
        }
        let what = format!("{count} voters and {readers} readers");
        wait_until(&what, async || {
            for node in self.nodes.iter().filter(|node| node.running()) {
                let Some(state) = state_of(node, &self.admin_token).await else {
                    return false;
                };
                let all = members(&state).len();
                let voting = in_role(&state, "voter").len();
                let reading = in_role(&state, "reader").len();
                if (voting, reading, all) != (count, readers, count + readers) {
                    return false;
                }
            }
            true
        })
        .await;
    }

    /// Returns true if every running node sees this many voters and no other members.
    pub async fn counts_voters(&self, count: usize) -> bool {
        for node in self.nodes.iter().filter(|node| node.running()) {
            let Some(state) = state_of(node, &self.admin_token).await else {
                return false;
            };
            if (in_role(&state, "voter").len(), members(&state).len()) != (count, count) {
                return false;
            }
        }
        true
    }

    /// Waits until all running nodes have the same sequence and chain hash. Returns both.
    pub async fn wait_converged(&self) -> (u64, String) {
        wait_for("one sequence and chain hash everywhere", async || {
            let mut ends = Vec::new();
            for node in self.nodes.iter().filter(|node| node.running()) {
                let state = state_of(node, &self.admin_token).await?;
                let chain = state["chain"].as_str()?.to_owned();
                ends.push((state["sequence"].as_u64()?, chain));
            }
            ends.dedup();
            let [end] = ends.as_slice() else { return None };
            Some(end.clone())
        })
        .await
    }

    /// Asserts that all running nodes have the same history, event by event. Returns it.
    pub async fn one_history(&self) -> Vec<Value> {
        self.wait_converged().await;
        let mut first: Option<Vec<Value>> = None;
        for (place, node) in self.nodes.iter().enumerate() {
            if !node.running() {
                continue;
            }
            let history = self.admin_at(place).history().await;
            let known = first.get_or_insert_with(|| history.clone());
            assert!(*known == history, "{} tells another history", node.name);
        }
        first.expect("a node runs")
    }

    /// Freezes all running nodes together, like a pause of their machine.
    pub async fn pause(&self, time: Duration) {
        let running = self.nodes.iter().filter(|node| node.running());
        let processes: Vec<_> = running.map(Node::process).collect();
        signal_all(&processes, "STOP");
        tokio::time::sleep(time).await;
        signal_all(&processes, "CONT");
    }

    /// Asserts that no process has ended unexpectedly.
    pub fn assert_all_run(&mut self) {
        for node in self.nodes.iter_mut().filter(|node| node.running()) {
            let ended = node.exited();
            assert!(ended.is_none(), "{} ended: {ended:?}", node.name);
        }
    }

    /// Returns an administrator's client for each node that runs.
    pub fn admins(&self) -> Vec<Client> {
        let running = self.nodes.iter().filter(|node| node.running());
        running.map(|node| node.client(&self.admin_token)).collect()
    }

    /// The address of the registry, as it begins the names of images.
    pub fn host(&self) -> &str {
        self.public_url.trim_start_matches("http://")
    }

    /// The public URL with the administrator's token, for clients that read credentials from it.
    pub fn url_with_token(&self) -> String {
        format!("http://admin:{}@{}", self.admin_token, self.host())
    }

    /// Checks every event against a second implementation of the rules.
    pub async fn assert_explained(&self) {
        let last = Final::new(self.one_history().await);
        let verdict = witness(&History::default(), &last, Promises::ALWAYS);
        assert_eq!(verdict.violations, Vec::<String>::new());
    }

    pub async fn applied(&self, node: usize) -> u64 {
        let state = self.admin_at(node).cluster().await;
        state["applied"].as_u64().expect("the state says what is applied")
    }

    /// Creates snapshots until the leader's log no longer reaches back to `index`.
    pub async fn purge_beyond(&self, index: u64) {
        wait_until("the log is purged", async || {
            self.cli("cluster snapshot").ok().await;
            let leader = self.leader().await;
            let state: Value = self.admin_at(leader).cluster().await;
            state["purged"].as_u64().is_some_and(|purged| purged > index)
        })
        .await;
    }
}

/// The state of the cluster as the node sees it; `None` if it does not answer.
async fn state_of(node: &Node, token: &str) -> Option<Value> {
    let client = node.client(token);
    let answer = client.try_send(Method::GET, "/api/v1/cluster", None, &[]).await;
    answer.ok().filter(|answer| answer.status == 200).map(|answer| answer.json())
}

pub(crate) fn members(state: &Value) -> Vec<Value> {
    state["members"].as_array().cloned().unwrap_or_default()
}

fn in_role(state: &Value, role: &str) -> Vec<Value> {
    let mut members = members(state);
    members.retain(|member| member["role"] == role);
    members
}

fn leader_name(state: &Value) -> Option<String> {
    let leader = state["leader"].as_u64()?;
    let leader = members(state).into_iter().find(|member| member["node"] == leader)?;
    leader["name"].as_str().map(str::to_owned)
}

fn store_settings(settings: &mut Table, store: &Store, scratch: &Scratch) {
    match store {
        Store::Disk => {
            let directory = scratch.path().join("tarballs").display().to_string();
            set(settings, "tarballs.kind", "disk".into());
            set(settings, "tarballs.directory", directory.into());
        }
        Store::S3 { endpoint, region, bucket, key_id, secret } => {
            set(settings, "tarballs.kind", "s3".into());
            set(settings, "tarballs.path_style", true.into());
            let texts = [
                ("endpoint", endpoint),
                ("region", region),
                ("bucket", bucket),
                ("access_key_id", key_id),
                ("secret_access_key", secret),
            ];
            for (key, text) in texts {
                set(settings, &format!("tarballs.{key}"), text.as_str().into());
            }
        }
    }
}

fn rand_bytes() -> [u8; 32] {
    use std::io::Read;
    let mut bytes = [0; 32];
    fs::File::open("/dev/urandom")
        .and_then(|mut random| random.read_exact(&mut bytes))
        .expect("the system has random bytes");
    bytes
}
