//! Issues a new admin token when all others are lost. The proof of authority is a file in a node's data directory, which only the
//! node's user and root can write.

use std::path::{Path, PathBuf};
use std::time::Duration;

use cratekeeper_base::random_bytes;
use cratekeeper_base::with_causes;
use cratekeeper_cluster::Cluster;
use cratekeeper_domain::{AccountCommand, Actor, IssueToken, Login, Scope, TokenId, TokenText};

const FILE_NAME: &str = "new-admin-token";
const RECOVERY_TIMEOUT: Duration = Duration::from_secs(25);

/// Returns the file in which `cratekeeper token recover` writes the token to be issued.
pub(crate) fn file(data_dir: &Path) -> PathBuf {
    data_dir.join(FILE_NAME)
}

/// Issues the token in the file to `login`, with the scope `admin`, which includes all others. The history records the cluster itself as
/// the issuer. Returns an error message for the operator.
pub(crate) async fn issue(cluster: &Cluster, data_dir: &Path, login: &str) -> Result<(), String> {
    let file = file(data_dir);
    let text = tokio::fs::read_to_string(&file).await.map_err(|error| {
        let file = file.display();
        format!("cannot read {file}: {error}. `cratekeeper token recover` creates it")
    })?;
    let token = TokenText::parse(text.trim()).map_err(|rejection| rejection.sentence)?;
    let login = Login::parse(login).map_err(|rejection| rejection.sentence)?;
    let command = AccountCommand::IssueToken(IssueToken {
        login: login.clone(),
        token: TokenId::from_random(random_bytes()),
        name: "recovered".to_owned(),
        hash: token.hash(),
        scopes: Scope::OF_ADMINISTRATORS.to_vec(),
        crates: Vec::new(),
        expires_at_ms: None,
    });
    cluster
        .execute_within(Actor::default(), command.into(), RECOVERY_TIMEOUT)
        .await
        .map_err(|error| with_causes(&error))?;
    tracing::warn!(%login, "issued a new administrator's token on this node, as requested with `token recover`");
    Ok(())
}
