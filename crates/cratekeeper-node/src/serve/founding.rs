//! Generates the first admin token if the operator has not set one.

use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::Context;
use cratekeeper_base::random_bytes;
use cratekeeper_cluster::Cluster;
use cratekeeper_domain::TokenText;
use tokio::time::sleep;

use crate::secret_file::write_secret;

const FILE_NAME: &str = "admin-token";
const RETRY_INTERVAL: Duration = Duration::from_millis(500);

/// Returns the token in `<data_dir>/admin-token`, and creates that file if necessary. Only its owner can read it.
/// If the directory already has a node, no file is written: the administrator already has a token, and the result is not used.
pub(super) fn admin_token(data_dir: &Path) -> anyhow::Result<TokenText> {
    let file = data_dir.join(FILE_NAME);
    if file.exists() {
        let text =
            std::fs::read_to_string(&file).with_context(|| format!("read {}", file.display()))?;
        return TokenText::parse(text.trim()).with_context(|| format!("read {}", file.display()));
    }
    let token = TokenText::from_random(random_bytes());
    if !data_dir.join("NODE").exists() {
        write_secret(&file, token.as_str()).with_context(|| format!("write {}", file.display()))?;
    }
    Ok(token)
}

/// Reminds the operator of the generated token once the cluster knows it. If this node has joined a cluster instead of founding one, the
/// token is unknown, so this deletes the file.
pub(super) async fn settle_admin_token(cluster: Cluster, data_dir: PathBuf) {
    let file = data_dir.join(FILE_NAME);
    let text = std::fs::read_to_string(&file).unwrap_or_default();
    let Ok(token) = TokenText::parse(text.trim()) else {
        return;
    };
    while !cluster.readiness().ready {
        sleep(RETRY_INTERVAL).await;
    }
    let file_name = file.display();
    match cluster.read().token(&token.hash()) {
        Ok(Some(_)) => tracing::warn!(
            file = %file_name,
            "this file contains the first admin token; store it in a safe place and delete the file"
        ),
        Ok(None) => match std::fs::remove_file(&file) {
            Ok(()) => {
                tracing::info!(file = %file_name, "deleted a generated admin token, because this node joined a cluster that has others")
            }
            Err(error) => {
                tracing::warn!(%error, file = %file_name, "this file contains an admin token that does not work; delete it")
            }
        },
        Err(error) => tracing::warn!(%error, "cannot check the generated admin token"),
    }
}
