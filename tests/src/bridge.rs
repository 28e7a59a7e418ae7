//! A network for containers on this machine: a bridge, and a network namespace with its own address for each container.

use std::cell::RefCell;
use std::fs::{self, File};
use std::net::Ipv4Addr;
use std::process::Command;
use std::sync::atomic::{AtomicU8, AtomicU32, Ordering};

/// Number of the next interface. Names of interfaces are short, and several tests or runs may have networks at the same time.
static NUMBER: AtomicU32 = AtomicU32::new(0);
/// Locked while a bridge chooses its network, so that two tests never choose the same one, even in different processes.
const CHOOSING: &str = "/run/cratekeeper-bridges.lock";
/// The address range for benchmarks (RFC 2544). It contains nothing that a machine needs to reach.
const NETWORK: [u8; 2] = [198, 18];
const FIRST_HOST: u8 = 10;

thread_local! {
    /// The bridges of the test on this thread. They must outlive its runtime, because tasks keep running after a panic. Without the
    /// bridge, their requests would leave this machine by its default route.
    static INTERFACES: RefCell<Vec<Interface>> = const { RefCell::new(Vec::new()) };
}

/// Deletes the interface with this name when it is dropped.
struct Interface(String);

#[derive(Debug)]
pub struct Bridge {
    name: String,
    third: u8,
    hosts: AtomicU8,
}

/// A network namespace that is connected to the bridge.
#[derive(Debug)]
pub struct Namespace {
    name: String,
    /// The interface on the bridge.
    pub(crate) outside: String,
    pub address: Ipv4Addr,
}

impl Bridge {
    /// Creates a bridge that exists until the calling thread ends. Requires root.
    pub(crate) fn new() -> Bridge {
        let choosing = File::create(CHOOSING).expect("root can write to /run");
        choosing.lock().expect("a file can be locked");
        let taken = ip(&["-o", "-4", "address"]);
        let third = (0..=u8::MAX)
            .map(|offset| offset.wrapping_add(std::process::id().to_le_bytes()[0]))
            .find(|third| !taken.contains(&format!(" {}.{}.{third}.", NETWORK[0], NETWORK[1])))
            .expect("one of 256 networks is free");
        let bridge =
            Bridge { name: name(std::process::id(), "b"), third, hosts: AtomicU8::new(FIRST_HOST) };
        ip(&["link", "add", &bridge.name, "type", "bridge"]);
        INTERFACES.with_borrow_mut(|all| all.push(Interface(bridge.name.clone())));
        let address = format!("{}/24", bridge.gateway());
        ip(&["address", "add", &address, "dev", &bridge.name]);
        drop(choosing);
        ip(&["link", "set", &bridge.name, "up"]);
        bridge
    }

    /// The address of this machine on the bridge.
    pub fn gateway(&self) -> Ipv4Addr {
        Ipv4Addr::new(NETWORK[0], NETWORK[1], self.third, 1)
    }

    /// Creates a namespace with an address that was not used before on this bridge.
    pub fn attach(&self) -> Namespace {
        let host = self.hosts.fetch_add(1, Ordering::Relaxed);
        assert!(host < u8::MAX, "a test needs fewer addresses");
        let address = Ipv4Addr::new(NETWORK[0], NETWORK[1], self.third, host);
        let inside = name(std::process::id(), "i");
        let namespace = Namespace {
            name: name(std::process::id(), "n"),
            outside: name(std::process::id(), "o"),
            address,
        };
        let (own, outside) = (namespace.name.as_str(), namespace.outside.as_str());
        ip(&["netns", "add", own]);
        ip(&["link", "add", outside, "type", "veth", "peer", "name", &inside, "netns", own]);
        ip(&["link", "set", outside, "master", &self.name, "up"]);
        ip(&["-n", own, "link", "set", &inside, "name", "eth0"]);
        let address = format!("{address}/24");
        ip(&["-n", own, "address", "add", &address, "dev", "eth0"]);
        ip(&["-n", own, "link", "set", "eth0", "up"]);
        ip(&["-n", own, "link", "set", "lo", "up"]);
        namespace
    }
}

impl Namespace {
    pub fn name(&self) -> &str {
        &self.name
    }

    /// The path of the namespace, for `podman run --network` and `nsenter --net`.
    pub(crate) fn path(&self) -> String {
        format!("/run/netns/{}", self.name)
    }

    /// The prefix of a command line that runs inside the namespace. The process keeps its ID.
    pub(crate) fn enter(&self) -> [String; 2] {
        ["nsenter".to_owned(), format!("--net={}", self.path())]
    }

    /// Runs a short command inside the namespace. The error contains its output.
    pub(crate) fn run(&self, command: &[&str]) -> Result<String, String> {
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
        try_ip(&["netns", "delete", &self.name]);
    }
}

impl Drop for Interface {
    fn drop(&mut self) {
        try_ip(&["link", "delete", &self.0]);
    }
}

/// Removes the networks that killed tests left behind.
pub(crate) fn remove_stale() {
    let alive = |name: &str| {
        let digits: String = name[2..].chars().take_while(char::is_ascii_digit).collect();
        fs::exists(format!("/proc/{digits}")).unwrap_or(true)
    };
    let entries = |directory: &str| -> Vec<String> {
        let entries = fs::read_dir(directory).into_iter().flatten().flatten();
        entries
            .filter_map(|entry| entry.file_name().into_string().ok())
            .filter(|name| is_ours(name) && !alive(name))
            .collect()
    };
    for name in entries("/run/netns") {
        try_ip(&["netns", "delete", &name]);
    }
    for name in entries("/sys/class/net") {
        try_ip(&["link", "delete", &name]);
    }
}

fn name(process: u32, kind: &str) -> String {
    let number = NUMBER.fetch_add(1, Ordering::Relaxed);
    format!("ck{process}{kind}{number}")
}

/// Returns true for names of the form `ck`, process ID, letter, number.
fn is_ours(name: &str) -> bool {
    let Some(rest) = name.strip_prefix("ck") else {
        return false;
    };
    let mut parts = rest.split(|letter: char| letter.is_ascii_lowercase());
    let numbers = parts.by_ref().take(2).collect::<Vec<_>>();
    let number = |part: &&str| !part.is_empty() && part.chars().all(|c| c.is_ascii_digit());
    numbers.len() == 2 && numbers.iter().all(number) && parts.next().is_none()
}

/// Runs `ip`. Panics with its error output if it fails.
fn ip(arguments: &[&str]) -> String {
    let output = Command::new("ip").args(arguments).output();
    let output = output.expect("ip is installed");
    assert!(
        output.status.success(),
        "ip {arguments:?}: {}",
        String::from_utf8_lossy(&output.stderr)
    );
    String::from_utf8_lossy(&output.stdout).into_owned()
}

/// Runs `ip` for cleaning up, where errors cannot be reported.
fn try_ip(arguments: &[&str]) {
    let _ = Command::new("ip").args(arguments).output();
}
