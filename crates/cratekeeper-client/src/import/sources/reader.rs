//! Sends all requests of the sources: with the token, again after a failure, and with limits. It recognizes login pages.

use std::path::PathBuf;
use std::time::Duration;

use anyhow::{Context, anyhow, ensure};
use bytes::Bytes;
use cratekeeper_base::{CaCertificates, is_tls_error, with_causes};
use cratekeeper_domain::{Format, decode_lossy, shown};
use cratekeeper_upstream::{
    Audience, Fault, OldRequest, OldResponse, Options, Postponement, Upstream, retry_after,
};
use reqwest::header::{ACCEPT, CONTENT_TYPE, HeaderMap, HeaderValue, RETRY_AFTER};
use reqwest::{Response, StatusCode};
use serde::de::DeserializeOwned;
use time::OffsetDateTime;
use tokio::time::timeout;
use url::{Position, Url};

use super::paging::ChangedList;
use crate::client::status_hint;
use crate::import::faults::{in_words, patient, unreadable};

pub(super) const JSON: &str = "application/json";
pub(super) const ANYTHING: &str = "*/*";
/// Larger than any node can store.
pub(super) const FILE_BYTES_MAX: u64 = 256 << 30;
/// Maximum size of a list, or of a page of one.
const LIST_BYTES_MAX: usize = 256 << 20;
/// Maximum time between two chunks.
const CHUNK_TIMEOUT: Duration = Duration::from_secs(60);
/// Time between two attempts, unless the registry names one.
const PAUSE: Duration = Duration::from_secs(5);

/// How the old registry is reached.
#[derive(Debug, Clone, Default)]
pub(in crate::import) struct Access {
    /// Contains a token, `USER:PASSWORD`, or the value of the header.
    pub(in crate::import) token_file: Option<PathBuf>,
    /// Other hosts that get the token, and may have private addresses.
    pub(in crate::import) hosts: Vec<String>,
    pub(in crate::import) ca_certificates: CaCertificates,
}

pub(super) struct Reader {
    upstream: Upstream,
    access: Access,
    pub(super) changed: ChangedList,
}

pub(super) struct Answer {
    /// After all redirects.
    pub(super) url: Url,
    pub(super) headers: HeaderMap,
    pub(super) body: Vec<u8>,
    with_token: bool,
}

/// A status that is no answer to the request.
#[derive(Debug, thiserror::Error)]
#[error("the old registry returned {status}{advice}")]
struct Refused {
    status: StatusCode,
    advice: String,
}

impl Reader {
    pub(super) fn new(base: &Url, access: &Access) -> anyhow::Result<Reader> {
        Ok(Reader {
            // For this format, a token file can also contain a user and a password.
            upstream: access.connect(Format::Maven, base.as_str(), FILE_BYTES_MAX)?,
            access: access.clone(),
            changed: ChangedList::new(),
        })
    }

    pub(super) fn without_token(&self, base: &Url) -> anyhow::Result<Reader> {
        let access = Access { token_file: None, ..self.access.clone() };
        Reader::new(base, &access)
    }

    pub(super) fn has_token(&self) -> bool {
        self.access.token_file.is_some()
    }

    /// Returns `None` if the registry has nothing at this URL.
    pub(super) async fn get(
        &self,
        url: &Url,
        accept: &'static str,
    ) -> anyhow::Result<Option<Answer>> {
        let answer = self.receive(&request(url, accept), whole).await?;
        if answer.as_ref().is_some_and(|it| asks_for_password(&it.body)) {
            return Err(self.login_page(url));
        }
        Ok(answer)
    }

    pub(super) async fn json<T: DeserializeOwned>(&self, url: &Url) -> anyhow::Result<T> {
        self.json_if_found(url).await?.ok_or_else(|| missing(url))
    }

    pub(super) async fn json_if_found<T: DeserializeOwned>(
        &self,
        url: &Url,
    ) -> anyhow::Result<Option<T>> {
        let answer = self.get(url, JSON).await?;
        answer.map(|it| self.parse(url, &it)).transpose()
    }

    /// Sends a text, and parses the answer.
    pub(super) async fn post_json<T: DeserializeOwned>(
        &self,
        url: &Url,
        body: String,
    ) -> anyhow::Result<T> {
        let mut request = request(url, JSON);
        let content_type = HeaderValue::from_static("text/plain");
        request.headers.insert(CONTENT_TYPE, content_type);
        request.body = Some(body);
        let answer = self.receive(&request, whole).await?;
        self.parse(url, &answer.ok_or_else(|| missing(url))?)
    }

    /// Parses the JSON that has come from `url`.
    pub(super) fn parse<T: DeserializeOwned>(
        &self,
        url: &Url,
        answer: &Answer,
    ) -> anyhow::Result<T> {
        self.must_be_no_page(url, answer)?;
        self.must_have_sent_token(url, answer)?;
        serde_json::from_slice(&answer.body).map_err(|error| {
            let problem = shown(&error.to_string());
            anyhow!("invalid answer from {}: {problem}", named(url))
        })
    }

    /// Many registries answer strangers, too, with a shorter list.
    pub(super) fn must_have_sent_token(&self, url: &Url, answer: &Answer) -> anyhow::Result<()> {
        ensure!(
            answer.with_token || !self.has_token(),
            "cannot read {}: it redirects to {:.200}, which does not get the token, and would hide private packages. Write that host in the URL of the source",
            named(url),
            answer.url.origin().ascii_serialization()
        );
        Ok(())
    }

    /// Fails for HTML, where a protocol has none.
    pub(super) fn must_be_no_page(&self, url: &Url, answer: &Answer) -> anyhow::Result<()> {
        if is_html(&answer.body) {
            return Err(self.login_page(url));
        }
        Ok(())
    }

    /// Sends a request until `read` has received the body of a 200. Returns `None` if the registry has nothing at this URL.
    pub(super) async fn receive<T>(
        &self,
        request: &OldRequest,
        read: impl AsyncFn(OldResponse) -> Result<T, Fault>,
    ) -> anyhow::Result<Option<T>> {
        let attempt = async || {
            let answer = match self.upstream.ask(request).await {
                // Waiting does not repair a certificate.
                Err(fault) if is_tls_error(&with_causes(&fault)) => {
                    return Ok(Err(unreadable(fault)));
                }
                answered => answered?,
            };
            match answer.response.status().as_u16() {
                200 => Ok(Ok(read(answer).await?)),
                404 | 410 => Err(Fault::Missing),
                429 | 500 | 502..=599 => Err(self.postponed(&answer)),
                _ => Ok(Err(self.refused(&answer).into())),
            }
        };
        let error = match Box::pin(patient(attempt)).await {
            Ok(Ok(received)) => return Ok(Some(received)),
            Err(Fault::Missing) => return Ok(None),
            Ok(Err(error)) => error,
            Err(Fault::Unavailable { retry_after, cause }) => match cause.downcast::<Refused>() {
                Ok(refused) => anyhow::Error::new(*refused),
                Err(cause) => unreadable(Fault::Unavailable { retry_after, cause }),
            },
            Err(fault) => anyhow!(in_words(&fault)),
        };
        Err(error).with_context(|| format!("cannot read {}", named(&request.url)))
    }

    pub(super) fn login_page(&self, url: &Url) -> anyhow::Error {
        let advice = if self.has_token() {
            "Check the token in `--from-token-file`"
        } else {
            "Name a file with a token in `--from-token-file`"
        };
        anyhow!(
            "cannot read {}: the old registry returned a web page, probably a login page. {advice}, and check the URL",
            named(url)
        )
    }

    fn refused(&self, answer: &OldResponse) -> Refused {
        let (status, url) = (answer.response.status(), answer.response.url());
        let advice = match status.as_u16() {
            401 | 403 if answer.with_token => {
                ". Check `--from-token-file`: it contains a token, or `USER:PASSWORD`".to_owned()
            }
            401 | 403 if self.has_token() => format!(
                ". The token was not sent to {:.200}. It goes only to the source and to hosts in `--host`, and follows no redirect to another host",
                url.origin().ascii_serialization()
            ),
            401 | 403 => {
                ". Name a file with a token, or with `USER:PASSWORD`, in `--from-token-file`"
                    .to_owned()
            }
            _ => String::new(),
        };
        Refused { status, advice: format!("{advice}{}", status_hint(status, url)) }
    }

    fn postponed(&self, answer: &OldResponse) -> Fault {
        let header = answer.response.headers().get(RETRY_AFTER);
        let wanted =
            header.and_then(|it| retry_after(it.to_str().ok()?, OffsetDateTime::now_utc()));
        let (pause, cause) = match answer.response.status().as_u16() {
            429 => (PAUSE, Postponement::Throttled.into()),
            // It usually concerns only this URL, and lasts.
            500 => (Duration::ZERO, self.refused(answer).into()),
            _ => (PAUSE, self.refused(answer).into()),
        };
        Fault::Unavailable { retry_after: wanted.unwrap_or(pause), cause }
    }
}

impl Access {
    /// Validates the options. Sends no requests.
    pub(in crate::import) fn connect(
        &self,
        format: Format,
        index: &str,
        tarball_bytes_max: u64,
    ) -> anyhow::Result<Upstream> {
        Ok(Upstream::new(&Options {
            audience: Audience::Importer,
            format,
            token_file: self.token_file.clone(),
            hosts: self.hosts.clone(),
            ca_certificates: self.ca_certificates.clone(),
            tarball_bytes_max,
            ..Options::for_crates(index, "cratekeeper import")
        })?)
    }
}

/// Returns the status with which the old registry has refused a request. `None` for all other errors.
pub(super) fn status(error: &anyhow::Error) -> Option<StatusCode> {
    Some(error.downcast_ref::<Refused>()?.status)
}

/// Returns whether other requests can succeed after this error.
pub(super) fn concerns_one_url(error: &anyhow::Error) -> bool {
    status(error).is_some_and(|status| !matches!(status.as_u16(), 401 | 407 | 502..))
}

pub(super) fn request(url: &Url, accept: &'static str) -> OldRequest {
    OldRequest {
        url: url.clone(),
        headers: HeaderMap::from_iter([(ACCEPT, HeaderValue::from_static(accept))]),
        body: None,
    }
}

pub(super) fn missing(url: &Url) -> anyhow::Error {
    anyhow!(
        "cannot read {}: the old registry has nothing there. Check the kind and the URL of the source, and the token",
        named(url)
    )
}

/// Returns a URL without the parts that can contain secrets.
pub(super) fn named(url: &Url) -> String {
    let path = &url[Position::BeforePath..Position::AfterPath];
    format!("{}{path:.300}", url.origin().ascii_serialization())
}

pub(super) async fn next_chunk(response: &mut Response) -> Result<Option<Bytes>, Fault> {
    let cause = match timeout(CHUNK_TIMEOUT, response.chunk()).await {
        Ok(Ok(chunk)) => return Ok(chunk),
        Ok(Err(error)) => error.without_url().into(),
        Err(_) => "the answer arrives too slowly".into(),
    };
    Err(Fault::Unavailable { retry_after: Duration::ZERO, cause })
}

async fn whole(mut answer: OldResponse) -> Result<Answer, Fault> {
    let mut body = Vec::new();
    while let Some(chunk) = next_chunk(&mut answer.response).await? {
        if body.len() + chunk.len() > LIST_BYTES_MAX {
            let problem = format!("the answer is larger than {LIST_BYTES_MAX} bytes");
            return Err(Fault::Unusable(problem));
        }
        body.extend_from_slice(&chunk);
    }
    Ok(Answer {
        url: answer.response.url().clone(),
        headers: answer.response.headers().clone(),
        body,
        with_token: answer.with_token,
    })
}

/// Returns whether these bytes begin a web page.
pub(super) fn is_html(body: &[u8]) -> bool {
    let start = decode_lossy(&body[..body.len().min(1024)]).to_ascii_lowercase();
    let text = start.trim_start();
    // A POM can contain `<header>` or `<format>`.
    let tags = ["<!doctype html", "<html", "<head>", "<body", "<form "];
    text.starts_with('<') && tags.iter().any(|tag| text.contains(tag))
}

fn asks_for_password(body: &[u8]) -> bool {
    is_html(body) && {
        let text = decode_lossy(body).to_ascii_lowercase();
        let fields = ["type=\"password\"", "type='password'", "type=password"];
        fields.iter().any(|field| text.contains(field))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_web_pages_count_as_login_pages() {
        let login = b"\xef\xbb\xbf\n<!DOCTYPE html><input TYPE=\"password\">";
        assert!(asks_for_password(login));
        assert!(!asks_for_password(b"<html><a href=\"kit/\">kit/</a>"));
        assert!(!asks_for_password(br#"{"readme":"<html><input type=password>"}"#));
        assert!(!is_html(b"<?xml version=\"1.0\"?><project></project>"));
        assert!(!is_html(b"<project><headless/><formatter.version>"));
    }

    #[test]
    fn errors_contain_no_secrets_of_a_url() {
        let url = Url::parse("https://ci:secret@old.example.com/a.tgz?signature=secret").unwrap();
        assert_eq!(named(&url), "https://old.example.com/a.tgz");
    }
}
