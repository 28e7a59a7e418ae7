//! The command `setup`: connects the clients on this computer to the registry, or takes that back.

mod cargo;
pub(crate) mod cargo_tokens;
mod draft;
mod plan;
mod record;

use std::io::{self, IsTerminal};

use anyhow::{Context, bail, ensure};
use clap::Args;
use cratekeeper_domain::words::counted;
use cratekeeper_formats::client_settings::{Client, Registry, rustup_variables};

use self::plan::Plan;
pub(crate) use self::record::Record;
use crate::global::{Global, Output};
use crate::print::{line, note};
use crate::probes;
use crate::terminal::is_powershell;
use crate::user_settings::{Connection, Locations, fetch};

#[derive(Debug, Args)]
pub(crate) struct SetupArguments {
    /// Connect only these clients, even if they are not installed: cargo, npm, pnpm, yarn1, yarn, bun, pip, uv, maven, gradle, go, bundler,
    /// docker or podman. Default: all that are installed.
    #[arg(
        long = "client",
        value_name = "NAME",
        value_delimiter = ',',
        value_parser = parse_client
    )]
    clients: Vec<Client>,
    /// Do not ask. This also replaces settings that conflict.
    #[arg(long, short)]
    yes: bool,
    /// Skip the request through each client at the end.
    #[arg(long)]
    no_check: bool,
    /// Take back the changes for the registry that was connected last. What you have edited since then stays.
    #[arg(long, conflicts_with_all = ["clients", "no_check"])]
    undo: bool,
}

fn parse_client(text: &str) -> Result<Client, String> {
    let word = |client: Client| client.name().replace(' ', "").to_lowercase();
    let mut all = Client::ALL.into_iter();
    all.find(|client| word(*client) == text.to_lowercase())
        .ok_or_else(|| format!("expected one of {}", Client::ALL.map(word).join(", ")))
}

pub(crate) async fn run(arguments: SetupArguments, global: &Global) -> anyhow::Result<()> {
    ensure!(global.output == Output::Text, "`setup` has no JSON output. Remove `--output json`");
    let locations = Locations::here()?;
    let mut record = Record::read(&locations)?;
    if arguments.undo {
        return record.undo(&locations);
    }

    let connection = fetch(&global.api()?, &[("check", true.to_string())]).await?;
    let Connection { registry, token, is_admin, .. } = &connection;
    let clients = choose(&arguments).await?;

    line(format!("Connecting this computer to {}", registry.url()));
    if let Some(other) = record.begin(registry.url()) {
        // Even if this run changes nothing, the next `--undo` must not disconnect the other registry.
        record.save()?;
        line(format!(
            "For these clients, it takes the place of {other}, until you run `cratekeeper setup --undo`."
        ));
    }
    if token.is_none() {
        line(
            "You are not logged in, so the clients get no token. To change that, run `cratekeeper login` first.",
        );
    }
    let mut plan = Plan::new(&locations, &record, &connection, arguments.yes);
    for client in clients {
        plan.add(client)?;
    }
    plan.warn(*is_admin);
    write(&plan, &locations, registry, arguments.yes)?;
    explain_rustup(registry);

    let checked =
        if arguments.no_check { Ok(()) } else { probes::prove(registry, plan.connected()).await };
    let skipped = Vec::from_iter(plan.skipped().iter().map(|client| client.name()));
    ensure!(skipped.is_empty(), "not connected: {}. The lines above show why", skipped.join(", "));
    checked
}

async fn choose(arguments: &SetupArguments) -> anyhow::Result<Vec<Client>> {
    if !arguments.clients.is_empty() {
        let named = |client: &Client| arguments.clients.contains(client);
        return Ok(Client::ALL.into_iter().filter(named).collect());
    }
    let installed = probes::installed().await;
    ensure!(
        !installed.is_empty(),
        "cannot find a client on PATH. Install one, or name it with `--client`"
    );
    Ok(installed)
}

fn write(
    plan: &Plan<'_>,
    locations: &Locations,
    registry: &Registry,
    is_confirmed: bool,
) -> anyhow::Result<()> {
    let files = counted(plan.changed().count(), "file");
    if plan.changed().next().is_none() {
        line("\nNothing to change.");
        return Ok(());
    }
    if !is_confirmed {
        match ask(&format!("\nChange {files}?"))? {
            Some(true) => {}
            Some(false) => bail!("you have not confirmed the changes, so nothing was changed"),
            None => bail!(
                "cannot ask, because standard input is not a terminal. Nothing was changed; add `--yes` to make these changes"
            ),
        }
    }

    // Another run may have ended while this one waited for the answer.
    let mut record = Record::read(locations)?;
    record.begin(registry.url());
    for draft in plan.changed() {
        let shown = locations.shown(&draft.path);
        record.write_file(draft).with_context(|| {
            format!(
                "cannot change {shown}. `cratekeeper setup --undo` takes back the other changes"
            )
        })?;
    }
    line(format!("\nChanged {files}. `cratekeeper setup --undo` takes that back."));
    Ok(())
}

/// rustup reads only variables, and `setup` changes no profile of a shell.
fn explain_rustup(registry: &Registry) {
    let variables = rustup_variables(registry, None);
    if variables.is_empty() {
        return;
    }

    line("\nTo get Rust toolchains from here, add these lines to the profile of your shell:");
    for (name, url) in variables {
        let keyword = if is_powershell() { "$env:" } else { "export " };
        line(format!("  {keyword}{name}='{url}'"));
    }
    if registry.needs_token() {
        line(
            "This registry needs a token, which rustup accepts only as `USER:TOKEN@` before the host. It prints that URL in its errors, so use a short-lived token that can only read.",
        );
    }
}

/// Returns `None` without a terminal.
fn ask(question: &str) -> anyhow::Result<Option<bool>> {
    if !io::stdin().is_terminal() {
        return Ok(None);
    }
    note(format!("{question} [y/N]"));
    let mut answer = String::new();
    io::stdin().read_line(&mut answer).context("cannot read your answer")?;
    Ok(Some(matches!(answer.trim().to_lowercase().as_str(), "y" | "yes")))
}
