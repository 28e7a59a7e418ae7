//! Gives plain files in the folders of a version the package that an upload would give them.

use std::collections::BTreeSet;

use cratekeeper_api::NameImport;
use cratekeeper_domain::format::plain::OwnPath;
use cratekeeper_domain::{Format, PackageId};
use reqwest::StatusCode;

use super::here::Here;
use crate::client::{Api, Retry, parse, status};
use crate::import::progress::each;
use crate::import::sources::OldRepository;

/// Makes the last folder the version of those files that are inside a package of this registry, or of this import.
pub(super) async fn choose_readings(
    repositories: &mut [OldRepository],
    api: &Api,
) -> anyhow::Result<()> {
    let (mut listed, mut ambiguous) = (BTreeSet::new(), Vec::new());
    let files = repositories.iter_mut().flat_map(|it| &mut it.files);
    for file in files.filter(|it| it.package.format() == Format::File) {
        listed.insert(file.package.clone());
        let usual = OwnPath::new(&file.package, &file.version, &file.name);
        if let Some(inner) = usual.by_last_folder().ok().filter(|it| *it != usual) {
            ambiguous.push((file, usual, inner));
        }
    }
    if ambiguous.is_empty() {
        return Ok(());
    }

    let names = BTreeSet::from_iter(ambiguous.iter().map(|(.., inner)| inner.package.clone()));
    let ask = async |id: PackageId| Ok(is_folder(&id, api).await?.then_some(id));
    let answers = each("comparing folders", Vec::from_iter(names), ask).await?;
    let folders = BTreeSet::from_iter(answers.into_iter().flatten());
    ambiguous.retain(|(_, usual, inner)| {
        !folders.contains(&inner.package)
            || usual.inner_packages().iter().any(|it| listed.contains(it))
    });

    // An earlier run may have copied a file before the package around it appeared.
    let outer = BTreeSet::from_iter(ambiguous.iter().map(|(_, usual, _)| &usual.package));
    let mut here = Here::default();
    here.read(api, Vec::from_iter(outer)).await?;
    for (file, usual, inner) in ambiguous {
        if here.file(&usual.package, &usual.version, &usual.name).is_none() {
            (file.package, file.version, file.name) = (inner.package, inner.version, inner.name);
        }
    }
    Ok(())
}

async fn is_folder(id: &PackageId, api: &Api) -> anyhow::Result<bool> {
    match api.get(&["package", "import"]).query("id", id).retry(Retry::OUTAGES).await {
        // The format is turned off, which the report names later.
        Err(error) if status(&error) == Some(StatusCode::BAD_REQUEST) => Ok(true),
        answer => Ok(parse::<NameImport>(&answer?)?.is_folder),
    }
}
