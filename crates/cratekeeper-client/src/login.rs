//! `cratekeeper login` and `cratekeeper logout`.

mod prompt;

use std::io::ErrorKind;
use std::path::Path;

use anyhow::{Context, bail, ensure};
use clap::Args;
use cratekeeper_api::Me;
use cratekeeper_domain::is_loopback;
use reqwest::StatusCode;
use serde_json::json;
use url::Url;

use crate::client::{
    Api, CallerToken, CargoFiles, StoredLogin, cargo_variable, server_url, status,
};
use crate::global::Global;
use crate::print::{self, line, note};
use crate::setup::{Record, cargo_tokens};
use crate::user_settings::{Locations, git_repository, resolve};

#[derive(Debug, Args)]
pub(crate) struct LoginArguments {
    /// The registry's URL. Default: that of `--server`, or of the last login.
    #[arg(value_parser = registry_url)]
    url: Option<String>,
    /// Print the address of the page for a token, but do not open it.
    #[arg(long)]
    no_browser: bool,
}

fn registry_url(text: &str) -> Result<String, &'static str> {
    let expected = "expected a URL like `https://registry.example.com` or `http://127.0.0.1:8080`";
    server_url(text).map(String::from).map_err(|_| expected)
}

/// Verifies a token, and stores it. `token_file` is only that of the flag: the tokens in variables can belong to another registry.
pub(crate) async fn login(
    arguments: LoginArguments,
    token_file: Option<&Path>,
    global: &Global,
) -> anyhow::Result<()> {
    let file = StoredLogin::file()?;
    let (server, earlier) = global.registry(arguments.url.as_deref())?;
    must_be_plain(&server)?;
    let chosen = global.ca_file_or(earlier.as_ref());
    let ca_file = chosen.map(std::path::absolute).transpose()?;

    // No one should create a token for an address that does not work.
    let visitor = Api::new(server.clone(), ca_file.clone(), CallerToken::Missing)?;
    if let Err(error) = visitor.me().await
        && status(&error) != Some(StatusCode::UNAUTHORIZED)
    {
        return Err(error);
    }
    if server.scheme() == "http" && !is_loopback(&server) {
        note("warning: with http://, everyone on the network can read your token");
    }
    if let Some(repository) = git_repository(&resolve(file.parent().unwrap_or(&file))) {
        note(format!(
            "warning: {} gets your token, and is in the git repository {}. Do not commit it",
            file.display(),
            repository.display()
        ));
    }

    let page = format!("{}/setup", visitor.url());
    let token = prompt::read_token(token_file, &page, !arguments.no_browser)?;
    let api = visitor.with_token(CallerToken::OfLogin(token.clone()));
    let me = api.me().await.context("cannot log in")?;
    ensure!(
        me.token.as_ref().is_none_or(|it| !it.scopes.is_empty()),
        "cannot log in with an invitation. Exchange it for a token at {page}"
    );

    let replaced = StoredLogin::find().ok().flatten();
    let server = api.url().to_owned();
    let login = StoredLogin { server, token, ca_file };
    if let Some(other) = replaced.as_ref().filter(|it| it.server != login.server)
        && let Ok(record) = Locations::here().and_then(|locations| Record::read(&locations))
    {
        record.keep_login(other)?;
    }
    login.write(&file)?;
    let has_cargo = cargo_tokens::renew(&login).inspect_err(warn_of_cargo).unwrap_or(false);

    print::answer(global.output, &serde_json::to_value(&me)?, || {
        line(welcome(&me, api.url(), &file, has_cargo));
    });
    if let Some(replaced) = replaced.filter(|it| it.token != login.token) {
        let server = replaced.server;
        note(format!(
            "If the token of your last login is still valid, you can revoke it at {server}/me."
        ));
    }
    warn_of_variables(&login, &api.index_url());
    Ok(())
}

/// Messages and the settings of clients repeat the URL, and append paths to it.
fn must_be_plain(server: &Url) -> anyhow::Result<()> {
    let has_user = !server.username().is_empty() || server.password().is_some();
    ensure!(
        !has_user && server.query().is_none() && server.fragment().is_none(),
        "invalid registry URL: expected one without a user, a password, `?` and `#`"
    );
    Ok(())
}

fn welcome(me: &Me, url: &str, file: &Path, has_cargo: bool) -> String {
    let (account, file) = (me.account.login.escape_debug(), file.display());
    let next = if has_cargo {
        "cargo now uses it, too. To renew it for other package managers"
    } else {
        "Next, connect your package managers"
    };
    format!("Logged in to {url} as {account}. The token is in {file}.\n{next}: cratekeeper setup")
}

fn warn_of_cargo(error: &anyhow::Error) {
    note(format!("warning: cargo keeps its old token: {error:#}"));
}

/// Without this, a login would seem to have no effect.
fn warn_of_variables(login: &StoredLogin, index: &str) {
    let value = |name| std::env::var(name).ok().filter(|value| !value.is_empty());
    let is_other = |text: String| !server_url(&text).is_ok_and(|url| login.is_for(&url));
    for name in ["CRATEKEEPER_SERVER", "CRATEKEEPER_TOKEN", "CRATEKEEPER_TOKEN_FILE"] {
        if value(name).is_some_and(is_other) {
            note(format!("warning: commands prefer {name} to this login. Unset it"));
        }
    }
    if let Some(passed) =
        CargoFiles::here().passed_token(index).filter(|it| it.token != login.token)
    {
        let name = cargo_variable(&passed.registry, "TOKEN");
        note(format!(
            "warning: cargo prefers {name} to this login. Unset it, or run `cratekeeper env` again"
        ));
    }
}

/// What has become of the token after a logout.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Revocation {
    Done,
    /// It can be the only one with which anyone can manage the registry.
    SparedAdmin,
    /// It has expired, is revoked or suspended, or belongs to a job.
    Impossible,
}

/// Deletes the login, even if its registry is gone, and revokes its token.
pub(crate) async fn logout(global: &Global) -> anyhow::Result<()> {
    let (file, found) = (StoredLogin::file()?, StoredLogin::find());
    match std::fs::remove_file(&file) {
        Err(error) if error.kind() == ErrorKind::NotFound => {}
        removed => removed.with_context(|| format!("cannot delete {}", file.display()))?,
    }
    let login = match found {
        Ok(Some(login)) => login,
        Ok(None) => {
            let answer = json!({"server": null, "revoked": false});
            print::answer(global.output, &answer, || line("You are not logged in."));
            return Ok(());
        }
        Err(_) => bail!(
            "the login is deleted, but its token is not revoked, because the file was invalid. Revoke it on the registry's page /me"
        ),
    };

    cargo_tokens::forget(&login).unwrap_or_else(|error| warn_of_cargo(&error));
    let server = &login.server;
    let revocation = revoke(&login, global).await.with_context(|| {
        format!("the login is deleted, but its token is not revoked. Revoke it at {server}/me")
    })?;
    let answer = json!({"server": server, "revoked": revocation == Revocation::Done});
    let token = match revocation {
        Revocation::Done => "The token is revoked.".to_owned(),
        Revocation::SparedAdmin => format!(
            "The token stays valid, because it has the scope `admin` and may be the only one. You can revoke it at {server}/me."
        ),
        Revocation::Impossible => {
            format!("The token can no longer revoke itself. {server}/me shows its state.")
        }
    };
    print::answer(global.output, &answer, || {
        line(format!("Logged out of {server}. {token}"));
        if Locations::here().is_ok_and(|locations| locations.setup_record().exists()) {
            line("To disconnect your package managers, run: cratekeeper setup --undo");
        }
    });
    Ok(())
}

/// Uses only the stored URL and token, whatever flags and variables name.
async fn revoke(login: &StoredLogin, global: &Global) -> anyhow::Result<Revocation> {
    let (server, ca_file) = (server_url(&login.server)?, global.ca_file_or(Some(login)));
    let api = Api::new(server, ca_file, CallerToken::OfLogin(login.token.clone()))?;
    let token = match api.me().await {
        Err(error) if status(&error) == Some(StatusCode::UNAUTHORIZED) => None,
        me => me?.token,
    };

    match token {
        None => Ok(Revocation::Impossible),
        Some(token) if token.scopes.iter().any(|it| it == "admin") => Ok(Revocation::SparedAdmin),
        Some(token) => {
            api.delete(&["tokens", &token.id]).await?;
            Ok(Revocation::Done)
        }
    }
}
