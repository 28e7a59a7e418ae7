//! Who pulls and pushes. Most clients first send no token, and send theirs only after a 401.

use std::sync::Arc;

use axum::extract::FromRequestParts;
use cratekeeper_domain::{ContentDigest, ImageChange, ImageName, Rejection, Scope, Visibility};
use cratekeeper_services::app::{App, ReadAccess};
use cratekeeper_store::new_object_id;
use http::request::Parts;

use super::ImageRequest;
use crate::error::ApiError;
use crate::request::caller::{Caller, visibility_for};
use crate::request::credential::sent_secret;
use crate::request::probe::end_probe;

/// What clients without a password get instead of a token. Some cannot read without one.
pub(super) const ANONYMOUS: &str = "anonymous";

/// A client that may read.
pub(super) struct Reader {
    pub(super) caller: Option<Caller>,
    pub(super) visibility: Visibility,
}

impl Reader {
    pub(super) async fn identify(head: &mut Parts, app: &Arc<App>) -> Result<Reader, ApiError> {
        let caller = if is_welcome_without_token(head, app) {
            None
        } else {
            let caller = identify(head, app).await?;
            caller.authenticate()?;
            if app.settings.read_access == ReadAccess::Authenticated {
                caller.require(Scope::Read, None)?;
            }
            Some(caller)
        };
        Ok(Reader { visibility: visibility_for(app, caller.as_ref()), caller })
    }
}

impl ImageRequest {
    pub(super) async fn reader(&mut self) -> Result<Reader, ApiError> {
        let reader = Reader::identify(&mut self.head, &self.app).await?;
        end_probe(&self.head.uri, &self.head.headers)?;
        Ok(reader)
    }

    pub(super) async fn caller(&mut self) -> Result<Caller, ApiError> {
        identify(&mut self.head, &self.app).await
    }

    /// Returns the caller if it may push to this image, so that others do not send anything in vain. The leader checks each change again.
    pub(super) async fn pusher(&mut self) -> Result<Caller, ApiError> {
        let caller = self.caller().await?;
        may_push(&caller, &self.image).await?;
        Ok(caller)
    }
}

/// Fails unless the caller may push to this image.
pub async fn may_push(caller: &Caller, image: &ImageName) -> Result<(), ApiError> {
    let any_blob = ImageChange::AddBlob {
        digest: ContentDigest::Sha256([0; 32]),
        bytes: 0,
        object: new_object_id(),
    };
    caller.dry_run(any_blob.of(image.clone())).await?;
    Ok(())
}

pub(super) async fn identify(head: &mut Parts, app: &Arc<App>) -> Result<Caller, ApiError> {
    match sent_secret(&head.headers) {
        Some(secret) if secret != ANONYMOUS => Caller::from_request_parts(head, app).await,
        _ => Err(needs_token(head, app)),
    }
}

/// Returns whether this client has no token and needs none to read.
pub(super) fn is_welcome_without_token(head: &Parts, app: &App) -> bool {
    let has_none = sent_secret(&head.headers).is_none_or(|secret| secret == ANONYMOUS);
    has_none && app.settings.read_access == ReadAccess::Public
}

pub(super) fn needs_token(head: &Parts, app: &App) -> ApiError {
    let url = &app.settings.public_url;
    // Clients keep a password for each host.
    let here = app.settings.url_for(&head.uri, &head.headers);
    let host = here.split_once("://").map_or(here, |(_, host)| host);
    let sentence = format!(
        "this needs a token: see {url}/me for how to get one, then run `docker login {host}` with any user name and the token as password"
    );
    Rejection::unauthenticated(sentence).into()
}
