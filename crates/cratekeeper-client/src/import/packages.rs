//! The import of file packages. It keeps no journal: it compares both registries, so an interrupted or repeated import continues.

mod builds;
mod catalog;
mod check;
mod claims;
mod copy;
mod folders;
mod here;
mod problem;
mod public;
mod report;
mod selection;
mod settings;
mod transfer;

use anyhow::{Context, ensure};

use self::builds::drop_outdated;
use self::catalog::MergedCatalog;
use self::check::{Comparison, LockFiles, compare};
use self::copy::Copier;
use self::here::Here;
use self::problem::Problem;
use self::public::Mirrors;
use self::report::Report;
use self::selection::select;
use self::settings::update_settings;
use super::owners::Accounts;
use super::sources::{Access, Address, Listing, Selection, Source};
use super::{ImportArguments, access, incomplete, leads_here, own_config, read_names};
use crate::client::{Api, Retry};
use crate::{Global, cluster};

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Mode {
    Import,
    DryRun,
    Check,
}

pub(super) async fn run(
    address: Address,
    arguments: &ImportArguments,
    global: &Global,
) -> anyhow::Result<()> {
    // Everything that can be wrong should be found before the long part.
    let (api, mode) = (global.api()?, Mode::of(arguments));
    let lock_files = LockFiles::read(&arguments.lock_files)?;
    let selection = Selection {
        repositories: arguments.repositories.clone(),
        names: arguments.names.as_deref().map(read_names).transpose()?,
    };
    let accounts = Accounts::read(arguments, &api).await?;
    let source = open(address, &access(arguments, global)?, &api).await?;

    let (merged, old_addresses) = list(&source, &selection, &api).await?;
    let mut here = Here::default();
    let mirrors = arguments.compare_upstream.then(|| Mirrors::new(&api, &source));
    let (mut catalog, mut selected) =
        select(merged, &api, mirrors.as_ref(), accounts, &mut here).await?;
    selected.problems.extend(drop_outdated(&mut catalog, &here));
    selected.problems.extend(Problem::of_busy(&source));
    let mut report = Report::new(mode, &catalog, selected, old_addresses);

    let copier = Copier { api: &api, source: &source, owners: &report.owners, mode };
    let copied = copier.copy(&catalog, &here).await?;
    if mode == Mode::Import {
        here.read(&api, copied.packages.iter().collect()).await?;
        // The new builds can have pushed out older ones.
        report.problems.extend(drop_outdated(&mut catalog, &here));
        let refused = update_settings(&api, &catalog, &report.owners, &mut here).await?;
        report.problems.extend(refused);
    }
    report.add_copied(copied);
    if mode != Mode::DryRun {
        let comparison = Comparison {
            api: &api,
            source: &source,
            catalog: &catalog,
            here: &here,
            known: &report.problems,
            lock_files: &lock_files,
            old_addresses: &report.old_addresses,
            may_ask_upstream: arguments.compare_upstream,
            is_thorough: mode == Mode::Check,
        };
        let proof = Box::pin(compare(&comparison)).await?;
        report.add_proof(proof, arguments.lock_files.len());
    }
    lock_files.name_in(&mut report.problems);
    let position = Retry::OUTAGES.run(async || cluster::status(&api).await).await?;
    report.print(global.output, &position);
    ensure!(report.is_complete(), incomplete(arguments, &report.summary()));
    Ok(())
}

impl Mode {
    fn of(arguments: &ImportArguments) -> Mode {
        match (arguments.check, arguments.dry_run) {
            (true, _) => Mode::Check,
            (_, true) => Mode::DryRun,
            _ => Mode::Import,
        }
    }
}

/// Fails if the address does not lead to the old registry anymore.
async fn open(address: Address, access: &Access, api: &Api) -> anyhow::Result<Source> {
    let source = Source::open(address, access)?;
    let config = own_config(api).await?;
    let is_switched =
        super::switched::leads_to(&source.address.url, &config, &access.ca_certificates);
    ensure!(!is_switched.await?, leads_here(&config));
    Ok(source)
}

/// Returns the packages of the old registry, and its addresses.
async fn list(
    source: &Source,
    selection: &Selection,
    api: &Api,
) -> anyhow::Result<(MergedCatalog, Vec<String>)> {
    let listing = source.list(selection).await;
    let Listing { mut repositories, skipped, old_addresses } =
        listing.context("cannot import from the old registry")?;
    folders::choose_readings(&mut repositories, api).await?;
    let merged = MergedCatalog::new(repositories, skipped, selection.names.as_deref());
    ensure!(
        !merged.catalog.is_empty() || !merged.problems.is_empty(),
        "{} lists no packages. Check the URL, and that the token in `--from-token-file` can read them",
        source.address
    );
    Ok((merged, old_addresses))
}
