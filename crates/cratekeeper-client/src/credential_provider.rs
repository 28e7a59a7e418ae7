//! The program as a credential provider of cargo. It works like `cargo:token`, but keeps each token under the index URL instead of a name.

use std::io;

use anyhow::Context;
use console::Term;
use cratekeeper_formats::client_settings::SettingsFile;
use serde::Deserialize;
use serde_json::{Value as Json, json};

use crate::client::{CargoFiles, cargo_variable, token_in};
use crate::print::{line, note};
use crate::setup::cargo_tokens::{PRINT_FLAG, token_setting};
use crate::user_settings::{Access, Locations, copy_with, encode, write_atomically};

/// The only argument with which cargo starts a provider.
const PLUGIN_FLAG: &str = "--cargo-plugin";

#[derive(Deserialize)]
struct Request {
    kind: String,
    registry: RequestedRegistry,
    token: Option<String>,
}

#[derive(Deserialize)]
#[serde(rename_all = "kebab-case")]
struct RequestedRegistry {
    index_url: String,
}

/// Returns `None` unless this process was started as a provider.
pub(crate) fn run() -> Option<anyhow::Result<()>> {
    let has_only = |flag| std::env::args_os().skip(1).eq([flag]);
    has_only(PLUGIN_FLAG).then(serve).or_else(|| has_only(PRINT_FLAG).then(print_token))
}

fn print_token() -> anyhow::Result<()> {
    let index = std::env::var("CARGO_REGISTRY_INDEX_URL")
        .context("cannot read CARGO_REGISTRY_INDEX_URL")?;
    let found = CargoFiles::here().token_for_provider(&index);
    line(
        found
            .with_context(|| format!("there is no token for {index}. Run `cratekeeper login`"))?
            .token,
    );
    Ok(())
}

/// Speaks version 1 of cargo's protocol, until cargo closes standard input.
fn serve() -> anyhow::Result<()> {
    line(r#"{"v":[1]}"#);
    for request in io::stdin().lines() {
        let response = respond(&request?).unwrap_or_else(
            |error| json!({"Err": {"kind": "other", "message": format!("{error:#}")}}),
        );
        line(response.to_string());
    }
    Ok(())
}

fn respond(text: &str) -> anyhow::Result<Json> {
    // The error of the parser could quote a token.
    let request: Request = serde_json::from_str(text).ok().context("invalid request")?;
    let index = &request.registry.index_url;

    Ok(match (request.kind.as_str(), CargoFiles::here().token_for_provider(index)) {
        ("get" | "logout", None) => json!({"Err": {"kind": "not-found"}}),
        ("get", Some(found)) => {
            // cargo has just warned that it ignores this variable.
            if found.is_from_variable {
                note(format!(
                    "note: that provider uses the token in `{}`",
                    cargo_variable(&found.registry, "TOKEN")
                ));
            }
            json!({"Ok": {"kind": "get", "token": found.token, "cache": "session", "operation_independent": true}})
        }
        ("login", _) => {
            let typed = request.token.map_or_else(|| ask(index), Ok)?;
            store(index, Some(&token_in(&typed)?.context("the token is empty")?))?;
            note(format!("Saved the token for {index}"));
            json!({"Ok": {"kind": "login"}})
        }
        ("logout", _) => {
            store(index, None)?;
            note(format!("Removed the token for {index}. It is not revoked."));
            json!({"Ok": {"kind": "logout"}})
        }
        _ => json!({"Err": {"kind": "operation-not-supported"}}),
    })
}

fn ask(index: &str) -> io::Result<String> {
    note(format!("Paste the token for {index} (it stays invisible):"));
    Term::stderr().read_secure_line()
}

fn store(index: &str, token: Option<&str>) -> anyhow::Result<()> {
    let locations = Locations::here()?;
    let file = SettingsFile::CargoCredentials;
    let (editor, _) = copy_with(&locations, file, &[token_setting(index, token)])?;

    let path = locations.path(file);
    write_atomically(&path, &encode(editor.text()), Access::Private)
        .with_context(|| format!("cannot write {}", path.display()))
}
