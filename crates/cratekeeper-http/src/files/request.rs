//! Requests of clients such as pip and npm: who has sent them, and what that caller can see.

use std::mem::take;
use std::sync::Arc;

use axum::extract::{Extension, FromRequestParts};
use cratekeeper_domain::{Format, PackageId, Rejection, Scope, Visibility};
use cratekeeper_formats::npm::tarball_url::{Layout, Tarballs};
use cratekeeper_services::addresses::{OldAddress, OldRequest, TrailingSlash};
use cratekeeper_services::app::{App, ReadAccess};
use cratekeeper_services::listen::EmptySegment;
use http::header::AUTHORIZATION;
use http::request::Parts;
use http::{HeaderMap, Method, Uri};

use super::Shared;
use crate::error::ApiError;
use crate::request::caller::{Caller, visibility_for};
use crate::request::client_address::ClientAddress;
use crate::request::credential::sent_secret;
use crate::request::downloader::note_use;
use crate::request::old_address::{OldToken, old_token};
use crate::request::probe::end_probe;
use crate::request::refusal::Requester;

/// A request about packages, without its body. It takes the headers of a read, so later extractors find none.
pub(crate) struct PackageRequest {
    pub app: Arc<App>,
    pub method: Method,
    pub uri: Uri,
    pub headers: HeaderMap,
    /// Whether the path had a slash at its end.
    pub(super) has_trailing_slash: bool,
    /// Whether the path had two slashes in a row.
    pub(super) has_empty_segment: bool,
    /// For a plain file in a folder of a version: the package that its path could also name. Tokens for that can read the file.
    pub(super) inner_package: Option<PackageId>,
    pub(super) shared: Arc<Shared>,
    /// The old address to which the client has sent it, if any.
    pub(super) old_address: Option<Arc<OldAddress>>,
    /// `None` if the client has sent no token, or an old one.
    caller: Option<Caller>,
    old_token: Option<OldToken>,
    address: Option<ClientAddress>,
}

impl FromRequestParts<Arc<App>> for PackageRequest {
    type Rejection = ApiError;

    async fn from_request_parts(
        parts: &mut Parts,
        app: &Arc<App>,
    ) -> Result<PackageRequest, ApiError> {
        let shared = Extension::<Arc<Shared>>::from_request_parts(parts, app).await;
        let Extension(shared) =
            shared.map_err(|error| ApiError::broken("packages are not set up", error))?;
        let old = parts.extensions.get::<OldRequest>();
        let old_address = old.map(|old| Arc::clone(&old.address));
        let old_token = match &old_address {
            Some(address) => old_token(app, address, parts).await?,
            None => None,
        };
        let caller = match sent_secret(&parts.headers).filter(|_| old_token.is_none()) {
            Some(_) => Some(Caller::from_request_parts(parts, app).await?),
            None => None,
        };
        // The extractor of a body needs the headers, too.
        let headers =
            if parts.method.is_safe() { take(&mut parts.headers) } else { parts.headers.clone() };
        Ok(PackageRequest {
            app: Arc::clone(app),
            method: parts.method.clone(),
            uri: parts.uri.clone(),
            headers,
            has_trailing_slash: parts.extensions.get::<TrailingSlash>().is_some(),
            has_empty_segment: parts.extensions.get::<EmptySegment>().is_some(),
            inner_package: None,
            shared,
            old_address,
            caller,
            old_token,
            address: parts.extensions.get().copied(),
        })
    }
}

impl PackageRequest {
    /// Returns who wants to change something. Whether they may do that is decided by the leader.
    pub(crate) fn caller(&self) -> Result<&Caller, ApiError> {
        let caller = self.caller.as_ref().ok_or_else(|| self.needs_token())?;
        caller.authenticate()?;
        Ok(caller)
    }

    /// Returns what the client can see, if it may read.
    pub(crate) fn reader(&self) -> Result<Visibility, ApiError> {
        match &self.caller {
            Some(caller) => {
                caller.authenticate()?;
                if self.app.settings.read_access == ReadAccess::Authenticated {
                    caller.require(Scope::Read, None)?;
                }
            }
            None if self.old_token == Some(OldToken::Reads) => {}
            None if self.app.settings.read_access == ReadAccess::Authenticated => {
                return Err(self.needs_token());
            }
            None => {}
        }
        end_probe(&self.uri, &self.headers)?;
        let visibility = visibility_for(&self.app, self.caller.as_ref());
        Ok(match &self.inner_package {
            Some(id) => visibility.inside(id),
            None => visibility,
        })
    }

    /// Returns the URL at which the client reaches the registry.
    pub(super) fn url(&self) -> &str {
        self.app.settings.url_for(&self.uri, &self.headers)
    }

    /// Returns the URL for links in lists. Clients only send their credentials to the address that they know.
    pub(super) fn url_in_lists(&self) -> &str {
        let old = self.old_address.as_deref();
        let of_python = old.filter(|old| old.format == Format::Pypi);
        of_python.map_or(self.url(), |old| old.url.as_str())
    }

    /// The same for npm.
    pub(super) fn tarballs(&self) -> Tarballs {
        let (url, layout) = match &self.old_address {
            Some(old) => (old.url.clone(), old.layout),
            None => (format!("{}/npm", self.url()), Layout::Usual),
        };
        Tarballs { url, layout }
    }

    /// Returns the URL of the old address, or an empty text. Documents differ by it, even if it is the same as our own.
    pub(super) fn old_url(&self) -> &str {
        self.old_address.as_deref().map_or("", |old| &old.url)
    }

    /// Returns who has sent the request. [`PackageRequest::reader`] checks what they may read.
    pub(crate) fn sender(&self) -> Option<&Caller> {
        self.caller.as_ref()
    }

    pub(super) fn requester(&self) -> Requester<'_> {
        Requester { app: &self.app, caller: self.sender(), address: self.address }
    }

    /// Notes that a build needs a version without downloading it, so that retention keeps it.
    pub(super) fn note_use(&self, id: &PackageId, version: &str) {
        note_use(&self.app, self.sender(), id, version);
    }

    /// For clients that send their token only after a 401. If a reading limit could hide packages of this format, those without a token get this
    /// answer for everything that is missing. So it does not reveal what exists.
    pub(crate) fn or_ask_for_token(&self, error: ApiError, format: Format) -> ApiError {
        let can_be_hidden = self.app.cluster.access().limits_format(format);
        // Maven fails if an old token is refused, but asks its next repository if a file is missing.
        let has_token = self.caller.is_some() || self.old_token.is_some();
        if error.is_missing() && !has_token && can_be_hidden {
            return self.needs_token();
        }
        error
    }

    fn needs_token(&self) -> ApiError {
        let url = &self.app.settings.public_url;
        let sentence = if self.old_token.is_some() {
            format!(
                "the registry has moved, and this needs one of its new tokens: get one at {url}/me, and use it instead of the old one"
            )
        } else if self.headers.contains_key(AUTHORIZATION) {
            format!(
                "the password is empty; set the variable that should contain your token, or get one at {url}/me"
            )
        } else {
            format!(
                "this needs a token: see {url}/me for how to get one, then use it as the password with any user name"
            )
        };
        Rejection::unauthenticated(sentence).into()
    }
}
