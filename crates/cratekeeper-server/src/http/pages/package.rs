//! `/packages/{id}`: an image or a file package, with its tags or versions and its history. Crates have their own pages.

mod changes;
mod clean_up;
mod contents;
mod dependencies;
mod files;
mod history;
mod restoration;
mod tags;
mod versions;

use std::sync::Arc;

use axum::extract::{Extension, Path};
use axum::response::Response;
use cratekeeper_domain::{Format, Owner, Package, PackageId, PackageNeeds};
use cratekeeper_pages::{PackageHead, RefusedForm};
use http::{HeaderMap, Uri};

use super::contents::Inspector;
use super::visit::Visit;
use super::{badge, settings};
use crate::app::App;
use crate::http::api::package::needs::needs_of;
use crate::http::api::package::versions::recommended;
use crate::http::error::{ApiError, see_other};
use crate::http::request::lookup::{no_package, package};
use crate::http::request::owners::manages_package;
use crate::http::request::query::parameter;

pub(super) use changes::change;
pub(super) use history::is_about_blobs;

/// An image or a file package that the visitor can see.
pub(super) struct OpenPackage {
    package: Arc<Package>,
    pub(super) owners: Vec<Owner>,
    pub(super) only_jobs_publish: bool,
    pub(super) head: PackageHead,
    /// The version that the visitor has chosen, or the newest usable one. Images have none.
    shown: Option<String>,
    /// What that version needs.
    needs: PackageNeeds,
}

pub(super) async fn show(
    visit: Visit,
    Extension(inspector): Extension<Arc<Inspector>>,
    Path(id): Path<String>,
    uri: Uri,
    headers: HeaderMap,
) -> Response {
    let answer = match PackageId::parse(&id) {
        Ok(id) if id.format() == Format::Crate => see_other(&format!("/crates/{id}")),
        Ok(id) if parameter(uri.query(), "tab").as_deref() == Some("badge") => {
            return badge::of_package(&visit, &id, &headers);
        }
        Ok(id) => {
            let wanted = |key| parameter(uri.query(), key);
            match (wanted("file"), wanted("download")) {
                (Some(path), _) => files::file(&visit, &id, &uri, &path, &headers).await,
                (None, Some(name)) => files::download(&visit, &id, &uri, &name).await,
                (None, None) => return visit.answer(page(&visit, &inspector, &id, &uri).await),
            }
        }
        Err(rejection) => Err(rejection.into()),
    };
    answer.unwrap_or_else(|error| visit.answer(Err(error)))
}

async fn page(
    visit: &Visit,
    inspector: &Arc<Inspector>,
    id: &PackageId,
    uri: &Uri,
) -> Result<String, ApiError> {
    let open = || OpenPackage::load(visit, id);
    match (parameter(uri.query(), "tab").as_deref(), id.image()) {
        (Some("history"), _) => history::page(visit, open()?, uri).await,
        (Some("settings"), _) => {
            settings::page(visit, id.as_str(), uri, RefusedForm::default()).await
        }
        (Some("contents"), Some(image)) => {
            contents::page(visit, inspector, open()?, image, uri).await
        }
        (Some("clean-up"), Some(image)) => clean_up::page(visit, open()?, image, uri).await,
        (_, Some(image)) => tags::page(visit, inspector, open()?, image, uri).await,
        (_, None) => versions::page(visit, inspector, open()?, uri).await,
    }
}

impl OpenPackage {
    pub(super) fn load(visit: &Visit, id: &PackageId) -> Result<OpenPackage, ApiError> {
        // Crates have pages and forms of their own.
        if id.format() == Format::Crate {
            return Err(no_package(id));
        }
        let (app, visitor) = (&visit.app, visit.signed_in());
        let known = package(app, &app.visibility(visitor), id)?;
        let only_jobs_publish = known.ownership.only_jobs_publish;
        let owners = known.ownership.owners.clone();
        let access = app.cluster.access();
        let limit = access.limit_of(id);
        let mut open = OpenPackage {
            head: PackageHead {
                id: id.clone(),
                version: None,
                readers: limit.map(|limit| limit.readers.clone()),
                manages: visitor.is_some_and(|it| manages_package(app, it, id, &owners)),
                versions: known.versions.len(),
                dependencies: 0,
            },
            package: known,
            owners: owners.into_iter().collect(),
            only_jobs_publish,
            shown: None,
            needs: PackageNeeds::default(),
        };
        open.choose(app, None)?;
        Ok(open)
    }

    /// Shows this version, or the newest one.
    fn choose(&mut self, app: &App, version: Option<String>) -> Result<(), ApiError> {
        let (id, package) = (&self.head.id, Arc::clone(&self.package));
        let shown = match &version {
            Some(version) => {
                let equal = package.equal_versions(id.format(), version);
                let (known, _) = equal.first().ok_or_else(|| {
                    let what = id.in_words();
                    ApiError::missing(format!("{what} has no version `{version}`"))
                })?;
                Some(*known)
            }
            None => recommended(&app.cluster, id, &package)?,
        };
        let available = shown.and_then(|version| package.available(version));
        let needs = available.map(|known| needs_of(&app.cluster, id.format(), known));
        self.needs = needs.transpose()?.unwrap_or_default();
        self.head.dependencies = self.needs.packages.len();
        self.head.version = version;
        self.shown = shown.map(str::to_owned);
        Ok(())
    }
}
