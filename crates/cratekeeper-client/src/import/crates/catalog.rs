//! Reads all crates of the old registry: from its index, from the clone of a Git index, or from tarballs.

use std::collections::BTreeSet;
use std::path::Path;

use anyhow::{Context, bail, ensure};
use bytes::Bytes;
use cratekeeper_base::spawn_blocking;
use cratekeeper_domain::index_path;
use cratekeeper_upstream::{Fault, IndexAnswer, Upstream};
use futures::{StreamExt, stream};

use super::files::{files_below, find_tarballs};
use super::names::{self, Names};
use super::old::{Catalog, OldRegistry, ReadFailures};
use crate::import::faults::{patient, unreadable};
use crate::import::progress::bar;
use crate::import::{REQUESTS_MAX, read_names};

const NAMES_HELP: &str = "Write their names to a file, one on each line, and add `--names FILE`";
const NO_VERSIONS: &str = "the old registry has no versions of this crate";
/// Public crates that no company needs in a registry of its own.
const ONLY_PUBLIC: [&str; 2] = ["is-odd", "left-pad"];

/// What the old registry has.
#[derive(Default)]
pub(super) struct CatalogScan {
    pub(super) catalog: Catalog,
    pub(super) unread: ReadFailures,
}

/// Reads the crates that `names_file` lists, and what they need, or else all crates. `known` are names that a search may not find.
pub(super) async fn read_catalog(
    old: &OldRegistry,
    names_file: Option<&Path>,
    known: BTreeSet<String>,
) -> anyhow::Result<CatalogScan> {
    let lines = names_file.map(read_names).transpose()?;
    let named = lines.map(|lines| BTreeSet::from_iter(lines.iter().map(|it| it.to_lowercase())));
    if named.is_none() {
        refuse_mirror(old).await?;
    }
    let mut found = match (&old.upstream, &old.folder) {
        (Some(upstream), None) => {
            let mut names = match &named {
                Some(named) => Names { listed: named.clone(), ..Names::default() },
                None => search(upstream).await?,
            };
            names.possible.extend(known.iter().cloned());
            let found = read_index(old, upstream, names).await?;
            ensure!(
                named.is_some() || !found.is_empty(),
                "the old registry lists no crates. {NAMES_HELP}"
            );
            found
        }
        (Some(_), Some(folder)) => read_clone(old, folder)?,
        (None, folder) => {
            let folder = folder.clone().unwrap_or_default();
            let reading = spawn_blocking(move || find_tarballs(&folder));
            let (catalog, unread) = reading.await.context("cannot read the folder")??;
            CatalogScan { catalog, unread }
        }
    };
    if let Some(named) = named {
        found.keep_only(named, known);
    }
    Ok(found)
}

/// Fails for a mirror of crates.io. Otherwise, thousands of public crates would become private ones, which cannot be undone.
async fn refuse_mirror(old: &OldRegistry) -> anyhow::Result<()> {
    for name in ONLY_PUBLIC {
        let exists = match (&old.upstream, &old.folder) {
            (_, Some(folder)) => folder.join(index_path(name)).exists(),
            (Some(upstream), None) => {
                let file = read_index_file(upstream, name).await;
                file.is_ok_and(|file| file.is_some_and(|file| !file.trim_ascii().is_empty()))
            }
            (None, None) => false,
        };
        if !exists {
            return Ok(());
        }
    }
    bail!(
        "this registry also has the crates of crates.io. Name the one that contains only your own. If there is none, write their names to a file, and add `--names FILE`. `docs/cargo/mirror.md` shows how to replace a mirror"
    )
}

async fn search(upstream: &Upstream) -> anyhow::Result<Names> {
    let progress = bar("searching for crates", 0)?;
    let names = names::all(upstream, &progress).await;
    progress.finish_and_clear();
    names
        .map_err(|fault| unreadable(fault).context(format!("cannot list the crates. {NAMES_HELP}")))
}

async fn read_index(
    old: &OldRegistry,
    upstream: &Upstream,
    names: Names,
) -> anyhow::Result<CatalogScan> {
    let progress = bar("reading crates", 0)?;
    let mut found = CatalogScan::default();
    let mut next: BTreeSet<String> = names.listed.union(&names.possible).cloned().collect();
    let mut asked = BTreeSet::new();
    while !next.is_empty() {
        progress.inc_length(next.len() as u64);
        asked.extend(next.iter().cloned());
        let reading = next.into_iter().map(async |name| {
            let file = read_index_file(upstream, &name).await;
            progress.inc(1);
            (name, file)
        });
        let mut reading = stream::iter(reading).buffer_unordered(REQUESTS_MAX);
        while let Some((name, file)) = reading.next().await {
            let is_listed = names.listed.contains(&name);
            match file {
                Ok(Some(file)) => found.add(old, name, &file),
                Ok(None) if is_listed => found.skip(name, NO_VERSIONS),
                Ok(None) => {}
                Err(fault) => {
                    let fault = unreadable(fault);
                    if !old.works().await {
                        let context = format!("cannot read the index file of `{name}`");
                        return Err(fault.context(context));
                    }
                    // Some registries return an error if a crate does not exist.
                    if is_listed || !names.possible.contains(&name) {
                        found.skip(name, fault);
                    }
                }
            }
        }
        // The search may not find all crates, but other crates name them.
        let versions = found.catalog.values().flat_map(|krate| &krate.versions);
        let needed = versions.flat_map(|version| &version.needs);
        next = needed.filter(|name| !asked.contains(*name)).cloned().collect();
    }
    progress.finish_and_clear();
    Ok(found)
}

/// Returns `None` if the crate does not exist.
async fn read_index_file(upstream: &Upstream, lower_name: &str) -> Result<Option<Bytes>, Fault> {
    let path = index_path(lower_name);
    match patient(async || upstream.index(&path, None).await).await? {
        IndexAnswer::File { bytes, .. } => Ok(Some(bytes)),
        IndexAnswer::Missing | IndexAnswer::NotModified => Ok(None),
    }
}

fn read_clone(old: &OldRegistry, folder: &Path) -> anyhow::Result<CatalogScan> {
    let mut found = CatalogScan::default();
    for file in files_below(folder)? {
        let name = file.file_name().and_then(|name| name.to_str());
        let name = name.map(str::to_lowercase).unwrap_or_default();
        // Everything else in a clone, such as `config.json`, is at another path.
        if file == folder.join(index_path(&name)) {
            let content = std::fs::read(&file);
            let content = content.with_context(|| format!("cannot read {}", file.display()))?;
            found.add(old, name, &content);
        }
    }
    ensure!(
        !found.is_empty(),
        "{} contains `config.json`, but no crates. Check out the branch of the index",
        folder.display()
    );
    Ok(found)
}

impl CatalogScan {
    fn is_empty(&self) -> bool {
        self.catalog.is_empty() && self.unread.is_empty()
    }

    /// Adds the index file of a crate. Some registries keep an empty one for a crate whose versions were all deleted.
    fn add(&mut self, old: &OldRegistry, lower_name: String, file: &[u8]) {
        if file.trim_ascii().is_empty() {
            return;
        }
        match old.krate(file, &lower_name) {
            Ok(krate) => {
                self.catalog.insert(lower_name, krate);
            }
            Err(error) => self.skip(lower_name, format!("{error:#}")),
        }
    }

    fn skip(&mut self, lower_name: String, reason: impl ToString) {
        self.unread.insert(lower_name, reason.to_string());
    }

    /// Removes all crates except these and what they need. Each of the `named` ones should exist.
    fn keep_only(&mut self, named: BTreeSet<String>, known: BTreeSet<String>) {
        let mut next: Vec<String> = named.iter().cloned().chain(known).collect();
        let mut kept = BTreeSet::new();
        while let Some(name) = next.pop() {
            let versions = self.catalog.get(&name).map(|krate| &krate.versions);
            if kept.insert(name) {
                let versions = versions.into_iter().flatten();
                next.extend(versions.flat_map(|version| version.needs.iter().cloned()));
            }
        }
        self.catalog.retain(|name, _| kept.contains(name));
        // The name in a corrupt tarball is not known.
        let is_path = |name: &str| name.contains('/');
        self.unread.retain(|name, _| kept.contains(name) || is_path(name));
        for name in named {
            if !self.catalog.contains_key(&name) {
                let reason = NO_VERSIONS.to_owned();
                self.unread.entry(name).or_insert(reason);
            }
        }
    }
}
