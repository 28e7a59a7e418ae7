//! The settings files of the user's clients: where they are, what they need, and how they are written.

mod bypasses;
mod disk;
mod locations;
mod maven;
mod projects;

use std::path::{Path, PathBuf};

use anyhow::{Context, anyhow};
use cratekeeper_api::SetupNames;
use cratekeeper_domain::Rejection;
use cratekeeper_formats::client_settings::{Client, Registry, Setting, SettingsFile, Token};
use cratekeeper_formats::settings_editor::{Editor, Syntax};

pub(crate) use self::bypasses::{CREDENTIALS, complete, is_url, outside_of_files, podman_machine};
pub(crate) use self::disk::{Access, encode, git_repository, read, resolve, write_atomically};
pub(crate) use self::locations::{CARGO_HOMES, Locations};
pub(crate) use self::projects::Projects;
use crate::client::Api;
use crate::passwords::without_passwords;

/// All that the settings of clients depend on.
pub(crate) struct Connection {
    pub(crate) registry: Registry,
    pub(crate) token: Option<Token>,
    pub(crate) ca_file: Option<PathBuf>,
    /// True if the token has the scope `admin`.
    pub(crate) is_admin: bool,
}

/// Asks the registry for its names, and validates them.
pub(crate) async fn fetch(api: &Api, query: &[(&str, String)]) -> anyhow::Result<Connection> {
    let names: SetupNames = api.get(&["setup"]).query_pairs(query).json().await?;
    // A registry that needs no token also answers if that of cargo has expired. Such a token must not spread.
    let accepted = api.token().filter(|_| names.login.is_some());
    Ok(Connection {
        registry: Registry::new(api.url(), &names).map_err(cause)?,
        token: accepted.map(Token::parse).transpose().map_err(cause)?,
        ca_file: api.ca_file().map(Path::to_owned),
        is_admin: names.is_admin,
    })
}

/// Returns a sentence for each of a client's mirrors that cannot serve, or may not.
pub(crate) fn mirror_problems(registry: &Registry, client: Client) -> Vec<String> {
    let sentences = registry.upstreams(client.format()).filter_map(|upstream| {
        if upstream.lacks_test_package {
            return Some(format!(
                "Warning: the upstream of the mirror `{}` lacks a well-known package. Unless it is curated, an administrator should run `cratekeeper config check --online`.",
                upstream.name
            ));
        }
        Some(format!(
            "The mirror `{}` cannot serve packages: {}. An administrator finds the cause with `cratekeeper upstream list`.",
            upstream.name,
            upstream.problem.as_ref()?
        ))
    });
    sentences.collect()
}

/// Returns a copy of the user's file with these settings, which win all conflicts. The notes name these conflicts, and what else bypasses the
/// registry.
pub(crate) fn copy_with(
    locations: &Locations,
    file: SettingsFile,
    settings: &[Setting],
) -> anyhow::Result<(Editor, Vec<String>)> {
    let source = locations.path(file);
    let edit = || -> anyhow::Result<_> {
        // Jobs turn their settings off with a path such as /dev/null.
        let stored = if source.is_file() { read(&source)? } else { None };
        let text = stored.unwrap_or_default();
        let mut editor = Editor::new(Syntax::of(file), &text, Vec::new()).map_err(cause)?;

        let mut needs = complete(locations, file, &editor, settings)?;
        for setting in &needs.settings {
            let changes = editor.apply(setting).map_err(cause)?;
            if !setting.key.is_empty() && changes.iter().any(|change| change.is_conflict) {
                needs.notes.push(format!(
                    "`{}` in {} conflicts, so this job does without it.",
                    without_passwords(&setting.key.join(".")).escape_debug(),
                    locations.shown(&source)
                ));
            }
        }
        Ok((editor, needs.notes))
    };
    edit().with_context(|| format!("cannot use {}", source.display()))
}

pub(crate) fn cause(rejection: Rejection) -> anyhow::Error {
    anyhow!(rejection.sentence)
}
