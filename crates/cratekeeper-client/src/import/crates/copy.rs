//! Copies what is missing: versions in the order of their dependencies, with their yanks and owners.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::{AtomicUsize, Ordering};

use anyhow::Context;
use bytes::Bytes;
use cratekeeper_api::{Logins, OwnerList};
use cratekeeper_base::{now_ms, spawn_blocking};
use cratekeeper_domain::{Rules, Timestamp, Version, validate_upload};
use futures::{StreamExt, TryStreamExt, stream};
use indicatif::ProgressBar;
use reqwest::Method;
use serde_json::{Value, json};

use super::here::Here;
use super::old::{Catalog, OldCrate, OldRegistry, OldVersion};
use super::owners::read_owners;
use super::tarball::{ManifestDependency, read_manifest};
use crate::client::{Api, Retry};
use crate::import::REQUESTS_MAX;
use crate::import::faults::{refusal, unreadable};
use crate::import::owners::{Accounts, Namesake, Owners};
use crate::import::progress::bar;
use crate::smoke::frame;

/// What could not be copied.
#[derive(Debug, Default)]
pub(super) struct CopyOutcome {
    /// Reasons, by the name of the crate in lower case and its version.
    pub(super) refused: BTreeMap<(String, Version), String>,
    /// Number of versions for which the old registry has no date.
    pub(super) undated: usize,
    pub(super) owners: Owners,
    /// Whether the versions were only validated.
    pub(super) is_dry_run: bool,
}

/// Why old crates cannot have their names here, by these names in lower case.
type Namesakes<'a> = BTreeMap<&'a str, String>;

/// A version that is not here.
#[derive(Clone, Copy)]
struct Missing<'a> {
    /// Of the crate, in lower case.
    name: &'a str,
    krate: &'a OldCrate,
    version: &'a OldVersion,
}

struct Copier<'a> {
    old: &'a OldRegistry,
    catalog: &'a Catalog,
    here: &'a Here,
    api: &'a Api,
    owners: &'a Owners,
    /// In a dry run, the rules by which versions are validated instead of published.
    trial: Option<Rules>,
    undated: AtomicUsize,
}

pub(super) async fn copy(
    old: &OldRegistry,
    catalog: &Catalog,
    here: &Here,
    accounts: Accounts,
    api: &Api,
    trial: Option<Rules>,
) -> anyhow::Result<CopyOutcome> {
    let owners = read_owners(old, catalog, accounts).await?;
    let is_dry_run = trial.is_some();
    let copier =
        Copier { old, catalog, here, api, owners: &owners, trial, undated: AtomicUsize::default() };
    let namesakes = copier.namesakes().await?;
    let refused = copier.copy_versions(&namesakes).await?;
    if !is_dry_run {
        copier.update_all(&namesakes).await?;
    }
    Ok(CopyOutcome { refused, undated: copier.undated.into_inner(), owners, is_dry_run })
}

impl<'a> Copier<'a> {
    /// Publishes all versions that are missing. Returns those that were refused, with the reasons.
    async fn copy_versions(
        &self,
        namesakes: &Namesakes<'a>,
    ) -> anyhow::Result<BTreeMap<(String, Version), String>> {
        let mut refused = BTreeMap::new();
        // Also the versions that are here: someone else can have copied all of them.
        for (name, reason) in namesakes {
            for old in &self.catalog[*name].versions {
                refused.insert(((*name).to_owned(), old.version.clone()), reason.clone());
            }
        }

        let mut waiting: BTreeMap<&str, Vec<Missing<'a>>> = BTreeMap::new();
        for missing in self.missing() {
            if !namesakes.contains_key(missing.name) {
                waiting.entry(missing.name).or_default().push(missing);
            }
        }
        let progress = bar("importing versions", waiting.values().map(Vec::len).sum())?;
        let here = self.here.names();
        let mut usable: BTreeSet<&str> =
            here.filter(|name| !namesakes.contains_key(name)).collect();
        loop {
            let is_usable = |name: &String| usable.contains(name.as_str());
            let ready = take_ready(&mut waiting, |it| it.version.needs.iter().all(is_usable));
            if ready.is_empty() {
                break;
            }
            for (missing, reason) in self.publish_all(ready, &progress).await? {
                match reason {
                    None => {
                        usable.insert(missing.name);
                    }
                    Some(reason) => {
                        refused.insert(missing.key(), reason);
                    }
                }
            }
        }
        progress.finish_and_clear();
        for missing in waiting.into_values().flatten() {
            let needs = missing.version.needs.iter();
            let needs = needs.filter(|name| !usable.contains(name.as_str()));
            let needs: Vec<String> = needs.map(|name| format!("`{name}`")).collect();
            let reason = format!("it needs {}, which was not imported", needs.join(", "));
            refused.insert(missing.key(), reason);
        }
        Ok(refused)
    }

    fn missing(&self) -> Vec<Missing<'a>> {
        let mut missing = Vec::new();
        for (name, krate) in self.catalog {
            for version in &krate.versions {
                if self.here.find(name, &version.version).is_none() {
                    missing.push(Missing { name, krate, version });
                }
            }
        }
        missing
    }

    /// Returns the old crates that cannot be imported because of their names, with the reasons.
    async fn namesakes(&self) -> anyhow::Result<Namesakes<'a>> {
        let here: BTreeSet<&str> = self.here.names().collect();
        let mut namesakes = self.twins(&here);
        for (name, krate) in self.catalog {
            let is_old = |checksum| krate.versions.iter().any(|it| it.checksum == checksum);
            let Some(own) = self.here.lines(name).find(|line| !is_old(line.checksum)) else {
                continue;
            };
            let namesake = Namesake {
                owners: &self.owners_here(krate).await?,
                version: &own.version.to_string(),
                has_old_file: self.is_here(krate),
            };
            let reason = self.owners.refusal(name, &krate.name, "crate", &namesake);
            namesakes.extend(reason.map(|reason| (name.as_str(), reason)));
        }
        Ok(namesakes)
    }

    /// Returns crates whose names differ only in `-` and `_`. The first that is imported takes the name permanently, so people must choose it.
    fn twins(&self, here: &BTreeSet<&str>) -> Namesakes<'a> {
        let mut spellings: BTreeMap<String, Vec<&'a str>> = BTreeMap::new();
        for name in self.catalog.keys() {
            let same = spellings.entry(name.replace('-', "_")).or_default();
            same.push(name);
        }
        let mut twins = BTreeMap::new();
        for names in spellings.into_values() {
            if names.len() == 1 || names.iter().any(|name| here.contains(name)) {
                continue;
            }
            let reason = format!(
                "only one of {} can be here, because names that differ only in `-` and `_` count as the same. Write the one that you need to a file, and import that first with `--names FILE`",
                names.join(", ")
            );
            twins.extend(names.into_iter().map(|name| (name, reason.clone())));
        }
        twins
    }

    /// Returns whether at least one version is here with the same content.
    fn is_here(&self, krate: &OldCrate) -> bool {
        let name = krate.name.to_lowercase();
        krate.versions.iter().any(|version| {
            let line = self.here.find(&name, &version.version);
            line.is_some_and(|line| line.checksum == version.checksum)
        })
    }

    async fn owners_here(&self, krate: &OldCrate) -> anyhow::Result<Vec<String>> {
        let owners: OwnerList =
            self.api.get(&["crates", &krate.name, "owners"]).retry(Retry::OUTAGES).json().await?;
        Ok(owners.users.into_iter().map(|owner| owner.login).collect())
    }

    /// Returns the reason for each version that was refused.
    async fn publish_all(
        &self,
        ready: Vec<Missing<'a>>,
        progress: &ProgressBar,
    ) -> anyhow::Result<Vec<(Missing<'a>, Option<String>)>> {
        // One after the other, in their order.
        let mut crates: BTreeMap<&str, Vec<Missing<'a>>> = BTreeMap::new();
        for missing in ready {
            crates.entry(missing.name).or_default().push(missing);
        }
        let publishing = crates.into_values().map(async |versions| {
            let mut published = Vec::new();
            for missing in versions {
                published.push((missing, self.publish(missing).await?));
                progress.inc(1);
            }
            anyhow::Ok(published)
        });
        let publishing = stream::iter(publishing).buffer_unordered(REQUESTS_MAX);
        let published: Vec<Vec<_>> = publishing.try_collect().await?;
        Ok(published.into_iter().flatten().collect())
    }

    /// Returns the reason if the version cannot be published here.
    async fn publish(&self, missing: Missing<'_>) -> anyhow::Result<Option<String>> {
        let Missing { name, krate, version } = missing;
        let context = || format!("cannot import {} {}", krate.name, version.version);
        let (tarball, published_ms) = match self.old.tarball(krate, version).await {
            Ok(found) => found,
            Err(fault) => {
                // Some registries fail only for a tarball that they have lost. But the token may also have expired.
                if !self.old.works().await {
                    return Err(unreadable(fault)).with_context(context);
                }
                return Ok(Some(unreadable(fault).to_string()));
            }
        };
        let metadata = json!({
            "name": krate.name,
            "vers": version.version.to_string(),
            "import": {
                "published_at": Timestamp(published_ms.unwrap_or_else(now_ms)),
                "index_urls": index_urls(self.old, self.catalog, &tarball, version),
                "owners": Vec::from_iter(self.owners.of(name)),
            },
        });
        let refused = match &self.trial {
            Some(rules) => validate(&metadata, tarball, rules.clone()).await,
            None => upload(self.api, &metadata, tarball).await,
        };
        if let Some(reason) = refused.with_context(context)? {
            return Ok(Some(reason));
        }
        if published_ms.is_none() {
            self.undated.fetch_add(1, Ordering::Relaxed);
        }
        if version.yanked == Some(true) && self.trial.is_none() {
            self.yank(krate, version, true).await?;
        }
        Ok(None)
    }

    /// Applies new yanks and owners to the crates that were here before.
    async fn update_all(&self, namesakes: &Namesakes<'a>) -> anyhow::Result<()> {
        let progress = bar("comparing yanks and owners", self.catalog.len())?;
        let updating = self.catalog.iter().map(async |(name, krate)| {
            progress.inc(1);
            if namesakes.contains_key(name.as_str()) {
                return Ok(());
            }
            self.update(name, krate).await
        });
        let updating = stream::iter(updating).buffer_unordered(REQUESTS_MAX);
        let updated = updating.try_collect().await;
        progress.finish_and_clear();
        updated
    }

    async fn update(&self, name: &str, krate: &OldCrate) -> anyhow::Result<()> {
        for version in &krate.versions {
            let line = self.here.find(name, &version.version);
            let Some(line) = line.filter(|line| line.checksum == version.checksum) else {
                continue;
            };
            if let Some(yanked) = version.yanked
                && yanked != line.yanked
            {
                self.yank(krate, version, yanked).await?;
            }
        }
        // A crate that only has the same name belongs to someone else.
        if self.owners.of(name).next().is_none() || !self.is_here(krate) {
            return Ok(());
        }
        let owners = self.owners_here(krate).await?;
        self.owners.note_others(name, &krate.name, &owners);
        let is_new = |owner: &&String| !owners.contains(owner);
        let users: Vec<String> = self.owners.of(name).filter(is_new).cloned().collect();
        if !users.is_empty() {
            self.api
                .put(&["crates", &krate.name, "owners"])
                .body(&Logins { users })
                .retry(Retry::OUTAGES)
                .await?;
        }
        Ok(())
    }

    async fn yank(
        &self,
        krate: &OldCrate,
        version: &OldVersion,
        yanked: bool,
    ) -> anyhow::Result<()> {
        let version = version.version.to_string();
        let (method, action) =
            if yanked { (Method::DELETE, "yank") } else { (Method::PUT, "unyank") };
        self.api
            .call(method, &["crates", &krate.name, &version, action])
            .retry(Retry::OUTAGES)
            .await
            .with_context(|| format!("cannot {action} {} {version}", krate.name))?;
        Ok(())
    }
}

impl Missing<'_> {
    fn key(&self) -> (String, Version) {
        (self.name.to_owned(), self.version.version.clone())
    }
}

/// Returns the reason if this registry refuses the version.
pub(super) async fn upload(
    api: &Api,
    metadata: &Value,
    tarball: Bytes,
) -> anyhow::Result<Option<String>> {
    let body = Bytes::from(frame(metadata, &tarball));
    // Several large ones are sent at the same time.
    drop(tarball);
    refusal(async || api.put(&["crates", "new"]).upload(body.clone()).send().await).await
}

/// Returns the index URLs under which the manifest names the old registry. People may have used several.
fn index_urls(
    old: &OldRegistry,
    catalog: &Catalog,
    tarball: &[u8],
    version: &OldVersion,
) -> BTreeSet<String> {
    // This registry explains what is wrong with a manifest that cannot be read.
    let manifest = read_manifest(tarball).map(|manifest| manifest.dependencies);
    let is_own = |dependency: &ManifestDependency| {
        let listed = version.listing.iter().flat_map(|it| &it.dependencies);
        let mut listed = listed.filter(|it| it.name == dependency.name);
        match listed.next() {
            Some(listed) => listed.registry.is_none(),
            None => catalog.contains_key(&dependency.krate.to_lowercase()),
        }
    };
    let own = manifest.unwrap_or_default().into_iter().filter(is_own);
    let own = own.map(|dependency| dependency.index_url);
    own.chain(old.index_url.clone()).collect()
}

/// Returns the reason if this registry would refuse the version.
async fn validate(
    metadata: &Value,
    tarball: Bytes,
    rules: Rules,
) -> anyhow::Result<Option<String>> {
    let json = metadata.to_string();
    let validating = spawn_blocking(move || {
        validate_upload(json.as_bytes(), &tarball[..], tarball.len() as u64, &rules)
    });
    Ok(validating.await?.err().map(|rejection| rejection.sentence))
}

/// Removes the versions that can be published next. Those of a crate keep their order, because pages show the last one as the newest.
fn take_ready<'a>(
    waiting: &mut BTreeMap<&str, Vec<Missing<'a>>>,
    is_ready: impl Fn(&Missing<'a>) -> bool,
) -> Vec<Missing<'a>> {
    let mut ready = Vec::new();
    for versions in waiting.values_mut() {
        let later = versions.iter().position(|it| !is_ready(it));
        let end = later.unwrap_or(versions.len());
        ready.extend(versions.drain(..end));
    }
    if ready.is_empty() {
        // The next version of some crates needs what will never be here.
        for versions in waiting.values_mut() {
            ready.extend(versions.extract_if(.., |it| is_ready(it)));
        }
    }
    ready
}
