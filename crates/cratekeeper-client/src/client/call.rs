//! Builds one call to the registry, sends it, and reads the answer.

use std::fmt::Display;
use std::time::Duration;

use anyhow::Context;
use futures::future::BoxFuture;
use reqwest::{Body, RequestBuilder, Response};
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::Value;
use tokio::time::sleep;

use super::{Api, Retry, base, built, in_time, not_reached, parse, rows, whole_body};

/// Time limit for an upload. The registry accepts one for 15 minutes.
const UPLOAD_TIMEOUT: Duration = Duration::from_secs(15 * 60 + 130);
/// The same for a file of any size. The registry accepts one for 6 hours.
pub(crate) const LARGE_UPLOAD_TIMEOUT: Duration = Duration::from_secs(6 * 60 * 60 + 130);
/// For answers that arrive as long as they need.
pub(crate) const NO_TIMEOUT: Duration = Duration::from_secs(100 * 365 * 24 * 60 * 60);

type Attempt<'a, T> = BoxFuture<'a, anyhow::Result<T>>;

/// A call with the caller's token. Awaiting it returns the JSON as the registry has sent it, for `--output json`.
#[must_use = "a call is only sent when it is awaited"]
pub struct Call<'a> {
    api: &'a Api,
    request: RequestBuilder,
    query: Vec<(String, String)>,
    retry: Retry,
}

impl<'a> Call<'a> {
    pub(super) fn new(api: &'a Api, request: RequestBuilder) -> Self {
        let call = Call { api, request, query: Vec::new(), retry: Retry::NEVER };
        match api.token() {
            Some(token) => call.header("authorization", token),
            None => call,
        }
    }

    pub(crate) fn query(mut self, key: &str, value: impl Display) -> Self {
        self.query.push((key.to_owned(), value.to_string()));
        self
    }

    pub(crate) fn query_if_some(self, key: &str, value: Option<impl Display>) -> Self {
        match value {
            Some(value) => self.query(key, value),
            None => self,
        }
    }

    pub(crate) fn query_pairs(self, pairs: &[(&str, String)]) -> Self {
        pairs.iter().fold(self, |call, (key, value)| call.query(key, value))
    }

    pub(crate) fn header(self, name: &str, value: &str) -> Self {
        Call { request: self.request.header(name, value), ..self }
    }

    /// Adds a body in JSON.
    pub fn body(self, body: &impl Serialize) -> Self {
        Call { request: self.request.json(body), ..self }
    }

    /// Adds a body of bytes, and allows the time that an upload needs.
    pub(crate) fn upload(self, body: impl Into<Body>) -> Self {
        Call { request: self.request.body(body), ..self }.timeout(UPLOAD_TIMEOUT)
    }

    pub(crate) fn timeout(self, limit: Duration) -> Self {
        Call { request: self.request.timeout(limit), ..self }
    }

    /// Has no effect if the body is a stream, which only [`Retry::run`] can create again.
    pub(crate) fn retry(self, retry: Retry) -> Self {
        Call { retry, ..self }
    }

    /// Returns the answer as a type of the API.
    pub async fn json<T: DeserializeOwned>(self) -> anyhow::Result<T> {
        parse(&self.await?)
    }

    /// Returns the first page of a list, and all later ones.
    pub(crate) async fn pages(self) -> anyhow::Result<(Value, Vec<Value>)> {
        let template = self.try_clone();
        let first = self.await?;

        let (mut later, mut next) = (Vec::new(), after(&first));
        while let Some(position) = next {
            let call = template.as_ref().and_then(Call::try_clone);
            let page = call.context("cannot repeat the request")?.query("after", &position).await?;
            // Stop if the position does not advance, because the loop would never end.
            next = after(&page).filter(|following| *following != position);
            later.push(page);
        }
        Ok((first, later))
    }

    /// Reads all pages of a list and returns the first answer with the items of all pages in `field`.
    pub(crate) async fn all(self, field: &str) -> anyhow::Result<Value> {
        let (mut all, later) = self.pages().await?;
        for page in later {
            if let Some(items) = all[field].as_array_mut() {
                items.extend(rows(&page, field).cloned());
            }
            all["next"] = Value::Null;
        }
        Ok(all)
    }

    /// Returns the content of a file. Follows a redirect, like [`Call::download`].
    pub(crate) fn bytes(self) -> Attempt<'a, Vec<u8>> {
        self.repeat(|call| Box::pin(async { whole_body(call.download().await?).await }))
    }

    /// Returns a successful response, whose body is still being received.
    pub(crate) fn send(self) -> Attempt<'a, Response> {
        self.repeat(|call| {
            let api = call.api;
            Box::pin(async move { api.accepted(call.any_response().await?).await })
        })
    }

    /// Like [`Call::send`], but the body has no time limit.
    pub(crate) fn stream(self) -> Attempt<'a, Response> {
        self.repeat(|call| Box::pin(async { in_time(call.timeout(NO_TIMEOUT).send()).await? }))
    }

    /// Like [`Call::stream`]. Follows a redirect, but does not send the token to its target.
    pub(crate) fn download(self) -> Attempt<'a, Response> {
        self.repeat(|call| Box::pin(call.download_once()))
    }

    async fn download_once(self) -> anyhow::Result<Response> {
        let api = self.api;
        let mut answer = in_time(self.timeout(NO_TIMEOUT).any_response()).await??;
        if answer.status().is_redirection() {
            let location = answer
                .headers()
                .get("location")
                .and_then(|it| it.to_str().ok())
                .context("the registry sent a redirect without a valid Location header")?;
            let target = answer
                .url()
                .join(location)
                .context("the registry sent a redirect to an invalid URL")?;
            // A tarball store can have a certificate of the same private authority, or a public one.
            let client = built(base(&target, &api.authorities))?;
            answer = in_time(client.get(target.clone()).timeout(NO_TIMEOUT).send())
                .await?
                .map_err(|error| not_reached(error, &target))?;
        }
        api.accepted(answer).await
    }

    async fn json_once(self) -> anyhow::Result<Value> {
        let server = &self.api.server;
        let body = self.send().await?.bytes().await?;
        if body.is_empty() {
            return Ok(Value::Null);
        }
        serde_json::from_slice(&body)
            .with_context(|| format!("{server} returned invalid JSON. Is it a registry?"))
    }

    /// Makes one attempt, and returns a response with any status.
    pub(super) async fn any_response(self) -> anyhow::Result<Response> {
        let (client, prepared) = self.request.build_split();
        let mut request = prepared.map_err(reqwest::Error::without_url)?;
        if !self.query.is_empty() {
            request.url_mut().query_pairs_mut().extend_pairs(self.query);
        }
        self.api.answer(&client, request).await
    }

    fn repeat<T: Send + 'a>(mut self, attempt: fn(Self) -> Attempt<'a, T>) -> Attempt<'a, T> {
        // An attempt can use another way to send, which must not repeat it, too.
        let mut retry = std::mem::replace(&mut self.retry, Retry::NEVER);
        Box::pin(async move {
            while let Some(copy) = self.try_clone() {
                match attempt(copy).await {
                    Err(error) if retry.continues_after(&error) => sleep(retry.delay).await,
                    result => return result,
                }
            }
            attempt(self).await
        })
    }

    /// Returns `None` if the request is invalid, or its body is a stream.
    fn try_clone(&self) -> Option<Self> {
        Some(Call { request: self.request.try_clone()?, query: self.query.clone(), ..*self })
    }
}

impl<'a> IntoFuture for Call<'a> {
    type Output = anyhow::Result<Value>;
    type IntoFuture = Attempt<'a, Value>;

    fn into_future(self) -> Self::IntoFuture {
        self.repeat(|call| Box::pin(call.json_once()))
    }
}

/// Returns the position of the next page. Depending on the list, it is a text or a number.
fn after(page: &Value) -> Option<String> {
    match &page["next"] {
        Value::String(next) => Some(next.clone()),
        Value::Number(next) => Some(next.to_string()),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader};
    use tokio::net::TcpListener;
    use tokio::task::JoinHandle;

    use super::*;
    use crate::client::TryAgain;

    const TWICE: Retry = Retry { attempts_max: 2, delay: Duration::ZERO, ..Retry::OUTAGES };

    /// Starts a server that sends these statuses and bodies, and then returns the heads of the requests.
    async fn registry(answers: &'static [(u16, &'static str)]) -> (Api, JoinHandle<Vec<String>>) {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let url = format!("http://{}", listener.local_addr().unwrap());
        let serving = tokio::spawn(async move {
            let mut heads = Vec::new();
            for (status, body) in answers {
                let mut stream = BufReader::new(listener.accept().await.unwrap().0);
                let mut head = String::new();
                while stream.read_line(&mut head).await.unwrap() > "\r\n".len() {}
                heads.push(head);
                let answer = format!(
                    "HTTP/1.1 {status} X\r\nlocation: /store\r\nconnection: close\r\n\r\n{body}"
                );
                stream.write_all(answer.as_bytes()).await.unwrap();
            }
            heads
        });
        (Api::for_token(&url, "secret").unwrap(), serving)
    }

    #[tokio::test]
    async fn each_page_and_each_attempt_has_the_query() {
        let (api, serving) =
            registry(&[(200, r#"{"a":[1],"next":7}"#), (503, ""), (200, r#"{"a":[2]}"#)]).await;
        let all = api.get(&["list"]).query("id", "a&b").retry(TWICE).all("a").await.unwrap();
        assert_eq!(all["a"].to_string(), "[1,2]");
        assert!(serving.await.unwrap()[2].starts_with("GET /api/v1/list?id=a%26b&after=7 "));
    }

    #[tokio::test]
    async fn a_call_fails_after_its_last_attempt() {
        let (api, _serving) = registry(&[(503, ""), (503, ""), (200, "{}")]).await;
        assert!(api.get(&["list"]).retry(TWICE).await.unwrap_err().is::<TryAgain>());
    }

    #[tokio::test]
    async fn the_target_of_a_redirect_gets_no_token() {
        let (api, serving) = registry(&[(302, ""), (200, "content")]).await;
        assert_eq!(api.get(&["file"]).bytes().await.unwrap(), b"content");
        let heads = serving.await.unwrap();
        assert!(heads[0].contains("secret") && !heads[1].contains("secret"), "{heads:?}");
    }
}
