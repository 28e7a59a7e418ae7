//! Runs the installation of a company, and sends it a planned load: three nodes, their balancer, their bucket and their upstream.

use std::path::Path;
use std::process::Command;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{bail, ensure};
use cratekeeper_bench::synthetic::company::catalog::{Catalog, Checksums, File};
use cratekeeper_bench::synthetic::company::{is_project, repository, token_of};
use cratekeeper_bench::synthetic::token;
use futures::{StreamExt, TryStreamExt, stream};
use tempfile::TempDir;
use tokio::sync::Semaphore;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep, sleep_until};

use super::advisories::write_advisories;
use super::agent::{Agent, Outcome, Server};
use super::filling::{declare_complete, fill};
use super::plan::{Client, Session};
use super::progress::progress;
use super::relay::Relay;
use super::request::Request;
use super::upstream::Upstream;
use crate::garage::Garage;
use crate::haproxy::Haproxy;
use crate::issuer::Issuer;
use crate::nginx::Certificate;
use crate::node::{Nodes, Setup};
use crate::process::{Process, free_address, output};
use crate::rules;

const NODES: usize = 3;
/// Number of requests to each node that are under way during the warm-up.
const WARMING_REQUESTS: usize = 24;
/// A node that has just started refuses public packages until it has read the advisories.
const WARMING_ATTEMPTS: usize = 30;
/// Idle nodes usually send fewer requests to S3 during a [`PAUSE`].
const IDLE_REQUESTS_MAX: u32 = 10;
const SETTLING_MAX: Duration = Duration::from_secs(600);
const PAUSE: Duration = Duration::from_secs(2);

/// What an installation has before its nodes start.
pub(super) struct Past {
    pub(super) catalog: Catalog,
    pub(super) checksums: Arc<Checksums>,
    /// The files in the bucket.
    pub(super) stored: Vec<File>,
    /// Steps that publish the company's own packages.
    pub(super) uploads: Vec<Vec<Request>>,
    /// Steps that each node has answered.
    pub(super) warm_up: Vec<Vec<Request>>,
}

/// Its fields end in this order.
pub(super) struct Site {
    _balancer: Haproxy,
    pub(super) nodes: Nodes,
    pub(super) relay: Relay,
    pub(super) upstream: Upstream,
    _garage: Garage,
    front: Server,
    url: String,
    issuer: Issuer,
    _scratch: TempDir,
}

impl Site {
    pub(super) async fn start(
        binary: &Path,
        past: &Past,
        memory_mib: Option<u32>,
    ) -> anyhow::Result<Site> {
        let directory = tempfile::tempdir()?;
        let scratch = directory.path();
        let (backup, advisories) = (scratch.join("backup"), scratch.join("osv"));
        let events = past.catalog.write_history(&backup, &past.checksums)?;
        write_advisories(&advisories, past.catalog)?;
        progress(&format!("wrote {events} events to {}", backup.display()));

        let garage = Garage::start(scratch, None).await?;
        let relay = Relay::start(garage.s3).await?;
        let upstream = Upstream::start(past.catalog, &past.checksums).await?;
        let (issuer, address) = (Issuer::write(scratch)?, free_address()?);
        let mut settings = Haproxy::settings(address)?;
        settings.extend(toml::from_str::<toml::Table>(&format!(
            "policy.osv = '{}'",
            advisories.display()
        ))?);
        if let Some(mib) = memory_mib {
            let limit = format!("node.memory_bytes = {}", u64::from(mib) << 20);
            settings.extend(toml::from_str::<toml::Table>(&limit)?);
        }
        let setup = Setup {
            nodes: NODES,
            backup: Some(&backup),
            tarballs: Some(garage.tarballs_at(relay.address)?),
            upstreams: Some(upstream.settings()?),
            issuers: Some(issuer.settings.clone()),
            formats: &["image"],
            settings: Some(settings),
            ..Setup::default()
        };

        let home = scratch.join("nodes");
        let starting = Nodes::start(binary, &home, &setup);
        let filling = fill(&garage, &past.stored, &past.checksums, upstream.url());
        let (mut nodes, ()) = tokio::try_join!(Box::pin(starting), Box::pin(filling))?;
        progress("filled the bucket, and restored the history");
        rules::apply(binary, &nodes.nodes[0])?;
        let status = nodes.nodes[0].status().await?;
        declare_complete(&garage, relay.address, &status["history"], events).await?;
        // New processes read that record, and have none of the memory that the restore has needed.
        for node in &mut nodes.nodes {
            node.stop()?;
            node.start()?;
            node.ready().await?;
        }

        let certificate = Certificate::write(scratch)?;
        let site = Site {
            _balancer: Haproxy::start(scratch, address, &certificate, &nodes.addresses()).await?,
            nodes,
            relay,
            upstream,
            _garage: garage,
            front: Server::with_tls(address, &certificate)?,
            url: format!("https://{address}"),
            issuer,
            _scratch: directory,
        };
        site.warm_up(past).await?;
        Ok(site)
    }

    pub(super) fn processes(&self) -> anyhow::Result<Vec<&Process>> {
        self.nodes.nodes.iter().map(|node| node.process()).collect()
    }

    async fn warm_up(&self, past: &Past) -> anyhow::Result<()> {
        let ids = Vec::from_iter(self.processes()?.into_iter().map(Process::id));
        progress(&format!("warming up the nodes with the process IDs {ids:?}"));
        let servers = Vec::from_iter(self.nodes.nodes.iter().map(|node| Server::plain(node.http)));
        prepare(&servers[0], &past.uploads).await?;
        let warming = servers.iter().map(|server| prepare(server, &past.warm_up));
        futures::future::try_join_all(warming).await?;

        // The first download of a package and the first visit start work in the background.
        let deadline = Instant::now() + SETTLING_MAX;
        while self.relay.take_counts().values().sum::<u32>() > IDLE_REQUESTS_MAX {
            ensure!(Instant::now() < deadline, "idle nodes keep using S3");
            sleep(PAUSE).await;
        }
        self.upstream.take_downloads();

        // Otherwise, the kernel writes the bucket and three caches to the disk during the peak.
        output(Command::new("sync").arg("--file-system").arg(&self.nodes.nodes[0].data)).map(drop)
    }

    /// Begins each step at its time, whatever has become of the others, unless `concurrent_max` are under way.
    pub(super) async fn send(
        &self,
        sessions: &[Session],
        concurrent_max: usize,
    ) -> anyhow::Result<Vec<Outcome>> {
        let mut steps = Vec::new();
        for session in sessions {
            let agent = Arc::new(Agent::new(self.front.clone(), self.token(session.client)?));
            let all = session.steps.iter().cloned();
            steps.extend(all.map(|(at, requests)| (at, requests, Arc::clone(&agent))));
        }
        steps.sort_by_key(|(at, ..)| *at);

        let (mut tasks, mut outcomes) = (JoinSet::new(), Vec::new());
        let (permits, began) = (Arc::new(Semaphore::new(concurrent_max)), Instant::now());
        let mut delay_max = Duration::ZERO;
        for (at, requests, agent) in steps {
            sleep_until(began + at).await;
            delay_max = delay_max.max((began + at).elapsed());
            let permit = Arc::clone(&permits).acquire_owned().await?;
            tasks.spawn(async move {
                let _permit = permit;
                agent.send_all(&requests, began + at).await
            });
            while let Some(ended) = tasks.try_join_next() {
                outcomes.extend(ended?);
            }
        }
        // Unless it has waited for a permit, this is a stall of the machine, and not of a node.
        progress(&format!("the load itself was up to {delay_max:.0?} late"));
        outcomes.extend(tasks.join_all().await.into_iter().flatten());
        Ok(outcomes)
    }

    fn token(&self, client: Client) -> anyhow::Result<String> {
        match client {
            Client::Reader(number) if is_project(number) => {
                self.issuer.token_of(&repository(number), &self.url)
            }
            Client::Reader(person) => Ok(token_of(person).as_str().to_owned()),
            Client::Publisher => Ok(token().as_str().to_owned()),
        }
    }
}

/// Sends steps that are not measured, and repeats those that fail.
async fn prepare(server: &Server, steps: &[Vec<Request>]) -> anyhow::Result<()> {
    let agent = &Agent::new(server.clone(), token().as_str().to_owned());
    let sending = stream::iter(steps).map(Ok).try_for_each_concurrent(
        WARMING_REQUESTS,
        |requests| async move {
            let mut failure = String::new();
            for _ in 0..WARMING_ATTEMPTS {
                let outcomes = agent.send_all(requests, Instant::now()).await;
                match outcomes.into_iter().find_map(|it| it.failure) {
                    Some(text) if text.contains(": 503 ") => failure = text,
                    Some(text) => bail!("cannot warm up: {text}"),
                    None => return Ok(()),
                }
                sleep(PAUSE).await;
            }
            bail!("cannot warm up: {failure}")
        },
    );
    sending.await
}
