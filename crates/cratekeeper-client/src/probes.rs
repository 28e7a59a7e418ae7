//! Finds the installed clients, and proves with one real request through each that it is connected to the registry.

mod fence;
mod outcome;
mod programs;
mod requests;
mod run;

use std::time::Duration;

use anyhow::{Context, bail};
use cratekeeper_formats::client_settings::{Client, Registry};
use futures::future::join_all;

use self::fence::Fence;
use self::outcome::Outcome;
pub(crate) use self::programs::find_program;
use self::run::Folder;
use crate::terminal;

/// Time limit of a probe. Gradle needs a large part of it for its first start on a busy computer.
const PROBE_TIMEOUT: Duration = Duration::from_secs(120);

pub(crate) fn is_installed(client: Client) -> bool {
    programs::find(client).is_some()
}

/// Returns the clients on `PATH`. Any `yarn` also stands for Yarn 2 and later, because projects choose their own version.
pub(crate) async fn installed() -> Vec<Client> {
    let mut clients = Vec::new();
    for client in Client::ALL {
        if let Some(program) = programs::find(client)
            && (client != Client::Yarn1 || programs::yarn_at(&program).await != Some(Client::Yarn))
        {
            clients.push(client);
        }
    }
    clients
}

/// Sends one request through each client, all at the same time, and prints the outcomes. Fails if a client is not connected.
pub(crate) async fn prove(registry: &Registry, clients: &[Client]) -> anyhow::Result<()> {
    let probes = join_all(clients.iter().map(|client| probe(registry, *client)));
    // Dropping a probe ends its processes, and deletes its folder.
    let outcomes = tokio::select! {
        outcomes = probes => outcomes,
        Ok(()) = tokio::signal::ctrl_c() => bail!("the check was interrupted. The settings are written"),
    };

    let mut failed = Vec::new();
    for (client, result) in clients.iter().zip(outcomes) {
        let outcome = result.unwrap_or_else(|error| Outcome::Failed(format!("{error:#}")));
        terminal::line(format!("  {:8} {outcome}", client.name()));
        if let Some(remedy) = outcome.remedy(*client, registry) {
            terminal::line(format!("  {:8} {remedy}", ""));
            failed.push(client.name());
        }
    }

    if !failed.is_empty() {
        bail!(
            "cannot connect {}. The settings are written: follow the advice above, and run `cratekeeper setup` again",
            failed.join(", ")
        );
    }
    Ok(())
}

async fn probe(registry: &Registry, client: Client) -> anyhow::Result<Outcome> {
    let Some(program) = programs::find(client) else {
        return Ok(Outcome::Skipped("it is not installed"));
    };
    let is_yarn = matches!(client, Client::Yarn1 | Client::Yarn);
    if is_yarn && programs::yarn_at(&program).await != Some(client) {
        return Ok(Outcome::Skipped("outside of a project, `yarn` does not start this version"));
    }

    let folder = Folder::create()?;
    let Some(mut request) = requests::of(client, registry, folder.path()) else {
        return Ok(Outcome::Skipped("it gets no packages from this registry"));
    };
    let fence = Fence::around(registry, client).await;
    if let Some(fence) = &fence {
        request.variables.extend(fence.variables());
    }

    let running = folder.run(&program, &request, PROBE_TIMEOUT);
    let (result, stopped_host) = match fence {
        Some(fence) => fence.watch(running).await,
        None => (running.await, None),
    };
    let output = result.with_context(|| format!("cannot run {}", program.display()))?;
    Ok(Outcome::of(&output, stopped_host, client, registry))
}
