//! Measures audits, recalls and memory with 10,000 images in use, each with an SBOM of 500 packages. Compares `audit` with osv-scanner.

mod catalog;

use std::collections::BTreeSet;
use std::path::Path;
use std::process::Command;
use std::time::{Duration, Instant};

use anyhow::{Context, ensure};
use futures::future::try_join_all;
use http::Method;
use serde_json::{Value, json};
use time::OffsetDateTime;
use time::format_description::well_known::Rfc3339;

use super::Effort;
use super::images::Image;
use super::node::{Nodes, Setup};
use super::process::{output, tools};
use super::report::{Demand, Row};
use catalog::{Database, EVERYWHERE, NEW_ADVISORY, cyclonedx, list};

const RELEASES_PER_IMAGE: usize = 10;
const CONNECTIONS: usize = 8;
const MIB: f64 = (1 << 20) as f64;
const MEMORY: Demand = Demand::AtMost(150.0);
const PAUSE: Duration = Duration::from_millis(250);
const WAIT_MAX: Duration = Duration::from_secs(900);
/// It owns all images.
const TEAM: &str = "shop";
const AUDIT: [&str; 4] = ["audit", "image:shop/app-0@0", "--all", "--output=json"];

struct Registry<'a> {
    nodes: Nodes,
    binary: &'a Path,
    images: usize,
    database: Database,
}

pub(crate) async fn measure(effort: &Effort) -> anyhow::Result<Vec<Row>> {
    let scratch = tempfile::tempdir()?;
    let mut registry = Registry::start(effort, scratch.path(), 1_000).await?;
    let without_lists = registry.restart().await?;
    let mut rows = registry.read_advisories(without_lists).await?;

    registry.upload_lists().await?;
    // A node reads an archive every five minutes, but retries a missing one sooner. Until then, it uses the advisories that it has.
    std::fs::remove_file(registry.database.directory.join("npm/all.zip"))?;
    rows.push(registry.load_lists().await?);
    rows.push(registry.audit_one(effort).await?);
    registry.database.write_npm(true)?;
    rows.push(registry.wait_for_new_advisory().await?);
    rows.extend(registry.ask(effort)?);

    let (now, peak) = registry.nodes.nodes[0].process()?.memory()?;
    let [at_end, at_most] = [now, peak].map(|bytes| [(bytes - without_lists) / MIB]);
    rows.extend([
        Row::alone("more memory than without SBOMs, at the end", " MiB", &at_end, MEMORY),
        Row::alone("the same, at most since the start", " MiB", &at_most, MEMORY),
    ]);
    Ok(rows)
}

/// This is a part of its own, because osv-scanner needs minutes.
pub(crate) async fn compare_with_scanner(effort: &Effort) -> anyhow::Result<Vec<Row>> {
    let scratch = tempfile::tempdir()?;
    let registry = Registry::start(effort, scratch.path(), 1).await?;
    registry.upload_lists().await?;
    registry.wait_for_advisories(0).await?;
    registry.compare_with_scanner(effort, scratch.path())
}

impl<'a> Registry<'a> {
    /// Starts a node with images in use, but without their SBOMs. A smaller effort has fewer images.
    async fn start(effort: &'a Effort, scratch: &Path, images: usize) -> anyhow::Result<Self> {
        let divisor = match (effort.is_tiny, effort.is_quick) {
            (true, _) => 100,
            (false, true) => 10,
            (false, false) => 1,
        };
        let database = Database {
            // osv-scanner expects this name.
            directory: scratch.join("osv-scanner"),
            divisor,
            modified: OffsetDateTime::now_utc().format(&Rfc3339)?,
        };
        database.write_distributions()?;
        database.write_npm(false)?;

        let settings = format!("policy.osv = '{}'", database.directory.display());
        let setup = Setup {
            nodes: 1,
            formats: &["image"],
            settings: Some(toml::from_str(&settings)?),
            ..Setup::default()
        };
        let registry = Registry {
            nodes: Nodes::start(&effort.cratekeeper, &scratch.join("nodes"), &setup).await?,
            binary: &effort.cratekeeper,
            images: images.div_ceil(divisor),
            database,
        };
        registry.push_and_pull().await?;
        Ok(registry)
    }

    fn releases(&self) -> usize {
        self.images * RELEASES_PER_IMAGE
    }

    /// Returns the image and the number of each release that one connection handles.
    fn share(&self, connection: usize) -> impl Iterator<Item = (usize, usize)> {
        let images = (connection..self.images).step_by(CONNECTIONS);
        images.flat_map(|image| (0..RELEASES_PER_IMAGE).map(move |release| (image, release)))
    }

    async fn push_and_pull(&self) -> anyhow::Result<()> {
        output(&mut self.command(&["team", "create", TEAM]))?;
        let pushing = (0..CONNECTIONS).map(async |connection| {
            let mut client = self.nodes.client(0).await?;
            for (number, release) in self.share(connection) {
                let image = Image::tiny(format!("shop/app-{number}"), release.to_string());
                image.push(&mut client).await?;
                image.pull(&mut client).await?;
            }
            anyhow::Ok(())
        });
        try_join_all(pushing).await?;

        for number in 0..self.images {
            let (image, team) = (format!("image:shop/app-{number}"), format!("team:{TEAM}"));
            output(&mut self.command(&["owner", "add", &image, &team]))?;
        }
        Ok(())
    }

    /// Returns the memory of the idle node.
    async fn restart(&mut self) -> anyhow::Result<f64> {
        let node = &mut self.nodes.nodes[0];
        node.stop()?;
        node.start()?;
        node.ready().await?;
        node.process()?.idle_within(WAIT_MAX).await?;
        Ok(node.process()?.memory()?.0)
    }

    async fn wait_for_advisories(&self, image: usize) -> anyhow::Result<()> {
        self.poll("/api/v1/audit", Some(&list(image, 0)), |it| it["gaps"] == json!([])).await
    }

    async fn read_advisories(&self, without_lists: f64) -> anyhow::Result<Vec<Row>> {
        let began = Instant::now();
        for image in 0..2 {
            self.wait_for_advisories(image).await?;
        }

        let seconds = [began.elapsed().as_secs_f64()];
        let more = [(self.nodes.nodes[0].process()?.memory()?.1 - without_lists) / MIB];
        let what = "first reading of the advisories of npm, Debian and Ubuntu";
        Ok(vec![
            Row::alone(what, " s", &seconds, Demand::Nothing),
            Row::alone("more memory during it", " MiB", &more, MEMORY),
        ])
    }

    /// These are lists of a scanner in CI, because they name a distribution.
    async fn upload_lists(&self) -> anyhow::Result<()> {
        let uploading = (0..CONNECTIONS).map(async |connection| {
            let mut client = self.nodes.client(0).await?;
            for (image, release) in self.share(connection) {
                let path =
                    format!("/api/v1/package/sbom?id=image:shop/app-{image}&version={release}");
                let body = list(image, release);
                client.ok(Method::PUT, &path, body.into()).await?;
            }
            anyhow::Ok(())
        });
        try_join_all(uploading).await.map(drop)
    }

    async fn load_lists(&mut self) -> anyhow::Result<Row> {
        self.nodes.nodes[0].stop()?;
        let began = Instant::now();
        self.nodes.nodes[0].start()?;
        self.nodes.nodes[0].ready().await?;
        let is_complete = |it: &Value| {
            let counts = &it["releases"];
            it["gaps"] == json!([])
                && counts["unchecked"] == 0
                && counts["in_use"] == self.releases()
        };
        self.poll("/api/v1/audit/overview", None, is_complete).await?;

        let what = format!("start of a node until it has compared {} SBOMs", self.releases());
        Ok(Row::alone(what, " s", &[began.elapsed().as_secs_f64()], Demand::Nothing))
    }

    async fn audit_one(&self, effort: &Effort) -> anyhow::Result<Row> {
        self.nodes.nodes[0].process()?.idle_within(WAIT_MAX).await?;
        let mut rounds = Vec::new();
        for _ in 0..effort.rounds {
            let (seconds, report) = timed(&mut self.command(&AUDIT))?;
            ensure!(items(&report["upgrades"]).next().is_some(), "the audit has found nothing");
            rounds.push(1000.0 * seconds);
        }
        Ok(Row::alone("`audit` of one of these images", " ms", &rounds, Demand::Nothing))
    }

    /// The audit of a file shows when the node has the advisory.
    async fn wait_for_new_advisory(&self) -> anyhow::Result<Row> {
        let file = cyclonedx([EVERYWHERE].into_iter());
        self.poll("/api/v1/audit", Some(&file), |it| it["upgrades"] != json!([])).await?;

        let began = Instant::now();
        let is_everywhere = |overview: &Value| {
            let named = items(&overview["packages"])
                .filter(|it| it["worst"][0]["advisory"] == NEW_ADVISORY);
            named.count() == self.images
        };
        self.poll("/api/v1/audit/overview", None, is_everywhere).await?;
        let (what, seconds) = ("time until all images show a new advisory", began.elapsed());
        Ok(Row::alone(what, " s", &[seconds.as_secs_f64()], Demand::Nothing))
    }

    fn ask(&self, effort: &Effort) -> anyhow::Result<Vec<Row>> {
        let (mut of_team, mut of_recall) = (Vec::new(), Vec::new());
        for _ in 0..effort.rounds {
            let (seconds, overview) =
                timed(&mut self.command(&["audit", "--team", TEAM, "--output=json"]))?;
            let affected = &overview["releases"]["affected"];
            ensure!(*affected == self.releases(), "{affected} releases are affected");
            of_team.push(seconds);

            let (recall_seconds, recall) =
                timed(&mut self.command(&["recall", NEW_ADVISORY, "--output=json"]))?;
            let unlisted = recall["more_releases"].as_u64().context("a recall counts")?;
            let recalled = items(&recall["releases"]).count() + usize::try_from(unlisted)?;
            ensure!(recalled == self.releases(), "the recall names {recalled} releases");
            of_recall.push(recall_seconds);
        }

        let row = |command: &str, seconds: &[f64]| {
            let what = format!("`{command}`, {} affected releases in use", self.releases());
            Row::alone(what, " s", seconds, Demand::Nothing)
        };
        Ok(vec![row("audit --team", &of_team), row("recall", &of_recall)])
    }

    /// The image has Debian, because osv-scanner finds nothing for Ubuntu in a local database.
    fn compare_with_scanner(&self, effort: &Effort, scratch: &Path) -> anyhow::Result<Vec<Row>> {
        std::fs::write(scratch.join("image.cdx.json"), list(0, 0))?;
        let mut scanner = Command::new("sh");
        // It exits with 1 if it finds anything.
        let script = r#""$0" scan source --offline --all-vulns --format json --lockfile image.cdx.json || [ $? = 1 ]"#;
        scanner.args(["-c", script]).arg(tools()?.join("clients/bin/osv-scanner"));
        scanner.current_dir(scratch).env_clear().env("HOME", scratch);
        scanner.env("OSV_SCANNER_LOCAL_DB_CACHE_DIRECTORY", scratch);

        // It needs minutes, so it runs only once.
        let (theirs, scan) = timed(&mut scanner)?;
        let packages = items(&scan["results"]).flat_map(|it| items(&it["packages"]));
        let reports = packages.flat_map(|it| items(&it["vulnerabilities"]));
        let cves = reports.flat_map(|it| items(&it["aliases"]).chain(items(&it["upstream"])));
        let expected = BTreeSet::from_iter(cves.map(Value::as_str));
        ensure!(!expected.is_empty(), "osv-scanner has found nothing");

        let (mut rounds, mut differences) = (Vec::new(), 0);
        for _ in 0..effort.rounds {
            let (ours, report) = timed(&mut self.command(&AUDIT))?;
            rounds.push((ours, theirs));

            let fixable = items(&report["upgrades"]).flat_map(|it| items(&it["findings"]));
            let findings = fixable.chain(items(&report["folded"]));
            let found = BTreeSet::from_iter(findings.map(|it| it["advisory"].as_str()));
            differences = found.symmetric_difference(&expected).count();
        }

        let what = "`audit` of an image with 500 packages";
        Ok(vec![
            Row::paired(what, "s", "osv-scanner", &rounds, Demand::AtMost(0.1)),
            Row::alone(
                "advisories that only one of them finds",
                "",
                &[differences as f64],
                Demand::AtMost(0.0),
            ),
        ])
    }

    /// Repeats a request until its answer is as expected. With a body, it is a `POST`.
    async fn poll(
        &self,
        path: &str,
        body: Option<&str>,
        is_expected: impl Fn(&Value) -> bool,
    ) -> anyhow::Result<()> {
        let (began, mut client) = (Instant::now(), self.nodes.client(0).await?);
        let method = body.map_or(Method::GET, |_| Method::POST);
        let text = body.unwrap_or_default().to_owned();
        loop {
            let (head, answer) = client.send(method.clone(), path, text.clone().into()).await?;
            if head.status.is_success() && is_expected(&serde_json::from_slice(&answer)?) {
                return Ok(());
            }
            let is_waiting = began.elapsed() < WAIT_MAX && !head.status.is_client_error();
            ensure!(is_waiting, "{path}: {:.2000}", String::from_utf8_lossy(&answer));
            tokio::time::sleep(PAUSE).await;
        }
    }

    fn command(&self, arguments: &[&str]) -> Command {
        self.nodes.command(self.binary, arguments)
    }
}

/// Returns the seconds that a command takes, and its output.
fn timed(command: &mut Command) -> anyhow::Result<(f64, Value)> {
    let began = Instant::now();
    let text = output(command)?;
    Ok((began.elapsed().as_secs_f64(), serde_json::from_str(&text)?))
}

fn items(list: &Value) -> impl Iterator<Item = &Value> {
    list.as_array().into_iter().flatten()
}
