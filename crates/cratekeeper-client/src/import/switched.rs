//! Finds out whether the address of the old registry already leads to this one.

use cratekeeper_api::IndexConfig;
use cratekeeper_base::{CaCertificates, is_answer_of_a_node};
use reqwest::header::WWW_AUTHENTICATE;
use reqwest::{Client, Response};
use url::Url;

use crate::client::{http_client_trusting, in_time};

/// Sends no token. If nothing answers, the list of the old registry fails with the reason.
pub(super) async fn leads_to(
    url: &Url,
    config: &IndexConfig,
    trusted: &CaCertificates,
) -> anyhow::Result<bool> {
    let client = http_client_trusting(url, trusted)?;
    let answer = get(&client, url.clone()).await;
    if !answer.is_some_and(|answer| is_answer_of_a_node(answer.headers())) {
        return Ok(false);
    }
    // At an old address, a node may not answer for its own paths. So only one that names another registry is not ours.
    let Some(answer) = get(&client, url.join("/index/config.json")?).await else {
        return Ok(true);
    };
    let header = answer.headers().get(WWW_AUTHENTICATE);
    let challenge = header.and_then(|it| it.to_str().ok());
    if let Some(challenge) = challenge.filter(|it| it.contains("login_url")) {
        return Ok(challenge.contains(&format!("{}/", config.api)));
    }
    let found = in_time(answer.json::<IndexConfig>()).await?;
    Ok(found.ok().is_none_or(|found| found.dl == config.dl))
}

async fn get(client: &Client, url: Url) -> Option<Response> {
    in_time(client.get(url).send()).await.ok()?.ok()
}
