//! What the registry itself has of the old packages.

use std::collections::BTreeMap;

use anyhow::Context;
use cratekeeper_api::{Package, PackageFile, PackageVersion};
use cratekeeper_domain::{Format, PackageId, is_same_version};

use crate::client::{Api, Retry, if_found, parse};
use crate::import::progress::each;

/// Only contains the packages that exist.
#[derive(Default)]
pub(super) struct Here(BTreeMap<PackageId, PackageHere>);

pub(super) struct PackageHere {
    pub(super) owners: Vec<String>,
    pub(super) tags: BTreeMap<String, String>,
    pub(super) versions: BTreeMap<String, PackageVersion>,
}

impl Here {
    /// Reads these packages, and replaces what was known about them.
    pub(super) async fn read(&mut self, api: &Api, ids: Vec<&PackageId>) -> anyhow::Result<()> {
        let read =
            async |id: &PackageId| Ok(read_package(api, id).await?.map(|it| (id.clone(), it)));
        let found = each("reading this registry", ids, read).await?;
        self.0.extend(found.into_iter().flatten());
        Ok(())
    }

    pub(super) fn package(&self, id: &PackageId) -> Option<&PackageHere> {
        self.0.get(id)
    }

    pub(super) fn version(&self, id: &PackageId, version: &str) -> Option<&PackageVersion> {
        let versions = &self.0.get(id)?.versions;
        let found = versions.get(version);
        if found.is_some() || id.format() != Format::Pypi {
            return found;
        }
        // The files of `1.0` and `1.0.0` become one version.
        let mut all = versions.values();
        all.find(|it| is_same_version(Format::Pypi, version, &it.version))
    }

    pub(super) fn file(&self, id: &PackageId, version: &str, name: &str) -> Option<&PackageFile> {
        let files = &self.version(id, version)?.files;
        files.iter().find(|file| file.name == name)
    }
}

async fn read_package(api: &Api, id: &PackageId) -> anyhow::Result<Option<PackageHere>> {
    let answer = api
        .get(&["package"])
        .query("id", id)
        .query("limit", 1000)
        .retry(Retry::OUTAGES)
        .all("versions");
    let context = || format!("cannot read `{id}` in this registry");
    let Some(found) = if_found(answer.await).with_context(context)? else {
        return Ok(None);
    };
    let package: Package = parse(&found)?;
    let versions = package.versions.into_iter();
    Ok(Some(PackageHere {
        owners: package.owners,
        tags: package.dist_tags,
        versions: versions.map(|it| (it.version.clone(), it)).collect(),
    }))
}
