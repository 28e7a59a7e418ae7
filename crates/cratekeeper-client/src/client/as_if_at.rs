//! Sends requests to the registry as if the name of another host already led to it.

use reqwest::{Response, StatusCode};
use url::Url;

use super::as_client::accepted;
use super::{Api, Call, NO_TIMEOUT, TryAgain, base, built, in_time};

pub(crate) struct AsIfAt<'a> {
    api: &'a Api,
    client: reqwest::Client,
}

impl AsIfAt<'_> {
    pub(crate) fn new(api: &Api) -> anyhow::Result<AsIfAt<'_>> {
        // HTTP/2 would send the host of the registry instead of the header.
        let client = built(base(&api.server, &api.authorities).http1_only())?;
        Ok(AsIfAt { api, client })
    }

    /// Returns a successful answer or a redirect. Nothing is sent to the host in `url`.
    pub(crate) async fn get(&self, url: &Url, accept: &str) -> anyhow::Result<Response> {
        let mut here = self.api.server.clone();
        here.set_path(url.path());
        let call = Call::new(self.api, self.client.get(here))
            .header("host", url.authority())
            .header("accept", accept);
        let answer = in_time(call.timeout(NO_TIMEOUT).any_response()).await??;
        let is_busy = matches!(
            answer.status(),
            StatusCode::TOO_MANY_REQUESTS | StatusCode::SERVICE_UNAVAILABLE
        );
        match accepted(answer).await {
            Err(error) if is_busy => Err(TryAgain(error.to_string()).into()),
            result => result,
        }
    }
}
