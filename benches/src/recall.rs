//! Measures a large company on one node: what it costs to record the downloads of a day, and recalls over 90 days.

mod questions;
mod recording;

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::path::Path;
use std::time::{Duration, Instant};

use anyhow::anyhow;
use serde_json::json;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpListener;

use super::Effort;
use super::issuer::Issuer;
use super::node::{Nodes, Setup};
use super::process::disk_usage;
use super::report::{Demand, Row};
use cratekeeper_bench::synthetic::company::{Company, Dependency, FRESH, POPULAR, RECENT};
use recording::Day;

const MIB: f64 = 1024.0 * 1024.0;
const MEMORY: Demand = Demand::AtMost(200.0);
/// Time limit for what a node does in the background after its start, such as reading the whole history.
const START_WITHIN: Duration = Duration::from_secs(600);
/// The packages whose documents the node has. These show since when a version exists.
const LISTED: [usize; 3] = [POPULAR, RECENT, FRESH];

pub(crate) async fn measure(effort: &Effort) -> anyhow::Result<Vec<Row>> {
    let (scratch, began) = (tempfile::tempdir()?, Instant::now());
    let (backup, home) = (scratch.path().join("backup"), scratch.path().join("nodes"));
    let (store, records) = (home.join("tarballs"), scratch.path().join("downloaded-by"));
    let company = Company::until_today(effort.company);
    let day = Day::new(&company, effort.downloads);
    generate(&company, &day, &backup, scratch.path())?;

    let issuer = Issuer::write(scratch.path())?;
    let upstream = serve_documents(&company).await?;
    let upstreams = format!("[npm]\nformat = 'npm'\nindex = 'http://{upstream}/'\n");
    let setup = Setup {
        nodes: 1,
        backup: Some(&backup),
        formats: &["image", "npm", "maven"],
        upstreams: Some(toml::from_str(&upstreams)?),
        issuers: Some(issuer.settings.clone()),
        ..Setup::default()
    };
    let mut nodes = Nodes::start(&effort.cratekeeper, &home, &setup).await?;
    for package in LISTED.map(Dependency::newest) {
        let path = format!("/npm/{}", package.name());
        nodes.client(0).await?.get(&path).await?;
    }

    // The new process has none of the memory that the restore has needed.
    let node = &mut nodes.nodes[0];
    node.stop()?;
    let (stored_mib, in_store) = (disk_usage(&records)? / MIB, store.join("downloaded-by"));
    if in_store.exists() {
        std::fs::remove_dir_all(&in_store)?;
    }
    std::fs::rename(records, in_store)?;
    Company::store_tarball(&store)?;
    // Otherwise, checks of all packages at the upstream would be most of the work.
    node.take_offline("npm")?;
    node.start()?;
    node.ready().await?;
    node.process()?.idle_within(START_WITHIN).await?;

    let (what, seconds) = ("generating and restoring the company", began.elapsed().as_secs_f64());
    let mut rows = vec![
        Row::alone(what, " s", &[seconds], Demand::Nothing),
        Row::alone("stored records", " MiB", &[stored_mib], Demand::Nothing),
    ];
    rows.extend(day.measure(node, &issuer, &company.record(&store, 0)).await?);
    rows.extend(questions::measure(effort, &company, node).await?);
    Ok(rows)
}

fn generate(company: &Company, day: &Day, backup: &Path, store: &Path) -> anyhow::Result<()> {
    std::thread::scope(|scope| {
        let history = scope.spawn(|| company.write_history(backup));
        company.write_past_records(store)?;
        company.write_today(store, day.clients())?;
        let written = history.join();
        written.map_err(|_| anyhow!("cannot generate the history"))?
    })
}

/// Starts an upstream with the newest versions of [`LISTED`].
async fn serve_documents(company: &Company) -> anyhow::Result<SocketAddr> {
    let listener = TcpListener::bind("127.0.0.1:0").await?;
    let address = listener.local_addr()?;
    let documents = BTreeMap::from(LISTED.map(Dependency::newest).map(|newest| {
        let (name, version) = (newest.name(), newest.version());
        let tarball = format!("http://{address}/{name}/-/{}", newest.file());
        let dist = json!({"tarball": tarball, "shasum": "0".repeat(40)});
        let manifest = json!({"name": name, "version": version, "dist": dist});
        let time = format!("{}T00:00:00.000Z", company.published(newest));
        let document =
            json!({"name": name, "versions": {&version: manifest}, "time": {&version: time}});
        (format!("/{name}"), document.to_string())
    }));

    tokio::spawn(async move {
        while let Ok((mut stream, _)) = listener.accept().await {
            let mut head = [0; 4096];
            let length = stream.read(&mut head).await.unwrap_or_default();
            let request = String::from_utf8_lossy(&head[..length]);
            let found = request.split(' ').nth(1).and_then(|it| documents.get(it));
            let (status, body) = found.map_or(("404 Not Found", ""), |it| ("200 OK", it));
            let answer = format!(
                "HTTP/1.1 {status}\r\ncontent-type: application/json\r\ncontent-length: {}\r\nconnection: close\r\n\r\n{body}",
                body.len()
            );
            // The node reports it if this fails.
            let _sent = stream.write_all(answer.as_bytes()).await;
        }
    });
    Ok(address)
}
