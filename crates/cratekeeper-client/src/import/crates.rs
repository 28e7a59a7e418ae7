//! The import of crates: from a sparse index, from the clone of a Git index, or from a folder with tarballs.

mod catalog;
mod copy;
mod files;
mod here;
mod names;
mod old;
mod owners;
mod repair;
mod report;
mod tarball;

use std::collections::BTreeSet;
use std::path::PathBuf;

use anyhow::{Context, ensure};
use cratekeeper_api::IndexConfig;
use cratekeeper_domain::{Rules, is_crates_io};
use url::Url;

use self::catalog::{CatalogScan, read_catalog};
use self::copy::{CopyOutcome, copy};
use self::here::Here;
use self::old::{Catalog, OldRegistry};
use self::repair::repair;
use self::report::compare;
use super::owners::Accounts;
use super::{ImportArguments, access, incomplete, leads_here, own_config};
use crate::Global;
use crate::client::Api;
use crate::lock_file::{LockedPackage, read_lock_file};
use crate::print::note;

/// Larger than any registry allows.
const TARBALL_BYTES_MAX: u64 = 1 << 30;

/// Packages, each with its lock file.
type Locked = Vec<(PathBuf, LockedPackage)>;

pub(super) async fn run(arguments: &ImportArguments, global: &Global) -> anyhow::Result<()> {
    let api = global.api()?;
    ensure!(
        arguments.repositories.is_empty(),
        "an index of crates has only one repository. Remove `--repository`"
    );
    let context = "cannot import from the old registry";
    let old = OldRegistry::open(arguments.source.trim(), &access(arguments, global)?, &api)
        .await
        .context(context)?;
    let locked = locked_packages(&arguments.lock_files)?;
    // Everything that can be wrong should be found before the long part.
    let config = own_config(&api).await?;
    ensure!(!old.leads_to(&config).await, leads_here(&config));
    let accounts =
        if arguments.check { None } else { Some(Accounts::read(arguments, &api).await?) };

    let from_old = locked.iter().filter(|(_, it)| old.index_url == it.source);
    let needed = from_old.map(|(_, it)| it.name.to_lowercase()).collect();
    let found = read_catalog(&old, arguments.names.as_deref(), needed);
    let CatalogScan { catalog, unread } = found.await.context(context)?;
    let names = names_in(&catalog, &locked);
    let mut here = Here::read(&api, &names).await?;
    if arguments.repair {
        return repair(&old, &catalog, &unread, &here, &api).await?.conclude(global.output);
    }

    let mut copied = CopyOutcome::default();
    if let Some(accounts) = accounts {
        let trial = arguments.dry_run.then(|| trial_rules(&config));
        copied = copy(&old, &catalog, &here, accounts, &api, trial).await?;
        // What the registry really has now, and not what this command has sent.
        here = Here::read(&api, &names).await?;
    }

    let mut report = compare(&catalog, &here, copied)?;
    report.add_unread(unread);
    if !arguments.dry_run {
        let (ours, others) = split_locked(locked, &old, &catalog, &config);
        report.add_locked(arguments.lock_files.len(), &ours, &here);
        let others = others.into_iter().filter_map(|(_, package)| package.source);
        report.other_sources = others.collect();
    }
    if let Some(index_url) = &old.index_url {
        report.answers_at_old_url = Some(answers_at(index_url, &config, &api).await);
    }
    report.print(global.output);
    for source in &report.other_sources {
        note(format!(
            "the lock files also contain packages from {source}, which were not compared. If that is the old registry, too, run this with a clone of its Git index"
        ));
    }
    ensure!(report.problems.is_empty(), incomplete(arguments, &report.summary()));
    Ok(())
}

/// Returns the rules for a dry run. The limits in the configuration of the nodes are not known here.
fn trial_rules(config: &IndexConfig) -> Rules {
    Rules {
        own_index_urls: vec![own_index_url(config)],
        upstream_index_urls: Vec::new(),
        allowed_registries: None,
        unpacked_bytes_max: 4 * TARBALL_BYTES_MAX,
        entries_max: 1_000_000,
        features_max: 100_000,
        dependencies_max: 100_000,
        require_description: false,
        require_license: false,
        allow_wildcard_requirements: true,
        reserved_names: Vec::new(),
    }
}

fn own_index_url(config: &IndexConfig) -> String {
    format!("sparse+{}/index/", config.api)
}

/// Returns the packages that must be here, and those from other registries.
fn split_locked(
    locked: Locked,
    old: &OldRegistry,
    catalog: &Catalog,
    config: &IndexConfig,
) -> (Locked, Locked) {
    let own_url = own_index_url(config);
    locked.into_iter().partition(|(_, package)| {
        match (&old.index_url, &package.source) {
            (_, Some(source)) if *source == own_url => true,
            (Some(index_url), source) => source.as_ref() == Some(index_url),
            // Nothing else says which registry was at that address.
            (None, _) => catalog.contains_key(&package.name.to_lowercase()),
        }
    })
}

/// Returns whether this registry answers at the index URL of the old one, as it must when the name of the old host leads here.
async fn answers_at(index_url: &str, config: &IndexConfig, api: &Api) -> bool {
    let url = index_url.strip_prefix("sparse+").unwrap_or(index_url);
    let url = Url::parse(url).and_then(|url| url.join("config.json"));
    if let Ok(url) = url
        && let Some(found) = api.get_as_if_at::<IndexConfig>(&url).await
        && found.dl == config.dl
    {
        return true;
    }

    note(format!(
        "projects that name {index_url} would not find this registry yet. Before the switch, add it to `registry.own_index_aliases` on all nodes, and let load balancers forward requests for its host"
    ));
    false
}

/// Returns the packages from registries other than crates.io, each with its lock file.
fn locked_packages(lock_files: &[PathBuf]) -> anyhow::Result<Locked> {
    let mut locked = Vec::new();
    for file in lock_files {
        let is_private =
            |package: &LockedPackage| package.index().is_some_and(|url| !is_crates_io(url));
        let packages = read_lock_file(file)?.into_iter().filter(is_private);
        locked.extend(packages.map(|package| (file.clone(), package)));
    }
    Ok(locked)
}

/// Returns the names of all crates about which the registry is asked, in lower case.
fn names_in(catalog: &Catalog, locked: &[(PathBuf, LockedPackage)]) -> BTreeSet<String> {
    let mut names: BTreeSet<String> = catalog.keys().cloned().collect();
    let versions = catalog.values().flat_map(|krate| &krate.versions);
    names.extend(versions.flat_map(|version| version.needs.iter().cloned()));
    names.extend(locked.iter().map(|(_, package)| package.name.to_lowercase()));
    names
}
