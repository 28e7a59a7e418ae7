//! Configures garage, an S3 server that is used in production, and prepares its bucket.

use std::fs;
use std::net::Ipv4Addr;
use std::path::{Path, PathBuf};
use std::process::Command;

use crate::binary::tools;
use crate::ports::free_port;
use crate::s3_server::BUCKET;
use crate::wait::wait_until;

/// Not a secret: the server listens only on this machine, and runs only as long as a test.
const RPC_SECRET: &str = "0f1e2d3c4b5a69788796a5b4c3d2e1f00f1e2d3c4b5a69788796a5b4c3d2e1f0";

/// Writes the configuration and returns its path.
pub(crate) fn configure(directory: &Path, region: &str, address: Ipv4Addr, port: u16) -> PathBuf {
    let (rpc, admin) = (free_port(), free_port());
    let config = directory.join("garage.toml");
    let directory = directory.display();
    let text = format!(
        "metadata_dir = \"{directory}/meta\"\ndata_dir = \"{directory}/data\"\n\
         db_engine = \"sqlite\"\nreplication_factor = 1\n\
         rpc_bind_addr = \"127.0.0.1:{rpc}\"\nrpc_public_addr = \"127.0.0.1:{rpc}\"\n\
         rpc_secret = \"{RPC_SECRET}\"\n\
         [s3_api]\ns3_region = \"{region}\"\napi_bind_addr = \"{address}:{port}\"\n\
         root_domain = \".s3.localhost\"\n\
         [admin]\napi_bind_addr = \"127.0.0.1:{admin}\"\nadmin_token = \"tests\"\n"
    );
    fs::write(&config, text).expect("the test's directory is writable");
    config
}

/// Creates the bucket and a key in a running server. Returns the ID and the secret of the key.
pub(crate) async fn prepare(config: &Path) -> (String, String) {
    wait_until("garage knows its id", async || command(config, &["node", "id", "-q"]).is_some())
        .await;
    let id = ask(config, &["node", "id", "-q"]);
    let node = id.split('@').next().unwrap_or_default().trim();
    ask(config, &["layout", "assign", "-z", "dc1", "-c", "1G", node]);
    ask(config, &["layout", "apply", "--version", "1"]);
    wait_until("garage accepts a bucket", async || {
        command(config, &["bucket", "create", BUCKET]).is_some()
    })
    .await;
    let key = ask(config, &["key", "create", "ck"]);
    allow_key(config, BUCKET);
    (field(&key, "Key ID:"), field(&key, "Secret key:"))
}

/// Garage deletes only empty buckets, so the old one gets another name.
pub(crate) fn replace_bucket(config: &Path) {
    ask(config, &["bucket", "alias", BUCKET, "lost"]);
    ask(config, &["bucket", "unalias", BUCKET]);
    add_bucket(config, BUCKET);
}

pub(crate) fn add_bucket(config: &Path, bucket: &str) {
    ask(config, &["bucket", "create", bucket]);
    allow_key(config, bucket);
}

fn allow_key(config: &Path, bucket: &str) {
    ask(config, &["bucket", "allow", "--read", "--write", "--owner", bucket, "--key", "ck"]);
}

fn ask(config: &Path, arguments: &[&str]) -> String {
    command(config, arguments).unwrap_or_else(|| panic!("garage {arguments:?} failed"))
}

fn command(config: &Path, arguments: &[&str]) -> Option<String> {
    let output = Command::new(binary())
        .arg("-c")
        .arg(config)
        .args(arguments)
        .output()
        .expect("garage starts");
    let text = String::from_utf8_lossy(&output.stdout).into_owned();
    output.status.success().then_some(text)
}

/// The value after `name` in garage's output about a key.
fn field(text: &str, name: &str) -> String {
    let value = text.lines().find_map(|line| line.trim().strip_prefix(name));
    let value = value.unwrap_or_else(|| panic!("garage printed no {name} {text}"));
    value.trim().to_owned()
}

/// The path at which `scripts/setup` installs garage.
pub(crate) fn binary() -> PathBuf {
    let binary = tool("garage");
    assert!(binary.exists(), "{} is missing: run scripts/setup", binary.display());
    binary
}

/// The path at which `scripts/setup` installs the program `name`, whether or not it exists.
pub(crate) fn tool(name: &str) -> PathBuf {
    tools().join("bin").join(name)
}
