//! Who opens documentation, and which crates they can see.

use std::sync::Arc;

use axum::extract::FromRequestParts;
use axum::response::{IntoResponse, Response};
use cratekeeper_cluster::CrateSummary;
use cratekeeper_domain::{CrateName, StoredDocs, Visibility};
use cratekeeper_http::cargo::documentation::{NEEDS_OWN_HOST, must_be_shown};
use cratekeeper_http::error::ApiError;
use cratekeeper_http::request::caller::visibility_for;
use cratekeeper_http::request::lookup::crates;
use cratekeeper_http::request::read_blocking::read_blocking;
use cratekeeper_services::app::{App, ReadAccess};
use http::request::Parts;

use super::own_host;
use crate::PageState;

/// Someone who opens documentation.
pub(super) struct DocsReader {
    pub(super) app: Arc<App>,
    visibility: Visibility,
}

impl FromRequestParts<Arc<PageState>> for DocsReader {
    type Rejection = Response;

    async fn from_request_parts(
        parts: &mut Parts,
        pages: &Arc<PageState>,
    ) -> Result<DocsReader, Response> {
        let app = &pages.app;
        let caller = match (app.settings.read_access, &app.settings.docs_url) {
            (ReadAccess::Public, _) => None,
            (ReadAccess::Authenticated, Some(_)) => Some(own_host::reader(parts, app).await?),
            // Browsers send no cookies for pages that they isolate.
            (ReadAccess::Authenticated, None) => {
                return Err(ApiError::missing(NEEDS_OWN_HOST).into_response());
            }
        };
        Ok(DocsReader { app: Arc::clone(app), visibility: visibility_for(app, caller.as_ref()) })
    }
}

impl DocsReader {
    /// Returns the documentation of a version.
    pub(super) fn docs(&self, name: &str, version: &str) -> Result<StoredDocs, ApiError> {
        let docs = crates::docs(&self.app, &self.visibility, name, version)?;
        self.may_show(&CrateName::parse(name)?)?;
        Ok(docs)
    }

    /// Fails if documentation of the crate cannot be shown. It may have had no reading limit when the documentation was stored.
    pub(super) fn may_show(&self, krate: &CrateName) -> Result<(), ApiError> {
        let shown = must_be_shown(&self.app, krate);
        shown.map_err(|rejection| ApiError::missing(rejection.sentence))
    }

    /// Returns a crate, whichever spelling of its name is used.
    pub(super) async fn krate(&self, name: &str) -> Result<CrateSummary, ApiError> {
        let visibility = self.visibility.clone();
        let name = name.to_owned();
        read_blocking(&self.app, move |app| crates::summary(app, &visibility, &name)).await
    }
}
