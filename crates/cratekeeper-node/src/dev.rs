//! `cratekeeper dev`: runs a registry on this machine with one command. A single node runs in this process. Several nodes run as
//! child processes, which end with this one. All data is in one directory, and a later start continues with it.

mod advisories;
mod children;
mod directory;
mod environment;
mod greeting;
mod mirrors;
mod node_config;
mod plan;
mod ready;
mod sbom_worker;

use std::net::SocketAddr;
use std::path::PathBuf;

use anyhow::{Context, ensure};
use clap::Args;
use cratekeeper_client::{syft_program, terminal};
use cratekeeper_domain::UpstreamName;

use self::advisories::AdvisoryReport;
use self::children::Children;
use self::directory::{Directory, NodeEntry};
use self::environment::is_assigned;
use crate::config::{self, ConfigFile, MirrorArguments, Settings, Sources, load, validate};
use crate::observe;
use crate::serve::{self, Handover, Stop};

#[derive(Debug, Args)]
pub(crate) struct DevArguments {
    /// Directory for all data. Use the same directory again to continue.
    #[arg(long, default_value = "./cratekeeper-data", value_name = "DIRECTORY")]
    data_dir: PathBuf,
    /// Address of the (first) node. Port 0 chooses a free port.
    #[arg(long, default_value = "127.0.0.1:8080", value_name = "ADDRESS", value_parser = plan::address)]
    http: SocketAddr,
    /// Number of nodes. Several nodes run as separate processes. Default: as many as the directory has, or 1.
    #[arg(long, value_name = "N")]
    nodes: Option<u32>,
    /// URL for clients, if it is not that of the first node (such as a load balancer in front of several nodes).
    #[arg(long, value_name = "URL")]
    public_url: Option<String>,
    #[command(flatten)]
    mirrors: MirrorArguments,
    /// Mirror this registry, or replace a URL of --mirror; may be repeated. URL is a preset such as `crates.io` or `docker.io`, or the `sparse+`
    /// URL of an index. After `npm=`, `pypi=`, `maven=`, `go=`, `gems=` or `hub=`, it is the URL that their clients use.
    #[arg(long, value_name = "NAME=URL", value_parser = upstream_keys)]
    upstream: Vec<Assignments>,
    /// Set a key of every node's configuration; may be repeated.
    #[arg(long, value_name = "SECTION.KEY=VALUE")]
    set: Vec<String>,
    /// Do not start `cratekeeper sbom worker`. By default, it lists the contents of images if syft is installed.
    #[arg(long)]
    no_sbom_worker: bool,
    /// Show more than warnings.
    #[arg(long, short)]
    verbose: bool,
}

/// Keys of the configuration, each as `SECTION.KEY=VALUE`.
#[derive(Debug, Clone)]
struct Assignments(Vec<String>);

impl DevArguments {
    fn assignments(&self) -> impl Iterator<Item = &String> {
        let upstreams = self.upstream.iter().flat_map(|keys| &keys.0);
        upstreams.chain(&self.set)
    }
}

pub(crate) async fn run(arguments: DevArguments) -> anyhow::Result<()> {
    // Later, errors would name a file that the user has not written.
    let explicit = load(&Sources::of_assignments(arguments.assignments()))?;
    let directory = Directory::open(&arguments.data_dir)?;
    let kept = directory.nodes()?;
    let count = count(&arguments, kept.len())?;
    let mut entries = plan::entries(&directory, arguments.http, count, &kept)?;
    let has_certificate = is_assigned(&arguments.set, "http.tls_certificate");
    let public_url = match &arguments.public_url {
        Some(url) => url.trim_end_matches('/').to_owned(),
        None => plan::public_url(entries[0].http, has_certificate),
    };
    environment::ignore(config::environment(), &arguments.set, &directory, &kept)?;

    let known = [&entries[..], &kept].concat();
    let mirrors =
        mirrors::plan(&arguments.mirrors, &explicit, &directory, &public_url, &known).await?;
    let mut settings = Vec::new();
    for entry in &entries {
        node_config::write(&directory, entry, &entries, &public_url, &arguments, &mirrors.keys)?;
        settings.push(read(entry)?);
    }
    mirrors::remember(&directory, &settings[0].0, &mirrors)?;
    for (entry, (_, settings)) in entries.iter_mut().zip(&settings) {
        // `--set` can choose other addresses.
        entry.http = settings.listen.listen;
        entry.ops = settings.ops_listen;
    }

    let (config, first) = &settings[0];
    let greeting = greeting::text(&directory, first);
    let urls = Vec::from_iter(entries.iter().map(|it| plan::public_url(it.http, has_certificate)));
    let report = greeting::reads_advisories(first)
        .then(|| AdvisoryReport::new(&directory, &urls, config))
        .transpose()?;
    // The worker would not know the authority of a certificate.
    let can_list = first.http.images.is_some() && !has_certificate && cfg!(target_os = "linux");
    let greet = || {
        let is_balanced = arguments.public_url.is_some();
        terminal::line(greeting::nodes(&directory.nodes()?, &urls, is_balanced));
        terminal::line(greeting);
        if let Some(report) = report {
            tokio::spawn(report.print());
        }
        if can_list && !arguments.no_sbom_worker && syft_program().is_some() {
            sbom_worker::start(&directory, &urls[0]);
        }
        Ok(())
    };
    if count == 1 {
        let settings = settings.remove(0);
        run_here(&directory, &mut entries, settings, greet).await
    } else {
        run_children(&directory, entries, greet).await
    }
}

/// Converts `NAME=URL` to keys of the configuration. An index of crates never begins with `http`.
fn upstream_keys(text: &str) -> Result<Assignments, String> {
    let (name, url) = text
        .split_once('=')
        .ok_or("expected something like `crates-io=crates.io`. --mirror finds the URLs of well-known registries")?;
    let name = UpstreamName::parse(name).map_err(|rejection| rejection.sentence)?;
    let mut keys = vec![format!("upstream.{name}.index={url}")];
    let format = match name.as_str() {
        same @ ("npm" | "pypi" | "maven" | "go" | "gem") => Some(same),
        "gems" => Some("gem"),
        "hub" => Some("image"),
        _ => None,
    };
    if let Some(word) = format.filter(|_| url.starts_with("http")) {
        keys.push(format!("upstream.{name}.format={word}"));
    }
    Ok(Assignments(keys))
}

fn count(arguments: &DevArguments, kept: usize) -> anyhow::Result<u32> {
    let kept = u32::try_from(kept).context("cannot count the nodes of the directory")?;
    let count = arguments.nodes.unwrap_or(kept.max(1));
    ensure!((1..=9).contains(&count), "--nodes is {count}; 1 to 9 nodes can run on one machine");
    ensure!(
        count >= kept,
        "{} has {kept} nodes, and fewer might not have a quorum; use --nodes {kept} or another --data-dir",
        arguments.data_dir.display()
    );
    Ok(count)
}

/// Reads the configuration as the node will. An invalid `--set` is therefore reported here and not in a log.
fn read(entry: &NodeEntry) -> anyhow::Result<(ConfigFile, Settings)> {
    let config = load(&Sources::of_file(&entry.config))?;
    let settings = validate(&config)?;
    Ok((config, settings))
}

/// Runs a single node in this process.
async fn run_here(
    directory: &Directory,
    entries: &mut [NodeEntry],
    (config, settings): (ConfigFile, Settings),
    greet: impl FnOnce() -> anyhow::Result<()>,
) -> anyhow::Result<()> {
    let observed = observe::install(&config, &settings)?;
    settings.apply_memory_budget();
    entries[0].pid = Some(std::process::id());
    directory.write_nodes(entries)?;

    let stop = Stop::on_signals(Handover::Nothing)?;
    let (metrics, level) = (observed.metrics.clone(), observed.level.clone());
    let mut node = Box::pin(serve::run(settings, metrics, level, stop));
    let starting = async {
        ready::all(entries).await?;
        ready::check_token(directory, &entries[0]).await
    };
    let outcome = tokio::select! {
        ended = &mut node => ended,
        ready = Box::pin(starting) => match ready.and_then(|()| greet()) {
            Ok(()) => node.await,
            Err(error) => Err(error),
        },
    };
    observed.stop().await;
    entries[0].pid = None;
    directory.write_nodes(entries)?;
    outcome
}

/// Runs each node in its own process. A node that exits is not restarted.
async fn run_children(
    directory: &Directory,
    entries: Vec<NodeEntry>,
    greet: impl FnOnce() -> anyhow::Result<()>,
) -> anyhow::Result<()> {
    let mut stop = Stop::on_signals(Handover::Nothing)?;
    let mut children = Children::new(directory, entries.clone());

    // Nodes with data start together, because they need a quorum. New ones get their IDs in the order in which they join.
    let with_data = entries.iter().rposition(|it| it.directory.exists()).unwrap_or(0) + 1;
    for count in with_data..=entries.len() {
        children.start_first(count)?;
        let outcome = tokio::select! {
            ready = Box::pin(ready::all(&entries[..count])) => ready,
            ended = children.next_end() => Err(anyhow::anyhow!(ended?)),
            _ = stop.asked() => return children.stop().await,
        };
        if outcome.is_err() {
            return children.stop().await.and(outcome);
        }
    }
    if let Err(error) = ready::check_token(directory, &entries[0]).await.and_then(|()| greet()) {
        return children.stop().await.and(Err(error));
    }

    loop {
        tokio::select! {
            ended = children.next_end() => terminal::note(ended?),
            _ = stop.asked() => return children.stop().await,
        }
        ensure!(children.any_left(), "all nodes have stopped");
    }
}
