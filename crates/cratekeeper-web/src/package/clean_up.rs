//! Removes the images that an owner has chosen on the tab Storage, with their platforms and signatures.

use std::collections::BTreeSet;

use cratekeeper_cluster::{Cluster, ReadError};
use cratekeeper_domain::{
    ContentDigest, ImageChange, ImageInventory, ImageManifest, ImageName, PackageId, Rejection,
};
use cratekeeper_formats::image::attached::subject_of;
use cratekeeper_formats::retention::{ManifestGraph, ReleaseFacts, ReleaseTag};
use cratekeeper_http::error::{ApiError, ErrorKind};
use cratekeeper_http::limits::MANIFEST_TAGS_MAX;
use cratekeeper_http::request::lookup::catch_up;

use super::OpenPackage;
use crate::form::Form;
use crate::visit::Visit;

/// Maximum number of images in one form. The removal of each one takes several changes.
const CHOSEN_MAX: usize = 40;

/// Returns when the newest tag of an image was set, or 0.
pub(super) fn newest_tag_ms(cluster: &Cluster, id: &PackageId) -> Result<u64, ReadError> {
    let tags = id.image().map(|image| cluster.read().newest_tags(&image, None, 1)).transpose()?;
    Ok(tags.unwrap_or_default().first().map_or(0, |(_, newest)| newest.set_at_ms))
}

/// Returns the number of chosen images. What is left after an error is in the list of the page.
pub(super) async fn remove(
    visit: &Visit,
    image: &ImageName,
    form: &Form,
) -> Result<usize, ApiError> {
    let (caller, cluster) = (visit.caller()?, &visit.app.cluster);
    let chosen = chosen_digests(visit, &image.id(), form).await?;
    let seen_ms = form.text("seen").parse().unwrap_or_default();

    // Someone may have pushed a tag through another node.
    catch_up(&visit.app).await?;
    let name = image.clone();
    let all = visit
        .read(move |app, _| Ok(manifests(&app.cluster.read().image_inventory(&name)?)))
        .await?;
    let graph = ManifestGraph::new(&all);
    let mut left = Vec::from_iter((0..all.len()).filter(|at| chosen.contains(&all[*at].name)));
    for &at in &left {
        let belongs =
            graph.belongs(at).then(|| "belongs to another one; remove that first".to_owned());
        if let Some(reason) = objection(cluster, image, &all[at], seen_ms)?.or(belongs) {
            let name = all[at].tags.first().map_or(&all[at].name, |tag| &tag.name);
            let sentence = format!("nothing was removed, because the image `{name}` {reason}");
            return Err(Rejection::conflict(sentence).into());
        }
    }

    let mut gone = BTreeSet::new();
    while let Some(at) = left.pop() {
        let belongs = graph.belongs(at);
        if belongs && objection(cluster, image, &all[at], seen_ms)?.is_some() {
            continue;
        }
        let change = ImageChange::RemoveManifest { digest: ContentDigest::parse(&all[at].name)? };
        match caller.execute_another(change.of(image.clone())).await {
            // Another index names it by now, or someone else has removed it.
            Err(error)
                if belongs && matches!(error.kind(), ErrorKind::Invalid | ErrorKind::Missing) =>
            {
                continue;
            }
            done => done?,
        };
        gone.insert(at);
        left.extend(graph.left_over(at, &gone));
    }
    Ok(chosen.len())
}

/// Fails unless the visitor manages the image.
async fn chosen_digests(
    visit: &Visit,
    id: &PackageId,
    form: &Form,
) -> Result<BTreeSet<String>, ApiError> {
    if !OpenPackage::load(visit, id, None).await?.head.manages {
        return Err(ApiError::forbidden(format!(
            "only owners of {} can remove its versions; its page lists them",
            id.in_words()
        )));
    }

    let digests =
        form.texts("digest").map(|text| ContentDigest::parse(text).map(|it| it.to_string()));
    let chosen = digests.collect::<Result<BTreeSet<_>, _>>()?;
    if !(1..=CHOSEN_MAX).contains(&chosen.len()) {
        return Err(ApiError::invalid(format!("choose 1 to {CHOSEN_MAX} images")));
    }
    Ok(chosen)
}

/// Includes those that release 0.5.0 has hidden, because they cannot come back without their platforms.
fn manifests(image: &ImageInventory) -> Vec<ReleaseFacts> {
    let facts = |manifest: &ImageManifest, tags: Vec<String>| ReleaseFacts {
        name: manifest.digest.to_string(),
        kept: image.keeps.get(&manifest.digest.to_string()).map(|keep| keep.reason.clone()),
        tags: tags.into_iter().map(|name| ReleaseTag { name, set_at_ms: 0 }).collect(),
        parts: manifest.manifests().iter().map(ToString::to_string).collect(),
        subject: manifest.subject.as_ref().map(ToString::to_string),
        ..ReleaseFacts::default()
    };
    let listed = image.manifests.values().map(|known| {
        facts(&known.stored.manifest, known.tags.iter().map(|(tag, _)| tag.to_string()).collect())
    });
    let hidden = image.retired.values().map(|known| {
        facts(&known.stored.manifest, known.tags.iter().map(ToString::to_string).collect())
    });
    listed.chain(hidden).collect()
}

/// Returns why a manifest must stay: it is kept, or it got a tag after the visitor has opened the page, so a release may need it by now.
fn objection(
    cluster: &Cluster,
    image: &ImageName,
    manifest: &ReleaseFacts,
    seen_ms: u64,
) -> Result<Option<String>, ApiError> {
    if let Some(reason) = &manifest.kept {
        return Ok(Some(format!("is kept (“{reason}”); stop keeping it first")));
    }
    let tags = cluster.read().image_tags_of(
        image,
        &ContentDigest::parse(&manifest.name)?,
        MANIFEST_TAGS_MAX,
    )?;
    let new = tags
        .iter()
        .find(|(tag, known)| known.set_at_ms > seen_ms && subject_of(tag.as_str()).is_none());
    Ok(new.map(|(tag, _)| format!("has just got the tag `{tag}`; choose again")))
}
