//! Requests of an import to the registry that it copies. They have the rules for hosts and proxies of all others, but the caller paces them.

use std::time::Duration;

use futures::future::BoxFuture;
use reqwest::header::{AUTHORIZATION, HeaderMap};
use reqwest::{Method, Response, StatusCode};
use tokio::time::timeout;
use url::Url;

use crate::client::{Upstream, is_not_public, redirect_target, unavailable};
use crate::fault::Fault;
use crate::hosts::Route;
use crate::tarball::modified_ms;

/// A registry can need minutes for a page of all its files.
const HEAD_TIMEOUT: Duration = Duration::from_secs(3 * 60);
const REDIRECTS_MAX: usize = 5;

#[derive(Debug, Clone)]
pub struct OldRequest {
    pub url: Url,
    pub headers: HeaderMap,
    /// With a body, it is a POST.
    pub body: Option<String>,
}

/// A response with any status, whose body is still being received.
pub struct OldResponse {
    pub response: Response,
    /// Whether the host that has answered had received the token.
    pub with_token: bool,
    pub modified_ms: Option<u64>,
}

impl Upstream {
    /// Sends a request once, and follows redirects. Only a configured host gets the token, and only until it redirects to another one.
    pub fn ask<'a>(&'a self, request: &'a OldRequest) -> BoxFuture<'a, Result<OldResponse, Fault>> {
        Box::pin(async move {
            let answered = timeout(HEAD_TIMEOUT, Box::pin(self.ask_in_time(request))).await;
            answered.map_err(|_| {
                let cause = format!("no response within {HEAD_TIMEOUT:?}");
                unavailable(self.shared.hints.wrap(request.url.as_str(), cause))
            })?
        })
    }

    async fn ask_in_time(&self, first: &OldRequest) -> Result<OldResponse, Fault> {
        let (mut url, mut body) = (first.url.clone(), first.body.clone());
        let (named, mut token) = (url.origin(), self.token(&url).await?);
        for _ in 0..=REDIRECTS_MAX {
            let client = match self.shared.hosts.route(&url) {
                Some(Route::Configured) => &self.shared.configured,
                Some(Route::Public) => &self.shared.public,
                None => return Err(self.forbidden(&url, &first.url)),
            };
            let mut request = match &body {
                Some(body) => client.request(Method::POST, url.clone()).body(body.clone()),
                None => client.request(Method::GET, url.clone()),
            };
            token = token.filter(|_| url.origin() == named);
            if let Some(token) = &token {
                request = request.header(AUTHORIZATION, token);
            }
            let response = match request.headers(first.headers.clone()).send().await {
                Ok(response) => response,
                Err(error) if is_not_public(&error) => return Err(self.forbidden(&url, &first.url)),
                Err(error) => {
                    let cause = self.shared.hints.wrap(url.as_str(), error.without_url());
                    return Err(unavailable(cause));
                }
            };
            let Some(target) = redirect_target(&url, &response)? else {
                return Ok(OldResponse {
                    modified_ms: modified_ms(response.headers()),
                    with_token: token.is_some(),
                    response,
                });
            };
            let keeps_method = matches!(
                response.status(),
                StatusCode::TEMPORARY_REDIRECT | StatusCode::PERMANENT_REDIRECT
            );
            (url, body) = (target, body.filter(|_| keeps_method));
        }
        Err(Fault::Unusable(format!("the upstream redirects more than {REDIRECTS_MAX} times")))
    }

    fn forbidden(&self, url: &Url, first: &Url) -> Fault {
        let fault = Fault::forbidden(url, self.shared.advice);
        if url == first {
            return fault;
        }
        let setting = self.shared.advice.token_file;
        Fault::Unusable(format!("{fault}. If that host has a login page, check {setting} instead"))
    }
}
