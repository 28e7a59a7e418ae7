//! Finds the published versions that the current folder stands for.

use std::path::PathBuf;

use anyhow::{Context, ensure};
use cratekeeper_formats::client_settings::CRATES_IO;

use super::CrateVersion;
use super::cargo::Cargo;
use super::package::{ListedPackage, parse};
use crate::cargo_connection::CargoAccess;
use crate::client::{Api, CargoFiles};
use crate::print::note;

/// Returns the package of this folder. At the root of a workspace, all other members follow.
pub(super) async fn find_published(
    api: &Api,
    registry: &str,
    access: &CargoAccess,
) -> anyhow::Result<Vec<CrateVersion>> {
    let manifest = find_manifest()?;
    let metadata = parse(&Cargo::default().metadata(&manifest, &["--no-deps".to_owned()]).await?)?;
    let is_root = manifest.parent() == Some(&metadata.workspace_root);
    let mut members = metadata.packages;
    members.retain(|member| is_root || member.manifest_path == manifest);
    members.sort_by_key(|member| (member.manifest_path != manifest, member.name.clone()));

    let files = CargoFiles::here();
    // A single package is the user's choice. Its cargo may know this registry by an earlier address.
    let is_single = members.len() == 1;
    let mut versions = Vec::new();
    for member in members {
        let version = CrateVersion { krate: member.name.clone(), version: member.version.clone() };
        if member.library().is_none() {
            note(format!("skipping {version}: it has no library"));
        } else if !is_single && !allows(&member, &files, access) {
            note(format!(
                "skipping {version}: `publish` in its Cargo.toml does not allow {registry}"
            ));
        } else if version.look_up(api).await?.is_none() {
            note(format!("skipping {version}: it is not published at {registry}"));
        } else {
            versions.push(version);
        }
    }

    ensure!(
        !versions.is_empty(),
        "there is nothing to document at {registry}. Publish a library first, name a version such as `anvils@1.2.0`, or choose another registry with `--server`"
    );
    Ok(versions)
}

/// Returns whether a package may be published to this registry. A job that only documents may not define cargo's names.
fn allows(member: &ListedPackage, files: &CargoFiles, access: &CargoAccess) -> bool {
    let is_ours = |index: &str| access.is_own_index(index);
    let can_be_ours = |name: &String| name != CRATES_IO && files.index_of(name).is_none_or(is_ours);
    member.publish.as_ref().is_none_or(|names| names.iter().any(can_be_ours))
}

/// Finds the manifest that cargo would use.
fn find_manifest() -> anyhow::Result<PathBuf> {
    let folder = std::env::current_dir().context("cannot find the current folder")?;
    let mut manifests = folder.ancestors().map(|folder| folder.join("Cargo.toml"));
    manifests.find(|manifest| manifest.is_file()).context(
        "there is no `Cargo.toml` here. Run this command in the folder of a package, or name a published version, such as `anvils@1.2.0`",
    )
}
