//! `cratekeeper token …`.

use anyhow::bail;
use clap::{Args, Subcommand};
use cratekeeper_api::{IssuedToken, NewToken, TokenList};
use cratekeeper_base::now_ms;
use cratekeeper_domain::Scope;

use super::Global;
use super::expiry::Expiry;
use super::print::{self, commas, line, note, or_dash, table};
use super::typed;
use crate::client::{Api, parse};
use crate::node::OfNode;
use crate::terminal::lost_output;

/// Scopes that a publisher needs.
const PUBLISHER_SCOPES: [&str; 5] =
    ["publish-new", "publish-update", "yank", "change-owners", "read"];

#[derive(Debug, Subcommand)]
pub(super) enum TokenCommand {
    #[command(flatten)]
    Api(ApiCommand),
    /// Issue a new administrator's token if all are lost. Run it on the machine of a running node, as the node's user.
    Recover(OfNode),
}

#[derive(Debug, Subcommand)]
pub(super) enum ApiCommand {
    /// Issue a token. It is shown only once, on standard output.
    Create(CreateArguments),
    /// Show the tokens of an account, without their secrets.
    List {
        /// Name of the account. Default: your own.
        #[arg(value_parser = typed::name())]
        login: Option<String>,
    },
    /// Revoke a token by its ID, so that no node accepts it anymore.
    Revoke {
        /// ID of the token, as `token list` shows it.
        id: String,
    },
}

#[derive(Debug, Args)]
pub(super) struct CreateArguments {
    /// Account that the token is for.
    #[arg(value_parser = typed::name())]
    login: String,
    /// Purpose of the token, such as `ci` or `laptop`.
    #[arg(long)]
    name: String,
    /// publish-new, publish-update, yank, change-owners, read, read-matching, policy, docs, sbom or admin; may be repeated. Default: the first five, or read for a reader.
    #[arg(long = "scope", value_name = "SCOPE", value_delimiter = ',')]
    scopes: Vec<String>,
    /// Allow changes only to these packages: the name of a crate, the ID of another package, or a prefix with `*`, such as `image:platform/*`; may be
    /// repeated. A token that can only read also reads nothing else. Default: every crate, and nothing else.
    #[arg(long = "package", value_name = "PATTERN", value_delimiter = ',')]
    crates: Vec<String>,
    /// `90d`, `12h`, `8w`, a date, or a date and time with offset. Default: never, or as late as the registry allows.
    #[arg(long)]
    expires: Option<Expiry>,
}

pub(super) async fn run(command: ApiCommand, global: &Global) -> anyhow::Result<()> {
    match command {
        ApiCommand::Create(arguments) => create(arguments, global).await?,
        ApiCommand::List { login } => {
            let api = global.api()?;
            let account = match login {
                Some(login) => login,
                None => api.me().await?.account.login,
            };
            let tokens = api.get(&["accounts", &account, "tokens"]).await?;
            print::answer_as(global.output, &tokens, list)?;
        }
        ApiCommand::Revoke { id } => {
            let api = global.api()?;
            let answer = api.delete(&["tokens", &id]).await?;
            print::answer(global.output, &answer, || line(format!("revoked {id}")));
        }
    }
    Ok(())
}

async fn create(arguments: CreateArguments, global: &Global) -> anyhow::Result<()> {
    let api = global.api()?;
    let CreateArguments { login, name, scopes, crates, expires } = arguments;
    let scopes = if scopes.is_empty() { default_scopes(&login, &api).await } else { scopes };
    let new =
        NewToken { name, scopes, crates, expires_at: expires.map(Expiry::rfc3339).transpose()? };
    let answer = api.post(&["accounts", &login, "tokens"]).body(&new).await?;
    print::answer_as(global.output, &answer, |issued: IssuedToken| {
        // Standard output contains only the secret, so that it can be piped to another program.
        let wanted = new.expires_at.as_deref().and_then(|it| it.parse().ok());
        let limit = issued.expires_at.filter(|end| Some(*end) != wanted);
        let limit = limit.map(|end| format!(", valid until {}", end.day())).unwrap_or_default();
        note(format!("token {} of {login}{limit}; it is not shown again:", issued.id));
        line(issued.token);
    })?;
    if Scope::parse_all(new.scopes.iter().map(String::as_str))
        .is_ok_and(|it| Scope::are_of_worker(&it))
    {
        note(
            "This token is for `sbom worker`: retention ignores its pulls. `sbom upload` does not need the scope `sbom`",
        );
    }
    if let Some(error) = lost_output() {
        let IssuedToken { id, .. } = parse(&answer)?;
        bail!(
            "cannot print the new token: {error}. Revoke it with `cratekeeper token revoke {id}`, and create another one"
        );
    }
    Ok(())
}

/// Only administrators can read other accounts. If the role is unknown, the request for the token reports the reason.
async fn default_scopes(login: &str, api: &Api) -> Vec<String> {
    let account = match api.me().await {
        Ok(me) if me.account.login.eq_ignore_ascii_case(login) => Some(me.account),
        Ok(_) => api.get(&["accounts", login]).json().await.ok(),
        Err(_) => None,
    };
    if account.is_some_and(|it| it.role == "reader") {
        return vec!["read".to_owned()];
    }
    PUBLISHER_SCOPES.map(str::to_owned).to_vec()
}

fn list(list: TokenList) {
    table(
        ["ID", "NAME", "SCOPES", "CRATES", "CREATED", "EXPIRES", "STATE", "LAST USED"],
        list.tokens.into_iter().map(|token| {
            let state = if token.revoked {
                "revoked"
            } else if token.expires_at.is_some_and(|time| time.ms() <= now_ms()) {
                "expired"
            } else if token.suspended {
                "suspended"
            } else {
                "active"
            };
            let last_use = match (token.last_used_on, token.unused_since) {
                (None, Some(since)) if since == token.created_at => "never".to_owned(),
                (None, Some(since)) => format!("not since {}", since.whole_seconds()),
                (day, _) => or_dash(day),
            };
            [
                token.id,
                token.name,
                commas(&token.scopes),
                commas(&token.crates),
                token.created_at.to_string(),
                or_dash(token.expires_at),
                state.to_owned(),
                last_use,
            ]
        }),
    );
}
