//! Compares the processor time that one node needs for packages with a long past and with a short one.

use std::ops::Range;
use std::path::Path;
use std::time::{Duration, Instant};

use anyhow::ensure;

use super::client::Connection;
use super::images::Image;
use super::nginx::{Certificate, Nginx};
use super::node::{Nodes, Setup};
use super::process::Process;
use super::report::{Demand, Row};
use super::{Effort, rules};
use cratekeeper_bench::public_files::{GROUP, PublicFiles, version};
use cratekeeper_bench::synthetic::past::Past;

const UPSTREAMS: [&str; 4] = ["npm", "pypi", "maven", "image"];
/// All packages with a long past have this word in their names.
const LONG: &str = "busy";
const SHORT: &str = "rare";
const FEW_VERSIONS: usize = 20;
/// Number of the company's own packages in each format that a search finds.
const FOUND: usize = 3;
const FILE_BYTES: usize = 1024;
/// Duration of one measurement of one side.
const SPAN: Duration = Duration::from_millis(500);
const DEMAND: Demand = Demand::AtMost(1.5);

/// Returns the path of a request from the word in the package's name, and from a version.
type Request = fn(&str, &str) -> String;

const REQUESTS: [(&str, Request); 4] = [
    ("a download of a public npm package", |word, version| {
        format!("/npm/{word}/-/{word}-{version}.tgz")
    }),
    ("a download of a public Python package", |word, version| {
        format!("/pypi/files/{word}/{word}-{version}-py3-none-any.whl")
    }),
    ("a download of an own Maven artifact", |word, version| {
        format!("/maven/com/acme/{word}-0/{version}/{word}-0-{version}.jar")
    }),
    ("a search", |word, _| format!("/search?q={word}")),
];

/// A node, and a client of it.
struct Meter<'a> {
    process: &'a Process,
    client: Connection,
}

pub(crate) async fn measure(effort: &Effort) -> anyhow::Result<Vec<Row>> {
    let (versions, poms, tags) = match (effort.is_tiny, effort.is_quick) {
        (true, _) => (100, 60, 12),
        (false, true) => (2_000, 1_000, 150),
        (false, false) => (2_000, 2_000, 400),
    };
    let directory = tempfile::tempdir()?;
    let scratch = directory.path();
    let (certificate, root) = (Certificate::write(scratch)?, scratch.join("root"));
    let nginx = Nginx::start(scratch, &root, &certificate, None, None).await?;
    let public = PublicFiles { root, url: format!("http://{}", nginx.http) };
    let (backup, home) = (scratch.join("backup"), scratch.join("nodes"));
    generate(&public, &backup, &home.join("tarballs"), versions)?;

    let setup = Setup {
        nodes: 1,
        backup: Some(&backup),
        formats: &["npm", "pypi", "maven", "go", "image"],
        upstreams: Some(public.upstreams(&UPSTREAMS, &certificate.certificate)),
        ..Setup::default()
    };
    let nodes = Nodes::start(&effort.cratekeeper, &home, &setup).await?;
    rules::apply(&effort.cratekeeper, &nodes.nodes[0])?;
    let mut meter = Meter { process: nodes.nodes[0].process()?, client: nodes.client(0).await? };
    meter.process.idle().await?;
    meter.check_search().await?;

    let mut rows = Vec::new();
    for (what, request) in REQUESTS {
        let rounds = meter.compare(effort, request, versions).await?;
        let title = format!("CPU time of {what}, {versions} versions in use");
        rows.push(Row::paired(title, "ms", &format!("with {FEW_VERSIONS}"), &rounds, DEMAND));
    }
    rows.push(meter.first_poms(&public, poms).await?);
    rows.push(meter.first_pulls(&public, tags).await?);
    Ok(rows)
}

fn generate(public: &PublicFiles, backup: &Path, store: &Path, many: usize) -> anyhow::Result<()> {
    let mut past = Past::new(backup, store)?;
    for (word, count) in [(SHORT, FEW_VERSIONS), (LONG, many)] {
        past.use_public(&format!("npm/npm:{word}"), public.add_npm(word, count, FILE_BYTES)?)?;
        past.use_public(&format!("pypi/pypi:{word}"), public.add_python(word, count, FILE_BYTES)?)?;
        for name in (0..FOUND).map(|number| format!("{word}-{number}")) {
            let [maven, go, npm] = own_packages(&name);
            let with_files = |prefix: &'static str, stem: String, endings: &'static [&str]| {
                (0..count).map(move |number| {
                    let version = format!("{prefix}{}", version(number));
                    let files =
                        endings.iter().map(|ending| format!("{stem}{version}.{ending}")).collect();
                    (version, files)
                })
            };
            past.publish(&maven, with_files("", format!("{name}-"), &["jar", "pom"]))?;
            past.publish(&go, with_files("v", String::new(), &["zip", "mod"]))?;
            past.publish(&npm, with_files("", format!("{name}-"), &["tgz"]))?;
        }
    }
    past.finish()
}

fn own_packages(name: &str) -> [String; 3] {
    ["maven:com.acme:", "go:example.com/acme/", "npm:@acme/"]
        .map(|prefix| format!("{prefix}{name}"))
}

impl Meter<'_> {
    /// A search that finds nothing would be fast, too.
    async fn check_search(&mut self) -> anyhow::Result<()> {
        for word in [SHORT, LONG] {
            let page =
                String::from_utf8(self.client.get(&format!("/search?q={word}")).await?.into())?;
            for id in own_packages(&format!("{word}-0")) {
                let (_, name) = id.split_once(':').unwrap_or_default();
                ensure!(page.contains(name), "a search does not find {id}");
            }
        }
        Ok(())
    }

    /// Both sides request equally many files, those of the newest versions. So only their past differs.
    async fn compare(
        &mut self,
        effort: &Effort,
        request: Request,
        many: usize,
    ) -> anyhow::Result<Vec<(f64, f64)>> {
        let [long, short] = [(LONG, many), (SHORT, FEW_VERSIONS)].map(|(word, count)| {
            let newest = (count - FEW_VERSIONS..count).map(version);
            let mut paths: Vec<String> = newest.map(|it| request(word, &it)).collect();
            // A search names no version.
            paths.dedup();
            paths
        });
        for path in long.iter().chain(&short) {
            self.client.get(path).await?;
        }
        self.process.idle().await?;

        let mut rounds = Vec::new();
        for _ in 0..2 * effort.rounds {
            rounds.push((self.repeat(&long).await?, self.repeat(&short).await?));
        }
        Ok(rounds)
    }

    /// Returns the milliseconds of processor time for one request.
    async fn repeat(&mut self, paths: &[String]) -> anyhow::Result<f64> {
        let (began, before, mut count) = (Instant::now(), self.process.processor_time()?, 0);
        while began.elapsed() < SPAN {
            self.client.get(&paths[count % paths.len()]).await?;
            count += 1;
        }
        self.milliseconds_since(before, count)
    }

    async fn first_poms(&mut self, public: &PublicFiles, count: usize) -> anyhow::Result<Row> {
        public.add_maven(LONG, count, 0)?;
        let download = async |client: &mut Connection, number| {
            let version = version(number);
            let path = format!("/maven/{GROUP}/{LONG}/{version}/{LONG}-{version}.pom");
            client.get(&path).await.map(drop)
        };
        self.late_and_early("the first download of a POM", count, download).await
    }

    async fn first_pulls(&mut self, public: &PublicFiles, count: usize) -> anyhow::Result<Row> {
        let pull = async |client: &mut Connection, number| {
            let mut image = Image::with_layers_of(FILE_BYTES, "image/library/busy", number);
            image.tag = version(number);
            image.lay_out(public)?;
            image.pull(client).await
        };
        self.late_and_early("the first pull of a tag", count, pull).await
    }

    /// Uses `count` versions of a package for the first time, and compares the last sixth with the first.
    async fn late_and_early(
        &mut self,
        what: &str,
        count: usize,
        first_use: impl AsyncFn(&mut Connection, usize) -> anyhow::Result<()>,
    ) -> anyhow::Result<Row> {
        let mut cost = async |numbers: Range<usize>| {
            let before = self.process.processor_time()?;
            for number in numbers.clone() {
                first_use(&mut self.client, number).await?;
            }
            // Some of the work happens after the answer.
            self.process.idle().await?;
            self.milliseconds_since(before, numbers.len())
        };
        let share = count / 6;
        // The very first request also pays for the package.
        cost(0..1).await?;
        let early = cost(1..share + 1).await?;
        cost(share + 1..count - share).await?;
        let late = cost(count - share..count).await?;

        let title = format!("CPU time of {what}, last {share} of {count}");
        Ok(Row::paired(title, "ms", &format!("first {share}"), &[(late, early)], DEMAND))
    }

    fn milliseconds_since(&self, before: Duration, requests: usize) -> anyhow::Result<f64> {
        let used = self.process.processor_time()?.saturating_sub(before);
        Ok(used.as_secs_f64() * 1e3 / f64::from(u32::try_from(requests)?))
    }
}
