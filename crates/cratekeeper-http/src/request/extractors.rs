//! Extractors for callers with certain rights: to read, to edit the policy, or to administrate the registry.

use std::convert::Infallible;
use std::sync::Arc;

use axum::extract::FromRequestParts;
use cratekeeper_domain::Scope;
use cratekeeper_services::app::{App, ReadAccess};
use http::request::Parts;

use crate::error::ApiError;
use crate::request::caller::Caller;
use crate::request::contact::check_administration;

/// A caller that may read. Depending on the configuration, this is every client, or only one with a token that has the scope `read`.
pub struct Reader;

impl FromRequestParts<Arc<App>> for Reader {
    type Rejection = ApiError;

    async fn from_request_parts(parts: &mut Parts, app: &Arc<App>) -> Result<Reader, ApiError> {
        if app.settings.read_access == ReadAccess::Authenticated {
            Caller::identify(parts, app).await?.may_read()?;
        }
        Ok(Reader)
    }
}

/// Like [`KnownReader`], but the scope `policy` is enough, too.
pub struct ReaderOrEditor(pub Option<Caller>);

impl FromRequestParts<Arc<App>> for ReaderOrEditor {
    type Rejection = ApiError;

    async fn from_request_parts(
        parts: &mut Parts,
        app: &Arc<App>,
    ) -> Result<ReaderOrEditor, ApiError> {
        if app.settings.read_access == ReadAccess::Public {
            let KnownReader(caller) = KnownReader::from_request_parts(parts, app).await?;
            return Ok(ReaderOrEditor(caller));
        }
        let caller = Caller::identify(parts, app).await?;
        if caller.require(Scope::Policy, None).is_err() {
            caller.may_read()?;
        }
        Ok(ReaderOrEditor(Some(caller)))
    }
}

/// Like [`Reader`], but also identifies the caller. If reading is public, an invalid token counts as none.
pub struct KnownReader(pub Option<Caller>);

impl FromRequestParts<Arc<App>> for KnownReader {
    type Rejection = ApiError;

    async fn from_request_parts(
        parts: &mut Parts,
        app: &Arc<App>,
    ) -> Result<KnownReader, ApiError> {
        let caller = Caller::identify(parts, app).await;
        if app.settings.read_access == ReadAccess::Public {
            let in_force = caller.ok().filter(|caller| caller.authenticate().is_ok());
            return Ok(KnownReader(in_force));
        }
        let caller = caller?;
        caller.may_read()?;
        Ok(KnownReader(Some(caller)))
    }
}

/// URL at which the client reaches the registry, for answers that must contain a complete one.
pub(crate) struct UrlHere(pub(crate) String);

impl FromRequestParts<Arc<App>> for UrlHere {
    type Rejection = Infallible;

    async fn from_request_parts(parts: &mut Parts, app: &Arc<App>) -> Result<UrlHere, Infallible> {
        let url = app.settings.url_for(&parts.uri, &parts.headers);
        Ok(UrlHere(url.to_owned()))
    }
}

/// A caller whose token has the scope `admin`.
pub struct Admin(pub Caller);

impl FromRequestParts<Arc<App>> for Admin {
    type Rejection = ApiError;

    async fn from_request_parts(parts: &mut Parts, app: &Arc<App>) -> Result<Admin, ApiError> {
        let caller = Caller::identify(parts, app).await?;
        caller.require(Scope::Admin, None)?;
        check_administration(app)?;
        Ok(Admin(caller))
    }
}

/// A caller whose token has the scope `policy`.
pub(crate) struct PolicyEditor(pub(crate) Caller);

impl FromRequestParts<Arc<App>> for PolicyEditor {
    type Rejection = ApiError;

    async fn from_request_parts(
        parts: &mut Parts,
        app: &Arc<App>,
    ) -> Result<PolicyEditor, ApiError> {
        let caller = Caller::identify(parts, app).await?;
        caller.require(Scope::Policy, None)?;
        Ok(PolicyEditor(caller))
    }
}

/// A caller whose token has the scope `admin` according to the data of this node, even if that is outdated. This is enough to
/// inspect the node itself and to purge its log, which matters most when it has lost contact or has a full disk.
pub(crate) struct Operator;

impl FromRequestParts<Arc<App>> for Operator {
    type Rejection = ApiError;

    async fn from_request_parts(parts: &mut Parts, app: &Arc<App>) -> Result<Operator, ApiError> {
        let caller = Caller::identify_here(parts, app).await?;
        caller.require(Scope::Admin, None)?;
        Ok(Operator)
    }
}
