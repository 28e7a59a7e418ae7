//! Cargo's connection as lasting settings, with this program as the credential provider.

use std::env;
use std::path::Path;

use anyhow::Context;
use cratekeeper_domain::Format;
use cratekeeper_formats::client_settings::SettingsFile::{
    CargoAuthorities, CargoConfig, CargoCredentials,
};
use cratekeeper_formats::client_settings::{ClientSettings, Registry, Value};
use serde_json::Value as Json;

use super::cargo_tokens::{ALIAS, PRINT_FLAG, token_setting};
use crate::cargo_connection::{
    CA_KEY, CargoConnection, NamedUrl, PLAIN_PROVIDER, PROVIDER, read_authorities,
};
use crate::client::{CargoFiles, REGISTRIES, SOURCES, cargo_variable};
use crate::probes::find_program;
use crate::user_settings::{Connection, Locations, Projects, is_url, resolve};

/// Maximum number of warnings about projects below the current folder.
const WARNINGS_MAX: usize = 5;

/// The settings would break a build, or send a token to the wrong registry. Adding them by hand would do the same.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
pub(super) struct Obstacle(String);

/// Returns cargo's settings. `config` is the user's file without the changes of the last run.
pub(super) fn settings(
    locations: &Locations,
    Connection { registry, token, ca_file, .. }: &Connection,
    config: &Json,
) -> anyhow::Result<ClientSettings> {
    let (here, own) = (
        env::current_dir()?,
        CargoFiles::from_content(&locations.path(CargoConfig), config.clone()),
    );
    let files = own.clone().followed_by(CargoFiles::read(Some(&here), None));
    // The last run may have taken its names from another project.
    let last_run = CargoFiles::read(None, Some(&locations.cargo_home()));
    let mut connection = CargoConnection::new(registry, &[&files, &last_run]);
    connection.explain_mirrors(registry);

    let (urls, mut needs) = (connection.urls(), connection.needs);
    for ours in &urls {
        // cargo looks up the name of a registry only to find its token.
        let breaks_builds = ours.table == SOURCES || ours.gets_token && registry.needs_token();
        if let Some(conflict) = find_conflict(ours, &files, locations) {
            anyhow::ensure!(!breaks_builds, Obstacle(conflict));
            needs.note(format!("Warning: {conflict}"));
        }
    }
    let projects = Projects::around(&here).cargo_configs();
    let below =
        projects.iter().filter(|(file, _)| resolve(file) != resolve(&locations.path(CargoConfig)));
    let conflicts = below
        .flat_map(|(_, files)| urls.iter().filter_map(|it| find_conflict(it, files, locations)));
    needs.notes.extend(conflicts.take(WARNINGS_MAX).map(|it| format!("Warning: {it}")));

    let (program, secret) = (program()?, token.as_ref().map(|it| it.text()));
    for ours in urls.iter().filter(|it| it.table == REGISTRIES) {
        if release_name(&mut needs, ours, &config[REGISTRIES][&ours.name], locations)? {
            set_provider(&mut needs, &ours.name, &program);
            needs.settings.extend(secret.as_deref().map(|it| token_setting(&ours.url, Some(it))));
        }
    }
    // Only a list can have a path with spaces. It replaces the list of an earlier run.
    let alias = ["credential-alias", ALIAS];
    needs.push(CargoCredentials, &alias, Value::Absent, true);
    needs.add(CargoCredentials, &alias, Value::Items(vec![program]));

    // A copy of the user's own file would miss its later changes.
    let present = own.with_variables();
    if present.text(&CA_KEY).is_none()
        && let Some(authorities) = read_authorities(ca_file.as_deref(), &present)?
    {
        needs.set(CargoConfig, &CA_KEY, &text_of(&locations.path(CargoAuthorities))?);
        needs.set(CargoAuthorities, &[], &authorities);
    }
    explain_tools(&mut needs, registry);
    Ok(needs)
}

fn find_conflict(ours: &NamedUrl, files: &CargoFiles, locations: &Locations) -> Option<String> {
    // The plan replaces the URL in the user's own file if a mirror has the name of its upstream.
    let own = locations.path(CargoConfig);
    let theirs = ours.second_names(files).into_iter().find(|it| it.file != Some(&own))?;
    let NamedUrl { table, name, url, .. } = ours;
    Some(format!(
        "cargo rejects two names for {url}. In {}, rename `{table}.{}` to `{table}.{name}`.",
        locations.shown(theirs.file?),
        theirs.name.escape_debug()
    ))
}

/// Removes the tokens under a name, which a project could give to another registry. Returns whether this program becomes its provider.
fn release_name(
    needs: &mut ClientSettings,
    NamedUrl { name, url, gets_token, .. }: &NamedUrl,
    known: &Json,
    locations: &Locations,
) -> Result<bool, Obstacle> {
    let has_moved = known.get("index").is_some() && !is_url(known.get("index"), url);
    let [of_token, of_index] = ["TOKEN", "INDEX"].map(|key| cargo_variable(name, key));
    if locations.variable(&of_token).is_some() && locations.variable(&of_index).is_none() {
        if has_moved {
            return Err(Obstacle(format!(
                "`{name}` is the name of another registry until now, whose token in `{of_token}` would go to {url}. Unset it, also in the profile of your shell."
            )));
        }
        needs.note(format!("cargo prefers a Cratekeeper token in `{of_token}` to the stored one."));
    }
    if *gets_token || has_moved {
        for file in [CargoConfig, CargoCredentials] {
            needs.push(file, &[REGISTRIES, name, "token"], Value::Absent, true);
        }
    }

    // The provider of another registry may print its token for any URL.
    let provider = known.get(PROVIDER).and_then(|it| it.get(0).unwrap_or(it).as_str());
    let is_custom = provider.is_some_and(|it| it != PLAIN_PROVIDER && !it.ends_with(PRINT_FLAG));
    if *gets_token && is_custom && !has_moved {
        needs.settings.retain(|setting| setting.key != [REGISTRIES, name, PROVIDER]);
        needs.note(format!("`{name}` keeps its credential provider. If that has no token yet, run `cargo login --registry {name}`."));
        return Ok(false);
    }
    Ok(*gets_token)
}

fn set_provider(needs: &mut ClientSettings, registry: &str, program: &str) {
    let key = [REGISTRIES, registry, PROVIDER];
    // cargo-binstall reads the provider only in `config.toml`, and starts no plugin. Without it, that file stays fit for other computers.
    if find_program("cargo-binstall").is_some() {
        let word = if program.contains(char::is_whitespace) { ALIAS } else { program };
        needs.settings.retain(|setting| setting.key != key);
        needs.set(CargoConfig, &key, &format!("cargo:token-from-stdout {word} {PRINT_FLAG}"));
    }
    // This file wins over the `cargo:token` that projects commit.
    needs.set(CargoCredentials, &key, ALIAS);
}

fn explain_tools(needs: &mut ClientSettings, registry: &Registry) {
    needs.note("cargo gets its token from this program, so do not move it. Projects must use the same registry names for these URLs. If a project uses one of these names for another registry, log in to that registry again.");
    if registry.needs_token()
        && registry.serves_public(Format::Crate)
        && find_program("cargo-audit").is_some()
    {
        needs.note("`cargo audit` sends no token, so it misses yanked crates. Set `update_index = false` under `[yanked]` in `~/.cargo/audit.toml`. It then reads cargo's cached index: see docs/cargo/tools.md.");
    }
}

/// Returns the path at which cargo finds this program. A link on `PATH` is preferred, because it outlasts upgrades.
fn program() -> anyhow::Result<String> {
    let own = env::current_exe().context("cannot find the path of this program")?;
    let folders = env::var_os("PATH").unwrap_or_default();
    let link = env::split_paths(&folders)
        .filter_map(|folder| Some(folder.join(own.file_name()?)))
        .find(|path| path.is_absolute() && resolve(path) == resolve(&own));
    text_of(&link.unwrap_or(own))
}

fn text_of(path: &Path) -> anyhow::Result<String> {
    path.to_str().map(str::to_owned).with_context(|| format!("{} is not UTF-8", path.display()))
}
