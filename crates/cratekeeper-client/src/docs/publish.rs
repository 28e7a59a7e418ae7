//! `cratekeeper docs publish`: documents versions from their published tarballs. The working folder can contain unreleased code.

use std::path::Path;

use anyhow::{Context, ensure};
use cratekeeper_api::StoredDocs;
use serde_json::json;

use super::cargo::Cargo;
use super::package::Package;
use super::{CrateVersion, build, must_accept, registry_url, source, upload, workspace};
use crate::cargo_connection::CargoAccess;
use crate::client::Api;
use crate::print::{self, line, note};
use crate::{Global, Output};

pub(super) async fn run(named: Option<CrateVersion>, global: &Global) -> anyhow::Result<()> {
    let api = &global.api()?;
    let registry = registry_url(api).await?;
    let access = CargoAccess::fetch(api, &registry).await?;
    let versions = match named {
        Some(named) => vec![named],
        None => workspace::find_published(api, &registry, &access).await?,
    };
    let cargo = Cargo::new(access);
    // In the project's target directory, cargo could reuse what the build script of the working folder has generated.
    let compiled = tempfile::tempdir().context("cannot create a temporary folder")?;

    let (mut documented, mut failed) = (Vec::new(), Vec::new());
    for published in &versions {
        note(format!("documenting {published} as it is published at {registry}"));
        match document(published, api, &cargo, compiled.path()).await {
            Ok(path) => {
                let page = format!("{registry}{path}");
                if global.output == Output::Text {
                    line(format!("documented {published}: {page}"));
                }
                documented.push(
                    json!({"crate": published.krate, "version": published.version, "docs": page}),
                );
            }
            Err(error) if versions.len() == 1 => return Err(error),
            Err(error) => {
                note(format!("{error:#}"));
                failed.push(published.to_string());
            }
        }
    }
    ensure!(failed.is_empty(), "cannot document {}: see above", failed.join(", "));

    // Scripts for a single crate read its fields at the top level.
    let mut answer = documented.first().cloned().unwrap_or_default();
    answer["documented"] = documented.into();
    print::answer(global.output, &answer, || {});
    Ok(())
}

/// Returns the path of the first page.
async fn document(
    published: &CrateVersion,
    api: &Api,
    cargo: &Cargo,
    compiled: &Path,
) -> anyhow::Result<String> {
    must_accept(published, false, api).await?;

    let folder = tempfile::tempdir().context("cannot create a temporary folder")?;
    let manifest = source::download(published, api, folder.path()).await?;
    let package = Package::read(&manifest, cargo).await?;
    let archive = build::documentation(&package, cargo, compiled).await?;

    let stored: StoredDocs = upload(published, archive, api).json().await?;
    Ok(stored.docs)
}
