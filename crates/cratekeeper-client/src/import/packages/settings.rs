//! Copies yanks, deprecations, npm's tags and owners. The history of a package shows what people have changed here, and an import keeps that.

use std::collections::BTreeSet;

use anyhow::Context;
use cratekeeper_api::{EventContent, Logins, PackageHistory, PackageVersion, VersionSettings};
use cratekeeper_domain::{Mark, PackageId};
use reqwest::Method;
use serde_json::json;

use super::catalog::{Catalog, OldPackage, OldVersion};
use super::here::{Here, PackageHere};
use super::problem::{Kind, Problem};
use crate::client::{Api, Retry};
use crate::import::faults::refusal;
use crate::import::owners::Owners;
use crate::import::progress::each;

/// Something that only the old registry has.
#[derive(Debug, Clone, Copy)]
enum Change<'a> {
    Mark(&'a OldVersion),
    Tag { tag: &'a str, version: &'a str },
    Owner(&'a str),
}

/// What a package has ever had here.
#[derive(Default)]
struct Past {
    marked: BTreeSet<String>,
    yanked: BTreeSet<String>,
    /// Each with a version that it has named.
    tags: BTreeSet<(String, String)>,
    removed_owners: BTreeSet<String>,
}

/// Returns the changes that this registry has refused. Reads the changed packages again.
pub(super) async fn update_settings(
    api: &Api,
    catalog: &Catalog,
    owners: &Owners,
    here: &mut Here,
) -> anyhow::Result<Vec<Problem>> {
    let all = catalog.iter().map(|(id, old)| (id, changes(id, old, owners, here)));
    let differing = Vec::from_iter(all.filter(|(_, changes)| !changes.is_empty()));
    let ids = Vec::from_iter(differing.iter().map(|(id, _)| *id));

    let update = async |(id, changes): (&PackageId, Vec<Change<'_>>)| {
        let refused = apply(api, id, &changes).await;
        refused.with_context(|| format!("cannot import the marks, tags and owners of `{id}`"))
    };
    let refused = each("importing marks, tags and owners", differing, update).await?;
    here.read(api, ids).await?;
    Ok(refused.concat())
}

fn changes<'a>(
    id: &PackageId,
    old: &'a OldPackage,
    owners: &'a Owners,
    here: &Here,
) -> Vec<Change<'a>> {
    let Some(package) = here.package(id) else {
        return Vec::new();
    };
    let marked = old
        .versions
        .iter()
        .filter(|old| here.version(id, &old.version).is_some_and(|here| needs_mark(old, here)));
    let tags = old.tags.iter().filter(|(tag, version)| needs_tag(tag, version, old, package));
    let added = owners.of(id.as_str()).filter(|it| !package.owners.contains(it));
    marked
        .map(Change::Mark)
        .chain(tags.map(|(tag, version)| Change::Tag { tag, version }))
        .chain(added.map(|owner| Change::Owner(owner)))
        .collect()
}

async fn apply(api: &Api, id: &PackageId, changes: &[Change<'_>]) -> anyhow::Result<Vec<Problem>> {
    let past = Past::read(api, id).await?;
    let mut problems = Vec::new();
    for &change in changes.iter().filter(|change| past.allows(change)) {
        let (what, refused) = match change {
            Change::Mark(version) => {
                (format!("the mark of {}", version.version), set_mark(api, id, version).await?)
            }
            Change::Tag { tag, version } => {
                (format!("the tag `{tag}`"), set_tag(api, id, tag, version).await?)
            }
            Change::Owner(owner) => {
                (format!("the owner `{owner}`"), add_owner(api, id, owner).await?)
            }
        };
        let reason = refused.map(|reason| format!("cannot copy {what}: {reason}"));
        problems.extend(reason.map(|reason| Problem::new(Kind::Differs, id, reason)));
    }
    Ok(problems)
}

/// An import only adds yanks and warnings. It never makes a version usable again.
fn needs_mark(old: &OldVersion, here: &PackageVersion) -> bool {
    let is_warned = !old.message.is_empty() && here.message.is_empty();
    here.state == Mark::Usable.as_str() && (old.mark == Mark::Yanked || is_warned)
}

/// A tag stays where it is if its version was published only here.
fn needs_tag(tag: &str, version: &str, old: &OldPackage, here: &PackageHere) -> bool {
    let is_old = |named: &str| old.versions.iter().any(|it| it.version == named);
    let mut yanked = old.versions.iter().filter(|it| it.mark != Mark::Usable);
    here.versions.get(version).is_some_and(|it| it.state == Mark::Usable.as_str())
        && yanked.all(|it| it.version != version)
        && here.tags.get(tag).is_none_or(|named| named != version && is_old(named))
}

impl Past {
    async fn read(api: &Api, id: &PackageId) -> anyhow::Result<Past> {
        let (mut past, mut before) = (Past::default(), None);
        loop {
            let call = api.get(&["package", "history"]).query("id", id).query("limit", 1000);
            let page: PackageHistory =
                call.query_if_some("before", before).retry(Retry::OUTAGES).json().await?;
            page.events.into_iter().for_each(|it| past.add(it.event.content));
            before = page.next.filter(|next| before.is_none_or(|before| *next < before));
            if before.is_none() {
                return Ok(past);
            }
        }
    }

    fn add(&mut self, event: EventContent) {
        match event {
            EventContent::VersionMarked { version, mark, .. } => {
                self.yanked.extend((mark == Mark::Yanked.as_str()).then(|| version.clone()));
                self.marked.insert(version);
            }
            EventContent::DistTagSet { tag, version } => {
                self.tags.extend(version.map(|it| (tag, it)))
            }
            EventContent::OwnerRemoved { login } => self.removed_owners.extend([login]),
            _ => {}
        }
    }

    /// Returns false if the change would bring back what someone has removed here.
    fn allows(&self, change: &Change<'_>) -> bool {
        match *change {
            Change::Mark(old) if old.mark == Mark::Yanked => !self.yanked.contains(&old.version),
            Change::Mark(old) => !self.marked.contains(&old.version),
            Change::Tag { tag, version } => {
                !self.tags.contains(&(tag.to_owned(), version.to_owned()))
            }
            Change::Owner(owner) => !self.removed_owners.contains(owner),
        }
    }
}

/// Gives a version the mark that it has in the old registry. Returns the reason if that is refused.
pub(super) async fn set_mark(
    api: &Api,
    id: &PackageId,
    old: &OldVersion,
) -> anyhow::Result<Option<String>> {
    let body = VersionSettings { yanked: old.mark == Mark::Yanked, message: old.message.clone() };
    refusal(async || {
        api.call(Method::PATCH, &["package", "version"])
            .query("id", id)
            .query("version", &old.version)
            .body(&body)
            .await
    })
    .await
}

async fn set_tag(
    api: &Api,
    id: &PackageId,
    tag: &str,
    version: &str,
) -> anyhow::Result<Option<String>> {
    refusal(async || {
        api.at_root(Method::PUT, &["npm", "-", "package", id.name(), "dist-tags", tag])
            .upload(json!(version).to_string())
            .send()
            .await
    })
    .await
}

async fn add_owner(api: &Api, id: &PackageId, owner: &str) -> anyhow::Result<Option<String>> {
    let body = Logins { users: vec![owner.to_owned()] };
    refusal(async || api.put(&["package", "owners"]).query("id", id).body(&body).await).await
}
