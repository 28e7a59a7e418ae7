//! The load balancer in front of the nodes: haproxy with settings for tests, or a product with those of the manual.

use std::ffi::OsStr;
use std::fmt::Write;
use std::fs;
use std::net::{Ipv4Addr, SocketAddr};
use std::path::{Path, PathBuf};

use crate::binary::{installed_tool, workspace};
use crate::bridge::Namespace;
use crate::client::{Client, NO_TOKEN};
use crate::node::Node;
use crate::ports::free_port;
use crate::process::Process;
use crate::scratch::Scratch;
use crate::skip::require;
use crate::wait::wait_until;

/// How the balancer handles failures.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Balance {
    /// If a node dies before it answers, its request is sent to another node. This is safe for most writes too, because they have the
    /// same result again. It works for bodies up to the size of the buffer. Nodes are checked several times a second.
    Forgiving,
    /// The defaults of haproxy, except that it checks nodes every second. Three failed checks take a node out. A refused connection
    /// is tried three times at the same node, and no request is ever sent twice.
    Stock,
}

const FORGIVING: &str = "\
  option http-buffer-request
  option redispatch 1
  retries 6
  retry-on conn-failure empty-response
  timeout connect 1s
  timeout queue 5s
  default-server check inter 150ms fastinter 100ms fall 1 rise 1
";
/// These requests have another result if they are repeated: a second token, or an error because the owner is already removed.
const NEVER_REPEATED: &str =
    "  http-request disable-l7-retry if METH_POST or { method DELETE } !{ path_end /yank }\n";
const STOCK: &str = "\
  timeout connect 5s
  default-server check inter 1s
";
/// The check needs its own timeout. Otherwise the node must answer within the check interval, which it misses on a busy machine.
const ALWAYS: &str = "\
global
  maxconn 2000
  tune.bufsize 1048576
defaults
  mode http
  timeout client 60s
  timeout server 60s
  timeout check 5s
  balance roundrobin
";

#[derive(Debug)]
pub struct Balancer {
    address: SocketAddr,
    _process: Process,
    inside: Option<Namespace>,
}

/// A node to which requests may be sent.
#[derive(Debug, Clone)]
pub struct Backend {
    pub name: String,
    /// `host:port`.
    pub http: String,
    pub ops_port: u16,
}

impl Balancer {
    /// Starts it in the network `inside`, or in the network of this machine.
    pub(crate) fn start(
        scratch: &Scratch,
        nodes: &[Node],
        balance: Balance,
        inside: Option<Namespace>,
    ) -> Balancer {
        let backends = nodes.iter().map(|node| Backend {
            name: node.name.clone(),
            http: node.http.to_string(),
            ops_port: node.ops.port(),
        });
        let backends: Vec<Backend> = backends.collect();
        Balancer::listen(scratch, &backends, balance, None, inside)
    }

    /// Starts it in front of hosts that the name server `names` resolves. A host without an address gets no requests.
    pub fn in_front_of(scratch: &Scratch, backends: &[Backend], names: Ipv4Addr) -> Balancer {
        Balancer::listen(scratch, backends, Balance::Forgiving, Some(names), None)
    }

    fn listen(
        scratch: &Scratch,
        backends: &[Backend],
        balance: Balance,
        names: Option<Ipv4Addr>,
        inside: Option<Namespace>,
    ) -> Balancer {
        let ip = inside.as_ref().map(|network| network.address);
        let address = SocketAddr::from((ip.unwrap_or(Ipv4Addr::LOCALHOST), free_port()));
        let mut text = ALWAYS.to_owned();
        text.push_str(match balance {
            Balance::Forgiving => FORGIVING,
            Balance::Stock => STOCK,
        });
        let mut resolved = "";
        if let Some(names) = names {
            // Containers may be slow to answer. One that is gone refuses connections immediately.
            text.push_str("  timeout check 2s\n");
            let _ = writeln!(text, "resolvers names\n  nameserver own {names}:53");
            text.push_str("  hold valid 500ms\n  hold nx 500ms\n  timeout resolve 500ms\n");
            resolved = "resolvers names init-addr none";
        }
        text.push_str("listen registry\n");
        let _ = writeln!(text, "  bind {address}");
        text.push_str(NEVER_REPEATED);
        text.push_str("  option httpchk GET /readyz\n");
        text.push_str("  http-check expect status 200\n");
        for backend in backends {
            let (name, http, ops) = (&backend.name, &backend.http, backend.ops_port);
            let _ = writeln!(text, "  server {name} {http} port {ops} {resolved}");
        }
        let config = scratch.path().join("haproxy.cfg");
        fs::write(&config, text).expect("the test's directory is writable");
        let mut command: Vec<&OsStr> = Vec::new();
        let enter = inside.as_ref().map(Namespace::enter);
        command.extend(enter.iter().flatten().map(OsStr::new));
        command.extend([haproxy().as_os_str(), "-db".as_ref(), "-f".as_ref()]);
        command.push(config.as_os_str());
        let log = scratch.log("haproxy");
        let process = Process::start("haproxy", Path::new(command[0]), &command[1..], &log);
        Balancer { address, _process: process, inside }
    }

    /// Starts `nginx`, `haproxy` or `traefik` with a configuration like [`Balancer::documented`], and replaces only its addresses and paths.
    /// Reports the test as skipped if the program is not installed.
    pub async fn run(
        program: &str,
        config: &str,
        scratch: &Scratch,
        nodes: &[Node],
    ) -> Option<Balancer> {
        let of_system = Some(PathBuf::from("/usr/sbin").join(program)).filter(|it| it.exists());
        let installed = require(program, installed_tool(program).or(of_system))?;

        let address = SocketAddr::from((Ipv4Addr::LOCALHOST, free_port()));
        let file =
            scratch.path().join(format!("{program}-{}.yaml", address.port())).display().to_string();
        let mut text = config
            .replace("0.0.0.0:80", &address.to_string())
            .replace("/etc/traefik/traefik.yaml", &file)
            .replace("/var/log/nginx/access.log", &format!("{file}.log"));
        for (number, node) in (1..=3).zip(nodes.iter().cycle()) {
            text = text.replace(&format!("10.0.0.{number}:8080"), &node.http.to_string());
            text = text.replacen(" 9090", &format!(" {}", node.ops.port()), 1);
        }
        assert!(!text.contains("10.0.0."), "an address is left: {text}");
        fs::write(&file, text).expect("the test's directory is writable");

        // Workers would outlive a master that is killed.
        let foreground = format!("daemon off; master_process off; pid {file}.pid;");
        let arguments = match program {
            "nginx" => vec!["-e", "stderr", "-g", &foreground, "-c", &file],
            "haproxy" => vec!["-db", "-f", &file],
            _ => vec!["--configFile", &file],
        };
        let process = Process::start(program, &installed, arguments, &scratch.log(program));
        let mut balancer = Balancer { address, _process: process, inside: None };
        balancer.wait_serving().await;
        Some(balancer)
    }

    /// Starts haproxy in front of one node, with a rule such as `http-request deny`.
    pub async fn with_rule(rule: &str, scratch: &Scratch, node: &Node) -> Option<Balancer> {
        let config = format!(
            "{ALWAYS}{FORGIVING}listen registry\n  bind 0.0.0.0:80\n  {rule}\n  server node 10.0.0.1:8080\n"
        );
        Balancer::run("haproxy", &config, scratch, std::slice::from_ref(node)).await
    }

    /// Returns the block of the manual whose first line names a file of this program.
    pub fn documented(program: &str) -> String {
        let page = fs::read_to_string(workspace().join("docs/install/load-balancer.md"))
            .expect("the page exists");
        let start = page.find(&format!("# /etc/{program}/")).expect("the page has a block");
        page[start..].split("```").next().unwrap_or_default().to_owned()
    }

    pub fn url(&self) -> String {
        format!("http://{}", self.address)
    }

    /// The network namespace in which it runs.
    pub fn network(&self) -> &Namespace {
        let inside = self.inside.as_ref();
        inside.expect("the set-up has networks (`Setup::in_networks`)")
    }

    /// Waits until it has a node to which it can send requests.
    pub async fn wait_serving(&mut self) {
        let client = Client::new(&self.url(), NO_TOKEN);
        wait_until("the balancer serves", async || {
            let path = "/index/config.json";
            let answer = client.try_send(reqwest::Method::GET, path, None, &[]).await;
            answer.is_ok_and(|answer| [200, 401].contains(&answer.status))
        })
        .await;
    }
}

/// The path of the installed program.
pub fn haproxy() -> &'static Path {
    // On Debian, it is not in the `PATH` of ordinary users.
    let installed = Path::new("/usr/sbin/haproxy");
    if installed.exists() { installed } else { Path::new("haproxy") }
}
