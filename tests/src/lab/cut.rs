//! Drops packets with iptables inside the networks: full and one-way partitions, single ports, large packets, and random loss.

use std::net::{Ipv4Addr, SocketAddr};

use crate::bridge::Namespace;

/// A network fault that lasts until it is dropped.
#[derive(Debug)]
#[must_use = "a cut heals when it is dropped"]
pub struct Cut {
    rules: Vec<Rule>,
}

#[derive(Debug)]
struct Rule {
    /// Prefix of a command that runs inside the network.
    enter: [String; 2],
    table: &'static str,
    /// The arguments after `-A` or `-D`.
    rule: Vec<String>,
}

impl Cut {
    /// Blocks all traffic between the two groups, in both directions.
    pub fn between(some: &[&Namespace], others: &[&Namespace]) -> Cut {
        let mut cut = Cut { rules: Vec::new() };
        for a in some {
            for b in others {
                cut.drop_all(a.address, b);
                cut.drop_all(b.address, a);
            }
        }
        cut
    }

    /// Blocks packets from `from` to `at`. The other direction keeps working.
    pub fn one_way(from: &Namespace, at: &Namespace) -> Cut {
        let mut cut = Cut { rules: Vec::new() };
        cut.drop_all(from.address, at);
        cut
    }

    /// Blocks packets above 1,400 bytes from `from` to `at`, as a wrong MTU does.
    pub fn large_packets(from: &Namespace, at: &Namespace) -> Cut {
        let from = from.address.to_string();
        let mut cut = Cut { rules: Vec::new() };
        // With segmentation offload, packets can be much larger than the MTU.
        cut.add(at, &["-s", &from, "-m", "length", "--length", "1401:65535", "-j", "DROP"]);
        cut
    }

    /// Blocks packets that `from` sends to the TCP port `port` of `at`.
    pub fn port(from: Ipv4Addr, at: &Namespace, port: u16) -> Cut {
        let (from, port) = (from.to_string(), port.to_string());
        let mut cut = Cut { rules: Vec::new() };
        cut.add(at, &["-s", &from, "-p", "tcp", "--dport", &port, "-j", "DROP"]);
        cut
    }

    /// Blocks packets to `at` that come from the TCP address `from`.
    pub(crate) fn answers(from: SocketAddr, at: &Namespace) -> Cut {
        let (ip, port) = (from.ip().to_string(), from.port().to_string());
        let mut cut = Cut { rules: Vec::new() };
        cut.add(at, &["-s", &ip, "-p", "tcp", "--sport", &port, "-j", "DROP"]);
        cut
    }

    /// Drops this percentage of all packets that reach `at`.
    pub fn loss(at: &[&Namespace], percent: u8) -> Cut {
        let probability = format!("{:.2}", f64::from(percent) / 100.0);
        let mut cut = Cut { rules: Vec::new() };
        for at in at {
            let chance = ["-m", "statistic", "--mode", "random", "--probability"];
            let rule = [&["-i", "eth0"], &chance[..], &[&probability, "-j", "DROP"]];
            cut.add(at, &rule.concat());
        }
        cut
    }

    /// Redirects connections from `from` to `to`, so that they reach `instead`. Resets existing connections.
    pub(crate) fn redirect(from: &Namespace, to: SocketAddr, instead: SocketAddr) -> Cut {
        let (ip, port) = (to.ip().to_string(), to.port().to_string());
        let instead = instead.to_string();
        let mut cut = Cut { rules: Vec::new() };
        let sent = ["OUTPUT", "-p", "tcp", "-d", &ip, "--dport", &port];
        let turned = ["-j", "DNAT", "--to-destination", &instead];
        cut.add_rule(from, "nat", &[&sent[..], &turned[..]].concat());
        // Only the first packet of a connection is redirected, so this rule resets the connections that existed before.
        let reset = ["-j", "REJECT", "--reject-with", "tcp-reset"];
        cut.add_rule(from, "filter", &[&sent[..], &reset[..]].concat());
        cut
    }

    fn drop_all(&mut self, from: Ipv4Addr, at: &Namespace) {
        let from = from.to_string();
        self.add(at, &["-s", &from, "-j", "DROP"]);
    }

    fn add(&mut self, at: &Namespace, rule: &[&str]) {
        self.add_rule(at, "filter", &[&["INPUT"], rule].concat());
    }

    fn add_rule(&mut self, at: &Namespace, table: &'static str, rule: &[&str]) {
        let command = [&["iptables", "-w", "-t", table, "-A"], rule].concat();
        at.run(&command).unwrap_or_else(|said| panic!("{command:?}: {said}"));
        self.rules.push(Rule {
            enter: at.enter(),
            table,
            rule: rule.iter().map(|&part| part.to_owned()).collect(),
        });
    }
}

impl Drop for Cut {
    fn drop(&mut self) {
        for Rule { enter, table, rule } in &self.rules {
            let mut command = std::process::Command::new(&enter[0]);
            command.arg(&enter[1]);
            command.args(["iptables", "-w", "-t", table, "-D"]);
            // If the network no longer exists, neither do its rules.
            let _ = command.args(rule).output();
        }
    }
}
