//! Compares one node with Kellnr, which has SQLite and keeps crates in a directory. Both require a token, and have one core.

use std::net::SocketAddr;
use std::path::Path;

use anyhow::ensure;

use super::Effort;
use super::client::Connection;
use super::load::{SERVER, rate, read_rate};
use super::node::{Nodes, Setup};
use super::private::{download_paths, index_paths, publish_crates};
use super::process::{Process, free_address, listening, tool};
use super::report::{Demand, Row};
use super::writes::{publish, publishers};
use cratekeeper_bench::synthetic::token;

const INDEX: &str = "small index files on one node";
pub(crate) const DOWNLOADS: &str = "crates of 50 KiB on one node";
pub(crate) const PUBLISHES: &str = "publishes of 10 KiB on one node, 8 clients";
const PUBLISHERS: usize = 8;
/// The token of Kellnr's administrator. Not a secret: the server runs only during a measurement.
const TOKEN: &str = "measuredmeasuredmeasuredmeasured";

pub(crate) async fn measure(effort: &Effort) -> anyhow::Result<Vec<Row>> {
    let directory = tempfile::tempdir()?;
    let scratch = directory.path();
    let (kellnr, _process) = start(scratch).await?;
    let setup = Setup { nodes: 1, cpus: SERVER, ..Setup::default() };
    let nodes = Nodes::start(&effort.cratekeeper, &scratch.join("nodes"), &setup).await?;
    publish_crates(&mut Connection::open(kellnr, TOKEN).await?).await?;
    let names = publish_crates(&mut nodes.client(0).await?).await?;

    let row = |what, rounds: &[_]| Row::paired(what, "/s", "Kellnr", rounds, Demand::AtLeast(1.0));
    let (secret, mut rows) = (token(), Vec::new());
    for (what, ours, theirs) in [
        (INDEX, index_paths("/index", &names), index_paths("/api/v1/crates", &names)),
        (
            DOWNLOADS,
            download_paths("/api/v1/crates", &names),
            download_paths("/api/v1/crates/dl", &names),
        ),
    ] {
        // Kellnr answers unknown paths with its web page.
        let expected = nodes.client(0).await?.get(&ours[0]).await?;
        let answer = Connection::open(kellnr, TOKEN).await?.get(&theirs[0]).await?;
        ensure!(answer.first() == expected.first(), "Kellnr does not serve {}", theirs[0]);

        let our_rate = |node, span| {
            read_rate(node, &ours, &[("authorization", secret.as_str())], span, scratch)
        };
        let their_rate =
            |span| read_rate(kellnr, &theirs, &[("authorization", TOKEN)], span, scratch);
        let rounds = effort.race(&nodes.nodes[0], our_rate, their_rate).await?;
        rows.push(row(what, &rounds));
    }

    let ((count, span), mut rounds) = (effort.short_rounds(), Vec::new());
    for round in 0..count {
        let ours = publishers(PUBLISHERS, round, async |_| nodes.client(0).await).await?;
        let theirs =
            publishers(PUBLISHERS, round, async |_| Connection::open(kellnr, TOKEN).await).await?;
        rounds.push((rate(ours, span, publish).await?, rate(theirs, span, publish).await?));
    }
    rows.push(row(PUBLISHES, &rounds));
    Ok(rows)
}

async fn start(scratch: &Path) -> anyhow::Result<(SocketAddr, Process)> {
    let (address, config) = (free_address()?, scratch.join("kellnr.toml"));
    let text = format!(
        "[setup]\nadmin_token = '{TOKEN}'\n[local]\nip = '{}'\nport = {}\n[registry]\ndata_dir = '{}'\nauth_required = true\n\
         [log]\nlevel = 'info'\n",
        address.ip(),
        address.port(),
        scratch.join("kellnr").display()
    );
    std::fs::write(&config, text)?;

    let arguments = ["start", "--config", &config.display().to_string()];
    let process =
        Process::start(&tool("kellnr")?, &arguments, SERVER, &scratch.join("kellnr.log"))?;
    listening(address).await?;
    Ok((address, process))
}
