//! A pod of a node, as Kubernetes reports it, and its process.

use std::fs;
use std::path::PathBuf;

use rustix::process::{Pid, Signal, kill_process};
use serde_json::Value;
use tokio::process::{Child, Command};

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Pod {
    pub(crate) name: String,
    pub(crate) namespace: String,
    pub(crate) uid: String,
    /// Empty while it has none, like the address.
    pub(crate) machine: String,
    pub(crate) address: String,
    pub(crate) phase: String,
    pub(crate) ready: bool,
    pub(crate) restarts: u64,
}

impl Pod {
    pub(super) fn from_object(object: &Value) -> Pod {
        let text =
            |path| object.pointer(path).and_then(Value::as_str).unwrap_or_default().to_owned();
        let mut conditions = object["status"]["conditions"].as_array().into_iter().flatten();
        Pod {
            name: text("/metadata/name"),
            namespace: text("/metadata/namespace"),
            uid: text("/metadata/uid"),
            machine: text("/spec/nodeName"),
            address: text("/status/podIP"),
            phase: text("/status/phase"),
            ready: conditions.any(|it| it["type"] == "Ready" && it["status"] == "True"),
            restarts: object["status"]["containerStatuses"][0]["restartCount"]
                .as_u64()
                .unwrap_or_default(),
        }
    }

    /// Leads to this node, without the Service.
    pub(crate) fn url(&self) -> String {
        format!("http://{}:8080", self.address)
    }

    pub(crate) fn signal(&self, signal: Signal) {
        let process = Pid::from_raw(self.process()).expect("an ID is positive");
        kill_process(process, signal).expect("the process runs");
    }

    /// Lets every sync hang until the result is dropped. Unlike a frozen file system, this cannot outlast the cluster.
    pub(crate) fn hang_syncs(&self) -> Child {
        Command::new("strace")
            .args(["-f", "-qq", "-o", "/dev/null", "-p", &self.process().to_string()])
            .args(["-e", "trace=fsync,fdatasync", "-e", "inject=fsync,fdatasync:delay_enter=900s"])
            .kill_on_drop(true)
            .spawn()
            .expect("strace starts")
    }

    /// The root of its volume.
    pub(crate) fn volume(&self) -> PathBuf {
        format!("/proc/{}/root/var/lib/cratekeeper", self.process()).into()
    }

    /// The tests see the processes of all machines.
    fn process(&self) -> i32 {
        let own_address =
            format!("={}.crates-cratekeeper-peers.{}.svc.", self.name, self.namespace);
        let is_ours = |id: &i32| {
            let read = |file| fs::read_to_string(format!("/proc/{id}/{file}")).unwrap_or_default();
            read("cmdline").ends_with("serve\0")
                && read("environ").contains(&format!("ADVERTISE{own_address}"))
        };
        let entries = fs::read_dir("/proc").expect("this is Linux").flatten();
        let mut processes = entries.filter_map(|entry| entry.file_name().to_str()?.parse().ok());
        processes.find(is_ours).unwrap_or_else(|| panic!("{} has no process", self.name))
    }
}
