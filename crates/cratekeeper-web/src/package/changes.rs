//! Owners yank versions of a package, and remove tags of an image. Both can be undone. Administrators remove versions permanently.

use axum::body::Body;
use axum::extract::Path;
use axum::response::Response;
use cratekeeper_domain::{ImageChange, ImageName, Mark, PackageId, Scope, Tag};
use cratekeeper_http::api::package::versions::marking;
use cratekeeper_http::error::ApiError;
use cratekeeper_http::request::caller::Caller;

use super::restoration::restore;
use super::{OpenPackage, storage};
use crate::admin::administrator;
use crate::form::{Form, report_change, unknown_change};
use crate::visit::Visit;
use crate::{audit, settings};

impl OpenPackage {
    /// Returns whether the visitor may yank versions, or remove tags.
    pub(super) fn may_yank(&self, visit: &Visit) -> bool {
        let visitor = visit.signed_in().filter(|_| self.head.manages);
        visitor.is_some_and(|it| it.require(Scope::Yank, Some(&self.head.id)).is_ok())
    }

    /// Returns whether the visitor may restore a tag. This is a push, which owners can reserve for pipelines.
    pub(super) fn may_restore(&self, visit: &Visit) -> bool {
        let visitor = visit.signed_in().filter(|_| self.head.manages);
        let may_push = |it: &Caller| it.require(Scope::PublishUpdate, Some(&self.head.id)).is_ok();
        !self.only_jobs_publish && visitor.is_some_and(may_push)
    }
}

/// Answers the forms of all pages about an image or a file package.
pub(crate) async fn change(visit: Visit, Path(id): Path<String>, body: Body) -> Response {
    match visit.parameter("tab").as_deref() {
        Some("settings") => settings::change(visit, Path(id), body).await,
        Some("storage") => storage::change(visit, id, body).await,
        Some("vulnerabilities") => audit::of_package(&visit, &id, Some(body)).await,
        _ => visit.respond(change_content(&visit, &id, body).await),
    }
}

/// Changes a tag or a version. The page then says what has happened.
async fn change_content(visit: &Visit, id: &str, body: Body) -> Result<Response, ApiError> {
    visit.caller()?;
    let form = visit.form(body).await?;
    let open = OpenPackage::load(visit, &PackageId::parse(id)?, None).await?;
    let changed = match open.head.id.image() {
        Some(image) => change_tag(visit, image, &form).await?,
        None => change_version(visit, &open, &form).await?,
    };
    report_change(visit, &changed)
}

/// Yanks, unyanks or removes a version. A yanked version keeps the warning that it had, so that undoing the yank brings it back.
async fn change_version(
    visit: &Visit,
    open: &OpenPackage,
    form: &Form,
) -> Result<String, ApiError> {
    let choices = [("remove", Mark::Removed), ("yank", Mark::Yanked), ("unyank", Mark::Usable)];
    let mut fields = choices.map(|(field, mark)| (form.text(field), mark)).into_iter();
    let (version, mark) =
        fields.find(|(version, _)| !version.is_empty()).ok_or_else(unknown_change)?;
    let chosen_version = open.package.versions.get(version);
    let known = chosen_version.map(|it| it.message.clone()).unwrap_or_default();
    let message = match mark {
        Mark::Removed => {
            administrator(visit)?;
            form.text("reason").trim().to_owned()
        }
        Mark::Yanked => known,
        Mark::Usable if form.text("keep") == "message" => known,
        Mark::Usable => String::new(),
    };
    let command = marking(open.head.id.clone(), version.to_owned(), mark, message)?;
    visit.caller()?.execute(command).await?;
    Ok(version.to_owned())
}

/// Removes a tag, or restores one that was removed.
async fn change_tag(visit: &Visit, image: ImageName, form: &Form) -> Result<String, ApiError> {
    let caller = visit.caller()?;
    if !form.text("restore").is_empty() {
        let tag = Tag::parse(form.text("restore"))?;
        Box::pin(restore(&visit.app, caller, &image, &tag)).await?;
        return Ok(tag.to_string());
    }
    let tag = Tag::parse(form.text("remove"))?;
    let change = ImageChange::RemoveTag { tag: tag.clone() };
    caller.execute(change.of(image)).await?;
    Ok(tag.to_string())
}
