//! The networks of an isolated test: a bridge, and a network namespace with its own address for each node or container.
//! Linux removes them with their last process, even if the test is killed.

use std::io::Read;
use std::net::Ipv4Addr;
use std::process::{Child, Command, Stdio};
use std::sync::atomic::{AtomicU8, Ordering};

use crate::lab::is_isolated;

/// The address range for benchmarks (RFC 2544).
const NETWORK: [u8; 2] = [198, 18];
const FIRST_HOST: u8 = 10;
/// Connects a new namespace to that of the process `$0`, and keeps it until the input closes.
const HOLD: &str = r#"
    ip link add eth0 type veth peer name "$1" netns "$0"
    ip address add "$2/24" dev eth0
    ip link set eth0 up
    ip link set lo up
    echo
    read -r _"#;

#[derive(Debug)]
pub struct Bridge {
    name: String,
    number: u8,
    hosts: AtomicU8,
}

/// A network namespace that is connected to the bridge.
#[derive(Debug)]
pub struct Namespace {
    holder: Child,
    /// The interface on the bridge.
    pub(crate) outside: String,
    pub address: Ipv4Addr,
}

impl Bridge {
    pub(crate) fn new() -> Bridge {
        static BRIDGES: AtomicU8 = AtomicU8::new(0);
        assert!(is_isolated(), "a test with a bridge must begin with `lab::isolate`");

        let number = BRIDGES.fetch_add(1, Ordering::Relaxed);
        let name = format!("bridge{number}");
        let bridge = Bridge { name, number, hosts: AtomicU8::new(FIRST_HOST) };
        ip(&["link", "add", &bridge.name, "up", "type", "bridge"]);
        ip(&["address", "add", &format!("{}/24", bridge.gateway()), "dev", &bridge.name]);
        bridge
    }

    /// The address of the test on the bridge.
    pub fn gateway(&self) -> Ipv4Addr {
        Ipv4Addr::new(NETWORK[0], NETWORK[1], self.number, 1)
    }

    /// Creates a namespace with an address that was not used before on this bridge.
    pub fn attach(&self) -> Namespace {
        let host = self.hosts.fetch_add(1, Ordering::Relaxed);
        assert!(host < u8::MAX, "a test needs fewer addresses");
        let address = Ipv4Addr::new(NETWORK[0], NETWORK[1], self.number, host);
        let outside = format!("veth{}-{host}", self.number);

        let mut command = Command::new("unshare");
        command.args(["--net", "sh", "-ec", HOLD, &std::process::id().to_string(), &outside]);
        command.arg(address.to_string()).stdin(Stdio::piped()).stdout(Stdio::piped());
        let holder = command.spawn().expect("unshare is installed");
        let mut namespace = Namespace { holder, outside, address };

        let output = namespace.holder.stdout.as_mut().expect("its output is a pipe");
        output.read_exact(&mut [0]).expect("root can create a network");
        ip(&["link", "set", &namespace.outside, "master", &self.name, "up"]);
        namespace
    }
}

impl Namespace {
    /// The path of the namespace, for `podman run --network` and `nsenter --net`.
    pub(crate) fn path(&self) -> String {
        format!("/proc/{}/ns/net", self.holder.id())
    }

    /// The prefix of a command line that runs inside the namespace. The process keeps its ID.
    pub fn enter(&self) -> [String; 2] {
        ["nsenter".to_owned(), format!("--net={}", self.path())]
    }

    /// Runs a short command inside the namespace. The error contains its output.
    pub fn run(&self, command: &[&str]) -> Result<String, String> {
        let [program, net] = self.enter();
        let output = Command::new(program).arg(net).args(command).output();
        let output = output.expect("nsenter is installed");
        if output.status.success() {
            Ok(String::from_utf8_lossy(&output.stdout).into_owned())
        } else {
            Err(String::from_utf8_lossy(&output.stderr).into_owned())
        }
    }
}

impl Drop for Namespace {
    fn drop(&mut self) {
        // This closes the input first.
        let _ = self.holder.wait();
    }
}

/// Runs `ip`. Panics with its error output if it fails.
fn ip(arguments: &[&str]) {
    let output = Command::new("ip").args(arguments).output();
    let output = output.expect("ip is installed");
    assert!(
        output.status.success(),
        "ip {arguments:?}: {}",
        String::from_utf8_lossy(&output.stderr)
    );
}
