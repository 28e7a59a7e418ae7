//! Receives a file from this registry, and computes the hashes that others have named for it.

use anyhow::{Context, ensure};
use cratekeeper_base::spawn_blocking;
use cratekeeper_formats::go::public::hash_of;
use cratekeeper_formats::public::{Algorithm, Integrity};
use reqwest::Response;
use tokio::io::AsyncWriteExt;

use crate::client::in_time;

#[derive(Debug, thiserror::Error)]
#[error(
    "the download broke off, as it does for a corrupt file. The log of the registry has the reason"
)]
pub(super) struct BrokenOff;

pub(super) struct Content {
    pub(super) bytes: u64,
    /// In hexadecimal digits.
    pub(super) sha256: String,
    /// Those of the named hashes that it has.
    pub(super) matching: Vec<Integrity>,
}

/// `name` decides how Go's hash is computed.
pub(super) async fn receive(
    mut answer: Response,
    name: &str,
    named: &[Integrity],
) -> anyhow::Result<Content> {
    let status = answer.status();
    ensure!(status.is_success(), "the registry returned {status}");
    let mut algorithms = vec![Algorithm::Sha256];
    for algorithm in named.iter().filter_map(Integrity::algorithm) {
        algorithms.extend(Some(algorithm).filter(|it| !algorithms.contains(it)));
    }
    let mut hashers = Vec::from_iter(algorithms.iter().map(|it| it.hasher()));
    // Go hashes the files in an archive, which can only be read from its end.
    let is_of_go = named.iter().any(|it| it.algorithm().is_none());
    let temporary = is_of_go.then(tempfile::tempfile).transpose();
    let mut copy =
        (temporary.context("cannot create a temporary file")?).map(tokio::fs::File::from);
    let mut bytes = 0;
    while let Some(chunk) = in_time(answer.chunk()).await?.map_err(|_| BrokenOff)? {
        bytes += chunk.len() as u64;
        hashers.iter_mut().for_each(|it| it.update(&chunk));
        if let Some(file) = &mut copy {
            file.write_all(&chunk).await?;
        }
    }
    let go_sum = match copy {
        Some(file) => go_sum(file, name.to_owned(), bytes).await?,
        None => None,
    };
    let digits = Vec::from_iter(hashers.into_iter().map(|it| it.finish()));
    // Each algorithm has another number of digits.
    let matches = |hash: &&Integrity| match hash {
        Integrity::GoSum(_) => go_sum == Some(**hash),
        _ => digits.contains(&hash.hex()),
    };
    Ok(Content {
        bytes,
        matching: named.iter().filter(matches).copied().collect(),
        sha256: digits.first().cloned().unwrap_or_default(),
    })
}

async fn go_sum(
    mut file: tokio::fs::File,
    name: String,
    bytes: u64,
) -> anyhow::Result<Option<Integrity>> {
    file.flush().await?;
    let written = file.into_std().await;
    let hash = spawn_blocking(move || hash_of(&name, written, bytes)).await?;
    Ok(hash.map(Integrity::GoSum))
}
