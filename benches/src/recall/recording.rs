//! Sends the downloads of today through HTTP, and measures what the node needs to record them.

use std::collections::HashSet;
use std::path::Path;
use std::time::{Duration, Instant, SystemTime};

use anyhow::{Context, ensure};
use futures::future::try_join_all;
use http::Method;

use super::{MEMORY, MIB};
use crate::client::Connection;
use crate::issuer::Issuer;
use crate::node::Node;
use crate::report::{Demand, Row};
use cratekeeper_bench::synthetic::company::{
    Company, Dependency, is_project, repository, token_of,
};

/// Downloads a second at the peak of a day.
const RATE: u32 = 550;
/// Time limit for a write of the records. A node writes once a minute.
const WRITE_WITHIN: Duration = Duration::from_secs(300);
const CONNECTIONS: usize = 4;

/// The lock files of the clients that use HTTP. The downloads of the others are generated.
pub(super) struct Day(Vec<Vec<Dependency>>);

/// Requests files that the clients have already, at the peak rate. `GET` is recorded as a download, and `HEAD` is not. Both get the same answer.
struct Revalidation<'a> {
    day: &'a Day,
    node: &'a Node,
    issuer: &'a Issuer,
    etag: String,
    /// The next client.
    client: usize,
}

impl Day {
    /// Takes clients until they have so many downloads.
    pub(super) fn new(company: &Company, downloads: Option<usize>) -> Day {
        let mut left = downloads.unwrap_or(usize::MAX).max(1);
        let chosen = company.lock_files().into_iter().take_while(|lock_file| {
            let is_needed = left > 0;
            left = left.saturating_sub(lock_file.len());
            is_needed
        });
        Day(chosen.collect())
    }

    pub(super) fn clients(&self) -> usize {
        self.0.len()
    }

    /// `record` is the file that the node replaces at the end of each write.
    pub(super) async fn measure(
        &self,
        node: &Node,
        issuer: &Issuer,
        record: &Path,
    ) -> anyhow::Result<Vec<Row>> {
        let mut revalidation = Revalidation::new(self, node, issuer).await?;
        let cold = node.process()?.reset_peak_memory()?;
        self.fill_caches(node, issuer).await?;
        let before = node.process()?.reset_peak_memory()?;
        // This lets the measurement begin at the end of a write.
        revalidation.until_written(record).await?;
        let (recording, baseline) = revalidation.until_written(record).await?;

        let rate = self.download_everything(node, issuer).await?;
        let more = (node.process()?.memory()?.1 - before) / MIB;

        let requests = format!("CPU use of {RATE} downloads a second");
        let difference = [recording - baseline];
        let count: usize = self.0.iter().map(Vec::len).sum();
        let day = format!("{count} downloads of {} clients through HTTP", self.clients());
        Ok(vec![
            Row::paired(
                requests,
                "%",
                "without a record",
                &[(recording, baseline)],
                Demand::Nothing,
            ),
            Row::alone("of that, for recording", " %", &difference, Demand::AtMost(10.0)),
            Row::alone(day, " per second", &[rate], Demand::Nothing),
            Row::alone(
                "more memory after one download of each file",
                " MiB",
                &[(before - cold) / MIB],
                Demand::Nothing,
            ),
            Row::alone("more memory after that, during all downloads", " MiB", &[more], MEMORY),
        ])
    }

    /// Downloads each file once, because the node also needs memory for caches that have nothing to do with records.
    async fn fill_caches(&self, node: &Node, issuer: &Issuer) -> anyhow::Result<()> {
        let mut seen = HashSet::new();
        for (client, lock_file) in self.0.iter().enumerate() {
            let mut connection = connect(client, node, issuer).await?;
            for file in lock_file.iter().copied().map(path) {
                if seen.insert(file.clone()) {
                    connection.get(&file).await?;
                }
            }
        }
        Ok(())
    }

    /// Returns the downloads a second.
    async fn download_everything(&self, node: &Node, issuer: &Issuer) -> anyhow::Result<f64> {
        let began = Instant::now();
        try_join_all((0..CONNECTIONS).map(async |first| {
            for client in (first..self.clients()).step_by(CONNECTIONS) {
                let mut connection = connect(client, node, issuer).await?;
                for version in &self.0[client] {
                    connection.get(&path(*version)).await?;
                }
            }
            anyhow::Ok(())
        }))
        .await?;

        let count: usize = self.0.iter().map(Vec::len).sum();
        Ok(count as f64 / began.elapsed().as_secs_f64())
    }
}

impl<'a> Revalidation<'a> {
    async fn new(day: &'a Day, node: &'a Node, issuer: &'a Issuer) -> anyhow::Result<Self> {
        let version = day.0[0].first().context("a lock file is not empty")?;
        let mut connection = connect(0, node, issuer).await?;
        let (answer, _) = (connection.send(Method::HEAD, &path(*version), "".into())).await?;
        let etag = answer.headers.get("etag");
        let known = etag.with_context(|| format!("a file has no ETag: {}", answer.status))?;
        Ok(Revalidation { day, node, issuer, etag: known.to_str()?.to_owned(), client: 0 })
    }

    /// Alternates between both methods until the node has written its records. Returns the percent of a core that the peak rate needs with a
    /// record, and without one.
    async fn until_written(&mut self, record: &Path) -> anyhow::Result<(f64, f64)> {
        let (began, last) = (Instant::now(), modified(record)?);
        let (mut both, mut baselines) = (0.0, Vec::new());
        while baselines.is_empty() || modified(record)? == last {
            ensure!(began.elapsed() < WRITE_WITHIN, "the node writes no record");
            let recording = self.share_of_core(Method::GET).await?;
            let baseline = self.share_of_core(Method::HEAD).await?;
            both += recording + baseline;
            baselines.push(baseline);
        }

        // The write also makes some turns of the baseline expensive. It must count for the other side.
        baselines.sort_by(f64::total_cmp);
        let turns = baselines.len();
        let usual = &baselines[turns / 4..turns - turns / 4];
        let baseline = usual.iter().sum::<f64>() / usual.len() as f64;
        Ok((both / turns as f64 - baseline, baseline))
    }

    /// Sends the next lock files at twice the peak rate, because each method has half of the time.
    async fn share_of_core(&mut self, method: Method) -> anyhow::Result<f64> {
        let process = self.node.process()?;
        let before = process.processor_time()?;
        let mut ticks = tokio::time::interval(Duration::from_secs(1) / (2 * RATE));
        let mut requests = 0_u32;
        while requests < RATE {
            let mut connection = connect(self.client, self.node, self.issuer).await?;
            for file in self.day.0[self.client].iter().copied().map(path) {
                ticks.tick().await;
                (connection.revalidate(method.clone(), &file, &self.etag)).await?;
                requests += 1;
            }
            self.client = (self.client + 1) % self.day.clients();
        }

        let used = process.processor_time()? - before;
        Ok(100.0 * used.as_secs_f64() * f64::from(RATE) / f64::from(requests))
    }
}

async fn connect(client: usize, node: &Node, issuer: &Issuer) -> anyhow::Result<Connection> {
    let token = if is_project(client) {
        issuer.token_of(&repository(client), &format!("http://{}", node.http))?
    } else {
        token_of(client).as_str().to_owned()
    };
    Connection::open(node.http, &token).await
}

fn path(version: Dependency) -> String {
    format!("/npm/{}/-/{}", version.name(), version.file())
}

fn modified(file: &Path) -> anyhow::Result<SystemTime> {
    Ok(std::fs::metadata(file)?.modified()?)
}
