//! Gives a removed tag the content that it had. Some clients remove that, too: `skopeo delete` removes a manifest with all its tags.

use std::collections::BTreeMap;
use std::ops::ControlFlow;
use std::sync::Arc;

use cratekeeper_cluster::ReadError;
use cratekeeper_domain::{
    ContentDigest, Event, ImageChange, ImageEvent, ImageManifest, ImageName, RecordedEvent, Tag,
};
use cratekeeper_http::api::package::history::package_events;
use cratekeeper_http::error::ApiError;
use cratekeeper_http::images::client::may_push;
use cratekeeper_http::images::content::read_small;
use cratekeeper_http::request::caller::Caller;
use cratekeeper_http::request::lookup::catch_up;
use cratekeeper_http::request::read_blocking::read_blocking;
use cratekeeper_services::app::App;

/// How long the text and the layers of a removed manifest still exist, whatever the configuration is.
const RESTORABLE_MS: u64 = 24 * 60 * 60 * 1000;
/// Number of events that are read in one call.
const BATCH: usize = 100;

/// Returns whether the store still has what this event has removed.
pub(super) fn is_recent(app: &App, removal: &RecordedEvent) -> bool {
    app.cluster.time_ms() < removal.time_ms.saturating_add(RESTORABLE_MS)
}

pub(super) async fn restore(
    app: &Arc<App>,
    caller: &Caller,
    image: &ImageName,
    tag: &Tag,
) -> Result<(), ApiError> {
    // Others must not make this node read the history or write to the store.
    may_push(caller, image).await?;
    // Someone may have pushed other content since, through another node.
    catch_up(app).await?;
    let digest = last_content(app, image, tag)?;
    if !app.cluster.read().has_image_manifest(image, &digest)? {
        let name = image.clone();
        let removed = read_blocking(app, move |app| Ok(removed_with_parts(app, &name, digest)?));
        for manifest in removed.await? {
            let push = push_of(stored_again(app, manifest).await?, None);
            caller.execute_another(push.of(image.clone())).await?;
        }
        catch_up(app).await?;
    }
    // That can take a while, and a release may have got the tag in the meantime.
    let content = last_content(app, image, tag)?;
    let stored = app.cluster.read().image_manifest(image, &content)?;
    let known = stored.ok_or_else(|| {
        ApiError::missing(format!(
            "cannot restore the tag `{tag}`: its content was removed more than a day ago; push it again"
        ))
    })?;
    let push = push_of(known.manifest, Some(tag));
    caller.execute(push.of(image.clone())).await?;
    Ok(())
}

/// Returns what a removed tag has named.
fn last_content(app: &App, image: &ImageName, tag: &Tag) -> Result<ContentDigest, ApiError> {
    match app.cluster.read().removed_image_tag(image, tag)? {
        Some(removed) => Ok(removed.digest),
        None => Err(ApiError::missing(format!("cannot restore the tag `{tag}`: it exists again"))),
    }
}

fn push_of(manifest: ImageManifest, tag: Option<&Tag>) -> ImageChange {
    ImageChange::PushManifest {
        manifest: Box::new(manifest),
        tags: tag.into_iter().cloned().collect(),
    }
}

/// Stores a removed manifest as a new object, because the old one will be deleted.
async fn stored_again(app: &App, manifest: ImageManifest) -> Result<ImageManifest, ApiError> {
    let digest = manifest.digest;
    // The store may come from a backup, which leaves out what was removed.
    if app.store.object_bytes(&manifest.object).await?.is_none() {
        return Err(ApiError::missing(format!(
            "cannot restore the manifest {digest}: the registry no longer has it; push it again"
        )));
    }
    let text = read_small(app, manifest.object, manifest.bytes, &digest).await?;
    let mut object = app.store.write_object(&app.settings.spool_dir).await?;
    object.write(text).await?;
    Ok(ImageManifest { object: object.finish(digest.checksum()).await?, ..manifest })
}

/// Returns a manifest that was removed recently, and those of its platforms that were, too. Each one comes before the indexes that name it.
fn removed_with_parts(
    app: &App,
    image: &ImageName,
    digest: ContentDigest,
) -> Result<Vec<ImageManifest>, ReadError> {
    let mut removals = BTreeMap::new();
    go_back(app, image, |recorded| {
        if !is_recent(app, &recorded) {
            return ControlFlow::Break(());
        }
        if let Event::Image(ImageEvent::ManifestRemoved { digest }) = recorded.event {
            removals.entry(digest).or_insert(recorded.sequence);
        }
        ControlFlow::Continue(())
    })?;
    let (mut found, mut wanted) = (BTreeMap::new(), vec![digest]);
    while let Some(next) = wanted.pop() {
        if let Some(sequence) = removals.remove(&next)
            && !app.cluster.read().has_image_manifest(image, &next)?
            && let Some(manifest) = last_push(app, image, next)?
        {
            wanted.extend(manifest.manifests());
            found.insert(sequence, manifest);
        }
    }
    // A manifest can only be removed after the indexes that name it.
    Ok(found.into_values().rev().collect())
}

fn last_push(
    app: &App,
    image: &ImageName,
    digest: ContentDigest,
) -> Result<Option<ImageManifest>, ReadError> {
    go_back(app, image, |recorded| match recorded.event {
        Event::Image(ImageEvent::ManifestPushed { manifest }) if manifest.digest == digest => {
            ControlFlow::Break(*manifest)
        }
        _ => ControlFlow::Continue(()),
    })
}

/// Visits the events of an image, newest first, until `visit` has a result.
fn go_back<T>(
    app: &App,
    image: &ImageName,
    mut visit: impl FnMut(RecordedEvent) -> ControlFlow<T>,
) -> Result<Option<T>, ReadError> {
    let (id, mut before) = (image.id(), None);
    loop {
        let (events, next) = package_events(&app.cluster, &id, |_| true, before, BATCH)?;
        let found = events.into_iter().try_for_each(&mut visit).break_value();
        if found.is_some() || next.is_none() {
            return Ok(found);
        }
        before = next;
    }
}
