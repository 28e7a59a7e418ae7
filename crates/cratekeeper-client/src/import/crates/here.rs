//! What the registry itself has, as cargo sees it.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::Context;
use cratekeeper_domain::{UpstreamLine, Version, parse_upstream_file};
use futures::{StreamExt, TryStreamExt, stream};

use crate::client::{Api, Retry, if_found};
use crate::import::REQUESTS_MAX;

/// The lines of each index file, by the name of the crate in lower case and by version.
pub(super) struct Here(BTreeMap<String, Lines>);

type Lines = BTreeMap<String, UpstreamLine>;

impl Here {
    pub(super) async fn read(api: &Api, names: &BTreeSet<String>) -> anyhow::Result<Here> {
        let reading =
            names.iter().map(async |name| anyhow::Ok((name.clone(), read_lines(api, name).await?)));
        let lines = stream::iter(reading).buffer_unordered(REQUESTS_MAX);
        let mut lines: BTreeMap<String, Lines> = lines.try_collect().await?;
        lines.retain(|_, lines| !lines.is_empty());
        Ok(Here(lines))
    }

    /// Returns the names of all crates, in lower case.
    pub(super) fn names(&self) -> impl Iterator<Item = &str> {
        self.0.keys().map(String::as_str)
    }

    pub(super) fn lines(&self, lower_name: &str) -> impl Iterator<Item = &UpstreamLine> {
        self.0.get(lower_name).into_iter().flat_map(Lines::values)
    }

    pub(super) fn find(&self, lower_name: &str, version: &Version) -> Option<&UpstreamLine> {
        self.0.get(lower_name)?.get(&key(version))
    }
}

/// Versions that differ only in build metadata are the same to cargo.
fn key(version: &Version) -> String {
    version.without_build().to_string()
}

async fn read_lines(api: &Api, lower_name: &str) -> anyhow::Result<Lines> {
    let found = if_found(api.index_file(lower_name).retry(Retry::OUTAGES).bytes().await);
    let Some(file) = found.context("cannot read the index of this registry")? else {
        return Ok(Lines::new());
    };
    let lines = parse_upstream_file(&file, lower_name)?.into_iter();
    Ok(lines.map(|line| (key(&line.version), line)).collect())
}
