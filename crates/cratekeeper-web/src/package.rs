//! `/packages/{id}`: the tabs of an image or a file package. Those of crates are at `/crates/{name}`.

mod changes;
mod clean_up;
mod code;
mod contents;
mod dependencies;
pub(super) mod dependents;
mod diff;
mod files;
mod head;
pub(super) mod history;
mod overview;
mod restoration;
mod retention;
mod storage;
mod tags;
pub(super) mod usage;
pub(super) mod versions;

use axum::extract::Path;
use axum::response::Response;
pub(super) use changes::change;
use cratekeeper_domain::{Format, ImageName, PackageId};
use cratekeeper_http::error::{ApiError, see_other};
use cratekeeper_pages::RefusedForm;
pub(super) use head::{OpenPackage, bare_head, current_version};
pub(super) use history::is_about_blobs;
pub(super) use overview::{Overview, command_elements};

use super::visit::Visit;
use super::{audit, badge, settings};

pub(super) async fn show(visit: Visit, Path(id): Path<String>) -> Response {
    visit.respond(Box::pin(answer(&visit, &id)).await)
}

async fn answer(visit: &Visit, address: &str) -> Result<Response, ApiError> {
    let id = PackageId::parse(address)?;
    let wanted = |key| visit.parameter(key);
    if id.format() == Format::Crate {
        return see_other(&format!("/crates/{id}"));
    }
    let tab = match wanted("tab") {
        Some(tab) => tab,
        // The list was once the first tab of images and of Maven artifacts.
        None if wanted("before").is_some() => "versions".to_owned(),
        None if id.image().is_some() && !visit.done().is_empty() => "versions".to_owned(),
        None => String::new(),
    };
    let page = match (tab.as_str(), wanted("file"), wanted("download"), id.image()) {
        ("badge", ..) => return badge::of_package(visit, &id),
        ("vulnerabilities", ..) => return Ok(audit::of_package(visit, address, None).await),
        (_, Some(path), ..) => return files::file(visit, &id, &path).await,
        (_, _, Some(name), _) => return files::download(visit, &id, &name).await,
        ("settings", ..) => settings::page(visit, id.as_str(), RefusedForm::default()).await,
        (.., Some(image)) => of_image(visit, image, &tab).await,
        (.., None) => return of_file_package(visit, &id, &tab).await,
    };
    Ok(visit.answer(page))
}

async fn of_image(visit: &Visit, image: ImageName, tab: &str) -> Result<String, ApiError> {
    // The history of a tag remains after its removal.
    let tag = visit.parameter("tag").filter(|_| tab != "history");
    let mut open = OpenPackage::load(visit, &image.id(), tag.as_deref()).await?;
    if !tab.is_empty() {
        tags::try_to_describe(visit, &mut open.head, &image).await?;
    }
    if matches!(tab, "" | "versions") {
        open.add_retention(&visit.app, !tab.is_empty()).await?;
    }
    match tab {
        "versions" => tags::page(visit, open, image).await,
        "contents" => contents::page(visit, open, image).await,
        "history" => {
            let may_restore = open.may_restore(visit);
            history::page(visit, open.head, may_restore).await
        }
        "storage" => storage::page(visit, open, RefusedForm::default()).await,
        _ => tags::overview(visit, open, image).await,
    }
}

async fn of_file_package(visit: &Visit, id: &PackageId, tab: &str) -> Result<Response, ApiError> {
    let version = visit.parameter("version");
    let mut open = OpenPackage::load(visit, id, version.as_deref()).await?;
    open.head.dependents = usage::count(visit, id).await;
    if matches!(tab, "" | "versions") {
        open.add_retention(&visit.app, !tab.is_empty()).await?;
    }
    let page = match tab {
        "changes" | "dependencies" | "dependents" if id.format().facts().is_opaque => {
            overview::page(visit, open).await
        }
        "versions" => versions::page(visit, open).await,
        "changes" => return diff::show(visit, open).await,
        "dependencies" => dependencies::page(visit, open).await,
        "dependents" if visit.parameter("as").as_deref() == Some("csv") => {
            return dependents::file(visit, id).await;
        }
        "dependents" => dependents::page(visit, open.head).await,
        "files" => return code::show(visit, open).await,
        "history" => history::page(visit, open.head, false).await,
        "storage" => storage::page(visit, open, RefusedForm::default()).await,
        _ => overview::page(visit, open).await,
    };
    Ok(visit.answer(page))
}
