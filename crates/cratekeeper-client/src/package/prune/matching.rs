//! Finds the packages that a pattern matches.

use std::collections::BTreeSet;

use cratekeeper_domain::{Format, ImageName, PackageId, Pattern};
use reqwest::Method;
use serde::Deserialize;

use crate::client::Api;
use crate::package::{PACKAGES_PER_PAGE, PAGES_MAX, search};
use crate::print::note;

/// One page of the names of images, as the OCI distribution API lists them.
#[derive(Deserialize)]
struct ImageCatalog {
    repositories: Vec<String>,
}

/// Returns the IDs of the packages that match, in order.
pub(super) async fn ids(pattern: &Pattern, api: &Api) -> anyhow::Result<Vec<PackageId>> {
    if let Some(package) = pattern.package() {
        return Ok(vec![package]);
    }
    let mut ids = match pattern.format() {
        Format::Image => images(api).await?,
        format => file_packages(format, api).await?,
    };
    ids.retain(|id| pattern.matches(id));
    Ok(ids)
}

async fn images(api: &Api) -> anyhow::Result<Vec<PackageId>> {
    let mut images = Vec::new();
    let mut last = None;
    loop {
        let call = api.at_root(Method::GET, &["v2", "_catalog"]).query("n", 1000);
        let ImageCatalog { repositories } = call.query_if_some("last", last).json().await?;
        if repositories.is_empty() {
            return Ok(images);
        }

        last = repositories.last().cloned();
        for name in &repositories {
            images.push(ImageName::parse(name)?.id());
        }
    }
}

async fn file_packages(format: Format, api: &Api) -> anyhow::Result<Vec<PackageId>> {
    let (found, _) = search(&format!("format:{}", format.word()), api).await?;
    if found.len() >= PACKAGES_PER_PAGE * PAGES_MAX {
        note(format!(
            "The registry lists only {} packages of a format. To prune the others, name each of them.",
            found.len()
        ));
    }

    // A package can move to another page while they are read.
    let ids: BTreeSet<&str> = found.iter().map(|it| it.id.as_str()).collect();
    let parsed = ids.into_iter().map(PackageId::parse);
    Ok(parsed.collect::<Result<_, _>>()?)
}
