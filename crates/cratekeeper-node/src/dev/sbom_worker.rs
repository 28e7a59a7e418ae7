//! Starts `cratekeeper sbom worker` next to the nodes. Its standard input is a pipe from this process, so it ends when this process does.

use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::process::Stdio;

use anyhow::Context;
use cratekeeper_api::IssuedToken;
use cratekeeper_client::{Api, terminal};
use serde_json::json;
use tokio::process::Command;

use super::directory::Directory;
use crate::secret_file::write_secret;

/// Runs the worker in the background, and reports if it stops. The registry also works without it.
pub(super) fn start(directory: &Directory, node_url: &str) {
    let (folder, admin_token) = (directory.path().to_owned(), directory.admin_token_file());
    let url = node_url.to_owned();
    tokio::spawn(async move {
        if let Err(error) = run(&folder, &admin_token, &url).await {
            terminal::note(format!("images get no SBOMs: {error:#}"));
        }
    });
}

async fn run(folder: &Path, admin_token: &Path, url: &str) -> anyhow::Result<()> {
    let token = token_file(folder, admin_token, url).await?;
    let log_path = folder.join("sbom-worker.log");
    let log = File::create(&log_path)?;
    let mut child = Command::new(std::env::current_exe()?)
        .args(["sbom", "worker", "--stop-with-input", "--server", url])
        .arg("--token-file")
        .arg(token)
        .current_dir(folder)
        .stdin(Stdio::piped())
        .stdout(log.try_clone()?)
        .stderr(log)
        .spawn()?;

    // Waiting for the child would close its input.
    let _input = child.stdin.take();
    let status = child.wait().await?;
    anyhow::ensure!(status.success(), "the worker has stopped. Its log is {}", log_path.display());
    Ok(())
}

/// Returns the file with the worker's token. Issues the token at the first start.
async fn token_file(folder: &Path, admin_token: &Path, url: &str) -> anyhow::Result<PathBuf> {
    let file = folder.join("sbom-token");
    if file.exists() {
        return Ok(file);
    }

    let api = Api::for_token(url, fs::read_to_string(admin_token)?.trim())?;
    let login = api.me().await?.account.login;
    let wanted = json!({"name": "sbom worker", "scopes": ["read", "sbom"]});
    let issued: IssuedToken =
        api.post(&["accounts", &login, "tokens"]).body(&wanted).json().await?;
    write_secret(&file, &issued.token)
        .with_context(|| format!("cannot write {}", file.display()))?;
    Ok(file)
}
