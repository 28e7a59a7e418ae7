//! Finds a real package of each format, so that newcomers can run the commands as they are. Looks at only a few, however many there are.

use std::cell::RefCell;
use std::cmp::Reverse;
use std::sync::Arc;

use cratekeeper_domain::{CONTAINER_TYPES, Format, PackageId, Visibility};
use cratekeeper_http::api::package::attachments::newest_tag;
use cratekeeper_http::error::ApiError;
use cratekeeper_http::request::read_blocking::read_blocking;
use cratekeeper_pages::Setup;
use cratekeeper_services::app::App;

use crate::search::list_own;

/// Number of packages of a format whose downloads are compared.
const COMPARED_MAX: usize = 500;
/// Number of the most used packages that are tried. The same number of others follows.
const TRIED_MAX: usize = 5;
/// Maximum size of a name and its version. Several commands contain them, and the start page must stay small.
const EXAMPLE_BYTES_MAX: usize = 100;

/// If this fails, the steps have placeholders.
pub(super) async fn add_examples(app: &Arc<App>, visibility: Visibility, setup: &mut Setup) {
    let formats: Vec<Format> = setup.clients.iter().map(|it| it.format).collect();
    let looking = read_blocking(app, move |app| {
        let find = |format| example(app, &visibility, format).ok().flatten();
        Ok(formats.into_iter().map(find).collect::<Vec<_>>())
    });
    let found = looking.await.unwrap_or_default();
    for (client, example) in setup.clients.iter_mut().zip(found) {
        client.example = example;
    }
}

/// Returns the name and the newest version of a package that the visitor can see.
fn example(
    app: &App,
    visibility: &Visibility,
    format: Format,
) -> Result<Option<(String, String)>, ApiError> {
    let prefix = match format {
        Format::Crate => String::new(),
        // With a scope, the first step also works for the other packages.
        Format::Npm => "npm:@".to_owned(),
        _ => format!("{}:", format.as_str()),
    };
    let mut candidates = most_used(app, format, &prefix);
    candidates.extend(first_by_name(app, format, &prefix)?);
    for id in candidates {
        let listed = list_own(app, visibility, &id)?;
        let found = listed.and_then(|it| Some((it.name, it.version?)));
        let is_short = |it: &(String, String)| it.0.len() + it.1.len() <= EXAMPLE_BYTES_MAX;
        if found.as_ref().is_some_and(is_short) && is_for_usual_client(app, &id)? {
            return Ok(found);
        }
    }
    Ok(None)
}

fn most_used(app: &App, format: Format, prefix: &str) -> Vec<PackageId> {
    let recent = app.downloads.recent();
    let first = recent.range(prefix.to_owned()..).take(COMPARED_MAX);
    let mut counted: Vec<_> = first.filter(|(id, _)| id.starts_with(prefix)).collect();
    counted.sort_by_key(|(_, count)| Reverse(**count));
    let ids = counted.iter().filter_map(|(id, _)| PackageId::parse(id).ok());
    ids.filter(|id| id.format() == format).take(TRIED_MAX).collect()
}

fn first_by_name(app: &App, format: Format, prefix: &str) -> Result<Vec<PackageId>, ApiError> {
    let seen = RefCell::new(Vec::new());
    app.cluster.read().has_package_below(prefix, |id| {
        let mut seen = seen.borrow_mut();
        seen.push(id.clone());
        Ok(seen.len() == TRIED_MAX)
    })?;
    let mut first = seen.into_inner();
    // The IDs of crates have no prefix.
    first.retain(|id| id.format() == format);
    Ok(first)
}

/// Returns false for charts and other artifacts that docker cannot pull.
fn is_for_usual_client(app: &App, id: &PackageId) -> Result<bool, ApiError> {
    let Some(image) = id.image() else {
        return Ok(true);
    };
    let Some((_, tag)) = newest_tag(&app.cluster, &image)? else {
        return Ok(false);
    };
    let stored = app.cluster.read().image_manifest(&image, &tag.digest)?;
    let artifact_type = stored.and_then(|it| it.manifest.artifact_type);
    Ok(artifact_type.is_none_or(|it| CONTAINER_TYPES.contains(&it.as_str())))
}
