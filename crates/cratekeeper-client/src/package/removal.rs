//! Removes manifests of images, and then what only they need: the parts of an image for several platforms, and signatures. These can only be removed
//! afterwards. The registry itself removes layers that no manifest names.

use std::collections::BTreeSet;
use std::time::Duration;

use anyhow::{Context, bail, ensure};
use cratekeeper_api::{Manifest, Package};
use cratekeeper_domain::PackageId;
use cratekeeper_formats::image::attached::tags_about;
use cratekeeper_formats::retention::{ManifestGraph, ReleaseFacts};
use reqwest::{Method, StatusCode};
use serde::Serialize;
use serde_json::json;

use super::{listing, read};
use crate::Output;
use crate::client::{Api, Retry, TryAgain, if_found, parse, status};
use crate::print::{self, commas, line, note};

/// During an upgrade of the registry, some requests fail, and others reach a node that is about to stop.
const RETRY: Retry = Retry {
    attempts_max: 5,
    delay: Duration::from_secs(2),
    is_temporary: anyhow::Error::is::<TryAgain>,
};

/// What was removed.
#[derive(Debug, Default, Serialize)]
struct Removed {
    tags: Vec<String>,
    /// Digests of manifests.
    manifests: Vec<String>,
}

pub(super) async fn run(
    package: &str,
    references: &[String],
    api: &Api,
    output: Output,
) -> anyhow::Result<()> {
    let id = PackageId::parse(package)?;
    ensure!(
        id.image().is_some(),
        "`{id}` is not an image: expected an ID such as `image:platform/api`"
    );
    let mut manifests = listing::manifests(&id, api).await?;
    manifests.extend(listing::hidden_manifests(&id, api).await?);

    let mut removed = Removed::default();
    for reference in references {
        let at = find(&id, &manifests, reference, api).await?;
        let known = &manifests[at];
        let mut image = Image::new(&id, &manifests, api);
        let is_needed = known.tags.len() > 1
            || manifests.iter().any(|it| it.parts.contains(&known.name))
            || image.manifest(at).await?.is_some_and(|it| image.is_needed(at, &it));

        if known.name != *reference && is_needed {
            image.delete(reference).await?;
            removed.tags.push(reference.clone());
            manifests[at].tags.retain(|tag| tag.name != *reference);
        } else {
            removed.tags.extend(known.tag_names());
            removed.manifests.extend(image.remove(at).await?);
            manifests.retain(|it| !removed.manifests.contains(&it.name));
        }
    }

    print::answer(output, &json!(removed), || {
        for (what, names) in [("tags", &removed.tags), ("manifests", &removed.manifests)] {
            if !names.is_empty() {
                line(format!("removed {what}: {}", commas(names)));
            }
        }
    });
    Ok(())
}

/// Returns the position of the manifest to which a tag or a digest resolves now.
async fn find(
    id: &PackageId,
    all: &[ReleaseFacts],
    reference: &str,
    api: &Api,
) -> anyhow::Result<usize> {
    let is_named =
        |it: &ReleaseFacts| it.name == reference || it.tags.iter().any(|tag| tag.name == reference);
    match (all.iter().position(is_named), read_manifest(id, reference, api).await) {
        (Some(at), Ok(known)) if known.digest == all[at].name => Ok(at),
        (_, Ok(_)) => bail!("cannot remove `{reference}`: it has just changed. Run this again"),
        // It is hidden.
        (Some(at), Err(error)) if status(&error) == Some(StatusCode::NOT_FOUND) => Ok(at),
        (_, Err(error)) => Err(error),
    }
}

async fn read_manifest(id: &PackageId, reference: &str, api: &Api) -> anyhow::Result<Manifest> {
    let query = Some(("reference", reference.to_owned()));
    let Package { manifests, .. } = parse(&read(id.as_str(), query, api).await?)?;
    manifests.into_iter().next().context("the registry returned no manifest")
}

/// An image in the registry, and its manifests as they were listed.
pub(super) struct Image<'a> {
    id: &'a PackageId,
    api: &'a Api,
    manifests: &'a [ReleaseFacts],
    graph: ManifestGraph<'a>,
    gone: BTreeSet<usize>,
}

impl<'a> Image<'a> {
    pub(super) fn new(id: &'a PackageId, manifests: &'a [ReleaseFacts], api: &'a Api) -> Image<'a> {
        Image { id, api, manifests, graph: ManifestGraph::new(manifests), gone: BTreeSet::new() }
    }

    /// Reads a manifest again. It may have been removed in the meantime.
    pub(super) async fn manifest(&self, at: usize) -> anyhow::Result<Option<Manifest>> {
        if_found(read_manifest(self.id, &self.manifests[at].name, self.api).await)
    }

    /// Returns the digests of what cosign has attached to a manifest by now with tags. These are not among its referrers.
    pub(super) async fn attached_by_tag(&self, at: usize) -> anyhow::Result<Vec<String>> {
        let mut digests = Vec::new();
        for (tag, _) in Vec::from_iter(tags_about(&self.manifests[at].name)) {
            let found = if_found(read_manifest(self.id, &tag, self.api).await)?;
            digests.extend(found.map(|it| it.digest));
        }
        Ok(digests)
    }

    /// Returns whether an index names a manifest, or it has got a tag since it was listed.
    pub(super) fn is_needed(&self, at: usize, now: &Manifest) -> bool {
        let listed = self.manifests[at].tag_names();
        now.indexes > 0 || now.tags.iter().any(|tag| !listed.contains(&tag.name))
    }

    /// Removes a manifest with its tags, and then everything that only it needed. Returns the digests.
    pub(super) async fn remove(&mut self, first: usize) -> anyhow::Result<Vec<String>> {
        let all = self.manifests;
        self.delete(&all[first].name).await?;

        let (mut removed, mut left) = (Vec::new(), vec![first]);
        while let Some(at) = left.pop() {
            let advice = || {
                let digests = Vec::from_iter(left.iter().chain([&at]).map(|it| &*all[*it].name));
                format!(
                    "the manifest {} was removed, but not everything that belonged to it. Run `cratekeeper package remove {} {}`",
                    all[first].name,
                    self.id,
                    digests.join(" "),
                )
            };
            if at != first && !self.remove_unneeded(at).await.with_context(advice)? {
                continue;
            }

            if let Some(reason) = &all[at].kept {
                note(format!("warning: removed {}, which an owner kept: {reason}", all[at].name));
            }
            removed.push(all[at].name.clone());
            self.gone.insert(at);
            left.extend(self.graph.left_over(at, &self.gone));
        }
        Ok(removed)
    }

    /// Removes a manifest unless something has come to need it. Returns whether it is removed.
    async fn remove_unneeded(&self, at: usize) -> anyhow::Result<bool> {
        if self.manifest(at).await?.is_some_and(|now| self.is_needed(at, &now)) {
            return Ok(false);
        }
        match self.delete(&self.manifests[at].name).await {
            // Another index names it by now.
            Err(error) if status(&error) == Some(StatusCode::BAD_REQUEST) => Ok(false),
            deleted => deleted.map(|()| true),
        }
    }

    /// Removes a tag, or a manifest with its tags. Succeeds if it does not exist any more.
    async fn delete(&self, reference: &str) -> anyhow::Result<()> {
        let mut path = vec!["v2"];
        path.extend(self.id.name().split('/'));
        path.extend(["manifests", reference]);

        // The answer to an earlier attempt may be lost.
        if_found(self.api.at_root(Method::DELETE, &path).retry(RETRY).await).map(drop)
    }
}
