//! Reads and writes the folder with the frozen data of one release.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::{self, File};
use std::net::Ipv4Addr;
use std::path::{Path, PathBuf};

use cratekeeper_tests::{Node, files_below, path_text, wait_for};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use tokio::net::TcpListener;

use super::answers::RecordedAnswer;

pub(super) const BACKUP: &str = "backup";
pub(super) const BUNDLE: &str = "bundle.tar";
pub(super) const SAVED_EVENTS: &str = "tarballs/events";
pub(super) const ADVISORIES: &str = "advisories";

const ARCHIVE: &str = "data.tar.zst";
const ARCHIVED: [&str; 7] = ["node-1", "node-2", "node-3", "tarballs", BACKUP, BUNDLE, ADVISORIES];
/// The nodes listen to peers on the following ports. `free_port` returns none of them.
const GUARD_PORT: u16 = 10_000;

/// What it takes to start the nodes again, and to ask them.
#[derive(Clone, Serialize, Deserialize)]
pub(super) struct Description {
    pub(super) release: String,
    pub(super) level: u32,
    pub(super) killed_at_seconds: i64,
    /// The membership contains it, so each release has a loopback address of its own.
    pub(super) peer_address: Ipv4Addr,
    /// By `section.key`.
    pub(super) settings: toml::Table,
    /// By the name of the caller.
    pub(super) tokens: BTreeMap<String, String>,
    /// What `{NAME}` stands for in scripts.
    pub(super) variables: BTreeMap<String, String>,
}

pub(super) struct FrozenData {
    pub(super) folder: PathBuf,
    pub(super) description: Description,
    pub(super) answers: Vec<RecordedAnswer>,
    pub(super) events: Vec<Value>,
}

impl Description {
    /// Waits until no other run of the tests uses the address of the peers, and keeps it until the listener is dropped.
    pub(super) async fn reserve_address(&self) -> TcpListener {
        let bind = async || TcpListener::bind((self.peer_address, GUARD_PORT)).await.ok();
        wait_for("the address of the peers is free", bind).await
    }

    pub(super) fn give_address(&self, node: &mut Node, place: usize) {
        node.peer.set_port(GUARD_PORT + 1 + u16::try_from(place).expect("a few nodes"));
        node.listen_to_peers_at(self.peer_address.into());
    }
}

impl FrozenData {
    pub(super) fn read(folder: &Path) -> FrozenData {
        FrozenData {
            folder: folder.to_owned(),
            description: read_values(&folder.join("registry.json")).remove(0),
            answers: read_values(&folder.join("answers.jsonl")),
            events: read_values(&folder.join("events.jsonl")),
        }
    }

    /// Writes the folder, with an archive of what the registry has left in `directory`.
    pub(super) fn write(&self, directory: &Path) {
        fs::create_dir_all(&self.folder).expect("the folder is writable");
        pack(directory, &self.folder.join(ARCHIVE));

        let description = serde_json::to_string_pretty(&self.description).expect("JSON");
        for (name, text) in [
            ("registry.json", description + "\n"),
            ("answers.jsonl", json_lines(&self.answers)),
            ("events.jsonl", json_lines(&self.events)),
        ] {
            fs::write(self.folder.join(name), text).expect("the folder is writable");
        }
    }

    pub(super) fn unpack(&self, directory: &Path) {
        let file = File::open(self.folder.join(ARCHIVE)).expect("the archive");
        let decoder = zstd::Decoder::new(file).expect("it is compressed");
        tar::Archive::new(decoder).unpack(directory).expect("the test's directory is writable");
    }
}

fn read_values<T: DeserializeOwned>(file: &Path) -> Vec<T> {
    let name = path_text(file);
    let text = fs::read_to_string(file).expect(name);
    let values = serde_json::Deserializer::from_str(&text).into_iter();
    values.map(|value| value.expect(name)).collect()
}

fn json_lines(values: &[impl Serialize]) -> String {
    values.iter().map(|value| serde_json::to_string(value).expect("JSON") + "\n").collect()
}

fn pack(directory: &Path, archive: &Path) {
    let mut files = BTreeSet::new();
    files_below(directory, &mut files);
    let file = File::create(archive).expect("the folder is writable");
    let mut encoder = zstd::Encoder::new(file, 15).expect("a compression level");
    // The nodes have nearly the same files.
    encoder.long_distance_matching(true).and_then(|()| encoder.window_log(26)).expect("options");

    let mut tar = tar::Builder::new(encoder);
    for file in &files {
        let name = file.strip_prefix(directory).expect("it is below");
        let is_info_log = name.file_prefix().is_some_and(|it| it == "LOG");
        if is_info_log || !ARCHIVED.iter().any(|it| name.starts_with(it)) {
            continue;
        }
        let content = fs::read(file).expect("the nodes have ended");
        let has_path = String::from_utf8_lossy(&content).contains(path_text(directory));
        assert!(!has_path, "{} contains a path of this machine", name.display());

        let mut header = tar::Header::new_gnu();
        header.set_metadata(&file.metadata().expect("it exists"));
        header.set_uid(0);
        header.set_gid(0);
        tar.append_data(&mut header, name, &content[..]).expect("the folder is writable");
    }
    tar.into_inner().and_then(zstd::Encoder::finish).expect("the folder is writable");
}
