//! Measures searches, one after another, in registries of two sizes.

use std::time::Instant;

use fastrand::Rng;

use super::Effort;
use super::node::{Nodes, Setup};
use super::report::{Demand, Row};
use cratekeeper_bench::synthetic::Synthetic;

const CRATES: usize = 10_000;
/// Number of searches per round, which is enough for a p99.
const SEARCHES: usize = 200;

pub(crate) async fn measure(effort: &Effort) -> anyhow::Result<Vec<Row>> {
    Ok(vec![
        row(effort, CRATES, &format!("{CRATES} crates")).await?,
        row(effort, effort.full_size_crates, "full size").await?,
    ])
}

async fn row(effort: &Effort, crates: usize, size: &str) -> anyhow::Result<Row> {
    let scratch = tempfile::Builder::new().prefix("search").tempdir()?;
    let scratch = scratch.path();
    // A search reads only what is known about the newest version of each crate.
    let registry = Synthetic::write_limited(&scratch.join("backup"), crates, 1)?;
    let setup = Setup { nodes: 1, backup: Some(&registry.backup), ..Setup::default() };
    let nodes = Nodes::start(&effort.cratekeeper, &scratch.join("nodes"), &setup).await?;
    let mut client = nodes.client(0).await?;
    let mut rng = Rng::with_seed(3);
    let mut p99 = Vec::new();
    for _ in 0..effort.rounds {
        let mut took = Vec::with_capacity(SEARCHES);
        for _ in 0..SEARCHES {
            let path = format!("/api/v1/crates?q={}", query(&mut rng));
            let began = Instant::now();
            client.get(&path).await?;
            took.push(began.elapsed().as_secs_f64() * 1e3);
        }
        took.sort_by(f64::total_cmp);
        p99.push(took[SEARCHES * 99 / 100]);
    }
    Ok(Row::alone(format!("{size}: search, p99 latency"), " ms", &p99, Demand::Nothing))
}

/// Draws a query: a crate's name, the beginning of a name, a name with a typo, a word that appears in many descriptions or in none, or several
/// of which only the last appears.
fn query(rng: &mut Rng) -> String {
    let name = Synthetic::name(rng.usize(..CRATES));
    match rng.u8(..6) {
        0 => name,
        1 => name[..4].to_owned(),
        2 => format!("{}x", &name[..name.len() - 1]),
        3 => "library%20sentence".to_owned(),
        4 => "parse%20each%20sentence".to_owned(),
        _ => "nothing-like-it".to_owned(),
    }
}
