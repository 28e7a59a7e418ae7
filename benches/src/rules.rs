//! Gives a registry the rules of a careful company. They refuse none of the generated packages, but each request is checked.

use std::path::Path;
use std::process::Command;

use super::node::Node;
use super::process::output;
use cratekeeper_bench::synthetic::token;

const RULES: &str = r#"rule = [
  { name = "a day old", hide = { younger_than = "1d" } },
  { name = "malware", deny = { advisory = "malicious" } },
  { name = "removed", deny = { removed_upstream = true } },
  { name = "a bad scope", deny = { package = "npm:@evil/*" } },
]"#;
/// Number of versions of npm packages that are denied one by one, as after an attack.
const DENIALS: usize = 100;

/// The node must be reachable without TLS, and have the upstream `npm`.
pub(crate) fn apply(binary: &Path, node: &Node) -> anyhow::Result<()> {
    let home = tempfile::tempdir()?;
    let policy = || {
        let mut command = Command::new(binary);
        command
            .env_clear()
            .env("HOME", home.path())
            .env("CRATEKEEPER_SERVER", format!("http://{}", node.http))
            .env("CRATEKEEPER_TOKEN", token().as_str())
            .arg("policy");
        command
    };
    let file = home.path().join("policy.toml");
    std::fs::write(&file, RULES)?;
    output(policy().arg("apply").arg(file))?;

    let denied = (0..DENIALS).map(|number| format!("npm/infected{number}@1.0.1"));
    output(policy().args(["deny", "--reason", "a worm"]).args(denied)).map(drop)
}
