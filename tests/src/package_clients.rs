//! Clients of packages, such as pip and npm. Each user has an empty home directory. Their network contains only what a test adds, so no client
//! can contact public hosts.

use std::fs::{self, File, Permissions};
use std::net::{SocketAddr, TcpListener as StdTcpListener};
use std::os::fd::AsFd;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::time::Duration;

use rustix::thread::{LinkNameSpaceType, move_into_link_name_space};
use tokio::io::copy_bidirectional;
use tokio::net::{TcpListener, TcpStream};
use tokio::process::Command;
use tokio::task::JoinSet;

use crate::binary::{tool_folders, work_dir};
use crate::cargo::Outcome;
use crate::certificates::{Authority, CertificateFiles, Leaf};
use crate::cluster::Cluster;
use crate::process::Process;
use crate::scratch::Scratch;
use crate::skip::{require_root, require_tools};
use crate::tls_front::TlsFront;
use crate::wait::wait_until;

/// Time limit of a command. Only one that hangs takes longer.
const COMMAND_WITHIN: Duration = Duration::from_secs(300);

/// A network namespace that has only a loopback interface.
#[derive(Debug)]
pub struct ClientNetwork {
    /// The namespace exists as long as this process.
    holder: Process,
    root: PathBuf,
    relays: JoinSet<()>,
    login: Option<Login>,
}

/// What users need to read from a registry.
#[derive(Debug)]
struct Login {
    url: String,
    token: String,
    /// `go` sends no token without TLS.
    tls: TlsFront,
    ca_file: PathBuf,
}

impl Login {
    fn configure(&self, user: PackageUser) -> PackageUser {
        let Login { url, token, tls, ca_file } = self;
        // Python's clients look for the host without its port.
        let machines = [tls.url.trim_start_matches("https://"), "127.0.0.1"];
        let netrc = machines.map(|it| format!("machine {it} login admin password {token}\n"));
        let file = user.write(".netrc", netrc.concat());
        fs::set_permissions(file, Permissions::from_mode(0o600)).expect("the file is ours");

        user.write(".npmrc", format!("{}/:_authToken={token}\n", url.trim_start_matches("http:")));
        let settings = format!(
            "<settings><servers><server><id>acme</id><username>admin</username><password>{token}</password></server></servers>\
             <mirrors><mirror><id>acme</id><mirrorOf>*</mirrorOf><url>{url}/maven/</url></mirror></mirrors></settings>"
        );
        user.write(".m2/settings.xml", settings);

        user.with("URL", url)
            .with("BUNDLE_127__0__0__1", &format!("admin:{token}"))
            .with("GOPROXY", &format!("{}/go", tls.url))
            .with("SSL_CERT_FILE", &ca_file.display().to_string())
    }
}

impl ClientNetwork {
    /// Creates the network of a test. If one of these programs is not installed, or the test does not run as root, skips the test, and
    /// returns `None`.
    pub async fn new(scratch: &Scratch, programs: &[&str]) -> Option<ClientNetwork> {
        if !(require_root() && require_tools(programs)) {
            return None;
        }
        let holder = Process::start(
            "the clients' network",
            Path::new("unshare"),
            ["--net", "sleep", "infinity"],
            &scratch.log("clients"),
        );
        let root = scratch.path().join("clients");
        let network = ClientNetwork { holder, root, relays: JoinSet::new(), login: None };
        let (own, inside) = (Path::new("/proc/self/ns/net"), network.path());
        wait_until("a new network", async || {
            let inside = fs::read_link(&inside);
            inside.is_ok_and(|inside| fs::read_link(own).is_ok_and(|own| own != inside))
        })
        .await;
        let user = network.user("root");
        user.ok("ip link set lo up").await;
        Some(network)
    }

    fn path(&self) -> PathBuf {
        PathBuf::from(format!("/proc/{}/ns/net", self.holder.pid()))
    }

    /// Lets the clients reach a server of this machine, at the same address: `http://127.0.0.1:PORT`.
    #[must_use]
    pub fn with(mut self, url: &str) -> ClientNetwork {
        forward_from(&self.path(), url, &mut self.relays);
        self
    }

    /// Lets the clients reach the registry, and gives each new user the administrator's token for npm, pip, uv, Maven, Bundler and `go`.
    ///
    /// Users also get `$URL`, a `GOPROXY` with TLS, and the registry as the mirror in `.m2/settings.xml`.
    pub async fn with_login(self, cluster: &Cluster) -> ClientNetwork {
        let authority = Authority::new("clients");
        let files = CertificateFiles::in_directory(&self.root.with_extension("tls"));
        files.issue(&Leaf::of("127.0.0.1"), &authority);
        files.trust(&[&authority]);

        let (url, token) = (cluster.public_url.clone(), cluster.admin_token.clone());
        let tls = TlsFront::start(&url, &files).await;
        let mut network = self.with(&url).with(&tls.url);
        network.login = Some(Login { url, token, tls, ca_file: files.ca });
        network
    }

    /// Adds a user. The home directory is empty, except for the files of [`ClientNetwork::with_login`].
    pub fn user(&self, name: &str) -> PackageUser {
        let home = self.root.join(name);
        fs::create_dir_all(&home).expect("the test's directory is writable");
        let user = PackageUser {
            network: self.path(),
            home,
            // Otherwise, npm looks for its own newest release, at the public registry.
            variables: vec![("npm_config_update_notifier".to_owned(), "false".to_owned())],
        };
        match &self.login {
            Some(login) => login.configure(user),
            None => user,
        }
    }
}

/// Lets the processes in the namespace `network` reach the server of `url`, at the same address.
pub(crate) fn forward_from(network: &Path, url: &str, relays: &mut JoinSet<()>) {
    let (_, rest) = url.split_once("://").expect("a URL has a scheme");
    let authority = rest.split('/').next().unwrap_or_default();
    let address: SocketAddr = authority.parse().expect("the server has an address");

    let namespace = File::open(network).expect("the network exists");
    // Only this thread enters the network, and then ends. The socket stays there.
    let entering = std::thread::spawn(move || {
        let kind = Some(LinkNameSpaceType::Network);
        move_into_link_name_space(namespace.as_fd(), kind).expect("root may enter");
        let listener = StdTcpListener::bind(address).expect("a new network has free ports");
        listener.set_nonblocking(true).expect("sockets allow this");
        listener
    });
    let listener = TcpListener::from_std(entering.join().expect("the thread has ended"));
    relays.spawn(relay(listener.expect("the listener does not block"), move || address));
}

/// Forwards each connection to the address that `target` returns at that time.
pub(crate) async fn relay(listener: TcpListener, target: impl Fn() -> SocketAddr) {
    let mut connections = JoinSet::new();
    while let Ok((mut inside, _)) = listener.accept().await {
        let address = target();
        connections.spawn(async move {
            // If the server is gone, the client sees a closed connection.
            if let Ok(mut outside) = TcpStream::connect(address).await {
                let _ = copy_bidirectional(&mut inside, &mut outside).await;
            }
        });
    }
}

/// The variables with which all users of Go share compiled code, because the standard library needs half a minute. Entries are found by the
/// hash of their sources, and each user still downloads all modules.
pub fn shared_go_cache() -> [(&'static str, String); 2] {
    let cache = work_dir().join("go-build").display().to_string();
    // Go would also keep an index of each module there by its path, which can have other content in the next run.
    [("GOCACHE", cache), ("GODEBUG", "goindex=0".to_owned())]
}

/// A person or job that uses clients in a [`ClientNetwork`].
#[derive(Debug, Clone)]
pub struct PackageUser {
    network: PathBuf,
    home: PathBuf,
    variables: Vec<(String, String)>,
}

impl PackageUser {
    pub fn home(&self) -> &Path {
        &self.home
    }

    /// Sets an environment variable for all commands.
    #[must_use]
    pub fn with(mut self, name: &str, value: &str) -> PackageUser {
        self.variables.push((name.to_owned(), value.to_owned()));
        self
    }

    /// Writes a file in the home directory, and creates its parent directories.
    pub fn write(&self, path: &str, content: impl AsRef<[u8]>) -> PathBuf {
        let path = self.home.join(path);
        let parent = path.parent().expect("a file is in a directory");
        fs::create_dir_all(parent).expect("the test's directory is writable");
        fs::write(&path, content).expect("the test's directory is writable");
        path
    }

    /// Runs commands of the shell in the home directory, until one of them fails.
    pub async fn run(&self, commands: &str) -> Outcome {
        let mut command = Command::new("nsenter");
        let path = std::env::join_paths(tool_folders()).expect("they were separate before");
        command
            .arg(format!("--net={}", self.network.display()))
            .args(["--", "sh", "-ec", commands])
            .current_dir(&self.home)
            .env_clear()
            .env("HOME", &self.home)
            // As root, Yarn 1 would otherwise share one cache with all other tests.
            .env("XDG_CACHE_HOME", self.home.join(".cache"))
            .env("PATH", path)
            .env("LANG", "C.UTF-8")
            .envs(shared_go_cache())
            .envs(self.variables.iter().map(|(name, value)| (name, value)))
            .stdin(std::process::Stdio::null())
            .kill_on_drop(true);
        let output = tokio::time::timeout(COMMAND_WITHIN, command.output()).await;
        let output = output.unwrap_or_else(|_| panic!("`{commands}` hangs"));
        output.expect("nsenter is installed").into()
    }

    /// Runs commands, and panics unless they succeed.
    pub async fn ok(&self, commands: &str) -> Outcome {
        let outcome = self.run(commands).await;
        let Outcome { stdout, stderr, .. } = &outcome;
        assert!(outcome.success, "`{commands}` failed:\n{stdout}{stderr}");
        outcome
    }

    /// Runs commands, and panics unless they fail and print all these parts.
    pub async fn refused(&self, commands: &str, parts: &[&str]) -> Outcome {
        let outcome = self.run(commands).await;
        let Outcome { stdout, stderr, .. } = &outcome;
        assert!(!outcome.success, "`{commands}` succeeded:\n{stdout}{stderr}");
        outcome.says(parts);
        outcome
    }
}
